import type { Engine } from '../../docker/engine.ts';
import type { LocalDataItem } from '../../model/swarm/local-data-item.ts';

/**
 * When containers ran. A task's status has only the time of its last change, so it cannot show an overlap afterwards. Only
 * the times of one engine are compared, so clock skew between nodes does not matter.
 */

/** In ms since the epoch. `to` is null while the container runs. */
export interface ContainerRun {
  readonly from: number;
  readonly to: number | null;
}

interface Inspected {
  readonly State: { readonly Running: boolean; readonly StartedAt: string; readonly FinishedAt: string };
}

/** The next listing inspects the other containers. */
const MAX_INSPECTIONS = 20;
/** The swarm never starts a container twice, so its times change only with its state. */
const caches = new WeakMap<Engine, ReadonlyMap<string, ContainerRun>>();

/** By container ID. Omits the containers that cannot be inspected, such as one that was just removed. */
export async function readRuns(
  engine: Engine,
  containers: readonly { readonly Id: string; readonly State: string }[],
  limitMs: number,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, ContainerRun>> {
  let inspections = 0;
  const runs = await Promise.all(
    containers.map(async ({ Id, State }) => {
      const key = `${Id} ${State}`;
      const cached = caches.get(engine)?.get(key);
      if (cached || ++inspections > MAX_INSPECTIONS) return cached ? [{ Id, key, run: cached }] : [];
      const call = engine.call<Inspected>({ method: 'GET', path: `/containers/${Id}/json`, limitMs }, signal);
      return call.then((inspected) => [{ Id, key, run: runOf(inspected) }]).catch(() => []);
    }),
  );
  caches.set(engine, new Map(runs.flat().map(({ key, run }) => [key, run])));
  return new Map(runs.flat().map(({ Id, run }) => [Id, run]));
}

/** Docker reports the year 1 for what has not happened. */
const runOf = ({ State: { Running, StartedAt, FinishedAt } }: Inspected): ContainerRun => ({
  from: Date.parse(StartedAt),
  to: Running ? null : Date.parse(FinishedAt),
});

/** The last time at which two containers of one service stopped running together. */
export function lastOverlapOf(
  runs: readonly (ContainerRun & { readonly service: string })[],
): LocalDataItem['overlap'] {
  const overlaps = runs.flatMap((first) =>
    runs.flatMap(({ service, from, to }) => {
      const endedAt = Math.min(first.to ?? Number.POSITIVE_INFINITY, to ?? Number.POSITIVE_INFINITY);
      const isOverlap = service === first.service && 0 < first.from && first.from < from && from < endedAt;
      return isOverlap && Number.isFinite(endedAt) ? { service, endedAt } : [];
    }),
  );
  return overlaps.sort((a, b) => b.endedAt - a.endedAt)[0];
}
