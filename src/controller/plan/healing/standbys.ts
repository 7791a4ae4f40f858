import type { DesiredPool } from '../../../model/desired.ts';
import { clearedBy } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import type { MachineId } from '../../../model/ids.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import { describeUnreachableEngine, type Node } from '../nodes.ts';
import type { Situation } from '../situation.ts';
import { reconnectRemedy } from './partition.ts';

interface ReplacementDecision {
  readonly unhealthy: { readonly node: Node; readonly pool: DesiredPool; readonly symptom: { readonly what: string } };
  readonly hold: Hold | null;
}

/**
 * Adds a hold to each replacement for which no standby is left. When the spec lists the machines, an unhealthy one is
 * removed only if a standby can replace it, because it may still recover and skep cannot create another.
 */
export function holdWithoutStandby<J extends ReplacementDecision>(
  decisions: readonly J[],
  situation: Situation,
): readonly J[] {
  if (!usesExistingMachines(situation.desired.spec.spec.provider)) return decisions;
  const claimStandby = standbyAllocator(situation);
  return decisions.map((decision) => {
    const { node, pool, symptom } = decision.unhealthy;
    if (decision.hold !== null || claimStandby(pool)) return decision;
    const { engine } = node.machine;
    const engineDetail = engine === null ? ` and ${describeUnreachableEngine(node.machine)}` : '';
    const why = `${symptom.what}${engineDetail}, and no standby host is available for ${pool.name}`;
    const advice = clearedBy(
      recoveryRemedy(node, situation.swarm),
      `or add an entry with pool: ${pool.name} to spec.hosts.machines`,
    );
    return { ...decision, hold: { reason: 'ReplacementHeld', what: `replace ${node.machine.id}`, why, ...advice } };
  });
}

/** How the operator can bring a member back manually. Docker retains the addresses with which a manager joined. */
export function recoveryRemedy(node: Node, swarm: Situation['swarm']): string {
  const { id, engine } = node.machine;
  return engine === null ? `start ${id} on site or at its provider` : reconnectRemedy(node, swarm?.members ?? []);
}

/**
 * Returns a function that claims one standby for a pool and reports success. A standby is a machine above the pool's
 * count, or an unused one from the spec. Each serves only one pool, and pools that lack machines are served first.
 */
function standbyAllocator({ desired: { pools }, infrastructure, nodes }: Situation): (pool: DesiredPool) => boolean {
  const { benched = [], refused = [] } = infrastructure;
  const usedIds = new Set<MachineId>([
    ...nodes.map(({ machine }) => machine.id),
    ...benched,
    ...refused.map((r) => r.id),
  ]);
  const claimUnused = ({ listed }: DesiredPool): boolean => {
    const free = listed.find(({ id }) => !usedIds.has(id));
    if (free) usedIds.add(free.id);
    return free !== undefined;
  };
  const surplus = new Map<string, number>();
  for (const pool of pools) {
    const excess = nodes.filter(({ machine }) => machine.pool === pool.name).length - pool.count;
    surplus.set(pool.name, excess);
    for (let missing = -excess; missing > 0; missing--) claimUnused(pool);
  }
  return (pool) => {
    const excess = surplus.get(pool.name) ?? 0;
    if (excess <= 0) return claimUnused(pool);
    surplus.set(pool.name, excess - 1);
    return true;
  };
}
