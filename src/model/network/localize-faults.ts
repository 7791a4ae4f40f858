import type { NodeId } from '../ids.ts';

/** Whether packets from one server reached another. */
export interface PathAttempt {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly isGood: boolean;
}

/**
 * `one`: this server reaches no other, but the others reach each other. `pair`: only the path between these two fails.
 * `many`: too many fail to attribute the fault to any of them.
 */
export interface FaultLocation {
  readonly who: 'one' | 'pair' | 'many';
  readonly servers: readonly NodeId[];
}

/** If more than this fraction of the servers fail, the fault is attributed to the network between them. */
const MAX_FAULTY_FRACTION = 1 / 3;

/** Attributes failed paths to servers. A failure in one direction looks like both, so each pair counts once. Pure. */
export function localizeFaults(tried: readonly PathAttempt[]): readonly FaultLocation[] {
  const pairs = new Map<string, { readonly ends: readonly [NodeId, NodeId]; readonly isGood: boolean }>();
  for (const { from, to, isGood } of tried) {
    const ends: [NodeId, NodeId] = from < to ? [from, to] : [to, from];
    const key = ends.join(' ');
    pairs.set(key, { ends, isGood: isGood && pairs.get(key)?.isGood !== false });
  }
  const servers = [...new Set([...pairs.values()].flatMap(({ ends }) => ends))].sort();
  const bad = [...pairs.values()].filter(({ isGood }) => !isGood).map(({ ends }) => ends);
  const isAlone = (id: NodeId): boolean => {
    const its = [...pairs.values()].filter(({ ends }) => ends.includes(id));
    return its.length > 1 && its.every(({ isGood }) => !isGood);
  };
  const alone = servers.filter(isAlone);
  const left = bad.filter((ends) => !ends.some((id) => alone.includes(id)));
  const concerned = [...new Set([...alone, ...left.flat()])].sort();
  if (alone.length + left.length > 1 && concerned.length > servers.length * MAX_FAULTY_FRACTION)
    return [{ who: 'many', servers: concerned }];
  return [
    ...alone.map((id): FaultLocation => ({ who: 'one', servers: [id] })),
    ...left.map((ends): FaultLocation => ({ who: 'pair', servers: ends })),
  ];
}
