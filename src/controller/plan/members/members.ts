import type { Desired } from '../../../model/desired.ts';
import { MANAGERS } from '../../../model/ids.ts';
import type { Machine } from '../../../model/observed.ts';
import type { Wait } from '../../../model/plan.ts';
import { describeProblem } from '../../../model/problem.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import type { Member, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { hasGuardedData, localDataHold } from '../drains/local-data.ts';
import { stoppedServiceIn } from '../drains/stopped-service.ts';
import { planSurgeCleanup } from '../drains/surge.ts';
import {
  type DriftCorrectionPlan,
  mergeCorrections,
  planNodeCorrections,
  planOptions,
  retiredLabelKeys,
} from '../drift-correction.ts';
import { nodesAwaitingImages, withoutLastImageHolders } from '../image-supply.ts';
import type { LeavingNode } from '../leaving-nodes.ts';
import { holdLabelOf, intentOf, isExpired, isJoining, isNodeIdUnknown, labelsFor, type Node } from '../nodes.ts';
import {
  identityHold,
  planUnreachableManagers,
  planUnreachableSwarm,
  swarmGoneHold,
} from '../recovery/unreachable-swarm.ts';
import { checkReturningNodes } from '../rollout/returning.ts';
import type { RolloutPlan } from '../rollout/rollout.ts';
import { setNode } from '../set-node.ts';
import { EMPTY_PARTIAL_PLAN, isLive, merge, type PartialPlan, type Situation, SLOW_RECHECK_MS } from '../situation.ts';
import { planGoneMembers } from './gone-members.ts';
import { planManagerChanges, roleOnlyManagerRemovals } from './managers.ts';
import { planDrainCancellations, planShrinking } from './removal.ts';

/** Turns a machine with a reachable engine into an admitted node: images, join, labels, role, availability. */

/** Loads each image in `local.preloadImages` into the engines that lack it. */
export function planImagePreloads(nodes: readonly Node[]): readonly Step[] {
  return nodes.flatMap(({ machine }) =>
    (machine.engine?.missingImages ?? []).map(
      (image): Step => ({ kind: 'load-image', machine: machine.id, image, why: `${image} is in local.preloadImages` }),
    ),
  );
}

/**
 * The step that initializes the swarm, once per cluster, on the founder: the first manager, which the record names.
 * Empty until the founder's engine responds, and if the record has a swarm ID or any machine has, or may have, swarm
 * state on disk (S3).
 */
export function planInit(desired: Desired, record: ClusterRecord, machines: readonly Machine[]): readonly Step[] {
  if (record.swarmId !== null) return [];
  if (machines.some(({ engine }) => engine !== null && (engine.swarm !== 'inactive' || engine.holdsSwarm))) return [];
  if (machines.some((m) => m.state === 'unknown' || (m.state === 'stopped' && !m.neverStarted))) return [];
  const founder = machines.find((m) => m.id === record.founder);
  if (founder?.engine?.swarm !== 'inactive') return [];
  const { givenUp } = record;
  const options = { ...desired.swarm, ...desired.swarmOptions, ...(givenUp && { givenUp }) };
  return [{ kind: 'init-swarm', machine: founder.id, options, why: 'no machine has swarm state yet' }];
}

/**
 * Makes machines that cannot enter the swarm leave it, so that they can rejoin: machines whose join failed, a founder
 * whose init failed, and non-Raft members with an expired certificate. Never includes a machine that may recover on its
 * own.
 */
export function planLeaves(record: ClusterRecord, nodes: readonly Node[], swarm: SwarmView | null): readonly Step[] {
  return nodes.flatMap(({ machine }): readonly Step[] => {
    if (machine.engine?.swarm !== 'error' || !isNodeIdUnknown(machine)) return [];
    if (swarm && isExpired(machine) && swarm.members.every((m) => m.hostname !== machine.id || mayRejoin(m)))
      return [{ kind: 'leave', machine: machine.id, why: 'its certificate expired while the node was offline' }];
    const isNotMember = swarm
      ? swarm.members.every((m) => m.hostname !== machine.id)
      : record.swarmId === null && machine.id === record.founder;
    const why = `its join failed: ${machine.engine.error ?? 'no reason given'}`;
    return isNotMember ? [{ kind: 'leave', machine: machine.id, why }] : [];
  });
}

/**
 * The steps that make the remaining members of an abandoned swarm leave it: the workers that were unreachable when an
 * operator started over. Empty until the founder of the new swarm is ready to initialize it, so that their tasks keep
 * running. Null if no swarm was abandoned, or a new one may already exist.
 */
function planLateLeaves({ record, nodes }: Situation): readonly Step[] | null {
  if (record.swarmId !== null || record.recoveredAt === undefined) return null;
  const founder = nodes.find(({ machine }) => machine.id === record.founder)?.machine;
  if (founder?.engine === null || nodes.some(({ machine }) => machine.engine?.isManager)) return null;
  if (founder?.engine?.swarm !== 'inactive') return [];
  return nodes.flatMap(({ machine: { id, engine } }): readonly Step[] =>
    engine === null || engine.swarm === 'inactive'
      ? []
      : [{ kind: 'leave', machine: id, why: 'its previous swarm was abandoned' }],
  );
}

/** Whether skep may make this member leave the swarm and join again: it is not in Raft and has no `skep.hold` label. */
const mayRejoin = (member: Member): boolean => member.manager === null && holdLabelOf(member) === null;

/**
 * Joins every machine whose engine is up and not in a swarm. No machine joins until the swarm ID is persisted. Until
 * then only the founder can be lost, and skep may initialize another swarm (S3).
 */
function planJoins(record: ClusterRecord, nodes: readonly Node[], swarm: SwarmView): readonly Step[] {
  if (record.swarmId === null) return [];
  return nodes.flatMap(({ machine }): readonly Step[] => {
    if (machine.engine?.swarm !== 'inactive' || machine.engine.nodeId) return [];
    return [{ kind: 'join', machine: machine.id, through: swarm.through, why: 'its engine is up and not in a swarm' }];
  });
}

/**
 * The steps that admit new nodes. A node joins paused, and admission gives it its pool's labels and availability. It
 * must first be ready, have its preloaded images and, in the manager pool, be promoted. Nodes that are leaving or
 * labelled `skep.hold` are skipped.
 */
export function planAdmission(record: ClusterRecord, nodes: readonly Node[]): readonly Step[] {
  return nodes.flatMap(({ machine, member, pool }): readonly Step[] => {
    if (!pool || !member || !isJoining(member) || member.state !== 'ready') return [];
    if (member.availability !== 'pause') return [];
    if (machine.engine === null || (machine.engine.missingImages ?? []).length > 0) return [];
    if (intentOf(member) !== null || holdLabelOf(member) !== null) return [];
    if (pool.role === 'manager' && member.role !== 'manager') return [];
    return [
      setNode(member, {
        availability: pool.availability,
        labels: labelsFor(pool, machine, member, retiredLabelKeys(pool, record)),
        why: 'the node joined and has no labels yet',
      }),
    ];
  });
}

/** The waits for new nodes that are not admitted yet, because a service would start on them without its data. */
const admissionWaits = (unsafe: ReadonlyMap<Node, string>): readonly Wait[] =>
  [...unsafe]
    .filter(([{ member }]) => member !== null && isJoining(member))
    .map(([{ machine }, service]) => ({
      what: `${machine.id} takes tasks once ${service} has stopped and cannot start there without its data`,
      recheckMs: SLOW_RECHECK_MS,
    }));

export interface MembersPlan extends PartialPlan {
  /** Null if the swarm is unreachable. */
  readonly corrections: DriftCorrectionPlan | null;
}

/**
 * Plans swarm initialization and membership: joins, promotions, admissions, drains and removals.
 * @param unsafe the nodes on which a service would start without its data, and that service
 */
export function planMembers(
  situation: Situation,
  leavingNodes: readonly LeavingNode[],
  rollout: RolloutPlan | null,
  unsafe: ReadonlyMap<Node, string>,
): MembersPlan {
  const leaving = new Set(leavingNodes.map((l) => l.node));
  const staying = situation.nodes.filter((n) => !leaving.has(n));
  const images = planImagePreloads(staying);
  if (!isLive(situation))
    return { ...merge({ steps: images }, planWithoutSwarm(situation, leavingNodes, staying)), corrections: null };
  const { record, swarm } = situation;
  const conflict = identityHold(situation);
  if (conflict) {
    // A CA rotation cannot complete while Down members are listed.
    const isRotating = conflict.reason === 'MembershipUnsettled';
    const gone = isRotating ? [...planGoneMembers(situation).steps, ...roleOnlyManagerRemovals(situation)] : [];
    return { ...merge({ steps: [...images, ...gone], holds: [conflict] }), corrections: null };
  }
  // Stopped machines are started before their nodes are changed.
  const running = staying.filter(({ machine }) => machine.state !== 'stopped' && !machine.isDead);
  const admissible = staying.filter((n) => !rollout?.waiting.has(n));
  const holdBack = rollout?.steps ?? [];
  const corrections = mergeCorrections([planOptions(situation, swarm), correctNodes(situation, running)]);
  const retiring = {
    retiring: situation.mayShrink ? (rollout?.retiring ?? []) : [],
    retiringHold: rollout?.retiringHold ?? null,
  };
  const toReplace = leavingNodes.filter((l) => l.replaced);
  const managers = planManagerChanges(situation, admissible, toReplace, retiring);
  const drainable =
    managers.steps.length > 0 ? leavingNodes.filter((leavingNode) => !stopsManager(leavingNode)) : leavingNodes;
  const shrinking = situation.mayShrink
    ? withoutLastImageHolders(planShrinking(situation, drainable, holdBack.length === 0), situation)
    : EMPTY_PARTIAL_PLAN;
  const returning = checkReturningNodes(running, situation);
  const awaitingImages = nodesAwaitingImages(situation);
  const changes = merge(managers, {
    steps: [
      ...planAdmission(
        record,
        admissible.filter((node) => !unsafe.has(node) && !awaitingImages.has(node)),
      ),
      ...planDrainCancellations(returning.reactivatable),
      ...corrections.steps,
      ...holdBack,
    ],
    holds: returning.holds,
    waits: [...returning.waits, ...admissionWaits(unsafe), ...awaitingImages.values()],
  });
  const surgeCleanup = planSurgeCleanup(record.cluster, changes.steps, swarm);
  const mergedPlan = merge(
    { steps: [...images, ...planLeaves(record, staying, swarm), ...planJoins(record, staying, swarm)] },
    { ...changes, steps: surgeCleanup.steps },
    shrinking,
    { ...corrections, steps: [] },
    { ...surgeCleanup, steps: [] },
    planGoneMembers(situation),
  );
  return { ...mergedPlan, corrections };
}

/**
 * Corrects the nodes' labels and availability. Active nodes wait while a move, backup or restore has stopped a service, which
 * has no task that would hold a drain or a label change, and could not start again afterwards.
 */
function correctNodes(situation: Situation, nodes: readonly Node[]): DriftCorrectionPlan {
  const stopped = stoppedServiceIn(situation);
  const plan = planNodeCorrections(situation, nodes);
  if (stopped === undefined || plan.steps.length === 0) return plan;
  const inactive = nodes.filter(({ member }) => member?.availability !== 'active');
  const wait = { what: `no active node is changed while skep has stopped ${stopped}`, recheckMs: SLOW_RECHECK_MS };
  return { ...planNodeCorrections(situation, inactive), holds: plan.holds, waits: [...plan.waits, wait] };
}

/**
 * Whether an upgrade will stop a manager's engine. That must wait while another manager changes role, because both
 * together could lose the quorum.
 */
const stopsManager = ({ isUpgraded, node: { machine, member } }: LeavingNode): boolean =>
  isUpgraded === true && member?.manager != null && machine.engine !== null;

/** The plan when the swarm does not exist yet, is lost, or has no reachable manager. */
function planWithoutSwarm(
  situation: Situation,
  leavingNodes: readonly LeavingNode[],
  staying: readonly Node[],
): PartialPlan {
  const { desired, record, nodes, swarmProblem, facts } = situation;
  const lateLeaves = swarmProblem === null ? null : planLateLeaves(situation);
  if (lateLeaves) return { ...EMPTY_PARTIAL_PLAN, steps: lateLeaves };
  if (swarmProblem !== null) {
    // A throttled request is no evidence about the leader.
    const silentSince = swarmProblem.kind === 'throttled' ? null : facts.unreachableSince;
    const unreachablePlan = planUnreachableSwarm(situation, silentSince, describeProblem(swarmProblem));
    return { steps: planLeaves(record, nodes, null), ...unreachablePlan };
  }
  const machines = nodes.map((n) => n.machine);
  // Only a manager with an unreachable engine could still bring the swarm back.
  const isLost = record.swarmId !== null && machines.every((m) => m.pool !== MANAGERS || m.engine !== null);
  // Without a swarm, the only machines being replaced are those that never responded or never initialized one. They run
  // no tasks, but may have data from an abandoned swarm. A user-provided server keeps its disk.
  const guarded = usesExistingMachines(desired.spec.spec.provider)
    ? []
    : leavingNodes.filter(({ node }) => hasGuardedData(node, situation));
  const dataHolds = guarded.flatMap(
    ({ node }) => localDataHold(record.cluster, node, null, 'replace', record.recoveredAt) ?? [],
  );
  const removals = leavingNodes
    .filter((l) => !guarded.includes(l))
    .map((l): Step => ({ kind: 'remove-machine', machine: l.node.machine.id, why: l.why }));
  const unreachableManagers = record.swarmId === null ? EMPTY_PARTIAL_PLAN : planUnreachableManagers(situation);
  return {
    steps: [...planLeaves(record, staying, null), ...planInit(desired, record, machines), ...removals],
    holds: [...(isLost ? [swarmGoneHold(record, machines)] : unreachableManagers.holds), ...dataHolds],
    waits: unreachableManagers.waits,
  };
}
