import type { ApiStack } from '../../local-aws/client/region.ts';

/** Tags alone do not identify these: a stack has none until its first change set is executed. */
const CONTROLLER_STACK = /^skep-(account|[a-z0-9-]+-(Controller|Base|Balancer|Pool-.+))$/;

/** Why the pages must not create, change or delete a stack. Null if they may. */
export function readOnlyReasonOf(stack: Pick<ApiStack, 'StackName' | 'ParentId' | 'Tags'>): string | null {
  const { StackName, ParentId, Tags = [] } = stack;
  if (CONTROLLER_STACK.test(StackName) || Tags.some(({ Key }) => Key === 'skep:owner'))
    return `${StackName} is reserved for a skep controller, and is read-only here. Change the cluster spec instead.`;
  return ParentId === undefined ? null : `${StackName} is a nested stack, and changes only with its parent.`;
}
