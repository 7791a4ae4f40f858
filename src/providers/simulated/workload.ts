import type { NodeId } from '../../model/ids.ts';
import { PLAIN_SERVICE, type Resources, type ServiceView } from '../../model/swarm/swarm-view.ts';
import type { StackContainer } from '../stacks.ts';

/** The stored form of a simulated swarm's services and tasks. */

export interface WorldService {
  id: string;
  version: number;
  name: string;
  image?: string;
  mode: ServiceView['mode'];
  replicas: number | null;
  labels: Record<string, string>;
  localData: string[];
  /** Undefined outside Compose stacks, and in worlds from older releases. */
  container?: StackContainer;
  constraints: string[];
  reservations: Resources;
  maxReplicasPerNode: number;
  hostPorts: string[];
  /** The ports that a compose service publishes through the routing mesh, as in `8080/tcp`. */
  ports?: string[];
  /** TCP ports published through the routing mesh. */
  ingressPorts?: number[];
  restart: ServiceView['restart'];
  restartMaxAttempts: number;
  updateOrder: ServiceView['updateOrder'];
  forceUpdate: number;
  /** Run time of a job's task, in ms. */
  jobMs: number;
  /** How often a deployment has run a one-shot Docker job again. */
  jobIteration?: number;
  /** The time that a task needs to stop, within its `stop_grace_period`. Default: `TASK_STOP_MS`. */
  stopMs?: number;
  /** Tasks created from the current spec fail to start. */
  broken?: true;
  /**
   * Null if no update is in progress. `task` must be running before the next task is created. `until` is when the
   * update completes.
   */
  update: { task: string | null; until: number | null } | null;
  /** The last update failed and was paused. */
  paused?: true;
  /** Set for services of compose stacks. */
  stack?: WorldStackService;
}

/** The status message of a task that exits with an error. */
export const NON_ZERO_EXIT = 'task: non-zero exit (1)';

/** Whether the task keeps failing at its start, because of its spec or its machine. */
export const failsToStart = ({ state, detail }: WorldTask): boolean => state === 'starting' && detail === NON_ZERO_EXIT;

/** The tags of images whose tasks never pass their health check, and the ports on which they listen meanwhile. */
const NEVER_READY: Readonly<Record<string, readonly number[]>> = { 'not-ready': [8080], 'not-listening': [] };

/** Undefined for a task that can become healthy. */
export const neverReadyPortsOf = ({ image = '' }: { readonly image?: string }): readonly number[] | undefined =>
  Object.entries(NEVER_READY).find(([tag]) => image.endsWith(`:${tag}`))?.[1];

/**
 * How the program of an image exits by itself, by its tag: `crashes-20s` with code 1, `crashes-20s-255` with that code,
 * and `finishes-60s` with 0. Undefined if it keeps running.
 */
export function ownExitOf({ image = '' }: { readonly image?: string }) {
  const [, how, seconds, code = 1] = /:(crashes|finishes)-(\d+)s(?:-(\d+))?$/.exec(image) ?? [];
  return how ? { afterMs: Number(seconds) * 1_000, code: how === 'finishes' ? 0 : Number(code) } : undefined;
}

interface WorldStackService {
  /** Identifies the task spec. Changing it replaces the tasks. */
  program: string;
  /** See `StackService`. */
  namedNetworks?: string[];
  /** When the service was first deployed. Set only with `hasActiveServices`. */
  activeSince?: number;
  /** Tasks exit successfully after this many ms. If undefined, they keep running. */
  endsAfterMs?: number;
  /** The service before the last deployment, for rollback. If undefined, a failed update pauses. */
  before?: WorldService;
  /** Why the tasks fail to start. Undefined if they start. */
  failure?: string;
  /** Why Docker rolled the service back. Undefined if it did not. */
  rolledBack?: string;
  /** The image of the version that was rolled back. */
  rolledBackImage?: string;
  /** Set by a test that restores an earlier spec as `docker service rollback` does. */
  isManualRollback?: true;
}

export interface WorldTask {
  id: string;
  service: string;
  /** Replica number, or the node id of a global service's task. */
  slot: string;
  node: NodeId | null;
  desired: 'running' | 'shutdown' | 'complete';
  state: 'pending' | 'starting' | 'running' | 'shutdown' | 'failed' | 'complete';
  /** Time of the next transition: a starting task runs, a stopping task exits, or a job's task completes. */
  changesAt: number | null;
  /** The task does not start before this time, since its predecessor stops first. */
  notBefore: number;
  /** A scale-down has stopped it. Docker then starts a new task in its slot without waiting for it. */
  isScaledAway?: true;
  startedAt: number | null;
  detail: string | null;
  /** The service's constraints when the task was created. */
  constraints: string[];
  /** The service's host-mode ports at that time, if it had any. */
  hostPorts?: string[];
  forceUpdate: number;
  broken?: true;
  /** For a compose service, identifies the spec that the task was created from. */
  program?: string;
  image?: string;
  /** The service's container spec when the task was created, if it had mounts. */
  container?: StackContainer;
  /** Number of restarts of this replica before this task. */
  restarts: number;
  /** When its container stopped or completed, if it has mounts. */
  exitedAt?: number;
  /** When its process exited with an error, after it had been running. */
  crashedAt?: number;
  /** For a compose service: when its node reported that it had failed or completed. Missing in worlds from older releases. */
  reportedAt?: number;
  /** Set if the task keeps failing and restarting. `since` is its first failure, and `limit` is `max_attempts`. */
  crashLoop?: { since: number; restarts: number; limit?: number };
}

export interface WorldContainer {
  readonly task: string;
  /** The service's name. */
  readonly service: string;
  readonly spec: StackContainer;
}

/** Whether a new task of the service would have the same spec, apart from constraints. */
export const matchesServiceSpec = (task: WorldTask, service: WorldService): boolean =>
  (task.hostPorts ?? []).join() === service.hostPorts.join() &&
  task.forceUpdate === service.forceUpdate &&
  task.broken === service.broken &&
  (task.container === undefined || task.container.Image === service.container?.Image) &&
  task.program === service.stack?.program;

const { updating: _, ...SERVICE_DEFAULTS } = PLAIN_SERVICE;

/** Creates a service as a deep copy, because worlds are mutated in place. */
export function worldService(fields: Partial<WorldService> & Pick<WorldService, 'id' | 'name'>): WorldService {
  return structuredClone<WorldService>({ ...SERVICE_DEFAULTS, jobMs: 0, update: null, ...fields } as WorldService);
}

const SERVICE_KEYS = Object.keys(worldService({ id: '', name: '' }));

/**
 * Migrates a service stored by an older release, which had node labels instead of constraints and lacked the other
 * fields.
 */
export function readService(stored: WorldService & { onlyOn?: Record<string, string> }): WorldService {
  const { onlyOn, ...rest } = stored;
  // Freshly parsed, so no copy is needed. Copying took 10% of a fleet's sweep.
  if (onlyOn === undefined && SERVICE_KEYS.every((key) => key in stored)) return stored;
  const constraints = Object.entries(onlyOn ?? {}).map(([label, value]) => `node.labels.${label}==${value}`);
  return worldService({ ...rest, constraints: rest.constraints ?? constraints });
}

export function readTask(stored: WorldTask): WorldTask {
  const addedFields = {
    constraints: stored.constraints ?? [],
    forceUpdate: stored.forceUpdate ?? 0,
    restarts: stored.restarts ?? 0,
  };
  return { ...stored, ...addedFields };
}
