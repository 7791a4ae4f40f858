import type { NodeId } from '../../../model/ids.ts';
import { traitsOf } from '../../../model/provider-traits.ts';
import type { Step } from '../../../model/step.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Member, ServiceView } from '../../../model/swarm/swarm-view.ts';
import { localDataHold } from '../drains/local-data.ts';
import { brakeOn } from '../healing/brake.ts';
import { symptomOf } from '../healing/symptoms.ts';
import { intentOf, isOurs, keptByLabel, type Node, whyGone } from '../nodes.ts';
import { labelHold, type Part, type Situation } from '../situation.ts';

/**
 * Workers whose machine is gone leave the member list. A member with the label `skep.hold` stays in it.
 *
 * The swarm notices a loss after 12 s, and starts the tasks elsewhere after their restart delay. skep knows of it at once: it drains the
 * dead member, since tasks that leave a drained node have no such delay, and removes it by force, since new tasks wait for the old
 * ones as long as these are listed.
 */
export function planGone(at: Situation): Part {
  const isWorker = (m: Member): boolean => m.manager === null && m.role === 'worker' && isOurs(m, at.record.spec);
  const gone = at.left.filter(isWorker);
  const dead = deadNodes(at).filter(({ member }) => isWorker(member));
  const lost = [...gone, ...dead.map(({ member }) => member)];
  const why = whyGone(at.record.spec);
  return {
    steps: [
      ...gone.flatMap((member): readonly Step[] => {
        if (keptByLabel(member) !== null) return [];
        const { id: node, hostname } = member;
        if (member.state === 'down') return [{ kind: 'remove-member', node, hostname, force: false, why }];
        return isGoneForGood(member, at) && isFew(member, lost, at) ? [takenOut(member, why, {})] : [];
      }),
      ...dead.flatMap((node): readonly Step[] => {
        const { member } = node;
        if (member.state === 'down' || !mayBeginAnew(node, at) || hasData(node, at) || !isFew(member, lost, at))
          return [];
        // The machine may come back in the middle of this. By its label skep then knows its own drain, and ends it.
        const mark = { [LABEL.intent]: `replace:${at.facts.term}` };
        return [takenOut(member, OFF, mark)];
      }),
    ],
    holds: gone.flatMap((m) => {
      const kept = m.state === 'down' ? keptByLabel(m) : null;
      return kept === null ? [] : [labelHold(`remove member ${m.hostname}`, m.hostname, kept)];
    }),
    waits: [],
  };
}

/** Why skep does not wait for the swarm. */
export const OFF = 'its cloud says that it is off or deleted';

type DeadNode = Node & { readonly member: Member };

/** Nodes whose machines are off or deleted, by the word of their cloud, and which the swarm still lists. */
const deadNodes = ({ nodes }: Pick<Situation, 'nodes'>): readonly DeadNode[] =>
  nodes.filter((node): node is DeadNode => node.machine.isDead === true && node.member !== null);

function takenOut(
  { id: node, hostname, version, availability, labels }: Member,
  why: string,
  mark: Member['labels'],
): Step {
  const drained = { version, labels: { ...labels, ...mark } };
  return { kind: 'remove-member', node, hostname, force: true, why, ...(availability !== 'drain' && { drained }) };
}

/** Whether nothing of the machine comes back. Data on a disk that is left may. */
function isGoneForGood({ hostname }: Member, { desired, infrastructure }: Situation): boolean {
  const disk = infrastructure.leftDisks?.find(({ machine }) => machine === hostname);
  return (
    // A machine that left the swarm may be on its way back.
    !infrastructure.machines.some(({ id }) => id === hostname) &&
    traitsOf(desired.spec).seesLosses &&
    disk?.things !== null &&
    (disk?.things ?? []).length === 0
  );
}

/** Whether the node would be the same if it joined anew. What people wrote on its member would be lost, and so would its id. */
function mayBeginAnew({ member, pool }: DeadNode, { swarm }: Situation): boolean {
  const anew = { ...member, id: '' as NodeId };
  const needsId = ({ constraints }: ServiceView): boolean =>
    meetsConstraints(constraints, member) && !meetsConstraints(constraints, anew);
  const isDeclared = (key: string): boolean => key.startsWith('skep.') || Object.hasOwn(pool?.nodeLabels ?? {}, key);
  return (
    keptByLabel(member) === null &&
    (member.availability === 'active' || intentOf(member) !== null) &&
    Object.keys(member.labels).every(isDeclared) &&
    !swarm?.services.some(needsId)
  );
}

const hasData = (node: DeadNode, { swarm, record }: Situation): boolean =>
  node.pool?.localData !== 'Discard' && localDataHold(node, swarm, 'replace', record.recoveredAt) !== null;

/**
 * With too many losses at once it may be the list of machines that is wrong. Then skep waits for the swarm's own word, and
 * so it does under the brake (safety.md 4), which also counts nodes that look bad, and those that were taken out before.
 */
function isFew(member: Member, lost: readonly Member[], at: Situation): boolean {
  const { desired, mayShrink, nodes } = at;
  const poolOf = ({ labels }: Member): string | undefined => labels[LABEL.pool];
  const pool = desired.pools.find(({ name }) => name === poolOf(member));
  const its = lost.filter((each) => poolOf(each) === poolOf(member));
  if (!mayShrink || pool === undefined || its.length > pool.health.maxUnhealthy) return false;
  const all = nodes.map((node) => ({ node, looksBad: node.machine.isDead === true || symptomOf(node, at) !== null }));
  const machine = nodes.find((node) => node.member?.id === member.id)?.machine ?? {
    zone: member.labels[LABEL.zone] ?? '',
  };
  return brakeOn({ machine }, pool, all) === null;
}
