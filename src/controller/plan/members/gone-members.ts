import type { NodeId } from '../../../model/ids.ts';
import { traitsOf } from '../../../model/provider-traits.ts';
import type { Step } from '../../../model/step.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Member, ServiceView } from '../../../model/swarm/swarm-view.ts';
import { hasGuardedData } from '../drains/local-data.ts';
import { circuitBreakerReason } from '../healing/circuit-breaker.ts';
import { symptomOf } from '../healing/symptoms.ts';
import { holdLabelOf, intentOf, isManagedMember, memberRemovalReason, type Node } from '../nodes.ts';
import { labelHold, type PartialPlan, type Situation } from '../situation.ts';

/**
 * Removes workers from the swarm's node list if their machine is gone or powered off, unless they are labelled
 * `skep.hold`.
 *
 * The swarm detects a lost node after 12 s and reschedules its tasks after their restart delay. skep knows immediately.
 * Where that is safe, it drains the dead member, because tasks from a drained node skip that delay, and force-removes
 * it, because new tasks wait while the old ones are listed.
 */
export function planGoneMembers(situation: Situation): PartialPlan {
  const isWorker = (m: Member): boolean =>
    m.manager === null && m.role === 'worker' && isManagedMember(m, situation.record.spec);
  const gone = situation.orphanedMembers.filter(isWorker);
  const dead = deadNodes(situation).filter(({ member }) => isWorker(member));
  const lost = [...gone, ...dead.map(({ member }) => member)];
  return {
    steps: [
      ...gone.flatMap((member): readonly Step[] => {
        if (holdLabelOf(member) !== null) return [];
        const { id: node, hostname } = member;
        const why = memberRemovalReason(member, situation.record.spec, situation.nodes);
        if (member.state === 'down') return [{ kind: 'remove-member', node, hostname, force: false, why }];
        return isPermanentlyGone(member, situation) && isWithinLossLimit(member, lost, situation)
          ? [forceRemovalStep(member, why, {})]
          : [];
      }),
      ...dead.flatMap((node): readonly Step[] => {
        const { member } = node;
        if (
          member.state === 'down' ||
          !canRejoinSafely(node, situation) ||
          hasGuardedData(node, situation) ||
          !isWithinLossLimit(member, lost, situation)
        )
          return [];
        // The machine may return partway through. The label then lets skep recognize its own drain and cancel it.
        const intentLabel = { [LABEL.intent]: `replace:${situation.facts.term}` };
        return [forceRemovalStep(member, POWERED_OFF_REASON, intentLabel)];
      }),
    ],
    holds: gone.flatMap((m) => {
      const holdLabel = m.state === 'down' ? holdLabelOf(m) : null;
      return holdLabel === null
        ? []
        : [labelHold(situation.record.cluster, `remove swarm node ${m.hostname}`, m.hostname, holdLabel)];
    }),
    waits: [],
  };
}

/** The reason for not waiting until the swarm detects the loss. */
export const POWERED_OFF_REASON = 'the cloud provider reports the machine as powered off or deleted';

type DeadNode = Node & { readonly member: Member };

/** Nodes that the swarm still lists although the cloud reports their machines as powered off or deleted. */
const deadNodes = ({ nodes }: Pick<Situation, 'nodes'>): readonly DeadNode[] =>
  nodes.filter((node): node is DeadNode => node.machine.isDead === true && node.member !== null);

/**
 * The step that force-removes a member. It first drains the member and adds `extraLabels`, unless it is already
 * drained.
 */
function forceRemovalStep(
  { id: node, hostname, version, availability, labels }: Member,
  why: string,
  extraLabels: Member['labels'],
): Step {
  const drained = { version, labels: { ...labels, ...extraLabels } };
  return { kind: 'remove-member', node, hostname, force: true, why, ...(availability !== 'drain' && { drained }) };
}

/**
 * Whether the member's machine certainly cannot return: the provider detects lost machines and no longer lists it, and
 * it left no disk that has, or may have, data.
 */
function isPermanentlyGone({ hostname }: Member, { desired, infrastructure }: Situation): boolean {
  const disk = infrastructure.leftDisks?.find(({ machine }) => machine === hostname);
  return (
    // A machine that left the swarm may be about to rejoin.
    !infrastructure.machines.some(({ id }) => id === hostname) &&
    traitsOf(desired.spec).detectsMachineLoss &&
    disk?.localData !== null &&
    (disk?.localData ?? []).length === 0
  );
}

/**
 * Whether a powered-off node can be removed from the swarm and later rejoin without losing anything. It would lose its
 * node ID and manual changes, so this is false if a service's constraint needs that ID, or an operator has labelled,
 * paused or drained the node.
 */
function canRejoinSafely({ member, pool }: DeadNode, { swarm }: Situation): boolean {
  const rejoined = { ...member, id: '' as NodeId };
  const needsId = ({ constraints }: ServiceView): boolean =>
    meetsConstraints(constraints, member) && !meetsConstraints(constraints, rejoined);
  const isDeclared = (key: string): boolean => key.startsWith('skep.') || Object.hasOwn(pool?.nodeLabels ?? {}, key);
  return (
    holdLabelOf(member) === null &&
    (member.availability === 'active' || intentOf(member) !== null) &&
    Object.keys(member.labels).every(isDeclared) &&
    !swarm?.services.some(needsId)
  );
}

/**
 * Whether skep may force-remove this lost member before the swarm reports it as Down. More losses in its pool than
 * `maxUnhealthy` may mean that the machine list is wrong, so skep then waits for the swarm to confirm them. It also
 * waits while the circuit breaker is open (safety.md 4), which also counts unhealthy and previously removed nodes.
 * False for an undeclared pool, and while no removal may start.
 */
function isWithinLossLimit(member: Member, lost: readonly Member[], situation: Situation): boolean {
  const { desired, mayShrink, nodes } = situation;
  const poolOf = ({ labels }: Member): string | undefined => labels[LABEL.pool];
  const pool = desired.pools.find(({ name }) => name === poolOf(member));
  const lostInPool = lost.filter((other) => poolOf(other) === poolOf(member));
  if (!mayShrink || pool === undefined || lostInPool.length > pool.health.maxUnhealthy) return false;
  const checked = nodes.map((node) => ({
    node,
    isUnhealthy: node.machine.isDead === true || symptomOf(node, situation) !== null,
  }));
  const machine = nodes.find((node) => node.member?.id === member.id)?.machine ?? {
    zone: member.labels[LABEL.zone] ?? '',
  };
  return circuitBreakerReason({ machine }, pool, checked) === null;
}
