import { mapLimit } from '../../base/concurrency.ts';
import type { NextStep } from '../../model/diagnosis.ts';
import { imageHiderOf, servicesWithHiddenImage } from '../../model/linked-images.ts';
import { describeProblem } from '../../model/problem.ts';
import { blockedCause, HANGING } from '../../model/service/blocked.ts';
import { type Cause, diagnose } from '../../model/service/diagnosis.ts';
import { evaluateHealth, type ServiceHealth } from '../../model/service/health.ts';
import { idleCauseOf } from '../../model/service/idle-cause.ts';
import {
  hasExited,
  type InspectedMount,
  type InspectedPort,
  isServing,
  newestFirst,
  type ServiceInspection,
  type TaskDetail,
  type TaskUsage,
  type UpdateState,
} from '../../model/service/inspection.ts';
import { hasExitedCleanly, recyclingOf } from '../../model/service/recycling.ts';
import { planRestart } from '../../model/service/restart.ts';
import { mapStrings } from '../../model/spec-secrets.ts';
import { STACK_LABEL } from '../../model/stack.ts';
import { exitsOnPurpose } from '../../model/status/expected-exits.ts';
import { failedServicesOf, outageStepOf } from '../../model/status/failed-release.ts';
import type { ServiceChange } from '../../model/status/service-status.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { withdrawnServicesOf } from '../../model/status/withdrawn-services.ts';
import { clusterOf, type ServiceAccess } from './access.ts';
import { currentFailureOf } from './current-failure.ts';
import { inspectService } from './inspect.ts';
import { dataWorkBlocking } from './restart.ts';

/** Everything about one service, except its logs and usage. Contains no log text and no values of variables. */
export interface ServiceDetails {
  readonly name: string;
  readonly health: ServiceHealth;
  /** Why the swarm could not be queried. If not null, the rest comes from the status file, and there are no tasks. */
  readonly unavailable: string | null;
  readonly running: number;
  /** Null if unknown. */
  readonly desired: number | null;
  readonly update: UpdateState | null;
  readonly cause: Cause | null;
  /** The task from which the cause was derived. */
  readonly failingTask: TaskDetail | null;
  /** The last task that failed in a version which skep has withdrawn or rolled back. */
  readonly withdrawnTask?: TaskDetail;
  /** A running task of a version that has failed an HTTP check. */
  readonly respondingTask?: TaskDetail;
  /** Its release has caused an outage, so this step of its stack precedes the step of its cause. */
  readonly outageStep?: NextStep;
  readonly image: {
    /** Null if skep does not manage the service's stack. */
    readonly declared: string | null;
    /** The image of the service in the swarm, from which Docker creates new tasks. */
    readonly deployed: string | null;
    readonly digest: string | null;
    /** The images of the running tasks. */
    readonly running: readonly string[];
  };
  /** Null if skep does not manage the service's stack. */
  readonly stack: Pick<Stack, 'name' | 'state' | 'because' | 'commit'> | null;
  readonly change: ServiceChange | null;
  /** Current tasks by replica, then exited tasks, newest first. */
  readonly tasks: readonly TaskDetail[];
  readonly ports: readonly InspectedPort[];
  /** The cluster's endpoints that lead to this service. */
  readonly endpoints: readonly string[];
  readonly mounts: readonly InspectedMount[];
  readonly backup: NonNullable<ClusterStatus['backups']>[number] | null;
  readonly job: NonNullable<ClusterStatus['jobs']>[number] | null;
  /** Why a restart would be refused. Null if it would be attempted. */
  readonly restartRefusal: string | null;
  /** Whether a restart would keep the tasks on their nodes, and stop each before its replacement starts. */
  readonly restartProtectsData: boolean;
}

type Stack = NonNullable<ClusterStatus['stacks']>[number];

/** Docker retains five exited tasks per replica by default, which is too many to read for a large service. */
const MAX_EXITED_TASKS = 20;
const MAX_CONCURRENT_SAMPLES = 24;

/** The names of the running services and of the declared ones, sorted. */
export function serviceNamesOf({ services = [], stacks = [] }: ClusterStatus): readonly string[] {
  const all = [...services, ...stacks.flatMap((stack) => stack.services ?? [])];
  return [...new Set(all.map(({ name }) => name))].sort();
}

/** Returns null if neither the swarm nor the status knows the service. */
export async function readServiceDetails(
  access: ServiceAccess,
  name: string,
  signal: AbortSignal,
): Promise<ServiceDetails | null> {
  const { status } = access.file;
  const inspected = await inspectService(access, name, signal);
  if (inspected.ok) {
    const details = liveDetails(inspected.value, await currentFailureOf(access, inspected.value, signal), access);
    if (!servicesWithHiddenImage(status.stacks).includes(name)) return details;
    const images = [inspected.value.service, ...inspected.value.tasks].flatMap(({ image }) => image || []);
    return mapStrings(details, '', imageHiderOf(images));
  }
  const known = detailsFromStatus(name, status);
  if (inspected.problem.kind === 'gone') {
    const restartRefusal = `${name} does not exist in the swarm`;
    const image = { ...known.image, deployed: null };
    return known.stack && { ...known, health: 'Missing', running: 0, cause: null, image, restartRefusal };
  }
  const isUnknown = !serviceNamesOf(status).includes(name) && status.services !== undefined;
  return isUnknown ? null : lastKnownDetails(name, status, describeProblem(inspected.problem));
}

/** The task whose log explains why the service fails, or why its last version was undone. */
export const blamedTaskOf = ({ failingTask, respondingTask, withdrawnTask }: ServiceDetails): TaskDetail | undefined =>
  failingTask ?? respondingTask ?? withdrawnTask;

/** What the status alone knows about a service. */
export const lastKnownDetails = (name: string, status: ClusterStatus, unavailable: string): ServiceDetails => ({
  ...detailsFromStatus(name, status),
  unavailable,
  restartRefusal: unavailable,
});

function detailsFromStatus(name: string, status: ClusterStatus, stackName?: string): ServiceDetails {
  const row = status.services?.find((service) => service.name === name);
  const stack = status.stacks?.find(
    (other) => other.services?.some((service) => service.name === name) || other.name === stackName,
  );
  const declared = stack?.services?.find((service) => service.name === name);
  const outageStep = stack && failedServicesOf(stack, status.deployments).includes(name) && outageStepOf(stack, status);
  return {
    name,
    ...(outageStep && { outageStep }),
    health: 'Unknown',
    unavailable: null,
    running: row?.running ?? 0,
    desired: row?.declared ?? null,
    update: null,
    cause: row?.cause ?? null,
    failingTask: null,
    image: { declared: declared?.image ?? null, deployed: row?.image ?? null, digest: null, running: [] },
    stack: stack ? { name: stack.name, state: stack.state, because: stack.because, commit: stack.commit } : null,
    change: declared?.change ?? null,
    tasks: [],
    ports: [],
    endpoints: status.endpoints.filter((endpoint) => /\((.*?)\)/.exec(endpoint)?.[1]?.split(', ').includes(name)),
    mounts: [],
    backup: status.backups?.find(({ service }) => service === name) ?? null,
    job: status.jobs?.find(({ service }) => service === name) ?? null,
    restartRefusal: null,
    restartProtectsData: false,
  };
}

function liveDetails(
  inspection: ServiceInspection,
  lastFailure: TaskDetail | null,
  { file: { status, metadata }, clock }: ServiceAccess,
): ServiceDetails {
  const { service, update, tasks, nodes, digest, ports, mounts } = inspection;
  const known = detailsFromStatus(service.name, status, service.labels[STACK_LABEL]);
  const { recycling } = exitsOnPurpose(service.name, status) ? recyclingOf(tasks, () => false, clock.now()) : {};
  const failingTask = recycling && lastFailure && hasExitedCleanly(lastFailure) ? null : lastFailure;
  // Only the controller can tell a server that Docker has stopped from a script that has finished.
  const stopped = known.cause?.reason === 'Exited' ? known.cause : null;
  const serving = tasks.filter(isServing);
  const counts = {
    running: new Set(serving.map(({ name }) => name)).size,
    desired: desiredTasksOf(inspection, stopped !== null),
  };
  const isJob = service.mode.endsWith('-job');
  const { downtime, isHanging = false, blockedBy } = status.services?.find(({ name }) => name === service.name) ?? {};
  const failsCheck = status.stacks?.some(
    (stack) =>
      stack.state !== 'Healthy' &&
      !withdrawnServicesOf(stack).includes(service.name) &&
      stack.deployment?.services?.some(
        ({ name, failure }) => name === service.name && failure === 'CheckFailed' && !isJob,
      ),
  );
  const isStopped = (update === 'paused' && !recycling) || update === 'rolled-back';
  const hasFailure = failingTask !== null || isHanging || failsCheck || (!isJob && isStopped);
  const isUpdating = downtime === 'planned' || (service.updating && (downtime !== 'overdue' || counts.running > 0));
  const idleCause = counts.running === 0 ? (idleCauseOf(inspection, clock.now()) ?? stopped) : null;
  const cause = failingTask ? diagnose(failingTask, nodes) : (idleCause ?? (isHanging ? HANGING : null));
  const restart = planRestart(metadata.name, inspection, status.services, status.backups);
  const exited = newestFirst(tasks.filter(hasExited));
  const isWithdrawn = status.stacks?.some(
    (stack) =>
      withdrawnServicesOf(stack).includes(service.name) ||
      (stack.rollback &&
        (stack.rollback.services?.includes(service.name) ?? true) &&
        failedServicesOf(stack, status.deployments).includes(service.name)),
  );
  const ofOtherVersions = isWithdrawn ? exited.filter(({ isCurrentSpec }) => !isCurrentSpec) : [];
  // Docker also retains the tasks of earlier releases, and stops the newest task before that has failed.
  const ofWithdrawn = ofOtherVersions.filter(({ image }) => image === ofOtherVersions[0]?.image);
  const withdrawnTask = ofWithdrawn.find(({ state }) => state === 'failed') ?? ofWithdrawn[0];
  return {
    ...known,
    ...counts,
    health: evaluateHealth({
      ...counts,
      running: counts.running + (recycling?.waiting ?? 0),
      isJob,
      isUpdating,
      hasFailure,
    }),
    update,
    cause: cause && blockedCause(cause, blockedBy),
    failingTask,
    ...(failsCheck && serving[0] && { respondingTask: serving[0] }),
    ...(withdrawnTask && { withdrawnTask }),
    image: {
      declared: known.image.declared,
      deployed: service.image ?? null,
      digest,
      running: [...new Set(serving.map(({ image }) => image))].sort(),
    },
    tasks: [
      ...tasks.filter((task) => !hasExited(task)).sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true })),
      ...exited.filter((task, index) => index < MAX_EXITED_TASKS || task === failingTask),
    ],
    ports,
    mounts,
    restartRefusal: restart.ok ? dataWorkBlocking(service.name, status) : restart.problem,
    restartProtectsData: restart.ok && restart.value.dataNodes.length > 0,
  };
}

/** Excludes replicas that finished and are not meant to be restarted. */
function desiredTasksOf(
  { service: { mode, replicas, restart, ports = [] }, tasks }: ServiceInspection,
  isServer: boolean,
): number {
  const newest = [
    ...new Map(
      newestFirst(tasks)
        .toReversed()
        .map((task) => [task.name, task]),
    ).values(),
  ];
  const wanted = newest.filter(({ desired }) => desired !== 'shutdown' && desired !== 'remove');
  if (mode.endsWith('-job')) return wanted.filter((task) => !hasExited(task)).length;
  if (replicas === null) return wanted.length + newest.filter(({ state }) => state === 'failed').length;
  const mayFinish = restart !== 'any' && ports.length === 0 && !isServer;
  const finished = newest.filter(({ state, unhealthy }) => mayFinish && state === 'complete' && !unhealthy);
  return Math.max(0, replicas - finished.length);
}

/** CPU and memory of the running tasks, by task ID. A task is missing if its node could not be queried. */
export async function readUsage(
  access: ServiceAccess,
  tasks: readonly TaskDetail[],
  signal: AbortSignal,
): Promise<Readonly<Record<string, TaskUsage>>> {
  const entries = await mapLimit(tasks.filter(isServing), MAX_CONCURRENT_SAMPLES, async ({ id, node, containerId }) => {
    if (node === null || containerId === null) return [];
    const usage = await access.services.usage(clusterOf(access), { node, containerId }, signal);
    return usage.ok ? [[id, usage.value] as const] : [];
  });
  return Object.fromEntries(entries.flat());
}
