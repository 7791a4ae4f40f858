import { SKEP } from '../../../model/commands.ts';
import type { DesiredPool } from '../../../model/desired.ts';
import type { HealthMarker } from '../../../model/health-note.ts';
import type { Hold } from '../../../model/hold.ts';
import { MANAGERS } from '../../../model/ids.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { Wait } from '../../../model/plan.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import { localDataHold } from '../drains/local-data.ts';
import { type Leaver, terminatingNodesIn } from '../leavers.ts';
import { holdLabelOf, type Node } from '../nodes.ts';
import { labelHold, type Situation } from '../situation.ts';
import { type CheckedNode, circuitBreakerReason } from './circuit-breaker.ts';
import { failedStartups, nextHealthNotes, unhealthySince } from './health-notes.ts';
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

/** The machine never became a member: its engine never responded, it did not join, or it stopped after every start. */
const neverJoined = ({ node, symptom }: UnhealthyNode): boolean =>
  symptom.kind === 'startup' || (symptom.kind === 'stopped' && node.member === null);

/**
 * Returns the hold that prevents replacing a node whose grace period has expired, or null. Managers are protected by
 * the quorum rules instead of the circuit breaker.
 */
function replacementHold(
  patient: UnhealthyNode,
  all: readonly CheckedNode[],
  { desired, record, swarm }: Situation,
): Hold | null {
  const { node, pool, symptom } = patient;
  const { machine } = node;
  const held = (reason: Hold['reason'], why: string, release: string): Hold => ({
    reason,
    what: `replace ${machine.id}`,
    why,
    release,
  });
  // The operator removes a user-provided server from the spec instead of deleting the machine.
  const line = usesExistingMachines(desired.spec.spec.provider)
    ? `remove ${machine.id} from spec.hosts.machines`
    : null;
  if (!pool.health.replace) {
    const back = line ? recoveryRemedy(node, swarm) : 'the node recovers';
    const release = `${back}, or ${line ?? 'remove its machine manually'}, or set health.replace: true`;
    return held('ReplacementHeld', `${symptom.what}, and health.replace is false`, release);
  }
  if (neverJoined(patient)) {
    const failed = failedStartups(node, all, record);
    if (failed >= pool.health.startupRetries) {
      const why = `${symptom.what}, and the previous ${failed} machines also failed to join`;
      return { ...held('StartupFailed', why, `${SKEP.retry(record.cluster)}, or change the spec`), ask: 'retry' };
    }
  }
  const brake = pool.name === MANAGERS ? null : circuitBreakerReason(node, pool, all);
  if (brake !== null) {
    const release = `the nodes recover, or raise health.maxUnhealthy, or ${line ?? `remove ${machine.id} manually`}`;
    return held('Braked', `${symptom.what}; ${brake}`, release);
  }
  // A dead manager reduces fault tolerance while it is in Raft, and leaving Raft does not touch its disk. So only the
  // removal of its machine is held (removal.ts).
  if (pool.localData !== 'Protect' || pool.name === MANAGERS) return null;
  const hold = localDataHold(node, swarm, 'replace', record.recoveredAt);
  return hold && { ...hold, release: `the node recovers; or ${hold.release}` };
}

/** The unhealthy nodes and the action for each: start, replace, hold or wait (safety.md 4). */
export interface Triage {
  readonly patients: readonly UnhealthyNode[];
  readonly checked: readonly CheckedNode[];
  /** Nodes with a termination notice from their provider. */
  readonly announced: readonly Node[];
  /** Stopped machines that have not reached the start limit. */
  readonly startable: readonly UnhealthyNode[];
  /** Nodes for which the circuit breaker has just closed. */
  readonly eased: readonly UnhealthyNode[];
  /** Nodes to replace. They no longer count toward their pool's size. */
  readonly condemned: readonly Leaver[];
  readonly holds: readonly Hold[];
  readonly waits: readonly Wait[];
}

/** Polling interval for an unhealthy node. Matches the rate at which swarm states change. */
const UNHEALTHY_RECHECK_MS = 1_000;

export function triage(at: Situation): Triage {
  const { record, now, nodes } = at;
  const patients: UnhealthyNode[] = [];
  const announced = terminatingNodesIn(at);
  const all = nodes.map((node): CheckedNode => {
    const { pool } = node;
    // A node of an undeclared pool is not healed, but counts toward its zone's circuit breaker. A worker with a
    // termination notice is not healed either.
    const symptom = symptomOf(node, at);
    if (pool && symptom && (pool.name === MANAGERS || !announced.includes(node)))
      patients.push({ node, pool, symptom, since: unhealthySince(node.machine, record.health, now) });
    return { node, looksBad: symptom !== null };
  });
  const kept = patients.filter((p) => holdLabelOf(p.node.member) !== null);
  const treated = patients.filter((p) => !kept.includes(p));
  const startable = treated.filter((p) => mayStart(p, at) && !announced.includes(p.node));
  const due = treated.filter((p) => at.mayShrink && !startable.includes(p) && isDue(p, at));
  const judged = holdWithoutStandby(
    due.map((patient) => ({ patient, hold: replacementHold(patient, all, at) })),
    at,
  );
  const free = judged.flatMap((j) => (j.hold === null ? [j.patient] : []));
  const eased = free.filter((p) => wasCircuitOpen(p, all, record));
  return {
    patients,
    checked: all,
    announced,
    startable,
    eased,
    condemned: free
      .filter((p) => !eased.includes(p))
      .map(({ node, symptom }) => ({ node, why: symptom.what, intent: 'replace', replaced: true })),
    holds: [...judged.flatMap((j) => j.hold ?? []), ...kept.map(healingLabelHold)],
    waits: holdWithoutStandby(
      treated
        .filter((p) => !startable.includes(p) && (!due.includes(p) || eased.includes(p)))
        .map((patient) => ({ patient, hold: replacementHold(patient, all, at) })),
      at,
    ).map(({ patient, hold }) => waitFor(patient, at, hold === null)),
  };
}

/** Starts the stopped machines that are staying, and returns the updated health notes for the record. */
export function planStarts(
  { patients, checked, startable, condemned, eased }: Triage,
  staying: readonly Node[],
  at: Situation,
): { readonly steps: readonly Step[]; readonly waits: readonly Wait[]; readonly notes: readonly HealthMarker[] } {
  const there = startable.filter((p) => staying.includes(p.node));
  const refused = there.filter((p) => p.node.machine.isRefused);
  const stopped = there.filter((p) => !refused.includes(p));
  // Start managers first, because workers need a manager to report to.
  const managers = stopped.filter((p) => p.pool.role === 'manager');
  const started = managers.length > 0 ? managers : stopped;
  const bad = patients.filter((p) => p.symptom.kind === 'sick' || p.symptom.kind === 'startup');
  const givenUp = condemned.filter((c) => patients.some((p) => p.node === c.node && neverJoined(p)));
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
        isAnew: true as const,
        why: machine.detail ?? 'the provider refused to create the machine',
      })),
    ],
    waits: stopped
      .filter((p) => !started.includes(p))
      .map(({ node }) => ({
        what: `${node.machine.id} is started after the managers`,
        recheckMs: UNHEALTHY_RECHECK_MS,
      })),
    notes: nextHealthNotes(at.record.health, {
      nodes: checked.map((c) => c.node),
      bad: bad.map((p) => p.node),
      started: started.map((p) => p.node),
      givenUp: givenUp.map((c) => c.node),
      eased: eased.map((p) => p.node),
      at,
    }),
  };
}

/**
 * A machine that the provider refused to create is retried until there is capacity, because a replacement would be
 * refused too.
 */
const mayStart = ({ node: { machine }, symptom }: UnhealthyNode, { record, now }: Situation): boolean =>
  symptom.kind === 'stopped' && (machine.isRefused || startsOf(machine, record.health, now).length < MAX_STARTS);

/**
 * Whether the node's grace period has expired. While the swarm is unreachable, skep cannot tell how critical a node is,
 * so it only starts machines.
 */
function isDue({ node, symptom, pool, since }: UnhealthyNode, { record, swarm, now }: Situation): boolean {
  // A machine that its provider reports as unhealthy will not recover.
  if (symptom.kind === 'sick') return node.machine.unhealthy || now - since >= pool.health.unhealthyAfterMs;
  if (symptom.kind === 'startup') return now - since >= OVERDUE_GRACE_MS;
  return swarm !== null || record.swarmId === null;
}

/**
 * Whether the persisted health notes show that the pool's circuit breaker was open. Once the first nodes recover the
 * others may follow, so their grace periods restart.
 */
function wasCircuitOpen(
  { pool, symptom }: UnhealthyNode,
  all: readonly CheckedNode[],
  { health }: ClusterRecord,
): boolean {
  if (symptom.kind !== 'sick' || pool.name === MANAGERS) return false;
  const noted = new Set<string>(health.filter((n) => n.kind === 'bad').map((n) => n.machine));
  const well = all.filter(({ node: { machine } }) => machine.pool === pool.name && !noted.has(machine.id));
  return pool.count - well.length > pool.health.maxUnhealthy;
}

const healingLabelHold = ({ node: { machine, member } }: UnhealthyNode): Hold =>
  labelHold(`heal ${machine.id}`, machine.id, holdLabelOf(member) ?? '');

/**
 * The wait that precedes any action on an unhealthy node.
 * @param isReplaced whether the node would currently be replaced after the wait. If not, a hold will tell the operator
 *   what to do
 */
function waitFor(
  { node: { machine }, symptom, pool, since }: UnhealthyNode,
  { record, now }: Situation,
  isReplaced: boolean,
): Wait {
  const until = (ms: number, what: string): Wait => ({
    what: `${machine.id}: ${symptom.what}, ${what} ${formatUtcTime(ms)}`,
    recheckMs: Math.max(50, Math.min(UNHEALTHY_RECHECK_MS, ms - now)),
  });
  switch (symptom.kind) {
    case 'stopped': {
      const starts = startsOf(machine, record.health, now).map((note) => note.at);
      return until(Math.min(...starts) + START_WINDOW_MS, `was started ${starts.length} times, next attempt at`);
    }
    case 'sick':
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
