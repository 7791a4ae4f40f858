import { groupedBy } from '../base/grouped-by.ts';
import { STACKS_NOT_READY } from '../model/problems/catalog.ts';
import { idOf, isDeletion, isOfCloudResource, isResolved, type TrackedAlert } from './tracked-alerts.ts';

/** Decides what the next message to a receiver reports. Pure. */

export interface Moment {
  readonly now: number;
  readonly monotonic: number;
}

/** The changes to report to a receiver. */
export interface AlertChanges {
  readonly firing: readonly TrackedAlert[];
  /** Clusters that were reported to the receiver and no longer have a problem. */
  readonly resolved: readonly string[];
  /** The resolved alerts of clusters that still have other alerts. */
  readonly recovered: readonly TrackedAlert[];
}

export const NO_CHANGES: AlertChanges = { firing: [], resolved: [], recovered: [] };

/** How often the alerts are evaluated. */
export const POLL_INTERVAL_MS = 10_000;
/** Minimum interval between messages to one receiver, unless they are urgent. */
export const MIN_MESSAGE_INTERVAL_MS = 60_000;
/** An active problem is reported again after this time. */
const REPEAT_INTERVAL_MS = 24 * 3_600_000;

/**
 * Returns what to report now, or null. A persistent problem is reported once, and again after a day. Problems that were
 * reported together are resolved together, so one outage ends with one message, regardless of other alerts. If only a
 * few of many remain, the others are resolved in one earlier message.
 */
export function alertChangesOf(tracked: readonly TrackedAlert[], moment: Moment): AlertChanges | null {
  const { monotonic } = moment;
  const alerts = tracked.filter((alert) => !isPaused(alert));
  const firing = firingAlertsOf(alerts, moment);
  const open = alerts.filter((alert) => !isResolved(alert, monotonic));
  const openClusters = new Set(open.map(({ cluster }) => cluster));
  const closed = alerts.filter(({ cluster }) => !openClusters.has(cluster));
  const shouldReport = (alert: TrackedAlert): boolean => {
    const rest = open.filter(({ toldAt }) => toldAt === alert.toldAt);
    return rest.length === 0 || isDeletion(alert) || isMostlyResolved(closed, rest, alert.toldAt);
  };
  const resolved = firing.length > 0 ? closed : closed.filter(shouldReport);
  const recovered = [...groupedBy(alerts, ({ cluster }) => cluster).values()].flatMap((own) =>
    recoveredAlertsOf(own, monotonic),
  );
  if (firing.length + resolved.length === 0 && !recovered.some(isAnnounced)) return null;
  return { firing, resolved: [...new Set(resolved.map(({ cluster }) => cluster))], recovered };
}

/** An error that ended before it was reported. It is tracked only in case it returns, and delays no resolution. */
const isPaused = ({ stands, toldAt, isIntermittent }: TrackedAlert): boolean =>
  !stands && toldAt === null && !isIntermittent;

/** Whether the message may not wait for the minimum interval: it names a service or a site that is down or failing. */
export const namesNewOutage = ({ firing }: AlertChanges): boolean =>
  firing.some(
    ({ reason, toldAt, relapsedAt }) =>
      (toldAt === null || relapsedAt !== undefined) && OUTAGE_REASONS.includes(reason),
  );

const OUTAGE_REASONS: readonly string[] = ['ServiceDown', 'ServiceDegraded', 'SiteDown'];
const SITE_CAUSES: readonly string[] = [...OUTAGE_REASONS, 'NodeDown', 'JobFailed', STACKS_NOT_READY];

/** Whether the end of the problem gets a line of its own while the cluster has other alerts. */
export const isAnnounced = (alert: TrackedAlert): boolean =>
  (alert.subject !== undefined || isOfCloudResource(alert)) && !alert.isSummary;

/** How a receiver knows an alert. The problems of a stack share one reason, so one may follow another under this name. */
export const alertKeyOf = ({ cluster, reason, subject }: TrackedAlert): string =>
  `${cluster} ${reason} ${subject?.name}`;

const groupOf = (alert: TrackedAlert): string => `${alert.cluster} ${alert.policy?.group ?? idOf(alert)}`;

/**
 * The alerts that are due. A message also reports the problems with the same cause, and the problems of nodes, stacks
 * and services that are halfway to their own alert, so that one incident is one message.
 */
function firingAlertsOf(alerts: readonly TrackedAlert[], { now, monotonic }: Moment): readonly TrackedAlert[] {
  const isDue = (alert: TrackedAlert): boolean => {
    const { policy, startedAt, errorSince, isWarning, toldAt, toldRevision, relapsedAt } = alert;
    if (!policy || policy.summary || monotonic - startedAt < policy.delayMs) return false;
    const hasEscalated = isWarning && errorSince !== undefined && monotonic - errorSince >= policy.delayMs;
    if (relapsedAt !== undefined && monotonic - relapsedAt >= policy.delayMs) return true;
    const hasFailedAgain = toldRevision !== undefined && (policy.revision ?? toldRevision) !== toldRevision;
    return toldAt === null || hasEscalated || hasFailedAgain || now - toldAt >= REPEAT_INTERVAL_MS;
  };
  const due = alerts.filter(isDue);
  if (due.length === 0) return [];
  const isHalfway = ({ policy, subject, startedAt, toldAt }: TrackedAlert): boolean =>
    toldAt === null && subject !== undefined && policy !== undefined && monotonic - startedAt >= policy.delayMs / 2;
  // The first question about a failed node, stack or service is whether the site works.
  const isSiteBeside = ({ cluster, reason, policy, toldAt }: TrackedAlert): boolean =>
    reason === 'SiteDown' &&
    policy !== undefined &&
    toldAt === null &&
    due.some((other) => other.cluster === cluster && SITE_CAUSES.includes(other.reason));
  const leading = new Set([...due, ...alerts.filter((alert) => isHalfway(alert) || isSiteBeside(alert))]);
  const groups = new Set([...leading].map(groupOf));
  return alerts.filter(
    (alert) => leading.has(alert) || (alert.policy && alert.toldAt === null && groups.has(groupOf(alert))),
  );
}

/**
 * The resolved alerts of one cluster that has other reported problems. They wait briefly if another is about to be resolved.
 * Only a service or a site does not wait for the problems that were reported with it.
 */
function recoveredAlertsOf(alerts: readonly TrackedAlert[], monotonic: number): readonly TrackedAlert[] {
  const remaining = alerts.filter((alert) => alert.toldAt !== null && !isResolved(alert, monotonic));
  if (remaining.length === 0) return [];
  // An alert that an earlier controller sent takes longer to clear.
  const clearing = remaining.filter(({ stands }) => !stands);
  const waits = ({ subject, group, since, clearMs }: TrackedAlert): boolean =>
    clearing.some((other) => monotonic - since < clearMs + Math.max(clearMs, other.clearMs)) ||
    (subject?.kind !== 'Service' &&
      subject?.kind !== 'Site' &&
      group !== undefined &&
      remaining.some((other) => other.group === group));
  const open = new Set(alerts.filter((alert) => !isResolved(alert, monotonic)).map(alertKeyOf));
  return alerts.filter((alert) => isResolved(alert, monotonic) && !waits(alert) && !open.has(alertKeyOf(alert)));
}

/** The alert state after the changes were delivered. */
export function afterDelivery(
  alerts: readonly TrackedAlert[],
  { firing, resolved, recovered }: AlertChanges,
  now: number,
): readonly TrackedAlert[] {
  const resolvedClusters = new Set(resolved);
  const sent = new Set(firing);
  const ended = new Set(recovered);
  const isOver = (alert: TrackedAlert): boolean => resolvedClusters.has(alert.cluster) && !isPaused(alert);
  const resolvedSendTimes = new Set(alerts.filter(isOver).map(({ toldAt }) => toldAt));
  return alerts
    .filter((alert) => !isOver(alert) && !ended.has(alert))
    .map((alert): TrackedAlert => {
      if (sent.has(alert)) return asSent(alert, now);
      return resolvedSendTimes.has(alert.toldAt) ? { ...alert, isRest: true } : alert;
    });
}

function asSent(
  { isWarning: _, isSummary: __, relapsedAt: ___, ...alert }: TrackedAlert,
  toldAt: number,
): TrackedAlert {
  const { subject, policy, errorSince } = alert;
  const group = policy?.group ?? alert.id;
  return {
    ...alert,
    toldAt,
    toldRevision: policy?.revision ?? '',
    ...(group !== undefined && { group }),
    ...(subject && errorSince === undefined && { isWarning: true }),
    ...(policy?.summary && { isSummary: true }),
  };
}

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
