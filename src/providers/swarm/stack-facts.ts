import { oneLine } from '../../docker/problems.ts';
import { withoutValues } from '../../docker/without-values.ts';
import { canonicalJson, sha256 } from '../../model/hash.ts';
import { isScheduled } from '../../model/jobs/schedule.ts';
import { withoutHome } from '../../model/policy/home.ts';
import { keptOff, withSurge } from '../../model/policy/surge.ts';
import { STACK_LABEL } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { digestOf, specFieldsOf } from '../../model/swarm/spec-fields.ts';
import type { StackFacts } from '../../model/swarm/swarm-view.ts';
import type { ApiService, ApiServiceSpec, ApiTask, ApiTaskSpec } from './api.ts';
import type { HealthOfEnded } from './health-of-ended.ts';
import { runFactsOf } from './run-facts.ts';
import { conditionOf, hasHealthCheck, wasToRunOn } from './run-on.ts';

/** What skep must know of the services of compose stacks, to keep them deployed. Pure. */

/** Docker's default for the time after which a started task counts as good, in ms. */
const MONITOR_MS = 5_000;

/** The services whose ended tasks tell why they are not as declared. */
export function troubled(services: readonly ApiService[], tasks: readonly ApiTask[]): readonly string[] {
  const isShort = ({ ID, Spec }: ApiService): boolean => {
    const own = tasks.filter(({ ServiceID }) => ServiceID === ID);
    const { Mode } = Spec;
    if (isScheduled(Spec.Labels ?? {})) return true;
    if (isJob(Spec)) return own.some(({ Status }) => Status.State !== 'complete');
    // Where a task may end for good, no wanted one tells that it is missing.
    if (Mode.Global && (mayEnd(Spec) || own.length === 0)) return true;
    return runningOf(ID, tasks).length < (Mode.Global ? own.length : (Mode.Replicated?.Replicas ?? 0));
  };
  return services.filter((s) => (isOfStack(s) && stopOf(s) !== null) || isShort(s)).map(({ ID }) => ID);
}

const isOfStack = ({ Spec }: ApiService): boolean => Spec.Labels?.[STACK_LABEL] !== undefined;
const isJob = ({ Mode, Labels }: ApiServiceSpec): boolean =>
  Boolean(Mode.ReplicatedJob ?? Mode.GlobalJob) || isScheduled(Labels ?? {});
const runningOf = (service: string, tasks: readonly ApiTask[]): readonly ApiTask[] =>
  tasks.filter(({ ServiceID, Status }) => ServiceID === service && Status.State === 'running');

const mayEnd = (spec: ApiServiceSpec): boolean =>
  conditionOf(spec) !== 'any' || (spec.TaskTemplate?.RestartPolicy?.MaxAttempts ?? 0) > 0;

/**
 * Null: the service is of no stack.
 * @param tasks those that Docker wants
 * @param ended tasks of troubled services
 * @param open the nodes that take tasks
 * @param health null: no node can be asked
 */
export function stackFactsOf(
  service: ApiService,
  tasks: readonly ApiTask[],
  ended: readonly ApiTask[],
  open: ReadonlySet<string>,
  health: HealthOfEnded | null = null,
): StackFacts | null {
  if (!isOfStack(service)) return null;
  const started = runningOf(service.ID, tasks).map(({ Status }) => Date.parse(Status.Timestamp));
  const stop = stopOf(service);
  const gone = ended.filter(({ ServiceID }) => ServiceID === service.ID);
  const own = [...tasks.filter(({ ServiceID }) => ServiceID === service.ID), ...gone];
  const error = lastError(own, gone, service, health);
  const { done, givenUp } = endsOf(own, service, open, health);
  const run = runFactsOf(service, own);
  return {
    specHash: specHashOf(service.Spec),
    spec: {
      fields: specFieldsOf(service.Spec),
      digest: service.Spec.TaskTemplate?.ContainerSpec?.Image?.split('@')[1] ?? '',
      networks: digestOf((service.Spec.TaskTemplate?.Networks ?? []).map(({ Target }) => Target).sort()),
    },
    monitorMs: (service.Spec.UpdateConfig?.Monitor ?? 0) / 1e6 || MONITOR_MS,
    startedAt: started.length > 0 ? Math.max(...started) : null,
    ...(stop && { stopped: stop }),
    // An automatic rollback clears the previous spec, and a requested one swaps the two (swarmkit, UpdateService).
    ...(stop === 'rolled back' && service.PreviousSpec && { isManualRollback: true }),
    ...(error && { error }),
    ...(done > 0 && { done }),
    ...(givenUp > 0 && { givenUp }),
    ...(run && { run }),
  };
}

/**
 * Docker makes the next task of a replica when it notes the end of the last one. So a replica whose newest task has
 * ended is not started again. It has done its work when the program ended without an error and was not to run on.
 */
function endsOf(
  own: readonly ApiTask[],
  { Spec }: ApiService,
  open: ReadonlySet<string>,
  health: HealthOfEnded | null,
) {
  if (isJob(Spec)) return { done: 0, givenUp: 0 };
  const replicas = Spec.Mode.Replicated?.Replicas ?? Number.POSITIVE_INFINITY;
  const last = [...newestOf(own).values()].filter(({ Slot, NodeID = '', DesiredState }) => {
    const isWanted = DesiredState !== 'shutdown' && DesiredState !== 'remove';
    return !isWanted && (Spec.Mode.Global ? open.has(NodeID) : (Slot ?? 0) <= replicas);
  });
  const isDone = (task: ApiTask): boolean => task.Status.State === 'complete' && !wasToRunOn(task, Spec, health);
  const hasFailed = (task: ApiTask): boolean =>
    ['failed', 'rejected', 'complete'].includes(task.Status.State) && !isDone(task);
  return { done: last.filter(isDone).length, givenUp: last.filter(hasFailed).length };
}

/** The newest task of each replica, or of each node for a global service. */
function newestOf(tasks: readonly ApiTask[]): ReadonlyMap<string, ApiTask> {
  const newest = new Map<string, ApiTask>();
  for (const task of tasks) {
    const key = String(task.Slot ?? task.NodeID);
    const other = newest.get(key);
    if (!other || Date.parse(other.CreatedAt) <= Date.parse(task.CreatedAt)) newest.set(key, task);
  }
  return newest;
}

/** @param own all tasks of the service; `ended`: those of them that Docker does not want any more */
function lastError(
  own: readonly ApiTask[],
  ended: readonly ApiTask[],
  { Spec }: ApiService,
  health: HealthOfEnded | null,
): StackFacts['error'] | null {
  const newest = newestOf(own);
  // A job that has done its work has no error, whatever it took.
  const isOver = (task: ApiTask): boolean =>
    isJob(Spec) && newest.get(String(task.Slot ?? task.NodeID))?.Status.State === 'complete';
  const errors = ended.flatMap((task) => {
    const isOfThis = programOf(task.Spec) === programOf(Spec.TaskTemplate);
    const why = isOver(task) ? '' : endOf(task, Spec, health);
    return why ? [{ why, at: Date.parse(task.Status.Timestamp), ...(isOfThis && { isOfThis }) }] : [];
  });
  return errors.sort((a, b) => a.at - b.at).at(-1) ?? null;
}

/** Why a task ended. Docker has no word for a program that ends without an error though it was to run on. */
function endOf(task: ApiTask, spec: ApiServiceSpec, health: HealthOfEnded | null): string {
  const { Err = '', State } = task.Status;
  const { status, said = '' } = health?.get(task.ID) ?? {};
  if (status === 'unhealthy' || UNHEALTHY.test(Err)) {
    const env = (task.Spec ?? spec.TaskTemplate)?.ContainerSpec?.Env ?? [];
    const values = Object.fromEntries(env.map((one) => [one.split('=')[0] ?? '', one.slice(one.indexOf('=') + 1)]));
    return `its health check fails${said && `: ${withoutValues(said, values)}`}`;
  }
  if (Err !== '' || State !== 'complete' || isJob(spec) || !wasToRunOn(task, spec, health)) return oneLine(Err);
  return status === undefined && hasHealthCheck(spec)
    ? 'its program ended without an error: by itself, or because its health check failed'
    : 'its program ends by itself, without an error';
}

/** moby, daemon/cluster/executor/container/errors.go: ErrContainerUnhealthy. */
const UNHEALTHY = /unhealthy container/;

/** Ended tasks of which only their nodes know whether a health check failed: the newest of each replica. */
export const unexplained = (services: readonly ApiService[], ended: readonly ApiTask[]): readonly ApiTask[] =>
  services.flatMap((service) => {
    if (!isOfStack(service) || isJob(service.Spec)) return [];
    const own = newestOf(ended.filter(({ ServiceID }) => ServiceID === service.ID));
    return [...own.values()].filter(({ Status }) => Status.State === 'complete' || UNHEALTHY.test(Status.Err ?? ''));
  });

/**
 * For comparing: what a task does, without where, and without the counter that restarts all tasks. Docker adds the runtime to the spec of a
 * service, and not to that of its tasks.
 */
const programOf = (spec: ApiTaskSpec | undefined): string =>
  canonicalJson({ ...spec, Placement: undefined, ForceUpdate: undefined, Runtime: undefined });

/** Each start of a job is an update for Docker, and a program that ends at once stops that. */
function stopOf({ UpdateStatus, Spec }: ApiService): StackFacts['stopped'] | null {
  if (isScheduled(Spec.Labels ?? {})) return null;
  const { State = '' } = UpdateStatus ?? {};
  if (State === 'paused') return 'paused';
  return State.startsWith('rollback') ? 'rolled back' : null;
}

/** swarm-cronjob sets it for a moment when a run has several tasks. */
const SCALED_DOWN = 'swarm.cronjob.scaledown';

/** What skep itself changes on a living service is left out, and so is a number of replicas that others may change. */
function specHashOf(spec: ApiServiceSpec): string {
  const { Labels, TaskTemplate: { ForceUpdate: _, Placement, ...task } = {}, Mode, ...rest } = spec;
  const before = { constraints: Placement?.Constraints ?? [], labels: Labels ?? {} };
  const { constraints, labels } = keptOff(before.labels).reduce(
    (now, node) => withSurge(now, node, false),
    withoutHome(before),
  );
  const isLeft = labels[LABEL.replicas] === 'live' || isScheduled(labels);
  const mode = isLeft ? Object.keys(Mode) : Mode;
  const { [LABEL.deployed]: _deployed, [LABEL.run]: _run, [SCALED_DOWN]: _scaled, ...others } = labels;
  const placement = { ...Placement, Constraints: constraints };
  return sha256(canonicalJson({ ...rest, task, placement, mode, labels: others })).slice(0, 16);
}
