import { durationMs } from '../cluster-spec/duration.ts';
import type { ClusterSpec } from '../cluster-spec/schema.ts';
import { nodeShare } from '../swarm/node-share.ts';

/** `spec.health` for one pool, in ms and nodes. */
export interface HealthPolicy {
  readonly startupTimeoutMs: number;
  readonly startupRetries: number;
  readonly unhealthyAfterMs: number;
  /** The most nodes of the pool that may be unhealthy while skep removes one. */
  readonly maxUnhealthy: number;
  readonly replace: boolean;
  readonly undoManualDrain: boolean;
}

type Health = ClusterSpec['spec']['health'];
/** The fields that a pool sets itself. The others come from `spec.health`. */
type PoolOverrides = { readonly [K in keyof Health]?: Health[K] | undefined };

/** `count`: the declared nodes of the pool, for percentages. */
export function healthPolicy(health: Health, over: PoolOverrides, count: number): HealthPolicy {
  return {
    startupTimeoutMs: durationMs(over.startupTimeout ?? health.startupTimeout),
    startupRetries: over.startupRetries ?? health.startupRetries,
    unhealthyAfterMs: durationMs(over.unhealthyAfter ?? health.unhealthyAfter),
    maxUnhealthy: nodesOf(over.maxUnhealthy ?? health.maxUnhealthy, count),
    replace: over.replace ?? health.replace,
    undoManualDrain: over.undoManualDrain ?? health.undoManualDrain,
  };
}

/** Rounds up. A percentage above 0 always allows one node, even in an empty pool. */
function nodesOf(most: number | string, count: number): number {
  return typeof most === 'string' && most !== '0%'
    ? Math.max(1, Math.ceil(nodeShare(most, count)))
    : nodeShare(most, count);
}
