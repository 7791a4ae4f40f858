import { isBind, type VolumeCopy } from '../../../model/data/volumes.ts';
import type { InfrastructureView } from '../../../model/observed.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import { nodesOf } from '../nodes.ts';

/**
 * Returns the infrastructure with the recorded volumes added to each listing that is outdated. A node may have got its data
 * since that listing, for example from a move, and would otherwise count as empty once its service has left. An emptied volume
 * holds the source of a move until that is verified.
 */
export function withRecordedVolumes(
  infrastructure: InfrastructureView,
  swarm: SwarmView | null,
  copies: readonly VolumeCopy[],
): InfrastructureView {
  if (infrastructure.machines.every(({ engine, hasStaleListing }) => engine && !hasStaleListing)) return infrastructure;
  const needed = copies.filter(
    ({ source, mark, isScratch, isGivenUp }) =>
      mark !== 'lost' && mark !== 'abandoned' && !isBind(source) && !isScratch && !isGivenUp,
  );
  const hostnames = new Map(
    nodesOf(infrastructure, swarm).map(({ machine, member }) => [machine.id, member?.hostname]),
  );
  const machines = infrastructure.machines.map((machine) => {
    const { id, engine, hasStaleListing, localData } = machine;
    if (!localData || (engine && !hasStaleListing)) return machine;
    const missing = needed
      .filter(
        ({ source, disk }) =>
          disk?.node === (hostnames.get(id) ?? id) && localData.every(({ name }) => name !== source),
      )
      .map(({ source }) => ({ kind: 'volume' as const, name: source }));
    return missing.length > 0 ? { ...machine, localData: [...localData, ...missing] } : machine;
  });
  return { ...infrastructure, machines };
}
