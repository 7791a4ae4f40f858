import type { StackDeclaration } from '../../../model/cluster-spec/stacks-schema.ts';
import { sha256 } from '../../../model/hash.ts';
import type { Drift } from '../../../model/plan.ts';
import type { DeclaredStack, ObservedStack, StackRecord, StackState } from '../../../model/stack.ts';
import type { StackStep } from '../../../model/step.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { dueAt } from '../members/upkeep.ts';
import { latestIntent } from '../record.ts';
import type { LiveSituation, Situation } from '../situation.ts';

/** What all parts that judge compose stacks have in common. */

/** What follows for one stack. A note of null is removed from the record; without one it stays as it is. */
export interface StackPlan {
  /** The deployment waits for a listing of the backup repository. */
  readonly needsListing?: true;
  readonly state: StackState['state'] | null;
  readonly because: string;
  readonly recheckMs?: number;
  readonly change?: string;
  readonly isUnseen?: true;
  readonly steps?: readonly StackStep[];
  /** True: the steps repeat what failed, or what others undid. The next time waits longer. */
  readonly isAgain?: boolean;
  readonly note?: StackRecord | null;
  readonly drift?: Drift;
  readonly notices?: readonly string[];
}

/** One declared stack of a swarm that answers. */
export interface StackSituation {
  readonly look: ObservedStack;
  readonly declared: StackDeclaration;
  readonly desired: DeclaredStack;
  /** Its services, and those that it no longer declares. */
  readonly seen: readonly ServiceView[];
  readonly at: LiveSituation;
}

/** How long until skep looks again at work that gives a hint when it ends. */
export const UNDER_WAY_MS = 5_000;

/** When `skep retry` was last given for the cluster. 0: never. */
export const askedAt = ({ record }: Pick<Situation, 'record'>): number => latestIntent(record, 'retry')?.at ?? 0;

/** `skep retry` deploys once more what is not healthy. */
export const isAskedAgain = (note: StackRecord, at: Situation): boolean =>
  askedAt(at) > Math.max(note.at, note.askedAt ?? 0);

/** What the record counts repetitions of. A changed file begins anew. */
export const subjectOf = ({ stack, hash }: Pick<StackStep, 'stack' | 'hash'>): string =>
  `stack ${stack} ${hash.slice(0, 8)}`.trim();

/** How many ms until skep may try the same again. An operator's retry ends the pause. */
export function pauseOf(stack: string, hash: string, at: Situation): number {
  const last = at.record.corrections[subjectOf({ stack, hash })];
  return last && askedAt(at) > last.at ? 0 : dueAt(last, at.now) - at.now;
}

/** Whether an operator agreed to `what`. The digest names it. */
export function confirmation(
  { record, desired }: Situation,
  what: string,
): { readonly change: string; readonly isGiven: boolean } {
  const change = sha256(`${desired.cluster} ${what}`).slice(0, 12);
  return { change, isGiven: record.intents.some((i) => i.kind === 'confirm-change' && i.change === change) };
}
