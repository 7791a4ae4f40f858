import { sha256 } from '../../model/hash.ts';
import type { ObservedStack } from '../../model/stack.ts';
import type { Situation } from './situation.ts';

/** The digest that an operator passes to `skep confirm` for the action that `subject` describes. */
export const changeDigestOf = (cluster: string, subject: string): string =>
  sha256(`${cluster} ${subject}`).slice(0, 12);

/** The subject of a stack's removal. `skep push --remove-stack` confirms only that. */
export const removalSubjectOf = (stack: string): string => `remove ${stack}`;

/**
 * Looks up whether an operator has approved the action that `subject` describes. `change` is the digest that the
 * operator passes to `skep confirm`. The approval is either a pending request or one that a stack's record has
 * retained.
 */
export function confirmation(
  situation: Situation,
  subject: string,
): { readonly change: string; readonly isConfirmed: boolean } {
  const { record, desired, stacks } = situation;
  const change = changeDigestOf(desired.cluster, subject);
  const isRequested = record.intents.some((intent) => intent.kind === 'confirm-change' && intent.change === change);
  return { change, isConfirmed: isRequested || stacks.some((stack) => confirmedOf(stack, situation).includes(change)) };
}

/**
 * The digests that operators have confirmed for the stack. Empty if they were confirmed for another version of its
 * files. See `stacks/checks/confirmations.ts`.
 */
export function confirmedOf({ name, desired }: ObservedStack, { record }: Situation): readonly string[] {
  const { allowed = [], allowedFor } = record.deployments?.[name] ?? {};
  return allowedFor === undefined || (desired?.ok && desired.value.hash === allowedFor) ? allowed : [];
}
