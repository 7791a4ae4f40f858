import type { Readable } from 'node:stream';
import type { Clock } from '../../base/clock.ts';
import type { EventSink } from '../../base/events.ts';
import type { Peer } from '../../install/copy/peer-watch.ts';
import type { FileSet } from '../../model/installed/file-set.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Notice } from '../../model/status/status.ts';
import type { Provider } from '../../providers/provider.ts';
import type { Installation } from './environment.ts';

export interface LeaderContext extends Installation {
  readonly version: string;
  readonly provider: Provider;
  /** Whether this copy still leads. Check it immediately before each side effect. */
  mayStart(): boolean;
  /** The file set that is in effect. */
  fileSet(): Promise<FileSet | null>;
  record(): ClusterRecord | null;
  /** The other managers, except lost ones, with the reports of their copies. */
  peers(): readonly Peer[];
  /** Runs a script as root on a server of the spec, and returns its last line. */
  runScript(machine: string, script: string, limitMs: number, input?: Readable): Promise<string>;
  /** Tells the planner why the latest installation of a copy failed, by manager. */
  reportInstallFailures(failures: Readonly<Record<string, string>>): void;
  /** Shows a problem in the cluster's status until the same key is set to null. */
  notice(key: string, notice: Pick<Notice, 'what' | 'cure' | 'nextSteps'> | null): void;
  readonly clock: Clock;
  readonly sink: EventSink;
}

/** Must return soon after `signal` aborts. */
export type LeaderTask = (context: LeaderContext, signal: AbortSignal) => Promise<void>;
