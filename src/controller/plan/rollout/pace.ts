import { SKEP } from '../../../model/commands.ts';
import type { DesiredPool } from '../../../model/desired.ts';
import { clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { formatUtcTime, isoTime } from '../../../model/iso-time.ts';
import type { Wait } from '../../../model/plan.ts';
import { windowAt } from '../../../model/policy/maintenance.ts';
import type { ClusterRecord, Intent, Rollout } from '../../../model/record.ts';
import { isRetryOf } from '../../../model/retry.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import { confirmedFaults, isOutage } from '../network-faults.ts';
import { isJoining, isLeaving } from '../nodes.ts';
import type { LiveSituation, Situation } from '../situation.ts';
import { sparesIn } from './in-progress.ts';
import { oldAgentHold } from './old-agent.ts';
import type { PoolSnapshot } from './pool-snapshots.ts';

/**
 * Decides when a rollout may proceed with its next node. The settle time is how long the cluster must stay healthy
 * between nodes. Intents are operator requests on the record: of `skep abort` and `skep rollout --now`, the latest
 * wins.
 */

/** The active abort intent, or null. A later retry or rollout intent cancels it. */
export function isAborted(record: ClusterRecord): Intent | null {
  const intent = record.intents.findLast(
    (one) => one.kind === 'abort' || one.kind === 'rollout' || isRetryOf(one, 'rollout'),
  );
  return intent?.kind === 'abort' ? intent : null;
}

/** Whether an operator asked to skip the maintenance window and the remaining settle time. */
export const isRolloutForced = (record: ClusterRecord): boolean => forcedRolloutIntent(record) !== null;

interface ReconcileOutcome {
  /** The hash of the effective spec after this reconciliation. */
  readonly specHash: string;
  /** True if the cluster matches the spec. */
  readonly asDeclared: boolean;
}

/**
 * Whether an abort or rollout intent no longer applies: it was superseded or completed, or a spec other than its own
 * was accepted. An intent submitted together with a spec change may be read before that change.
 */
export function isRolloutIntentDone(
  intent: Intent,
  record: ClusterRecord,
  { specHash, asDeclared }: ReconcileOutcome,
): boolean {
  if (intent !== isAborted(record) && intent !== forcedRolloutIntent(record)) return true;
  return asDeclared || (specHash !== record.specHash && specHash !== intent.specHash);
}

/** The active `skep rollout --now` intent, or null. A later abort cancels it. */
export function forcedRolloutIntent(record: ClusterRecord): Intent | null {
  const intent = latestIntentOfKinds(record, ['abort', 'rollout']);
  return intent?.kind === 'rollout' ? intent : null;
}

const latestIntentOfKinds = ({ intents }: ClusterRecord, kinds: readonly Intent['kind'][]): Intent | null =>
  intents.filter((intent) => kinds.includes(intent.kind)).at(-1) ?? null;

/**
 * Replicated services that run fewer tasks than declared. Counts only tasks whose actual and desired state is running,
 * on Ready nodes that are not drained. Excludes services that do not always restart, because they are expected to exit.
 */
export function underReplicatedServices(swarm: SwarmView): readonly { readonly id: string; readonly what: string }[] {
  const serving = new Set<string | null>(
    swarm.members
      .filter((member) => member.state === 'ready' && member.availability !== 'drain')
      .map((member) => member.id),
  );
  const running = new Map<string, number>();
  for (const { serviceId, desired, state, nodeId } of swarm.tasks) {
    if (desired !== 'running' || state !== 'running' || !serving.has(nodeId)) continue;
    running.set(serviceId, (running.get(serviceId) ?? 0) + 1);
  }
  return swarm.services.flatMap(({ id, name, mode, replicas, restart }) => {
    if (mode !== 'replicated' || restart !== 'any') return [];
    const runningCount = running.get(id) ?? 0;
    return runningCount < (replicas ?? 0)
      ? [{ id, what: `service ${name} has ${runningCount} of ${replicas} tasks running` }]
      : [];
  });
}

/** The observed health of a rollout. */
export interface RolloutHealth {
  /**
   * Describes a node that is joining or leaving, or null. Spare machines are ignored because they have no effect yet.
   */
  readonly transition: string | null;
  /** Describes a health regression since the rollout started, or null. */
  readonly regression: string | null;
  /** True if health is unknown, because the swarm has a new leader or an observation failed. */
  readonly isUnknown: boolean;
  readonly weak: readonly string[];
}

/**
 * Evaluates whether a node is joining or leaving, and whether the cluster's health has regressed. Services and outages
 * that were already degraded when the rollout started (`weak`) are not a regression.
 */
export function rolloutHealthOf(
  pools: readonly PoolSnapshot[],
  { swarm, record, infrastructure, now }: Pick<LiveSituation, 'swarm' | 'record' | 'infrastructure' | 'now'>,
): RolloutHealth {
  const nodes = pools.flatMap((snapshot) => snapshot.poolNodes);
  // An unreachable service counts the same as one that is not running.
  const outages = confirmedFaults(infrastructure, now)
    .filter(isOutage)
    .map(({ key, saw }) => ({ id: key, what: saw }));
  const degraded = [...underReplicatedServices(swarm), ...outages];
  const previouslyDegraded = new Set(record.rollout?.weak ?? degraded.map((service) => service.id));
  // See `withPriorOutages`.
  if (record.rollout?.state === 'fresh') for (const { id } of outages) previouslyDegraded.add(id);
  const isUnknown =
    nodes.some((node) => node.machine.state === 'unknown' || node.member?.state === 'unknown') ||
    swarm.members.some((member) => member.state === 'unknown' && !isJoining(member));
  return {
    transition: pools.map(describeNodeTransition).find((text) => text !== null) ?? null,
    regression:
      pools.flatMap(unhealthyNodesIn)[0] ??
      degraded.find((service) => !previouslyDegraded.has(service.id))?.what ??
      null,
    isUnknown,
    weak: degraded.map((service) => service.id),
  };
}

/** Describes the first sign that a pool is still changing its size, nodes or roles. Null if it is stable. */
function describeNodeTransition(snapshot: PoolSnapshot): string | null {
  const { pool } = snapshot;
  const spares = sparesIn(snapshot);
  const poolNodes = snapshot.poolNodes.filter((node) => !spares.includes(node));
  if (poolNodes.length !== pool.count) return `${pool.name}: ${pool.count} declared, ${poolNodes.length} present`;
  const transitioningNode = poolNodes.find((node) => isLeaving(node) || node.member === null || isJoining(node.member));
  if (transitioningNode) return `${transitioningNode.machine.id} is joining or leaving`;
  const roleChangingNode = poolNodes.find(
    ({ member }) => member && (member.role === 'manager') !== (member.manager !== null),
  );
  return roleChangingNode ? `${roleChangingNode.machine.id} is changing its role` : null;
}

/**
 * Describes each admitted node of the pool that is stopped, not ready, or an unreachable manager. A manual drain, pause
 * or hold does not make a node unhealthy, nor does the state `unknown`.
 */
function unhealthyNodesIn({ pool, poolNodes }: PoolSnapshot): readonly string[] {
  return poolNodes.flatMap(({ machine, member }) => {
    if (member === null || isJoining(member) || member.state === 'unknown') return [];
    if (machine.state === 'stopped') return [`${machine.id} is stopped`];
    if (member.state !== 'ready') return [`the swarm reports ${machine.id} as ${member.state}`];
    if (pool.role === 'manager' && member.role === 'manager' && member.manager?.reachability !== 'reachable')
      return [`the other managers cannot reach ${machine.id}`];
    return [];
  });
}

/**
 * Returns the next rollout state, or the same object if nothing changed. The states are `fresh` (no node touched yet),
 * `moving` (a node is joining or leaving), `dipped` (health has regressed) and `well` (healthy).
 * @param isSpecChanged the spec changed, so services that were already degraded do not count against the new one
 */
export function nextRollout(
  previous: Rollout | null,
  health: RolloutHealth,
  { isSpecChanged, now }: { readonly isSpecChanged: boolean; readonly now: number },
): Rollout {
  const current: Rollout =
    previous !== null && !isSpecChanged
      ? previous
      : {
          startedAt: now,
          state: previous === null || previous.state === 'fresh' ? 'fresh' : 'well',
          since: now,
          weak: health.weak,
          // A deployment changes the spec too, and must not repeat a move.
          ...(previous?.moves && { moves: previous.moves }),
          ...(previous?.surgeFor && { surgeFor: previous.surgeFor }),
        };
  const healthyState = current.state === 'fresh' ? 'fresh' : 'well';
  // While members are `unknown`, neither a regression nor a recovery is recorded. No further replacement starts until
  // all are known, so a regression is still detected in time.
  const stateWhileUnknown = current.state === 'moving' ? healthyState : current.state;
  const settledState = health.isUnknown ? stateWhileUnknown : health.regression !== null ? 'dipped' : healthyState;
  const state = health.transition !== null ? 'moving' : settledState;
  return state === current.state ? current : { ...current, state, since: now };
}

/** Whether the rollout may proceed with the next node, and if not, why and until when. */
export type RolloutGate =
  | { readonly open: true }
  /** `mayPrepare` is true if only the settle time remains, so the next replacement machine may already be created. */
  | { readonly open: false; readonly hold?: Hold; readonly wait?: Wait; readonly mayPrepare?: boolean };

const RECHECK_MS = 1_000;
/** A window may be years away, and timers cannot wait longer than 24 days. */
const MAX_RECHECK_MS = 3_600_000;

/** The state of the rollout and of the pool that is next. */
export interface GateInput {
  readonly health: RolloutHealth;
  readonly pool: DesiredPool;
  /** True if the pool has no node with the current spec yet. */
  readonly isCanary: boolean;
  /** True if the node that is settling is the canary. */
  readonly isCanaryNewest: boolean;
  /** True if an operator requested this node, so it does not wait for a maintenance window. */
  readonly isAsked?: boolean;
  /** See `networkBlockingRollout`. */
  readonly network?: Wait | Hold | null;
}

/**
 * Decides whether the rollout may start on its next node. It must not be aborted, no node may be joining, leaving or in
 * an unknown state, the network checks must pass, the cluster must have been healthy for the settle time, and a
 * maintenance window must be open. `skep rollout --now` skips the last two conditions. A requested reboot needs no
 * window.
 */
export function gateOf(situation: Situation, input: GateInput): RolloutGate {
  const { record, now } = situation;
  // Use the persisted state. Anything newer has not been observed for long enough.
  const { rollout } = record;
  const { health, pool, network } = input;
  const abortIntent = isAborted(record);
  if (abortIntent) {
    const reason = `the rollout was aborted by ${abortIntent.by}${abortIntent.reason ? `: ${abortIntent.reason}` : ''}`;
    const remediation = commandStep('', SKEP.rolloutNow(record.cluster), ', or change the spec');
    return {
      open: false,
      hold: {
        reason: 'ReplacementHeld',
        what: 'replace outdated nodes',
        why: reason,
        ...clearedBy(remediation),
        ask: 'rollout',
        isWished: true,
      },
    };
  }
  if (rollout === null) return waitFor('the rollout is starting');
  if (health.isUnknown) return waitFor('the swarm does not list all its nodes yet');
  if (health.transition !== null) return { open: false };
  const agentHold = oldAgentHold(situation);
  if (agentHold) return { open: false, hold: agentHold };
  const windowHold = input.isAsked ? null : maintenanceWindowHold(situation, `replace outdated nodes of ${pool.name}`);
  if (windowHold && isBetweenWindows(situation, rollout)) return { open: false, hold: windowHold };
  if (network && 'reason' in network) return { open: false, hold: network };
  if (isRolloutForced(record)) return network ? { open: false, wait: network } : { open: true };
  if (health.regression !== null) return regressionGate(situation, input, rollout, health.regression);
  if (network) return { open: false, wait: network };
  if (rollout.state === 'moving' || rollout.state === 'dipped')
    return waitFor('the cluster is healthy again and must settle');
  const settledAt = rollout.since + pool.rollout.settleMs;
  if (rollout.state === 'well' && now < settledAt) {
    const description = `the next node of ${pool.name} follows at ${formatUtcTime(settledAt)}, if the cluster stays healthy`;
    const isWindowOpenThen = maintenanceWindowHold({ ...situation, now: settledAt }, '') === null;
    return { ...waitFor(description, settledAt - now), mayPrepare: isWindowOpenThen && !input.isCanaryNewest };
  }
  return windowHold ? { open: false, hold: windowHold } : { open: true };
}

/** A replacement that starts at the end of a window has finished, and has shown its effects, within this time. */
const WINDOW_OVERRUN_MS = 3_600_000;

/**
 * Whether the rollout has had no window for so long that it cannot have caused its present state. A fault then is no
 * failure of the rollout, which checks the cluster's health again when the next window opens.
 */
function isBetweenWindows({ desired, now }: Situation, { since }: Rollout): boolean {
  const { open, changesAt } = windowAt(desired.maintenance, since - WINDOW_OVERRUN_MS);
  return !open && changesAt !== null && changesAt > now;
}

/**
 * The hold on `action` outside the maintenance windows. Null if disruptive work may start now, because a window is open
 * or an operator ran `skep rollout --now`.
 */
export function maintenanceWindowHold(
  { desired, record, now }: Pick<Situation, 'desired' | 'record' | 'now'>,
  action: string,
): Hold | null {
  if (isRolloutForced(record)) return null;
  const { open, changesAt } = windowAt(desired.maintenance, now);
  if (open) return null;
  const nextWindow =
    changesAt === null ? 'spec.maintenance has no future window' : `the next opens at ${formatUtcTime(changesAt)}`;
  return {
    reason: 'OutsideWindow',
    what: action,
    why: `no maintenance window is open; ${nextWindow}`,
    ...(changesAt !== null && { opensAt: isoTime(changesAt) }),
    ...clearedBy(commandStep('a window opens, or ', SKEP.rolloutNow(record.cluster))),
    ask: 'rollout',
  };
}

const waitFor = (description: string, ms = RECHECK_MS): RolloutGate & { open: false } => ({
  open: false,
  wait: { what: description, recheckMs: Math.max(50, Math.min(ms, MAX_RECHECK_MS)) },
});

/**
 * Stops the rollout while the cluster is less healthy than before it. Returns a wait for the grace period that an
 * unhealthy node gets (`health.unhealthyAfter`), and then a hold.
 */
function regressionGate(
  { record, now }: Situation,
  { pool, isCanary }: GateInput,
  rollout: Rollout,
  regression: string,
): RolloutGate {
  const since = rollout.state === 'dipped' ? rollout.since : now;
  const heldAt = since + pool.health.unhealthyAfterMs;
  if (now < heldAt)
    return waitFor(`the next node of ${pool.name} is replaced once the cluster is healthy: ${regression}`);
  return {
    open: false,
    hold: {
      reason: isCanary ? 'CanaryFailed' : 'ReplacementHeld',
      what: `replace outdated nodes of ${pool.name}`,
      why: `${regression}, since ${formatUtcTime(since)}`,
      ...clearedBy(
        commandStep('the cluster is healthy again, or change the spec, or ', SKEP.rolloutNow(record.cluster)),
      ),
      ask: 'rollout',
    },
  };
}
