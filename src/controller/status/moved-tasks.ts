import { isScheduledHold } from '../../model/hold.ts';
import { fromIsoTime } from '../../model/iso-time.ts';
import { hasFailingTasks } from '../../model/problems/service-problems.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { StatusInput } from './status-input.ts';

type Stacks = NonNullable<ClusterStatus['stacks']>;

/** A change that waits for its maintenance window keeps no other maintenance from ending. */
export const isBlocked = ({ holds }: StatusInput['plan']): boolean => !holds.every(isScheduledHold);

/** How long moved tasks may take to start: the shortest `health.unhealthyAfter` of the pools. */
export const maxMovingMsOf = ({ desired }: StatusInput): number =>
  Math.min(...(desired?.pools ?? []).map(({ health }) => health.unhealthyAfterMs));

/**
 * Marks the stacks that are Degraded only because a rollout moves their tasks, until `health.unhealthyAfter` has passed.
 * A stack that was degraded before, a task that fails and a node that has failed all remain problems.
 */
export function withMovedTasks(
  stacks: Stacks,
  { services = [], nodes }: Pick<ClusterStatus, 'services' | 'nodes'>,
  input: StatusInput,
): Stacks {
  const { plan, before, observed } = input;
  return stacks.map(({ isMoving: _, ...stack }) => {
    const previous = before?.status.stacks?.find(({ name }) => name === stack.name);
    const isMoving =
      plan.stacks?.some(({ name, awaitsTasks }) => name === stack.name && awaitsTasks) &&
      (previous?.state === 'Degraded' ? previous.isMoving : isRollingOut(input)) &&
      observed.now - fromIsoTime(stack.since) < maxMovingMsOf(input) &&
      !isBlocked(plan) &&
      !nodes.some(({ failed }) => failed) &&
      !services.some((service) => service.stack === stack.name && (hasFailingTasks(service) || service.isHanging));
    return isMoving ? { ...stack, isMoving: true } : stack;
  });
}

/** A rollout that waits for its window is Held. The record before this reconciliation covers the rollout's last step. */
export function isRollingOut({ record, observed, before }: StatusInput): boolean {
  const records = [record, observed.record.ok ? observed.record.value : null];
  const hasTouchedNodes = records.some((one) => one?.rebalance || (one?.rollout && one.rollout.state !== 'fresh'));
  return before?.status.phase === 'Updating' && hasTouchedNodes;
}
