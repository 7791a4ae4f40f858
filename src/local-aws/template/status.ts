import type { Result } from '../../base/result.ts';
import { nextSteps } from './next-steps.ts';
import { type HandlerResult, hasPhaseFailed, type ResourceStep, type Stack } from './stack.ts';

const STATUS_VERBS = { create: 'CREATE', update: 'UPDATE', delete: 'DELETE', retain: 'DELETE' } as const;

/** The CloudFormation resource status for a step. */
export function resourceStatus({ action }: ResourceStep, result?: Result<HandlerResult, string>): string {
  if (action === 'retain') return 'DELETE_SKIPPED';
  return `${STATUS_VERBS[action]}_${result === undefined ? 'IN_PROGRESS' : result.ok ? 'COMPLETE' : 'FAILED'}`;
}

/** The CloudFormation stack status. */
export function stackStatus(stack: Stack): string {
  const { operation, resources } = stack;
  const { kind, phase, trouble, troubleBack, staysOnFailure } = operation;
  const isRollback = trouble !== null && !staysOnFailure;
  if (phase !== 'over')
    return `${statusPrefixOf(kind, phase === 'back')}${isInCleanup(stack) ? '_COMPLETE_CLEANUP' : ''}_IN_PROGRESS`;
  // A deletion, or the rollback of a creation, has failed if any resource remains.
  const hasLeftovers = (kind === 'delete' || (kind === 'create' && isRollback)) && resources.length > 0;
  const hasFailed = troubleBack !== null || hasLeftovers || (trouble !== null && staysOnFailure);
  return `${statusPrefixOf(kind, isRollback)}_${hasFailed ? 'FAILED' : 'COMPLETE'}`;
}

/** Whether an update has reached the desired state, and only obsolete resources remain to be deleted. */
function isInCleanup(stack: Stack): boolean {
  const { desired, operation } = stack;
  if (operation.kind !== 'update' || desired === null || hasPhaseFailed(stack)) return false;
  return nextSteps(stack).settled.size === desired.resources.length;
}

function statusPrefixOf(kind: Stack['operation']['kind'], isRollback: boolean): string {
  if (!isRollback) return kind.toUpperCase();
  return kind === 'create' ? 'ROLLBACK' : `${kind.toUpperCase()}_ROLLBACK`;
}

/** Why a stack did not reach its desired state. Empty if it did, or if the outcome is not known yet. */
export function stackReason({ operation: { trouble, troubleBack, stuck }, resources }: Stack): string {
  const remaining = resources.filter(({ key }) => stuck.includes(key)).map(({ name }) => name);
  const reasons = [
    troubleBack ?? trouble ?? '',
    remaining.length > 0 ? `these could not be removed: ${remaining.join(', ')}` : '',
  ];
  return reasons.filter(Boolean).join('; ');
}
