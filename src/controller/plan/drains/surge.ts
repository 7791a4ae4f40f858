import { clearedBy } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import type { Wait } from '../../../model/plan.ts';
import { excludedNodesOf, isExcludedFrom } from '../../../model/policy/surge.ts';
import type { Step } from '../../../model/step.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { intentOf } from '../nodes.ts';
import { drainModeOf, drainOrder, isJob, isUpdatePaused, occupiesNode, pausedUpdateRemedy } from './placement.ts';
import { degradedServices, servicesAwaitedOn } from './task-counts.ts';

/**
 * A service labelled `skep.drain=surge` leaves a node start-first, before the drain. skep triggers that move with a
 * surge constraint: a temporary placement constraint that excludes the node.
 */

/**
 * Returns the step that moves the next surge service off this node start-first, or null if none remains or can move
 * now. skep adds a constraint, which triggers the service's own update policy. Services move one at a time, each after
 * the previous one has left the node and recovered its task count.
 *
 * The node is already paused. On an active node Docker would stop tasks that violate a constraint (swarmkit,
 * constraintenforcer). On a paused node it leaves them to the update.
 */
export function planSurge(member: Member, swarm: SwarmView): Step | null {
  const services = servicesAwaitedOn(member, swarm)
    .filter((service) => drainModeOf(service) === 'surge' && !isJob(service))
    .sort((a, b) => drainOrder(a) - drainOrder(b));
  const [next] = services;
  if (!next || services.some((service) => isExcludedFrom(service, member.id))) return null;
  const isBusy =
    next.updating || degradedServices(member, swarm).some(({ service }) => drainModeOf(service) === 'surge');
  if (isBusy) return null;
  const order = next.updateOrder === 'start-first' ? '' : ' (its update order is stop-first: expect a brief outage)';
  return constrain(next, member, true, `the service moves off ${member.hostname} first${order}`);
}

type NodeRef = Pick<Member, 'id'> & Partial<Pick<Member, 'hostname'>>;

/** The step that adds (`on`) or removes the constraint that excludes a service from a node. */
function constrain({ id, name, version }: ServiceView, node: NodeRef, on: boolean, why: string): Step {
  const nodeFields = { node: node.id, ...(node.hostname !== undefined && { hostname: node.hostname }) };
  return { kind: 'constrain-service', service: id, name, version, ...nodeFields, on, why };
}

/** Polling interval for a service update, which takes seconds. */
const RECHECK_MS = 500;

interface SurgeCleanup {
  readonly steps: readonly Step[];
  readonly holds: readonly Hold[];
  readonly waits: readonly Wait[];
}

/**
 * Returns `changes` plus the steps that remove surge constraints whose node is drained, gone or no longer leaving,
 * including those left behind by a crash. A constraint stays while its service's update is paused or is starting a
 * task.
 *
 * Steps in `changes` that reactivate a node are deferred until no constraint excludes it, because on an active node
 * Docker stops tasks that violate a constraint (swarmkit, constraintenforcer).
 */
export function planSurgeCleanup(cluster: string, changes: readonly Step[], swarm: SwarmView): SurgeCleanup {
  const activations = changes.flatMap((s) => (s.kind === 'set-node' && s.availability === 'active' ? [s] : []));
  const returning = new Set(activations.map(({ node }) => node));
  const leaving = new Set(
    swarm.members.filter((m) => isPausedBeforeDrain(m) && !returning.has(m.id)).map(({ id }) => id),
  );
  const staleConstraints = swarm.services.flatMap((service) => {
    const [node] = excludedNodesOf(service.labels).filter((other) => !leaving.has(other));
    return node
      ? [{ service, node, isPaused: isUpdatePaused(service, swarm), isMoving: isMoving(service, swarm) }]
      : [];
  });
  const blockingConstraints = (step: Step) =>
    'node' in step && returning.has(step.node)
      ? staleConstraints.filter((stale) => excludedNodesOf(stale.service.labels).includes(step.node))
      : [];
  return {
    steps: [
      ...changes.filter((step) => blockingConstraints(step).length === 0),
      ...staleConstraints
        .filter(({ isPaused, isMoving: isRescheduling }) => !isPaused && !isRescheduling)
        .map(({ service, node }) =>
          constrain(
            service,
            swarm.members.find(({ id }) => id === node) ?? { id: node },
            false,
            'the placement constraint that excludes the node is no longer needed',
          ),
        ),
    ],
    holds: activations.flatMap((step) =>
      blockingConstraints(step).flatMap(({ service, isPaused }) =>
        isPaused ? [pausedHold(cluster, step.hostname, service)] : [],
      ),
    ),
    waits: staleConstraints
      .filter(({ isPaused, isMoving: isRescheduling }) => !isPaused && isRescheduling)
      .map(({ service: { name } }) => ({
        what: `${name} is being updated; then it may run on all nodes again`,
        recheckMs: RECHECK_MS,
      })),
  };
}

/** Whether skep paused the node so that some services can leave before the drain. */
function isPausedBeforeDrain(member: Member): boolean {
  const intent = intentOf(member);
  return member.availability === 'pause' && member.state !== 'down' && (intent === 'remove' || intent === 'replace');
}

/**
 * Whether the service is updating and has a task that is placed but not running, so that another update must wait. If
 * an update starts while a new task is starting next to an older one in the same slot, Docker stops either of them
 * (swarmkit, orchestrator/update, worker), possibly the one that is serving.
 */
const isMoving = ({ id, updating }: ServiceView, { tasks }: SwarmView): boolean =>
  updating && tasks.some((t) => t.serviceId === id && t.nodeId !== null && occupiesNode(t) && t.state !== 'running');

const pausedHold = (cluster: string, hostname: string, service: ServiceView): Hold => ({
  reason: 'Unplaceable',
  what: `let ${hostname} accept tasks again`,
  why: `a placement constraint of skep excludes service ${service.name} from the node, and removing it would resume the service's paused update`,
  ...clearedBy(pausedUpdateRemedy(cluster, service)),
});
