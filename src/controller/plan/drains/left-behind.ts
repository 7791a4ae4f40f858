import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import { volatileDataAdvice, volatileDataOf } from '../../../model/data/volatile-data.ts';
import { type Advice, clearedBy, commandStep, losingData } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import type { Machine } from '../../../model/observed.ts';
import { withoutPin } from '../../../model/policy/pin.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { hasSharedBinds, isDiscarded } from '../../../model/swarm/local-data-item.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { hasProtectedData, matchesMountName } from './local-data.ts';
import { isJob, occupiesNode, tasksOn } from './placement.ts';

/**
 * Data that stays on a node when its task moves. The node retains its disk and returns to service, but by then Docker
 * has started the task elsewhere with an empty volume, and does not move it back.
 */
export interface LeftBehind {
  readonly service: ServiceView;
  /** Names of volumes and host directories. */
  readonly data: readonly string[];
}

/**
 * The services that would restart on another node without their data if their tasks left this one, each with that data.
 * Excludes global services, data labelled `skep.data=discard`, and services that can run only on this node, which wait
 * for it instead.
 * @param desired `complete` checks jobs, which normally finish before they have to leave
 */
export function leftBehind(
  { machine, member }: { readonly machine: Machine | null; readonly member: Member },
  swarm: SwarmView,
  desired: 'running' | 'complete' = 'running',
): readonly LeftBehind[] {
  if (isDiscarded(member.labels)) return [];
  const servicesOnNode = new Set(
    tasksOn(member.id, swarm).flatMap((task) => (task.desired === desired && occupiesNode(task) ? task.serviceId : [])),
  );
  return swarm.services.flatMap((service) => {
    if (!servicesOnNode.has(service.id) || !hasProtectedData(service) || isPinned(service, member, swarm)) return [];
    const data = dataOn(machine, service);
    return data.length > 0 ? [{ service, data }] : [];
  });
}

/**
 * Whether the service can run only on this node, because every other node fails its constraints or has its maximum
 * replicas per node. The temporary pin of a deployment is ignored. Nodes that are down, drained or short of resources
 * count as candidates, because they may become available before this one returns.
 */
function isPinned(service: ServiceView, member: Member, swarm: SwarmView): boolean {
  const { id, maxReplicasPerNode: maxReplicas } = service;
  const { constraints } = withoutPin(service);
  const isFull = (other: Member): boolean =>
    maxReplicas > 0 &&
    tasksOn(other.id, swarm).filter((task) => task.serviceId === id && occupiesNode(task)).length >= maxReplicas;
  // A server that rejoined is also still listed under its previous member.
  const isOther = (other: Member): boolean =>
    other.id !== member.id && !(other.state === 'down' && other.hostname === member.hostname);
  return !swarm.members.some((other) => isOther(other) && meetsConstraints(constraints, other) && !isFull(other));
}

/**
 * The service's volumes and host directories that are stored on this machine. Only named volumes and bind mounts
 * outlive a task. Docker removes an anonymous volume with its task, wherever the next one starts. Anonymous volumes are
 * identified by their container path.
 */
function dataOn(machine: Machine | null, { localData, pluginData = [], labels }: ServiceView): readonly string[] {
  const items = machine?.localData;
  const kindsOf = (data: string) =>
    (items ?? []).flatMap(({ kind, name }) => (matchesMountName(name, data) ? [kind] : []));
  return [
    ...localData.filter((data) => {
      if (data.startsWith('/') && hasSharedBinds(labels)) return false;
      const kinds = kindsOf(data);
      return data.startsWith('/') && items ? kinds.includes('folder') : !kinds.includes('free');
    }),
    ...pluginData.filter((data) => kindsOf(data).includes('volume')),
  ];
}

/**
 * Returns the hold that keeps tasks on this node because they would restart elsewhere without their data. Null if they
 * may leave.
 * @param what the held action
 * @param desired `complete` checks jobs instead of long-running services
 */
export function leftBehindHold(
  cluster: string,
  node: { readonly machine: Machine | null; readonly member: Member },
  swarm: SwarmView,
  what: string,
  desired?: 'complete',
): Hold | null {
  const abandoned = leftBehind(node, swarm, desired);
  if (abandoned.length === 0) return null;
  const { hostname } = node.member;
  return {
    reason: 'LocalDataHeld',
    what,
    ...(node.machine && { machine: node.machine.id }),
    why: abandoned
      .map(
        ({ service, data }) =>
          `service ${service.name} would start on another node without ${data.join(', ')} on ${hostname}`,
      )
      .join('; '),
    ...clearedBy(...abandoned.flatMap(({ service }) => remediationFor(cluster, service, node.member, swarm))),
  };
}

/**
 * The hold on draining a node that runs a database on an anonymous volume, which Docker deletes with the task. Pinning
 * the service does not help. Null if the node runs none.
 * @param what the held action
 * @param comesBack true if the node returns to service. Only then do global services count
 */
export function volatileDataHold(
  cluster: string,
  { machine, member }: { readonly machine: Machine | null; readonly member: Member },
  swarm: SwarmView,
  what: string,
  comesBack = false,
): Hold | null {
  if (isDiscarded(member.labels)) return null;
  const running = tasksOn(member.id, swarm).filter(
    ({ desired, state }) => desired === 'running' && state === 'running',
  );
  for (const service of swarm.services) {
    const directory = comesBack || hasProtectedData(service) ? volatileDataOf(service) : undefined;
    if (directory === undefined || !running.some(({ serviceId }) => serviceId === service.id)) continue;
    return {
      reason: 'LocalDataHeld',
      what,
      ...(machine && { machine: machine.id }),
      why: `service ${service.name} would restart with an empty database, because ${directory} is on no named volume`,
      ...clearedBy(
        volatileDataAdvice(cluster, service, directory),
        losingData(
          commandStep(
            'or let it start without its data: ',
            REMEDIATION_COMMANDS.discardServiceData(cluster, service.name),
          ),
        ),
      ),
    };
  }
  return null;
}

/**
 * Tells the operator how to clear the hold: pin the service to its data, or discard the data. For a stack's service,
 * suggests editing the compose file, because the next deployment would revert a change to the live service.
 */
function remediationFor(
  cluster: string,
  service: ServiceView,
  { id, hostname }: Member,
  swarm: SwarmView,
): readonly Advice[] {
  const { name, deployment, displaced } = service;
  const isOnlyOnThisNode = swarm.tasks.every(
    (task) => task.serviceId !== service.id || !occupiesNode(task) || task.nodeId === id,
  );
  // The volume on this node may be an empty copy.
  const target = displaced?.from[0] ?? hostname;
  const constraint = `node.hostname==${target}`;
  if (deployment) {
    return [
      isOnlyOnThisNode && `in the compose file of ${name}: add ${constraint} to its deploy.placement.constraints`,
      losingData(
        `${isOnlyOnThisNode ? 'or ' : ''}in the compose file of ${name}: add skep.data: discard to its deploy.labels to let it start without its data`,
      ),
    ];
  }
  const discard = (prefix: string) =>
    losingData(
      commandStep(`${prefix}let it start without its data: `, REMEDIATION_COMMANDS.discardServiceData(cluster, name)),
    );
  if (isJob(service)) return [`${name} finishes`, discard('or ')];
  if (!isOnlyOnThisNode) return [discard('')];
  return [
    commandStep(`pin ${name} to its data: `, REMEDIATION_COMMANDS.pinToNode(cluster, name, target)),
    discard('or '),
  ];
}
