import { durationMs } from '../cluster-spec/duration.ts';
import type { ClusterSpec } from '../cluster-spec/schema.ts';
import { nodeShare } from '../swarm/node-share.ts';

/** `spec.rollout` for one pool, in ms and nodes. */
export interface RolloutPolicy {
  /** The most nodes allowed above the declared count. Either this or `maxUnavailable` is above 0. */
  readonly maxSurge: number;
  /** The most nodes that may be unavailable, including those that already are. */
  readonly maxUnavailable: number;
  /** How long everything must be healthy before the next node is replaced. */
  readonly settleMs: number;
  /** True: one node is replaced first and settles before the rest of the pool. */
  readonly canary: boolean;
  readonly drainTimeoutMs: number;
  readonly onDrainTimeout: 'Pause' | 'Force';
  /** True: services move to the new node with their volumes. */
  readonly moveData: boolean;
  readonly maxDowntimeMs: number;
}

type Rollout = Omit<ClusterSpec['spec']['rollout'], 'rebalance'>;
/** The fields that a pool sets itself. The others come from `spec.rollout`. */
type PoolOverrides = { readonly [K in keyof Rollout]?: Rollout[K] | undefined };

/** Managers surge by exactly one, whatever the spec says about pools (safety.md 2). */
export const MANAGER_ROLLOUT_OVERRIDES: PoolOverrides = { maxSurge: 1, maxUnavailable: 0 };

/**
 * `count`: the declared nodes of the pool, for percentages. The surge is rounded up, the unavailable nodes are rounded
 * down.
 */
export function rolloutPolicy(rollout: Rollout, overrides: PoolOverrides, count: number): RolloutPolicy {
  const maxUnavailable = Math.floor(nodeShare(overrides.maxUnavailable ?? rollout.maxUnavailable, count));
  const maxSurge = Math.ceil(nodeShare(overrides.maxSurge ?? rollout.maxSurge, count));
  return {
    maxSurge: maxSurge === 0 && maxUnavailable === 0 ? 1 : maxSurge,
    maxUnavailable,
    settleMs: durationMs(overrides.settle ?? rollout.settle),
    canary: overrides.canary ?? rollout.canary,
    drainTimeoutMs: durationMs(overrides.drainTimeout ?? rollout.drainTimeout),
    onDrainTimeout: overrides.onDrainTimeout ?? rollout.onDrainTimeout,
    moveData: overrides.moveData ?? rollout.moveData ?? false,
    maxDowntimeMs: durationMs(overrides.maxDowntime ?? rollout.maxDowntime ?? '5m'),
  };
}
