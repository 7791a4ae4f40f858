import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import type { DesiredPool } from '../../../model/desired.ts';
import { clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { MANAGERS } from '../../../model/ids.ts';
import { runsOnManagers } from '../../../model/installed/layout.ts';
import type { Step } from '../../../model/step.ts';
import { hasRaftChunkBug, RAFT_CHUNK_BYTES } from '../../../model/swarm/engine-bugs.ts';
import {
  canLeave,
  isManagerChangeInProgress,
  mayDemote,
  mayPromote,
  mayRemoveDead,
  raftOf,
} from '../../../model/swarm/quorum.ts';
import type { Member, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { drainSafetyHold } from '../drains/drain.ts';
import { stoppedServiceIn } from '../drains/stopped-service.ts';
import type { LeavingNode, Retiring } from '../leaving-nodes.ts';
import { holdLabelOf, isJoining, isLeaving, isManagedMember, memberRemovalReason, type Node } from '../nodes.ts';
import {
  EMPTY_PARTIAL_PLAN,
  type LiveSituation,
  labelHold,
  operatorHold,
  type PartialPlan,
  type Situation,
  SLOW_RECHECK_MS,
} from '../situation.ts';
import { awaitsSuccessor, planHandoverWait, stayingManagers } from '../succession.ts';
import { handoverWait } from './handover.ts';
import { raftLogWait } from './raft-log.ts';

/** Polling interval for a manager that is leaving Raft. A demotion takes 0.04–1.2 s (measured). */
const RAFT_RECHECK_MS = 150;

/**
 * Demotes dead managers out of Raft one at a time, as safety.md 2 allows, before any other promotion or demotion. A
 * manager that was promoted but never joined Raft cannot be demoted, so it is force-removed.
 *
 * A manager is dead if its machine is gone or it is being replaced as unhealthy. One that never joined Raft but still
 * has a machine may hold data, so it is removed like any other node (removal.ts).
 */
function planDeadManagers(situation: LiveSituation, toReplace: readonly LeavingNode[]): PartialPlan {
  const orphanIds = new Set(situation.orphanedMembers.map(({ id }) => id));
  const withoutMachine = situation.swarm.members.filter((m) => orphanIds.has(m.id));
  const gone = withoutMachine.filter((m) => isManagedMember(m, situation.record.spec));
  const failed = toReplace.filter(({ announced }) => !announced);
  const removable = gone.filter((m) => holdLabelOf(m) === null);
  const dead = [...removable, ...failed.flatMap(({ node }) => node.member ?? [])];
  const raft = raftOf(situation.swarm.members);
  const holds = withoutMachine
    .filter((m) => isUnreachable(m) || isRoleOnlyManager(m))
    .flatMap((m) => {
      const holdLabel = holdLabelOf(m);
      if (!gone.includes(m)) return [unmanagedManagerHold(situation.record.cluster, m)];
      return holdLabel === null
        ? []
        : [labelHold(situation.record.cluster, `remove ${m.hostname} from the Raft cluster`, m.hostname, holdLabel)];
    });
  const isStuckInRaft = (m: Member): boolean => !canLeave(m, raft);
  const nextToDemote = dead.find((m) => m.role === 'manager' && isUnreachable(m));
  const stuck = raft.demoting.filter(isStuckInRaft);
  const needed = stuck.find((m) => m.manager?.reachability === 'reachable');
  if (nextToDemote && needed) {
    const label = holdLabelOf(needed);
    if (label === null) return { steps: [cancelDemotion(needed, nextToDemote)], holds, waits: [] };
    holds.push(
      labelHold(situation.record.cluster, `cancel the demotion of ${needed.hostname}`, needed.hostname, label),
    );
  }
  holds.push(...stuck.map(cannotLeaveRaftHold));
  const roleOnlyManager = removable.find(isRoleOnlyManager);
  if (roleOnlyManager) return { steps: [removeRoleOnlyManager(roleOnlyManager)], holds, waits: [] };
  const waits = raft.demoting
    .filter((m) => !isStuckInRaft(m))
    .map(({ hostname }) => ({ what: `${hostname} is leaving the Raft cluster`, recheckMs: RAFT_RECHECK_MS }));
  if (nextToDemote === undefined) return { steps: [], holds, waits };
  const blockedReason = isManagerChangeInProgress(raft)
    ? 'another change of the managers is in progress'
    : mayRemoveDead(raft)
      ? reasonToDoubtFailure(situation, nextToDemote)
      : 'too few managers are reachable';
  if (blockedReason !== null) {
    const wait = {
      what: `${nextToDemote.hostname} has failed but remains in Raft: ${blockedReason}`,
      recheckMs: SLOW_RECHECK_MS,
    };
    return { steps: [], holds, waits: [...waits, wait] };
  }
  const why = gone.includes(nextToDemote)
    ? memberRemovalReason(nextToDemote, situation.record.spec, situation.nodes)
    : 'the manager did not recover';
  const { id: node, version, hostname } = nextToDemote;
  return { steps: [{ kind: 'demote', node, version, hostname, why }], holds, waits };
}

/**
 * Why the manager `dead` should not be demoted yet, or null if its failure is credible. A new leader lists managers as
 * reachable before it has heard from them. If skep cannot reach them either, they may be the dead ones, and `dead` may
 * be recovering.
 */
function reasonToDoubtFailure({ nodes, swarm }: LiveSituation, dead: Member): string | null {
  const reachableIds = new Set(nodes.flatMap(({ machine, member }) => (machine.engine && member ? [member.id] : [])));
  const isDoubtful = ({ id, manager, state }: Member): boolean =>
    id !== dead.id && manager?.reachability === 'reachable' && state === 'unknown' && !reachableIds.has(id);
  return swarm.members.some(isDoubtful) ? 'the swarm does not list all its nodes yet' : null;
}

const isUnreachable = ({ manager }: Member): boolean => manager?.reachability === 'unreachable';

/**
 * Whether a Down member has the manager role but is not in Raft, so that Docker can no longer demote it. It died
 * between promotion and joining Raft, or was left behind by a forced new cluster.
 */
export const isRoleOnlyManager = ({ role, manager, state }: Member): boolean =>
  role === 'manager' && manager === null && state === 'down';

/** Removal steps for role-only managers that skep created and whose machines are gone. */
export const roleOnlyManagerRemovals = ({ record, orphanedMembers }: Situation): readonly Step[] =>
  orphanedMembers
    .filter((m) => isRoleOnlyManager(m) && isManagedMember(m, record.spec) && holdLabelOf(m) === null)
    .map(removeRoleOnlyManager);

export const removeRoleOnlyManager = ({ id, hostname }: Member): Step => ({
  kind: 'remove-member',
  node: id,
  hostname,
  force: true,
  why: 'the node is down, and a manager by role only: it is not a Raft member',
});

/**
 * The demoted manager cannot leave Raft while the dead one is a member, and would follow it out at once. It is still a
 * member itself, so restoring its role changes no quorum.
 */
const cancelDemotion = ({ id, version, hostname }: Member, dead: Member): Step => ({
  kind: 'promote',
  node: id,
  version,
  hostname,
  why: `its demotion cannot finish, because ${dead.hostname} has failed and the quorum needs its vote`,
});

const cannotLeaveRaftHold = ({ hostname }: Member): Hold => ({
  reason: 'MembershipUnsettled',
  what: 'every change to the managers',
  why: `${hostname} is demoted but cannot leave Raft: the other reachable managers would not form a quorum`,
  ...clearedBy('bring the unreachable managers back. If skep replaces one instead, it first cancels this demotion'),
});

const unmanagedManagerHold = (cluster: string, member: Member): Hold => ({
  reason: 'MembershipUnsettled',
  what: 'every change to the managers',
  why: `${member.hostname} is a manager that skep did not create, so skep does not rely on it`,
  ...clearedBy(
    commandStep(
      '',
      (isRoleOnlyManager(member) ? REMEDIATION_COMMANDS.removeMember : REMEDIATION_COMMANDS.demote)(
        cluster,
        member.hostname,
      ),
    ),
  ),
});

/**
 * Demotes the first manager in `retiring` that is not held, or returns their holds if all are. Returns neither while a
 * demotion is unsafe: managers leave one at a time, and only while the swarm knows the state of its nodes and all Raft
 * members are reachable and outnumber the declared count.
 */
function planDemotion(
  cluster: string,
  retiring: readonly Node[],
  pool: DesiredPool,
  swarm: SwarmView,
): { readonly steps: readonly Step[]; readonly holds: readonly Hold[] } {
  const raft = raftOf(swarm.members);
  const due = retiring.flatMap(({ machine, member }) => (member?.role === 'manager' ? [{ machine, member }] : []));
  const holds: Hold[] = [];
  if (isManagerChangeInProgress(raft) || !mayDemote(raft, pool.count)) return { steps: [], holds };
  // After a leader change, the swarm does not yet know which members are up.
  if (swarm.members.some((m) => m.state === 'unknown' && !isJoining(m))) return { steps: [], holds };
  for (const { machine, member } of due) {
    const hold = demotionHoldOf(cluster, { machine, member }, pool, swarm);
    if (hold) holds.push(hold);
    else {
      const why = `managers: ${pool.count} declared, ${raft.n} present`;
      const { id: node, version, hostname } = member;
      return { steps: [{ kind: 'demote', node, version, hostname, why }], holds: [] };
    }
  }
  return { steps: [], holds };
}

function demotionHoldOf(
  cluster: string,
  { machine, member }: Pick<Node, 'machine' | 'member'>,
  pool: DesiredPool,
  swarm: SwarmView,
): Hold | null {
  if (member?.role !== 'manager') return null;
  const hold = operatorHold(cluster, { machine, member }, 'demote');
  // A manually promoted worker is only demoted, not drained, so drain checks do not apply.
  if (hold !== null || machine.pool !== MANAGERS) return hold;
  return drainSafetyHold(cluster, { machine, member, swarm, pool, intent: 'replace' });
}

/**
 * The retiring managers to consider for demotion. Two managers lose their quorum if either fails. So when three become
 * one, and one of the two that leave is held, the other stays too.
 */
function withoutStopAtTwo({ record, desired, swarm }: LiveSituation, retiring: readonly Node[]): readonly Node[] {
  if (raftOf(swarm.members).n !== 3 || retiring.length !== 2) return retiring;
  const held = retiring.filter((node) => demotionHoldOf(record.cluster, node, desired.pools[0], swarm) !== null);
  return held.length > 0 ? held : retiring;
}

/**
 * The retiring managers, without the last manager that is not `due` to leave at once. A successor that is being terminated,
 * but is held for its data, would otherwise have the only copy of the swarm's state. One that is held keeps its hold.
 */
function withoutLastManager(
  { record, desired, swarm }: LiveSituation,
  retiring: readonly Node[],
  due: readonly Node[],
): readonly Node[] {
  const others = swarm.members.filter(
    ({ id, role }) => role === 'manager' && due.every(({ member }) => member?.id !== id),
  );
  return others.length > 1
    ? retiring
    : retiring.filter((node) => demotionHoldOf(record.cluster, node, desired.pools[0], swarm) !== null);
}

/**
 * The steps that promote new or reassigned nodes of the manager pool, to fill vacancies or to replace a retiring manager.
 * All are promoted at once until the cluster is first Ready, and afterwards one at a time, as safety.md 2 allows.
 * @param retiring managers that leave Raft once they have been replaced
 */
export function planPromotions(
  situation: LiveSituation,
  nodes: readonly Node[],
  retiring: readonly Node[],
): readonly Step[] {
  const { desired, record, swarm, facts } = situation;
  const declared = desired.pools[0].count;
  const raft = raftOf(swarm.members);
  const vacancies = declared - raft.n - raft.promoting.length;
  const eligible = nodes.flatMap(({ machine, member, isReassigned }) =>
    machine.pool === MANAGERS &&
    machine.engine !== null &&
    member?.role === 'worker' &&
    member.manager === null &&
    // Managers are promoted before admission. A worker that was admitted to this pool is never promoted again.
    (isReassigned ? !isLeaving({ member }) : isJoining(member)) &&
    holdLabelOf(member) === null &&
    member.state === 'ready'
      ? [member]
      : [],
  );
  // Two managers lose their quorum if either fails, so a working worker waits until the third server has joined.
  const wouldStopAtTwo = declared > 1 && raft.n + eligible.length === 2;
  const candidates = [...eligible.filter(isJoining), ...eligible.filter((m) => !isJoining(m) && !wouldStopAtTwo)];
  // If all managers leave and fewer follow, none could be demoted before the controller has a new manager to move to.
  const hasController = facts.succession !== undefined || runsOnManagers(desired.spec);
  const seats = hasController && stayingManagers(situation).length === 0 ? Math.max(declared, raft.n) : declared;
  const isReplacing = raft.n === seats && retiring.length > 0;
  const isBeingCreated = record.firstReadyAt === null && vacancies > 0;
  const maxPromotions = isBeingCreated
    ? vacancies
    : !isManagerChangeInProgress(raft) && mayPromote(raft, seats, isReplacing)
      ? 1
      : 0;
  return candidates.slice(0, Math.max(0, maxPromotions)).map((member) => ({
    kind: 'promote',
    node: member.id,
    version: member.version,
    hostname: member.hostname,
    why: `managers: ${declared} declared, ${raft.n} present`,
  }));
}

/**
 * Plans the next change of Raft membership: the removal of a dead manager, or else promotions, or else one demotion.
 * All changes are held while Raft has members that the swarm's node list lacks.
 * @param staying nodes that may be promoted
 * @param toReplace nodes that are being replaced because they are unhealthy, demoted or about to be terminated
 */
export function planManagerChanges(
  situation: LiveSituation,
  staying: readonly Node[],
  toReplace: readonly LeavingNode[],
  { retiring, retiringHold }: Retiring,
): PartialPlan {
  const { desired, nodes, swarm } = situation;
  const unlistedPeers = unlistedRaftPeers(swarm, nodes);
  if (unlistedPeers.length > 0) return { ...EMPTY_PARTIAL_PLAN, holds: [unlistedPeersHold(unlistedPeers)] };
  const dead = planDeadManagers(situation, toReplace);
  if (dead.steps.length > 0) return dead;
  // Neither a manually promoted worker nor an unhealthy but reachable manager belongs in Raft.
  const misplaced = nodes.filter((n) => n.machine.pool !== MANAGERS && n.member?.role === 'manager');
  const due = [...toReplace.map((c) => c.node), ...(situation.mayShrink ? misplaced : [])];
  const promotions = planPromotions(situation, staying, [...due, ...retiring]);
  if (promotions.length > 0) {
    const logWait = raftLogWait(situation);
    if (logWait) return { ...dead, waits: [...dead.waits, logWait] };
    const stateSizeHold = largeStateHold(swarm);
    return stateSizeHold ? { ...dead, holds: [...dead.holds, stateSizeHold] } : { ...dead, steps: promotions };
  }
  const [pool] = desired.pools;
  // A manager whose entry was deleted from the spec is healthy, so it can wait for another one.
  const undeclared = due.filter(
    ({ machine, member }) => machine.leaving?.cause === 'undeclared' && member?.role === 'manager',
  );
  const leavingNow = withoutStopAtTwo(situation, undeclared);
  const dueNow = due.filter((node) => !undeclared.includes(node) || leavingNow.includes(node));
  const retiringNow = withoutStopAtTwo(situation, withoutLastManager(situation, retiring, due));
  // These corrections are immediate. Demotions caused by the spec may have to wait.
  const demotion = planDemotion(
    situation.record.cluster,
    retiringHold === null ? [...dueNow, ...retiringNow] : dueNow,
    pool,
    swarm,
  );
  const deferredHolds =
    retiringHold === null
      ? []
      : blockedDemotionHolds(planDemotion(situation.record.cluster, retiring, pool, swarm), retiringHold);
  const holds = [...dead.holds, ...demotion.holds, ...deferredHolds];
  if (demotion.steps.length > 0 && awaitsSuccessor(situation, [...due, ...retiring])) {
    const handover = planHandoverWait(situation, [...due, ...retiring]);
    return { steps: [], holds: [...holds, ...handover.holds], waits: [...dead.waits, ...handover.waits] };
  }
  const stopped = stoppedServiceIn(situation);
  const isUrgent = (step: Step): boolean =>
    due.some((node) => !undeclared.includes(node) && 'node' in step && node.member?.id === step.node);
  if (stopped !== undefined && !demotion.steps.every(isUrgent)) {
    const what = `no healthy manager is demoted while skep has stopped ${stopped}`;
    return { steps: [], holds, waits: [...dead.waits, { what, recheckMs: SLOW_RECHECK_MS }] };
  }
  const catchUpWait = handoverWait(demotion.steps, situation);
  return catchUpWait
    ? { steps: [], holds, waits: [...dead.waits, catchUpWait] }
    : { ...dead, steps: demotion.steps, holds };
}

/** Leaves a 25% margin for state that skep cannot measure. */
const LARGE_STATE_BYTES = RAFT_CHUNK_BYTES * 0.75;

/**
 * The hold on promotions while the swarm state is large and a manager runs a Docker version that corrupts it in
 * transfer. A new manager would receive this much state in chunks, which triggers the bug, and the leader then fails
 * too. Null if the state is small or no manager is affected.
 */
function largeStateHold({ stateBytes = 0, members }: SwarmView): Hold | null {
  const affected = members.filter(({ manager, engineVersion }) => manager !== null && hasRaftChunkBug(engineVersion));
  const [first] = affected;
  if (first === undefined || stateBytes < LARGE_STATE_BYTES) return null;
  return {
    reason: 'MembershipUnsettled',
    what: 'promote another node',
    why: `configs, secrets and services total about ${(stateBytes / 1e6).toFixed(0)} MB, and with Docker ${first.engineVersion} on ${affected.map(({ hostname }) => hostname).join(', ')}, adding a manager can destroy a swarm with more than 4 MB of state`,
    ...clearedBy('upgrade Docker on those nodes to 29.7.0 or newer, one node at a time'),
  };
}

/**
 * Chooses what to report for a demotion that `hold` postpones: `hold` itself if the demotion was otherwise possible, or
 * else the holds that an operator must clear first.
 */
const blockedDemotionHolds = ({ steps, holds }: ReturnType<typeof planDemotion>, hold: Hold): readonly Hold[] =>
  steps.length > 0 ? [hold] : holds;

/** Raft members that are missing from the node list. They make any manager count from that list wrong. */
function unlistedRaftPeers(swarm: SwarmView, nodes: readonly Node[]): readonly string[] {
  const peers = nodes.find((n) => n.machine.id === swarm.through)?.machine.engine?.peers ?? [];
  return peers.filter((id) => swarm.members.every((m) => m.id !== id));
}

const unlistedPeersHold = (unlistedPeers: readonly string[]): Hold => ({
  reason: 'MembershipUnsettled',
  what: 'every change to the managers',
  why: `Raft has members that are missing from the node list: ${unlistedPeers.join(', ')}`,
  ...clearedBy('the leader removes them automatically once enough managers are reachable'),
});
