import { CliError } from '../../base/exit.ts';
import type { CandidateServer } from '../../install/managers/inspect-server.ts';
import type { SshSettings } from '../../model/cluster-spec/ssh-schema.ts';
import type { FileSet, Files } from '../../model/installed/file-set.ts';
import { LOG_FLAGS } from '../../model/swarm/log-rotation.ts';
import type { EngineOffers } from '../../providers/provider.ts';
import { printable } from '../../report/printable.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';

/** What `skep init` knows before it changes anything. */
export interface InitFacts {
  readonly name: string;
  /** Null if the cluster has no spec yet. */
  readonly located: LocatedSpec | null;
  readonly ssh: SshSettings;
  /** The owner ID of this directory. */
  readonly owner: string;
  /** A manager of the swarm, or else the server that creates it. */
  readonly manager: CandidateServer;
  readonly others: readonly CandidateServer[];
  /** The value of `--docker-version`. */
  readonly requestedVersion: string | null;
  /** For each server that needs Docker and has apt, by its SSH destination. */
  readonly offers: ReadonlyMap<string, EngineOffers>;
  /** One line for each existing manager whose processor this skep has no release for. */
  readonly releaseProblems: readonly string[];
  /** Each address of the others that the manager reaches → the manager's address on that path, or empty if unknown. */
  readonly sources: ReadonlyMap<string, string>;
  /** The files of the installed controller. Null if there is none yet. */
  readonly files: Files | null;
  /** The same, with their layers. */
  readonly fileSet: FileSet | null;
}

/** A server with its address in the swarm. */
export interface PlacedServer extends CandidateServer {
  readonly address: string;
}

/** skep writes daemon.json only where it installs Docker and finds none. */
export const getsDaemonConfig = ({ needsEngine, engine, hasDaemonConfig }: CandidateServer): boolean =>
  needsEngine && engine === null && !hasDaemonConfig;

export const getsLogRotation = (server: CandidateServer): boolean =>
  getsDaemonConfig(server) && !server.daemonFlags.some((flag) => LOG_FLAGS.includes(flag));

export const refusal = (problems: readonly string[]): CliError =>
  new CliError(
    ['Cannot set up the cluster:', ...problems.map((line) => printable(`  ${line}`)), 'Nothing was changed.'].join(
      '\n',
    ),
  );

export function assertNone(problems: readonly string[]): void {
  if (problems.length > 0) throw refusal([...new Set(problems)]);
}
