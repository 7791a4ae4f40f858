import { SKEP } from '../../../model/commands.ts';
import { clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { lacksPinConstraint } from '../../../model/policy/pinned-node.ts';
import type { Step } from '../../../model/step.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import type { Node } from '../nodes.ts';
import type { SetNode } from '../set-node.ts';
import { leftBehindHold, volatileDataHold } from './left-behind.ts';
import { acceptsTasks, drainModeOf, occupiesNode, tasksOn } from './placement.ts';

interface BlockedSteps {
  readonly held: ReadonlySet<Step>;
  readonly holds: readonly Hold[];
}

const NONE: BlockedSteps = { held: new Set(), holds: [] };

/**
 * Finds the drains and node label changes among `steps` that would leave a running service without an eligible node or
 * without its data, and the holds that replace them. Finds none while the swarm is unreachable. Docker stops a task
 * immediately when its node is drained or loses a label that the service requires.
 */
export function findStrandingSteps(
  cluster: string,
  steps: readonly Step[],
  swarm: SwarmView | null,
  nodes: readonly Node[] = [],
): BlockedSteps {
  const changes = new Map(steps.flatMap((step) => (step.kind === 'set-node' ? [[step.node, step] as const] : [])));
  if (changes.size === 0 || swarm === null) return NONE;
  const applyChange = (member: Member): Member => {
    const step = changes.get(member.id);
    return step ? { ...member, availability: step.availability, labels: step.labels } : member;
  };
  const losingData = stepsLosingData(cluster, swarm, applyChange, changes, nodes);
  const unschedulable = stepsLosingLastNode(swarm, applyChange, changes);
  const blocked = [losingData, unschedulable, stepsStoppingPinned(cluster, swarm, changes, losingData.held)];
  return { held: new Set(blocked.flatMap(({ held }) => [...held])), holds: blocked.flatMap(({ holds }) => holds) };
}

type ApplyChange = (member: Member) => Member;
type Changes = ReadonlyMap<string, SetNode>;

/**
 * The drains and label changes that would restart a service on another node with an empty volume, and their holds.
 * Nodes of a pool with `localData: Discard` are exempt.
 */
function stepsLosingData(
  cluster: string,
  swarm: SwarmView,
  applyChange: ApplyChange,
  changes: Changes,
  nodes: readonly Node[],
): BlockedSteps {
  const members = swarm.members.map(applyChange);
  const blocked = swarm.members.flatMap((member) => {
    const step = changes.get(member.id);
    if (!step) return [];
    const isDrained = step.availability === 'drain' && member.availability !== 'drain';
    const leavesNode = ({ constraints }: ServiceView): boolean =>
      isDrained || (meetsConstraints(constraints, member) && !meetsConstraints(constraints, applyChange(member)));
    const { machine = null, pool = null } = nodes.find((node) => node.member?.id === member.id) ?? {};
    if (pool?.localData === 'Discard') return [];
    const view = { ...swarm, members, services: swarm.services.filter(leavesNode) };
    const what = `${isDrained ? 'drain' : 'change the labels of'} ${step.hostname}`;
    const node = { machine, member };
    // These steps do not wait for jobs to finish, so jobs are checked too.
    const hold =
      volatileDataHold(cluster, node, view, what) ??
      leftBehindHold(cluster, node, view, what) ??
      leftBehindHold(cluster, node, view, what, 'complete');
    return hold ? [{ step, hold }] : [];
  });
  return { held: new Set(blocked.map(({ step }) => step)), holds: blocked.map(({ hold }) => hold) };
}

/** The label changes after which no schedulable node would satisfy the constraints of a running service. */
function stepsLosingLastNode(swarm: SwarmView, applyChange: ApplyChange, changes: Changes): BlockedSteps {
  const schedulable = swarm.members.map(applyChange).filter(acceptsTasks);
  const running = new Set(swarm.tasks.filter(occupiesNode).map(({ serviceId }) => serviceId));
  const fits = (member: Member, { constraints }: ServiceView): boolean => meetsConstraints(constraints, member);
  const unschedulable = swarm.services.filter(
    (service) =>
      running.has(service.id) && mayBlockStep(service) && !schedulable.some((member) => fits(member, service)),
  );
  const blockedChanges = swarm.members.flatMap((member) => {
    const step = changes.get(member.id);
    const services = unschedulable.filter((service) => fits(member, service) && !fits(applyChange(member), service));
    return step && services.length > 0 ? [{ step, services }] : [];
  });
  if (blockedChanges.length === 0) return NONE;
  const stopped = new Set(blockedChanges.flatMap(({ services }) => services));
  const reasons = [...stopped].map(
    ({ name, constraints }) => `service ${name} would stop: no node would satisfy ${constraints.join(' and ')}`,
  );
  const hold: Hold = {
    reason: 'Unplaceable',
    what: `change the labels of ${blockedChanges.map(({ step }) => step.hostname).join(', ')}`,
    why: reasons.join('; '),
    ...clearedBy(
      'first update the service to require another label, or none (--constraint-rm); or label it skep.drain=force (skep stops it anyway)',
    ),
  };
  return { held: new Set(blockedChanges.map(({ step }) => step)), holds: [hold] };
}

/**
 * The drains that would stop a service that skep has pinned to the node, and their holds. Skips the steps in
 * `alreadyHeld`. A constraint in a compose file is the operator's own choice, but skep's pin is easily forgotten.
 */
function stepsStoppingPinned(
  cluster: string,
  swarm: SwarmView,
  changes: Changes,
  alreadyHeld: ReadonlySet<Step>,
): BlockedSteps {
  const blocked = swarm.members.flatMap((member) => {
    const step = changes.get(member.id);
    if (step?.availability !== 'drain' || member.availability === 'drain' || alreadyHeld.has(step)) return [];
    const running = new Set(tasksOn(member.id, swarm).flatMap((task) => (occupiesNode(task) ? task.serviceId : [])));
    const names = swarm.services.flatMap((service) =>
      running.has(service.id) && mayBlockStep(service) && !lacksPinConstraint(service) ? service.name : [],
    );
    if (names.length === 0) return [];
    const hold: Hold = {
      reason: 'Unplaceable',
      what: `drain ${step.hostname}`,
      why: `${names.join(', ')} would stop, because skep has pinned ${names.length > 1 ? 'them' : 'it'} to the data on ${step.hostname}`,
      ...clearedBy(
        commandStep('move the data first: ', SKEP.move(cluster, names[0] ?? '', 'NODE')),
        'or accept the downtime with the label skep.drain=force',
      ),
    };
    return [{ step, hold }];
  });
  return { held: new Set(blocked.map(({ step }) => step)), holds: blocked.map(({ hold }) => hold) };
}

/**
 * Whether skep holds a step that would stop this service. True for replicated services, unless they opt out with
 * `skep.drain=force` or `skip`.
 */
const mayBlockStep = (service: ServiceView): boolean =>
  service.mode === 'replicated' && !['force', 'skip'].includes(drainModeOf(service) ?? '');
