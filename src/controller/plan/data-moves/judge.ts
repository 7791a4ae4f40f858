import { agentVersionIn, isSupportedAgent } from '../../../model/agent-version.ts';
import { backsUp, userOf } from '../../../model/data/data-users.ts';
import { servicesInMove } from '../../../model/data/move.ts';
import { moveThatLeftInPlace } from '../../../model/data/move-source.ts';
import { describeDisplacement, nodesRunning } from '../../../model/data/volume-locations.ts';
import { copiesOfSources } from '../../../model/data/volumes.ts';
import { pinnedNodeFromConstraints, withPinnedNode } from '../../../model/policy/pinned-node.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { Member, ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { drainSafetyHold } from '../drains/drain.ts';
import { hasProtectedData, matchesMountName, protectedDataOn } from '../drains/local-data.ts';
import { isJob, tasksOn } from '../drains/placement.ts';
import { hostnameOfService, type Movable, servicesSharingVolumes, volatileReasonAmong } from '../moves/may-move.ts';
import { checkMove } from '../moves/start-move.ts';
import type { Node } from '../nodes.ts';
import { withSurgeNode } from '../rollout/pool-snapshots.ts';
import type { LiveSituation } from '../situation.ts';
import { type Leftover, leftoverOf } from './leftovers.ts';

/** Decides whether a rollout can take all the data off a node. A group is the services that share volumes. */

const PIN_LABEL = `${LABEL.data}: home under deploy.labels`;

export interface Judgment {
  /** In the order in which they move: known databases last. */
  readonly groups: readonly Movable[];
  /** What an operator must change first. If there is any, nothing moves. */
  readonly obstacles: readonly string[];
}

export const servicesOfGroups = (
  groups: readonly Pick<Movable, 'service' | 'others'>[],
  { services }: SwarmView,
): readonly ServiceView[] =>
  services.filter(({ name }) => groups.some((group) => servicesInMove(group).includes(name)));

/** The protected data on the node, without the volumes that have already moved. */
export const dataToMoveOn = ({ machine, member }: Node, { swarm, copies }: LiveSituation) =>
  protectedDataOn(machine, member, swarm.services, swarm).filter(
    ({ name }) =>
      !copies.some(
        ({ source, disk, mark }) => source === name && disk?.node === member?.hostname && mark === 'emptied',
      ),
  );

/** The replicated service that has its data in this volume or directory of the member. */
const userOn = ({ hostname }: Member, name: string, swarm: SwarmView): ServiceView | undefined =>
  swarm.services.find(
    (candidate) =>
      !isJob(candidate) &&
      hasProtectedData(candidate) &&
      [...candidate.localData, ...(candidate.pluginData ?? [])].some((source) => matchesMountName(name, source)) &&
      (hostnameOfService(candidate, swarm) === hostname ||
        ((candidate.replicas ?? 1) > 1 && nodesRunning(candidate, swarm).includes(hostname))),
  );

/** The node's protected volumes and directories that no replicated service uses there. */
export const leftoversOn = (node: Node, situation: LiveSituation): readonly Leftover[] =>
  dataToMoveOn(node, situation)
    .filter(({ kind, name }) => kind !== 'container' && node.member && !userOn(node.member, name, situation.swarm))
    .map((item) => leftoverOf(item, node, situation));

/**
 * Judges the whole node. `readiness.ts` has the conditions that may come true by themselves.
 * @param destination if omitted, a new node like this one
 */
export function judgeNode(node: Node, situation: LiveSituation, destination?: Member): Judgment {
  const { machine, member, pool } = node;
  if (!member || !pool) return { groups: [], obstacles: ['the node is not a member of a declared pool'] };
  let swarm = destination ? situation.swarm : withSurgeNode(member, situation.swarm);
  const target = destination ?? swarm.members.at(-1) ?? member;
  const obstacles = [...nodeObstaclesOf(node, member, target, situation)];
  const groups: Movable[] = [];
  const judged = new Set<string>();
  for (const item of dataToMoveOn(node, situation)) {
    const { kind, name } = item;
    const service = userOn(member, name, situation.swarm);
    if (kind === 'container') obstacles.push(`the container ${name} belongs to no service`);
    else if (!service) obstacles.push(leftoverOf(item, node, situation).obstacle);
    if (kind === 'container' || !service || judged.has(service.name)) continue;
    const checked = checkMove(service.name, target.hostname, { ...situation, swarm });
    const sharers = service.localData.length > 0 ? servicesSharingVolumes(service, situation.swarm) : [service];
    for (const sharer of sharers) judged.add(sharer.name);
    if (!checked.ok) {
      obstacles.push(destination ? checked.problem : problemOnNewNode(checked.problem, sharers, target, situation));
      continue;
    }
    obstacles.push(
      ...groupObstaclesOf(checked.value, sharers, situation),
      ...unfinishedMovesOf(checked.value, situation),
    );
    groups.push(checked.value);
    swarm = withServicesOn(target, servicesInMove(checked.value), swarm);
  }
  const drain = { machine, member, swarm, pool: { ...pool, localData: 'Discard' }, intent: 'replace' } as const;
  const drainHold = obstacles.length === 0 && drainSafetyHold(situation.record.cluster, drain);
  const hasDatabase = (group: Movable): boolean =>
    servicesOfGroups([group], swarm)
      .map(userOf)
      .some(({ database, otherDatabase }) => database ?? otherDatabase);
  return {
    groups: groups.sort((a, b) => Number(hasDatabase(a)) - Number(hasDatabase(b))),
    obstacles: drainHold ? [drainHold.why] : [...new Set(obstacles)],
  };
}

/** A move whose source still has the old files in their volume is not verified, so its data does not move on by itself. */
const unfinishedMovesOf = ({ sources }: Movable, { copies, record, swarm }: LiveSituation): readonly string[] =>
  copiesOfSources(copies, sources).flatMap((copy) => {
    const move = moveThatLeftInPlace(copy, record, swarm.services);
    return move
      ? `the move of ${move.service} from ${move.from} is not verified, because skep could not set the old files aside there`
      : [];
  });

/** Why a group cannot move to a node that does not exist yet, whose made-up name no constraint can allow. */
function problemOnNewNode(
  problem: string,
  sharers: readonly ServiceView[],
  target: Member,
  { stacks }: LiveSituation,
): string {
  const [conflict] = stacks
    .flatMap(({ desired }) => (desired?.ok ? desired.value.services : []))
    .filter(({ name }) => sharers.some((sharer) => sharer.name === name))
    .flatMap(({ name, data }) =>
      (data?.constraints ?? []).flatMap((constraint) =>
        meetsConstraints([constraint], target)
          ? []
          : `no new node meets the constraint ${constraint} of ${name}: replace it with ${PIN_LABEL}`,
      ),
    );
  return conflict ?? problem.replaceAll(target.hostname, 'a new node');
}

/** Why a node is held although all its data has moved, and no verification is in progress. */
export function reasonMovedDataStays({ member }: Node, { swarm, copies }: LiveSituation): string {
  const moved = copies.filter(({ disk, mark }) => mark === 'emptied' && disk?.node === member?.hostname);
  const users = swarm.services.filter(
    (service) => !isJob(service) && moved.some(({ source }) => service.localData.includes(source)),
  );
  const global = users.find(({ mode }) => mode === 'global');
  if (global)
    return `the global service ${global.name} mounts a volume that has moved: remove that mount until this node is gone`;
  const unpinned = users.find((service) => pinnedNodeFromConstraints(service) === null);
  if (unpinned) return `the data of ${unpinned.name} has moved, but the service is no longer pinned: add ${PIN_LABEL}`;
  return moved.every(({ source }) => users.some(({ localData }) => localData.includes(source)))
    ? 'the data has moved, but its services are not pinned to another node that is up'
    : 'no service uses the data that has moved, so that move cannot be verified';
}

function nodeObstaclesOf(
  { machine, pool }: Node,
  member: Member,
  target: Member,
  { record, swarm }: LiveSituation,
): readonly string[] {
  const agent = agentVersionIn(record.hashInputs[machine.hash]);
  const running = swarm.services.filter(({ id }) =>
    tasksOn(member.id, swarm).some(({ serviceId }) => serviceId === id),
  );
  return [
    pool?.rollout.maxSurge === 0 && `pool ${pool.name} has rollout.maxSurge: 0`,
    pool?.machine.spot && `the new machines of pool ${pool.name} are Spot Instances`,
    pool?.availability === 'drain' && `the nodes of pool ${pool.name} accept no tasks`,
    agent !== null && !isSupportedAgent(agent) && `its agent ${agent} is too old`,
    !machine.localData && 'its engine has not listed its volumes',
    target.platform.arch !== member.platform.arch &&
      `${target.hostname} has the architecture ${target.platform.arch}, and the data was written on ${member.platform.arch}`,
    volatileReasonAmong(running),
  ].filter((obstacle) => typeof obstacle === 'string');
}

/** What `skep move` accepts, but a move that nobody watches does not. */
function groupObstaclesOf(
  { sources }: Movable,
  sharers: readonly ServiceView[],
  { desired }: LiveSituation,
): readonly string[] {
  const running = sharers.filter((service) => !isJob(service) && service.replicas !== 0);
  const ofServices = sharers.flatMap(({ name, labels, displaced }) => [
    !desired.spec.spec.stacks?.some((stack) => stack.name === labels[STACK_LABEL]) &&
      `skep does not deploy ${name}, so its next deployment would undo the move`,
    displaced && describeDisplacement(name, displaced),
  ]);
  const ofVolumes = sources.map((source) => {
    const mounting = sharers.filter(({ localData }) => localData.includes(source));
    const isDisposable =
      mounting.some(({ discardedData }) => discardedData?.includes(source)) || !mounting.some(hasProtectedData);
    if (isDisposable) return false;
    const users = running.filter((service) => mounting.includes(service));
    if (users.length === 0) return !mounting.every(isJob) && `the services of ${source} have no replicas`;
    const isDecided = users.some((user) => user.labels[LABEL.backup] === 'none' || backsUp(userOf(user), source));
    if (isDecided) return false;
    // Another label on a database would end its dumps.
    const unlabelled = users.find((user) => userOf(user).backup === null);
    return unlabelled
      ? `no backup covers ${source}: give ${unlabelled.name} the label ${LABEL.backup}, which may be none`
      : `no backup covers ${source}, because a dump has only the database: also mount it in a service with the label ${LABEL.backup}: files`;
  });
  return [...ofServices, ...ofVolumes].filter((obstacle) => typeof obstacle === 'string');
}

/** The swarm after these services have moved to the member. */
export function withServicesOn({ id, hostname }: Member, names: readonly string[], swarm: SwarmView): SwarmView {
  const ids = swarm.services.flatMap((service) => (names.includes(service.name) ? service.id : []));
  return {
    ...swarm,
    services: swarm.services.map((service) =>
      ids.includes(service.id) ? { ...service, ...withPinnedNode(service, hostname) } : service,
    ),
    tasks: swarm.tasks.map((task) => (ids.includes(task.serviceId) ? { ...task, nodeId: id } : task)),
  };
}
