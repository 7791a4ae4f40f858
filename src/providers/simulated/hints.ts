import { type Clock, SLEEP_CANCELLED } from '../../base/clock.ts';
import type { ClusterName } from '../../model/ids.ts';
import { nextChangeTime } from './advance.ts';
import type { World } from './world.ts';
import type { ChangeCause, WorldStore } from './world-store.ts';

/**
 * Calls `onHint` when one of the owner's worlds changes, through this store, another process or a scheduled event.
 * Keeps one timer per world for the next event. Ignores unreadable world files.
 */
export function followHints(
  { owner, worlds, clock }: { owner: string; worlds: WorldStore; clock: Clock },
  onHint: (cluster: ClusterName) => void,
  signal: AbortSignal,
): void {
  if (signal.aborted) return;
  const timers = new Map<ClusterName, AbortController>();

  function scheduleNextEvent(cluster: ClusterName): void {
    timers.get(cluster)?.abort(SLEEP_CANCELLED);
    timers.delete(cluster);
    const world = tryReadWorld(worlds, cluster);
    const due = world?.owner === owner ? nextChangeTime(world) : Infinity;
    if (due === Infinity) return;
    const timer = new AbortController();
    timers.set(cluster, timer);
    clock.sleep(Math.max(1, due - clock.now()), timer.signal).then(
      () => {
        scheduleNextEvent(cluster);
        onHint(cluster);
      },
      () => {}, // only the abort above rejects it
    );
  }

  function onChange(cluster: ClusterName, cause?: ChangeCause): void {
    scheduleNextEvent(cluster);
    const isRecord = cause === 'write-record' || cause === 'forget-record';
    if (!isRecord && (tryReadWorld(worlds, cluster)?.owner ?? owner) === owner) onHint(cluster);
  }

  const unwatch = worlds.watch(onChange);
  const unwatchOthers = worlds.watchOthers(onChange);
  signal.addEventListener(
    'abort',
    () => {
      unwatch();
      unwatchOthers();
      for (const timer of timers.values()) timer.abort(SLEEP_CANCELLED);
      timers.clear();
    },
    { once: true },
  );
  for (const cluster of worlds.list()) scheduleNextEvent(cluster);
}

function tryReadWorld(worlds: WorldStore, cluster: ClusterName): World | null {
  try {
    return worlds.read(cluster);
  } catch {
    return null; // observing the cluster reports the error, which a hint cannot
  }
}
