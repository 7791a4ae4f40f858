import type { MoveOrder } from '../../../model/data/move.ts';
import { clearedBy } from '../../../model/diagnosis.ts';
import { type Hold, holdKind } from '../../../model/hold.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { Rollout } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { isDiscarded } from '../../../model/swarm/local-data-item.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { hostnameOf } from '../backups/disk-identity.ts';
import { verificationsIn } from '../data/verification.ts';
import { hasGuardedData, hasProtectedData } from '../drains/local-data.ts';
import { isJob } from '../drains/placement.ts';
import { manualAvailabilityHold } from '../leaving-nodes.ts';
import { failedSourceHold } from '../moves/failed-source.ts';
import { isMoveInProgress } from '../moves/moves.ts';
import { runningJob } from '../moves/observe-move.ts';
import { stalledMoveHold } from '../moves/unattended.ts';
import { describeUnreachableEngine, isAvailable, isLeaving, type Node } from '../nodes.ts';
import { type DataTurn, type DataTurnInput, hasDataSurge } from '../rollout/data-turn.ts';
import { isDemoted } from '../rollout/in-progress.ts';
import type { PoolSnapshot } from '../rollout/pool-snapshots.ts';
import { type LiveSituation, merge, operatorHold, type PartialPlan } from '../situation.ts';
import { type Attempt, attemptHold, attemptsOf, failedAsideHold, failedAsideOn, withAttempt } from './attempts.ts';
import { forecastSteps } from './forecast-step.ts';
import { dataToMoveOn, judgeNode, reasonMovedDataStays, servicesOfGroups } from './judge.ts';
import { changeInProgress, healthProblemsOf, protectionProblemsOf, urgentWork } from './readiness.ts';
import { dataWait, moveWait, type SourceReports, verificationReport } from './report.ts';
import { superviseMove } from './supervise.ts';

/**
 * With `rollout.moveData`, replaces the outdated nodes that have data, the sources, last and one at a time. A source gets
 * one extra node in its pool, the destination. Its groups move there, and each is verified before the next starts.
 */

export interface DataMovesPlan extends DataTurn, Partial<PartialPlan> {
  readonly rollout: Rollout | null;
  readonly order?: MoveOrder | undefined;
  readonly sources: SourceReports;
}

/** The same limit as for a phase of a move. A job can hang, or run without a break. */
const MAX_JOB_WAIT_MS = 86_400_000;

interface Source {
  readonly node: Node;
  readonly snapshot: PoolSnapshot;
  readonly destination: Node | undefined;
}

/** The decision about one source. */
interface Decision extends Partial<PartialPlan>, Pick<DataMovesPlan, 'surgePool' | 'order'> {
  /** True: its data does not move until an operator acts or a window opens, so it needs no empty destination. */
  readonly isBlocked?: true;
  readonly obstacles?: readonly string[];
  /** Recorded if that costs a destination, whose removal may clear the cause. Otherwise skep would launch another. */
  readonly failure?: string;
  readonly attempt?: Attempt;
}

export function planDataMoves(situation: LiveSituation, input: DataTurnInput): DataMovesPlan {
  const plan = planTurn(situation, input);
  const move = situation.record.backups?.move;
  // A failed source also holds a move that an operator has started.
  const hold = move && (failedSourceHold(move, situation) ?? stalledMoveHold(move, situation));
  return hold ? { ...plan, holds: [hold, ...(plan.holds ?? [])] } : plan;
}

function planTurn(situation: LiveSituation, input: DataTurnInput): DataMovesPlan {
  const { rollout } = input;
  const { record, swarm } = situation;
  const move = record.backups?.move;
  const sources = sourcesIn(input, situation);
  const automatic = sources.filter(({ snapshot }) => snapshot.pool.rollout.moveData);
  const unchanged = { rollout, sources: new Map(automatic.map(({ node }) => [node.machine.id, []])) };
  // The record has the emptied copies one reconciliation after the move.
  if (move && (isMoveInProgress(move) || move.emptied !== undefined)) {
    const waits = automatic.length > 0 ? [moveWait(move)] : [];
    return { ...unchanged, waits, order: move.rollout && superviseMove(move, situation) };
  }
  if (rollout === null || swarm.members.some(({ state }) => state === 'unknown')) return unchanged;
  const verifications = automatic.length > 0 ? verificationsIn(situation) : [];
  const { node: waiting } =
    automatic.find(({ node }) => verifications.some(({ from }) => from === hostnameOf(node))) ?? automatic[0] ?? {};
  const report = waiting && verificationReport(verifications, waiting, `replace ${waiting.machine.id}`, situation);
  if (report && !('reason' in report)) return { ...unchanged, waits: [report] };
  if (report) {
    // A new node would stay empty until an operator acts, unless its own source's data may yet be restored there.
    const begun = begunSourceOf(sources, rollout);
    const isNeeded =
      begun &&
      verifications.some(({ from }) => from === hostnameOf(begun.node)) &&
      !verifications.some(({ files }) => files.isDiverged);
    const empty = begun && !isNeeded && (leavingDestinationOf(begun) ?? emptyDestinationOf(begun, situation));
    return { ...unchanged, holds: [report], ...(empty && { unneeded: empty }) };
  }
  return planSources(sources, { ...input, rollout }, situation);
}

/**
 * The sources in the order of their replacement: one that has begun, then those of a pool that exceeds its count, which blocks
 * the nodes without data, then the managers with their leader last, then the workers.
 */
function sourcesIn({ pools, rollout }: DataTurnInput, situation: LiveSituation): readonly Source[] {
  const hasBegun = ({ machine }: Node): boolean => machine.id === rollout?.surgeFor;
  const isLeader = ({ member }: Node): boolean => member?.manager?.leader === true;
  return pools
    .toSorted((a, b) => Number(hasDataSurge(b, situation)) - Number(hasDataSurge(a, situation)))
    .flatMap((snapshot) =>
      [...snapshot.outdated]
        .filter((node) => (snapshot.pool.rollout.moveData || hasBegun(node)) && hasGuardedData(node, situation))
        .sort((a, b) => Number(isLeader(a)) - Number(isLeader(b)))
        .map((node) => ({ node, snapshot, destination: destinationOf(node, snapshot, situation) })),
    )
    .sort((a, b) => Number(hasBegun(b.node)) - Number(hasBegun(a.node)));
}

/**
 * The up-to-date node to which some of the source's data has gone, or from which it came before a revert. Otherwise the
 * newest one without data, while the pool exceeds its count. A new service may have put data on the node that was launched
 * for the source, so that one is the last choice.
 */
function destinationOf(source: Node, snapshot: PoolSnapshot, situation: LiveSituation): Node | undefined {
  const { poolNodes, outdated, pool } = snapshot;
  const hostname = hostnameOf(source);
  const partners = attemptsOf(situation.record.rollout).flatMap(({ from, to }) =>
    from === hostname ? to : to === hostname ? from : [],
  );
  const candidates = poolNodes
    .filter((node) => !outdated.has(node) && !isLeaving(node) && !(pool.role === 'manager' && isDemoted(node)))
    .sort((a, b) => b.machine.createdAt - a.machine.createdAt);
  const partner = candidates.find((node) => partners.includes(hostnameOf(node)) && hasGuardedData(node, situation));
  if (partner || !hasDataSurge(snapshot, situation)) return partner;
  const launched = situation.record.rollout?.surgeFor === source.machine.id ? candidates[0] : undefined;
  return candidates.find((node) => !hasGuardedData(node, situation)) ?? launched;
}

const begunSourceOf = (sources: readonly Source[], { surgeFor }: Rollout): Source | undefined =>
  sources.find(({ node, snapshot }) => node.machine.id === surgeFor && snapshot.poolNodes.length > snapshot.pool.count);

const leavingDestinationOf = ({ snapshot }: Source): Node | undefined =>
  snapshot.poolNodes.find((node) => isLeaving(node) && !snapshot.outdated.has(node));

/** The destination, if it can be removed. That of a demoted manager has taken its place in Raft. */
function emptyDestinationOf({ node, destination }: Source, situation: LiveSituation): Node | undefined {
  if (node.stage === 'demoted' || !destination || hasGuardedData(destination, situation)) return undefined;
  // A label that discards its data does not make it empty.
  const isInUse = situation.swarm.services.some(
    (service) =>
      !isJob(service) && service.localData.length > 0 && pinnedNodeFromConstraints(service) === hostnameOf(destination),
  );
  return isInUse ? undefined : destination;
}

type Turn = DataTurnInput & { readonly rollout: Rollout };

/** Lets the first source that is not blocked proceed, once the empty destination of a blocked one has been removed. */
function planSources(sources: readonly Source[], turn: Turn, situation: LiveSituation): DataMovesPlan {
  const { surgeFor, ...rollout } = turn.rollout;
  const begun = begunSourceOf(sources, turn.rollout);
  const decided: (Source & Decision)[] = [];
  for (const source of sources) {
    const isNext = begun ? source === begun : decided.every(({ isBlocked }) => isBlocked);
    decided.push({ ...source, ...decide(source, isNext, turn, situation) });
  }
  const current = begun ? decided[0] : decided.find(({ isBlocked }) => !isBlocked);
  const { surgePool, order, isBlocked, failure } = current ?? {};
  const empty = current && isBlocked ? emptyDestinationOf(current, situation) : undefined;
  const unneeded = (begun && leavingDestinationOf(begun)) ?? empty;
  const attempt =
    current && empty && failure !== undefined
      ? {
          volumes: volumesOn(current.node, situation),
          from: hostnameOf(current.node),
          to: hostnameOf(empty),
          why: failure,
        }
      : current?.attempt;
  // A machine that was requested may not be listed yet.
  const hasSurge = current && (begun || surgePool || order || current.node.machine.id === surgeFor);
  const next = hasSurge ? { ...rollout, surgeFor: current.node.machine.id } : rollout;
  return {
    ...merge(...decided),
    ...(surgePool && { surgePool }),
    ...(unneeded && { unneeded }),
    order,
    rollout: attempt ? withAttempt(next, attempt, situation) : next,
    sources: new Map(
      decided.flatMap(({ node, snapshot, obstacles = [] }) =>
        snapshot.pool.rollout.moveData ? [[node.machine.id, obstacles] as const] : [],
      ),
    ),
  };
}

const volumesOn = (node: Node, situation: LiveSituation): readonly string[] =>
  dataToMoveOn(node, situation).map(({ name }) => name);

const blockedBy = (obstacles: readonly string[]): Decision => ({
  isBlocked: true,
  obstacles,
  failure: obstacles.join('; '),
});

const waitFor = ({ machine }: Node, reason: string): Decision => ({
  waits: [dataWait(`the data of ${machine.id} does not move yet: ${reason}`)],
});

/** After `moveData` was turned off, the extra node may stay as the source of a later move. No other hold says why. */
function extraNodeHolds({ poolNodes, outdated, pool }: PoolSnapshot, situation: LiveSituation): readonly Hold[] {
  if (poolNodes.length <= pool.count) return [];
  const failed = verificationsIn(situation).filter(({ shortfall }) => shortfall?.hasFailed);
  return poolNodes.flatMap((node) => {
    const own = outdated.has(node) ? [] : failed.filter(({ from }) => from === hostnameOf(node));
    const report = verificationReport(own, node, `remove ${node.machine.id}`, situation);
    return report && 'reason' in report ? report : [];
  });
}

/** @param isNext false if another source goes first */
function decide(source: Source, isNext: boolean, turn: Turn, situation: LiveSituation): Decision {
  const { node, snapshot, destination } = source;
  const { record, swarm, desired, facts, now } = situation;
  const { pool } = snapshot;
  if (!pool.rollout.moveData) return { isBlocked: true, holds: extraNodeHolds(snapshot, situation) };
  const volumes = volumesOn(node, situation);
  const unfinished = failedAsideOn(node, situation);
  // An empty destination is replaced instead.
  const needed = destination && hasGuardedData(destination, situation) ? [node, destination] : [node];
  const hold =
    operatorHold(record.cluster, node, 'replace') ??
    (unfinished ? failedAsideHold(node, unfinished, situation) : attemptHold(node, volumes, situation)) ??
    needed.flatMap((one) => manualAvailabilityHold(record.cluster, one, `replace ${node.machine.id}`))[0];
  if (hold) return { isBlocked: true, holds: [hold] };
  if (unfinished)
    return {
      waits: [
        dataWait(`the old files on ${unfinished.move.from} are set aside after the backups and requests that are due`),
      ],
      order: { kind: 'repeat-aside', move: unfinished.move },
    };
  const change = changeInProgress(volumes, situation);
  if (change !== null) return waitFor(node, change);
  const { groups, obstacles } = judgeNode(node, situation);
  if (!desired.spec.spec.backups) return blockedBy(['the cluster has no spec.backups', ...obstacles]);
  if (obstacles.length > 0) return blockedBy(obstacles);
  if (groups.length === 0) return blockedBy([reasonMovedDataStays(node, situation)]);
  const services = servicesOfGroups(groups, swarm);
  // No other node is replaced while a pool exceeds its count, so this source's turn would never come.
  if (isNext && !destination && hasDataSurge(snapshot, situation))
    return blockedBy([`pool ${pool.name} already exceeds its count, and has no up-to-date node without data`]);
  const gate = turn.gateFor(snapshot);
  const steps = pinSteps(node, services);
  // The nodes that go first get new, empty nodes too, and do not wait for a release or for these services' health.
  if (!isNext || !(turn.isTurn || destination)) return gate.open ? { steps } : {};

  if (!gate.open && gate.hold) {
    const isWished = gate.hold.isWished ?? holdKind(gate.hold.reason).isWished;
    return { isBlocked: true, holds: [gate.hold], ...(!isWished && { failure: gate.hold.why }) };
  }
  if (!gate.open) return { waits: gate.wait ? [gate.wait] : [] };
  const problems = [
    ...healthProblemsOf(node, services, situation),
    ...protectionProblemsOf(node, destination, situation),
  ];
  const isPatient = !facts.isForecast && now < turn.rollout.since + pool.health.unhealthyAfterMs;
  if (problems.length > 0) return isPatient ? waitFor(node, problems.join('; ')) : blockedBy(problems);
  const urgent = urgentWork(services, situation);
  if (urgent !== null) return waitFor(node, urgent);
  return steps.length > 0
    ? { ...waitFor(node, 'its services are not pinned to it yet'), steps }
    : proceed(source, situation);
}

/**
 * Pins the services that will move. The new node is emptier, so Docker would restart an unpinned one there, on an empty
 * volume. It replaces no task for a constraint that the task's node meets.
 */
const pinSteps = (node: Node, services: readonly ServiceView[]): readonly Step[] =>
  services
    .filter((service) => hasProtectedData(service) && pinnedNodeFromConstraints(service) === null)
    .map(({ id, name, version }) => ({
      kind: 'place-service',
      service: id,
      name,
      version,
      to: { home: hostnameOf(node) },
      why: 'it must stay with its data until that moves to a new node',
    }));

/** Self-healing sees no fault in a node that the swarm lists as ready, so nothing else would end the wait for its engine. */
const silentDestinationHold = (source: Node, { machine }: Node): Hold => ({
  reason: 'ReplacementHeld',
  what: `replace ${source.machine.id}`,
  why: `its data cannot move to the new node: ${describeUnreachableEngine(machine)}`,
  ...clearedBy(`restore skep's access to the engine of ${machine.id}, for example by rebooting that machine`),
});

/** Launches and admits the destination, and then starts the move of the next group. */
function proceed({ node, snapshot: { pool }, destination }: Source, situation: LiveSituation): Decision {
  const isSilent = destination?.stage === 'silent' && destination.member?.state === 'ready';
  if (isSilent && situation.now - destination.machine.createdAt >= pool.health.startupTimeoutMs)
    return { holds: [silentDestinationHold(node, destination)], surgePool: pool.name };
  if (!destination?.member || !(isAvailable(destination) || destination.stage === 'aside'))
    return { ...waitFor(node, 'its new node is not ready'), surgePool: pool.name };
  if (isDiscarded(destination.member.labels))
    return blockedBy([`${hostnameOf(destination)} has the label ${LABEL.data}=discard`]);
  const { isForecast } = situation.facts;
  const to = destination.member.hostname;
  // A forecast does not know the resources of a new machine.
  const {
    groups: [group],
    obstacles,
  } = judgeNode(node, situation, isForecast ? undefined : destination.member);
  if (!group || obstacles.length > 0) return blockedBy(obstacles);
  if (isForecast)
    return {
      steps: forecastSteps({ ...group, to }, pool, situation),
      attempt: { volumes: group.sources, from: group.from, to },
    };
  const job = runningJob(group, situation.swarm);
  if (job !== null)
    return situation.now - destination.machine.createdAt < MAX_JOB_WAIT_MS
      ? waitFor(node, `a job is using a volume of ${group.service}`)
      : blockedBy([job]);
  return {
    waits: [dataWait(`${group.service} moves to ${to} after the backups and requests that are due`)],
    order: {
      kind: 'start',
      service: group.service,
      to,
      limitMs: pool.rollout.maxDowntimeMs,
      since: destination.machine.createdAt,
    },
  };
}
