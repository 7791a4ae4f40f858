import { failedReleaseOf } from '../../../../src/compose/failed-releases.ts';
import { matchesServiceSpec, ownExitOf, type WorldService } from '../../../../src/providers/simulated/workload.ts';
import type { World } from '../../../../src/providers/simulated/world.ts';
import { renderedOf } from '../../../../src/simulation/stacks/compose.ts';
import { changesOf, type Invariant, reconcileEntriesOf, type Trace } from '../../../../src/simulation/trace.ts';
import { type Effect, WATCH_MS } from './generate-crashes.ts';
import { actsIn, entryIn, hashOf, runningTasksOf, serviceIn, servicesIn, updatesIn } from './shop-trace.ts';

/** The invariants of the schedules from generate-crashes.ts. What a program has done comes from the world alone. */

function programOf({ container }: WorldService) {
  const { store, effect, revision } = container?.Labels ?? {};
  return { store, effect: effect as Effect | undefined, revision: Number(revision) };
}

const tasksOf = (world: World | null, { id }: WorldService) =>
  (world?.swarms[0]?.tasks ?? []).filter((task) => task.service === id);

const hasRun = (world: World | null, service: WorldService): boolean =>
  tasksOf(world, service).some((task) => task.startedAt !== null && matchesServiceSpec(task, service));

/** No version is updated or created onto a store that a newer one has converted, unless it ran during that expansion. */
export const olderVersionStarts: Invariant = (trace) => {
  /** By the hash of the version that did it. */
  const conversions = new Map<unknown, { by: WorldService; compatible: readonly unknown[] }>();
  return changesOf(trace).flatMap(({ at, before, after }) => {
    for (const by of servicesIn(before)) {
      const { effect = 'uses' } = programOf(by);
      if (effect === 'uses' || conversions.has(hashOf(by)) || !hasRun(before, by)) continue;
      conversions.set(hashOf(by), { by, compatible: effect === 'expands' ? servicesIn(before).map(hashOf) : [] });
    }
    return servicesIn(after).flatMap((service) => {
      const { store, revision } = programOf(service);
      if (!store || hashOf(service) === hashOf(serviceIn(before, service.name))) return [];
      const { by } =
        [...conversions.values()].find(
          (one) =>
            programOf(one.by).store === store &&
            programOf(one.by).revision > revision &&
            !one.compatible.includes(hashOf(service)),
        ) ?? {};
      return by
        ? { invariant: 'I2', at, why: `${service.image} starts on ${store}, which ${by.image} has converted` }
        : [];
    });
  });
};

const worldAt = (trace: Trace, at: number): World | null =>
  reconcileEntriesOf(trace).findLast((look) => look.at <= at && look.worlds)?.worlds?.after ?? null;

const nextActAt = (trace: Trace, from: number, kinds: readonly string[]): number =>
  actsIn(trace, from, Infinity).find(({ action = '' }) => kinds.includes(action))?.at ?? trace.end?.at ?? 0;

/** Enough for two crashes within the watch, a failover of the controller, and a restart. */
const OUTCOME_MS = 110_000;
/** A stack is normally healthy, and its watch starts, this soon after its last update. */
const SETTLE_MS = 30_000;

/** Two crashes within the watch have the outcome that the plan predicted, and later ones have none. */
export const lateOutcomes: Invariant = (trace) =>
  updatesIn(trace).flatMap(({ at, before, previous, service }) => {
    const [entry, exit] = [entryIn(before), ownExitOf(service)];
    const until = nextActAt(trace, at, ['edit', 'restart-engines']);
    const editedAt = actsIn(trace, 0, at).findLast(({ action }) => action === 'edit')?.at ?? 0;
    const earlier = entryIn(worldAt(trace, editedAt - 1));
    const isDisturbed = until - at < OUTCOME_MS || actsIn(trace, at - SETTLE_MS, at).some(isRestart);
    if (!entry || !earlier || !exit?.code || ownExitOf(previous) || isDisturbed) return [];
    const { file, desired } = renderedOf('shop', entry.compose);
    const world = worldAt(trace, until - 1);
    const hasReturned = hashOf(serviceIn(world, service.name)) !== hashOf(service);
    const record = world?.record?.deployments?.shop;
    const violation = (why: string) => ({ invariant: 'I3', at: until, why: `${service.image} ${why}` });
    if (2 * exit.afterMs > WATCH_MS + SETTLE_MS) {
      const isAlone = desired.services.every((other) => other.name === service.name || !ownExitOf(other)?.code);
      const isDelayed = trace.entries.some((one) => one.kind === 'life' && one.at > editedAt && one.at < until);
      return hasReturned && isAlone && !isDelayed ? violation('is undone for a crash after the watch') : [];
    }
    const key = service.name.slice('shop_'.length);
    const finished = servicesIn(worldAt(trace, editedAt - 1)).flatMap((other) =>
      ownExitOf(other)?.code === 0 ? other.name.slice('shop_'.length) : [],
    );
    const live = { finished, down: [] };
    const { early, late } = failedReleaseOf(key, file, entry, renderedOf('shop', earlier.compose).file, live);
    const predicted = exit.afterMs < 5_000 ? early : late;
    // A job that never starts, and a removal that never happens, prevent nothing. Nor need a rollback be predicted.
    const isComplete = record?.releases?.[0]?.hash === desired.hash && !record.rollback;
    const isBinding = predicted.outcome === 'Restart' || isComplete;
    return isBinding && hasReturned !== (predicted.outcome === 'Restart')
      ? violation(`${hasReturned ? 'is undone' : 'stays'}, but the plan predicted ${predicted.outcome}`)
      : [];
  });

const isRestart = ({ action }: { readonly action?: string }): boolean => action === 'restart-engines';

/** Enough for a failover of the controller, and for a database and its dependents to start one after the other. */
const RETURN_MS = 90_000;

export const stoppedServers: Invariant = (trace) =>
  actsIn(trace, 0, Infinity)
    .filter(isRestart)
    .flatMap(({ at }) => {
      const until = nextActAt(trace, at + 1, ['edit', 'restart-engines']);
      const [before, later] = [worldAt(trace, at - 1), worldAt(trace, until - 1)];
      return servicesIn(before).flatMap((service) => {
        const violation = (why: string) => ({ invariant: 'I7', at: until, why: `${service.name} ${why}` });
        const result = serviceIn(later, service.name);
        if (!result || hashOf(result) !== hashOf(service) || service.mode !== 'replicated') return [];
        const last = tasksOf(before, service).at(-1);
        if (ownExitOf(service)?.code === 0 && last?.state === 'complete')
          return tasksOf(later, result).at(-1)?.id === last.id ? [] : violation('had finished, and runs again');
        if (ownExitOf(service) || last?.state !== 'running' || until - at < RETURN_MS) return [];
        return runningTasksOf(later, result).length > 0 ? [] : violation('stays down after a restart of its engine');
      });
    });
