import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import type { Clock } from '../../../base/clock.ts';
import { fail, ok } from '../../../base/result.ts';
import { type AsyncResult, refused } from '../../../model/problem.ts';
import { changeSetFor, NO_CHANGES } from './change-set.ts';
import type { DesiredStack } from './desired-stack.ts';
import { heldChangeOf, replaces } from './held.ts';
import type { DescribedStack } from './stacks.ts';

export interface ChangeOptions {
  readonly client: CloudFormationClient;
  readonly clock: Clock;
  /** ARN of the CloudFormation service role. */
  readonly role: string;
  readonly term: number;
  /** Digests of the held changes that an operator has confirmed. */
  readonly confirmed: readonly string[];
}

/** CloudFormation takes a few seconds to compute a change set. */
const POLL_MS = 500;
/** After this timeout, the next reconciliation resumes with the existing change set. */
const CHANGE_SET_TIMEOUT_MS = 30_000;

/**
 * Creates or updates the stack through a change set, which is reviewed before execution. Returns as soon as
 * CloudFormation accepts it; the next observation shows the result. Returns `held` instead of executing an unconfirmed
 * destructive change. Repeated calls reuse the existing change set.
 */
export async function changeStack(
  desired: DesiredStack,
  stack: DescribedStack | null,
  options: ChangeOptions,
  signal: AbortSignal,
): AsyncResult<'held' | undefined> {
  const { clock, confirmed } = options;
  const changeSet = changeSetFor(desired, stack, { ...options, suffix: '' }, signal);
  const { description } = changeSet;

  const created = await changeSet.create();
  if (!created.ok || created.value === 'same') return created.ok ? ok(undefined) : created;
  for (
    const deadline = clock.monotonic() + CHANGE_SET_TIMEOUT_MS;
    clock.monotonic() < deadline;
    await clock.sleep(POLL_MS, signal)
  ) {
    const described = await changeSet.describe();
    if (!described.ok) return described;
    const { Status, StatusReason, ExecutionStatus } = described.value;
    if (Status === 'FAILED') {
      const reason = NO_CHANGES.test(StatusReason ?? '') ? null : await changeSet.reasons(described.value);
      const dropped = await changeSet.drop();
      if (!dropped.ok) return dropped;
      return reason === null ? ok(undefined) : refused(`${description} cannot be changed: ${reason}`);
    }
    if (Status !== 'CREATE_COMPLETE') continue;
    if (ExecutionStatus === 'EXECUTE_IN_PROGRESS') return ok(undefined);
    if (ExecutionStatus !== 'AVAILABLE') {
      // The change set is obsolete or was already executed. The next reconciliation creates a new one.
      const dropped = await changeSet.drop();
      return dropped.ok ? fail({ kind: 'conflict', what: description }) : dropped;
    }
    if (stack !== null && described.value.Changes === undefined)
      return fail({
        kind: 'unreachable',
        what: description,
        detail: 'CloudFormation did not list the pending changes',
      });
    const held = heldChangeOf(described.value, desired, stack);
    if (held && !confirmed.includes(held.digest)) return ok('held');
    const executed = await changeSet.execute(
      described.value,
      desired.keepsFailure === true && !replaces(described.value, desired),
    );
    return executed.ok ? ok(undefined) : executed;
  }
  return ok(undefined);
}
