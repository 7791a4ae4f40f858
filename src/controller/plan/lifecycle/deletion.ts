import { stepsOrText } from '../../../model/diagnosis.ts';
import type { InfrastructureView } from '../../../model/observed.ts';
import type { Plan } from '../../../model/plan.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import { describeStep, type Step } from '../../../model/step.ts';
import { deleteDisk, isDeletionConfirmed, keptDiskHold, unprotectSteps } from '../pools/instances.ts';
import { confirmation } from './deletion-due.ts';

/**
 * Plans the next batch for a cluster that is marked for deletion: all machines at once, then the shared infrastructure,
 * then the disks that outlived their instances, which need a confirmation, and finally the record. The safety rules for
 * running clusters no longer apply (safety.md 6). A failed removal becomes a hold but is still retried, because only a
 * retry shows whether the cause is gone.
 */
export function planDeletion(
  record: ClusterRecord,
  why: string,
  infrastructure: InfrastructureView,
): Pick<Plan, 'batch' | 'holds'> {
  const { revision } = record;
  const { machines, shared, keptDisks = [] } = infrastructure;
  const { stuck } = shared;
  const destroy: Step = { kind: 'destroy-infrastructure', why };
  const holds = stuck
    ? [
        {
          reason: 'StackNeedsHuman',
          what: describeStep(destroy),
          ...stuck,
          nextSteps: stepsOrText(stuck.nextSteps, stuck.release),
        } as const,
      ]
    : [];
  if (machines.length > 0) {
    // Only the operator can tell whether machines in an unknown state are gone.
    const known = stuck ? machines.filter(({ state }) => state !== 'unknown') : machines;
    const batch = known.map((m): Step => unprotectSteps(m, why)[0] ?? { kind: 'remove-machine', machine: m.id, why });
    return { batch, holds };
  }
  if (shared.leftovers > 0) return { batch: [destroy], holds };
  if (keptDisks.length > 0) {
    const confirmed = keptDisks.filter((disk) => confirmation(record) !== null || isDeletionConfirmed(disk, record));
    const held = keptDisks.filter((disk) => !confirmed.includes(disk));
    return {
      batch: confirmed.map((disk) => deleteDisk(disk, why)),
      holds: held.map((disk) => keptDiskHold(disk, record)),
    };
  }
  const forget: Step = { kind: 'forget-record', seenRevision: revision, why: 'no resources of the cluster remain' };
  return { batch: [forget], holds: [] };
}
