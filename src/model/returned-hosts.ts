import { SKEP } from './commands.ts';
import type { ListedMember } from './hosts/observed-host.ts';
import type { ClusterName, MachineId, SwarmId } from './ids.ts';
import type { InfrastructureView, ReturnedMachine, UnmanagedResource } from './observed.ts';
import type { LostManager } from './record.ts';

/** What skep knows about the surviving swarm. */
export interface SurvivingSwarm {
  /** The swarm's members. Null if it is unreachable. */
  readonly members: readonly ListedMember[] | null;
  /** The IDs of its nodes that respond directly. */
  readonly respondingIds: readonly string[];
  /** True if the whole swarm was declared lost and has no replacement yet. */
  readonly isNone?: boolean;
}

/** The current state of the managers that were declared lost (`lost.ts`). */
export interface LostManagerStates {
  readonly returned: readonly ReturnedMachine[];
  readonly unmanaged: readonly UnmanagedResource[];
  /** Why the remaining managers are unreachable. */
  readonly unreachable: ReadonlyMap<MachineId, string>;
}

/** An engine's swarm state, from `GET /info`. */
interface ReportedSwarmInfo {
  readonly NodeID: string;
  readonly LocalNodeState: string;
  readonly RemoteManagers?: readonly { readonly NodeID: string }[] | null;
  readonly Cluster?: { readonly ID: string } | null;
}

/**
 * Classifies a lost manager by its engine's state. `free`: nothing of the old swarm remains, or it has rejoined Raft.
 */
export function classifyReturnedManager(
  info: ReportedSwarmInfo,
  lost: LostManager,
  { members, respondingIds }: SurvivingSwarm,
): Exclude<ReturnedMachine['as'], 'stopped'> | 'unmanaged' {
  if (info.LocalNodeState === 'inactive') return 'free';
  const self = members?.find(({ id }) => id === info.NodeID);
  if (self?.manager?.reachability === 'reachable') return 'free';
  if (info.Cluster?.ID) return info.Cluster.ID === lost.swarm ? 'member' : 'unmanaged';
  const swarmNodeIds = new Set([...respondingIds, ...(members ?? []).map(({ id }) => id)]);
  const sharesNodes = [...(info.RemoteManagers ?? []).map(({ NodeID }) => NodeID), info.NodeID].some((id) =>
    swarmNodeIds.has(id),
  );
  return sharesNodes ? 'member' : 'unmanaged';
}

interface LostManagerContext {
  readonly cluster: ClusterName;
  /** The swarm that the record names. */
  readonly swarm?: SwarmId | null;
  readonly lost?: readonly LostManager[];
}

/** skep does not trust a manager that was declared lost, and reuses it only once it is reachable and clean. */
export function withReturned(
  view: InfrastructureView,
  { cluster, swarm, lost = [] }: LostManagerContext,
  { returned, unmanaged, unreachable }: LostManagerStates,
): InfrastructureView {
  if (lost.length === 0) return view;
  const isOff = (id: MachineId): boolean => returned.some((machine) => machine.id === id && machine.as === 'stopped');
  function refusalReason(id: MachineId): string {
    if (swarm && isOff(id))
      return `it was declared lost, and skep keeps its Docker stopped to prevent a second swarm. skep starts Docker once the swarm is reachable; if that swarm is lost, ${SKEP.recover(cluster)} continues with ${id}`;
    const error = unreachable.get(id);
    const unreachableSuffix = error ? `, and is unreachable (${error})` : '';
    const next = swarm
      ? 'it rejoins as a new node as soon as it is reachable'
      : 'skep discards its old swarm state once it is reachable';
    return `it was declared lost${unreachableSuffix}; ${next}`;
  }
  return {
    ...view,
    unmanaged: [...view.unmanaged, ...unmanaged],
    refused: [...(view.refused ?? []), ...lost.map(({ machine }) => ({ id: machine, why: refusalReason(machine) }))],
    ...(returned.length > 0 && { returned }),
  };
}
