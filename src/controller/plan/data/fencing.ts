import { userOf } from '../../../model/data/data-users.ts';
import type { Step } from '../../../model/step.ts';
import { FENCED, isFenced, LABEL } from '../../../model/swarm/labels.ts';
import type { Member, ServiceView } from '../../../model/swarm/swarm-view.ts';
import { pinOf } from '../backups/data-nodes.ts';
import { occupiesNode } from '../drains/placement.ts';
import { holdLabelOf, intentOf, isJoining, type Node } from '../nodes.ts';
import { setNode } from '../set-node.ts';
import { EMPTY_PARTIAL_PLAN, isLive, labelHold, merge, type PartialPlan, type Situation } from '../situation.ts';
import { itemsOf } from './users.ts';

/*
 * A node that the swarm has declared down may still run its containers. Docker does not wait for them (swarmkit,
 * orchestrator/restart): when the node reconnects, the replacement of a database starts next to the old server, on the same
 * directory. So skep pauses such a node while it is down, and activates it once the old servers have exited. Pausing the
 * node changes no service, and also protects those that skep did not deploy.
 */

/** A container stops within seconds, and its service is down meanwhile. */
const RECHECK_MS = 500;

/**
 * Adds fencing to a plan for the swarm's nodes: pauses each down node on which an old database container may still run,
 * and lifts the fences that are no longer needed. A step of the plan that would activate such a node pauses it instead.
 */
export function withFences(plan: PartialPlan, situation: Situation): PartialPlan {
  const fences = situation.nodes.flatMap((node) => {
    const { member } = node;
    if (member?.state !== 'down' || member.availability !== 'active' || !mayBeFenced(member)) return [];
    // An operator has activated the node again.
    return isFenced(member) ? [] : (fence(node, member.labels, situation) ?? []);
  });
  const steps = plan.steps.map((step) => {
    if (step.kind !== 'set-node' || step.availability !== 'active') return step;
    const node = situation.nodes.find(({ member }) => member?.id === step.node);
    return (node && node.member?.availability !== 'active' && fence(node, step.labels, situation)) || step;
  });
  return merge({ ...plan, steps }, { steps: fences }, planFenceRemovals(situation));
}

/**
 * Lifts the fence of each node that is back, once its old containers have exited. Also runs while the cluster is
 * paused, because the node's services stay down until then. A node with a hold label gets a hold instead, and one whose
 * availability an operator has changed only loses the fence's label.
 */
export function planFenceRemovals(situation: Situation): PartialPlan {
  return merge(
    ...situation.nodes.map((node): Partial<PartialPlan> => {
      const { member } = node;
      if (member?.state !== 'ready' || !isFenced(member) || intentOf(member) !== null) return EMPTY_PARTIAL_PLAN;
      const { hostname, availability } = member;
      const holdLabel = holdLabelOf(member);
      if (holdLabel !== null)
        return { holds: [labelHold(situation.record.cluster, `let ${hostname} accept tasks`, hostname, holdLabel)] };
      const servers = availability === 'pause' ? oldServersOn(node, situation) : [];
      if (servers.length > 0) {
        const what = `${hostname} accepts tasks once the old container of ${servers.join(', ')} has exited`;
        return { waits: [{ what, recheckMs: RECHECK_MS }] };
      }
      const { [LABEL.availability]: _, ...labels } = member.labels;
      const settings =
        availability === 'pause'
          ? { availability: 'active' as const, why: 'the node is back, and its old containers have exited' }
          : { availability, why: 'the node is back, and an operator has set its availability' };
      return { steps: [setNode(member, { ...settings, labels })] };
    }),
  );
}

/** Whether skep may pause the node: it is neither joining nor leaving, and has no hold label. */
const mayBeFenced = (member: Member): boolean =>
  !isJoining(member) && intentOf(member) === null && holdLabelOf(member) === null;

/** The step that pauses the node and labels it as fenced. Null if no old server may still run there. */
function fence(node: Node, labels: Member['labels'], situation: Situation): Step | null {
  const servers = oldServersOn(node, situation);
  if (!node.member || servers.length === 0) return null;
  return setNode(node.member, {
    availability: 'pause',
    labels: { ...labels, [LABEL.availability]: FENCED },
    why: `${servers.join(', ')} may still run there, and must exit before Docker starts a replacement on the same data`,
  });
}

/**
 * The names of the single-writer services (see `needsOneWriter`) that may still have a container on the node, although
 * the node is down or the swarm no longer wants a task there. Empty if the machine is stopped or dead, or the swarm is
 * unreachable.
 */
function oldServersOn(node: Node, situation: Situation): readonly string[] {
  const { machine, member } = node;
  if (!member || !isLive(situation) || machine.state === 'stopped' || machine.isDead) return [];
  const tasks = situation.swarm.tasks.filter((task) => task.nodeId === member.id && occupiesNode(task));
  return situation.swarm.services.filter(needsOneWriter).flatMap((service) => {
    const serviceTasks = tasks.filter(({ serviceId }) => serviceId === service.id);
    if (member.state === 'down' && serviceTasks.length > 0) return service.name;
    if (serviceTasks.some(({ desired }) => desired === 'running')) return [];
    // The engine knows best: the swarm forgets a down node's tasks after a day.
    const items = machine.engine === null ? [] : userOf(service).writes.flatMap((source) => itemsOf(node, source));
    const isReported = items.some(({ writers }) => writers !== undefined);
    const isRunning = isReported
      ? items.some(({ writers }) => writers?.includes(service.name))
      : serviceTasks.length > 0;
    return isRunning ? service.name : [];
  });
}

/**
 * Whether two containers of the service must never write at once. That applies to a database, and to any pinned service
 * with a writable mount, whose contents skep does not know. Jobs and services with disposable data are exempt.
 */
function needsOneWriter(service: ServiceView): boolean {
  const { writes, isJob, isDiscarded, database, otherDatabase } = userOf(service);
  if (writes.length === 0 || isJob || isDiscarded) return false;
  return Boolean(database?.location ?? otherDatabase ?? pinOf(service));
}
