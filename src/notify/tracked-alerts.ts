import { fromIsoTime } from '../model/iso-time.ts';
import { DEFAULT_ALERT_DELAY_MS } from '../model/problems/alert-policy.ts';
import { DRIFT_ALERTS } from '../model/resource-drift.ts';
import { lacksCertificate, routeUrlOf } from '../model/sites/route.ts';
import { alertDelayOf } from '../model/status/alert-reasons.ts';
import type { IndexFile, IndexProblem, SentAlert } from '../model/status/fleet-status.ts';
import { DOCUMENT_MISSING } from '../model/status/pending-deletion.ts';

/** Tracks which problems a receiver knows of. Pure. Times are monotonic, so that a wall clock jump cannot age a problem. */

type Row = IndexFile['clusters'][number];

/** The alert state of one problem of one subject, for one receiver. */
export interface TrackedAlert extends Omit<SentAlert, 'toldAt'> {
  /** Whether the problem is active. */
  readonly stands: boolean;
  /** When `stands` last changed, in ms. */
  readonly since: number;
  /** When the problem started, in ms. The gaps of an intermittent problem do not reset it; those of an error postpone it. */
  readonly startedAt: number;
  /** Since when the problem has been an error without interruption, in ms. Omitted if it is none. */
  readonly errorSince?: number | undefined;
  /** How to notify it. Omitted while the problem is muted or expected, and while it is not active. */
  readonly policy?: IndexProblem['alert'];
  /** How long the problem must be absent to count as resolved, in ms. */
  readonly clearMs: number;
  /** True if the problem was intermittent at any time. */
  readonly isIntermittent?: boolean;
  /** True if the problem was an error at any time, so that its short outages add up. */
  readonly wasError?: boolean;
  /** When a reported site went down again, in ms, after a recovery that the receiver has not heard of. */
  readonly relapsedAt?: number | undefined;
  /** When the receiver was notified, in ms since the epoch. Null if not yet. */
  readonly toldAt: number | null;
  /** The failed deployment that the receiver knows of, or an empty string. Omitted if another process notified it. */
  readonly toldRevision?: string;
}

export const idOf = ({ id, reason }: Pick<SentAlert, 'id' | 'reason'>): string => id ?? reason;
const keyOf = (alert: Pick<SentAlert, 'cluster' | 'id' | 'reason'>): string => `${alert.cluster} ${idOf(alert)}`;

/** The rows of an earlier version have only `troubles`. */
const problemsOfRow = ({ problems, troubles = [] }: Row): readonly IndexProblem[] =>
  problems ??
  troubles.map(({ reason, because }) => ({
    id: reason,
    reason,
    severity: 'error',
    alert: { reason, because, delayMs: alertDelayOf(reason) },
  }));

/** A resolution waits for two alert delays at most if others are clearing, and then for the next message. */
const MAX_RESOLUTION_WAIT_MS = 2 * DEFAULT_ALERT_DELAY_MS + 60_000;

/** Updates the alerts from the fleet index. A problem that is resolved before it was reported is dropped. */
export function updateAlerts(
  previous: readonly TrackedAlert[],
  rows: readonly Row[],
  monotonic: number,
): readonly TrackedAlert[] {
  const deleting = new Set(previous.filter(isDeletion).map(({ cluster }) => cluster));
  const active = new Map<string, TrackedAlert>();
  for (const row of rows) {
    // A deletion alert stays active until the cluster is gone.
    const isDeleting = row.phase === 'Deleting' && deleting.has(row.name);
    for (const problem of [...problemsOfRow(row), ...(isDeleting ? [DELETION] : [])]) {
      const alert = newAlert(row, problem, monotonic);
      if (!active.get(keyOf(alert))?.policy) active.set(keyOf(alert), alert);
    }
  }
  const rowsByName = new Map(rows.map((row) => [row.name, row]));
  const retained = previous.flatMap((alert): readonly TrackedAlert[] => {
    const current = active.get(keyOf(alert));
    // If the receiver has not heard of the resolution, a problem that soon returns is still the one that it knows.
    const hasReturned = current?.policy !== undefined && monotonic - alert.since < MAX_RESOLUTION_WAIT_MS;
    const isKnown = hasReturned && alert.toldAt !== null && !isDeletion(alert);
    const isOver = !isKnown && isResolved(alert, monotonic);
    if (current?.policy && (isOver || isDeletionPostponed(current, alert))) return [];
    active.delete(keyOf(alert));
    // A problem that is muted or expected is not resolved, but it starts no alert.
    if (current && !isOver && (current.policy || alert.toldAt !== null)) return [continued(alert, current)];
    if (alert.toldAt === null && (isOver || !(alert.isIntermittent || alert.wasError))) return [];
    // A resolution that has not been sent yet is withdrawn too.
    if (isUnknown(alert, rowsByName.get(alert.cluster))) return [{ ...alert, stands: true, policy: undefined }];
    return [
      alert.stands ? { ...alert, stands: false, since: monotonic, policy: undefined, errorSince: undefined } : alert,
    ];
  });
  return [...retained, ...[...active.values()].filter(({ policy }) => policy)];
}

/**
 * A problem of a subject that is down, or that skep cannot observe, is absent without being resolved. So is any problem
 * of a cluster whose swarm is being created again, and any problem of a stack that is not healthy yet.
 */
function isUnknown(alert: TrackedAlert, row: Row | undefined): boolean {
  const { subject, toldAt } = alert;
  if (!row || toldAt === null || row.phase === 'Deleted') return false;
  if (row.phase === 'Creating' && !isDeletion(alert)) return true;
  if (!subject) return false;
  const isDown = (other: IndexProblem): boolean =>
    other.subject?.kind === subject.kind &&
    (lacksCertificate(other.reason)
      ? subject.name.startsWith(routeUrlOf({ host: other.subject.name }))
      : ['NodeDown', 'ServiceDown', 'SiteStopped'].includes(other.reason) && other.subject.name === subject.name);
  return row.staleSince !== undefined || problemsOfRow(row).some((other) => isDown(other) || delays(other, alert));
}

/** A deployment in progress proves nothing. Drift that is only reported may last forever, and delays no resolution. */
function delays({ reason, subject: stack }: IndexProblem, { subject }: TrackedAlert): boolean {
  if (stack?.kind !== 'Stack' || reason === 'StackDrifted') return false;
  if (subject?.kind === 'Stack') return subject.name === stack.name;
  return reason === 'StackDeploying' && subject?.kind === 'Service' && subject.name.startsWith(`${stack.name}_`);
}

const DELETION: IndexProblem = { id: DOCUMENT_MISSING, reason: DOCUMENT_MISSING, severity: 'error' };

function newAlert({ name, deletesAt, alertDelayMs }: Row, problem: IndexProblem, monotonic: number): TrackedAlert {
  const { id, subject, severity, alert: policy } = problem;
  const reason = policy?.reason ?? problem.reason;
  return {
    cluster: name,
    reason,
    ...(id !== reason && { id }),
    ...(subject && { subject }),
    ...(deletesAt && isDeletion({ reason }) && { deletesAt }),
    stands: true,
    since: monotonic,
    startedAt: monotonic,
    errorSince: policy && severity === 'error' ? monotonic : undefined,
    policy,
    clearMs: Math.min(alertDelayMs ?? DEFAULT_ALERT_DELAY_MS, DEFAULT_ALERT_DELAY_MS),
    isIntermittent: policy?.intermittent === true,
    // The phase may have another cause each time.
    wasError: policy !== undefined && severity === 'error' && reason !== 'Degraded',
    toldAt: null,
  };
}

function continued(alert: TrackedAlert, current: TrackedAlert): TrackedAlert {
  const { policy, clearMs, errorSince } = current;
  const gapMs = alert.stands || alert.isIntermittent || alert.toldAt !== null ? 0 : current.since - alert.since;
  // A site's resolution may wait long for other alerts, and each of its outages must be named.
  const isRelapse = alert.reason === 'SiteDown' && alert.toldAt !== null && current.since - alert.since >= clearMs;
  return {
    ...alert,
    ...(!alert.stands && { relapsedAt: isRelapse ? current.since : undefined }),
    ...(policy && { reason: current.reason, ...(alert.id === undefined && current.id && { id: current.id }) }),
    stands: true,
    since: alert.stands ? alert.since : current.since,
    // A summary becomes a problem of its own only when nothing else explains it.
    startedAt: alert.policy?.summary ? current.startedAt : alert.startedAt + gapMs,
    errorSince: errorSince === undefined ? undefined : (alert.errorSince ?? errorSince),
    policy,
    clearMs,
    isIntermittent: alert.isIntermittent === true || current.isIntermittent === true,
    wasError: alert.wasError === true || current.wasError === true,
  };
}

/** The state of an alert that was sent before this process started. */
export const fromSentAlert = (sent: SentAlert, monotonic: number): TrackedAlert => ({
  ...sent,
  stands: true,
  since: monotonic,
  startedAt: monotonic,
  clearMs: DEFAULT_ALERT_DELAY_MS,
});

/** What the next controller needs to know of an alert. Null if it was not sent. */
export function toSentAlert(alert: TrackedAlert): SentAlert | null {
  const {
    stands,
    since,
    startedAt,
    errorSince,
    policy,
    clearMs,
    isIntermittent,
    wasError,
    relapsedAt,
    toldAt,
    toldRevision,
    ...sent
  } = alert;
  return toldAt === null ? null : { ...sent, toldAt };
}

/** Tracks an alert that another controller sent, so that it is resolved like any other, and not repeated. */
export function withSentAlert(
  alerts: readonly TrackedAlert[],
  sent: SentAlert,
  monotonic: number,
): readonly TrackedAlert[] {
  const known = alerts.find((alert) => keyOf(alert) === keyOf(sent));
  if (known === undefined) return [...alerts, fromSentAlert(sent, monotonic)];
  return alerts.map((alert) => (alert === known ? { ...alert, toldAt: alert.toldAt ?? sent.toldAt } : alert));
}

export const isResolved = (alert: TrackedAlert, monotonic: number): boolean =>
  !alert.stands && monotonic - alert.since >= (isDeletion(alert) ? 0 : alert.clearMs);

/** A deletion that is this much later than announced may be mistaken for cancelled. */
const POSTPONED_THRESHOLD_MS = 60_000;
/** Whether a deletion must be announced again, e.g. because no controller was running when it was due. */
const isDeletionPostponed = (current: TrackedAlert, announced: TrackedAlert): boolean =>
  current.deletesAt !== undefined &&
  announced.deletesAt !== undefined &&
  fromIsoTime(current.deletesAt) - fromIsoTime(announced.deletesAt) >= POSTPONED_THRESHOLD_MS;

/** Whether the alert announces a deletion. It is reported immediately, and so is its resolution. */
export const isDeletion = ({ reason }: Pick<TrackedAlert, 'reason'>): boolean => reason === DOCUMENT_MISSING;

/** Whether the alert is about a load balancer or a security group. It has no subject that could name it. */
export const isOfCloudResource = ({ reason }: TrackedAlert): boolean => DRIFT_ALERTS.some((each) => each === reason);
