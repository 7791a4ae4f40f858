import type { Hold } from '../../../model/hold.ts';
import { MANAGERS } from '../../../model/ids.ts';
import type { Wait } from '../../../model/plan.ts';
import type { Rollout } from '../../../model/record.ts';
import type { Restart } from '../../../model/restart.ts';
import type { CheckedNode } from '../healing/circuit-breaker.ts';
import { type Leaver, manualAvailabilityHold, type Retiring } from '../leavers.ts';
import { isAdmitted, type Node } from '../nodes.ts';
import type { LiveSituation, Part, Situation } from '../situation.ts';
import { planHoldBack } from './hold-back.ts';
import { isCanaryNewest, isReplacementInProgress, sparesIn } from './in-progress.ts';
import { planManagersTurn } from './managers-turn.ts';
import {
  type Gate,
  gateOf,
  isAborted,
  nextRollout,
  outsideWindow,
  type RolloutHealth,
  rolloutHealthOf,
} from './pace.ts';
import { type PoolSnapshot, poolSnapshotsOf } from './pool-snapshots.ts';
import { observeRestarts, planRestarts } from './restarts.ts';
import { isReturning } from './returning.ts';
import { isStale, NO_UPGRADES, planInPlaceUpgrades } from './upgrade-in-place.ts';
import { planWorkers, type WorkerRolloutLimits } from './workers-turn.ts';

/** The next pool to roll out, and how many of its replacements may start together. */
export interface NextPool {
  readonly now: PoolSnapshot;
  readonly most: number;
  /** True if the pool has no node with the current spec yet. */
  readonly isCanary: boolean;
}

/**
 * Chooses the next pool: one worker as a canary, then the managers, then the worker pools in spec order. Null if no
 * replacement can start.
 */
export function nextPoolOf(pools: readonly PoolSnapshot[]): NextPool | null {
  const ready = pools.filter((p) => p.replaceable.length > 0);
  const managers = ready.find((p) => p.pool.name === MANAGERS);
  const workers = ready.filter((p) => p !== managers);
  const canary = workers.find((p) => p.pool.rollout.canary);
  const hasLived = pools.some((p) => p.pool.name !== MANAGERS && p.outdated.size > 0 && p.hasGood);
  if (canary && !canary.hasGood && !hasLived) return { now: canary, most: 1, isCanary: true };
  if (managers) return { now: managers, most: 1, isCanary: workers.length === 0 && !managers.hasGood };
  const next = workers[0];
  if (!next) return null;
  const isCanary = next.pool.rollout.canary && !next.hasGood;
  return { now: next, most: isCanary ? 1 : Number.POSITIVE_INFINITY, isCanary };
}

/** The surplus and outdated nodes to remove, and the surge machines that replace them. */
export interface Turnover extends Part, Retiring {
  readonly leavers: readonly Leaver[];
  readonly surge: ReadonlyMap<string, number>;
  /** Spare machines, which are admitted when the next replacement may start. */
  readonly waiting: ReadonlySet<Node>;
  readonly rollout: Rollout | null;
  /** The reboot state to persist. Unchanged if omitted. */
  readonly restarts?: readonly Restart[];
}

/**
 * @param nodes excluding those that healing removes
 * @param checked all nodes, with their health
 */
export function planTurnover(at: LiveSituation, nodes: readonly Node[], checked: readonly CheckedNode[]): Turnover {
  const { desired, record, now, mayShrink } = at;
  const pools = poolSnapshotsOf(at, nodes);
  const restartsSeen = observeRestarts(at, pools);
  const isRestarting = restartsSeen.open !== null || restartsSeen.wanted.length > 0;
  const isOutdated =
    isRestarting || pools.some((p) => p.outdated.size > 0 || p.here.some((node) => isStale(node) || isReturning(node)));
  const seen = rolloutHealthOf(pools, at);
  const isAnew = record.specHash !== desired.specHash;
  const rollout = isOutdated ? nextRollout(record.rollout, seen, { isAnew, now }) : null;
  const next = nextPoolOf(pools);
  const gate = next && mayShrink ? gateFor(at, next, pools, seen) : CLOSED;
  const closed = outsideWindow(at, 'remove healthy nodes');
  const turns = pools.map((pool) => turnOf(at, pool, checked, { next, gate, isWindowOpen: closed === null }));
  const undeclared = planUndeclared(nodes, pools, closed === null);
  const keeps = turns.some((t) => t.kept > 0) || undeclared.kept > 0;
  // No engine is stopped while a server is rebooting.
  const upgrades = restartsSeen.open
    ? NO_UPGRADES
    : planInPlaceUpgrades(at, pools, (pool) => {
        const isCanary = pool.here.every(isStale);
        return gateOf(at, { seen, pool: pool.pool, isCanary, isCanaryNewest: false });
      });
  const isUpgrading = upgrades.leavers.length + upgrades.waits.length > 0;
  const restarts = planRestarts(at, pools, restartsSeen, isUpgrading, ({ pool }, isAsked) =>
    gateOf(at, { seen, pool, isCanary: false, isCanaryNewest: false, isAsked }),
  );
  const going = new Set(turns.flatMap((t) => t.leavers.map(({ node }) => node)));
  const leavers = [
    ...turns.flatMap((t) => t.leavers),
    ...undeclared.leavers,
    ...[...restarts.leavers, ...upgrades.leavers].filter(({ node }) => !going.has(node)),
  ];
  const isRolling = mayShrink && isOutdated && !(gate.open === false && gate.hold);
  const steps = planHoldBack(at, nodes, pools, leavers, isRolling);
  return {
    leavers,
    retiring: turns.flatMap((t) => t.retiring),
    retiringHold: pools.some(isFinishing) ? null : closed,
    surge: new Map(turns.map((t) => [t.pool, t.surge])),
    waiting: new Set(turns.flatMap((t) => t.waiting)),
    steps,
    holds: [
      ...pools.flatMap((p) => p.holds),
      ...turns.flatMap((t) => t.holds),
      ...(gate.open || !gate.hold ? [] : [gate.hold]),
      ...(keeps && closed ? [closed] : []),
      ...upgrades.holds,
      ...restarts.holds,
    ],
    waits: [...(gate.open || !gate.wait ? [] : [gate.wait]), ...undeclared.waits, ...upgrades.waits, ...restarts.waits],
    rollout,
    ...(restarts.notes && { restarts: restarts.notes }),
  };
}

/** A new manager has already joined to replace an outdated one, so the replacement completes even outside a window. */
const isFinishing = (now: PoolSnapshot): boolean =>
  now.pool.name === MANAGERS && now.outdated.size > 0 && now.here.length - sparesIn(now).length === now.pool.count + 1;

const CLOSED: Gate = { open: false };
/** In an undeclared pool, every active node counts as serving. */
const isServing = (node: Node): boolean => node.member?.state === 'ready' && node.member.availability === 'active';

function gateFor(
  at: Situation,
  { now, isCanary }: NextPool,
  pools: readonly PoolSnapshot[],
  seen: RolloutHealth,
): Gate {
  return gateOf(at, { seen, pool: now.pool, isCanary, isCanaryNewest: isCanaryNewest(pools) });
}

interface Turn {
  readonly pool: string;
  readonly leavers: readonly Leaver[];
  readonly retiring: readonly Node[];
  readonly surge: number;
  readonly waiting: readonly Node[];
  readonly kept: number;
  readonly holds: readonly Hold[];
}

function turnOf(
  { record, swarm, mayShrink }: LiveSituation,
  now: PoolSnapshot,
  checked: readonly CheckedNode[],
  { next, gate, isWindowOpen }: { next: NextPool | null; gate: Gate; isWindowOpen: boolean },
): Turn {
  const { name } = now.pool;
  const isNext = next?.now === now;
  const mayBegin = isNext && gate.open;
  const mayPrepare = isNext && (gate.open || gate.mayPrepare === true);
  const aborted = isAborted(record) !== null;
  const waiting = mayBegin || isReplacementInProgress(now) ? [] : sparesIn(now);
  if (name === MANAGERS)
    return {
      pool: name,
      waiting,
      kept: 0,
      holds:
        now.replaceable.length > 0
          ? []
          : [...now.outdated].flatMap((n) => manualAvailabilityHold(n, `replace ${n.machine.id}`)),
      ...planManagersTurn(now, swarm, record, { mayPrepare, isAborted: aborted }),
    };
  const may: WorkerRolloutLimits = {
    // A replacement that started within a window is completed: one old node leaves for each new one.
    shrink: isWindowOpen || (record.rollout !== null && now.hasGood && now.outdated.size > 0),
    begin: mayBegin ? next.most : 0,
    prepare: mayPrepare ? next.most : 0,
    clear: mayShrink && !aborted,
    keepSpares: !aborted,
  };
  return { pool: name, waiting, retiring: [], ...planWorkers(now, may, checked) };
}

/**
 * Removes the nodes of undeclared pools once the declared pools are complete, so that renaming a pool never reduces
 * capacity.
 */
function planUndeclared(
  nodes: readonly Node[],
  pools: readonly PoolSnapshot[],
  isWindowOpen: boolean,
): { leavers: readonly Leaver[]; kept: number; waits: readonly Wait[] } {
  const here = nodes.filter((n) => n.pool === null);
  const lacking = pools.find((p) => p.here.filter(isAdmitted).length < p.pool.count);
  const leavers: Leaver[] = [];
  let [kept, waiting] = [0, 0];
  for (const node of here) {
    const why = `pool ${node.machine.pool} is not declared`;
    const serves = isServing(node);
    if (serves && !isWindowOpen) kept += 1;
    else if (serves && lacking) waiting += 1;
    else leavers.push({ node, why, intent: 'remove' });
  }
  const what = `nodes of undeclared pools are removed once ${lacking?.pool.name} has all its nodes`;
  return { leavers, kept, waits: waiting > 0 ? [{ what, recheckMs: 1_000 }] : [] };
}
