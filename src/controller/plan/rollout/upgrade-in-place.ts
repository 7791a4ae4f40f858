import { SKEP } from '../../../model/commands.ts';
import type { Hold } from '../../../model/hold.ts';
import { MANAGERS } from '../../../model/ids.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { Wait } from '../../../model/plan.ts';
import type { Step } from '../../../model/step.ts';
import { isManagerChangeInProgress, majority, raftOf } from '../../../model/swarm/quorum.ts';
import { drainSafetyHold, planDrain } from '../drains/drain.ts';
import { tasksOn } from '../drains/placement.ts';
import { type Leaver, manualAvailabilityHold } from '../leavers.ts';
import { holdLabelOf, isAvailable, isBeingUpgraded, isLeaving, type Node } from '../nodes.ts';
import { type LiveSituation, labelHold, SLOW_RECHECK_MS } from '../situation.ts';
import type { Gate } from './pace.ts';
import type { PoolSnapshot } from './pool-snapshots.ts';

/**
 * Machines that skep cannot recreate are upgraded in place: drain, upgrade, reactivate. Their disks are retained, so an
 * upgrade is held only for data that a rescheduled service would leave behind.
 *
 * Managers go first, as Docker advises, because networks created by a newer worker fail under older managers. The
 * leader is the last manager. Managers are not demoted: only one is down at a time, and only while all others are
 * reachable.
 */

export interface InPlaceUpgrades {
  /** The nodes being upgraded. They remain in their pools. */
  readonly leavers: readonly Leaver[];
  readonly holds: readonly Hold[];
  readonly waits: readonly Wait[];
}

export const NO_UPGRADES: InPlaceUpgrades = { leavers: [], holds: [], waits: [] };

export const isStale = ({ machine, pool }: Node): boolean => machine.stale !== undefined && pool !== null;

/** @param gate whether the next node of a pool may start */
export function planInPlaceUpgrades(
  at: LiveSituation,
  pools: readonly PoolSnapshot[],
  gate: (pool: PoolSnapshot) => Gate,
): InPlaceUpgrades {
  const stale = pools.flatMap(({ here }) => here.filter(isStale));
  if (stale.length === 0 || !at.mayShrink) return NO_UPGRADES;
  // A blocked node whose old engine is still running serves in the meantime, because a node that is not a leaver is
  // reactivated.
  const begun = stale.filter(
    (node) => isBeingUpgraded(node) && (hasUpgradeStarted(node) || !node.machine.stale?.hindrance),
  );
  if (begun.length > 0) return { ...NO_UPGRADES, leavers: begun.map(upgraded) };
  // The spec lists the managers first.
  const next = pools.find(({ here }) => here.some(isStale));
  if (next === undefined) return NO_UPGRADES;
  const hindered = stale.filter(({ machine }) => machine.stale?.hindrance);
  if (hindered.length > 0) return { ...NO_UPGRADES, holds: [preflightHold(at, hindered)] };
  const asked = stale.flatMap(({ machine: { id, stale: is } }) => (is?.awaits ? [`${id} ${is.awaits}`] : []));
  if (asked.length > 0) return { ...NO_UPGRADES, waits: [{ what: asked.join('; '), recheckMs: SLOW_RECHECK_MS }] };
  const open = gate(next);
  if (!open.open) return { ...NO_UPGRADES, holds: open.hold ? [open.hold] : [], waits: open.wait ? [open.wait] : [] };
  const wait = next.pool.name === MANAGERS ? quorumWait(at) : null;
  if (wait) return { ...NO_UPGRADES, waits: [wait] };

  const leads = ({ member }: Node): boolean => member?.manager?.leader === true;
  const order = [...next.here.filter(isStale)].sort((a, b) => Number(leads(a)) - Number(leads(b)));
  const judged = order.map((node) => ({
    node,
    hold: maintenanceHold(node, at, { what: `upgrade ${node.machine.id}` }),
  }));
  const free = judged.flatMap(({ node, hold }) => (hold === null ? [node] : []));
  if (free.length === 0) return { ...NO_UPGRADES, holds: judged.flatMap(({ hold }) => hold ?? []) };
  if (next.pool.name === MANAGERS) return { ...NO_UPGRADES, leavers: free.slice(0, 1).map(upgraded) };
  const spared = workersWithinBudget(next, free);
  return spared.length > 0
    ? { ...NO_UPGRADES, leavers: spared.map(upgraded) }
    : budgetExhausted(next, `upgrade the engines of ${next.pool.name}`);
}

/**
 * The workers that may be down together. At least one is allowed regardless of the spec, because skep cannot surge.
 * Unavailable workers already count as down, so they use no further budget.
 */
function workersWithinBudget({ pool, available }: PoolSnapshot, free: readonly Node[]): readonly Node[] {
  const idle = free.filter((node) => !available.has(node));
  const room = maxUnavailableOf(pool) - (pool.count - available.size);
  return [...idle, ...free.filter((node) => available.has(node)).slice(0, Math.max(0, room))].slice(
    0,
    maxUnavailableOf(pool),
  );
}

/** Whether the pool has enough available nodes without this one. Managers are checked against the quorum instead. */
export const fitsDisruptionBudget = (now: PoolSnapshot, node: Node): boolean =>
  now.pool.name === MANAGERS || workersWithinBudget(now, [node]).length > 0;

const maxUnavailableOf = ({ rollout }: PoolSnapshot['pool']): number => Math.max(1, rollout.maxUnavailable);

export function budgetExhausted({ pool, here, available }: PoolSnapshot, what: string): InPlaceUpgrades {
  const aside = here.flatMap((node) => manualAvailabilityHold(node, what));
  if (aside.length > 0) return { ...NO_UPGRADES, holds: aside };
  const missing = `${pool.count - available.size} of ${pool.count} nodes of ${pool.name} are unavailable`;
  const isComing = here.some((node) => !available.has(node) && node.machine.engine !== null);
  if (isComing)
    return {
      ...NO_UPGRADES,
      waits: [{ what: `${missing}; skep continues once they are available`, recheckMs: SLOW_RECHECK_MS }],
    };
  const why = `${missing}, and rollout.maxUnavailable allows ${maxUnavailableOf(pool)}`;
  const release = 'restore these nodes, raise rollout.maxUnavailable, or lower count';
  return { ...NO_UPGRADES, holds: [{ reason: 'ReplacementHeld', what, why, release }] };
}

/**
 * All machines must pass the preflight check before the first is changed, because a half-upgraded swarm is worse than
 * an old one.
 */
function preflightHold(at: LiveSituation, hindered: readonly Node[]): Hold {
  const times = hindered.flatMap(({ machine }) => machine.stale?.triesAgainAt ?? []);
  const next = nextTry(at, times.length > 0 ? Math.max(...times) : undefined);
  return {
    reason: 'ReplacementHeld',
    what: 'upgrade the engines',
    why: hindered.map(({ machine }) => `${machine.id}: ${machine.stale?.hindrance}`).join('; '),
    release: `fix the problem (skep checks again ${next}), or revert spec.engine.version`,
  };
}

const upgraded = (node: Node): Leaver => ({
  node,
  why: node.machine.stale?.what ?? '',
  intent: 'replace',
  isUpgraded: true,
});

/** A manager's engine is stopped only if the other managers have a quorum without it. A single manager is exempt. */
export function quorumWait({ swarm }: LiveSituation): Wait | null {
  const raft = raftOf(swarm.members);
  const isSafe = raft.n === 1 || raft.reachable - 1 >= majority(raft.n);
  if (isSafe && raft.reachable === raft.n && !isManagerChangeInProgress(raft)) return null;
  return { what: 'skep will not stop a manager until all managers are reachable', recheckMs: SLOW_RECHECK_MS };
}

/** @param how the held action, and whether downtime is accepted for services that fit nowhere else */
export function maintenanceHold(
  node: Node,
  { swarm }: LiveSituation,
  { what, maySpare }: { readonly what: string; readonly maySpare?: true },
): Hold | null {
  const { machine, member, pool } = node;
  if (!member || !pool) return null;
  const kept = holdLabelOf(member);
  if (kept !== null) return labelHold(what, machine.id, kept);
  // A manually drained node has no tasks to lose, and stays drained. A paused node has tasks, and a drain would hide
  // the operator's pause.
  if (member.availability === 'pause') return manualAvailabilityHold(node, what)[0] ?? null;
  if (!isAvailable(node)) return null;
  const objection = drainSafetyHold({
    machine,
    member,
    swarm,
    pool,
    intent: 'replace',
    comesBack: true,
    ...(maySpare && { maySpare }),
  });
  return objection && { ...objection, what };
}

/** The machine stays drained, and no other upgrade starts. */
function failedHold(at: LiveSituation, machine: string, why: string, triesAgainAt?: number): Hold {
  const release = `fix the problem on ${machine}: skep retries ${nextTry(at, triesAgainAt)}`;
  return { reason: 'CanaryFailed', what: `upgrade ${machine}`, why, release };
}

const nextTry = ({ desired: { cluster } }: LiveSituation, triesAgainAt?: number): string =>
  triesAgainAt === undefined
    ? 'every 30 seconds'
    : `at ${formatUtcTime(triesAgainAt)}, or immediately after: ${SKEP.retry(cluster)}`;

/** The next steps, holds and waits for a machine being upgraded. */
export function planInPlaceUpgrade(at: LiveSituation, leaver: Leaver): readonly (Step | Hold | Wait)[] {
  const { machine } = leaver.node;
  const { hindrance = null, failed, triesAgainAt } = machine.stale ?? {};
  if (hindrance !== null) return [failedHold(at, machine.id, hindrance, triesAgainAt)];
  const next = planNext(at, leaver);
  // The hold lasts until an attempt succeeds.
  return hasUpgradeStarted(leaver.node) && failed !== undefined ? [next, failedHold(at, machine.id, failed)] : [next];
}

/** Whether the engine's packages have changed, or the engine is stopped for the upgrade. */
const hasUpgradeStarted = ({ machine }: Node): boolean => machine.engine === null || machine.stale?.isBegun === true;

function planNext(at: LiveSituation, { node, why }: Leaver): Step | Hold | Wait {
  const { machine, member, pool } = node;
  const begun: Step = { kind: 'remake-machine', machine: machine.id, why };
  // The engine was stopped for this upgrade, and only the upgrade restarts it.
  if (machine.engine === null) return begun;
  // Another manager may have failed during the drain.
  const upgrade = (member?.manager ? quorumWait(at) : null) ?? begun;
  if (!member || !pool) return upgrade;
  // The hold label may be set after the drain has started.
  const kept = hasUpgradeStarted(node) ? null : holdLabelOf(member);
  if (kept !== null) return labelHold(`upgrade ${machine.id}`, machine.id, kept);
  const isByHand = member.availability === 'drain' && !isLeaving(node);
  if (isByHand && tasksOn(member.id, at.swarm).every(({ state }) => state !== 'running')) return upgrade;
  const drain = planDrain({
    machine,
    member,
    swarm: at.swarm,
    pool,
    comesBack: true,
    now: at.now,
    term: at.facts.term,
    why,
    intent: 'replace',
  });
  switch (drain.kind) {
    case 'begin':
      return drain.step;
    case 'held':
      return { ...drain.hold, what: `upgrade ${machine.id}` };
    case 'running':
      return drain.wait;
    case 'over':
      return upgrade;
  }
}
