import { ok } from '../../../base/result.ts';
import type { Desired } from '../../../model/desired.ts';
import type { Observed } from '../../../model/observed.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import { isSameJson } from '../../../model/same-json.ts';
import { isFenced } from '../../../model/swarm/labels.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import { intentOf, labelsFor, nodesOf } from '../nodes.ts';
import { firstRecord } from '../record.ts';
import { type SetNode, setNode } from '../set-node.ts';
import type { PlanFacts } from '../situation.ts';

/** Adopting an existing swarm, and releasing it from management. Both change only node labels. */

/** The initial record of an adopted swarm, which marks it as complete and matching the spec. */
export function adoptedRecord(desired: Desired, swarm: SwarmView, facts: PlanFacts, now: number): ClusterRecord {
  const record = firstRecord(desired, facts);
  return {
    ...record,
    founder: null,
    swarmId: swarm.id,
    firstReadyAt: now,
    applied: { ...record.applied, specHash: desired.specHash },
  };
}

/** The observed state as it would be after adoption. Null if no swarm was observed. */
export function asAdopted(desired: Desired, observed: Observed, facts: PlanFacts): Observed | null {
  if (!observed.swarm.ok || observed.swarm.value === null) return null;
  const record = adoptedRecord(desired, observed.swarm.value, facts, observed.now);
  return { ...withLabels(observed, labellingSteps(desired, observed)), record: ok(record) };
}

/**
 * The steps that give each member of a declared pool the labels that identify it as managed by skep. Preserves user
 * labels and availability. Empty if the machines or the swarm could not be observed.
 */
export function labellingSteps(desired: Desired, { infrastructure, swarm }: Observed): readonly SetNode[] {
  if (!infrastructure.ok || !swarm.ok) return [];
  return nodesOf(infrastructure.value, swarm.value, desired.pools).flatMap(({ machine, member, pool }) => {
    if (!member || !pool) return [];
    const labels = labelsFor(pool, machine, member);
    const why = 'skep identifies managed nodes by these labels';
    return isSameJson(labels, member.labels) ? [] : setNode(member, { availability: member.availability, labels, why });
  });
}

/**
 * The steps that remove skep's own node labels when it stops managing a swarm. Labels from the spec are retained
 * because services may depend on them. A node that skep drained or paused is reactivated, because its operators would
 * not know why it takes no tasks.
 */
export function unlabellingSteps({ members }: SwarmView): readonly SetNode[] {
  return members.flatMap((member) => {
    const { labels } = member;
    const isSetBySkep = intentOf(member) !== null || (isFenced(member) && member.availability === 'pause');
    const availability = isSetBySkep ? 'active' : member.availability;
    const userLabels = Object.fromEntries(Object.entries(labels).filter(([key]) => !key.startsWith('skep.')));
    const why = 'skep no longer manages this swarm';
    return isSameJson(userLabels, labels) ? [] : setNode(member, { availability, labels: userLabels, why });
  });
}

/**
 * Hostnames of members that skep is draining or holding back. Down members are excluded because no tasks move off them.
 */
export const membersInTransition = ({ members }: SwarmView): readonly string[] =>
  members.filter((member) => intentOf(member) !== null && member.state !== 'down').map(({ hostname }) => hostname);

/** The observed state as it would be with these labels set. */
export function withLabels(observed: Observed, steps: readonly SetNode[]): Observed {
  const { swarm } = observed;
  if (!swarm.ok || swarm.value === null) return observed;
  const byNode = new Map(steps.map((step) => [step.node, step.labels]));
  const members = swarm.value.members.map((m) => ({ ...m, labels: byNode.get(m.id) ?? m.labels }));
  return { ...observed, swarm: { ok: true, value: { ...swarm.value, members } } };
}
