import type { Readable } from 'node:stream';
import type { StackDetails } from '../model/cloudformation/stack-details.ts';
import type { ClusterName, MachineId, NodeId } from '../model/ids.ts';
import type { InstanceChange } from '../model/instance.ts';
import type { FaultyEntry } from '../model/network.ts';
import type { InfrastructureView } from '../model/observed.ts';
import type { AsyncResult } from '../model/problem.ts';
import type { MachineRequest } from '../model/step.ts';
import type { ClusterRef, SwarmRef } from './refs.ts';

/**
 * Creates and finds machines and their shared infrastructure. Resources are always found by ownership label, never by a
 * stored ID.
 */
export interface Infrastructure {
  /**
   * Sees only this owner's resources. A machine that cannot be queried is `unknown`; the observation fails only if a
   * listing fails.
   */
  observe(ref: ClusterRef, signal: AbortSignal): AsyncResult<InfrastructureView>;
  /**
   * Creates or corrects the shared infrastructure, such as the network and forwarder. `forwardTo` lists the addresses
   * of ready nodes for published ports. `confirmed` lists the digests of held changes that an operator confirmed, as
   * observed. Any other change that needs confirmation is not applied, and neither is an update of `heldStacks`.
   */
  ensure(
    ref: ClusterRef,
    request: {
      readonly forwardTo: readonly string[];
      readonly confirmed?: readonly string[];
      readonly heldStacks?: readonly string[];
    },
    signal: AbortSignal,
  ): AsyncResult;
  /**
   * Forwards exactly these ports, such as `8080/tcp`, to the nodes at `forwardTo`; see `PortsView`. Succeeds even if a
   * port cannot be opened, which the next observation reports. Undefined if the provider does not forward service
   * ports.
   */
  followPorts?(
    ref: ClusterRef,
    request: { readonly ports: readonly string[]; readonly forwardTo: readonly string[] },
    signal: AbortSignal,
  ): AsyncResult;
  /**
   * The provider's own description of what `ensure` would change. Anything created for the preview is removed again.
   * Undefined if unsupported.
   */
  preview?(ref: ClusterRef, signal: AbortSignal): AsyncResult<readonly string[]>;
  /** Reads one of `InfrastructureView.cloudFormationStacks`, without its secrets. Only for providers that report them. */
  describeStack?(ref: SwarmRef, stack: string, signal: AbortSignal): AsyncResult<StackDetails>;
  /**
   * Grows the pool to `count` by adding `machines`, each with its fixed properties. Existing machines are unchanged.
   * Tries all of them, then returns the first problem. A provider that names machines itself adds as many as are
   * missing, and never removes one.
   */
  resize(
    ref: ClusterRef,
    request: { readonly pool: string; readonly count: number; readonly machines: readonly MachineRequest[] },
    signal: AbortSignal,
  ): AsyncResult;
  /** Starts a stopped machine with its identity, address and disk. Succeeds when the machine already runs. */
  startMachine(ref: ClusterRef, machine: MachineId, signal: AbortSignal): AsyncResult;
  /**
   * Stops a machine, engine first, preserving its identity, address and disk. Succeeds if it is already stopped. With
   * `setsAside`, a running machine's engine next starts outside any swarm, but its swarm state stays on disk for
   * `Swarm.forceNew`.
   */
  stopMachine(ref: ClusterRef, machine: MachineId, setsAside: boolean, signal: AbortSignal): AsyncResult;
  /** Only for providers that report `Machine.instance`. */
  changeInstance?(ref: ClusterRef, machine: MachineId, change: InstanceChange, signal: AbortSignal): AsyncResult;
  /** Succeeds if the disk is already gone. Only for providers that report `InfrastructureView.keptDisks`. */
  deleteDisk?(ref: ClusterRef, volume: string, signal: AbortSignal): AsyncResult;
  /** Whether skep may stop a machine and read its disk. Call before doing either. If undefined, it always may. */
  mayStop?(ref: ClusterRef, machine: MachineId, signal: AbortSignal): AsyncResult;
  /**
   * The swarm state on a stopped machine's disk, as a tar of the `swarm` directory. Contains the swarm's keys.
   * `refused` if the machine is running, or is simulated and has no such state.
   */
  readSwarmState(ref: ClusterRef, machine: MachineId, signal: AbortSignal): AsyncResult<Readable>;
  /** Writes such a tar to a stopped machine's disk. `refused` if the machine is running or already has swarm state. */
  writeSwarmState(ref: ClusterRef, machine: MachineId, state: Readable, signal: AbortSignal): AsyncResult;
  /**
   * Removes autolock from the keys on a manager's disk, whether or not it is running, so that the engine reads them
   * without an unlock key. Returns false if they were not locked. `refused`, with nothing changed, if the unlock key is
   * wrong.
   */
  unlockManager(ref: ClusterRef, machine: MachineId, unlockKey: string, signal: AbortSignal): AsyncResult<boolean>;
  /** Removes the machine and its disk. Succeeds when the machine is already gone. Does not drain. */
  removeMachine(ref: ClusterRef, machine: MachineId, signal: AbortSignal): AsyncResult;
  /**
   * Updates a machine in place to match the spec, stopping its engine meanwhile. Resumes an interrupted update. Only
   * for providers that cannot replace machines.
   */
  upgradeInPlace?(ref: ClusterRef, machine: MachineId, signal: AbortSignal): AsyncResult;
  /**
   * Reboots a drained server, once for each `requestedAt`, and returns when the server has accepted the request. Once the server
   * is back, the next call starts the user's own workloads and tests the engine. Observations report the progress. Only
   * for existing servers.
   */
  restartMachine?(ref: ClusterRef, machine: MachineId, requestedAt: number, signal: AbortSignal): AsyncResult;
  /**
   * Removes images by ID, without force. Skips any that have since gained a tag or a container. Only for providers that
   * report disk usage (`Machine.disk`).
   */
  removeImages?(ref: ClusterRef, machine: MachineId, images: readonly string[], signal: AbortSignal): AsyncResult;
  /**
   * Repairs a machine's FDB and neighbor entries for these addresses, if tasks still have them and the entries are
   * still wrong. Only for providers that probe networks (`InfrastructureView.network`).
   */
  repairForwardingEntries?(
    ref: ClusterRef,
    machine: MachineId,
    entries: readonly FaultyEntry[],
    signal: AbortSignal,
  ): AsyncResult;
  /** Runs the repair commands of the network faults with these keys, if a new probe still finds them. */
  repairNetwork?(
    ref: ClusterRef,
    machine: MachineId,
    target: { readonly node: NodeId; readonly faults: readonly string[] },
    signal: AbortSignal,
  ): AsyncResult;
  /** Copies an image into a machine's engine. */
  loadImage(ref: ClusterRef, machine: MachineId, image: string, signal: AbortSignal): AsyncResult;
  /**
   * Removes the cluster's remaining resources except its record, once its machines are gone. Repeat until nothing is
   * left.
   */
  destroy(ref: ClusterRef, signal: AbortSignal): AsyncResult;
  /**
   * Calls `onHint` when a cluster may have changed, until aborted. Changes may be missed: skep must work without hints,
   * only more slowly.
   */
  hints(onHint: (cluster: ClusterName) => void, signal: AbortSignal): void;
}
