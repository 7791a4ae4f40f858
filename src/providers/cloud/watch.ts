import type { Clock } from '../../base/clock.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { ClusterRef } from '../provider.ts';
import type { Tracker } from './tracker.ts';

/**
 * How often the cloud is polled for changes, unless its plugin specifies a longer interval. The swarm detects a dead
 * node sooner.
 */
const POLL_INTERVAL_MS = 30_000;
/** Delays between polls after a machine becomes unreachable. Clouds take a moment to report it as stopped. */
const FAST_POLL_DELAYS_MS = [0, 1_000, 2_000, 4_000, 8_000];
/**
 * Cooldown for a machine after a failed probe that the cloud could not explain. Busy machines miss probes, and listings
 * are slow.
 */
const COOLDOWN_MS = 5_000;

/** Triggers a reconciliation when the cloud's listing differs from the last observation. */
export interface Watch {
  /** False if this process observes only once. */
  areHeard(): boolean;
  /** Call this at every observation. The signal aborts if a machine becomes unreachable and the listing has changed. */
  follow(ref: ClusterRef, seen: string): AbortSignal;
  /** Polls the cloud because a machine is unreachable. Call this for as long as it is. */
  askSoon(cluster: ClusterName, machine: MachineId, isStill: () => boolean): void;
}

export function createWatch(
  tracker: Tracker,
  hints: { give(cluster: ClusterName): void; areHeard(): boolean },
  clock: Clock,
  closed: AbortSignal,
): Watch {
  /** Each cluster's last observed state. */
  const known = new Map<ClusterName, { ref: ClusterRef; seen: string; news: AbortController }>();
  /** When each machine's cooldown ends (monotonic clock). */
  const restsUntil = new Map<string, number>();

  async function look(cluster: ClusterName): Promise<void> {
    for (let everyMs = POLL_INTERVAL_MS; ; ) {
      await clock.sleep(everyMs, closed);
      const before = known.get(cluster);
      if (!before) return;
      const now = await tracker.look(before.ref, closed);
      if (now.ok) everyMs = Math.max(POLL_INTERVAL_MS, (now.value.listing.about?.every ?? 0) * 1_000);
      // Stop polling a deleted cluster.
      if (now.ok && now.value.stored === null) return void known.delete(cluster);
      if (now.ok && before === known.get(cluster) && now.value.fingerprint !== before.seen) hints.give(cluster);
    }
  }

  async function lookSoon(cluster: ClusterName, key: string, isStill: () => boolean): Promise<void> {
    const seen = known.get(cluster)?.seen;
    for (const ms of FAST_POLL_DELAYS_MS) {
      if (ms > 0) await clock.sleep(ms, closed);
      const before = known.get(cluster);
      if (!before || before.seen !== seen) return;
      if (!isStill()) break;
      const now = await tracker.look(before.ref, closed, true);
      const { seen: last, news } = known.get(cluster) ?? before;
      if (!now.ok || now.value.fingerprint === seen) continue;
      // Another observation may have seen the change already.
      if (now.value.fingerprint === last) return;
      news.abort(new Error('the cloud machine list changed'));
      return hints.give(cluster);
    }
    restsUntil.set(key, clock.monotonic() + COOLDOWN_MS);
  }

  return {
    areHeard: hints.areHeard,
    follow(ref, seen) {
      const isNew = !known.has(ref.cluster);
      const news = new AbortController();
      known.set(ref.cluster, { ref, seen, news });
      if (isNew) look(ref.cluster).catch(() => known.delete(ref.cluster)); // skep is shutting down
      return news.signal;
    },
    askSoon(cluster, machine, isStill) {
      const key = `${cluster}/${machine}`;
      if (clock.monotonic() < (restsUntil.get(key) ?? 0)) return;
      restsUntil.set(key, Number.POSITIVE_INFINITY);
      lookSoon(cluster, key, isStill)
        .catch(() => {}) // skep is shutting down
        .finally(() => {
          if (restsUntil.get(key) === Number.POSITIVE_INFINITY) restsUntil.delete(key);
        });
    },
  };
}
