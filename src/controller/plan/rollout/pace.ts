import { SKEP } from '../../../model/commands.ts';
import type { DesiredPool } from '../../../model/desired.ts';
import type { Hold } from '../../../model/hold.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { Wait } from '../../../model/plan.ts';
import { windowAt } from '../../../model/policy/maintenance.ts';
import type { ClusterRecord, Intent, Rollout } from '../../../model/record.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import { isOutage, lastingFaults } from '../network-faults.ts';
import { isJoining, isLeaving } from '../nodes.ts';
import type { LiveSituation, Situation } from '../situation.ts';
import { sparesIn } from './in-progress.ts';
import type { PoolSnapshot } from './pool-snapshots.ts';

/** Operator requests about the current rollout: `skep abort` and `skep rollout --now`. The latest intent wins. */

/** The active abort intent, or null. A later retry or rollout intent cancels it. */
export function isAborted(record: ClusterRecord): Intent | null {
  const intent = lastOf(record, ['abort', 'rollout', 'retry']);
  return intent?.kind === 'abort' ? intent : null;
}

/** Whether an operator asked to skip the maintenance window and the remaining settle time. */
export const isRolloutForced = (record: ClusterRecord): boolean => forcedRolloutIntent(record) !== null;

interface After {
  /** The hash of the effective spec after this reconciliation. */
  readonly specHash: string;
  /** True if the cluster matches the spec. */
  readonly asDeclared: boolean;
}

/**
 * Whether an abort or rollout intent no longer applies: it was superseded or completed, or a spec other than its own
 * was accepted. An intent submitted together with a spec change may be read before that change.
 */
export function isRolloutIntentDone(intent: Intent, record: ClusterRecord, { specHash, asDeclared }: After): boolean {
  if (intent !== isAborted(record) && intent !== forcedRolloutIntent(record)) return true;
  return asDeclared || (specHash !== record.specHash && specHash !== intent.specHash);
}

function forcedRolloutIntent(record: ClusterRecord): Intent | null {
  const intent = lastOf(record, ['abort', 'rollout']);
  return intent?.kind === 'rollout' ? intent : null;
}

const lastOf = ({ intents }: ClusterRecord, kinds: readonly Intent['kind'][]): Intent | null =>
  intents.filter((i) => kinds.includes(i.kind)).at(-1) ?? null;

/**
 * Replicated services that run fewer tasks than declared. Counts only tasks whose actual and desired state is running,
 * on Ready nodes that are not drained. Excludes services that do not always restart, because they are expected to exit.
 */
export function underReplicatedServices(swarm: SwarmView): readonly { readonly id: string; readonly what: string }[] {
  const serving = new Set<string | null>(
    swarm.members.filter((m) => m.state === 'ready' && m.availability !== 'drain').map((m) => m.id),
  );
  const running = new Map<string, number>();
  for (const { serviceId, desired, state, nodeId } of swarm.tasks) {
    if (desired !== 'running' || state !== 'running' || !serving.has(nodeId)) continue;
    running.set(serviceId, (running.get(serviceId) ?? 0) + 1);
  }
  return swarm.services.flatMap(({ id, name, mode, replicas, restart }) => {
    if (mode !== 'replicated' || restart !== 'any') return [];
    const runs = running.get(id) ?? 0;
    return runs < (replicas ?? 0) ? [{ id, what: `service ${name} has ${runs} of ${replicas} tasks running` }] : [];
  });
}

/** The observed health of a rollout. */
export interface RolloutHealth {
  /**
   * Describes a node that is joining or leaving, or null. Spare machines are ignored because they have no effect yet.
   */
  readonly moving: string | null;
  /** Describes a health regression since the rollout started, or null. */
  readonly dip: string | null;
  /** True if health is unknown, because the swarm has a new leader or an observation failed. */
  readonly unsure: boolean;
  readonly weak: readonly string[];
}

export function rolloutHealthOf(
  pools: readonly PoolSnapshot[],
  { swarm, record, infrastructure, now }: Pick<LiveSituation, 'swarm' | 'record' | 'infrastructure' | 'now'>,
): RolloutHealth {
  const all = pools.flatMap((p) => p.here);
  // An unreachable service counts the same as one that is not running.
  const unreached = lastingFaults(infrastructure, now)
    .filter(isOutage)
    .map(({ key, saw }) => ({ id: key, what: saw }));
  const weak = [...underReplicatedServices(swarm), ...unreached];
  const known = new Set(record.rollout?.weak ?? weak.map((s) => s.id));
  const unsure =
    all.some((n) => n.machine.state === 'unknown' || n.member?.state === 'unknown') ||
    swarm.members.some((m) => m.state === 'unknown' && !isJoining(m));
  return {
    moving: pools.map(describeNodeTransition).find((text) => text !== null) ?? null,
    dip: pools.flatMap(unhealthyNodesIn)[0] ?? weak.find((s) => !known.has(s.id))?.what ?? null,
    unsure,
    weak: weak.map((s) => s.id),
  };
}

function describeNodeTransition(now: PoolSnapshot): string | null {
  const { pool } = now;
  const spares = sparesIn(now);
  const here = now.here.filter((n) => !spares.includes(n));
  if (here.length !== pool.count) return `${pool.name}: ${pool.count} declared, ${here.length} present`;
  const mover = here.find((n) => isLeaving(n) || n.member === null || isJoining(n.member));
  if (mover) return `${mover.machine.id} is joining or leaving`;
  const changing = here.find(({ member }) => member && (member.role === 'manager') !== (member.manager !== null));
  return changing ? `${changing.machine.id} is changing its role` : null;
}

/** Unhealthy admitted nodes. A manual drain, pause or hold does not make a node unhealthy. */
function unhealthyNodesIn({ pool, here }: PoolSnapshot): readonly string[] {
  return here.flatMap(({ machine, member }) => {
    if (member === null || isJoining(member) || member.state === 'unknown') return [];
    if (machine.state === 'stopped') return [`${machine.id} is stopped`];
    if (member.state !== 'ready') return [`the swarm reports ${machine.id} as ${member.state}`];
    if (pool.role === 'manager' && member.role === 'manager' && member.manager?.reachability !== 'reachable')
      return [`the other managers cannot reach ${machine.id}`];
    return [];
  });
}

/**
 * Returns the next rollout state, or the same object if nothing changed.
 * @param isAnew the spec changed, so services that were already degraded do not count against the new one
 */
export function nextRollout(
  before: Rollout | null,
  seen: RolloutHealth,
  { isAnew, now }: { readonly isAnew: boolean; readonly now: number },
): Rollout {
  const was: Rollout =
    before !== null && !isAnew
      ? before
      : {
          startedAt: now,
          state: before === null || before.state === 'fresh' ? 'fresh' : 'well',
          since: now,
          weak: seen.weak,
        };
  const calm = was.state === 'fresh' ? 'fresh' : 'well';
  // While members are `unknown`, neither a regression nor a recovery is recorded. No further replacement starts until
  // all are known, so a regression is still detected in time.
  const unsureState = was.state === 'moving' ? calm : was.state;
  const rested = seen.unsure ? unsureState : seen.dip !== null ? 'dipped' : calm;
  const state = seen.moving !== null ? 'moving' : rested;
  return state === was.state ? was : { ...was, state, since: now };
}

/** Whether the rollout may proceed with the next node, and if not, why and until when. */
export type Gate =
  | { readonly open: true }
  /** `mayPrepare` is true if only the settle time remains, so the next replacement machine may already be created. */
  | { readonly open: false; readonly hold?: Hold; readonly wait?: Wait; readonly mayPrepare?: boolean };

const RECHECK_MS = 1_000;
/** A window may be years away, and timers cannot wait longer than 24 days. */
const MAX_RECHECK_MS = 3_600_000;

/** The state of the rollout and of the pool that is next. */
export interface GateInput {
  readonly seen: RolloutHealth;
  readonly pool: DesiredPool;
  /** True if the pool has no node with the current spec yet. */
  readonly isCanary: boolean;
  /** True if the node that is settling is the canary. */
  readonly isCanaryNewest: boolean;
  /** True if an operator requested this node, so it does not wait for a maintenance window. */
  readonly isAsked?: boolean;
}

export function gateOf(at: Situation, next: GateInput): Gate {
  const { record, now } = at;
  // Use the persisted state. Anything newer has not been observed for long enough.
  const { rollout } = record;
  const { seen, pool } = next;
  const aborted = isAborted(record);
  if (aborted) {
    const why = `the rollout was aborted by ${aborted.by}${aborted.reason ? `: ${aborted.reason}` : ''}`;
    const release = `${SKEP.rolloutNow(record.cluster)}, or change the spec`;
    return {
      open: false,
      hold: { reason: 'ReplacementHeld', what: 'replace outdated nodes', why, release, ask: 'rollout', isWished: true },
    };
  }
  if (rollout === null) return waitFor('the rollout is starting');
  if (seen.unsure) return waitFor('the swarm does not list all its nodes yet');
  if (seen.moving !== null) return { open: false };
  if (isRolloutForced(record)) return { open: true };
  if (seen.dip !== null) return regressionGate(at, next, rollout, seen.dip);
  if (rollout.state === 'moving' || rollout.state === 'dipped')
    return waitFor('the cluster is healthy again and must settle');
  const settledAt = rollout.since + pool.rollout.settleMs;
  if (rollout.state === 'well' && now < settledAt) {
    const what = `the next node of ${pool.name} follows at ${formatUtcTime(settledAt)}, if the cluster stays healthy`;
    const isOpenThen = outsideWindow({ ...at, now: settledAt }, '') === null;
    return { ...waitFor(what, settledAt - now), mayPrepare: isOpenThen && !next.isCanaryNewest };
  }
  if (next.isAsked) return { open: true };
  const window = outsideWindow(at, `replace outdated nodes of ${pool.name}`);
  return window ? { open: false, hold: window } : { open: true };
}

/** Returns a hold outside maintenance windows, or null if healthy nodes may be removed now. */
export function outsideWindow({ desired, record, now }: Situation, what: string): Hold | null {
  if (isRolloutForced(record)) return null;
  const { open, changesAt } = windowAt(desired.maintenance, now);
  if (open) return null;
  const opens =
    changesAt === null ? 'spec.maintenance has no future window' : `the next opens at ${formatUtcTime(changesAt)}`;
  return {
    reason: 'OutsideWindow',
    what,
    why: `no maintenance window is open; ${opens}`,
    release: `a window opens, or ${SKEP.rolloutNow(record.cluster)}`,
    ask: 'rollout',
  };
}

const waitFor = (what: string, ms = RECHECK_MS): Gate & { open: false } => ({
  open: false,
  wait: { what, recheckMs: Math.max(50, Math.min(ms, MAX_RECHECK_MS)) },
});

/** A regression gets the same grace period as an unhealthy node, and then becomes a hold. */
function regressionGate(
  { record, now }: Situation,
  { pool, isCanary }: GateInput,
  rollout: Rollout,
  dip: string,
): Gate {
  const since = rollout.state === 'dipped' ? rollout.since : now;
  const heldAt = since + pool.health.unhealthyAfterMs;
  if (now < heldAt) return waitFor(`the next node of ${pool.name} is replaced once the cluster is healthy: ${dip}`);
  return {
    open: false,
    hold: {
      reason: isCanary ? 'CanaryFailed' : 'ReplacementHeld',
      what: `replace outdated nodes of ${pool.name}`,
      why: `${dip}, since ${formatUtcTime(since)}`,
      release: `the cluster is healthy again, or change the spec, or ${SKEP.rolloutNow(record.cluster)}`,
      ask: 'rollout',
    },
  };
}
