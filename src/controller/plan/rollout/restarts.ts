import { REMEDIATION_COMMANDS, SKEP } from '../../../model/commands.ts';
import type { Hold } from '../../../model/hold.ts';
import { MANAGERS } from '../../../model/ids.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { Wait } from '../../../model/plan.ts';
import { isRebootFutile, type Restart } from '../../../model/restart.ts';
import type { Step } from '../../../model/step.ts';
import { type Drain, planDrain } from '../drains/drain.ts';
import { servicesDownDuringDrain } from '../drains/task-counts.ts';
import { isRestarting, waitFor } from '../healing/symptoms.ts';
import { type Leaver, manualAvailabilityHold } from '../leavers.ts';
import { intentOf, isAvailable, isLeaving, type Node } from '../nodes.ts';
import type { LiveSituation, Situation } from '../situation.ts';
import { type Gate, isAborted } from './pace.ts';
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
  readonly now: PoolSnapshot;
  readonly why: string;
  readonly isAsked: boolean;
  /** The server's reason for needing a reboot. Undefined if there is none or it is unknown. */
  readonly needed?: string;
}

/** The reboot state before planning. */
export interface RestartsSnapshot {
  /** The reboot in progress, or null. */
  readonly open: Restart | null;
  readonly wanted: readonly PendingRestart[];
}

export function observeRestarts(at: Situation, pools: readonly PoolSnapshot[]): RestartsSnapshot {
  const isOfManagers = ({ pool }: PoolSnapshot): boolean => pool.name === MANAGERS;
  const workersFirst = [...pools.filter((now) => !isOfManagers(now)), ...pools.filter(isOfManagers)];
  return {
    open: at.record.restarts?.find(({ state }) => state !== 'over') ?? null,
    wanted: workersFirst.flatMap((now) => now.here.flatMap((node) => pendingRestartOf(node, now, at) ?? [])),
  };
}

function pendingRestartOf(node: Node, pool: PoolSnapshot, { desired, record, now }: Situation): PendingRestart | null {
  const { id, signs = [] } = node.machine;
  const last = record.restarts?.find(({ machine }) => machine === id);
  const asked = record.intents.findLast(({ kind, machines }) => kind === 'reboot' && machines?.includes(id));
  const isAwaited = asked && (asked.until === null || now < asked.until) && (last?.at ?? 0) < asked.at;
  const needed = signs.find(({ sign }) => sign === 'RebootNeeded');
  const wanted = { node, now: pool, ...(needed && { needed: needed.what }) };
  if (isAwaited) return { ...wanted, why: `${asked.by} requested a reboot`, isAsked: true };
  if (desired.spec.spec.care?.reboot !== 'WhenNeeded' || !needed || isRebootFutile(needed, last)) return null;
  if (last && now - last.at < MIN_AUTO_REBOOT_INTERVAL_MS) return null;
  return { ...wanted, why: `a reboot is required${needed.what ? ` for ${needed.what}` : ''}`, isAsked: false };
}

export interface Restarts {
  /** The node being rebooted. It remains in its pool. */
  readonly leavers: readonly Leaver[];
  readonly holds: readonly Hold[];
  readonly waits: readonly Wait[];
  /** The reboot state to persist. Unchanged if omitted. */
  readonly notes?: readonly Restart[];
}

const NONE: Restarts = { leavers: [], holds: [], waits: [] };

/**
 * @param isUpgrading an engine upgrade is in progress or next. A node that is already drained for it reboots in the
 *   same drain
 * @param gate whether the next node of a pool may start
 */
export function planRestarts(
  at: LiveSituation,
  pools: readonly PoolSnapshot[],
  { open, wanted }: RestartsSnapshot,
  isUpgrading: boolean,
  gate: (pool: PoolSnapshot, isAsked: boolean) => Gate,
): Restarts {
  if (open) return advanceRestart(at, pools, open);
  if (wanted.length === 0 || !at.mayShrink) return NONE;
  const inHand = wanted.find(({ node }) => node.member && intentOf(node.member) === 'replace' && !isStale(node));
  if (inHand && !isAborted(at.record) && restartHold(inHand, at) === null) return begin(at, inHand, true);
  if (isUpgrading) return NONE;
  const judged = wanted
    .filter(({ node, isAsked }) => isAvailable(node) || (isAsked && node.stage === 'aside'))
    .map((one) => ({ one, hold: restartHold(one, at) }));
  const holds = judged.flatMap(({ hold }) => hold ?? []);
  const free = judged.flatMap(({ one, hold }) => (hold === null ? [one] : []));
  const spared = free.filter(({ node, now }) => fitsDisruptionBudget(now, node));
  const next = spared.find(({ node }) => node.member?.manager?.leader !== true) ?? spared[0] ?? free[0];
  if (!next) return { ...NONE, holds };
  const not = restartBlocker(at, next, gate);
  return not ? { ...NONE, holds: [...holds, ...not.holds], waits: not.waits } : { ...begin(at, next, false), holds };
}

/** Why this node may not be drained now, or null if it may. */
function restartBlocker(
  at: LiveSituation,
  { node, now, isAsked }: PendingRestart,
  gate: (pool: PoolSnapshot, isAsked: boolean) => Gate,
): Pick<Restarts, 'holds' | 'waits'> | null {
  const what = `restart ${node.machine.id}`;
  const may = gate(now, isAsked);
  if (!may.open) return { holds: may.hold ? [{ ...may.hold, what }] : [], waits: may.wait ? [may.wait] : [] };
  if (!fitsDisruptionBudget(now, node)) return budgetExhausted(now, what);
  const wait = node.member?.manager ? quorumWait(at) : null;
  return wait && { holds: [], waits: [wait] };
}

/**
 * @param isDrained the node is already drained and stays so. Otherwise the drain starts once the reboot is persisted
 */
function begin(at: LiveSituation, { node, isAsked, needed, ...wanted }: PendingRestart, isDrained: boolean): Restarts {
  const { id } = node.machine;
  const away = node.member && !isDrained ? servicesDownDuringDrain(node.member, at.swarm) : [];
  const why =
    away.length > 0 ? `${wanted.why}; until it is back, these services are down: ${away.join(', ')}` : wanted.why;
  const note: Restart = {
    machine: id,
    why,
    state: 'drains',
    at: at.now,
    ...(isAsked && { isAsked }),
    ...(needed !== undefined && { needed }),
  };
  const leavers = isDrained ? [leaverOf(node, note)] : [];
  return {
    ...NONE,
    leavers,
    waits: [{ what: `${id} restarts next: ${why}`, recheckMs: REQUEUE_MS }],
    notes: noted(at, note),
  };
}

const noted = ({ record, infrastructure }: Situation, note: Restart): readonly Restart[] => {
  const there = new Set<string>(infrastructure.machines.map(({ id }) => id));
  const others = (record.restarts ?? []).filter(({ machine }) => machine !== note.machine && there.has(machine));
  return [...others, note];
};

const without = ({ record }: Situation, note: Restart): readonly Restart[] =>
  (record.restarts ?? []).filter((other) => other !== note);

function restartHold({ node, isAsked }: PendingRestart, at: LiveSituation): Hold | null {
  const { machine, member } = node;
  const what = `restart ${machine.id}`;
  const barred = machine.signs?.find(({ sign, atConsole }) => sign === 'RebootBarred' && !(atConsole && isAsked));
  if (barred) {
    const release = barred.atConsole
      ? `with an operator at the server's console, run: ${SKEP.reboot(at.record.cluster, machine.id)}`
      : 'fix the problem on the server; skep checks again within 15 minutes';
    return { reason: 'ReplacementHeld', what, why: `the server might not come back up: ${barred.what}`, release };
  }
  if (member?.manager && at.swarm.security?.autolock) {
    const why = 'autolock is enabled, so the manager would wait for the swarm unlock key';
    return { reason: 'ReplacementHeld', what, why, release: REMEDIATION_COMMANDS.endAutolock() };
  }
  return manualAvailabilityHold(node, what)[0] ?? maintenanceHold(node, at, { what, maySpare: true });
}

const leaverOf = (node: Node, restart: Restart): Leaver => ({
  node,
  why: restart.why,
  intent: 'replace',
  isUpgraded: true,
  restart,
});

function advanceRestart(at: LiveSituation, pools: readonly PoolSnapshot[], open: Restart): Restarts {
  const pool = pools.find(({ here }) => here.some(({ machine }) => machine.id === open.machine));
  const node = pool?.here.find(({ machine }) => machine.id === open.machine);
  const { record, desired, now } = at;
  const over: Restarts = { ...NONE, notes: noted(at, { ...open, state: 'over', at: now }) };
  if (open.state === 'drains' || (node && isRefused(node, open))) {
    const isWanted = open.isAsked || desired.spec.spec.care?.reboot === 'WhenNeeded';
    // The controller that persisted the reboot may have died before the drain, and the pool may have changed since.
    const isSpared = pool !== undefined && node !== undefined && (isLeaving(node) || fitsDisruptionBudget(pool, node));
    if (!node?.member || !isSpared || !isWanted || !at.mayShrink || isAborted(record))
      return { ...NONE, notes: without(at, open) };
  } else if (isRestartAbandoned(node, open, at)) return over;
  else if (!node) return { ...NONE, holds: [lostHold(at, open)] };
  else if (isBack(node, open) || isDrainMarkGone(node)) return over;
  // An operator reactivated the node before the reboot command was sent.
  else if (node.member?.availability !== 'drain' && !hasRestarted(node, open))
    return { ...NONE, notes: without(at, open) };
  const isDrained =
    open.state === 'drains' &&
    drainOf(at, node, open).kind === 'over' &&
    (!node.member?.manager || quorumWait(at) === null);
  const notes = isDrained ? { notes: noted(at, { ...open, state: 'restarts', at: now }) } : {};
  return { ...NONE, leavers: [leaverOf(node, open)], ...notes };
}

/** The server was drained, but a check found that it might not boot, so it has not rebooted. */
const isRefused = ({ machine: { restart } }: Node, { at }: Restart): boolean =>
  restart?.at === at && restart.is === 'asked' && restart.failed !== undefined;

/**
 * The engine responds but the node no longer has skep's drain, because it was reinstalled or its labels were removed.
 */
const isDrainMarkGone = (node: Node): boolean =>
  node.machine.engine !== null && (node.member ? !isLeaving(node) : node.machine.engine.swarm === 'inactive');

/** An unreachable engine counts as rebooted, because it may have been. */
const hasRestarted = ({ machine: { engine, restart } }: Node, { at }: Restart): boolean =>
  engine === null || (restart?.at === at && restart.is !== 'asked');

/** Whether an operator asked to continue without a server that is overdue. */
function isRestartAbandoned(node: Node | undefined, open: Restart, { nodes, desired, record }: Situation): boolean {
  const isAway = node === undefined || node.machine.engine === null;
  // Healing may have removed the node from its pool.
  const pool = nodes.find(({ machine }) => machine.id === open.machine)?.pool ?? desired.pools[0];
  const dueAt = open.at + pool.health.startupTimeoutMs;
  return isAway && record.intents.some(({ kind, at }) => kind === 'retry' && at > dueAt);
}

function drainOf({ swarm, facts, now }: LiveSituation, { machine, member, pool }: Node, { why }: Restart): Drain {
  if (!member || !pool) return { kind: 'over' };
  const manner = { comesBack: true, maySpare: true, intent: 'replace' } as const;
  return planDrain({ machine, member, swarm, pool, now, term: facts.term, why, ...manner });
}

/** The engine can start containers again and the swarm lists the node as healthy. */
const isBack = ({ machine, member }: Node, { at }: Restart): boolean =>
  machine.restart?.at === at &&
  machine.restart.is === 'over' &&
  member?.state === 'ready' &&
  (member.manager === null || member.manager.reachability === 'reachable');

/** The next steps, holds and waits for the server being rebooted. */
export function planRestart(at: LiveSituation, node: Node, restart: Restart): readonly (Step | Hold | Wait)[] {
  const { machine, member } = node;
  const { id } = machine;
  if (restart.state === 'drains') {
    const drain = drainOf(at, node, restart);
    if (drain.kind === 'begin') return [drain.step];
    if (drain.kind === 'held') return [{ ...drain.hold, what: `restart ${id}` }];
    if (drain.kind === 'running') return [drain.wait];
    return [(member?.manager ? quorumWait(at) : null) ?? { what: `${id} restarts next`, recheckMs: REQUEUE_MS }];
  }
  const said = machine.restart?.at === restart.at ? machine.restart : null;
  const lasted = at.now - restart.at;
  const step: Step = { kind: 'restart-machine', machine: id, at: restart.at, why: restart.why };
  const waits = waitFor(restart);
  if (said?.failed !== undefined) return [step, failedHold(at, restart, said.failed, said.is === 'back')];
  if (said?.is === 'back') return [step];
  if (said?.is === 'over') return [waits];
  if (machine.engine === null) return isRestarting(node, at) ? [waits] : [lostHold(at, restart)];
  if (said?.is === 'asked' && lasted < REBOOT_RETRY_MS) return [waits];
  // Another manager may have failed since the drain ended.
  return [(member?.manager ? quorumWait(at) : null) ?? step];
}

const failedHold = ({ record }: Situation, { machine }: Restart, why: string, isBegun: boolean): Hold => ({
  reason: 'CanaryFailed',
  what: `restart ${machine}`,
  why,
  release: `fix the problem on ${machine}: skep retries every 30 seconds${isBegun ? '' : `; or cancel the reboot: ${SKEP.abort(record.cluster)}`}`,
});

const lostHold = ({ record }: Situation, { machine, at }: Restart): Hold => ({
  reason: 'CanaryFailed',
  what: 'restart other servers',
  why: `${machine} was rebooted at ${formatUtcTime(at)} and is unreachable`,
  release: `check the server's console; wait until it is back, or continue without it: ${SKEP.retry(record.cluster)}`,
});
