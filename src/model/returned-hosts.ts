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
  readonly known: readonly string[];
  /** True if the whole swarm was declared lost and has no replacement yet. */
  readonly isNone?: boolean;
}

/** The current state of the managers that were declared lost (`lost.ts`). */
export interface LostManagerStates {
  readonly returned: readonly ReturnedMachine[];
  readonly strangers: readonly UnmanagedResource[];
  /** Why the remaining managers are unreachable. */
  readonly away: ReadonlyMap<MachineId, string>;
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
  said: ReportedSwarmInfo,
  lost: LostManager,
  { members, known }: SurvivingSwarm,
): Exclude<ReturnedMachine['as'], 'stopped'> | 'stranger' {
  if (said.LocalNodeState === 'inactive') return 'free';
  const self = members?.find(({ id }) => id === said.NodeID);
  if (self?.manager?.reachability === 'reachable') return 'free';
  if (said.Cluster?.ID) return said.Cluster.ID === lost.swarm ? 'member' : 'stranger';
  const ours = new Set([...known, ...(members ?? []).map(({ id }) => id)]);
  const hasOurs = [...(said.RemoteManagers ?? []).map(({ NodeID }) => NodeID), said.NodeID].some((id) => ours.has(id));
  return hasOurs ? 'member' : 'stranger';
}

interface GivenUp {
  readonly cluster: ClusterName;
  /** The swarm that the record names. */
  readonly swarm?: SwarmId | null;
  readonly lost?: readonly LostManager[];
}

/** skep does not trust a manager that was declared lost, and reuses it only once it is reachable and clean. */
export function withReturned(
  view: InfrastructureView,
  { cluster, swarm, lost = [] }: GivenUp,
  { returned, strangers, away }: LostManagerStates,
): InfrastructureView {
  if (lost.length === 0) return view;
  const isOff = (id: MachineId): boolean => returned.some((one) => one.id === id && one.as === 'stopped');
  function whyNot(id: MachineId): string {
    if (swarm && isOff(id))
      return `it was declared lost, and skep keeps its Docker stopped to prevent a second swarm. skep starts Docker once the swarm is reachable; if that swarm is lost, ${SKEP.recover(cluster)} continues with ${id}`;
    const trouble = away.get(id);
    const now = trouble ? `, and is unreachable (${trouble})` : '';
    const next = swarm
      ? 'it rejoins as a new node as soon as it is reachable'
      : 'skep discards its old swarm state once it is reachable';
    return `it was declared lost${now}; ${next}`;
  }
  return {
    ...view,
    strangers: [...view.strangers, ...strangers],
    refused: [...(view.refused ?? []), ...lost.map(({ machine }) => ({ id: machine, why: whyNot(machine) }))],
    ...(returned.length > 0 && { returned }),
  };
}
