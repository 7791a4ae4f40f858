import { SKEP } from '../../../model/commands.ts';
import type { DesiredPool } from '../../../model/desired.ts';
import { type Advice, clearedBy, commandStep, prefixed } from '../../../model/diagnosis.ts';
import type { HealthMarker } from '../../../model/health-marker.ts';
import type { Hold } from '../../../model/hold.ts';
import { MANAGERS } from '../../../model/ids.ts';
import { runsOnManagers } from '../../../model/installed/layout.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { Wait } from '../../../model/plan.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import { hasMoveSource, localDataAdvice, localDataHold } from '../drains/local-data.ts';
import { type LeavingNode, terminatingNodesIn } from '../leaving-nodes.ts';
import type { Node } from '../nodes.ts';
import { operatorHold, type Situation } from '../situation.ts';
import { type CheckedNode, circuitBreakerReason, zoneFailureOf } from './circuit-breaker.ts';
import { isGivenUp } from './dead-instances.ts';
import { failedZoneAdvice } from './failed-zone.ts';
import { failedStartups, nextHealthMarkers, unhealthySince } from './health-markers.ts';
import { holdWithoutStandby, recoveryRemedy } from './standbys.ts';
import { START_WINDOW_MS, type Symptom, startsOf, symptomOf } from './symptoms.ts';

/** Maximum number of starts within `START_WINDOW_MS` before a machine is replaced (safety.md 4). */
const MAX_STARTS = 3;
/**
 * Extra time for an overdue machine to join, which takes 1 s. After controller downtime, all new machines appear
 * overdue.
 */
const OVERDUE_GRACE_MS = 30_000;

/** An unhealthy node in a declared pool. */
interface UnhealthyNode {
  readonly node: Node;
  readonly pool: DesiredPool;
  readonly symptom: Symptom;
  /** ms since the epoch. */
  readonly since: number;
}

/**
 * Whether the machine failed to start up: its engine never responded, it did not become a ready member in time, or it
 * stopped before joining.
 */
const neverJoined = ({ node, symptom }: UnhealthyNode): boolean =>
  symptom.kind === 'startup' || (symptom.kind === 'stopped' && node.member === null);

/**
 * Returns the hold that prevents replacing an unhealthy node, or null if it may be replaced. The causes, in order:
 * `health.replace` is false, too many of the pool's machines have failed to join, the circuit breaker is open, or the
 * node has protected data. The last two do not apply to managers, which the quorum rules protect instead.
 */
function replacementHold(unhealthy: UnhealthyNode, checked: readonly CheckedNode[], situation: Situation): Hold | null {
  const { desired, record, swarm } = situation;
  const { node, pool, symptom } = unhealthy;
  const { machine } = node;
  const held = (reason: Hold['reason'], why: string, ...advice: readonly Advice[]): Hold => ({
    reason,
    what: `replace ${machine.id}`,
    why,
    ...clearedBy(...advice),
  });
  // The operator removes a user-provided server from the spec instead of deleting the machine.
  const removeFromSpec = usesExistingMachines(desired.spec.spec.provider)
    ? `remove ${machine.id} from spec.hosts.machines`
    : null;
  // Removing the entry is the operator's request for a replacement.
  if (!pool.health.replace && machine.leaving?.cause !== 'undeclared') {
    const recovery = removeFromSpec ? recoveryRemedy(node, swarm) : 'the node recovers';
    const release =
      runsOnManagers(desired.spec) && machine.engine === null
        ? commandStep(
            `${recovery}, or, if it is permanently lost, run `,
            SKEP.replaceServer('root@NEW', machine.id, record.cluster),
          )
        : `${recovery}, or ${removeFromSpec ?? 'remove its machine manually'}, or set health.replace: true`;
    return held('ReplacementHeld', `${symptom.what}, and health.replace is false`, release);
  }
  if (neverJoined(unhealthy)) {
    const failed = failedStartups(node, checked, record);
    if (failed >= pool.health.startupRetries) {
      const others = failed > 0 ? `the previous ${failed} machines also failed to join` : 'health.startupRetries is 0';
      const why = `${symptom.what}, and ${others}`;
      return {
        ...held('StartupFailed', why, commandStep('', SKEP.retry(record.cluster, 'nodes'), ', or change the spec')),
        ask: 'retry',
      };
    }
  }
  const breakerReason = pool.name === MANAGERS ? null : circuitBreakerReason(node, pool, checked);
  if (breakerReason !== null) {
    const removal = removeFromSpec ?? `remove ${machine.id} manually`;
    if (zoneFailureOf(machine, pool, checked))
      return held('Braked', `${symptom.what}; ${breakerReason}`, ...failedZoneAdvice(node, removal, situation));
    const release = `the nodes recover, or raise health.maxUnhealthy, or ${removal}`;
    return held('Braked', `${symptom.what}; ${breakerReason}`, release);
  }
  // A dead manager reduces fault tolerance while it is in Raft, and leaving Raft does not touch its disk. So only the
  // removal of its machine is held (removal.ts).
  if (pool.localData !== 'Protect' || pool.name === MANAGERS) return null;
  const hold = localDataHold(record.cluster, node, swarm, 'replace', record.recoveredAt);
  if (!hold) return null;
  // No rollout moves the data of an unhealthy node, so this advice is final.
  const { purpose: _, ...final } = hold;
  const { nextSteps } = localDataAdvice(record.cluster, node, swarm, 'replace', [], hasMoveSource(situation));
  return { ...final, ...clearedBy('the node recovers', ...prefixed('or ', nextSteps)) };
}

/** The unhealthy nodes and the action for each: start, replace, hold or wait (safety.md 4). */
export interface Triage {
  readonly unhealthy: readonly UnhealthyNode[];
  readonly checked: readonly CheckedNode[];
  /** Nodes with a termination notice from their provider. */
  readonly terminating: readonly Node[];
  /** Stopped machines that have not reached the start limit. */
  readonly startable: readonly UnhealthyNode[];
  /** Nodes for which the circuit breaker has just closed. */
  readonly breakerReset: readonly UnhealthyNode[];
  /** Nodes to replace. They no longer count toward their pool's size. */
  readonly toReplace: readonly LeavingNode[];
  readonly holds: readonly Hold[];
  readonly waits: readonly Wait[];
}

/** Polling interval for an unhealthy node. Matches the rate at which swarm states change. */
const UNHEALTHY_RECHECK_MS = 1_000;

/** A promoted manager counts as unreachable until its first contact, which normally takes about a second. */
const FIRST_CONTACT_MS = 5_000;

/** Finds the unhealthy nodes, and decides for each whether skep starts it, replaces it, holds it or keeps waiting. */
export function triage(situation: Situation): Triage {
  const { record, now, nodes } = situation;
  const unhealthyNodes: UnhealthyNode[] = [];
  const terminating = terminatingNodesIn(situation);
  const checked = nodes.map((node): CheckedNode => {
    const { pool } = node;
    // A node of an undeclared pool is not healed, but counts toward its zone's circuit breaker. A worker with a
    // termination notice is not healed either.
    const symptom = symptomOf(node, situation);
    if (pool && symptom && (pool.name === MANAGERS || !terminating.includes(node)))
      unhealthyNodes.push({ node, pool, symptom, since: unhealthySince(node.machine, record.health, now) });
    return { node, isUnhealthy: symptom !== null };
  });
  const onHold = unhealthyNodes.filter((entry) => operatorHold(record.cluster, entry.node, 'heal') !== null);
  const healable = unhealthyNodes.filter((entry) => !onHold.includes(entry));
  const startable = healable.filter((entry) => mayStart(entry, situation) && !terminating.includes(entry.node));
  const due = healable.filter((entry) => situation.mayShrink && !startable.includes(entry) && isDue(entry, situation));
  const decisions = holdWithoutStandby(
    due.map((unhealthy) => ({ unhealthy, hold: replacementHold(unhealthy, checked, situation) })),
    situation,
  );
  const replaceable = decisions.flatMap((decision) => (decision.hold === null ? [decision.unhealthy] : []));
  const breakerReset = replaceable.filter((entry) => wasCircuitOpen(entry, checked, record));
  return {
    unhealthy: unhealthyNodes,
    checked,
    terminating,
    startable,
    breakerReset,
    toReplace: replaceable
      .filter((entry) => !breakerReset.includes(entry))
      .map(({ node, symptom }) => ({ node, why: symptom.what, intent: 'replace', replaced: true })),
    holds: [
      ...decisions.flatMap((decision) => decision.hold ?? []),
      ...onHold.flatMap((entry) => operatorHold(record.cluster, entry.node, 'heal') ?? []),
    ],
    waits: holdWithoutStandby(
      healable
        .filter((entry) => !startable.includes(entry) && (!due.includes(entry) || breakerReset.includes(entry)))
        .map((unhealthy) => ({ unhealthy, hold: replacementHold(unhealthy, checked, situation) })),
      situation,
    ).map(({ unhealthy, hold }) => waitFor(unhealthy, situation, hold === null)),
  };
}

/**
 * Plans the starts of the stopped machines among `staying`, managers first, and retries the creations that the provider
 * refused. Also returns the updated health markers, with which the record tracks starts and failures.
 */
export function planStarts(
  { unhealthy, checked, startable, toReplace, breakerReset }: Triage,
  staying: readonly Node[],
  situation: Situation,
): { readonly steps: readonly Step[]; readonly waits: readonly Wait[]; readonly markers: readonly HealthMarker[] } {
  const stayingStartable = startable.filter((entry) => staying.includes(entry.node));
  const refused = stayingStartable.filter((entry) => entry.node.machine.isRefused);
  const stopped = stayingStartable.filter((entry) => !refused.includes(entry));
  // Start managers first, because workers need a manager to report to.
  const managers = stopped.filter((entry) => entry.pool.role === 'manager');
  const started = managers.length > 0 ? managers : stopped;
  const failing = unhealthy.filter((entry) => entry.symptom.kind === 'unhealthy' || entry.symptom.kind === 'startup');
  const neverJoinedNodes = toReplace.filter((c) =>
    unhealthy.some((entry) => entry.node === c.node && neverJoined(entry)),
  );
  return {
    steps: [
      ...started.map(({ node: { machine }, symptom }) => ({
        kind: 'start-machine' as const,
        machine: machine.id,
        why: machine.neverStarted ? 'the machine was created but never started' : symptom.what,
      })),
      ...refused.map(({ node: { machine } }) => ({
        kind: 'start-machine' as const,
        machine: machine.id,
        isRetriedCreation: true as const,
        why: machine.detail ?? 'the provider refused to create the machine',
      })),
    ],
    waits: stopped
      .filter((entry) => !started.includes(entry))
      .map(({ node }) => ({
        what: `${node.machine.id} is started after the managers`,
        recheckMs: UNHEALTHY_RECHECK_MS,
      })),
    markers: nextHealthMarkers(situation.record.health, {
      nodes: checked.map((c) => c.node),
      unhealthy: failing.map((entry) => entry.node),
      started: started.map((entry) => entry.node),
      neverJoined: neverJoinedNodes.map((c) => c.node),
      breakerReset: breakerReset.map((entry) => entry.node),
      situation,
    }),
  };
}

/**
 * Whether skep may start this machine: it is stopped, has not reached the start limit, and no operator has given up its
 * data (`isGivenUp`). A machine that the provider refused to create is retried until there is capacity, because a
 * replacement would be refused too.
 */
function mayStart({ node, symptom }: UnhealthyNode, situation: Situation): boolean {
  if (symptom.kind !== 'stopped' || isGivenUp(node, situation)) return false;
  return node.machine.isRefused || startsOf(node.machine, situation.record.health, situation.now).length < MAX_STARTS;
}

/**
 * Whether an unhealthy node is due for replacement, because its grace period has expired or its provider reports it as
 * unhealthy. A stopped machine has no grace period, but is not due while the swarm is unreachable: skep then cannot
 * tell how critical a node is, so it only starts machines.
 */
function isDue({ node, symptom, pool, since }: UnhealthyNode, { record, swarm, now }: Situation): boolean {
  // A machine that its provider reports as unhealthy will not recover.
  if (symptom.kind === 'unhealthy') return node.machine.unhealthy || now - since >= pool.health.unhealthyAfterMs;
  if (symptom.kind === 'startup') return now - since >= OVERDUE_GRACE_MS;
  return swarm !== null || record.swarmId === null;
}

/**
 * Whether the record's health markers show that the circuit breaker of this node's pool was open. If so, the node's
 * grace period restarts, because once the first nodes recover the others may follow. False for managers, and for
 * machines that are stopped or never joined.
 */
function wasCircuitOpen(
  { pool, symptom }: UnhealthyNode,
  checked: readonly CheckedNode[],
  { health }: ClusterRecord,
): boolean {
  if (symptom.kind !== 'unhealthy' || pool.name === MANAGERS) return false;
  const markedUnhealthy = new Set<string>(health.filter((n) => n.kind === 'bad').map((n) => n.machine));
  const healthy = checked.filter(
    ({ node: { machine } }) => machine.pool === pool.name && !markedUnhealthy.has(machine.id),
  );
  return pool.count - healthy.length > pool.health.maxUnhealthy;
}

/**
 * The wait to report for an unhealthy node that skep does not start or replace yet, with its deadline if it has one.
 * @param isReplaced whether the node would currently be replaced after the wait. If not, a hold will tell the operator
 *   what to do
 */
function waitFor(
  { node: { machine, member }, symptom, pool, since }: UnhealthyNode,
  { record, now }: Situation,
  isReplaced: boolean,
): Wait {
  const mayBeNewManager = member?.state === 'ready' && member.manager?.reachability === 'unreachable';
  if (
    symptom.kind === 'unhealthy' &&
    mayBeNewManager &&
    now - since < Math.min(FIRST_CONTACT_MS, pool.health.unhealthyAfterMs)
  )
    return { what: `${machine.id} has not been reached by the other managers yet`, recheckMs: UNHEALTHY_RECHECK_MS };
  const until = (ms: number, what: string): Wait => ({
    what: `${machine.id}: ${symptom.what}, ${what} ${formatUtcTime(ms)}`,
    recheckMs: Math.max(50, Math.min(UNHEALTHY_RECHECK_MS, ms - now)),
  });
  switch (symptom.kind) {
    case 'stopped': {
      const starts = startsOf(machine, record.health, now).map((marker) => marker.at);
      if (starts.length === 0)
        return { what: `${machine.id} is stopped, and its data was given up`, recheckMs: UNHEALTHY_RECHECK_MS };
      return until(Math.min(...starts) + START_WINDOW_MS, `was started ${starts.length} times, next attempt at`);
    }
    case 'unhealthy':
      return until(
        since + pool.health.unhealthyAfterMs,
        isReplaced ? 'and the node will be replaced unless it recovers by' : 'and skep waits for recovery until',
      );
    case 'startup':
      return until(
        since + OVERDUE_GRACE_MS,
        isReplaced ? 'and the node will be replaced unless it joins by' : 'and skep waits for the join until',
      );
  }
}
