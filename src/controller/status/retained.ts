import { SKEP } from '../../model/commands.ts';
import { expand } from '../../model/desired.ts';
import { commandStep, type Diagnosis, diagnosed, losingData } from '../../model/diagnosis.ts';
import type { Observed } from '../../model/observed.ts';
import { traitsOf, usesExistingMachines } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';

/**
 * Describes a cluster that is retained without a spec: what still runs, what may incur costs, and how to delete or
 * release it.
 */
export function diagnoseRetained(
  { cluster, spec }: ClusterRecord,
  { infrastructure }: Pick<Observed, 'infrastructure'>,
): Diagnosis {
  const summary =
    'the cluster spec was removed and deletionPolicy is Retain: the cluster is retained but no longer managed';
  const isUserProvided = usesExistingMachines(spec.spec.provider);
  const nextStep = isUserProvided
    ? commandStep('to release the swarm unchanged: ', SKEP.release(cluster))
    : losingData(
        'to delete the cluster, restore its spec with deletionPolicy Delete, wait until it is Ready, then remove the spec',
      );
  if (!infrastructure.ok)
    return diagnosed(`${summary}; skep cannot currently tell which resources are still running`, nextStep);
  const { machines } = infrastructure.value;
  const pools = expand(spec, { path: '', line: 1, commit: null }).pools;
  const types = new Map<string, number>();
  const { isBilled } = traitsOf(spec);
  for (const { pool } of isBilled ? machines : []) {
    const type = pools.find(({ name }) => name === pool)?.machine.instanceType ?? pool;
    types.set(type, (types.get(type) ?? 0) + 1);
  }
  const breakdown = [...types].map(([type, count]) => `${count} ${type}`).join(', ');
  const heading = isBilled ? 'Still billed' : 'Still running';
  return diagnosed(
    `${summary}. ${heading}: ${machines.length} ${isUserProvided ? 'server' : 'machine'}(s)${breakdown && ` (${breakdown})`}, which skep neither heals nor upgrades`,
    nextStep,
  );
}
