import { writeAtomic } from '../../base/write-atomic.ts';
import { realDisk } from '../../controller/store/disk.ts';
import type { StateReplica } from '../../controller/store/state-replica.ts';
import type { StatusStore } from '../../controller/store/status-files.ts';
import { readJson } from '../../controller/store/status-reader.ts';
import { isSameJson } from '../../model/same-json.ts';
import type { ObserverAlert, SentAlertsFile } from '../../model/status/fleet-status.ts';

/**
 * Hands the alerts that an observer sent over to the leader, which resolves them. The leader's list of sent alerts
 * replaces the observer's when a partition ends, so the observer also stores its own in a file that is not replicated.
 * It offers them in every replication batch until the leader's list has them.
 */
export interface ObserverAlerts {
  /** The alerts that this copy and the reachable others offer. */
  pending(): readonly ObserverAlert[];
  /** The status store for one run of the controller. */
  statusesFor(isObserver: boolean): StatusStore;
  /** Adds the handover to the replication. */
  extend(replica: StateReplica): StateReplica;
}

const alertsIn = (file: SentAlertsFile | null): readonly ObserverAlert[] =>
  Object.entries(file?.receivers ?? {}).flatMap(([receiver, alerts]) => alerts.map((sent) => ({ ...sent, receiver })));

const isSameProblem = (one: ObserverAlert, other: ObserverAlert): boolean =>
  one.receiver === other.receiver &&
  one.cluster === other.cluster &&
  (one.id ?? one.reason) === (other.id ?? other.reason);

const without = (alerts: readonly ObserverAlert[], others: readonly ObserverAlert[]): readonly ObserverAlert[] =>
  alerts.filter((alert) => !others.some((other) => isSameProblem(alert, other)));

export async function openObserverAlerts(path: string, statuses: StatusStore): Promise<ObserverAlerts> {
  const stored = await readJson(realDisk, path);
  let own: readonly ObserverAlert[] = Array.isArray(stored) ? stored : [];
  let writing: Promise<void> = Promise.resolve();
  const byPeer = new Map<string, readonly ObserverAlert[]>();

  async function store(next: readonly ObserverAlert[]): Promise<void> {
    if (isSameJson(own, next)) return;
    own = next;
    const written = writing.then(() => writeAtomic(path, JSON.stringify(next)));
    writing = written.catch(() => {}); // reported to the caller
    await written;
  }

  /** Alerts that the observer inherited from a leader are left out: that leader may already have resolved them. */
  function recordChanges(before: readonly ObserverAlert[], after: readonly ObserverAlert[]): Promise<void> {
    const sent = after.filter(
      (alert) => !before.some((old) => isSameProblem(old, alert) && old.toldAt === alert.toldAt),
    );
    const resolved = without(before, after);
    return store([...without(own, [...sent, ...resolved]), ...sent]);
  }

  const acknowledge = (leaders: SentAlertsFile | null): Promise<void> => store(without(own, alertsIn(leaders)));

  return {
    pending: () => [own, ...byPeer.values()].flat(),
    statusesFor: (isObserver) => ({
      ...statuses,
      async writeSentAlerts(file) {
        const before = await statuses.readSentAlerts();
        const hasChanged = await statuses.writeSentAlerts(file);
        await (isObserver ? recordChanges(alertsIn(before), alertsIn(file)) : acknowledge(file));
        return hasChanged;
      },
    }),
    extend: (replica) => ({
      ...replica,
      async serve(cursor, isLeader) {
        return { ...(await replica.serve(cursor, isLeader)), ...(own.length > 0 && { observerAlerts: own }) };
      },
      async apply(peer, batch, when) {
        byPeer.set(peer, batch.observerAlerts ?? []);
        await replica.apply(peer, batch, when);
        const hasLeadersFiles = when === 'always' && batch.files !== null;
        if (hasLeadersFiles && own.length > 0) await acknowledge(await statuses.readSentAlerts());
      },
    }),
  };
}
