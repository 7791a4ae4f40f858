import type { VolumeCopy } from '../../../model/data/volumes.ts';
import type { InfrastructureView } from '../../../model/observed.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';

/**
 * Returns the infrastructure with each volume that a move has emptied listed as disposable (`free`), so that it does
 * not block the removal of its node. That applies only while services mount the volume, and all of them are pinned to
 * other nodes.
 */
export function withoutEmptiedVolumes(
  infrastructure: InfrastructureView,
  swarm: SwarmView | null,
  copies: readonly VolumeCopy[],
): InfrastructureView {
  const emptied = copies.filter(({ mark }) => mark === 'emptied');
  if (swarm === null || emptied.length === 0) return infrastructure;
  const machines = infrastructure.machines.map((machine) => {
    const hostname = swarm.members.find(({ id }) => id === machine.engine?.nodeId)?.hostname ?? '';
    const emptiedVolumes = emptied
      .flatMap(({ source, disk }) => (disk?.node === hostname ? source : []))
      .filter((name) => {
        const pinnedNodes = swarm.services
          .filter(({ localData }) => localData.includes(name))
          .map(pinnedNodeFromConstraints);
        return (
          pinnedNodes.length > 0 && pinnedNodes.every((pinnedNode) => pinnedNode !== null && pinnedNode !== hostname)
        );
      });
    if (emptiedVolumes.length === 0 || !machine.localData) return machine;
    const dataSources = machine.localData.map((dataSource) =>
      dataSource.kind === 'volume' && emptiedVolumes.includes(dataSource.name)
        ? { ...dataSource, kind: 'free' as const }
        : dataSource,
    );
    return { ...machine, localData: dataSources };
  });
  return { ...infrastructure, machines };
}
