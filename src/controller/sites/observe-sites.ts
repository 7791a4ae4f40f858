import type { ClusterName } from '../../model/ids.ts';
import type { Observed } from '../../model/observed.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { ClusterRef } from '../../providers/refs.ts';
import type { Reconciliation } from '../reconcile-context.ts';
import { declaredChecksOf } from './http-checks.ts';

/** Starts and stops the cluster's HTTP checks as its spec says, and returns their latest results. */
export function observeSites(
  cluster: ClusterName,
  ref: ClusterRef | null,
  previous: StatusFile | null,
  { httpChecks, simulatedProbe, signal }: Reconciliation,
): Pick<Observed, 'httpChecks'> {
  // A simulated cluster serves no site, so the URLs in its spec are somebody else's.
  const isChecked = ref && !ref.isGoing && (simulatedProbe || !isSimulated(ref.spec.spec.provider));
  const targets = isChecked ? declaredChecksOf(ref.spec, simulatedProbe) : [];
  const results = httpChecks?.observe(cluster, targets, previous?.status.httpChecks ?? [], signal) ?? [];
  return results.length > 0 ? { httpChecks: results } : {};
}
