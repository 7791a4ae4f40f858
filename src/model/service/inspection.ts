import type { Member, ServiceView } from '../swarm/swarm-view.ts';

/** One service with its task history, as a manager reports it on demand. Contains no values of variables. */
export interface ServiceInspection {
  readonly service: ServiceView;
  /** The digest to which the image is pinned. Null if it has none. */
  readonly digest: string | null;
  /** Null if Docker reports no update. */
  readonly update: UpdateState | null;
  /** How long a new task must run before Docker considers its update successful, in ms. */
  readonly monitorMs: number;
  readonly ports: readonly InspectedPort[];
  readonly mounts: readonly InspectedMount[];
  /** Running tasks and Docker's task history, in no particular order. */
  readonly tasks: readonly TaskDetail[];
  readonly nodes: readonly Member[];
}

/** `rolled-back` and `rolling-back` are Docker's own decision. A requested rollback counts as an update. */
export type UpdateState = 'updating' | 'completed' | 'paused' | 'rolling-back' | 'rolled-back';

export interface InspectedPort {
  readonly published: number;
  /** The port in the container. */
  readonly target: number;
  readonly protocol: string;
  readonly mode: 'ingress' | 'host';
}

export interface InspectedMount {
  /** `volume`, `bind`, `tmpfs`… */
  readonly type: string;
  /** Null for an anonymous volume or a tmpfs. */
  readonly source: string | null;
  readonly target: string;
  readonly isReadOnly: boolean;
}

export interface TaskDetail {
  readonly id: string;
  /** As in `docker service ps`: `shop_web.2`, or the service and the node ID for a global service. */
  readonly name: string;
  /** The hostname. Null if the task is not assigned, or its node has left the swarm. */
  readonly node: string | null;
  /** Docker's states, e.g. `running`, `shutdown`, `failed`. */
  readonly desired: string;
  readonly state: string;
  /** Without the digest. */
  readonly image: string;
  /** In ms since the epoch, like `changedAt`. */
  readonly createdAt: number;
  /** When the task entered its state. */
  readonly changedAt: number;
  /** Null if no container was created. */
  readonly containerId: string | null;
  /** Null unless the container ran and exited. */
  readonly exitCode: number | null;
  /** Docker's error, as one line. */
  readonly error: string | null;
  /** Whether the task was created from the service's current spec, apart from placement and forced restarts. */
  readonly isCurrentSpec: boolean;
  /** The service's counter of forced restarts when the task was created. */
  readonly forceUpdate: number;
  readonly memoryLimitBytes: number | null;
  readonly constraints: readonly string[];
  /** Present only if the node's engine reported an out-of-memory kill. */
  readonly oomKilled?: true;
  /** Present only if Docker stopped the task because its health check failed. */
  readonly unhealthy?: true;
  /** Omitted unless the task has exited, and its node has reported this. */
  readonly engineRestart?: EngineRestart;
}

/**
 * When the engine of an exited task's node last started: `before` the task's container did, `during` the task, which
 * it has therefore interrupted, or `after` the task's exit. That is also assumed if its container is gone.
 */
export type EngineRestart = 'before' | 'during' | 'after';

/** What only the engine on a task's node knows. */
export interface ContainerState {
  readonly oomKilled: boolean;
  readonly unhealthy: boolean;
  /** Present only if the container passes its health check, or did when it stopped. */
  readonly isHealthy?: true;
  /** The output of the last failed health check. Like logs, it may contain secrets. */
  readonly healthCheckOutput: string | null;
}

export interface TaskUsage {
  /** 100 is one full core, as in `docker stats`. */
  readonly cpuPercent: number;
  /** Without the inactive page cache, as in `docker stats`. */
  readonly memoryBytes: number;
}

export interface LogQuery {
  /** The number of earlier lines. */
  readonly tail: number;
  readonly follow: boolean;
}

export interface LogEntry {
  /** In ms since the epoch, by the node's clock. */
  readonly at: number;
  readonly stream: 'stdout' | 'stderr';
  /** Untrusted: one line, which may contain secrets, HTML and escape sequences. */
  readonly text: string;
}

const TERMINAL_STATES = ['complete', 'shutdown', 'failed', 'rejected', 'remove', 'orphaned'];

export const hasExited = ({ state }: TaskDetail): boolean => TERMINAL_STATES.includes(state);

/** Excludes a task that Docker has told to stop, such as one on a node that is down. */
export const isServing = ({ state, desired }: TaskDetail): boolean =>
  state === 'running' && desired !== 'shutdown' && desired !== 'remove';

export const newestFirst = (tasks: readonly TaskDetail[]): readonly TaskDetail[] =>
  tasks.toSorted((a, b) => b.createdAt - a.createdAt);

export const withContainerState = (task: TaskDetail, state: Omit<ContainerState, 'healthCheckOutput'>): TaskDetail => ({
  ...task,
  ...(state.oomKilled && { oomKilled: true }),
  ...(state.unhealthy && { unhealthy: true }),
});
