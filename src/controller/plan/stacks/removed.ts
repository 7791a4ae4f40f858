import { SKEP } from '../../../model/commands.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { ObservedStack } from '../../../model/stack.ts';
import type { LiveSituation } from '../situation.ts';
import { confirmation, remainingBackoffMs, STACK_RECHECK_MS, type StackPlan } from './verdict.ts';

/** Stored instead of a hash once the stack's removal has been approved. */
const REMOVING_HASH = 'going';

/** Plans a stack that was removed from the spec, according to the cluster's `deletionPolicy`. */
export function evaluateRemovedStack({ name, doing, last }: ObservedStack, at: LiveSituation): StackPlan {
  const { deletionPolicy } = at.desired.spec.spec;
  const note = at.record.deployments?.[name];
  const isGone = last?.kind === 'remove-deployment' && last.problem === null;
  if (isGone || deletionPolicy === 'Retain') return { state: null, because: '', note: null };
  if (doing?.kind === 'remove-deployment')
    return { state: 'Removing', because: 'Docker is removing the stack', recheckMs: STACK_RECHECK_MS };
  if (!at.isDocumented) return { state: 'Healthy', because: 'the cluster spec is missing: no changes are made' };
  const held = confirmation(at, `remove ${name}`);
  if (deletionPolicy === 'Confirm' && !held.isGiven && note?.hash !== REMOVING_HASH) {
    const because = `the stack is no longer in the cluster spec, and deletionPolicy is Confirm; ${SKEP.confirm('NAME', held.change)} removes it`;
    return { state: 'Held', because, change: held.change };
  }
  const dueMs = remainingBackoffMs(name, '', at);
  const problem = last?.kind === 'remove-deployment' ? last.problem : null;
  if (problem !== null && dueMs > 0)
    return {
      state: 'Removing',
      because: `${problem}; retrying at ${formatUtcTime(at.now + dueMs)}`,
      recheckMs: dueMs,
    };
  const why = 'the stack is no longer in the cluster spec';
  const step = { kind: 'remove-deployment', stack: name, hash: '', why } as const;
  const because = `${why}; its volumes stay on their nodes`;
  return {
    state: 'Removing',
    because,
    recheckMs: STACK_RECHECK_MS,
    steps: [step],
    isAgain: problem !== null,
    ...(note && { note: { ...note, hash: REMOVING_HASH } }),
  };
}
