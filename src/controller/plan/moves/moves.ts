import type { BackupsRecord } from '../../../model/data/backups.ts';
import { isStoppedByMove, lastRequestOf, type Move, type MoveOrder, servicesInMove } from '../../../model/data/move.ts';
import { pendingRequests } from '../../../model/data/requests.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { Intent } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import { cleanupWorkSteps, startWorkSteps, workErrorOf, workResultOf } from '../data-work.ts';
import type { LiveSituation } from '../situation.ts';
import {
  applyDeletedDownload,
  isFinishingWithoutSource,
  reasonDestinationLost,
  reasonSourceLost,
} from './failed-source.ts';
import { checkImages } from './image-check.ts';
import { cancelMove, planMove } from './move.ts';
import { isDeploying, observeMove, withObservedDowntime } from './observe-move.ts';
import { machineOf, operationForPhase, standbysFor, workForPhase } from './phase-work.ts';
import { startMove, unconfirmedDisplacement } from './start-move.ts';
import { applyDestinationWriter, withSourceWriter } from './stray-writers.ts';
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
const MAX_START_BACKOFF_MS = 10_000;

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
    const observed = withSourceWriter(withReceived(withObservation(move, situation), situation), situation);
    // Without its source, a cancellation would start nothing, and the record of the final snapshot would be dropped.
    const mayContinue = desired.spec.spec.backups || isFinishingWithoutSource(observed, situation);
    const checked = applyDeletedDownload(applyDestinationWriter(observed, situation), situation);
    const updatedMove = mayContinue
      ? applyLimits(applyOrder(applyCancellation(checked, situation), order, now), situation)
      : cancelMove(checked, now, 'spec.backups was removed from the cluster spec');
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
  if (move.why !== undefined || move.phase === 'aside') return move;
  const loss = reasonSourceLost(move, situation);
  if (loss !== null) return cancelMove(move, situation.now, loss);
  const reason = reasonToStopWaiting(move, false, situation);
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
  // The rounds in the repository may be those of a later move.
  const repeated: Move = { ...move, phase: 'aside', since: situation.now, rollout, keepsRounds: true };
  return recordPhase(repeated, situation).nextRecord;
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
  // A `tidy` that has started is repeated too, because its download would keep a node that nothing else needs.
  const isRepeatable = helper?.ok && (move.phase === 'tidy' || (isCleanup && helper.value?.id !== work?.id));
  if (isRepeatable && result?.isCut && move.failures === 0)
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
  // A placement removes the evidence for these facts, and could succeed although the write of the record fails.
  const recorded = situation.record.backups?.move;
  const isRecorded = next.dataOn === recorded?.dataOn && next.isUncertain === recorded?.isUncertain;
  const steps = situation.swarm.services.flatMap(({ id, name, version }): readonly Step[] => {
    const placement = isRecorded && placements[name];
    return placement ? [{ kind: 'place-service', service: id, name, version, to: placement, why: reason }] : [];
  });
  if (next.phase === move.phase && next.since === move.since && (work || operationForPhase(move) === null)) {
    const startSteps = work && result === null ? startWorkSteps(work, situation) : [];
    const state = { move: next, ...(work && { work }) };
    return {
      steps: [...steps, ...startSteps, ...images.steps],
      nextRecord: state,
      requeueAfterMs: Math.max(
        pollInterval(next, situation.now),
        startSteps.length > 0 ? startBackoff(next, situation.now) : 0,
      ),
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

/** Doubles the time between the attempts to start a phase's container, unless clients are waiting. In ms. */
const startBackoff = (move: Move, now: number): number =>
  isStoppedByMove(move) ? 0 : Math.min(now - move.since, MAX_START_BACKOFF_MS);

/** The plan that records a move's new phase together with its work, before that work starts. */
function recordPhase(move: Move, situation: LiveSituation): MovesPlan {
  const previousWork = situation.record.backups?.work;
  const work = workForPhase(move, situation);
  const finishedWork = move.phase === 'over' && previousWork ? { ...previousWork, isOver: true as const } : null;
  const workToRecord = work ?? finishedWork;
  return { steps: [], nextRecord: { move, ...(workToRecord && { work: workToRecord }) }, requeueAfterMs: REQUEUE_MS };
}
