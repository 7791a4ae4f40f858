import type { ClusterName, MachineId } from '../model/ids.ts';
import type { AsyncResult } from '../model/problem.ts';
import type { ServiceView } from '../model/swarm/swarm-view.ts';

/** A mount, as in the Engine API. An anonymous volume has no `Source`. */
export interface StackMount {
  readonly Type: string;
  readonly Source?: string;
  readonly Target: string;
  readonly ReadOnly?: boolean;
  readonly VolumeOptions?: {
    readonly Labels?: Readonly<Record<string, string>>;
    readonly DriverConfig?: { readonly Name?: string; readonly Options?: Readonly<Record<string, string>> };
  };
}

/** The parts of the Engine API's container spec that determine where a service keeps its data. */
export interface StackContainer {
  readonly Image: string;
  /** `NAME=value`. Only variables that name a directory, because others may be secret. */
  readonly Env: readonly string[];
  readonly Mounts: readonly StackMount[];
  readonly Labels?: Readonly<Record<string, string>>;
}

/** The parts of a Compose service that a swarm without real engines needs. */
export interface StackService
  extends Pick<
    ServiceView,
    | 'name'
    | 'image'
    | 'mode'
    | 'replicas'
    | 'labels'
    | 'localData'
    | 'constraints'
    | 'reservations'
    | 'maxReplicasPerNode'
    | 'hostPorts'
    | 'restart'
    | 'restartMaxAttempts'
    | 'updateOrder'
  > {
  readonly ports: readonly string[];
  /** Its networks that have a fixed name, and that its stack creates. */
  readonly namedNetworks?: readonly string[];
  readonly container?: StackContainer;
  /** True if a failed update rolls back, false if it pauses. */
  readonly rollsBack: boolean;
  /** Why the service's tasks fail to start. Null if they start. */
  readonly failure: string | null;
  /** True to restart all tasks, even if the service is unchanged. */
  readonly forceRestart: boolean;
  /** True if the rollback version gets the same pin. */
  readonly pinsFirst?: true;
  /** For a one-shot job: see `jobs` of the step `deploy`. */
  readonly seenVersion?: number;
}

/** Deploys Compose stacks where no docker client can. Calls are safe to repeat. */
export interface Stacks {
  /** Creates or updates these services. */
  deploy(cluster: ClusterName, services: readonly StackService[], signal: AbortSignal): AsyncResult<void>;
  /** The variables of an image that identify its software, such as `PG_MAJOR`. Empty if the image has none. */
  imageVariables(image: string, signal: AbortSignal): AsyncResult<Readonly<Record<string, string>>>;
  /** Removes the pin of a deployment from each service that still has the given version. */
  unpin(cluster: ClusterName, versions: Readonly<Record<string, number>>, signal: AbortSignal): AsyncResult<void>;
  /** Stores the data of a release, and removes the stack's other releases except those in `keep`, if that is given. */
  saveRelease(
    cluster: ClusterName,
    release: {
      readonly stack: string;
      readonly hash: string;
      readonly data: string;
      readonly keep?: readonly string[];
    },
    signal: AbortSignal,
  ): AsyncResult<void>;
  /** The data of the stack's saved deployments, by hash. */
  readReleases(cluster: ClusterName, stack: string, signal: AbortSignal): AsyncResult<Readonly<Record<string, string>>>;
  /** If `services` is null, removes all of the stack's services. */
  remove(
    cluster: ClusterName,
    stack: string,
    services: readonly string[] | null,
    signal: AbortSignal,
  ): AsyncResult<void>;
}

/** The images that `skep deploy` sends to machines without real engines. */
export interface ShippedImages {
  /** Image → the time at which it arrived, in ms since the epoch. */
  list(cluster: ClusterName, machine: MachineId, signal: AbortSignal): AsyncResult<Readonly<Record<string, number>>>;
  /** Gives the machine an image, or removes it. */
  set(
    cluster: ClusterName,
    machine: MachineId,
    image: string,
    isPresent: boolean,
    signal: AbortSignal,
  ): AsyncResult<void>;
}
