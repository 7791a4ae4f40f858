import { expand } from '../../model/desired.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { memberOn, observedSnapshotOf } from '../snapshot.ts';
import { changesOf, type Invariant, type TracedChange, type Violation } from '../trace.ts';

/** Every declared machine of a pool, its surge, and one replacement for each. */
function launchBudget({ spec, source }: ClusterRecord, name: string): number {
  const pool = expand(spec, source, { [name]: { count: Infinity, most: Infinity, since: 0 } }).pools.find(
    (each) => each.name === name,
  );
  return pool ? 2 * pool.count + pool.rollout.maxSurge : 0;
}

/** Between two failures or user actions, skep makes Auto Scaling launch more instances than the spec explains. */
const unexplainedLaunches: Invariant = ({ entries }) => {
  const launched = new Map<string, number>();
  const violations: Violation[] = [];
  for (const entry of entries) {
    if (entry.kind === 'act') launched.clear();
    if (entry.kind !== 'change' || !entry.after?.record?.spec.spec.aws) continue;
    const { at, cluster, before, after } = entry;
    for (const { id, pool } of after.machines) {
      if (before?.machines.some((machine) => machine.id === id) || !after.record) continue;
      const count = (launched.get(`${cluster} ${pool}`) ?? 0) + 1;
      launched.set(`${cluster} ${pool}`, count);
      const budget = launchBudget(after.record, pool);
      const why = `${cluster}: skep launched ${count} instances in ${pool} although nothing else happened; its spec explains ${budget}`;
      if (count === budget + 1) violations.push({ invariant: 'S37', at, why });
    }
  }
  return violations;
};

/** A healthy pool, whose outdated nodes all have data, grows by more than the one node that a source needs. */
function secondSurgeNode({ at, cluster, before, after, reconcile }: TracedChange): readonly Violation[] {
  const { record, machines = [] } = after ?? {};
  const source = machines.find(({ id }) => id === record?.rollout?.surgeFor);
  if (!record || !source || !reconcile) return [];
  const pool = expand(record.spec, record.source, record.sizes).pools.find(({ name }) => name === source.pool);
  const inPool = (machine: { readonly pool: string }): boolean => machine.pool === source.pool;
  const size = machines.filter(inPool).length;
  if (!pool || size <= pool.count + 1 || size === before?.machines.filter(inPool).length) return [];
  const observed = observedSnapshotOf(reconcile);
  const hasNoOtherCause = observed.machines.filter(inPool).every((machine) => {
    const member = memberOn(observed, machine);
    const isHealthy =
      machine.engine && !machine.leaving && member?.state === 'ready' && member.availability === 'active';
    return isHealthy && (machine.hash === pool.machineHash || machine.localData?.length);
  });
  return hasNoOtherCause ? [{ invariant: 'S37', at, why: `${cluster}: ${source.id} gets a second surge node` }] : [];
}

/** S37: skep launches more machines than the spec explains. */
export const S37: Invariant = (trace) => [
  ...unexplainedLaunches(trace),
  ...changesOf(trace, 'grow-pool').flatMap(secondSurgeNode),
];
