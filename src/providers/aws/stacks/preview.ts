import { ok, type Result } from '../../../base/result.ts';
import type { Problem } from '../../../model/problem.ts';
import type { ChangeOptions } from '../cloudformation/change.ts';
import { changeSetFor, NO_CHANGES } from '../cloudformation/change-set.ts';
import type { DesiredStack } from '../cloudformation/desired-stack.ts';
import { destructiveEffectsOf } from '../cloudformation/held.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { redactResult, secretsOf } from '../own-template/redact.ts';
import type { StoredTemplates } from '../s3/stored-templates.ts';
import type { CloudFormationPlan } from './stack-plan.ts';

/**
 * Previews the changes to stacks that differ from the cluster spec. New stacks are not previewed: the whole template
 * would be created, and a change set would already create the stack.
 */
export async function previewStacks(
  plans: readonly CloudFormationPlan[],
  options: Parameters<typeof previewChange>[2] & { readonly templates: Pick<StoredTemplates, 'put'> },
  signal: AbortSignal,
): Promise<Result<readonly string[], Problem>> {
  const lines: string[] = [];
  for (const { name, desired, stack, action, changes, differences } of plans) {
    if (differences.length === 0 && !desired?.fault) continue;
    const stored = desired && !desired.fault ? await options.templates.put(desired, stack, signal) : ok(undefined);
    if (!stored.ok) return stored;
    if (stack === null || action !== 'change') {
      lines.push(`${name}: ${stack === null ? 'would be created' : `is ${stack.status}`}`);
    } else if (desired === null) {
      lines.push(`${name}: would be deleted`);
    } else if (desired.fault) {
      lines.push(`${name}: ${desired.fault}`);
    } else if (changes.length > 0) {
      const preview = redactResult(await previewChange(desired, stack, options, signal), secretsOf(desired));
      if (!preview.ok) return preview;
      lines.push(...preview.value);
    }
  }
  return ok(lines);
}

/** Same values as for a stack update. */
const POLL_MS = 500;
const CHANGE_SET_TIMEOUT_MS = 30_000;

/**
 * Describes what CloudFormation would do to an existing stack. Creates a separately named change set, reads it and
 * deletes it without executing it.
 */
export async function previewChange(
  desired: DesiredStack,
  stack: DescribedStack,
  options: Omit<ChangeOptions, 'term' | 'confirmed'>,
  signal: AbortSignal,
): Promise<Result<readonly string[], Problem>> {
  const { clock } = options;
  // Nothing is executed, so no fencing term is needed. The timestamp makes the token unique.
  const changeSet = changeSetFor(desired, stack, { ...options, term: clock.now(), suffix: '-plan' }, signal);
  const created = await changeSet.create();
  if (!created.ok) return created;
  if (created.value === 'same') return ok([]);
  const preview = await waitForChanges();
  const dropped = await changeSet.drop();
  return dropped.ok ? preview : dropped;

  async function waitForChanges(): Promise<Result<readonly string[], Problem>> {
    for (
      const deadline = clock.monotonic() + CHANGE_SET_TIMEOUT_MS;
      clock.monotonic() < deadline;
      await clock.sleep(POLL_MS, signal)
    ) {
      const described = await changeSet.describe();
      if (!described.ok) return described;
      const { Status, StatusReason, Changes } = described.value;
      if (Status === 'FAILED' && NO_CHANGES.test(StatusReason ?? '')) return ok([]);
      if (Status === 'FAILED') return ok([`${desired.name}: ${await changeSet.reasons(described.value)}`]);
      if (Status !== 'CREATE_COMPLETE') continue;
      const changes = (Changes ?? []).flatMap(({ ResourceChange: change }) =>
        change ? [`${desired.name}: ${change.Action} ${change.LogicalResourceId} (${change.ResourceType})`] : [],
      );
      const effects = destructiveEffectsOf(described.value, desired).map(
        (effect) => `${desired.name}: requires skep confirm, because it would ${effect}`,
      );
      return ok([...changes, ...effects]);
    }
    return ok([
      `${desired.name}: CloudFormation did not compute the change set within ${CHANGE_SET_TIMEOUT_MS / 1000} s`,
    ]);
  }
}
