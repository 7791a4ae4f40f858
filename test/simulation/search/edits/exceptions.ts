import type { ClusterStatus, StatusFile } from '../../../../src/model/status/status.ts';
import type { TraceEntry } from '../../../../src/simulation/trace.ts';

/** What skep cannot prevent, and must report instead. The reference documents each case, and each run counts them. */
export const EXCEPTIONS = {
  rescheduled: { what: 'Docker starts an unpinned service on a node without its data', notice: 'VolumeLeft' },
  anonymous: { what: 'a database loses its anonymous volume with its task', notice: 'AnonymousVolume' },
  // No notice is due: that server has written nothing, and its task fails, which the simulation does not model.
  refused: { what: 'PostgreSQL 18 exits on the old mount before it writes anything', notice: null },
  network: { what: 'Docker starts a second server on network storage during a partition', notice: 'TwoWriters' },
  split: { what: 'a service stays on a copy that another one has left after a confirmation', notice: 'VolumeSplit' },
} as const;

export interface Exception {
  readonly name: keyof typeof EXCEPTIONS;
  /** The service or the volume that the notice must name. */
  readonly subject: string;
  /** Only a notice since then counts. */
  readonly at: number;
}

type Notices = ClusterStatus['notices'];

export const isReported = ({ name, subject }: Exception, notices: Notices = []): boolean =>
  EXCEPTIONS[name].notice === null ||
  notices.some(({ kind, what }) => kind === EXCEPTIONS[name].notice && what.split(/[^\w-]+/).includes(subject));

export const describeUnreported = ({ name, subject }: Exception): string =>
  `${EXCEPTIONS[name].what}, and no notice ${EXCEPTIONS[name].notice} names ${subject}`;

/** The notices of all statuses that were written since then, in the time of the trace. */
export const noticesSince = (entries: readonly TraceEntry[], since: number): NonNullable<Notices> =>
  entries.flatMap((entry) =>
    entry.kind === 'status' && entry.at >= since ? ((JSON.parse(entry.text) as StatusFile).status?.notices ?? []) : [],
  );
