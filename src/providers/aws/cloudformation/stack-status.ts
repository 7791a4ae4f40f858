import type { StackStatus } from '@aws-sdk/client-cloudformation';
import { AWS_CLI } from '../../../model/commands.ts';
import { commandStep, losingData, losslessStep, type NextStep } from '../../../model/diagnosis.ts';
import { isPoolStack } from '../names.ts';
import type { DescribedStack, Outputs } from './stacks.ts';

/**
 * The action for a declared stack. A stack that is no longer declared is deleted, unless the action is `wait`.
 * - `make`: the stack does not exist or is still in review.
 * - `change`: the stack is stable, and is updated if it differs from the spec.
 * - `wait`: an operation is in progress, and CloudFormation accepts no other.
 * - `recreate`: creation failed and the stack has no machines, so skep deletes and recreates it.
 * - `person`: an operator must intervene.
 */
export type StackAction = 'make' | 'change' | 'wait' | 'recreate' | 'person';

/**
 * Covers every stack status (AWS CloudFormation User Guide, "Stack status codes"). Termination protection does not
 * affect the action, because `removeStack` disables it first.
 */
export const STACK_ACTIONS: Readonly<Record<StackStatus, StackAction>> = {
  REVIEW_IN_PROGRESS: 'make',
  DELETE_COMPLETE: 'make',

  CREATE_COMPLETE: 'change',
  UPDATE_COMPLETE: 'change',
  UPDATE_ROLLBACK_COMPLETE: 'change',
  IMPORT_COMPLETE: 'change',
  IMPORT_ROLLBACK_COMPLETE: 'change',

  CREATE_IN_PROGRESS: 'wait',
  ROLLBACK_IN_PROGRESS: 'wait',
  UPDATE_IN_PROGRESS: 'wait',
  UPDATE_COMPLETE_CLEANUP_IN_PROGRESS: 'wait',
  UPDATE_ROLLBACK_IN_PROGRESS: 'wait',
  UPDATE_ROLLBACK_COMPLETE_CLEANUP_IN_PROGRESS: 'wait',
  DELETE_IN_PROGRESS: 'wait',
  IMPORT_IN_PROGRESS: 'wait',
  IMPORT_ROLLBACK_IN_PROGRESS: 'wait',

  CREATE_FAILED: 'recreate',
  ROLLBACK_COMPLETE: 'recreate',
  ROLLBACK_FAILED: 'recreate',

  UPDATE_FAILED: 'person',
  UPDATE_ROLLBACK_FAILED: 'person',
  DELETE_FAILED: 'person',
  IMPORT_ROLLBACK_FAILED: 'person',
};

/**
 * An unknown status requires an operator.
 * @param keepsFailure failed resources are preserved for debugging
 */
export const actionForStatus = (status: StackStatus, keepsFailure = false): StackAction =>
  keepsFailure && status === 'CREATE_FAILED' ? 'person' : (STACK_ACTIONS[status] ?? 'person');

/** The outputs, if they describe the stack's current resources. Null means unknown, and never justifies a change. */
export const currentOutputsOf = (stack: DescribedStack | null | undefined): Outputs | null =>
  stack && STACK_ACTIONS[stack.status] === 'change' ? stack.outputs : null;

/** Why skep waits for a stack. */
export const describeWait = ({ name, status }: DescribedStack): string =>
  STACK_ACTIONS[status] === 'change'
    ? `CloudFormation has not reported the outputs of ${name}`
    : `${name} is ${status}`;

/** Whether creating the stack failed. Its resources are unused, so skep deletes them with the stack. */
export const isCreateFailed = (status: StackStatus): boolean => STACK_ACTIONS[status] === 'recreate';

export type NamedStack = Pick<DescribedStack, 'id' | 'name'>;

/**
 * Returns the remediation for a stack that needs manual intervention.
 * @param resource logical ID of the blocking resource
 */
export function stackRemediation(
  { status, name: stack, id }: NamedStack & Pick<DescribedStack, 'status'>,
  resource?: string | null,
): readonly NextStep[] {
  switch (status) {
    case 'UPDATE_ROLLBACK_FAILED':
      return resource
        ? [
            commandStep('fix the cause, then run ', AWS_CLI.continueRollback(stack)),
            commandStep(`or skip ${resource}: `, AWS_CLI.continueRollback(stack, resource)),
          ]
        : [commandStep('', AWS_CLI.continueRollback(stack))];
    case 'UPDATE_FAILED':
      return [commandStep('', AWS_CLI.rollBackStack(stack))];
    case 'CREATE_FAILED':
      return [
        // The stack was never completed, and a rollback would have deleted the same resources.
        losslessStep('', AWS_CLI.deleteStack(id), ', then skep recreates the stack'),
        { text: 'or set onStackFailure: Rollback' },
      ];
    case 'DELETE_FAILED':
      return finishDeletion({ name: stack, id });
    default:
      return [{ text: `see the stack ${stack} in the CloudFormation console` }];
  }
}

/**
 * The steps that finish a failed deletion. CloudFormation would time out on instances with scale-in protection.
 * @param users the stacks that use its resources, and must go first
 */
export function finishDeletion(failed: NamedStack, users: readonly NamedStack[] = []): readonly NextStep[] {
  const steps = [...users, failed].flatMap(({ name: stack, id }) => {
    const remove = AWS_CLI.deleteStack(id);
    if (stack.endsWith('-Balancer')) return [[remove, ", which changes the load balancer's address"]];
    if (!isPoolStack(stack))
      return [
        [remove, users.length > 0 ? ', once the others are gone' : ', which terminates any machines that it has'],
      ];
    const swarm = stack.endsWith('-Pool-managers') ? ", and with them the swarm's state" : '';
    return [
      [AWS_CLI.deleteGroup(stack, id), `, which terminates its machines and deletes their local volumes${swarm}`],
      [id === failed.id ? remove : `${AWS_CLI.unprotectStack(id)} && ${remove}`],
    ];
  });
  return steps.map(([command = '', effect], i) => losingData(commandStep(i === 0 ? '' : 'then ', command, effect)));
}
