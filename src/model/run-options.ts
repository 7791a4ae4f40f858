import type { FleetName } from './fleet-name.ts';
import type { Paths } from './paths.ts';
import type { WebAddress } from './web-address.ts';

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'silent'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/** The branch that `skep run --git` follows. */
export interface FollowedBranch {
  readonly url: string;
  /** If undefined: the one that the checkout followed last, or else the repository's default branch. */
  readonly branch: string | undefined;
  /** The work tree, which contains the specs directory. Absolute. */
  readonly checkout: string;
}

/** The settings of `skep run`. */
export interface RunOptions {
  readonly paths: Paths;
  readonly owner: string;
  readonly once: boolean;
  readonly resyncMs: number;
  readonly deletionGraceMs: number;
  readonly maxDeletions: number;
  readonly workers: number;
  /** The file that lists the notification receivers. Undefined if there are none. */
  readonly notifyFile?: string;
  readonly git?: FollowedBranch;
  readonly logLevel: LogLevel;
  readonly logFormat: 'json' | 'pretty';
  /** Undefined if neither a name nor a URL was given. */
  readonly fleet?: FleetName;
  /** Logs go to `<state>/skep.log` instead of stderr, because the terminal shows the clusters. */
  readonly logToFile: boolean;
  /** The listen address of the web UI. Null disables the web UI. */
  readonly web: WebAddress | null;
}
