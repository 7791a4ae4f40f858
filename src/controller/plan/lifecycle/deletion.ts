import type { InfrastructureView } from '../../../model/observed.ts';
import type { Plan } from '../../../model/plan.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import { describeStep, type Step } from '../../../model/step.ts';

/**
 * Deletes a marked cluster: all machines at once, then the shared infrastructure, then the record. The safety rules for
 * running clusters no longer apply (safety.md 6). A failed removal becomes a hold but is still retried, because only a
 * retry shows whether the cause is gone.
 */
export function planDeletion(
  { revision }: ClusterRecord,
  why: string,
  infrastructure: InfrastructureView,
): Pick<Plan, 'batch' | 'holds'> {
  const { machines, shared } = infrastructure;
  const { stuck } = shared;
  const destroy: Step = { kind: 'destroy-carriers', why };
  const holds = stuck ? [{ reason: 'StackNeedsHuman', what: describeStep(destroy), ...stuck } as const] : [];
  if (machines.length > 0) {
    // Only the operator can tell whether machines in an unknown state are gone.
    const known = stuck ? machines.filter(({ state }) => state !== 'unknown') : machines;
    return { batch: known.map((m): Step => ({ kind: 'remove-machine', machine: m.id, why })), holds };
  }
  if (shared.leftovers > 0) return { batch: [destroy], holds };
  const forget: Step = { kind: 'forget-record', seenRevision: revision, why: 'no resources of the cluster remain' };
  return { batch: [forget], holds: [] };
}
