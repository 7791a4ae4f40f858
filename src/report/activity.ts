import { withImageLabels } from '../model/image-names.ts';
import type { ClusterStatus } from '../model/status/status.ts';
import { type Branch, branch } from './branch.ts';
import { ago, span } from './time.ts';

/** A past or upcoming activity, with its time in ms since the epoch. */
export interface Activity {
  readonly at: number;
  readonly what: string;
  /** Empty if `what` is sufficient. */
  readonly why: string;
}

/** Maximum number of recent activities shown. */
const MAX_RECENT_ACTIVITIES = 3;

/** Whether the cluster has no problems, so that its activity summary is the only thing worth showing. */
const hasNoProblems = ({ phase, holds, deletesAt, servicesBelowStrength }: ClusterStatus): boolean =>
  phase === 'Ready' && holds.length + servicesBelowStrength.length === 0 && deletesAt === undefined;

/** How skep started managing a cluster, by history entry. */
const FIRST_ACTIVITY = { created: 'created the cluster', adopted: 'adopted the swarm' } as const;

/** The most recent activities, newest first. */
export function recentActivities(status: ClusterStatus): readonly Activity[] {
  const { done = [], change, history } = status;
  const actions = done.map(({ at, what, why, others = 0 }) => ({
    at: Date.parse(at),
    what: others === 0 ? what : `${what}, and ${others} more earlier`,
    why,
  }));
  const firstActivities = history.flatMap(({ at, change: what }) =>
    what in FIRST_ACTIVITY
      ? [{ at: Date.parse(at), what: FIRST_ACTIVITY[what as keyof typeof FIRST_ACTIVITY], why: '' }]
      : [],
  );
  return [...actions, ...(change ? [specChangeActivity(change)] : []), ...firstActivities]
    .sort((a, b) => b.at - a.at)
    .slice(0, MAX_RECENT_ACTIVITIES);
}

function specChangeActivity({ at, author, subject, lines }: NonNullable<ClusterStatus['change']>): Activity {
  const what = subject === undefined ? 'applied a spec change' : `applied “${subject}” by ${author}`;
  return { at: Date.parse(at), what, why: subject === undefined ? lines.slice(0, 2).join('; ') : '' };
}

const UPCOMING = {
  WindowOpens: 'maintenance window opens',
  WindowCloses: 'maintenance window closes',
  Backup: 'backups',
  Job: 'job',
} as const;

/** Scheduled activities, except those whose time has passed since the last reconciliation. */
export const upcomingActivities = ({ upcoming = [] }: ClusterStatus, now: number): readonly Activity[] =>
  upcoming
    .map(({ kind, at, job = '' }) => ({ at: Date.parse(at), what: `${UPCOMING[kind]} ${job}`.trim(), why: '' }))
    .filter(({ at }) => at > now);

/** The activity summary for `skep status`, which lists backups separately. */
export function activityBranches(status: ClusterStatus, now: number): Branch[] {
  if (!hasNoProblems(status)) return [];
  const [last] = recentActivities(status);
  const next = upcomingActivities(status, now).map(({ at, what }) => `${what} in ${span(now, at)}`);
  return [
    ...(last
      ? [
          branch(
            '',
            'last:',
            `${last.what}${last.why && ` (${withImageLabels(last.why, status.imageLabels)})`}, ${ago(last.at, now)}`,
          ),
        ]
      : []),
    ...(next.length > 0 ? [branch('', 'next:', next.join('; '))] : []),
  ];
}
