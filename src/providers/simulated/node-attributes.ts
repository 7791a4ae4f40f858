import type { NodeId } from '../../model/ids.ts';
import type { ConstrainedNode } from '../../model/swarm/constraints.ts';
import type { Member } from '../../model/swarm/swarm-view.ts';
import { ENGINE_PLATFORM, type WorldMember, type WorldSwarm } from './world.ts';

/** The node attributes that constraints are evaluated against. */
export function constrainedNode(swarm: WorldSwarm, member: WorldMember): ConstrainedNode {
  const { id, hostname, address, labels } = member;
  const manager = viewManager(swarm, id);
  return { id, hostname, address, labels, manager, engineLabels: member.engineLabels ?? {}, platform: ENGINE_PLATFORM };
}

export function viewManager(swarm: WorldSwarm, node: NodeId): Member['manager'] {
  const peer = swarm.peers.find((other) => other.node === node);
  if (!peer) return null;
  return { leader: swarm.leader === node, reachability: peer.reachable ? 'reachable' : 'unreachable' };
}
