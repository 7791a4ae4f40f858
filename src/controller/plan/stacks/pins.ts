import { SKEP } from '../../../model/commands.ts';
import { describeDisplacement, nodesRunning } from '../../../model/data/volume-locations.ts';
import { pinOf } from '../../../model/policy/pin.ts';
import { isAwaitingRestore } from '../../../model/policy/pinned-node.ts';
import { isExcludedFrom, surgeOf } from '../../../model/policy/surge.ts';
import type { DeclaredData } from '../../../model/stack.ts';
import type { StackRecord } from '../../../model/stack-record.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { isDiscarded } from '../../../model/swarm/local-data-item.ts';
import { REPLICAS_FIELD } from '../../../model/swarm/spec-fields.ts';
import type { Member, ServiceView } from '../../../model/swarm/swarm-view.ts';
import { confirmation } from '../confirmation.ts';
import { acceptsTasks, isJob } from '../drains/placement.ts';
import type { LiveSituation } from '../situation.ts';
import { differingFields, isFromOlderAgent, servicePairsOf } from './comparison.ts';
import { locateServiceData } from './data-locations.ts';
import { isUnderReplicated } from './health.ts';
import { remainingBackoffMs, STACK_RECHECK_MS, type StackPlan, type StackSituation } from './verdict.ts';
import { acceptanceOf } from './volume-locations.ts';

/** Keeps services with local data on their nodes during a deployment. See `model/policy/pin.ts`. */

interface Pins {
  /** Service → the constraints that keep it with its data. */
  readonly constraints: ReadonlyMap<string, readonly string[]>;
  /** Why some services cannot be pinned. Empty if all can. */
  readonly obstacles: readonly string[];
}

/** @param names the services to deploy, except those that are permanently pinned */
export function pinsOf(stack: StackSituation, names: readonly string[]): Pins {
  const constraints = new Map<string, readonly string[]>();
  const obstacles: string[] = [];
  for (const { name, data, job, isLive } of stack.desired.services) {
    // A deployment starts no task of a scheduled job, or of a service without replicas.
    if (!data || job || (data.replicas === 0 && !isLive) || !names.includes(name)) continue;
    const service = stack.liveServices.find((candidate) => candidate.name === name);
    if (service && isAwaitingRestore(service)) continue;
    const eligibleMembers = stack.situation.swarm.members.filter((member) =>
      meetsConstraints(data.constraints, member),
    );
    const hostnames = nodesWithData(name, data, service, stack.situation);
    const nodes = eligibleMembers.filter(({ hostname }) => hostnames.includes(hostname));
    const others = eligibleMembers.filter((member) => !nodes.includes(member));
    const [firstNode, ...otherDataNodes] = nodes;
    if (firstNode === undefined || (others.length === 0 && (otherDataNodes.length === 0 || (data.replicas ?? 1) > 1)))
      continue;
    const obstacle = pinObstacle(name, data, service, nodes, stack.situation);
    if (obstacle !== null) obstacles.push(obstacle);
    // Not `node.hostname==`: moves and restores treat such a constraint as permanent.
    else if (otherDataNodes.length === 0) constraints.set(name, [`node.id==${firstNode.id}`]);
    else constraints.set(name, [...new Set(others.map(({ hostname }) => `node.hostname!=${hostname}`))]);
  }
  return { constraints, obstacles };
}

/** The deployment only adds replicas. It replaces no task, and a pin would crowd the new ones onto the old nodes. */
export function isScaleUpOnly(name: string, stack: StackSituation, stackRecord: StackRecord | undefined): boolean {
  const [declared, service] = servicePairsOf(stack).find(([candidate]) => candidate.name === name) ?? [];
  // A new registry login replaces tasks.
  if (!declared || !service || stack.declared.registryAuth || isUnderReplicated(service, stack.situation.swarm))
    return false;
  const isGrowing = (service.replicas ?? 0) > 0 && (declared.data?.replicas ?? 1) > (service.replicas ?? 0);
  return (
    isGrowing && differingFields(declared, service, stack, stackRecord?.verified?.[name]).join() === REPLICAS_FIELD
  );
}

/** Where its tasks run or last ran; otherwise wherever its volumes are. A bind mount counts only while a task uses it. */
function nodesWithData(
  name: string,
  data: DeclaredData,
  service: ServiceView | undefined,
  situation: LiveSituation,
): readonly string[] {
  const { isUsed, locations } = locateServiceData(data, service, situation);
  const hostnames = locations
    .filter(({ sources }) => isUsed || sources.some((source) => !source.startsWith('/')))
    .map(({ hostname }) => hostname);
  const { volumes = [], nodes = [] } = situation.record.volumes?.[name] ?? {};
  if (!volumes.some((volume) => data.sources.includes(volume))) return hostnames;
  const isLeaving = !locations.some(({ isAllowed }) => isAllowed);
  if (!service || isLeaving || nodesRunning(service, situation.swarm).length === 0) return nodes;
  // A replica that is down right now still has its data.
  return service.displaced || nodes.length === 1 ? hostnames : [...hostnames, ...nodes];
}

/** Why a pin would stop the service or could choose the wrong copy. Null if the pin is safe. */
function pinObstacle(
  name: string,
  data: DeclaredData,
  service: ServiceView | undefined,
  nodes: readonly Member[],
  { swarm }: LiveSituation,
): string | null {
  const list = (members: readonly Member[]): string => [...new Set(members.map(({ hostname }) => hostname))].join(', ');
  const running = service ? nodesRunning(service, swarm) : [];
  const unschedulable = nodes.filter(
    (node) => !acceptsTasks(node) || (service && isExcludedFrom(surgeOf(service), node.id)),
  );
  if (unschedulable.length === nodes.length || unschedulable.some(({ hostname }) => running.includes(hostname)))
    return `${name} has its data on ${list(unschedulable)}, which accepts no tasks: make the node active and ready`;
  const copies = new Set(nodes.map(({ hostname }) => hostname)).size;
  if (running.length === 0 && copies > 1 && (data.replicas ?? 1) === 1)
    return `${name} has copies of its volumes on ${list(nodes)}: choose one with node.hostname==NODE under deploy.placement.constraints`;
  if (running.length > 0 && data.needsSpareNode)
    return `${name} has its data on ${list(nodes)}, where a second task cannot start: set deploy.update_config.order to stop-first`;
  return null;
}

/** Null if every service can be pinned. `isHeld` is false if the operator agreed to deploy without the pins. */
export function obstacleHold(
  { observed, desired, situation }: StackSituation,
  { obstacles }: Pins,
  confirmedChange: StackRecord['agreed'],
): { readonly because: string; readonly change: string; readonly isHeld: boolean } | null {
  if (obstacles.length === 0) return null;
  const { change, isConfirmed } = confirmation(
    situation,
    [`deploy ${observed.name} ${desired.hash} unpinned`, ...obstacles].join(' '),
  );
  const reason = `${obstacles.join('; ')}; or run ${SKEP.confirm('NAME', change)} to deploy on any node, possibly with an empty volume`;
  return { because: reason, change, isHeld: !isConfirmed && confirmedChange !== change };
}

/**
 * Holds the deployment of a service that has left its only volume: the deployment would keep it on the new copy.
 * Null: there is none, or its files already choose between the nodes.
 */
export function displacementHold(
  { desired, liveServices, situation }: StackSituation,
  names: readonly string[],
): StackPlan | null {
  for (const service of liveServices) {
    const { name, displaced } = service;
    const data = desired.services.find((candidate) => candidate.name === name)?.data;
    if (!displaced || !data || !names.includes(name) || situation.record.volumes?.[name]?.nodes.length !== 1) continue;
    const isAllowed = (hostname: string): boolean =>
      situation.swarm.members.some(
        (member) => member.hostname === hostname && meetsConstraints(data.constraints, member),
      );
    const { change, isConfirmed } = acceptanceOf(service, situation);
    if (isConfirmed || ![...displaced.from, ...displaced.to].every(isAllowed)) continue;
    const returnAdvice = `to return to that data, add node.hostname==${displaced.from[0]} under deploy.placement.constraints`;
    const continueAdvice = `to continue without that data, run ${SKEP.confirm('NAME', change)}`;
    return {
      state: 'Held',
      because: `${describeDisplacement(name, displaced)}; ${returnAdvice}; ${continueAdvice}`,
      change,
    };
  }
  return null;
}

/** Adds the step that removes pins which are no longer needed, unless the stack has other work. */
export function withUnpinning(stack: StackSituation, plan: StackPlan): StackPlan {
  const { observed, desired, liveServices, situation } = stack;
  const pinned = liveServices.filter((service) => mayUnpin(service, situation) && !isFromOlderAgent(service, stack));
  if (pinned.length === 0 || plan.steps?.length || observed.doing !== null) return plan;
  const isRetry = observed.last?.kind === 'unpin-services';
  const dueMs = isRetry ? remainingBackoffMs(observed.name, desired.hash, situation) : 0;
  const recheckMs = Math.min(plan.recheckMs ?? Number.POSITIVE_INFINITY, dueMs > 0 ? dueMs : STACK_RECHECK_MS);
  const services = pinned.map(({ name }) => name);
  const problem = isRetry && observed.last?.problem;
  const message = problem ? `${plan.because}; could not unpin ${services.join(', ')}: ${problem}` : plan.because;
  if (dueMs > 0) return { ...plan, because: message, recheckMs };
  const versions = Object.fromEntries(pinned.map(({ name, version }) => [name, version]));
  const reason = 'the deployment has finished';
  const step = {
    kind: 'unpin-services',
    stack: observed.name,
    hash: desired.hash,
    services,
    versions,
    why: reason,
  } as const;
  return { ...plan, because: message, recheckMs, steps: [step], isAgain: isRetry };
}

/**
 * The new tasks run on the pinned nodes, or those nodes no longer have data to protect. Any update would run a job
 * again and resume a paused update, so these keep their pin until the next deployment.
 */
function mayUnpin(service: ServiceView, situation: LiveSituation): boolean {
  const { labels, deployment, updating, constraints, replicas } = service;
  if (!(LABEL.pin in labels || LABEL.stopFirst in labels) || isJob(service) || deployment?.stopped === 'paused')
    return false;
  const nodes = situation.nodes.filter(({ member }) => member && meetsConstraints(pinOf(labels), member));
  const protectedHostnames = nodes.flatMap(({ member, pool }) =>
    member && !isDiscarded(member.labels) && pool?.localData !== 'Discard' && meetsConstraints(constraints, member)
      ? member.hostname
      : [],
  );
  if (protectedHostnames.length === 0 || isDiscarded(labels)) return true;
  const ageMs = situation.now - (deployment?.startedAt ?? 0);
  if (updating || (ageMs >= 0 && ageMs < (deployment?.monitorMs ?? 0))) return false;
  const running = situation.swarm.tasks.filter(
    ({ serviceId, desired, state }) => serviceId === service.id && desired === 'running' && state === 'running',
  ).length;
  const desiredCount = (replicas ?? 0) - (deployment?.done ?? 0);
  return running >= desiredCount || nodesRunning(service, situation.swarm).length >= new Set(protectedHostnames).size;
}
