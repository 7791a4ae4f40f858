import { fromIsoTime } from '../model/iso-time.ts';
import { DEFAULT_ALERT_DELAY_MS } from '../model/problems/alert-policy.ts';
import type { IndexFile, SentAlert } from '../model/status/fleet-status.ts';
import { DOCUMENT_MISSING } from '../model/status/pending-deletion.ts';
import { troubleDelayMs } from '../model/status/troubles.ts';

/** The alert state of one cluster problem, for one receiver. */
export interface TrackedAlert extends Omit<SentAlert, 'toldAt'> {
  /** Whether the problem is active. */
  readonly stands: boolean;
  /** When `stands` last changed, in ms. Monotonic, so that a wall clock jump cannot age a problem. */
  readonly since: number;
  /** When the receiver was notified, in ms since the epoch. Null if not yet. */
  readonly toldAt: number | null;
}

export interface Moment {
  readonly now: number;
  readonly monotonic: number;
}

/** The changes to report to a receiver. */
export interface AlertChanges {
  readonly firing: readonly TrackedAlert[];
  /** Clusters that were reported to the receiver and no longer have a problem. */
  readonly resolved: readonly string[];
}

/** An active problem is reported again after this time. */
const REPEAT_INTERVAL_MS = 24 * 3_600_000;

/** Updates the alerts from the fleet index. A problem that clears before it was reported is dropped. */
export function updateAlerts(
  previous: readonly TrackedAlert[],
  rows: IndexFile['clusters'],
  monotonic: number,
): readonly TrackedAlert[] {
  const active = new Map<string, TrackedAlert>();
  const unhealthy = new Set<string>();
  for (const { name: cluster, phase, troubles = [], deletesAt } of rows) {
    // A deletion alert stays active until the cluster is gone.
    const isDeleting = phase === 'Deleting' && previous.some((other) => other.cluster === cluster && isDeletion(other));
    const reasons = new Set([...troubles.map(({ reason }) => reason), ...(isDeleting ? [DOCUMENT_MISSING] : [])]);
    for (const reason of reasons) {
      const alert = { cluster, reason, stands: true, since: monotonic, toldAt: null };
      active.set(`${cluster} ${reason}`, { ...alert, ...(deletesAt && isDeletion(alert) && { deletesAt }) });
      unhealthy.add(cluster);
    }
  }
  const retained = previous.flatMap((alert): readonly TrackedAlert[] => {
    const key = `${alert.cluster} ${alert.reason}`;
    const current = active.get(key);
    const isResolved = isAlertResolved(alert, monotonic);
    if (isResolved && (current || unhealthy.has(alert.cluster))) return [];
    if (current && isDeletionPostponed(current, alert)) return [];
    active.delete(key);
    if (current) return [alert.stands ? alert : { ...alert, stands: true, since: monotonic }];
    if (!alert.stands) return [alert];
    return alert.toldAt === null ? [] : [{ ...alert, stands: false, since: monotonic }];
  });
  return [...retained, ...active.values()];
}

/** Tracks an alert that another controller sent, so that it is resolved like any other, and not repeated. */
export function withSentAlert(
  alerts: readonly TrackedAlert[],
  sent: SentAlert,
  monotonic: number,
): readonly TrackedAlert[] {
  const known = alerts.find(({ cluster, reason }) => cluster === sent.cluster && reason === sent.reason);
  if (known === undefined) return [...alerts, { ...sent, stands: true, since: monotonic }];
  return alerts.map((alert) => (alert === known ? { ...alert, toldAt: alert.toldAt ?? sent.toldAt } : alert));
}

/**
 * Returns what to report now, or null. A persistent problem is reported once, and again after a day. Problems that were
 * reported together are resolved together, so one outage ends with one message, regardless of other alerts. If only a
 * few of many remain, the others are resolved in one earlier message.
 */
export function alertChangesOf(alerts: readonly TrackedAlert[], { now, monotonic }: Moment): AlertChanges | null {
  const firing = alerts.filter(({ reason, stands, since, toldAt }) => {
    const hasLasted = monotonic - since >= troubleDelayMs(reason);
    return stands && hasLasted && (toldAt === null || now - toldAt >= REPEAT_INTERVAL_MS);
  });
  const open = alerts.filter((alert) => !isAlertResolved(alert, monotonic));
  const openClusters = new Set(open.map(({ cluster }) => cluster));
  const closed = alerts.filter(({ cluster }) => !openClusters.has(cluster));
  const shouldReport = (alert: TrackedAlert): boolean => {
    const rest = open.filter(({ toldAt }) => toldAt === alert.toldAt);
    return rest.length === 0 || isDeletion(alert) || isMostlyResolved(closed, rest, alert.toldAt);
  };
  const resolved = firing.length > 0 ? closed : closed.filter(shouldReport);
  if (firing.length + resolved.length === 0) return null;
  return { firing, resolved: [...new Set(resolved.map(({ cluster }) => cluster))] };
}

/** The alert state after the changes were delivered. */
export function afterDelivery(
  alerts: readonly TrackedAlert[],
  { firing, resolved }: AlertChanges,
  now: number,
): readonly TrackedAlert[] {
  const resolvedClusters = new Set(resolved);
  const sent = new Set(firing);
  const resolvedSendTimes = new Set(
    alerts.filter(({ cluster }) => resolvedClusters.has(cluster)).map(({ toldAt }) => toldAt),
  );
  return alerts
    .filter(({ cluster }) => !resolvedClusters.has(cluster))
    .map((alert): TrackedAlert => {
      if (sent.has(alert)) return { ...alert, toldAt: now };
      return resolvedSendTimes.has(alert.toldAt) ? { ...alert, isRest: true } : alert;
    });
}

const isAlertResolved = (alert: TrackedAlert, monotonic: number): boolean =>
  !alert.stands && monotonic - alert.since >= (isDeletion(alert) ? 0 : DEFAULT_ALERT_DELAY_MS);

/** Whether most clusters of one message have recovered, and none of the others is about to. */
function isMostlyResolved(
  closed: readonly TrackedAlert[],
  rest: readonly TrackedAlert[],
  toldAt: number | null,
): boolean {
  const clustersOf = (alerts: readonly TrackedAlert[]): number => new Set(alerts.map(({ cluster }) => cluster)).size;
  if (rest.some(({ stands, isRest }) => !stands || isRest)) return false;
  return clustersOf(closed.filter((other) => other.toldAt === toldAt)) > clustersOf(rest);
}

/** A deletion that is this much later than announced may be mistaken for cancelled. */
const POSTPONED_THRESHOLD_MS = 60_000;
/** Whether a deletion must be announced again, e.g. because no controller was running when it was due. */
const isDeletionPostponed = (current: TrackedAlert, announced: TrackedAlert): boolean =>
  current.deletesAt !== undefined &&
  announced.deletesAt !== undefined &&
  fromIsoTime(current.deletesAt) - fromIsoTime(announced.deletesAt) >= POSTPONED_THRESHOLD_MS;

/** Whether the alert announces a deletion. It is reported immediately, and so is its resolution. */
export const isDeletion = ({ reason }: Pick<TrackedAlert, 'reason'>): boolean => reason === DOCUMENT_MISSING;
