import type { StackDeclaration } from '../../../../model/cluster-spec/stacks-schema.ts';
import { SKEP } from '../../../../model/commands.ts';
import { latestSourceOf, moveSourceOf } from '../../../../model/data/move-source.ts';
import { type Advice, commandStep, type Diagnosis, diagnosed, safestFirst } from '../../../../model/diagnosis.ts';
import { keptDiskAdvice } from '../../../../model/instance.ts';
import { pinOf } from '../../../../model/policy/pin.ts';
import { pinnedNodeFromLabels } from '../../../../model/policy/pinned-node.ts';
import { isDestroyed, sinceDestroyed, startEmptyStep } from '../../../../model/problems/lost-data-node.ts';
import {
  lastBackupOfData,
  movedCopiesAdvice,
  recoverySteps,
  returnPrerequisite,
} from '../../../../model/problems/recovery-steps.ts';
import { PULL_DENIED, REGISTRY_UNREACHABLE, TAG_MISSING } from '../../../../model/service/image-errors.ts';
import { restingReplicasOf } from '../../../../model/service/recycling.ts';
import { SHIPPED_IMAGE_HOST } from '../../../../model/shipped-images.ts';
import { tasksOfService } from '../../../../model/swarm/service-tasks.ts';
import type { ServiceView, SwarmView, TaskView } from '../../../../model/swarm/swarm-view.ts';
import { acceptsTasks, isJob, occupiesNode } from '../../drains/placement.ts';
import type { LiveSituation } from '../../situation.ts';

/** The health of a stack's services, as task counts and messages. */

/** Docker may take this long to start an update, and the old tasks appear healthy meanwhile. */
const UPDATE_START_DELAY_MS = 1_000;
/** How long a job may take to pull its image before it is reported as waiting. */
const JOB_START_TIMEOUT_MS = 120_000;

/** Whether new registry credentials may fix this task error. */
export const mayLackLogin = (error: string): boolean =>
  PULL_DENIED.test(error) && !REGISTRY_UNREACHABLE.test(error) && !error.includes(`${SHIPPED_IMAGE_HOST}/`);

export interface HealthContext {
  readonly declared: StackDeclaration;
  readonly situation: LiveSituation;
}

/**
 * The message for a task's error. A failed image pull gets its likely cause, which replaces Docker's text if skep built
 * the image, because no registry has such an image. Any other error is returned unchanged.
 */
export function explainTaskError(error: string): string {
  if (error.includes(`${SHIPPED_IMAGE_HOST}/`) && (PULL_DENIED.test(error) || REGISTRY_UNREACHABLE.test(error)))
    return 'the node lacks the built image, which skep copies from another node that has it';
  if (REGISTRY_UNREACHABLE.test(error)) return `${error}: the node cannot reach the registry`;
  if (TAG_MISSING.test(error))
    return `${error.replace(/(: manifest unknown)+$/, '')}: check the tag, or push the image`;
  return mayLackLogin(error) ? `${error}: the image is not in the registry, or the nodes are denied access` : error;
}

/** How to give the nodes a registry login, if one of these errors of Docker may mean that they lack it. */
export function loginAdvice(
  { declared, situation }: HealthContext,
  ...errors: readonly (string | undefined)[]
): Advice {
  if (!errors.some((error = '') => mayLackLogin(error) && !TAG_MISSING.test(error))) return null;
  if (!declared.registryAuth) return 'for a private image, set registryAuth: true';
  return commandStep(
    'for a private image, run docker login on the controller host (for an installed controller, push a login with --registry-auth-file), then ',
    SKEP.retry(situation.record.cluster, `stack/${declared.name}`),
  );
}

/**
 * Describes the first service that lacks tasks, is being updated or is still in its monitor period, or returns null if
 * all are healthy. Nothing counts as healthy in the first second after `since`, the time of the submission, because
 * Docker may not have started the update yet.
 */
export function firstHealthProblem(
  services: readonly ServiceView[],
  since: number,
  stack: HealthContext,
): Diagnosis | null {
  const { situation } = stack;
  const { swarm, now } = situation;
  if (now >= since && now - since < UPDATE_START_DELAY_MS) return { cause: 'its services were updated' };
  // See `one-shot.ts` for the jobs whose result is known.
  for (const service of services.filter(({ deployment }) => !deployment?.job)) {
    const { startedAt = null, monitorMs = 0, error } = service.deployment ?? {};
    // Ignore errors of tasks that were created from a different spec.
    const failure = error && (error.at > since || error.isOfThis) ? explainTaskError(error.why) : null;
    const login = failure !== null && loginAdvice(stack, error?.why);
    if (isJob(service) && failure !== null) return diagnosed(`job ${service.name} failed (${failure})`, login);
    if (isUnderReplicated(service, swarm)) {
      const { running, declared } = taskCountsOf([service], swarm);
      const pendingTask = swarm.tasks.find(
        (task) => task.serviceId === service.id && task.desired === 'running' && task.state !== 'running',
      );
      const pinnedWait = describePinnedWait(service, situation);
      const detail = pinnedWait?.cause ?? failure ?? withPinNamed(pendingTask, service);
      const suffix = service.deployment?.givenUp ? ', and Docker does not restart them' : '';
      return {
        ...(pinnedWait ?? { nextSteps: safestFirst(login) }),
        cause: `${service.name} has ${running} of ${declared} tasks running${detail ? ` (${detail})` : ''}${suffix}`,
      };
    }
    if (service.updating) return { cause: describeUpdate(service, since) };
    // Ignore a future timestamp from a node whose clock is ahead.
    const ageMs = now - (startedAt ?? 0);
    if (ageMs >= 0 && ageMs < monitorMs) return { cause: `${service.name} has only just started` };
  }
  return null;
}

/** Whether a task that has started since this time is serving, and no other is starting. */
export function isServing({ deployment }: ServiceView, since: number): boolean {
  const { startedAt = null, runsOnlyOldTasks, starting } = deployment ?? {};
  return startedAt !== null && startedAt >= since && !runsOnlyOldTasks && !starting;
}

/** Docker reports an update as running until the monitor period of its last task has passed. */
function describeUpdate(service: ServiceView, since: number): string {
  const { name } = service;
  return isServing(service, since)
    ? `a new task of ${name} is serving, and Docker is monitoring the update`
    : `${name} is being updated`;
}

/** Describes the first scheduled job whose last run failed or is stuck, or returns null. */
export function firstJobProblem(jobs: readonly ServiceView[], stack: HealthContext): Diagnosis | null {
  const { swarm, now, record } = stack.situation;
  for (const { id, name, deployment } of jobs) {
    const { run, error } = deployment ?? {};
    // Docker may restart a failed task.
    const failure = run?.why ?? (run && error && error.at >= run.madeAt ? error.why : undefined);
    if (failure !== undefined) {
      const jobRecord = record.jobs?.[name];
      const isScheduledBySkep = jobRecord !== undefined && !jobRecord.byOthers;
      const remediation =
        isScheduledBySkep && !run?.open && commandStep('', SKEP.retry(record.cluster, `job/${name}`), ' runs it now');
      return diagnosed(`job ${name} failed (${explainTaskError(failure)})`, loginAdvice(stack, failure), remediation);
    }
    const pendingTask = swarm.tasks.find(
      (task) => task.serviceId === id && occupiesNode(task) && task.state !== 'running',
    );
    if (run && pendingTask && now - run.madeAt > JOB_START_TIMEOUT_MS)
      return { cause: `${name} is waiting to run${pendingTask.detail ? ` (${pendingTask.detail})` : ''}` };
  }
  return null;
}

/**
 * Explains that a pinned service is waiting for the only node that has its data, and what to do if that node is lost.
 * Null if that node accepts tasks or the service is not pinned.
 */
function describePinnedWait(
  service: ServiceView,
  { swarm: { members, services }, record, infrastructure, copies }: LiveSituation,
): Diagnosis | null {
  const { name, labels } = service;
  const pinnedNode = pinnedNodeFromLabels(labels);
  const namesakes = members.filter(({ hostname }) => hostname === pinnedNode);
  if (pinnedNode === null || namesakes.some(acceptsTasks)) return null;
  const waiting = `it waits for ${pinnedNode}, where its data is`;
  if (namesakes.some(({ state }) => state === 'ready')) return { cause: `${waiting}, to accept tasks again` };
  const state = infrastructure.machines.find(({ id }) => id === pinnedNode)?.instance?.state;
  if (state === 'stopping' || state === 'stopped') return { cause: `${waiting}; that instance is only stopped` };
  const check =
    state === 'unknown'
      ? 'first check in EC2 whether that instance is only stopped'
      : `to lose no data, bring ${pinnedNode} back`;
  const entry = record.backups?.services[name];
  const keptDisk = keptDiskAdvice(infrastructure.keptDisks, pinnedNode);
  const isGone = isDestroyed(pinnedNode, infrastructure, record.spec);
  const withoutLoss = !isGone && (keptDisk ?? check);
  const ifGivenUp = keptDisk ? 'only if you give that disk up' : 'if that node is permanently lost';
  const ifLost = isGone ? sinceDestroyed(pinnedNode) : ifGivenUp;
  const source = latestSourceOf(
    name,
    copies.map((copy) => moveSourceOf(copy, record, services)),
    pinnedNode,
  );
  const good = lastBackupOfData(service, services, record.backups, copies);
  const backup = good && { node: pinnedNode, at: good.at };
  const recovery = recoverySteps(ifLost, record.cluster, name, backup, source);
  const movedCopies = movedCopiesAdvice(name, record.backups, source, members);
  if (recovery.length > 0)
    return diagnosed(waiting, withoutLoss, ...movedCopies, source && returnPrerequisite(record), ...recovery);
  return diagnosed(
    waiting,
    withoutLoss,
    ...movedCopies,
    // The repository may have backups of an earlier swarm.
    entry && commandStep(`${ifLost}, look for a backup with `, SKEP.listBackups(record.cluster, name)),
    startEmptyStep(entry ? 'without one' : ifLost),
  );
}

/**
 * Docker's message about a task that is not running, with skep's temporary pin added if the task is pending. Docker
 * reports only unmet constraints, and the pin does not appear in the compose files.
 */
function withPinNamed(task: TaskView | undefined, { labels }: ServiceView): string | null | undefined {
  if (task?.state !== 'pending' || pinOf(labels).length === 0) return task?.detail;
  return `${task.detail ?? 'pending'}; skep pinned it to its data for this deployment: ${pinOf(labels).join(', ')}`;
}

/** Whether the service lacks tasks. */
export function isUnderReplicated(service: ServiceView, swarm: SwarmView): boolean {
  const { running, declared } = taskCountsOf([service], swarm);
  return running < declared;
}

/**
 * Whether missing tasks return only after a forced update, because Docker has stopped restarting them or is waiting out
 * the restart delay. Among jobs, true only for a failed service with `skep.one-shot`: any update reruns a Docker job.
 */
export const needsForceUpdate = (service: ServiceView, { tasks }: SwarmView): boolean =>
  isJob(service)
    ? service.deployment?.job?.state === 'failed' && service.deployment.job.isService === true
    : (service.deployment?.givenUp ?? 0) > 0 ||
      tasks.some(({ serviceId, desired }) => serviceId === service.id && desired === 'ready');

/**
 * Counts running and desired tasks, excluding finished jobs and completed tasks. A global service's desired count is
 * its existing tasks, including those awaiting a restart and those that Docker no longer restarts.
 */
export function taskCountsOf(
  services: readonly ServiceView[],
  swarm: SwarmView,
): { running: number; declared: number } {
  let running = 0;
  let declared = 0;
  for (const service of services) {
    const tasks = tasksOfService(service.id, swarm);
    const desiredTasks = tasks.filter((task) => task.desired === 'running');
    const runningCount = desiredTasks.filter((task) => task.state === 'running').length;
    if (isJob(service)) {
      declared += desiredTasks.length;
      running += runningCount;
      continue;
    }
    const { done = 0, givenUp = 0 } = service.deployment ?? {};
    const restarting = tasks.filter((task) => task.desired === 'ready').length;
    const replicas = service.replicas === null ? desiredTasks.length + restarting + givenUp : service.replicas - done;
    const count = Math.max(0, replicas - restingReplicasOf(service));
    declared += count;
    running += Math.min(runningCount, count);
  }
  return { running, declared };
}
