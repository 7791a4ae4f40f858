import type { NodeId } from '../../model/ids.ts';
import type { ApiTask } from './api.ts';

/**
 * From moby, daemon/libnetwork/controller.go. After `--force-new-cluster`, the engine may process the old swarm's
 * shutdown too late. It then cannot join the new swarm's networks until it is restarted.
 */
const NO_NETWORKS = 'cannot create a swarm scoped network when swarm is not active';

/**
 * Returns the nodes whose engines cannot start tasks on swarm-scoped networks. Pure.
 * @param tasks the desired tasks
 * @param ended the exited tasks of services that lack replicas
 */
export function nodesWithoutNetworks(tasks: readonly ApiTask[], ended: readonly ApiTask[]): readonly NodeId[] {
  const refused = new Map<string, number>();
  for (const { NodeID, Status } of [...tasks, ...ended]) {
    if (NodeID && Status.Err?.includes(NO_NETWORKS))
      refused.set(NodeID, Math.max(refused.get(NodeID) ?? 0, Date.parse(Status.Timestamp)));
  }
  const runsSince = (node: string, at: number): boolean =>
    tasks.some((t) => t.NodeID === node && t.Status.State === 'running' && Date.parse(t.Status.Timestamp) > at);
  return [...refused].flatMap(([node, at]) => (runsSince(node, at) ? [] : [node as NodeId]));
}
