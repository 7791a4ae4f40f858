import type { Clock } from '../../base/clock.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { ClusterRef } from '../refs.ts';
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
  hasSubscribers(): boolean;
  /** Call this at every observation. The signal aborts if a machine becomes unreachable and the listing has changed. */
  follow(ref: ClusterRef, fingerprint: string): AbortSignal;
  /** Polls the cloud because a machine is unreachable. Call this for as long as it is. */
  pollSoon(cluster: ClusterName, machine: MachineId, isStillUnreachable: () => boolean): void;
}

export function createWatch(
  tracker: Tracker,
  hints: { notify(cluster: ClusterName): void; hasSubscribers(): boolean },
  clock: Clock,
  closed: AbortSignal,
): Watch {
  /** Each cluster's last observed state. */
  const states = new Map<ClusterName, { ref: ClusterRef; fingerprint: string; changed: AbortController }>();
  /** When each machine's cooldown ends (monotonic clock). */
  const cooldownUntil = new Map<string, number>();

  async function pollLoop(cluster: ClusterName): Promise<void> {
    for (let everyMs = POLL_INTERVAL_MS; ;) {
      await clock.sleep(everyMs, closed);
      const previous = states.get(cluster);
      if (!previous) return;
      const current = await tracker.read(previous.ref, closed);
      if (current.ok) everyMs = Math.max(POLL_INTERVAL_MS, (current.value.listing.about?.every ?? 0) * 1_000);
      // Stop polling a deleted cluster.
      if (current.ok && current.value.stored === null) return void states.delete(cluster);
      if (current.ok && previous === states.get(cluster) && current.value.fingerprint !== previous.fingerprint)
        hints.notify(cluster);
    }
  }

  async function pollQuickly(cluster: ClusterName, key: string, isStillUnreachable: () => boolean): Promise<void> {
    const initial = states.get(cluster)?.fingerprint;
    for (const ms of FAST_POLL_DELAYS_MS) {
      if (ms > 0) await clock.sleep(ms, closed);
      const previous = states.get(cluster);
      if (!previous || previous.fingerprint !== initial) return;
      if (!isStillUnreachable()) break;
      const current = await tracker.read(previous.ref, closed, true);
      const { fingerprint: last, changed } = states.get(cluster) ?? previous;
      if (!current.ok || current.value.fingerprint === initial) continue;
      // Another observation may have seen the change already.
      if (current.value.fingerprint === last) return;
      changed.abort(new Error('the cloud machine list changed'));
      return hints.notify(cluster);
    }
    cooldownUntil.set(key, clock.monotonic() + COOLDOWN_MS);
  }

  return {
    hasSubscribers: hints.hasSubscribers,
    follow(ref, fingerprint) {
      const isNew = !states.has(ref.cluster);
      const changed = new AbortController();
      states.set(ref.cluster, { ref, fingerprint, changed });
      if (isNew) pollLoop(ref.cluster).catch(() => states.delete(ref.cluster)); // skep is shutting down
      return changed.signal;
    },
    pollSoon(cluster, machine, isStillUnreachable) {
      const key = `${cluster}/${machine}`;
      if (clock.monotonic() < (cooldownUntil.get(key) ?? 0)) return;
      cooldownUntil.set(key, Number.POSITIVE_INFINITY);
      pollQuickly(cluster, key, isStillUnreachable)
        .catch(() => {}) // skep is shutting down
        .finally(() => {
          if (cooldownUntil.get(key) === Number.POSITIVE_INFINITY) cooldownUntil.delete(key);
        });
    },
  };
}
