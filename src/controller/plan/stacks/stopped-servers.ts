import type { StackDeclaration } from '../../../model/cluster-spec/stacks-schema.ts';
import { userOf } from '../../../model/data/data-users.ts';
import { servicesInMove } from '../../../model/data/move.ts';
import { pinnedNodeFromLabels } from '../../../model/policy/pinned-node.ts';
import { traitsOf } from '../../../model/provider-traits.ts';
import { dataMountsOf, versionedMountsOf } from '../../../model/restart-risks.ts';
import { isStoppedServer } from '../../../model/service/stopped-server.ts';
import { type ObservedStack, STACK_LABEL } from '../../../model/stack.ts';
import type { Step } from '../../../model/step.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { servicesOf } from '../../../model/swarm/stack-services.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { dueAt } from '../drift-correction.ts';
import { isLive, type LiveSituation, type Situation } from '../situation.ts';
import { taskCountsOf } from './health/health.ts';
import { lastStartOf, prerequisitesOf } from './health/outages.ts';
import { STACK_RECHECK_MS } from './stack-plan.ts';
import { stoppedForDataOperation } from './stacks.ts';

/**
 * Restarts the long-running services of declared stacks that exited with 0, and that Docker therefore leaves down. A
 * forced update retains the live spec, so this also works in a stack that is held, withdrawn or rolled back.
 */

/** Docker pauses the update of a service that exits at once, so its database gets this long to accept connections. */
const HEAD_START_MS = 10_000;
/** After this time, a service starts even if one that it needs is still down. */
const MAX_WAIT_MS = 120_000;

const subjectOf = ({ name }: ServiceView): string => `tasks of ${name}`;

const isPaused = ({ deployment }: ServiceView): boolean => deployment?.stopped === 'paused';

/** @param otherSteps the steps of deployments and data operations in this batch */
export function planStoppedServers(situation: Situation, otherSteps: readonly Step[]) {
  if (!isLive(situation)) return { steps: [], corrected: [], requeueAfterMs: null };
  const { swarm, record, now } = situation;
  const { stacks = [] } = situation.desired.spec.spec;
  const stopped = swarm.services.filter(
    (service) =>
      (isPaused(service) ? isPausedRestart(service, situation) : isStoppedServer(service, stacks, now)) &&
      keepsItsData(service, situation),
  );
  const due = stopped.filter((service) => {
    const isOwn = ({ name }: { readonly name: string }): boolean => name === service.labels[STACK_LABEL];
    const [declared, observed] = [stacks.find(isOwn), situation.stacks.find(isOwn)];
    if (!declared || !observed || isBeingChanged(service, observed, situation, otherSteps)) return false;
    const isBackedOff = dueAt(record.corrections[subjectOf(service)], now) > now;
    if (isBackedOff) return false;
    return isPaused(service)
      ? mayResume(service, situation)
      : !awaitsPrerequisites(service, declared, observed, situation);
  });
  return {
    steps: [...due.map(stepOf), ...resumeWorkerUpdates(situation, otherSteps)],
    corrected: due.map(subjectOf),
    requeueAfterMs: stopped.length > 0 ? STACK_RECHECK_MS : null,
  };
}

/** Resumes the updates that Docker has paused for an expected exit. Each pause follows a new task, so this needs no backoff. */
function resumeWorkerUpdates(situation: LiveSituation, otherSteps: readonly Step[]): readonly Step[] {
  if (traitsOf(situation.desired.spec).isObservedThroughAgents) return [];
  return situation.swarm.services.flatMap((service): readonly Step[] => {
    const { id, name, version, labels, deployment } = service;
    const stack = deployment?.recycling?.isPaused && situation.stacks.find((one) => one.name === labels[STACK_LABEL]);
    if (!stack || isBeingChanged({ ...service, updating: false }, stack, situation, otherSteps)) return [];
    const why = 'Docker paused it, although the worker exits on purpose';
    return [{ kind: 'place-service', service: id, name, version, to: {}, why }];
  });
}

/** An update that changes nothing resumes a paused one, and replaces no task that has already been restarted. */
function stepOf(service: ServiceView): Step {
  const target = { service: service.id, name: service.name, version: service.version };
  if (isPaused(service))
    return { kind: 'place-service', ...target, to: {}, why: 'Docker paused its restart, because a new task exited' };
  const why = 'it is meant to keep running, but Docker does not restart a task that exited with code 0';
  return { kind: 'restart-service', ...target, why };
}

/**
 * Whether the paused update is skep's own restart, as when a task exits because its database is still recovering. The
 * stack would stay Failed, and the other replicas down. Agents cannot resume an update.
 */
function isPausedRestart(service: ServiceView, { record, desired }: LiveSituation): boolean {
  const restart = record.corrections[subjectOf(service)];
  const stack = record.deployments?.[service.labels[STACK_LABEL] ?? ''];
  if (!restart || !stack || traitsOf(desired.spec).isObservedThroughAgents) return false;
  return restart.at >= stack.at && stack.services[service.name] === service.deployment?.specHash;
}

/** The update would also replace the tasks that still serve, so it first needs a new one that keeps running. */
function mayResume({ deployment }: ServiceView, { now }: LiveSituation): boolean {
  const { startedAt = null, error } = deployment ?? {};
  return startedAt === null || (startedAt > (error?.at ?? 0) && now - startedAt >= HEAD_START_MS);
}

/** Whether a forced update, which sets no pin and no order, starts the new tasks on the same data, one at a time. */
function keepsItsData(service: ServiceView, { swarm }: LiveSituation): boolean {
  const { labels, mode, constraints, updateOrder, anonymousData = [], networkData = [] } = service;
  const user = userOf(service);
  const local = dataMountsOf(user).filter((source) => !networkData.includes(source));
  const isVolatile = service.volatileDirectory !== undefined && !user.isDiscarded;
  const mayOverlap =
    updateOrder === 'start-first' && versionedMountsOf(user).length > 0 && taskCountsOf([service], swarm).running > 0;
  if (isVolatile || mayOverlap || local.some((source) => anonymousData.includes(source))) return false;
  if (local.length === 0 || mode === 'global' || pinnedNodeFromLabels(labels) !== null) return true;
  return swarm.members.filter((member) => meetsConstraints(constraints, member)).length === 1;
}

/** Whether an update, a deployment, a backup, a restore or a move has or may have work to do on the service. */
function isBeingChanged(
  { name, updating }: ServiceView,
  stack: ObservedStack,
  situation: LiveSituation,
  otherSteps: readonly Step[],
): boolean {
  const { operation, work, move } = situation.record.backups ?? {};
  const inDataWork = [
    ...[operation?.service, work?.service],
    ...(move && move.phase !== 'over' ? servicesInMove(move) : []),
    ...(stoppedForDataOperation(situation)?.services ?? []),
  ];
  const isPlanned = otherSteps.some((step) =>
    step.kind === 'place-service'
      ? step.name === name
      : (step.kind === 'deploy' || step.kind === 'unpin-services') && step.stack === stack.name,
  );
  const isUpdating = updating || stack.inProgress?.kind === 'deploy';
  return isUpdating || isPlanned || inDataWork.includes(name);
}

function awaitsPrerequisites(
  service: ServiceView,
  declared: StackDeclaration,
  { name, desired: files }: ObservedStack,
  situation: LiveSituation,
): boolean {
  const { swarm, now } = situation;
  // Without usable files, only the databases are known.
  const desired = files?.ok ? files.value : { hash: '', services: [] };
  const needed = prerequisitesOf(service, { declared, desired, liveServices: servicesOf(name, swarm), situation });
  const exitedAt = Math.max(...(service.deployment?.cleanExits ?? []).map(({ at }) => at));
  // A controller that was down has not waited yet, and restarts these first.
  const restartedAt = needed.map((other) => situation.record.corrections[subjectOf(other)]?.at ?? 0);
  const isNext = needed.some(
    (other) => isStoppedServer(other, [declared], now) && keepsItsData(other, situation) && !other.deployment?.stopped,
  );
  const mayWait = isNext || now - Math.max(exitedAt, ...restartedAt) < MAX_WAIT_MS;
  return mayWait && now - lastStartOf(needed, swarm) < HEAD_START_MS;
}
