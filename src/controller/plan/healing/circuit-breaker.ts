import type { DesiredPool } from '../../../model/desired.ts';
import type { Machine } from '../../../model/observed.ts';
import { isAdmitted, type Node } from '../nodes.ts';

export interface CheckedNode {
  readonly node: Node;
  readonly isUnhealthy: boolean;
}

/**
 * The circuit breaker for self-healing (safety.md 4). Returns why an unhealthy machine must not be removed, or null if
 * it may be. The breaker opens if the pool has more than `maxUnhealthy` unhealthy nodes, or if the machine's zone has
 * several nodes and none is healthy. So many failures usually share an external cause.
 */
export function circuitBreakerReason(
  { machine }: { readonly machine: Pick<Machine, 'zone'> },
  pool: DesiredPool,
  nodes: readonly CheckedNode[],
): string | null {
  // Missing nodes, and replacements that are not admitted yet, count as unhealthy here.
  const healthy = nodes.filter((c) => c.node.machine.pool === pool.name && !c.isUnhealthy && isAdmitted(c.node)).length;
  const unhealthy = pool.count - healthy;
  const { maxUnhealthy } = pool.health;
  if (unhealthy > maxUnhealthy) {
    return `${unhealthy} of ${pool.count} nodes of ${pool.name} are unhealthy or being replaced, and maxUnhealthy allows ${maxUnhealthy}`;
  }
  return zoneFailureOf(machine, pool, nodes);
}

/** The circuit breaker's rule for zones, which no setting changes. Null unless the machine's whole zone has failed. */
export function zoneFailureOf(
  machine: Pick<Machine, 'zone'>,
  pool: DesiredPool,
  nodes: readonly CheckedNode[],
): string | null {
  // Ignore replacements that are still joining. Counted as unhealthy, they would trip the circuit breaker, be removed
  // as surplus, and be created again.
  const hasExtraNodes = nodes.filter((c) => c.node.machine.pool === pool.name).length > pool.count;
  const isReplacement = ({ node, isUnhealthy }: CheckedNode): boolean =>
    hasExtraNodes && node.machine.pool === pool.name && !isUnhealthy && !isAdmitted(node);
  const zone = nodes.filter((c) => c.node.machine.zone === machine.zone && !isReplacement(c));
  if (zone.length > 1 && zone.every((c) => c.isUnhealthy || !isAdmitted(c.node))) {
    return `all ${zone.length} nodes${machine.zone && ` in zone ${machine.zone}`} are unhealthy`;
  }
  return null;
}
