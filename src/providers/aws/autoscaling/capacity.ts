import { rangeOf } from '../../../model/cluster-spec/pool-count.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { MANAGERS } from '../../../model/ids.ts';
import { MANAGER_ROLLOUT_OVERRIDES, rolloutPolicy } from '../../../model/policy/rollout-policy.ts';
import type { Group } from './groups.ts';

/**
 * The most machines that the spec allows in a pool. The limits depend on nothing that AWS reports, so a wrong
 * observation cannot make skep launch instances without end.
 */
export interface PoolLimits {
  /** The declared count, or the maximum of its range, plus `maxSurge`. */
  readonly withSurge: number;
  /** Also allows one replacement for each declared machine. */
  readonly withReplacements: number;
}

/** Both limits are zero for a pool that the spec does not declare. */
export function poolLimitsOf({ spec: { managers, workers, rollout } }: ClusterSpec, name: string): PoolLimits {
  const pool =
    name === MANAGERS
      ? { ...managers, rollout: MANAGER_ROLLOUT_OVERRIDES }
      : workers.find((each) => each.name === name);
  if (!pool) return { withSurge: 0, withReplacements: 0 };
  const declared = rangeOf(pool.count)?.max ?? Number(pool.count);
  const withSurge = declared + rolloutPolicy(rollout, pool.rollout, declared).maxSurge;
  return { withSurge, withReplacements: withSurge + declared };
}

/** The number of instances that Auto Scaling counts toward the group's desired capacity. */
export const countedInstances = ({ instances }: Group): number =>
  instances.filter(({ isStandby }) => !isStandby).length;

/**
 * The desired capacity at which the group has this many instances. An instance in Standby is still a node of the swarm,
 * but Auto Scaling does not count it.
 */
export const capacityFor = (group: Group, machines: number): number =>
  Math.max(0, machines - (group.instances.length - countedInstances(group)));
