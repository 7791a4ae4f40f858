import {
  type CloudFormationClient,
  DeleteStackCommand,
  UpdateTerminationProtectionCommand,
} from '@aws-sdk/client-cloudformation';
import type { Result } from '../../../base/result.ts';
import type { Problem } from '../../../model/problem.ts';
import { callAws } from '../problems.ts';
import type { DescribedStack } from './stacks.ts';

/**
 * Starts deleting a stack in any state. Uses the ARN, so that a retry cannot delete a newer stack with the same name.
 * Sends no token, because the stack would reject a reused one (TokenAlreadyExists).
 */
export function removeStack(
  client: CloudFormationClient,
  { id, name, isProtected }: DescribedStack,
  signal: AbortSignal,
): Promise<Result<void, Problem>> {
  return callAws(`the stack ${name}`, signal, async () => {
    if (isProtected !== false) await setProtection(client, name, false, signal);
    await client.send(new DeleteStackCommand({ StackName: id }), { abortSignal: signal });
  });
}

export function protectStack(
  client: CloudFormationClient,
  { name }: DescribedStack,
  isProtected: boolean,
  signal: AbortSignal,
): Promise<Result<void, Problem>> {
  return callAws(`the stack ${name}`, signal, () => setProtection(client, name, isProtected, signal));
}

async function setProtection(
  client: CloudFormationClient,
  StackName: string,
  EnableTerminationProtection: boolean,
  abortSignal: AbortSignal,
): Promise<void> {
  const command = new UpdateTerminationProtectionCommand({ StackName, EnableTerminationProtection });
  await client.send(command, { abortSignal });
}
