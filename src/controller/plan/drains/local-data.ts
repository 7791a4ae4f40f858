import { AWS_CLI, REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import { userOf } from '../../../model/data/data-users.ts';
import { isStoppedByMove } from '../../../model/data/move.ts';
import { moveSourceOf } from '../../../model/data/move-source.ts';
import { normalizeSource } from '../../../model/data/volumes.ts';
import type { Desired } from '../../../model/desired.ts';
import { type Advice, clearedBy, commandStep, losingData, prefixed, safestFirst } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { MANAGERS } from '../../../model/ids.ts';
import type { InfrastructureView, LeftDisk, Machine } from '../../../model/observed.ts';
import { AWAITING_RESTORE, pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { Step } from '../../../model/step.ts';
import { isDiscarded, type LocalDataItem } from '../../../model/swarm/local-data-item.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { isJoining, type Node } from '../nodes.ts';
import type { Situation } from '../situation.ts';
import { isJob, tasksOn } from './placement.ts';

/**
 * A local volume stays on its machine, and a task that moves starts with an empty one. skep therefore never removes a
 * node with data automatically.
 */

/** Maximum number of items listed in a message. */
const MAX_LISTED_ITEMS = 5;
/** Every step that deletes data has the warning, because each can be shown alone. */
const DELETION = 'or delete the data permanently: ';

/**
 * The hold that prevents removing or replacing a node whose disk has, or may have, data that no other node has. Null if
 * the node has no such data, an operator has discarded it, or its EC2 instance is already terminated.
 * @param recoveredAt when the swarm was last recovered. An older machine may have data even if the swarm does not list
 *   it
 */
export function localDataHold(
  cluster: string,
  { machine, member }: Pick<Node, 'machine' | 'member'>,
  swarm: Pick<SwarmView, 'services' | 'tasks'> | null,
  intent: 'remove' | 'replace',
  recoveredAt = 0,
): Hold | null {
  // A terminated instance cannot return, and its disk is either kept or gone.
  if (isDiscarded(member?.labels) || machine.instance?.state === 'terminated') return null;
  const protectedData = protectedDataOn(machine, member, swarm?.services ?? [], swarm);
  const hasServed = (member !== null && !isJoining(member)) || machine.createdAt < recoveredAt || machine.isFound;
  const isDataUnknown = machine.localData === null && !machine.dataForRemoval && hasServed;
  if (protectedData.length === 0 && !isDataUnknown) return null;
  return {
    reason: 'LocalDataHeld',
    what: `${intent} ${machine.id}`,
    machine: machine.id,
    why:
      protectedData.length > 0
        ? `its disk has data that no other node has: ${describeProtectedData(protectedData)}`
        : 'its engine is unreachable, so skep cannot tell what data is on it',
    purpose: intent,
    ...localDataAdvice(cluster, { machine, member }, swarm, intent),
  };
}

/**
 * The next steps of `localDataHold`.
 * @param moves the steps that take the data to another node. A replacement then offers only one way to discard it
 * @param isNodeOnly omits the ways to discard the data that also affect other nodes
 */
export function localDataAdvice(
  cluster: string,
  { machine, member }: Pick<Node, 'machine' | 'member'>,
  swarm: Pick<SwarmView, 'services' | 'tasks'> | null,
  intent: 'remove' | 'replace',
  moves: readonly Advice[] = [],
  isNodeOnly = false,
): Pick<Hold, 'release' | 'nextSteps'> {
  const protectedData = protectedDataOn(machine, member, swarm?.services ?? [], swarm);
  const users = [...new Set(protectedData.flatMap(({ service }) => service ?? []))];
  // The label on a service that now runs elsewhere, or the setting on the pool, would also unprotect its live data.
  const services = users.filter((name) => !isNodeOnly && !runsOnlyElsewhere(name, member, swarm));
  const mayDiscardPool = !isNodeOnly && machine.pool !== MANAGERS && services.length === users.length;
  const listed = services.slice(0, MAX_LISTED_ITEMS);
  const discards = [
    ...(member ? [commandStep(DELETION, REMEDIATION_COMMANDS.discardNodeData(cluster, member.hostname))] : []),
    ...listed.map((service) => commandStep(DELETION, REMEDIATION_COMMANDS.discardServiceData(cluster, service))),
    ...(mayDiscardPool ? [`${DELETION}set localData: Discard on pool ${machine.pool}`] : []),
  ];
  const ofInstance = instanceRemedy(machine);
  const or = ofInstance ? 'or ' : '';
  const withoutMove = protectedData.length > 0 ? 'copy the data to another node' : 'the node responds again';
  const waysToDiscard = discards.length > 0 ? discards : [`${DELETION}remove its machine manually`];
  const offersOnlyNode = moves.length > 0 && intent === 'replace';
  // A termination stops the services, and a move does so only briefly.
  const waysToKeep =
    machine.leaving && ofInstance && moves.length > 0
      ? [...moves, ...prefixed(or, safestFirst(ofInstance))]
      : [ofInstance, ...(moves.length > 0 ? prefixed(or, safestFirst(...moves)) : [or + withoutMove])];
  return clearedBy(
    ...waysToKeep,
    intent === 'remove' && 'or restore the previous node count',
    ...(hasLiveDataBesideLeftovers(protectedData, member, swarm, offersOnlyNode) ? [] : waysToDiscard)
      .slice(0, offersOnlyNode ? 1 : undefined)
      .map(losingData),
  );
}

/**
 * Whether a second node has the files of an unverified move, is receiving a final copy, or may have the rest of the data
 * that a rollout is moving. The label on a service or the setting on a pool would discard those too.
 */
export const hasMoveSource = ({ copies, record, swarm }: Situation): boolean =>
  record.rollout?.moves?.some(({ why }) => why === undefined) ||
  (record.backups?.move !== undefined && isStoppedByMove(record.backups.move)) ||
  copies.some((copy) => moveSourceOf(copy, record, swarm?.services ?? []));

/**
 * Whether the node has, or may have, local data that prevents its removal. False if its pool sets `localData: Discard`.
 * A pool that is no longer declared protects its data.
 */
export const hasGuardedData = (node: Node, { swarm, record }: Situation): boolean =>
  node.pool?.localData !== 'Discard' &&
  localDataHold(record.cluster, node, swarm, 'replace', record.recoveredAt) !== null;

/**
 * Advice for the operator on how to save the disk of an EC2 instance that is unreachable or being terminated. Empty for
 * any other machine, or if nothing would help.
 */
function instanceRemedy({ id, engine, instance, leaving }: Machine): Advice {
  if (leaving)
    return instance?.protection?.state === 'on'
      ? 'let AWS terminate the instance: its disk is kept, but its services are down until you copy the data'
      : null;
  if (engine !== null || !instance) return null;
  const start = AWS_CLI.startInstance(id);
  if (instance.state === 'unknown')
    return commandStep(
      'first check in EC2 whether the instance is only stopped, because skep could not ask, and if so start it: ',
      start,
    );
  if (instance.state === 'stopped') return commandStep('the instance is only stopped, so start it: ', start);
  return instance.state === 'running'
    ? commandStep('stop the instance, and skep starts it on other hardware with its disk: ', AWS_CLI.stopInstance(id))
    : null;
}

/**
 * Whether a ready node has both data that no service uses there, and the data of a running service. A step that discards
 * the node would read as the answer to the first, and delete the second. A service that Docker has restarted elsewhere, on
 * an empty volume, has both in one.
 * @param countsIdle the data of a job or a stopped service also counts as unused, because no step discards only that data
 */
function hasLiveDataBesideLeftovers(
  data: readonly ServiceData[],
  member: Member | null,
  swarm: Pick<SwarmView, 'services' | 'tasks'> | null,
  countsIdle: boolean,
): boolean {
  if (member?.state !== 'ready' || !swarm) return false;
  const isLeftover = ({ service }: ServiceData) => service === undefined || runsOnlyElsewhere(service, member, swarm);
  const isDisplaced = ({ name }: ServiceData) =>
    swarm.services.some(
      ({ displaced }) => displaced?.from.includes(member.hostname) && displaced.volumes.includes(name),
    );
  const isOfIdle = ({ service }: ServiceData) => swarm.services.some((view) => view.name === service && isIdle(view));
  const isMixed = (isUnused: (item: ServiceData) => boolean) => data.some(isUnused) && !data.every(isUnused);
  return (
    data.some(isDisplaced) ||
    isMixed(isLeftover) ||
    (countsIdle && isMixed((item) => isLeftover(item) || isOfIdle(item)))
  );
}

const isIdle = (service: ServiceView): boolean => isJob(service) || service.replicas === 0;

/** Whether none of the named service's running tasks is on this member. Without any, whether it is pinned to another node. */
function runsOnlyElsewhere(
  name: string,
  member: Member | null,
  swarm: Pick<SwarmView, 'services' | 'tasks'> | null,
): boolean {
  const service = swarm?.services.find((candidate) => candidate.name === name);
  const running =
    swarm?.tasks.filter(
      ({ serviceId, desired, state }) => serviceId === service?.id && desired === 'running' && state === 'running',
    ) ?? [];
  if (running.length > 0) return running.every(({ nodeId }) => nodeId !== member?.id);
  const pin = service && member && pinnedNodeFromConstraints(service);
  return typeof pin === 'string' && pin !== AWAITING_RESTORE && pin !== member?.hostname;
}

/**
 * The steps that delete the disks left by manually removed machines, unless they are in use or may hold protected data.
 * Empty while the swarm is unreachable. This is the last step of healing, because manager disks also hold the swarm
 * state.
 */
export function planLeftDisks({ desired, infrastructure, swarm }: Situation): readonly Step[] {
  if (swarm === null) return [];
  const free = unusedDisks(infrastructure).filter((disk) => diskRetentionReason(disk, desired, swarm) === null);
  const why = 'the machine was removed manually, and its disk remains';
  return free.map(({ machine }) => ({ kind: 'remove-machine', machine, why }));
}

export const unusedDisks = ({ leftDisks = [] }: Pick<InfrastructureView, 'leftDisks'>): readonly LeftDisk[] =>
  leftDisks.filter(({ isUsed }) => !isUsed);

/**
 * Why the disk of a manually removed machine must be retained: it has data that no other node has, or its contents are
 * unknown. Null if it may be deleted, which is always so in a pool with `localData: Discard`.
 */
export function diskRetentionReason(
  { pool, localData }: LeftDisk,
  { pools }: Desired,
  { services }: Pick<SwarmView, 'services'>,
): string | null {
  if (pools.find(({ name }) => name === pool)?.localData === 'Discard') return null;
  if (localData === null) return 'its contents are unknown';
  const protectedData = protectedDataOf(localData, services);
  return protectedData.length > 0
    ? `it has data that no other node has: ${describeProtectedData(protectedData)}`
    : null;
}

interface ServiceData extends LocalDataItem {
  /** The service that uses the data. Undefined if no service references it. */
  readonly service?: string;
}

/**
 * The data that removing this machine would destroy. This is the data on the disk, plus the data used by the node's
 * tasks, because a task may have started after the engine was queried. If the listing is stale or the engine is silent, a
 * service that is pinned to the node counts too, because a move may have delivered its data since.
 */
export function protectedDataOn(
  machine: Machine,
  member: Member | null,
  services: readonly ServiceView[],
  swarm: Pick<SwarmView, 'tasks'> | null,
): readonly ServiceData[] {
  const items = machine.dataForRemoval ?? machine.localData;
  const protectedData = protectedDataOf(items ?? [], services);
  if (member === null || swarm === null) return protectedData;
  const free = (items ?? []).filter((item) => isFree(item, services));
  const usedByTasks = services.flatMap((service): readonly ServiceData[] => {
    const { id, name, localData } = service;
    const unlisted = localData.filter(
      (data) =>
        isProtectedSource(service, data) &&
        ![...free, ...protectedData].some((item) => matchesMountName(item.name, data)),
    );
    if (unlisted.length === 0) return [];
    // A job keeps its pin after its data has left, so it must not hold a lost node.
    const isListingOld = machine.hasStaleListing || (machine.engine === null && !isJob(service));
    const isHere =
      (isListingOld && pinnedNodeFromConstraints(service) === member.hostname) ||
      tasksOn(member.id, swarm).some(({ serviceId }) => serviceId === id);
    if (!isHere) return [];
    return unlisted.map((data) => ({ kind: data.startsWith('/') ? 'folder' : 'volume', name: data, service: name }));
  });
  return [...protectedData, ...usedByTasks];
}

/**
 * The items on a disk that must not be deleted, each with a service that needs it, if any. An item may be deleted if it
 * is marked as disposable (`free`), or if every service that mounts it can do without it. Containers are protected, and
 * so is data that no service mounts, because its stack may be redeployed.
 */
function protectedDataOf(items: readonly LocalDataItem[], services: readonly ServiceView[]): readonly ServiceData[] {
  return items.flatMap((item): readonly ServiceData[] => {
    if (isFree(item, services)) return [];
    if (item.kind === 'container') return [item];
    const sourcesOf = ({ localData, pluginData = [] }: ServiceView) =>
      [...localData, ...pluginData].filter((data) => matchesMountName(item.name, data));
    const users = services.filter((service) => sourcesOf(service).length > 0);
    const protectedUsers = users.filter((service) =>
      sourcesOf(service).some((data) => isProtectedSource(service, data)),
    );
    // A database's volume must not read as that of its backup job.
    const protectedUser = protectedUsers.find((service) => !isIdle(service)) ?? protectedUsers[0];
    return protectedUser ? [{ ...item, service: protectedUser.name }] : users.length > 0 ? [] : [item];
  });
}

/** A move creates a volume without the labels of its mounts, so there the mounts say whether it is disposable. */
function isFree({ kind, name, isReceived }: LocalDataItem, services: readonly ServiceView[]): boolean {
  const users = isReceived ? services.filter(({ localData }) => localData.includes(name)) : [];
  return kind === 'free' || (users.length > 0 && users.every(({ discardedData }) => discardedData?.includes(name)));
}

/**
 * Whether skep protects this service's local data. False if it is labelled `skep.data=discard`, and for global
 * services, which have data on every node.
 */
export const hasProtectedData = ({ mode, labels }: ServiceView): boolean =>
  !isDiscarded(labels) && mode !== 'global' && mode !== 'global-job';

/**
 * Whether the service's data in `source`, a volume or host directory, must be protected. As `hasProtectedData`, except
 * that a service that is not pinned to a node can do without its scratch (temporary) data.
 */
function isProtectedSource(service: ServiceView, source: string): boolean {
  const { kinds, hasHome } = userOf(service);
  const isPinned = hasHome || pinnedNodeFromConstraints(service) !== null;
  return hasProtectedData(service) && (isPinned || kinds[normalizeSource(source)] !== 'scratch');
}

/**
 * Whether the volume or directory `name` is the one that the mount source `data` refers to. Docker expands templates,
 * so `db-{{.Task.Slot}}` also matches `db-1`.
 */
export function matchesMountName(name: string, data: string): boolean {
  if (!data.includes('{{')) return name === data;
  const literal = data.split(/\{\{.*?\}\}/).map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  return new RegExp(`^${literal.join('.*')}$`).test(name);
}

function describeProtectedData(protectedData: readonly ServiceData[]): string {
  const descriptions = protectedData.slice(0, MAX_LISTED_ITEMS).map(({ kind, name, service }) => {
    return `${kind === 'folder' ? '' : `${kind} `}${name}${service === undefined ? '' : ` of service ${service}`}`;
  });
  const overflow = protectedData.length > MAX_LISTED_ITEMS ? [`${protectedData.length - MAX_LISTED_ITEMS} more`] : [];
  return [...descriptions, ...overflow].join(', ');
}
