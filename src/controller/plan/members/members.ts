import type { Desired } from '../../../model/desired.ts';
import { MANAGERS } from '../../../model/ids.ts';
import type { Machine } from '../../../model/observed.ts';
import { describeProblem } from '../../../model/problem.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import type { Member, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { planSurgeCleanup } from '../drains/surge.ts';
import type { Leaver } from '../leavers.ts';
import { holdLabelOf, intentOf, isExpired, isJoining, isNodeIdUnknown, labelsFor, type Node } from '../nodes.ts';
import {
  identityHold,
  planUnreachableManagers,
  planUnreachableSwarm,
  swarmGoneHold,
} from '../recovery/unreachable-swarm.ts';
import { checkReturningNodes } from '../rollout/returning.ts';
import type { Turnover } from '../rollout/rollout.ts';
import { setNode } from '../set-node.ts';
import { isLive, merge, NOTHING, type Part, type Situation } from '../situation.ts';
import { mergeUpkeep, planNodeUpkeep, planOptions, retiredLabelKeys, type Upkeep } from '../upkeep.ts';
import { planGoneMembers } from './gone-members.ts';
import { planManagerChanges, roleOnlyManagerRemovals } from './managers.ts';
import { planDrainCancellations, planShrinking } from './removal.ts';

/** Turns a machine with a reachable engine into an admitted node: images, join, labels, role, availability. */

export function planImagePreloads(nodes: readonly Node[]): readonly Step[] {
  return nodes.flatMap(({ machine }) =>
    (machine.engine?.missingImages ?? []).map(
      (image): Step => ({ kind: 'load-image', machine: machine.id, image, why: `${image} is in local.preloadImages` }),
    ),
  );
}

/**
 * Initializes the swarm, once per cluster. This happens only on the founder named in the record, and only if the record
 * has no swarm ID and no machine has, or may have, swarm state on disk (S3).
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
    const isNobody = swarm
      ? swarm.members.every((m) => m.hostname !== machine.id)
      : record.swarmId === null && machine.id === record.founder;
    const why = `its join failed: ${machine.engine.error ?? 'no reason given'}`;
    return isNobody ? [{ kind: 'leave', machine: machine.id, why }] : [];
  });
}

/**
 * Workers that were unreachable when their swarm was abandoned are still members of it. Their tasks keep running until
 * a new swarm can be initialized. Null if no swarm was abandoned, or a new one may already exist.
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

const mayRejoin = (member: Member): boolean => member.manager === null && holdLabelOf(member) === null;

/**
 * No machine joins until the swarm ID is persisted. Until then only the founder can be lost, and skep may initialize
 * another swarm (S3).
 */
function planJoins(record: ClusterRecord, nodes: readonly Node[], swarm: SwarmView): readonly Step[] {
  if (record.swarmId === null) return [];
  return nodes.flatMap(({ machine }): readonly Step[] => {
    if (machine.engine?.swarm !== 'inactive' || machine.engine.nodeId) return [];
    return [{ kind: 'join', machine: machine.id, through: swarm.through, why: 'its engine is up and not in a swarm' }];
  });
}

/** Labels and activates joined members that are still paused. Future managers are promoted first. */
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

export interface MembersPlan extends Part {
  /** Null if the swarm is unreachable. */
  readonly upkeep: Upkeep | null;
}

/** Plans swarm initialization and membership: joins, promotions, admissions, drains and removals. */
export function planMembers(at: Situation, leavers: readonly Leaver[], turnover: Turnover | null): MembersPlan {
  const leaving = new Set(leavers.map((l) => l.node));
  const staying = at.nodes.filter((n) => !leaving.has(n));
  const images = planImagePreloads(staying);
  if (!isLive(at)) return { ...merge({ steps: images }, planWithoutSwarm(at, leavers, staying)), upkeep: null };
  const { record, swarm } = at;
  const conflict = identityHold(at);
  if (conflict) {
    // A CA rotation cannot complete while Down members are listed.
    const isRotating = conflict.reason === 'MembershipUnsettled';
    const gone = isRotating ? [...planGoneMembers(at).steps, ...roleOnlyManagerRemovals(at)] : [];
    return { ...merge({ steps: [...images, ...gone], holds: [conflict] }), upkeep: null };
  }
  // Stopped machines are started before their nodes are changed.
  const awake = staying.filter(({ machine }) => machine.state !== 'stopped' && !machine.isDead);
  const wanted = staying.filter((n) => !turnover?.waiting.has(n));
  const holdBack = turnover?.steps ?? [];
  const upkeep = mergeUpkeep([planOptions(at, swarm), planNodeUpkeep(at, awake)]);
  const retiring = {
    retiring: at.mayShrink ? (turnover?.retiring ?? []) : [],
    retiringHold: turnover?.retiringHold ?? null,
  };
  const condemned = leavers.filter((l) => l.replaced);
  const managers = planManagerChanges(at, wanted, condemned, retiring);
  const goers = managers.steps.length > 0 ? leavers.filter((leaver) => !stopsManager(leaver)) : leavers;
  const shrinking = at.mayShrink ? planShrinking(at, goers, holdBack.length === 0) : NOTHING;
  const returning = checkReturningNodes(awake, at);
  const changes = merge(managers, {
    steps: [...planAdmission(record, wanted), ...planDrainCancellations(returning.free), ...upkeep.steps, ...holdBack],
    holds: returning.holds,
    waits: returning.waits,
  });
  const loosened = planSurgeCleanup(changes.steps, swarm);
  const part = merge(
    { steps: [...images, ...planLeaves(record, staying, swarm), ...planJoins(record, staying, swarm)] },
    { ...changes, steps: loosened.steps },
    shrinking,
    { ...upkeep, steps: [] },
    { ...loosened, steps: [] },
    planGoneMembers(at),
  );
  return { ...part, upkeep };
}

/**
 * Whether an upgrade will stop a manager's engine. That must wait while another manager changes role, because both
 * together could lose the quorum.
 */
const stopsManager = ({ isUpgraded, node: { machine, member } }: Leaver): boolean =>
  isUpgraded === true && member?.manager != null && machine.engine !== null;

/** The plan when the swarm does not exist yet, is lost, or has no reachable manager. */
function planWithoutSwarm(at: Situation, leavers: readonly Leaver[], staying: readonly Node[]): Part {
  const { desired, record, nodes, silence, facts } = at;
  const late = silence === null ? null : planLateLeaves(at);
  if (late) return { ...NOTHING, steps: late };
  if (silence !== null) {
    // A throttled request is no evidence about the leader.
    const silentSince = silence.kind === 'throttled' ? null : facts.silentSince;
    const silent = planUnreachableSwarm(at, silentSince, describeProblem(silence));
    return { steps: planLeaves(record, nodes, null), ...silent };
  }
  const machines = nodes.map((n) => n.machine);
  // Only a manager with an unreachable engine could still bring the swarm back.
  const isLost = record.swarmId !== null && machines.every((m) => m.pool !== MANAGERS || m.engine !== null);
  // Without a swarm, the only machines being replaced are those that never responded or never initialized one. They run
  // no tasks.
  const unborn = leavers.map((l): Step => ({ kind: 'remove-machine', machine: l.node.machine.id, why: l.why }));
  const muted = record.swarmId === null ? NOTHING : planUnreachableManagers(at);
  return {
    steps: [...planLeaves(record, staying, null), ...planInit(desired, record, machines), ...unborn],
    holds: isLost ? [swarmGoneHold(record, machines)] : muted.holds,
    waits: muted.waits,
  };
}
