import { SKEP } from '../../../model/commands.ts';
import { commandStep, diagnosed } from '../../../model/diagnosis.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { ObservedStack } from '../../../model/stack.ts';
import { confirmation, removalSubjectOf } from '../confirmation.ts';
import type { LiveSituation } from '../situation.ts';
import { emptyRecord } from './deployment/progress.ts';
import { remainingBackoffMs, STACK_RECHECK_MS, type StackPlan } from './stack-plan.ts';

/** Stored instead of a hash once the stack's removal has been approved. */
const REMOVING_HASH = 'going';

/**
 * Plans a stack that is no longer in the spec, according to the cluster's `deletionPolicy`: `Retain` leaves it running
 * and stops managing it, `Confirm` holds its removal for an operator, and `Delete` removes it. A null state means that
 * the stack leaves the status and the record.
 */
export function evaluateRemovedStack({ name, inProgress, last }: ObservedStack, situation: LiveSituation): StackPlan {
  const { deletionPolicy } = situation.desired.spec.spec;
  const stackRecord = situation.record.deployments?.[name];
  const isRemoved = last?.kind === 'remove-deployment' && last.problem === null;
  if (isRemoved || deletionPolicy === 'Retain') return { state: null, cause: '', nextRecord: null };
  if (inProgress?.kind === 'remove-deployment')
    return { state: 'Removing', cause: 'Docker is removing the stack', recheckMs: STACK_RECHECK_MS };
  if (!situation.hasSpec) return { state: 'Healthy', cause: 'the cluster spec is missing: no changes are made' };
  const approval = confirmation(situation, removalSubjectOf(name));
  if (deletionPolicy === 'Confirm' && !approval.isConfirmed && stackRecord?.hash !== REMOVING_HASH) {
    const cause = 'the stack is no longer in the cluster spec, and deletionPolicy is Confirm';
    const removal = commandStep('', SKEP.confirm(situation.record.cluster, approval.change), ' removes it');
    return { state: 'Held', ...diagnosed(cause, removal), change: approval.change };
  }
  const dueMs = remainingBackoffMs(name, '', situation);
  const problem = last?.kind === 'remove-deployment' ? last.problem : null;
  if (problem !== null && dueMs > 0)
    return {
      state: 'Removing',
      cause: `${problem}; retrying at ${formatUtcTime(situation.now + dueMs)}`,
      recheckMs: dueMs,
    };
  const { deployment: _, ...rest } = stackRecord ?? emptyRecord(situation);
  const reason = 'the stack is no longer in the cluster spec';
  const step = { kind: 'remove-deployment', stack: name, hash: '', why: reason } as const;
  const message = `${reason}; its volumes stay on their nodes`;
  return {
    state: 'Removing',
    cause: message,
    recheckMs: STACK_RECHECK_MS,
    steps: [step],
    isAgain: problem !== null,
    ...(stackRecord && { nextRecord: { ...rest, hash: REMOVING_HASH } }),
  };
}
