import { maxCountOf } from '../../model/cluster-spec/pool-count.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { DoctorFinding } from '../../model/finding.ts';

/** A local cluster to run on this host. */
export interface LocalCluster {
  /** Null for the demo of `npm start`, which no spec declares yet. */
  readonly cluster: string | null;
  readonly local: ClusterSpec['spec']['local'];
  readonly addressPools: readonly string[];
  readonly nodes: number;
}

export function localClusterOf({ metadata, spec }: ClusterSpec, cluster: string | null = metadata.name): LocalCluster {
  const nodes = spec.managers.count + spec.workers.reduce((sum, pool) => sum + maxCountOf(pool.count), 0);
  return { cluster, local: spec.local, addressPools: spec.swarm.addressPools, nodes };
}

/** Constructors for findings. The remediation follows the message, as in the output. */
export const ok = (check: DoctorFinding['check'], message: string, cluster: string | null = null): DoctorFinding => ({
  check,
  level: 'ok',
  cluster,
  saw: message,
  cure: null,
});
export const warning = (
  check: DoctorFinding['check'],
  message: string,
  remediation: string,
  cluster: string | null = null,
): DoctorFinding => ({ check, level: 'warning', cluster, saw: message, cure: remediation });
export const errorFinding = (
  check: DoctorFinding['check'],
  message: string,
  remediation: string,
  cluster: string | null = null,
): DoctorFinding => ({ check, level: 'trouble', cluster, saw: message, cure: remediation });
