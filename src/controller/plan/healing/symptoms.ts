import type { DesiredPool } from '../../../model/desired.ts';
import type { HealthMarker } from '../../../model/health-marker.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { EngineView, Machine } from '../../../model/observed.ts';
import type { Wait } from '../../../model/plan.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import type { Restart } from '../../../model/restart-record.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import { isBeingUpgraded, isJoining, type Node } from '../nodes.ts';
import { type Situation, SLOW_RECHECK_MS } from '../situation.ts';

/** The sliding window in which machine starts are counted. */
export const START_WINDOW_MS = 600_000;

/** How a node is unhealthy. `startup` means that it did not join in time. */
export interface Symptom {
  readonly kind: 'stopped' | 'unhealthy' | 'startup';
  /** The user-facing description of the problem. */
  readonly what: string;
}

/**
 * Describes how the node is unhealthy: stopped, overdue to join, or failing in the swarm. Null if it is healthy, is
 * locked (autolock), is being upgraded or rebooted, or its health is unknown. The state `unknown` is no symptom, and
 * while the swarm is unreachable only a stopped machine has one. An undeclared pool has no startup timeout.
 */
export function symptomOf(node: Node, situation: Situation): Symptom | null {
  const { machine, member, pool } = node;
  const { state, engine } = machine;
  if (state === 'unknown' || engine?.swarm === 'locked' || isBeingUpgraded(node)) return null;
  if (isRestarting(node, situation)) return null;
  if (state === 'stopped')
    return { kind: 'stopped', what: `the machine is stopped${machine.detail ? ` (${machine.detail})` : ''}` };
  if (situation.swarm === null && situation.record.swarmId !== null) return null;
  if (member === null && engine?.nodeId) {
    return { kind: 'unhealthy', what: `its engine reports node ID ${engine.nodeId}, which the swarm does not list` };
  }
  if (member === null || isJoining(member)) {
    const hasJoined = member?.state === 'ready' || member?.state === 'unknown';
    return hasJoined || pool === null || !isLateToJoin(machine, pool, situation)
      ? null
      : { kind: 'startup', what: startupText(node, situation) };
  }
  if (member.state === 'down' || member.state === 'disconnected') {
    return { kind: 'unhealthy', what: `the swarm reports the node as ${member.state}` };
  }
  if (member.manager?.reachability === 'unreachable')
    return { kind: 'unhealthy', what: 'the other managers cannot reach the node' };
  if (engine?.swarm === 'error') return { kind: 'unhealthy', what: `its engine reports: ${engine.error ?? 'error'}` };
  return null;
}

/**
 * Whether skep is waiting for the node to return from a reboot. It appears unhealthy meanwhile, and large servers take
 * ten minutes.
 */
export const isRestarting = (node: Pick<Node, 'machine' | 'pool'>, situation: Situation): boolean =>
  restartOf(node, situation) !== null;

/**
 * The reboot from which the machine is expected to return. Null if there is none, or its startup timeout has passed.
 */
function restartOf({ machine, pool }: Pick<Node, 'machine' | 'pool'>, { record, now }: Situation): Restart | null {
  const pending = record.restarts?.find((entry) => entry.machine === machine.id && entry.state === 'restarts');
  return pending && pool !== null && now - pending.at < pool.health.startupTimeoutMs ? pending : null;
}

/** The wait for rebooted servers that are still unreachable, or null if there are none. */
export function restartWait(nodes: readonly Node[], situation: Situation): Wait | null {
  const unreachable = nodes.filter(({ machine }) => machine.engine === null);
  const restart = unreachable.map((node) => restartOf(node, situation)).find((entry) => entry !== null);
  return restart ? waitFor(restart) : null;
}

export const waitFor = ({ machine, at }: Restart): Wait => ({
  what: `${machine} has been rebooting since ${formatUtcTime(at)}`,
  recheckMs: SLOW_RECHECK_MS,
});

/** Whether startup has timed out, measured from the machine's creation request or its latest start. */
export function isOverdue(machine: Machine, pool: DesiredPool, { record, now }: Situation): boolean {
  const starts = startsOf(machine, record.health, now).map((marker) => marker.at);
  return now - Math.max(machine.createdAt, ...starts) >= pool.health.startupTimeoutMs;
}

/**
 * Whether the machine should have joined by now. A recovery restarts its timeout, because it may have left the old swarm
 * only then. While there is no swarm, an idle engine can only wait, unless it is the one that creates the swarm.
 */
function isLateToJoin(machine: Machine, pool: DesiredPool, situation: Situation): boolean {
  const { record, swarm, now } = situation;
  const isIdle = machine.engine?.swarm === 'inactive' && !machine.engine.holdsSwarm;
  if (swarm === null && isIdle && machine.id !== record.founder) return false;
  return isOverdue(machine, pool, situation) && now - (record.recoveredAt ?? 0) >= pool.health.startupTimeoutMs;
}

/** Describes how far a machine got that did not join in time. */
function startupText(node: Node, situation: Situation): string {
  const { engine, detail } = node.machine;
  if (node.member) return `the node joined but the swarm reports it as ${node.member.state}`;
  if (engine === null) return `its engine never responded${detail ? ` (${detail})` : ''}`;
  const hints = [blockedJoinHint(node, situation), mayRefuseManagers(engine, situation.swarm) && REFUSES_MANAGERS];
  return `the node never joined (${[engine.error ?? engine.swarm, ...hints.filter(Boolean)].join('; ')})`;
}

/** A join takes under a second. If its packets are dropped, the engine gives up after this time, and reports no cause. */
const BLOCKED_JOIN_MS = 20_000;

/** What to check if a user-provided server has been trying to join for too long. Null for any other node. */
export function blockedJoinHint({ machine, member }: Node, { desired, swarm, now }: Situation): string | null {
  const { engine, address, createdAt, id } = machine;
  if (member || !swarm || !engine || engine.nodeId !== null || engine.swarm === 'locked') return null;
  if (!usesExistingMachines(desired.spec.spec.provider) || now - createdAt < BLOCKED_JOIN_MS) return null;
  return `check that the managers' firewalls admit ${address ?? id} to TCP port 2377`;
}

const REFUSES_MANAGERS =
  'Docker 28 and later needs a setting to join older managers: see "Mixed Docker versions" in docs/guides/rollouts.md';
/**
 * Whether a join may have failed because the engine is Docker 28 or later and a manager is older. The engine does not
 * report it: it retries for 20 s, longer than skep's request timeout, and then discards the reason (observed with 28.5
 * and 20.10).
 */
function mayRefuseManagers({ version }: EngineView, swarm: SwarmView | null): boolean {
  const majorOf = (engine: string): number => Number.parseInt(engine, 10);
  const hasOlder = swarm?.members.some((member) => member.manager && majorOf(member.engineVersion) < 28) ?? false;
  return majorOf(version) >= 28 && hasOlder;
}

/** The markers of the machine's starts within the last `START_WINDOW_MS`. */
export const startsOf = ({ id }: Machine, markers: readonly HealthMarker[], now: number): readonly HealthMarker[] =>
  markers.filter((n) => n.kind === 'start' && n.machine === id && now - n.at < START_WINDOW_MS);
