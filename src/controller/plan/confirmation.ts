import { sha256 } from '../../model/hash.ts';
import type { Situation } from './situation.ts';

/** The confirmation digest for `subject`, and whether an operator has confirmed it. */
export function confirmation(
  { record, desired }: Situation,
  subject: string,
): { readonly change: string; readonly isConfirmed: boolean } {
  const change = sha256(`${desired.cluster} ${subject}`).slice(0, 12);
  return {
    change,
    isConfirmed: record.intents.some((intent) => intent.kind === 'confirm-change' && intent.change === change),
  };
}
