import { expand } from '../../model/desired.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Invariant, Violation } from '../trace.ts';

/** Every declared machine of a pool, its surge, and one replacement for each. */
function launchBudget({ spec, source }: ClusterRecord, name: string): number {
  const pool = expand(spec, source, { [name]: { count: Infinity, most: Infinity, since: 0 } }).pools.find(
    (each) => each.name === name,
  );
  return pool ? 2 * pool.count + pool.rollout.maxSurge : 0;
}

/** S37: between two failures or user actions, skep makes Auto Scaling launch more instances than the spec explains. */
export const S37: Invariant = ({ entries }) => {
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
