import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import type { Clock } from '../../../base/clock.ts';
import { type DescribedStack, readStack } from './stacks.ts';

/** How long a read that found the declared protection is trusted. CloudFormation's rate limit allows no read in each observation. */
const RECHECK_MS = 300_000;

/**
 * A listing of stacks has not always included their termination protection, but a read by ID does. The returned function
 * completes a stack from such a listing. It rejects with SDK errors.
 */
export function createProtectionReader(client: CloudFormationClient, clock: Clock) {
  /** By stack ID. A protection that differs from the spec is not stored, so its correction is observed. */
  const confirmed = new Map<string, { readonly isProtected: boolean; readonly at: number }>();

  return async (stack: DescribedStack, isDeclared: boolean, signal: AbortSignal): Promise<DescribedStack> => {
    if (stack.isProtected !== null) return stack;
    const now = clock.monotonic();
    for (const [id, { at }] of confirmed) if (now - at >= RECHECK_MS) confirmed.delete(id);
    if (confirmed.get(stack.id)?.isProtected === isDeclared) return { ...stack, isProtected: isDeclared };
    confirmed.delete(stack.id);
    const isProtected = (await readStack(client, stack.id, signal))?.isProtected ?? null;
    if (isProtected === isDeclared) confirmed.set(stack.id, { isProtected, at: now });
    return { ...stack, isProtected };
  };
}
