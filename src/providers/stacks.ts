import type { ClusterName } from '../model/ids.ts';
import type { Answer } from '../model/problem.ts';
import type { ServiceView } from '../model/swarm/swarm-view.ts';

/** A service of a compose stack, as far as a swarm without engines needs to know it. */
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
  /** An update that fails goes back to the version before. False: it pauses. */
  readonly rollsBack: boolean;
  /** Why its tasks do not start. Null: they do. */
  readonly failure: string | null;
  /** All its tasks begin anew, also when nothing of it has changed. */
  readonly isAnew: boolean;
  /** True: the version to which it is rolled back gets the same pin. */
  readonly pinsFirst?: true;
}

/** Deploys compose stacks where no docker client can. Calls may be repeated. */
export interface Stacks {
  /** Makes these services, or updates those that are there. */
  deploy(cluster: ClusterName, services: readonly StackService[], signal: AbortSignal): Answer<void>;
  /** Removes the pin of a deployment from each service that still has the given version. */
  unpin(cluster: ClusterName, versions: Readonly<Record<string, number>>, signal: AbortSignal): Answer<void>;
  /** Null: all services of the stack. */
  remove(cluster: ClusterName, stack: string, services: readonly string[] | null, signal: AbortSignal): Answer<void>;
}
