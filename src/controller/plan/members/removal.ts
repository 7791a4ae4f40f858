import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import type { Desired } from '../../../model/desired.ts';
import { clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { MANAGERS } from '../../../model/ids.ts';
import type { Wait } from '../../../model/plan.ts';
import { rolloutPolicy } from '../../../model/policy/rollout-policy.ts';
import type { Step } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { raftOf } from '../../../model/swarm/quorum.ts';
import type { Member, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { type DrainPolicy, planDrain } from '../drains/drain.ts';
import { localDataHold } from '../drains/local-data.ts';
import { tasksOn } from '../drains/placement.ts';
import { withLostServerAdvice } from '../drains/restored-data.ts';
import { stoppedServiceIn } from '../drains/stopped-service.ts';
import { servicesAwaitedOn } from '../drains/task-counts.ts';
import { leavesBeforeReplacement } from '../healing/dead-instances.ts';
import type { LeavingNode } from '../leaving-nodes.ts';
import {
  describeUnreachableEngine,
  holdLabelOf,
  isJoining,
  isLeaving,
  isManagedMember,
  labelsFor,
  type Node,
} from '../nodes.ts';
import { planRestart } from '../rollout/restarts.ts';
import { planInPlaceUpgrade } from '../rollout/upgrade-in-place.ts';
import { setNode } from '../set-node.ts';
import { type LiveSituation, operatorHold, type PartialPlan } from '../situation.ts';
import { deregistrationWait, planDeregistration } from './deregistration.ts';
import { isRoleOnlyManager, removeRoleOnlyManager } from './managers.ts';

/** Polling interval while waiting to start a drain, which takes seconds. */
const DRAIN_RECHECK_MS = 500;
/**
 * Polling interval after a failed observation or for an unreachable engine. Matches the rate at which swarm states
 * change.
 */
const UNREACHABLE_RECHECK_MS = 1_000;

/**
 * Plans the next action for each leaving node: its drain, and then its removal, in-place upgrade or reboot. Nodes to
 * remove are drained together so that no task moves twice, and each is removed when its own drain completes.
 * @param mayStart false if drains for a removal must wait while a rollout pauses or reactivates other nodes
 */
export function planShrinking(
  situation: LiveSituation,
  leavingNodes: readonly LeavingNode[],
  mayStart: boolean,
): PartialPlan {
  const leaving = leavingNodes.flatMap(({ node }) => node.member ?? []);
  const actions = leavingNodes.flatMap((leavingNode) =>
    leavingNode.restart
      ? planRestart(situation, leavingNode.node, leavingNode.restart)
      : leavingNode.isUpgraded
        ? planInPlaceUpgrade(situation, leavingNode)
        : planLeaving(situation, leavingNode, leaving, mayStart),
  );
  return {
    steps: pauseBeforeDraining(
      actions.flatMap((a) => ('kind' in a ? [a] : [])),
      leavingNodes,
      situation.swarm,
    ),
    holds: actions.flatMap((a) => ('reason' in a ? [a] : [])),
    waits: actions.flatMap((a) => ('recheckMs' in a ? [a] : [])),
  };
}

/**
 * Returns the steps, with pauses in place of drains where draining several nodes at once could waste restart attempts.
 * A task may move to a node that is about to be drained too, and each move costs a restart attempt. If a service limits
 * its attempts, all these nodes are paused first and drained in the next reconciliation.
 */
function pauseBeforeDraining(
  steps: readonly Step[],
  leavingNodes: readonly LeavingNode[],
  swarm: SwarmView,
): readonly Step[] {
  const activeIds = new Set<string>(
    leavingNodes.flatMap(({ node: { member }, announced }) =>
      member?.availability === 'active' && !announced?.isUrgent ? [member.id] : [],
    ),
  );
  const drained = steps.flatMap((s) => (s.kind === 'set-node' && s.availability === 'drain' ? [s.node] : []));
  const limited = new Set(swarm.services.filter((s) => s.restartMaxAttempts > 0).map((s) => s.id));
  const isLimited = drained.some((node) => tasksOn(node, swarm).some(({ serviceId }) => limited.has(serviceId)));
  if (drained.length < 2 || !isLimited || !drained.some((node) => activeIds.has(node))) return steps;
  return steps.flatMap((step): readonly Step[] => {
    if (step.kind !== 'set-node' || step.availability !== 'drain') return [step];
    return activeIds.has(step.node) ? [{ ...step, availability: 'pause' }] : [];
  });
}

/**
 * Returns the next step toward removing a node, or the hold or wait that prevents it. A manager must first leave Raft.
 * A node that is not in the swarm, is not admitted yet and runs no tasks, or is Down and being replaced needs no drain.
 * Any other node is drained first.
 * @param leaving all members that are leaving, which cannot receive this node's tasks
 * @param mayStart false if the drain must not start yet
 */
function planLeaving(
  situation: LiveSituation,
  leavingNode: LeavingNode,
  leaving: readonly Member[],
  mayStart: boolean,
): Step | Hold | Wait {
  const { desired, swarm } = situation;
  const { node, why, replaced, intent, announced } = leavingNode;
  const { machine, member } = node;
  const pool = node.pool ?? undeclaredPolicy(desired);
  const dataHold =
    pool.localData === 'Protect'
      ? localDataHold(situation.record.cluster, node, swarm, intent, situation.record.recoveredAt)
      : null;
  /** Local data is checked again at the end of a drain, since a task may have written some in the meantime. */
  const remove = (reason: string): Step | Hold | Wait =>
    dataHold ?? deregistrationWait(machine) ?? { kind: 'remove-machine', machine: machine.id, why: reason };
  const engineWait: Wait = { what: describeUnreachableEngine(machine), recheckMs: UNREACHABLE_RECHECK_MS };
  if (machine.state === 'unknown')
    return { what: `${machine.id} could not be observed`, recheckMs: UNREACHABLE_RECHECK_MS };
  const inRaft = member?.manager || member?.role === 'manager';
  const isManagerByRoleOnly = member !== null && isRoleOnlyManager(member);
  if (!isManagerByRoleOnly && (inRaft || (replaced && awaitsReplacementManager(situation, node, leaving)))) {
    const what = `${machine.id} is removed once ${inRaft ? 'it has left the Raft cluster' : 'another manager has replaced it'}`;
    return { what, recheckMs: UNREACHABLE_RECHECK_MS };
  }
  // A manager that was removed from Raft while partitioned does not know it. For a listed member, the swarm's view is
  // more recent.
  if (member === null && machine.engine?.isManager) return managerHold(machine.id, desired);
  const hold = operatorHold(situation.record.cluster, node, 'remove');
  if (hold) return hold;
  if (isManagerByRoleOnly) return dataHold ?? removeRoleOnlyManager(member);
  if (replaced && member?.state === 'down')
    return dataHold ? withLostServerAdvice(dataHold, machine, situation) : (leavingNode.hold ?? remove(why));
  if (replaced && machine.state === 'stopped' && member !== null)
    return { what: `the swarm does not report ${machine.id} as down yet`, recheckMs: UNREACHABLE_RECHECK_MS };
  if (member === null) {
    // A join stays pending forever if the manager that served it dies, so skep does not wait for the join of a node
    // that is being replaced.
    const { engine, createdAt } = machine;
    if (engine?.swarm === 'pending' && !replaced && situation.now - createdAt < startupMs(desired, machine.pool))
      return { what: `${machine.id} is still joining`, recheckMs: DRAIN_RECHECK_MS };
    // The machine has just left, or cannot tell which of several members with its hostname it is. One of them may have
    // tasks.
    const sameHostname = swarm.members.filter((m) => m.hostname === machine.id);
    if (sameHostname.some((m) => m.manager !== null)) return managerHold(machine.id, desired);
    const hasLiveMember = sameHostname.some((m) => m.state !== 'down');
    const notDown: Wait = {
      what: `a swarm node named ${machine.id} is not down yet`,
      recheckMs: UNREACHABLE_RECHECK_MS,
    };
    return !hasLiveMember ? remove(why) : machine.engine === null ? engineWait : notDown;
  }
  // Once the server is removed from the spec, only the drain label identifies its member as managed.
  const isEmpty = isJoining(member) && member.availability === 'pause' && !hasTasks(member, swarm);
  if (isEmpty && isManagedMember(member, situation.record.spec)) return remove(why);
  // The destination of its move has failed since the drain started, so the services must be able to return, or be restored here.
  const isMoveSource = situation.copies.some(
    ({ disk, mark, unverified }) => (unverified || mark === 'emptied') && disk?.node === member.hostname,
  );
  const [cancellation] = dataHold && isMoveSource && !announced ? planDrainCancellations([node]) : [];
  if (cancellation) return cancellation;
  if (leavingNode.hold) return leavingNode.hold;
  if (announced?.hold) return announced.hold;
  if (announced?.after) {
    const what = `${machine.id}: ${why}; it is drained once ${announced.after}`;
    return { what, recheckMs: DRAIN_RECHECK_MS };
  }
  const isUrgent = announced?.isUrgent ?? false;
  const stopped = !isUrgent && member.state !== 'down' && stoppedServiceIn(situation, member.hostname);
  if (stopped)
    return { what: `${machine.id} is not drained while skep has stopped ${stopped}`, recheckMs: DRAIN_RECHECK_MS };
  const drain = planDrain(situation.record.cluster, {
    machine,
    member,
    swarm,
    pool,
    now: situation.now,
    term: situation.facts.term,
    leaving,
    why,
    intent,
    isUrgent,
  });
  switch (drain.kind) {
    case 'begin': {
      // A new leader does not yet know the running task counts. That matters only if services run on this node.
      const isTaskCountUnknown =
        swarm.members.some((m) => m.state === 'unknown' && !isJoining(m)) &&
        servicesAwaitedOn(member, swarm).length > 0;
      const what = `the swarm does not list all its nodes yet; then ${machine.id} is drained`;
      if (isTaskCountUnknown) return { what, recheckMs: DRAIN_RECHECK_MS };
      if (!mayStart) return { what: `${machine.id} is drained next`, recheckMs: DRAIN_RECHECK_MS };
      const deregister = () => remove(`${why}; it is drained once the load balancer has deregistered it`);
      return (isUrgent ? null : planDeregistration(drain.step, { machine, member, swarm }, deregister)) ?? drain.step;
    }
    case 'held':
      return drain.hold;
    case 'running':
      return drain.wait;
    case 'over':
      if (isUrgent) return { what: `${machine.id} is drained, and ${why}`, recheckMs: UNREACHABLE_RECHECK_MS };
      if (machine.state === 'running' && machine.engine === null && member.state !== 'down') return engineWait;
      return remove(`${why}; the drain is complete`);
  }
}

/** Cancels drains that skep started and no longer needs, e.g. because the declared count was raised again. */
export function planDrainCancellations(staying: readonly Node[]): readonly Step[] {
  return staying.flatMap(({ machine, member, pool }): readonly Step[] => {
    if (!pool || !member || !isLeaving({ member }) || holdLabelOf(member) !== null) return [];
    // Its engine may be down for an upgrade.
    if (pool.listed.length > 0 && machine.engine === null) return [];
    const { [LABEL.intent]: _i, [LABEL.since]: _s, [LABEL.strength]: _t, ...labels } = member.labels;
    return [
      setNode(member, {
        availability: pool.availability,
        labels: { ...labelsFor(pool, machine, member), ...labels },
        why: 'the drain is no longer needed',
      }),
    ];
  });
}

/**
 * Whether the removal of this former manager must wait: while a Raft member is unreachable, or while its seat is vacant
 * and another machine can fill it. False for a machine that never joined, a worker whose server is to become a manager,
 * and a dead EC2 instance that must go first (`leavesBeforeReplacement`).
 */
function awaitsReplacementManager(situation: LiveSituation, node: Node, leaving: readonly Member[]): boolean {
  const { machine, member } = node;
  const { desired, swarm } = situation;
  if (machine.pool !== MANAGERS || !isInManagerPool(member) || leavesBeforeReplacement(node, situation)) return false;
  const { n, reachable } = raftOf(swarm.members);
  // If more managers are waiting than seats are vacant, some seats are already filled. The last server that could fill
  // another may be among those waiting.
  const waiting = leaving.filter(
    (other) => isInManagerPool(other) && other.role !== 'manager' && !other.manager,
  ).length;
  return reachable < n || (desired.pools[0].count - n >= waiting && canAddManager(situation));
}

/** Whether another machine can become a manager. All servers listed in the spec may already be in use. */
function canAddManager({ desired, infrastructure: { machines, benched = [], refused = [] } }: LiveSituation): boolean {
  const usedIds = new Set<string>([...[...machines, ...refused].map(({ id }) => id), ...benched]);
  return desired.namedBy !== 'document' || desired.pools[0].listed.some(({ id }) => !usedIds.has(id));
}

const isInManagerPool = (member: Member | null): boolean => member?.labels[LABEL.pool] === MANAGERS;

const hasTasks = (member: Member, swarm: SwarmView): boolean =>
  tasksOn(member.id, swarm).some((t) => t.state === 'running');

/** The startup timeout. An undeclared pool uses that of the managers. */
const startupMs = ({ pools }: Desired, name: string): number =>
  (pools.find((p) => p.name === name) ?? pools[0]).health.startupTimeoutMs;

/** The policy for an undeclared pool: the spec's rollout settings, with local data protected as a precaution. */
const undeclaredPolicy = ({ spec }: Desired): DrainPolicy => ({
  localData: 'Protect',
  rollout: rolloutPolicy(spec.spec.rollout, {}, 0),
});

/** The hold on removing a machine that may still be a manager, although skep cannot match it to a swarm member. */
function managerHold(machine: string, { spec }: Desired): Hold {
  return {
    reason: 'MembershipUnsettled',
    what: `remove ${machine}`,
    why: 'the node reports that it is a manager, and the swarm does not list it as a worker',
    ...clearedBy(
      'the node learns of its demotion',
      commandStep(
        "or, if other managers have the swarm's state, delete this node's copy of it: ",
        REMEDIATION_COMMANDS.leave(machine, spec.spec.provider),
      ),
    ),
  };
}
