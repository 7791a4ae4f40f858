import { REMEDIATION_COMMANDS, SKEP } from '../../../model/commands.ts';
import { clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { MANAGERS } from '../../../model/ids.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { Wait } from '../../../model/plan.ts';
import { isRebootFutile } from '../../../model/restart.ts';
import type { Restart } from '../../../model/restart-record.ts';
import { retriedAt } from '../../../model/retry.ts';
import type { Step } from '../../../model/step.ts';
import { type Drain, planDrain } from '../drains/drain.ts';
import { servicesDownDuringDrain } from '../drains/task-counts.ts';
import { isRestarting, waitFor } from '../healing/symptoms.ts';
import { type LeavingNode, manualAvailabilityHold } from '../leaving-nodes.ts';
import { intentOf, isAvailable, isLeaving, type Node } from '../nodes.ts';
import type { LiveSituation, Situation } from '../situation.ts';
import { isAborted, type RolloutGate } from './pace.ts';
import type { PoolSnapshot } from './pool-snapshots.ts';
import { budgetExhausted, fitsDisruptionBudget, isStale, maintenanceHold, quorumWait } from './upgrade-in-place.ts';

/**
 * Reboots servers, one at a time per cluster. The choice of server and the completion of its drain are both persisted
 * first, so that another controller can continue and no server reboots twice for one reason. Workers go first and the
 * leader last, the reverse of engine upgrades, so that a bad kernel takes down only a worker.
 */

/** Minimum interval between automatic reboots of one server. */
const MIN_AUTO_REBOOT_INTERVAL_MS = 24 * 3_600_000;
/** The reboot command is repeated if the server still responds after this long. Its processes need time to exit. */
const REBOOT_RETRY_MS = 180_000;
const REQUEUE_MS = 50;

interface PendingRestart {
  readonly node: Node;
  /** Its pool. */
  readonly pool: PoolSnapshot;
  readonly reason: string;
  readonly isRequested: boolean;
  /** The server's reason for needing a reboot. Undefined if there is none or it is unknown. */
  readonly needed?: string;
}

/** The reboot state before planning. */
export interface RestartsSnapshot {
  /** The reboot in progress, or null. */
  readonly inProgress: Restart | null;
  readonly pending: readonly PendingRestart[];
}

/** Finds the reboot in progress, and the servers that are due for one, workers first. */
export function observeRestarts(situation: Situation, pools: readonly PoolSnapshot[]): RestartsSnapshot {
  const isManagerPool = ({ pool }: PoolSnapshot): boolean => pool.name === MANAGERS;
  const workersFirst = [...pools.filter((snapshot) => !isManagerPool(snapshot)), ...pools.filter(isManagerPool)];
  return {
    inProgress: situation.record.restarts?.find(({ state }) => state !== 'over') ?? null,
    pending: workersFirst.flatMap((snapshot) =>
      snapshot.poolNodes.flatMap((node) => pendingRestartOf(node, snapshot, situation) ?? []),
    ),
  };
}

/**
 * The reboot that this server is due for, or null. Either an operator has requested it, or the server needs one and the
 * spec allows automatic reboots. An automatic reboot is skipped within a day of the last one, or if the last one did
 * not help.
 */
function pendingRestartOf(node: Node, pool: PoolSnapshot, { desired, record, now }: Situation): PendingRestart | null {
  const { id, signs = [] } = node.machine;
  const lastRestart = record.restarts?.find(({ machine }) => machine === id);
  const request = record.intents.findLast(({ kind, machines }) => kind === 'reboot' && machines?.includes(id));
  const isRequestPending =
    request && (request.until === null || now < request.until) && (lastRestart?.at ?? 0) < request.at;
  const rebootCondition = signs.find(({ sign }) => sign === 'RebootNeeded');
  const candidate = { node, pool, ...(rebootCondition && { needed: rebootCondition.what }) };
  if (isRequestPending) return { ...candidate, reason: `${request.by} requested a reboot`, isRequested: true };
  if (
    desired.spec.spec.care?.reboot !== 'WhenNeeded' ||
    !rebootCondition ||
    isRebootFutile(rebootCondition, lastRestart)
  )
    return null;
  if (lastRestart && now - lastRestart.at < MIN_AUTO_REBOOT_INTERVAL_MS) return null;
  return {
    ...candidate,
    reason: `a reboot is required${rebootCondition.what ? ` for ${rebootCondition.what}` : ''}`,
    isRequested: false,
  };
}

export interface RebootPlan {
  /** The node being rebooted. It remains in its pool. */
  readonly leavingNodes: readonly LeavingNode[];
  readonly holds: readonly Hold[];
  readonly waits: readonly Wait[];
  /** The reboot state to persist. Unchanged if omitted. */
  readonly records?: readonly Restart[];
}

const NO_RESTARTS: RebootPlan = { leavingNodes: [], holds: [], waits: [] };

/**
 * Advances the reboot in progress, or else chooses the next server to reboot, or reports the holds and waits that
 * prevent it.
 * @param isUpgrading an engine upgrade is in progress or next. A node that is already drained for it reboots in the
 *   same drain
 * @param gate whether the next node of a pool may start
 */
export function planRestarts(
  situation: LiveSituation,
  pools: readonly PoolSnapshot[],
  { inProgress, pending }: RestartsSnapshot,
  isUpgrading: boolean,
  gate: (pool: PoolSnapshot, isRequested: boolean) => RolloutGate,
): RebootPlan {
  if (inProgress) return advanceRestart(situation, pools, inProgress);
  if (pending.length === 0 || !situation.mayShrink) return NO_RESTARTS;
  const alreadyDrained = pending.find(
    ({ node }) => node.member && intentOf(node.member) === 'replace' && !isStale(node),
  );
  if (alreadyDrained && !isAborted(situation.record) && restartHold(alreadyDrained, situation) === null)
    return startRestart(situation, alreadyDrained, true);
  if (isUpgrading) return NO_RESTARTS;
  const evaluated = pending
    .filter(({ node, isRequested }) => isAvailable(node) || (isRequested && node.stage === 'aside'))
    .map((candidate) => ({ one: candidate, hold: restartHold(candidate, situation) }));
  const holds = evaluated.flatMap(({ hold }) => hold ?? []);
  const unblocked = evaluated.flatMap(({ one: candidate, hold }) => (hold === null ? [candidate] : []));
  const withinBudget = unblocked.filter(({ node, pool: snapshot }) => fitsDisruptionBudget(snapshot, node));
  const next =
    withinBudget.find(({ node }) => node.member?.manager?.leader !== true) ?? withinBudget[0] ?? unblocked[0];
  if (!next) return { ...NO_RESTARTS, holds };
  const blocker = restartBlocker(situation, next, gate);
  return blocker
    ? { ...NO_RESTARTS, holds: [...holds, ...blocker.holds], waits: blocker.waits }
    : { ...startRestart(situation, next, false), holds };
}

/**
 * The holds and waits that postpone this server's reboot: the rollout's gate is closed, too many nodes of its pool are
 * unavailable, or stopping a manager would risk the quorum. Null if its drain may start now.
 */
function restartBlocker(
  situation: LiveSituation,
  { node, pool: snapshot, isRequested }: PendingRestart,
  gate: (pool: PoolSnapshot, isRequested: boolean) => RolloutGate,
): Pick<RebootPlan, 'holds' | 'waits'> | null {
  const action = `restart ${node.machine.id}`;
  const gateState = gate(snapshot, isRequested);
  if (!gateState.open)
    return {
      holds: gateState.hold ? [{ ...gateState.hold, what: action }] : [],
      waits: gateState.wait ? [gateState.wait] : [],
    };
  if (!fitsDisruptionBudget(snapshot, node)) return budgetExhausted(situation.record.cluster, snapshot, action);
  const wait = node.member?.manager ? quorumWait(situation) : null;
  return wait && { holds: [], waits: [wait] };
}

/**
 * The plan that persists a new reboot, in the state `drains`.
 * @param isDrained the node is already drained and stays so. Otherwise the drain starts once the reboot is persisted
 */
function startRestart(
  situation: LiveSituation,
  { node, isRequested, needed, ...candidate }: PendingRestart,
  isDrained: boolean,
): RebootPlan {
  const { id } = node.machine;
  const downServices = node.member && !isDrained ? servicesDownDuringDrain(node.member, situation.swarm) : [];
  const reason =
    downServices.length > 0
      ? `${candidate.reason}; until it is back, these services are down: ${downServices.join(', ')}`
      : candidate.reason;
  const restart: Restart = {
    machine: id,
    why: reason,
    state: 'drains',
    at: situation.now,
    ...(isRequested && { isAsked: isRequested }),
    ...(needed !== undefined && { needed }),
  };
  const leavingNodes = isDrained ? [removalFor(node, restart)] : [];
  return {
    ...NO_RESTARTS,
    leavingNodes,
    waits: [{ what: `${id} restarts next: ${reason}`, recheckMs: REQUEUE_MS }],
    records: restartsWith(situation, restart),
  };
}

/**
 * The record's reboots with this one in place of its server's previous entry. Drops entries of machines that are gone.
 */
const restartsWith = ({ record, infrastructure }: Situation, restart: Restart): readonly Restart[] => {
  const machineIds = new Set<string>(infrastructure.machines.map(({ id }) => id));
  const others = (record.restarts ?? []).filter(
    ({ machine }) => machine !== restart.machine && machineIds.has(machine),
  );
  return [...others, restart];
};

const restartsWithout = ({ record }: Situation, restart: Restart): readonly Restart[] =>
  (record.restarts ?? []).filter((other) => other !== restart);

/** The hold that prevents rebooting this server, or null: it might not boot or unlock again, or may not be drained. */
function restartHold({ node, isRequested }: PendingRestart, situation: LiveSituation): Hold | null {
  const { machine, member } = node;
  const action = `restart ${machine.id}`;
  const blockingCondition = machine.signs?.find(
    ({ sign, atConsole }) => sign === 'RebootBarred' && !(atConsole && isRequested),
  );
  if (blockingCondition) {
    const remediation = blockingCondition.atConsole
      ? commandStep(
          "with an operator at the server's console, run: ",
          SKEP.reboot(situation.record.cluster, machine.id),
        )
      : 'fix the problem on the server; skep checks again within 15 minutes';
    return {
      reason: 'ReplacementHeld',
      what: action,
      why: `the server might not come back up: ${blockingCondition.what}`,
      ...clearedBy(remediation),
    };
  }
  if (member?.manager && situation.swarm.security?.autolock) {
    const reason = 'autolock is enabled, so the manager would wait for the swarm unlock key';
    return {
      reason: 'ReplacementHeld',
      what: action,
      why: reason,
      ...clearedBy(commandStep('', REMEDIATION_COMMANDS.disableAutolock(situation.record.cluster))),
    };
  }
  return (
    manualAvailabilityHold(situation.record.cluster, node, action)[0] ??
    maintenanceHold(node, situation, { what: action, maySpare: true })
  );
}

/** Marks the node as leaving for a reboot, so that it is drained but stays in its pool. */
const removalFor = (node: Node, restart: Restart): LeavingNode => ({
  node,
  why: restart.why,
  intent: 'replace',
  isUpgraded: true,
  restart,
});

/**
 * Moves the persisted reboot through its states: `drains` until the node is drained, `restarts` until the server is
 * back or an operator continues without it, and then `over`. A reboot that has not happened yet is dropped from the
 * record if it is no longer wanted or allowed.
 */
function advanceRestart(situation: LiveSituation, pools: readonly PoolSnapshot[], restart: Restart): RebootPlan {
  const pool = pools.find(({ poolNodes }) => poolNodes.some(({ machine }) => machine.id === restart.machine));
  const node = pool?.poolNodes.find(({ machine }) => machine.id === restart.machine);
  const { record, desired, now } = situation;
  const finished: RebootPlan = {
    ...NO_RESTARTS,
    records: restartsWith(situation, { ...restart, state: 'over', at: now }),
  };
  if (restart.state === 'drains' || (node && isRebootRefused(node, restart))) {
    const isStillRequired = restart.isAsked || desired.spec.spec.care?.reboot === 'WhenNeeded';
    // The controller that persisted the reboot may have died before the drain, and the pool may have changed since.
    const isWithinBudget =
      pool !== undefined && node !== undefined && (isLeaving(node) || fitsDisruptionBudget(pool, node));
    if (!node?.member || !isWithinBudget || !isStillRequired || !situation.mayShrink || isAborted(record))
      return { ...NO_RESTARTS, records: restartsWithout(situation, restart) };
  } else if (isRestartAbandoned(node, restart, situation) || hasReturnedToLeave(restart, situation)) return finished;
  else if (!node) return { ...NO_RESTARTS, holds: [unreachableAfterRebootHold(situation, restart)] };
  else if (isBackOnline(node, restart) || isDrainMarkGone(node)) return finished;
  // An operator reactivated the node before the reboot command was sent.
  else if (node.member?.availability !== 'drain' && !hasRestarted(node, restart))
    return { ...NO_RESTARTS, records: restartsWithout(situation, restart) };
  const isDrained =
    restart.state === 'drains' &&
    drainOf(situation, node, restart).kind === 'over' &&
    (!node.member?.manager || quorumWait(situation) === null);
  const records = isDrained ? { records: restartsWith(situation, { ...restart, state: 'restarts', at: now }) } : {};
  return { ...NO_RESTARTS, leavingNodes: [removalFor(node, restart)], ...records };
}

/** Whether the server has booted, but its entry was removed meanwhile. It is then in no pool, and only awaits its removal. */
const hasReturnedToLeave = (restart: Restart, { nodes }: Situation): boolean =>
  nodes.some((node) => {
    const { id, leaving, engine } = node.machine;
    return id === restart.machine && leaving?.cause === 'undeclared' && engine !== null && hasRestarted(node, restart);
  });

/** Whether the drained server did not reboot, because a check found that it might not boot again. */
const isRebootRefused = ({ machine: { restart } }: Node, { at: requestedAt }: Restart): boolean =>
  restart?.at === requestedAt && restart.is === 'asked' && restart.failed !== undefined;

/**
 * Whether the engine responds but the node lacks the label with which skep marks its drain, because it was reinstalled
 * or its labels were removed. skep then treats the reboot as finished.
 */
const isDrainMarkGone = (node: Node): boolean =>
  node.machine.engine !== null && (node.member ? !isLeaving(node) : node.machine.engine.swarm === 'inactive');

/**
 * Whether the server reports that it has booted since this reboot was requested. An unreachable engine counts as
 * rebooted, because it may have been.
 */
const hasRestarted = ({ machine: { engine, restart } }: Node, { at: requestedAt }: Restart): boolean =>
  engine === null || (restart?.at === requestedAt && restart.is !== 'asked');

/**
 * Whether an operator has run `skep retry` to continue without a rebooted server that is still down after its startup
 * timeout.
 */
function isRestartAbandoned(node: Node | undefined, restart: Restart, { nodes, desired, record }: Situation): boolean {
  const isDown = node === undefined || node.machine.engine === null;
  // Healing may have removed the node from its pool.
  const pool = nodes.find(({ machine }) => machine.id === restart.machine)?.pool ?? desired.pools[0];
  const dueAt = restart.at + pool.health.startupTimeoutMs;
  return isDown && retriedAt(record.intents, 'reboot') > dueAt;
}

/** The state of the drain before a reboot. A server outside the swarm or a declared pool has nothing to drain. */
function drainOf(
  { record, swarm, facts, now }: LiveSituation,
  { machine, member, pool }: Node,
  { why }: Restart,
): Drain {
  if (!member || !pool) return { kind: 'over' };
  const drainOptions = { comesBack: true, maySpare: true, intent: 'replace' } as const;
  return planDrain(record.cluster, { machine, member, swarm, pool, now, term: facts.term, why, ...drainOptions });
}

/**
 * Whether the server has returned from this reboot: its engine can start containers again, and the swarm lists the node
 * as healthy.
 */
const isBackOnline = ({ machine, member }: Node, { at: requestedAt }: Restart): boolean =>
  machine.restart?.at === requestedAt &&
  machine.restart.is === 'over' &&
  member?.state === 'ready' &&
  (member.manager === null || member.manager.reachability === 'reachable');

/**
 * The next steps, holds and waits for the server being rebooted: first its drain, then the reboot. The server reports
 * `asked` (not rebooted yet), `back` (booted, engine not tested) or `over` (engine tested). The `restart-machine` step
 * reboots it only once per `restart.at`. Repeated after the boot, the step tests the engine instead.
 */
export function planRestart(situation: LiveSituation, node: Node, restart: Restart): readonly (Step | Hold | Wait)[] {
  const { machine, member } = node;
  const { id } = machine;
  if (restart.state === 'drains') {
    const drain = drainOf(situation, node, restart);
    if (drain.kind === 'begin') return [drain.step];
    if (drain.kind === 'held') return [{ ...drain.hold, what: `restart ${id}` }];
    if (drain.kind === 'running') return [drain.wait];
    return [(member?.manager ? quorumWait(situation) : null) ?? { what: `${id} restarts next`, recheckMs: REQUEUE_MS }];
  }
  const reported = machine.restart?.at === restart.at ? machine.restart : null;
  const elapsedMs = situation.now - restart.at;
  const step: Step = { kind: 'restart-machine', machine: id, at: restart.at, why: restart.why };
  const wait = waitFor(restart);
  if (reported?.failed !== undefined)
    return [step, failedHold(situation, restart, reported.failed, reported.is === 'back')];
  if (reported?.is === 'back') return [step];
  if (reported?.is === 'over') return [wait];
  if (machine.engine === null)
    return isRestarting(node, situation) ? [wait] : [unreachableAfterRebootHold(situation, restart)];
  if (reported?.is === 'asked' && elapsedMs < REBOOT_RETRY_MS) return [wait];
  // Another manager may have failed since the drain ended.
  return [(member?.manager ? quorumWait(situation) : null) ?? step];
}

const failedHold = ({ record }: Situation, { machine }: Restart, reason: string, hasStarted: boolean): Hold => ({
  reason: 'CanaryFailed',
  what: `restart ${machine}`,
  why: reason,
  ...clearedBy(
    `fix the problem on ${machine}: skep retries every 30 seconds`,
    !hasStarted && commandStep('or cancel the reboot: ', SKEP.abort(record.cluster)),
  ),
});

/** The hold outlasts the server's replacement, because the cause, such as a new kernel, may affect the other servers too. */
function unreachableAfterRebootHold({ record, desired }: Situation, { machine, at: requestedAt }: Restart): Hold {
  const retry = SKEP.retry(record.cluster, 'reboot');
  const isUndeclared = desired.spec.spec.hosts?.machines.every(({ name }) => name !== machine);
  return {
    reason: 'CanaryFailed',
    what: 'restart other servers',
    why: `${machine} was rebooted at ${formatUtcTime(requestedAt)} and is unreachable`,
    ...(isUndeclared
      ? clearedBy(commandStep('its entry was removed, so if the other servers can boot, continue: ', retry))
      : clearedBy("check the server's console", commandStep('wait until it is back, or continue without it: ', retry))),
  };
}
