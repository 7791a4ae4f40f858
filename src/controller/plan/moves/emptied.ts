import type { Move } from '../../../model/data/move.ts';
import { isBeingSetAside } from '../../../model/data/move-source.ts';
import { isMoveMark, parseReplacedVolume } from '../../../model/data/replaced-data.ts';
import { copiesOfSources, isCurrent, type VolumeCopy } from '../../../model/data/volumes.ts';
import type { InfrastructureView } from '../../../model/observed.ts';
import { AWAITING_RESTORE, pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import { isJob } from '../drains/placement.ts';
import { nodesOf } from '../nodes.ts';

/**
 * Returns the infrastructure with each volume that a move has emptied listed as disposable (`free`), so that it does
 * not block the removal of its node. That applies only once the move is verified, while the current copy is on a machine
 * that is up, and while services mount the volume, all of which are pinned to other nodes.
 * @param move the last move. While it is in progress, it may be filling such a volume again
 */
export function withoutEmptiedVolumes(
  infrastructure: InfrastructureView,
  swarm: SwarmView | null,
  copies: readonly VolumeCopy[],
  move?: Move,
): InfrastructureView {
  const filling = move?.phase === 'over' ? undefined : move;
  const isFilling = ({ source, disk }: VolumeCopy) => filling?.to === disk?.node && filling?.sources.includes(source);
  const verified = copies
    .filter(({ mark, unverified }) => mark === 'emptied' && !unverified)
    .filter((copy) => !isFilling(copy));
  if (swarm === null || verified.length === 0) return infrastructure;
  const liveNodes = nodesOf(infrastructure, swarm).flatMap(({ machine, member }) =>
    member && member.state !== 'down' && machine.state !== 'stopped' && !machine.isDead ? member.hostname : [],
  );
  const isAtRisk = (copy: VolumeCopy): boolean =>
    isCurrent(copy) && copy.disk !== undefined && (copy.mark === 'lost' || !liveNodes.includes(copy.disk.node));
  const free = verified.filter(
    (copy) => isPinnedElsewhere(copy, swarm, copies) && !copiesOfSources(copies, [copy.source]).some(isAtRisk),
  );
  const machines = infrastructure.machines.map((machine) => {
    // An instance that shuts down has left the swarm, but still has its last listing.
    const hostname = swarm.members.find(({ id }) => id === machine.engine?.nodeId)?.hostname ?? machine.id;
    const emptiedVolumes = free.flatMap(({ source, disk }) => (disk?.node === hostname ? source : []));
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

/**
 * Returns the infrastructure with the volume of each unverified move listed on its source, while that has the move's
 * files. The files are labelled as disposable, so only the empty volume holds the node, and anyone may have pruned it.
 */
export function withMoveSources(
  infrastructure: InfrastructureView,
  swarm: SwarmView | null,
  copies: readonly VolumeCopy[],
  move?: Move,
): InfrastructureView {
  const unverified = copies.filter((copy) => copy.unverified || isBeingSetAside(copy, move));
  if (unverified.length === 0) return infrastructure;
  const machines = infrastructure.machines.map((machine) => {
    const { localData } = machine;
    if (!localData?.some(({ name }) => isMoveMark(parseReplacedVolume(name)?.mark ?? ''))) return machine;
    const hostname = swarm?.members.find(({ id }) => id === machine.engine?.nodeId)?.hostname ?? machine.id;
    const missing = unverified
      .filter(({ source, disk }) => disk?.node === hostname && localData.every(({ name }) => name !== source))
      .map(({ source }) => ({ kind: 'volume' as const, name: source }));
    return missing.length > 0 ? { ...machine, localData: [...localData, ...missing] } : machine;
  });
  return { ...infrastructure, machines };
}

/**
 * A service that a restore has stopped is pinned to no node, and that restore may be filling this very volume. A job that
 * skep deploys does not count, because skep pins it to the data before its next run. A volume that only jobs
 * mount must have its current copy on another node instead.
 */
function isPinnedElsewhere(
  { source, disk }: VolumeCopy,
  { services }: SwarmView,
  copies: readonly VolumeCopy[],
): boolean {
  const pinnedNodes = services
    .filter((service) => service.localData.includes(source) && !(isJob(service) && LABEL.deployed in service.labels))
    .map(pinnedNodeFromConstraints);
  return (
    (pinnedNodes.length > 0 || copiesOfSources(copies, [source]).some((copy) => isCurrent(copy) && copy.isUnplaced)) &&
    pinnedNodes.every((node) => node !== null && node !== AWAITING_RESTORE && node !== disk?.node)
  );
}
