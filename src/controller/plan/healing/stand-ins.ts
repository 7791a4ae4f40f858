import type { DesiredPool } from '../../../model/desired.ts';
import type { Hold } from '../../../model/hold.ts';
import type { MachineId } from '../../../model/ids.ts';
import { areTheirs } from '../../../model/provider-traits.ts';
import { describeSilence, type Node } from '../nodes.ts';
import type { Situation } from '../situation.ts';
import { reconnecting } from './cut-off.ts';

interface Judged {
  readonly patient: { readonly node: Node; readonly pool: DesiredPool; readonly symptom: { readonly what: string } };
  readonly hold: Hold | null;
}

/**
 * When the document lists the machines, skep takes a bad one out only if another one can take its place. The bad one may
 * come back by itself, and skep cannot make a new one. So no more machines go than other machines stand by.
 */
export function withStandIns<J extends Judged>(judged: readonly J[], at: Situation): readonly J[] {
  if (!areTheirs(at.desired.spec.spec.provider)) return judged;
  const takeOne = standIns(at);
  return judged.map((each) => {
    const { node, pool, symptom } = each.patient;
    if (each.hold !== null || takeOne(pool)) return each;
    const { engine } = node.machine;
    const silence = engine === null ? ` and ${describeSilence(node.machine)}` : '';
    const why = `${symptom.what}${silence}, and no other host stands by for ${pool.name}`;
    const release = `${comingBack(node, at.swarm)}; or another line with pool: ${pool.name} in spec.hosts.machines`;
    return { ...each, hold: { reason: 'ReplacementHeld', what: `replace ${node.machine.id}`, why, release } };
  });
}

/**
 * What the operator can do so that a member comes back without skep. Docker keeps the addresses with which a manager
 * joined.
 */
export function comingBack(node: Node, swarm: Situation['swarm']): string {
  const { id, engine } = node.machine;
  return engine === null
    ? `${id} answers again: start it on site, or at its provider`
    : reconnecting(node, swarm?.members ?? []);
}

/**
 * Returns a function that takes one stand-in for a pool, and says whether there was one. A stand-in is a machine above
 * the pool's count, or a free one of the document. A spare serves only one pool, and first the pools that lack machines.
 */
function standIns({ desired: { pools }, infrastructure, nodes }: Situation): (pool: DesiredPool) => boolean {
  const { benched = [], refused = [] } = infrastructure;
  const taken = new Set<MachineId>([
    ...nodes.map(({ machine }) => machine.id),
    ...benched,
    ...refused.map((r) => r.id),
  ]);
  const takeFree = ({ listed }: DesiredPool): boolean => {
    const free = listed.find(({ id }) => !taken.has(id));
    if (free) taken.add(free.id);
    return free !== undefined;
  };
  const surplus = new Map<string, number>();
  for (const pool of pools) {
    const above = nodes.filter(({ machine }) => machine.pool === pool.name).length - pool.count;
    surplus.set(pool.name, above);
    for (let missing = -above; missing > 0; missing--) takeFree(pool);
  }
  return (pool) => {
    const above = surplus.get(pool.name) ?? 0;
    if (above <= 0) return takeFree(pool);
    surplus.set(pool.name, above - 1);
    return true;
  };
}
