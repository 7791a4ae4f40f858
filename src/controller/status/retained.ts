import { SKEP } from '../../model/commands.ts';
import { expand } from '../../model/desired.ts';
import type { Observed } from '../../model/observed.ts';
import { traitsOf, usesExistingMachines } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';

/**
 * Describes a cluster that is retained without a spec: what still runs, what may incur costs, and how to delete or
 * release it.
 */
export function describeRetained(
  { cluster, spec }: ClusterRecord,
  { infrastructure }: Pick<Observed, 'infrastructure'>,
): string {
  const kept =
    'the cluster spec was removed and deletionPolicy is Retain: the cluster is retained but no longer managed';
  const isTheirs = usesExistingMachines(spec.spec.provider);
  const end = isTheirs
    ? `to release the swarm unchanged: ${SKEP.release(cluster)}`
    : 'to delete the cluster, restore its spec with deletionPolicy Delete, wait until it is Ready, then remove the spec';
  if (!infrastructure.ok) return `${kept}; skep cannot currently tell which resources are still running; ${end}`;
  const { machines } = infrastructure.value;
  const pools = expand(spec, { path: '', line: 1, commit: null }).pools;
  const types = new Map<string, number>();
  const { isPaidFor } = traitsOf(spec);
  for (const { pool } of isPaidFor ? machines : []) {
    const type = pools.find(({ name }) => name === pool)?.machine.instanceType ?? pool;
    types.set(type, (types.get(type) ?? 0) + 1);
  }
  const which = [...types].map(([type, count]) => `${count} ${type}`).join(', ');
  const paid = isPaidFor ? 'Still billed' : 'Still running';
  return `${kept}. ${paid}: ${machines.length} ${isTheirs ? 'server' : 'machine'}(s)${which && ` (${which})`}, which skep neither heals nor upgrades; ${end}`;
}
