import { fromIsoTime } from '../model/iso-time.ts';
import type { IndexFile, SentAlert } from '../model/status/fleet-status.ts';
import { DOCUMENT_MISSING } from '../model/status/pending-deletion.ts';
import { alertDelayMs, DEFAULT_ALERT_DELAY_MS } from '../model/status/troubles.ts';

/** The alert state of one cluster problem, for one receiver. */
export interface Trouble extends Omit<SentAlert, 'toldAt'> {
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
  readonly begun: readonly Trouble[];
  /** Clusters that were reported to the receiver and no longer have a problem. */
  readonly over: readonly string[];
}

/** An active problem is reported again after this time. */
const REPEAT_INTERVAL_MS = 24 * 3_600_000;

/** Updates the alerts from the fleet index. A problem that clears before it was reported is dropped. */
export function updateTroubles(
  known: readonly Trouble[],
  rows: IndexFile['clusters'],
  monotonic: number,
): readonly Trouble[] {
  const standing = new Map<string, Trouble>();
  const unwell = new Set<string>();
  for (const { name: cluster, phase, troubles = [], deletesAt } of rows) {
    // A deletion alert stays active until the cluster is gone.
    const isGoing = phase === 'Deleting' && known.some((one) => one.cluster === cluster && isDeletion(one));
    const reasons = new Set([...troubles.map(({ reason }) => reason), ...(isGoing ? [DOCUMENT_MISSING] : [])]);
    for (const reason of reasons) {
      const trouble = { cluster, reason, stands: true, since: monotonic, toldAt: null };
      standing.set(`${cluster} ${reason}`, { ...trouble, ...(deletesAt && isDeletion(trouble) && { deletesAt }) });
      unwell.add(cluster);
    }
  }
  const kept = known.flatMap((trouble): readonly Trouble[] => {
    const key = `${trouble.cluster} ${trouble.reason}`;
    const again = standing.get(key);
    const isOver = isAlertResolved(trouble, monotonic);
    if (isOver && (again || unwell.has(trouble.cluster))) return [];
    if (again && isDeletionPostponed(again, trouble)) return [];
    standing.delete(key);
    if (again) return [trouble.stands ? trouble : { ...trouble, stands: true, since: monotonic }];
    if (!trouble.stands) return [trouble];
    return trouble.toldAt === null ? [] : [{ ...trouble, stands: false, since: monotonic }];
  });
  return [...kept, ...standing.values()];
}

/**
 * Returns what to report now, or null. A persistent problem is reported once, and again after a day. Problems that were
 * reported together are resolved together, so one outage ends with one message, regardless of other alerts. If only a
 * few of many remain, the others are resolved in one earlier message.
 */
export function alertChangesOf(troubles: readonly Trouble[], { now, monotonic }: Moment): AlertChanges | null {
  const begun = troubles.filter(({ reason, stands, since, toldAt }) => {
    const lasts = monotonic - since >= alertDelayMs(reason);
    return stands && lasts && (toldAt === null || now - toldAt >= REPEAT_INTERVAL_MS);
  });
  const open = troubles.filter((trouble) => !isAlertResolved(trouble, monotonic));
  const openClusters = new Set(open.map(({ cluster }) => cluster));
  const ended = troubles.filter(({ cluster }) => !openClusters.has(cluster));
  const isTold = (one: Trouble): boolean => {
    const rest = open.filter(({ toldAt }) => toldAt === one.toldAt);
    return rest.length === 0 || isDeletion(one) || isMostlyResolved(ended, rest, one.toldAt);
  };
  const over = begun.length > 0 ? ended : ended.filter(isTold);
  if (begun.length + over.length === 0) return null;
  return { begun, over: [...new Set(over.map(({ cluster }) => cluster))] };
}

/** The alert state after the changes were delivered. */
export function afterDelivery(
  troubles: readonly Trouble[],
  { begun, over }: AlertChanges,
  now: number,
): readonly Trouble[] {
  const ended = new Set(over);
  const told = new Set(begun);
  const messages = new Set(troubles.filter(({ cluster }) => ended.has(cluster)).map(({ toldAt }) => toldAt));
  return troubles
    .filter(({ cluster }) => !ended.has(cluster))
    .map((trouble): Trouble => {
      if (told.has(trouble)) return { ...trouble, toldAt: now };
      return messages.has(trouble.toldAt) ? { ...trouble, isRest: true } : trouble;
    });
}

const isAlertResolved = (trouble: Trouble, monotonic: number): boolean =>
  !trouble.stands && monotonic - trouble.since >= (isDeletion(trouble) ? 0 : DEFAULT_ALERT_DELAY_MS);

/** Whether most clusters of one message have recovered, and none of the others is about to. */
function isMostlyResolved(ended: readonly Trouble[], rest: readonly Trouble[], toldAt: number | null): boolean {
  const clustersOf = (troubles: readonly Trouble[]): number => new Set(troubles.map(({ cluster }) => cluster)).size;
  if (rest.some(({ stands, isRest }) => !stands || isRest)) return false;
  return clustersOf(ended.filter((one) => one.toldAt === toldAt)) > clustersOf(rest);
}

/** A deletion that is this much later than announced may be mistaken for cancelled. */
const POSTPONED_THRESHOLD_MS = 60_000;
/** Whether a deletion must be announced again, e.g. because no controller was running when it was due. */
const isDeletionPostponed = (now: Trouble, told: Trouble): boolean =>
  now.deletesAt !== undefined &&
  told.deletesAt !== undefined &&
  fromIsoTime(now.deletesAt) - fromIsoTime(told.deletesAt) >= POSTPONED_THRESHOLD_MS;

/** Whether the alert announces a deletion. It is reported immediately, and so is its resolution. */
export const isDeletion = ({ reason }: Pick<Trouble, 'reason'>): boolean => reason === DOCUMENT_MISSING;
