import { fail } from '../../../base/result.ts';
import type { BackupsRecord } from '../../../model/data/backups.ts';
import { declaredUserOf } from '../../../model/data/data-users.ts';
import { lastingServicesOf } from '../../../model/data/lasting-services.ts';
import { isStoppedByMove, lastRequestOf, type Move, type MoveOrder, servicesInMove } from '../../../model/data/move.ts';
import { pendingRequests } from '../../../model/data/requests.ts';
import { describeDisplacement } from '../../../model/data/volume-locations.ts';
import { copiesOfSources, isCurrent, nodesOfCopies } from '../../../model/data/volumes.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { Intent } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { cleanupWorkSteps, startWorkSteps, workErrorOf, workResultOf } from '../data-work.ts';
import { isJob, occupiesNode } from '../drains/placement.ts';
import type { LiveSituation } from '../situation.ts';
import { isFinishingWithoutSource, isSourceUnknown, reasonDestinationLost } from './failed-source.ts';
import { checkImages } from './image-check.ts';
import { jobsInMove, mayMove, reasonNotAcceptingTasks, volatileReasonAmong } from './may-move.ts';
import { cancelMove, type MoveObservation, planMove, type ServicesObservation, withDowntime } from './move.ts';
import { machineOf, operationForPhase, standbysFor, workForPhase } from './phase-work.ts';
import { reasonToStopWaiting, withObservation, withoutPatience } from './unattended.ts';

/** The plan for the move in progress. */
interface MovesPlan {
  readonly steps: readonly Step[];
  /** Must be on the record before the work starts. */
  readonly nextRecord: Pick<BackupsRecord, 'move' | 'work'>;
  readonly requeueAfterMs: number;
}

/** Polling intervals. Each phase of the downtime usually ends within `EAGER_MS`, and clients wait for every poll. */
const POLL_MS = { running: 1_000, stopped: 300, eager: 50 } as const;
const EAGER_MS = 1_500;

/** The delay after a phase was recorded. */
const REQUEUE_MS = 1;

/** `skep move` polls the status, which has only the last move. So a result stays this long before the next request starts. */
const RESULT_VISIBLE_MS = 2_000;

export const isMoveInProgress = (move: Move | undefined): boolean => move !== undefined && move.phase !== 'over';

/**
 * The move without `emptied`, the node on which it has just left empty volumes. That field is needed for only one
 * reconciliation: `advanceData` has read it by now, and its result is written together with this plan.
 */
export const withoutEmptied = ({ emptied: _, ...move }: Move): Move => move;

/**
 * Advances the move in progress, else removes the containers of a finished one, else starts the next requested one.
 * Only one move runs at a time, and no backup or restore starts meanwhile. Null if no move is requested, or other work
 * must finish first.
 * @param order what the rollout decided about the move that it has started
 */
export function planMoves(situation: LiveSituation, order?: MoveOrder): MovesPlan | null {
  const { record, now, desired } = situation;
  const { work } = record.backups ?? {};
  const move = record.backups?.move && withoutEmptied(record.backups.move);
  if (move && isMoveInProgress(move)) {
    const observed = withReceived(withObservation(move, situation), situation);
    // Without its source, a cancellation would start nothing, and the record of the final snapshot would be dropped.
    const mayContinue = desired.spec.spec.backups || isFinishingWithoutSource(observed, situation);
    const updatedMove = mayContinue
      ? applyLimits(applyOrder(applyCancellation(observed, situation), order, now), situation)
      : cancelMove(observed, now, 'spec.backups was removed from the cluster spec');
    return updatedMove === observed ? advanceMove(observed, situation, order) : recordPhase(updatedMove, situation);
  }
  // A move has containers on both nodes.
  if (move && work?.isOver && work.service === move.service && (work.act.kind === 'aside' || 'isOfMove' in work.act)) {
    const steps = [move.from, move.to].flatMap((hostname) =>
      cleanupWorkSteps({ ...work, machine: machineOf(hostname, situation) }, situation),
    );
    return { steps, nextRecord: { move }, requeueAfterMs: REQUEUE_MS };
  }
  // The downtime can outlast the move.
  const ended = !work && move?.finalVersion !== undefined && withObservedDowntime(move, situation.swarm, now);
  if (ended && ended !== move) return { steps: [], nextRecord: { move: ended }, requeueAfterMs: REQUEUE_MS };
  const request = work
    ? undefined
    : record.intents.find((intent) => intent.kind === 'move' && intent.at > lastRequestOf(move));
  if (!request || (move && hasOvertakenRestore(move, situation))) return null;
  return move && request.at < move.since && Math.abs(now - move.since) < RESULT_VISIBLE_MS
    ? { steps: [], nextRecord: { move }, requeueAfterMs: POLL_MS.running }
    : { steps: [], nextRecord: { move: startRequestedMove(request, situation) }, requeueAfterMs: REQUEUE_MS };
}

/**
 * Whether a restore of a moved service has waited for this move. It was confirmed for the source, and only the record of
 * this move shows that the data has left, so the next move must not replace that record yet.
 */
const hasOvertakenRestore = (move: Move, { record, desired }: LiveSituation): boolean =>
  desired.spec.spec.backups !== undefined &&
  move.why === undefined &&
  pendingRequests(record).some(
    ({ ref, service }) => ref.kind === 'Restore' && ref.at < move.since && servicesInMove(move).includes(service),
  );

/** The initial state of an operator's move. One that was canceled while it was queued has nothing to clean up. */
function startRequestedMove(request: Intent, situation: LiveSituation): Move {
  const move = startMove(request, situation);
  const canceled = applyCancellation(move, situation);
  if (canceled !== move) return { ...canceled, phase: 'over' };
  const why = move.why ?? unconfirmedDisplacement(move, request, situation.swarm);
  return why === null ? move : { ...move, phase: 'over', why };
}

/**
 * Why the move must not start, if a service has left its data since the prompt. The move would make the volume that the
 * service runs on, which may be empty, its current data. Otherwise null.
 */
function unconfirmedDisplacement(move: Move, { agreed }: Intent, { services }: SwarmView): string | null {
  const service = services.find(
    ({ name, displaced }) => displaced && servicesInMove(move).includes(name) && !agreed?.includes(name),
  );
  return service?.displaced
    ? `${describeDisplacement(service.name, service.displaced)}, which the request did not confirm; decide which copy is current before you repeat the move`
    : null;
}

/** The move with the labelled volumes that its destination lists, so that their deletion before the switch is noticed. */
function withReceived(move: Move, { nodes }: LiveSituation): Move {
  const { to, sources, received = [] } = move;
  const items = nodes.find(({ member }) => member?.hostname === to)?.machine.localData ?? [];
  const added = items.filter(
    ({ name, isReceived }) => isReceived && sources.includes(name) && !received.includes(name),
  );
  return added.length > 0 ? { ...move, received: [...received, ...added.map(({ name }) => name)] } : move;
}

/**
 * Cancels the move if an operator has since requested to move the service to its source node. Returns the same object
 * if there is no such request, or it is too late: the service has switched to the destination, or the move is already
 * canceled or over.
 */
function applyCancellation(move: Move, { record, swarm, now }: LiveSituation): Move {
  const { service, from, to, isWhole, rollout } = move;
  // The switch is observed before the next phase is recorded. The request then stays queued as a move back.
  if (isWhole && swarm.services.some((one) => one.name === service && pinnedNodeFromConstraints(one) === to))
    return move;
  const cancelRequest = record.intents.find(
    (intent) =>
      intent.kind === 'move' && intent.service === service && intent.to === from && intent.at > lastRequestOf(move),
  );
  const next = cancelRequest ? cancelMove(move, now, `canceled by ${cancelRequest.by}`) : move;
  if (next === move || !cancelRequest) return move;
  return rollout ? { ...next, rollout: { lastRequest: cancelRequest.at } } : { ...next, asked: cancelRequest.at };
}

/** Cancels or postpones the move as the rollout has ordered. Otherwise returns the same object. */
function applyOrder(move: Move, order: MoveOrder | undefined, now: number): Move {
  if (order?.kind === 'cancel' || order?.kind === 'abort') return cancelMove(move, now, order.why);
  return order?.kind === 'postpone' ? postpone(move, now, order.why) : move;
}

/** Cancels a move that cannot finish, or that has waited too long. Otherwise returns the same object. */
function applyLimits(move: Move, situation: LiveSituation): Move {
  if (isFinishingWithoutSource(move, situation)) {
    const loss = reasonDestinationLost(move, situation);
    return loss === null ? move : cancelMove(move, situation.now, loss);
  }
  const reason = move.why === undefined && move.phase !== 'aside' && reasonToStopWaiting(move, false, situation);
  return reason ? cancelMove(withoutPatience(move), situation.now, reason) : move;
}

/** Cancels a rollout's move so that it can start again. Returns the same object once its service has been stopped. */
const postpone = (move: Move, now: number, reason: string): Move =>
  move.rollout && (move.phase === 'copy' || move.phase === 'bring')
    ? { ...cancelMove(move, now, reason), rollout: { ...move.rollout, isPostponed: true } }
    : move;

/** The state in which the rollout's order starts a move, or repeats its last phase. Null for other orders. */
export function startRolloutMove(
  order: MoveOrder | undefined,
  situation: LiveSituation,
): MovesPlan['nextRecord'] | null {
  const rollout = { lastRequest: lastRequestOf(situation.record.backups?.move) };
  if (order?.kind === 'start') return { move: { ...startMove({ ...order, at: situation.now }, situation), rollout } };
  return order?.kind === 'repeat-aside' ? repeatAside(order.move, situation) : null;
}

/** The state in which a move that has ended tries again to set its source's files aside, with the limits of a rollout's move. */
export function repeatAside(ended: Move, situation: LiveSituation): MovesPlan['nextRecord'] {
  const { trouble: _, unobservedSince: __, ...move } = ended;
  const rollout = { lastRequest: lastRequestOf(situation.record.backups?.move) };
  return recordPhase({ ...move, phase: 'aside', since: situation.now, rollout }, situation).nextRecord;
}

/** As `mayMove`, with what only the controller knows: the constraints in the compose files. */
export function checkMove(service: string, to: string, situation: LiveSituation): ReturnType<typeof mayMove> {
  const { swarm } = situation;
  const movable = mayMove(service, to, swarm);
  if (!movable.ok) return movable;
  const jobs = jobsInMove(movable.value, swarm).map(({ name }) => name);
  const conflict = composeConstraintConflict([...servicesInMove(movable.value), ...jobs], to, situation);
  return conflict === null ? movable : fail(conflict);
}

/** The initial state of a move. A move that is not possible starts in the phase `over`, with the reason. */
function startMove(
  { service = '', to = '', at: requestedAt, limitMs = 0 }: Pick<Intent, 'service' | 'to' | 'at' | 'limitMs'>,
  situation: LiveSituation,
): Move {
  const { now, swarm, nodes } = situation;
  const common = { asked: requestedAt, limitMs, since: now, roundAt: now, rounds: 0, failures: 0 };
  const movable = checkMove(service, to, situation);
  if (!movable.ok)
    return { service, to, from: '', sources: [], replicas: 0, ...common, phase: 'over', why: movable.problem };
  const dataSources = nodes.find(({ member }) => member?.hostname === to)?.machine.localData;
  const isEmptied = (name: string): boolean =>
    situation.copies.some(({ source, disk, mark }) => source === name && disk?.node === to && mark === 'emptied');
  const isFresh =
    dataSources?.every(
      ({ kind, name }) => kind === 'free' || isEmptied(name) || !movable.value.sources.includes(name),
    ) === true;
  const wasUnpinned = swarm.services.some((view) => view.name === service && pinnedNodeFromConstraints(view) === null);
  return {
    ...movable.value,
    sources: movable.value.sources.filter((source) => !isAbsentJobVolume(source, movable.value.from, situation)),
    ...common,
    phase: 'copy',
    ...(isFresh && { isFresh }),
    ...(wasUnpinned && { wasUnpinned }),
  };
}

/**
 * Whether only jobs mount the volume, and the node is known not to have it. A volume that only a job mounts does not
 * exist until the job has run on that node.
 */
function isAbsentJobVolume(source: string, hostname: string, { nodes, swarm }: LiveSituation): boolean {
  const items = nodes.find(({ member }) => member?.hostname === hostname)?.machine.localData;
  const users = swarm.services.filter(({ localData }) => localData.includes(source));
  // A name in parentheses stands for the rest of a listing that was cut off.
  return users.every(isJob) && items?.every(({ name }) => name !== source && !name.startsWith('(')) === true;
}

/** Why the next deployment of the stack would be held after the move. Null: the compose file allows the destination. */
function composeConstraintConflict(
  services: readonly string[],
  to: string,
  { stacks, swarm }: LiveSituation,
): string | null {
  const declared = stacks.flatMap(({ desired }) => (desired?.ok ? desired.value.services : []));
  const member = swarm.members.find(({ hostname }) => hostname === to);
  const conflictingService = declared.find(
    ({ name, data }) => member && services.includes(name) && !meetsConstraints(data?.constraints ?? [], member),
  );
  if (!conflictingService) return null;
  return `the compose file excludes ${to} for ${conflictingService.name} (${conflictingService.data?.constraints.join(' and ')}); change the constraint to allow ${to} first. skep holds that deployment until the data has moved`;
}

/**
 * Advances the move in progress. While its phase continues, the recorded work is started and polled. A new phase or
 * attempt is only recorded, and its work starts in the next reconciliation.
 */
function advanceMove(move: Move, situation: LiveSituation, order: MoveOrder | undefined): MovesPlan {
  const work = situation.record.backups?.work;
  const isCleanup = move.phase === 'aside' || move.phase === 'tidy';
  const timeout = isCleanup && reasonToStopWaiting(move, order?.kind === 'abort', situation);
  const result = (work && workResultOf(work, situation)) ?? (timeout ? { problem: timeout } : null);
  const { helper } = situation.data ?? {};
  // A pause may have outlasted the time in which the container had to start. Other phases repeat after any failure.
  if (isCleanup && result?.isCut && helper?.ok && helper.value?.id !== work?.id && move.failures === 0)
    return recordPhase({ ...move, since: situation.now, failures: 1 }, situation);
  const problem = work && workErrorOf(work, situation);
  const images = checkImages(move, situation);
  if (images.failure?.isCertain) return recordPhase(cancelMove(move, situation.now, images.failure.why), situation);
  // Nobody watches a rollout's move, so it needs a confirmed image.
  if (images.failure && move.rollout) return recordPhase(postpone(move, situation.now, images.failure.why), situation);
  const isRoundOver = move.phase === 'bring' && result?.problem === null;
  if (isRoundOver && move.rounds > 0 && order?.kind === 'postpone-stop')
    return recordPhase(postpone(move, situation.now, order.why), situation);
  // A round of copying does not end, and so the service does not stop, before the images are checked and a deployment has ended.
  const isWaiting = isRoundOver && (images.isPending || order?.kind === 'wait' || isDeploying(move, situation));
  const observation = observeMove(move, situation, isWaiting ? null : result);
  const { next, placement, others } = planMove(problem ? { ...move, trouble: problem } : move, observation);
  const reason = `${move.service} is moving to ${move.to} with its data`;
  const placements = { ...others, ...(placement && { [move.service]: placement }) };
  const steps = situation.swarm.services.flatMap(({ id, name, version }): readonly Step[] => {
    const placement = placements[name];
    return placement ? [{ kind: 'place-service', service: id, name, version, to: placement, why: reason }] : [];
  });
  if (next.phase === move.phase && next.since === move.since && (work || operationForPhase(move) === null)) {
    const startSteps = work && result === null ? startWorkSteps(work, situation) : [];
    const state = { move: next, ...(work && { work }) };
    return {
      steps: [...steps, ...startSteps, ...images.steps],
      nextRecord: state,
      requeueAfterMs: pollInterval(next, situation.now),
    };
  }
  // A canceled move leaves only copies on the destination.
  const renamedOn = move.phase === 'aside' ? move.from : move.phase === 'tidy' && move.isFresh && move.to;
  const emptied = result?.problem === null && renamedOn;
  const { nextRecord, requeueAfterMs } = recordPhase(emptied ? { ...next, emptied } : next, situation);
  return { steps: [...steps, ...standbysFor(next, situation)], nextRecord, requeueAfterMs };
}

/** The delay until the move is checked again, in ms. It is shortest early in each phase of the downtime. */
function pollInterval(move: Move, now: number): number {
  if (move.stoppedAt === undefined) return POLL_MS.running;
  return isStoppedByMove(move) && now - move.since < EAGER_MS ? POLL_MS.eager : POLL_MS.stopped;
}

/** The plan that records a move's new phase together with its work, before that work starts. */
function recordPhase(move: Move, situation: LiveSituation): MovesPlan {
  const previousWork = situation.record.backups?.work;
  const work = workForPhase(move, situation);
  const finishedWork = move.phase === 'over' && previousWork ? { ...previousWork, isOver: true as const } : null;
  const workToRecord = work ?? finishedWork;
  return { steps: [], nextRecord: { move, ...(workToRecord && { work: workToRecord }) }, requeueAfterMs: REQUEUE_MS };
}

/** The move with its downtime, if the swarm shows that it has ended. Otherwise the same object. */
export const withObservedDowntime = (move: Move, swarm: SwarmView, now: number): Move =>
  withDowntime(move, observeServices(move, swarm, now));

const movingServicesOf = (move: Move, { services }: SwarmView): readonly ServiceView[] =>
  services.filter(({ name }) => servicesInMove(move).includes(name));

function observeServices(move: Move, swarm: SwarmView, now: number): ServicesObservation {
  const movingServices = movingServicesOf(move, swarm);
  const entries = movingServices.map((view) => {
    const { name, version, replicas } = view;
    return [name, { version, home: pinnedNodeFromConstraints(view), replicas: replicas ?? 0 }] as const;
  });
  const { [move.service]: service = null, ...others } = Object.fromEntries(entries);
  const lasting = lastingServicesOf(movingServices.filter(({ replicas }) => replicas !== 0));
  return {
    now,
    service,
    others,
    tasks: movingServices.flatMap(({ id, name }) =>
      swarm.tasks
        .filter(({ serviceId, nodeId }) => serviceId === id && nodeId !== null)
        .map(({ desired, state }) => ({ service: name, isRunning: desired === 'running' && state === 'running' })),
    ),
    transient: movingServices.flatMap((view) => (view.replicas === 0 || lasting.includes(view) ? [] : view.name)),
    startedAt: Math.max(0, ...lasting.map(({ deployment }) => deployment?.startedAt ?? now)),
  };
}

/** Collects what `planMove` needs from the swarm: the moving services, their tasks, and any reason not to continue. */
function observeMove(move: Move, situation: LiveSituation, result: MoveObservation['result']): MoveObservation {
  const { swarm, now } = situation;
  const movingServices = movingServicesOf(move, swarm);
  const observed = observeServices(move, swarm, now);
  return {
    ...observed,
    result,
    isWithoutSource: isFinishingWithoutSource(move, situation),
    isSourceUnknown: isSourceUnknown(move, situation),
    isDeploying: isDeploying(move, situation),
    isDelivered: observed.service === null && isDelivered(move, situation),
    obstacle:
      reasonNotAcceptingTasks(swarm.members.find(({ hostname }) => hostname === move.to)) ??
      newVolumeUser(move, swarm) ??
      newVolume(move, movingServices, situation) ??
      runningJob(move, swarm) ??
      jobSinceStop(move, situation) ??
      volatileReasonAmong(movingServices) ??
      (move.phase === 'bring' && result ? reasonNoLongerMovable(move, situation) : null),
  };
}

const isDelivered = ({ sources, to }: Move, { copies }: LiveSituation): boolean =>
  nodesOfCopies(copiesOfSources(copies, sources).filter(isCurrent)).join() === to;

/** Whether a stack that mounts a volume of the move is being submitted to Docker. That overwrites the pins of its services. */
const isDeploying = ({ sources }: Move, { stacks }: LiveSituation): boolean =>
  stacks.some(({ name, inProgress, desired }) => {
    if (inProgress?.kind !== 'deploy') return false;
    // The files may have become unreadable since the deployment started.
    if (!desired?.ok) return true;
    return desired.value.services.some((service) =>
      declaredUserOf(name, service).sources.some((one) => sources.includes(one)),
    );
  });

/** Why the move could not start now, or null. The copy may take hours, during which constraints and free capacity change. */
function reasonNoLongerMovable({ service, to }: Move, situation: LiveSituation): string | null {
  const checked = checkMove(service, to, situation);
  return checked.ok ? null : checked.problem;
}

/**
 * Why the move must not continue, if a service was deployed on its volumes meanwhile and would keep writing to the old
 * ones. Otherwise null.
 */
function newVolumeUser(move: Move, { services }: SwarmView): string | null {
  const others = services.filter((service) => !servicesInMove(move).includes(service.name) && !isJob(service));
  const volumeUser = others.find(({ localData }) => localData.some((source) => move.sources.includes(source)));
  return volumeUser
    ? `${volumeUser.name} started using a volume of ${move.service} during the move; repeat the move to take both services`
    : null;
}

/**
 * Why the move must not continue, if one of its services or jobs has got data that would stay behind. Otherwise null. A
 * job's own volume exists only once it has run.
 */
function newVolume(move: Move, services: readonly ServiceView[], situation: LiveSituation): string | null {
  const items = situation.nodes.find(({ member }) => member?.hostname === move.from)?.machine.localData ?? [];
  for (const service of [...services, ...jobsInMove(move, situation.swarm)]) {
    const added = service.localData.find(
      (source) => !move.sources.includes(source) && (!isJob(service) || items.some(({ name }) => name === source)),
    );
    if (added) return `${service.name} started using ${added} during the move; repeat the move to take that data too`;
  }
  return null;
}

/** Why the move must not continue, if a job has run unseen since the stop, for example for swarm-cronjob. Otherwise null. */
function jobSinceStop(move: Move, { swarm, now }: LiveSituation): string | null {
  const job = jobsInMove(move, swarm).find(({ deployment }) => {
    const endedAt = deployment?.run?.endedAt ?? 0;
    // A node whose clock is ahead must not cancel every move.
    return endedAt > (move.stoppedAt ?? now) && endedAt <= now;
  });
  return job ? `job ${job.name} ran on a volume of ${move.service} during the final copy; repeat the move` : null;
}

/**
 * Why the move must not continue, if a job is using its volumes. Otherwise null. skep does not interrupt a job, and the
 * final copy would miss its writes.
 */
export function runningJob(move: Pick<Move, 'service' | 'sources'>, swarm: SwarmView): string | null {
  const job = jobsInMove(move, swarm).find(({ id }) =>
    swarm.tasks.some((task) => task.serviceId === id && task.nodeId !== null && occupiesNode(task)),
  );
  return job ? `job ${job.name} is using a volume of ${move.service}; repeat the move once it has finished` : null;
}
