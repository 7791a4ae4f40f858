import { SKEP } from '../../../model/commands.ts';
import type { Absence } from '../../../model/declared.ts';
import { clearedBy, commandStep, diagnosed, losingData, type NextStep, sentenceOf } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { Wait } from '../../../model/plan.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import type { PlanFacts } from '../situation.ts';
import { confirmation, deletionDueAt } from './deletion-due.ts';

/** safety.md 9: deletion requires a deliberate action, not just a missing spec. */
export type DeletionDecision =
  | { readonly kind: 'wait'; readonly wait: Wait }
  | { readonly kind: 'held'; readonly hold: Hold }
  | { readonly kind: 'retained' }
  | { readonly kind: 'allowed'; readonly because: string };

/**
 * The end of a deletion hold's advice, which offers the alternatives to restoring the spec. The effect precedes each
 * command, because operators tend to paste the command.
 */
const deletionStepsOf = (cluster: string, provider: string | null): readonly NextStep[] =>
  usesExistingMachines(provider)
    ? [
        commandStep('or stop managing the swarm and leave it running: ', SKEP.release(cluster)),
        losingData(commandStep('or delete it with its services, secrets and configs: ', SKEP.confirm(cluster))),
      ]
    : [losingData(commandStep('or delete the cluster: ', SKEP.confirm(cluster)))];

/** Maximum delay after `settlesAt` of the listing that confirms an absence. */
const MAX_LISTING_DELAY_MS = 2_000;
/**
 * Tolerance for a listing that predates the end of the grace period, because the two times come from different clocks.
 */
const LISTING_TOLERANCE_MS = 1_000;

/**
 * Decides what happens to a cluster whose spec is missing: skep deletes it, retains it, holds the deletion, or waits.
 * An absence is `settled` once the spec has been missing for the whole grace period.
 */
export function evaluateDeletion(
  record: ClusterRecord,
  absence: Absence,
  facts: PlanFacts,
  now: number,
): DeletionDecision {
  const { suspicion, settled, settlesAt } = absence;
  // A confirmation has no effect while skep cannot tell whether the spec exists.
  const isUncertain = suspicion?.isBlind === true || (!settled && settlesAt === null);
  if (suspicion !== null && (isUncertain || !confirmation(record))) {
    const { why, cure: remediation } = suspicion;
    return heldDeletion(record, why, remediation, !isUncertain);
  }
  const decision = evaluateRemovedSpec(record, facts);
  if (isUncertain) return { kind: 'wait', wait: { what: 'its spec file is missing', recheckMs: 5_000 } };
  if (decision.kind === 'allowed') {
    const dueAt = deletionDueAt(record, absence, facts, now);
    const isDue = settled && dueAt <= now && dueAt - facts.listedAt <= LISTING_TOLERANCE_MS;
    return isDue ? decision : pendingDeletion(record, absence, dueAt, now);
  }
  if (settled || settlesAt === null || decision.kind === 'wait') return decision;
  const recheckMs = Math.max(50, settlesAt - now);
  const settlesAtText = formatUtcTime(settlesAt);
  const consequence =
    decision.kind === 'held'
      ? `its deletion is held, because ${decision.hold.why}`
      : 'skep retains the cluster but no longer manages it';
  return {
    kind: 'wait',
    wait: { what: `its spec file is missing; after ${settlesAtText}, ${consequence}`, recheckMs },
  };
}

/** The wait that announces when the cluster will be deleted. */
function pendingDeletion(
  { cluster }: ClusterRecord,
  { commit }: Absence,
  deletesAt: number,
  now: number,
): DeletionDecision {
  // After the grace period, the deletion waits only for the next listing.
  const isOverdue = now - deletesAt >= MAX_LISTING_DELAY_MS;
  const when = isOverdue ? 'in a moment' : `at ${formatUtcTime(deletesAt)}`;
  const since = commit ? ` (removed in commit ${commit.slice(0, 12)})` : '';
  const diagnosis = diagnosed(
    `this cluster will be deleted ${when} unless its spec file is restored${since}`,
    commandStep('to retain it without a spec: ', SKEP.pause(cluster)),
  );
  const recheckMs = deletesAt > now ? Math.max(50, deletesAt - now) : LISTING_TOLERANCE_MS;
  return { kind: 'wait', wait: { what: sentenceOf(diagnosis), diagnosis, recheckMs, deletesAt } };
}

/**
 * Applies `deletionPolicy` to a cluster whose spec was definitely removed: retained, allowed or held. Without an
 * operator's confirmation, the deletion is held if the policy is Confirm or the hourly limit of deletions is reached.
 * Pauses and the grace period are checked elsewhere.
 */
function evaluateRemovedSpec(record: ClusterRecord, facts: PlanFacts): DeletionDecision {
  const policy = record.spec.spec.deletionPolicy;
  const confirmed = confirmation(record);
  const remediation = 'restore the cluster spec';
  if (policy === 'Retain') return { kind: 'retained' };
  if (confirmed) return { kind: 'allowed', because: `spec removed; confirmed by ${confirmed.by}` };
  if (policy === 'Confirm')
    return heldDeletion(record, 'deletionPolicy is Confirm and no operator has confirmed', remediation);
  if (facts.deletionsLastHour >= facts.maxDeletions) {
    const why = `${facts.deletionsLastHour} clusters were deleted within the last hour, and the limit is ${facts.maxDeletions}`;
    return heldDeletion(record, why, remediation);
  }
  return { kind: 'allowed', because: 'spec removed; deletionPolicy is Delete' };
}

/** Holds the deletion. With `mayConfirm`, the hold also offers the command that confirms it. */
function heldDeletion(
  { cluster, spec }: ClusterRecord,
  why: string,
  remediation: string,
  mayConfirm = true,
): DeletionDecision {
  const hold: Hold = { reason: 'DeletionHeld', what: `delete ${cluster}`, why, ...clearedBy(remediation) };
  if (!mayConfirm) return { kind: 'held', hold };
  return {
    kind: 'held',
    hold: {
      ...hold,
      ...clearedBy(remediation, ...deletionStepsOf(cluster, spec.spec.provider)),
      toKeep: remediation,
      ask: 'confirm',
    },
  };
}
