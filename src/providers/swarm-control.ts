import type { MachineId, NodeId } from '../model/ids.ts';
import type { Machine } from '../model/observed.ts';
import type { Placement } from '../model/policy/pinned-node.ts';
import type { AsyncResult } from '../model/problem.ts';
import type { KnownSecurity } from '../model/swarm/swarm-security.ts';
import type { Availability, NewSwarmOptions, SwarmUpdate, SwarmView } from '../model/swarm/swarm-view.ts';
import type { SwarmRef } from './refs.ts';

/**
 * A cluster's Docker swarm. Each write carries the version index that the planner saw, and returns `conflict` if that
 * is stale.
 */
export interface Swarm {
  /**
   * Queries the `machines` that report being managers, each with a timeout, until one responds. Null if no engine
   * reports being in a swarm. `unreachable` or `no-leader` if some do, but no manager responds.
   */
  observe(ref: SwarmRef, machines: readonly Machine[], signal: AbortSignal): AsyncResult<SwarmView | null>;
  /** Initializes the swarm on this machine. `refused` if it is already in a swarm. */
  init(ref: SwarmRef, machine: MachineId, options: NewSwarmOptions, signal: AbortSignal): AsyncResult;
  /**
   * Makes this manager the only Raft member of its swarm, preserving the swarm's ID, services and options. Use it only
   * if the other managers are lost: one that returns forms a second swarm with the same ID. `refused` if the machine
   * neither is a manager nor was one when its swarm was set aside, or if its keys are locked (see `unlockManager`).
   * @param security the last known security settings, which are preserved
   */
  forceNew(ref: SwarmRef, machine: MachineId, security: KnownSecurity, signal: AbortSignal): AsyncResult;
  /** Sets these options and leaves the rest of the swarm unchanged. `version` is the swarm's observed version. */
  setSwarm(ref: SwarmRef, via: MachineId, version: number, options: SwarmUpdate, signal: AbortSignal): AsyncResult;
  /**
   * Joins `machine` as a worker, with availability `pause` and the worker token, to all manager addresses that
   * `via` knows. The token never leaves the provider. Succeeds when the machine is already a member. Resolves when
   * the join is accepted or pending. A pending join may fail later; the machine's engine then reports that it is in no
   * swarm, or in error.
   */
  join(ref: SwarmRef, machine: MachineId, via: MachineId, signal: AbortSignal): AsyncResult;
  /** Makes the machine's engine forget its swarm (forced). Succeeds when the machine is in no swarm. */
  leave(ref: SwarmRef, machine: MachineId, signal: AbortSignal): AsyncResult;
  /** Sets availability and labels in one update. `labels` replaces all labels of the node. */
  setNode(
    ref: SwarmRef,
    via: MachineId,
    node: NodeRef,
    update: { readonly availability: Availability; readonly labels: Readonly<Record<string, string>> },
    signal: AbortSignal,
  ): AsyncResult;
  promote(ref: SwarmRef, via: MachineId, node: NodeRef, signal: AbortSignal): AsyncResult;
  demote(ref: SwarmRef, via: MachineId, node: NodeRef, signal: AbortSignal): AsyncResult;
  /**
   * With `on`, adds a constraint that keeps a service off a node, and records it in a label (`model/policy/surge.ts`).
   * Otherwise removes both. The rest of the service spec, including others' constraints, is unchanged.
   */
  constrain(
    ref: SwarmRef,
    via: MachineId,
    service: ServiceRef,
    constraint: { readonly node: NodeId; readonly on: boolean },
    signal: AbortSignal,
  ): AsyncResult;
  /**
   * Changes a service's pinned node, its replica count, or both in one update (see `Placement`). Undefined if the
   * provider cannot move services with their data.
   */
  place?(ref: SwarmRef, via: MachineId, service: ServiceRef, placement: Placement, signal: AbortSignal): AsyncResult;
  /**
   * Makes Docker replace all tasks of a service, under the service's own update policy, by raising `ForceUpdate` by
   * one.
   */
  rebalance(ref: SwarmRef, via: MachineId, service: ServiceRef, signal: AbortSignal): AsyncResult;
  /**
   * Starts a job run with `replicas` new tasks, unless the service is global. Records the scheduled time (`due`, ISO
   * 8601) in the label `skep.run`.
   */
  runJob(
    ref: SwarmRef,
    via: MachineId,
    service: ServiceRef,
    run: { readonly due: string; readonly replicas: number },
    signal: AbortSignal,
  ): AsyncResult;
  /**
   * Removes a member. Without force, this works only for a member that is Down. Succeeds when the member is already
   * gone.
   */
  remove(ref: SwarmRef, via: MachineId, node: NodeId, force: boolean, signal: AbortSignal): AsyncResult;
}

export interface NodeRef {
  readonly id: NodeId;
  readonly version: number;
}

export interface ServiceRef {
  readonly id: string;
  readonly version: number;
}
