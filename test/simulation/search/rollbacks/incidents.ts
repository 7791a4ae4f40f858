import { ownExitOf } from '../../../../src/providers/simulated/workload.ts';
import type { World } from '../../../../src/providers/simulated/world.ts';
import { type Invariant, reconcileEntriesOf, type Trace } from '../../../../src/simulation/trace.ts';
import { hasTag } from './application.ts';
import { actsIn, entryIn, hashOf, serviceIn, updatesIn } from './shop-trace.ts';

/** The invariants of the schedules from generate-incidents.ts. They read the swarm and the files, and not the record. */

const BRIEF_MS = 20_000;

/** How long the outside database had been failing by then. Undefined if it had not failed. */
export function outsideFaultMs(trace: Trace, until: number): number | undefined {
  const times = actsIn(trace, 0, until).flatMap(({ action, at }) => (action === 'drop-connections' ? at : []));
  return times.length > 0 ? Math.max(...times) - Math.min(...times) : undefined;
}

const databaseIn = (world: World | null | undefined): string | undefined =>
  /rds-\d/.exec(entryIn(world ?? null)?.compose[0] ?? '')?.[0];

/** The update of `web`, and its return if there was one. Undefined in other schedules. */
function releaseIn(trace: Trace) {
  const [update, ...later] = updatesIn(trace).filter(({ service }) => service.name === 'shop_web');
  if (!update || !databaseIn(update.after)) return undefined;
  const undo = later.find(({ service }) => hashOf(service) === hashOf(update.previous));
  return { ...update, undo, movesDatabase: databaseIn(update.after) !== 'rds-0' };
}

const R7: Invariant = (trace) => {
  const { undo } = releaseIn(trace) ?? {};
  return undo && (outsideFaultMs(trace, undo.at) ?? Infinity) < BRIEF_MS
    ? [{ invariant: 'R7', at: undo.at, why: 'one brief fault has undone a good release' }]
    : [];
};

const R8: Invariant = (trace) => {
  const { undo, movesDatabase } = releaseIn(trace) ?? {};
  if (!undo || !(movesDatabase || ownExitOf(undo.service))) return [];
  return [
    {
      invariant: 'R8',
      at: undo.at,
      why: `shop_web returns to ${movesDatabase ? 'another database' : undo.service.image}`,
    },
  ];
};

const R9: Invariant = (trace) => {
  const release = releaseIn(trace);
  if (!release || !hasTag(release.service.image, 'sick') || release.movesDatabase) return [];
  const last = reconcileEntriesOf(trace).findLast(({ worlds }) => worlds);
  return hasTag(serviceIn(last?.worlds?.after ?? null, 'shop_web')?.image, 'sick')
    ? [{ invariant: 'R9', at: last?.at ?? 0, why: 'a version that responds with 500 stays' }]
    : [];
};

export const INCIDENT_INVARIANTS = {
  R7: { rule: 'one brief fault undoes no good release', check: R7 },
  R8: { rule: 'skep never returns by itself to another database, or to a version that was crashing', check: R8 },
  R9: { rule: 'a version that responds only with 500 is undone if that is safe', check: R9 },
};
