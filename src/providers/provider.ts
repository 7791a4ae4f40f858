import type { Duplex } from 'node:stream';
import type { HostCapacity } from '../model/hosts/host-facts.ts';
import type { ClusterName, MachineId, ProviderKind } from '../model/ids.ts';
import type { UnmanagedResource } from '../model/observed.ts';
import type { AsyncResult } from '../model/problem.ts';
import type { Diagnostics } from './diagnostics.ts';
import type { Infrastructure } from './infrastructure.ts';
import type { Records } from './records.ts';
import type { ClusterDocument, PortRef } from './refs.ts';
import type { ServiceData } from './service-data.ts';
import type { Services } from './services.ts';
import type { ShippedImages, Stacks } from './stacks.ts';
import type { Swarm } from './swarm-control.ts';

/**
 * The interfaces that a provider implements. Every method is safe to repeat, and the caller need not keep state. Each
 * call has its own timeout. Calls reject only if `signal` aborts or skep has a bug; all external failures are Results.
 * "Accepted" means that the request was received, and the next observation shows whether it took effect.
 */

/** The instance of a controller with `runsOn: Instance`. `run` and `connect` use SSH, and reject with a user-facing message. */
export interface ControllerInstance {
  /** The ID of the instance that serves now. */
  find(signal: AbortSignal): AsyncResult<string>;
  /** Runs a script as root, and returns its output. */
  run(id: string, script: string, limitMs: number, signal: AbortSignal): Promise<string>;
  /** Opens a TCP connection to a port on the instance's loopback interface. */
  connect(id: string, port: number, signal: AbortSignal): Promise<Duplex>;
}

/** One provider, built for one owner. */
export interface Provider extends Diagnostics {
  readonly kind: ProviderKind;
  readonly infrastructure: Infrastructure;
  readonly swarm: Swarm;
  readonly records: Records;
  /**
   * Gives the provider a spec before the cluster's record is read. For existing machines, only the spec says where the
   * record is.
   */
  registerSpec?(document: ClusterDocument): void;
  /** Only for existing machines. */
  readonly bareServers?: BareServers;
  /** This owner's resources whose cluster has no record, e.g. after an incomplete manual deletion. */
  listUnmanaged(signal: AbortSignal): AsyncResult<readonly UnmanagedResource[]>;
  /**
   * The free capacity of the host that runs all machines. Returns null if unreadable. Undefined if the machines share
   * no host.
   */
  hostCapacity?(signal: AbortSignal): Promise<HostCapacity | null>;
  /**
   * Opens a byte stream to a reachable manager's engine (a Docker API connection), for `skep docker` and `skep
   * connect`. Simulated clusters refuse.
   */
  dial(cluster: ClusterName, signal: AbortSignal): AsyncResult<Duplex>;
  /**
   * Opens a byte stream to this machine's engine, regardless of its swarm state. With `port`, connects from the machine
   * to that address instead. For `skep exec`, `skep logs` and `skep forward`.
   */
  reach(cluster: ClusterName, machine: MachineId, port: PortRef | null, signal: AbortSignal): AsyncResult<Duplex>;
  /** If undefined, the docker client deploys stacks through `dial`. */
  readonly stacks?: Stacks;
  /** If undefined, images are copied through `reach`. */
  readonly images?: ShippedImages;
  /** If undefined, services are inspected through `dial` and `reach`. */
  readonly services?: Services;
  /** Undefined if skep cannot reach every machine's engine, and so backs up no services. */
  readonly data?: ServiceData;
  /** Undefined if the provider runs no controller on an instance of its own. */
  controllerInstance?(document: ClusterDocument): ControllerInstance;
  /** Closes all connections. */
  close(): Promise<void>;
}

/** The part of a provider that commands need to reach a task on a node. */
export type NodeConnector = Pick<Provider, 'registerSpec' | 'reach' | 'close'>;

/** What apt offers a server that has no Docker. */
export interface EngineOffers {
  /** Such as `29.8.1`. */
  readonly versions: readonly string[];
  /** Why a package source could not be read. Null if all were. */
  readonly unread: string | null;
  /** Why an installation would fail, and the remediation. Null if no reason is known. */
  readonly problem: string | null;
}

/** Installs Docker on registered servers on which the caller found none. */
export interface BareServers {
  /**
   * Changes nothing.
   * @param want the version or series for which the installation is checked
   */
  engineOffers(cluster: ClusterName, machine: MachineId, want: string, signal: AbortSignal): AsyncResult<EngineOffers>;
  /** `isHeld`: whether apt holds the packages at that version. */
  installEngine(
    cluster: ClusterName,
    machine: MachineId,
    engine: { readonly version: string; readonly isHeld: boolean },
    signal: AbortSignal,
  ): AsyncResult;
}
