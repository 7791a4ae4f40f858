import type { Wait } from '../../model/plan.ts';
import type { Member } from '../../model/swarm/swarm-view.ts';
import { blockedJoinHint } from './healing/symptoms.ts';
import {
  describeUnreachableEngine,
  holdLabelOf,
  isJoining,
  isManagedMember,
  memberRemovalReason,
  type Node,
} from './nodes.ts';
import { recheckAfter, type Situation, SLOW_RECHECK_MS } from './situation.ts';

/** Polling interval for a booting machine. Hints provide low latency, and polling provides reliability. */
const BOOT_RECHECK_MS = 400;

/**
 * The waits to report for changes that complete on their own: machines that are starting, members that are changing
 * role, and workers without a machine that will leave the node list. Anything that needs an operator is a hold instead.
 */
export function progressOf(situation: Situation): readonly Wait[] {
  const waits = situation.nodes.flatMap((node) => [...machineWaits(node, situation), ...memberWaits(node, situation)]);
  const orphanedMembers = situation.orphanedMembers.filter(
    (member) =>
      member.manager === null &&
      isManagedMember(member, situation.record.spec) &&
      (member.state !== 'down' || holdLabelOf(member) === null),
  );
  // skep drains a node before it removes the machine, so one that is still active was taken away by someone else.
  const detachedHint = ({ state, availability }: Member): string =>
    situation.desired.namedBy === 'provider' && state === 'ready' && availability === 'active'
      ? '. If its instance was detached from its group, attach or terminate it'
      : '';
  const removalWaits = orphanedMembers.map((member) => ({
    what: `${member.hostname} will be removed from the node list: ${memberRemovalReason(member, situation.record.spec, situation.nodes)}, but the swarm still reports it as ${member.state}${detachedHint(member)}`,
    recheckMs: SLOW_RECHECK_MS,
  }));
  return [...waits, ...removalWaits];
}

/** The wait for a machine that is booting, unobserved, unreachable or joining the swarm. Empty otherwise. */
function machineWaits(node: Node, situation: Situation): readonly Wait[] {
  const { machine } = node;
  const { id, state, engine, detail } = machine;
  const recheckMs = recheckAfter(situation.now - machine.createdAt);
  if (state === 'booting')
    return [
      { what: detail ? `${id}: ${detail}` : `${id} is booting`, recheckMs: Math.max(BOOT_RECHECK_MS, recheckMs) },
    ];
  if (state === 'unknown')
    return [{ what: `${id} could not be observed${detail ? `: ${detail}` : ''}`, recheckMs: SLOW_RECHECK_MS }];
  if (state === 'running' && engine === null)
    return [{ what: describeUnreachableEngine(machine), recheckMs: SLOW_RECHECK_MS }];
  const hint = blockedJoinHint(node, situation);
  if (hint) return [{ what: `${id} has not joined yet: ${hint}`, recheckMs }];
  return engine?.swarm === 'pending' ? [{ what: `${id} is joining`, recheckMs }] : [];
}

/** The wait for a member that has no heartbeat yet, or whose promotion or demotion is incomplete. Empty otherwise. */
function memberWaits({ machine, member, pool, isReassigned }: Node, { record, now }: Situation): readonly Wait[] {
  if (!pool || !member || machine.state !== 'running' || machine.engine === null) return [];
  const { id } = machine;
  const { rollout } = record;
  const isNew = isJoining(member) || record.firstReadyAt === null;
  const rolloutRecheckMs = rollout?.state === 'moving' ? recheckAfter(now - rollout.since) : SLOW_RECHECK_MS;
  const recheckMs = isNew ? recheckAfter(now - machine.createdAt) : rolloutRecheckMs;
  if (member.state === 'unknown') return [{ what: `the swarm has no heartbeat from ${id} yet`, recheckMs }];
  if (member.state !== 'ready') return [];
  if (member.role === 'manager' && member.manager?.reachability !== 'reachable')
    return [{ what: `${id} is becoming a reachable manager`, recheckMs }];
  if (member.role === 'worker' && member.manager !== null) return [{ what: `${id} is being demoted`, recheckMs }];
  if (pool.role === 'manager' && member.role === 'worker' && (isReassigned ?? isJoining(member)))
    return [{ what: `${id} is awaiting promotion`, recheckMs: SLOW_RECHECK_MS }];
  return [];
}
