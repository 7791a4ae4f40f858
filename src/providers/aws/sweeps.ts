import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import type { Clock } from '../../base/clock.ts';
import { withTimeout } from '../../base/limit.ts';
import type { Result } from '../../base/result.ts';
import type { Problem } from '../../model/problem.ts';
import { type Group, listGroups } from './autoscaling/groups.ts';
import { type DescribedStack, listStacks, readStack } from './cloudformation/stacks.ts';
import { isPoolStack } from './names.ts';
import { callAws } from './problems.ts';

/**
 * A snapshot of all stacks and pool groups in the account and region. AWS's listings are eventually consistent, so
 * whatever has disappeared from them was read a second time.
 */
export interface Sweep {
  readonly stacks: ReadonlyMap<string, DescribedStack>;
  readonly groups: ReadonlyMap<string, Group>;
  /** ARNs of target groups that a stack still lists, although Elastic Load Balancing has said twice that they are gone. */
  readonly deletedTargets?: readonly string[];
}

export interface SweepsOptions {
  readonly cloudformation: CloudFormationClient;
  readonly autoscaling: AutoScalingClient;
  readonly clock: Clock;
}

/** Minimum interval between the starts of two sweeps. CloudFormation has low rate limits. */
const MIN_SWEEP_INTERVAL_MS = 2_000;
/** Timeout for a sweep, including SDK retries. 200 clusters take about ten calls. */
const SWEEP_TIMEOUT_MS = 60_000;

/**
 * Reads all clusters at once. Callers that arrive during a sweep share the next one, so a result never predates its
 * request.
 */
export function createSweeps({ cloudformation, autoscaling, clock }: SweepsOptions) {
  const closing = new AbortController();
  let lastStartedAt = Number.NEGATIVE_INFINITY;
  let running: Promise<unknown> = Promise.resolve();
  let next: Promise<Sweep> | null = null;

  let previous: Sweep | null = null;

  async function sweep(signal: AbortSignal): Promise<Sweep> {
    // The first listing of a process has no predecessor to be compared with.
    const known = previous?.stacks ?? (await listStacks(cloudformation, signal));
    const stacks = await confirmStacks(cloudformation, await listStacks(cloudformation, signal), known, signal);
    const pools = [...stacks.values()].filter(({ name }) => isPoolStack(name));
    const listed = await listGroups(
      autoscaling,
      pools.map(({ name }) => name),
      signal,
    );
    const doubted = pools.filter((stack) =>
      isGroupInDoubt(stack, listed.get(stack.name), previous?.groups.get(stack.name)),
    );
    const reread = await listGroups(
      autoscaling,
      doubted.map(({ name }) => name),
      signal,
    );
    const confirmed = [...reread].map(([name, group]) => [name, withInstancesOf(listed.get(name), group)] as const);
    previous = { stacks, groups: new Map([...listed, ...confirmed]) };
    return previous;
  }

  async function startSweep(): Promise<Sweep> {
    await running.catch(() => {});
    const wait = lastStartedAt + MIN_SWEEP_INTERVAL_MS - clock.monotonic();
    if (wait > 0) await clock.sleep(wait, closing.signal);
    lastStartedAt = clock.monotonic();
    const current = withTimeout(clock, SWEEP_TIMEOUT_MS, closing.signal, sweep);
    running = current;
    next = null;
    return current;
  }

  return {
    read(signal: AbortSignal): Promise<Result<Sweep, Problem>> {
      next ??= startSweep();
      const pending = next;
      return callAws('AWS', signal, () => pending);
    },
    close: () => closing.abort(new Error('closed')),
  };
}

/** Reads each of skep's stacks by its ID if the listing says less about it than the previous one did. */
async function confirmStacks(
  client: CloudFormationClient,
  listed: Sweep['stacks'],
  known: Sweep['stacks'],
  signal: AbortSignal,
): Promise<Sweep['stacks']> {
  const stacks = new Map(listed);
  for (const before of known.values()) {
    const now = listed.get(before.name);
    if (!before.name.startsWith('skep-') || (now && !hasRegressed(before, now))) continue;
    const stack = await readStack(client, before.id, signal);
    if (stack) stacks.set(stack.name, stack);
    else if (now?.id === before.id) stacks.delete(before.name);
  }
  return stacks;
}

const hasRegressed = (before: DescribedStack, now: DescribedStack): boolean =>
  (now.changedAt ?? 0) < (before.changedAt ?? 0) ||
  (['tags', 'parameters'] as const).some(
    (field) => Object.keys(now[field]).length === 0 && Object.keys(before[field]).length > 0,
  );

/** Whether the listing lacks the group of a stack that has one, or may lack an instance that was not yet terminating. */
function isGroupInDoubt({ status }: DescribedStack, now: Group | undefined, before: Group | undefined): boolean {
  if (!now) return before !== undefined || /^(CREATE_COMPLETE|UPDATE_|DELETE_FAILED)/.test(status);
  // The first listing of a group has no predecessor to be compared with.
  return !before || missingIn(now, before).length > 0;
}

/** The instances of `earlier` that `group` does not list at all. */
function missingIn(group: Group, earlier: Group): Group['instances'] {
  const ids = new Set([...group.instances, ...group.terminating].map(({ id }) => id));
  return earlier.instances.filter(({ id }) => !ids.has(id));
}

/** The second read may omit another instance than the first one did. Only an instance that both lack is gone. */
const withInstancesOf = (first: Group | undefined, second: Group): Group =>
  first ? { ...second, instances: [...second.instances, ...missingIn(second, first)] } : second;
