import { sha256 } from '../../model/hash.ts';
import type { ObservedStack } from '../../model/stack.ts';
import type { Situation } from './situation.ts';

/** The confirmation digest for `subject`, and whether an operator has confirmed it. */
export function confirmation(
  situation: Situation,
  subject: string,
): { readonly change: string; readonly isConfirmed: boolean } {
  const { record, desired, stacks } = situation;
  const change = sha256(`${desired.cluster} ${subject}`).slice(0, 12);
  const isRequested = record.intents.some((intent) => intent.kind === 'confirm-change' && intent.change === change);
  return { change, isConfirmed: isRequested || stacks.some((stack) => confirmedOf(stack, situation).includes(change)) };
}

/** What operators have confirmed for the stack's present files. See `stacks/checks/confirmations.ts`. */
export function confirmedOf({ name, desired }: ObservedStack, { record }: Situation): readonly string[] {
  const { allowed = [], allowedFor } = record.deployments?.[name] ?? {};
  return allowedFor === undefined || (desired?.ok && desired.value.hash === allowedFor) ? allowed : [];
}
