import { hasOneShotLabel } from '../../model/jobs/one-shot.ts';
import { isScheduled } from '../../model/jobs/schedule.ts';
import type { EngineView, Machine, SharedInfrastructure } from '../../model/observed.ts';
import {
  DEFAULT_SWARM_OPTIONS,
  type Member,
  type ServiceView,
  type SwarmView,
  type TaskView,
} from '../../model/swarm/swarm-view.ts';
import type { StackContainer } from '../stacks.ts';
import { parseService } from '../swarm/service-view.ts';
import { listsStoppingTasks } from '../swarm/task-views.ts';
import { listLocalData } from './containers.ts';
import { viewManager } from './node-attributes.ts';
import { isEngineUp, seesLeader, swarmOf } from './reach.ts';
import { viewStackFacts } from './stack-view.ts';
import { currentIdOf } from './task-attempts.ts';
import { failureOf } from './task-details.ts';
import { matchesServiceSpec, type WorldService, type WorldTask } from './workload.ts';
import {
  ENGINE_PLATFORM,
  ENGINE_RESOURCES,
  type World,
  type WorldMachine,
  type WorldMember,
  type WorldSwarm,
} from './world.ts';

/** Pure functions that convert a world to the provider interfaces' views. */

export function viewMachine(world: World, machine: WorldMachine): Machine {
  const { id, pool, zone, address, hash, createdAt, detail } = machine;
  const neverStarted = machine.state === 'made';
  const state = machine.state === 'made' ? 'stopped' : machine.state;
  const frozen = machine.frozen ? 'frozen' : null;
  const engine = isEngineUp(machine) ? viewEngine(world, machine) : null;
  const leaving = machine.leaving ? { leaving: machine.leaving } : {};
  return {
    id,
    pool,
    zone,
    address,
    hash,
    state,
    neverStarted,
    createdAt,
    engine,
    detail: detail ?? frozen,
    localData: isEngineUp(machine) ? listLocalData(world, machine) : null,
    ...leaving,
  };
}

const NON_MEMBER_ENGINE = { nodeId: null, isManager: false, missingImages: [] };
const ENGINE_STATE_BY_FAULT = {
  locked: { swarm: 'locked', error: 'Swarm is encrypted and needs to be unlocked before it can be used.' },
  astray: { swarm: 'inactive', error: null, holdsSwarm: true },
  aside: { swarm: 'inactive', error: null, holdsSwarm: true },
  expired: { swarm: 'error', error: 'certificate (1) not valid after its end: x509: certificate has expired' },
} as const;

/** An engine's view of itself. A partitioned manager still reports that it is a manager. */
export function viewEngine(world: World, machine: WorldMachine): EngineView {
  if (machine.trouble)
    return { ...NON_MEMBER_ENGINE, version: machine.engineVersion, ...ENGINE_STATE_BY_FAULT[machine.trouble] };
  const swarm = swarmOf(world, machine);
  const node = machine.membership?.node ?? machine.joining?.node ?? null;
  const isPeer = swarm?.peers.some((peer) => peer.node === node) ?? false;
  const isManager = isPeer || machine.membership?.unaware === true;
  const isLeaderless = swarm !== undefined && isManager && !seesLeader(world, swarm, machine);
  return {
    version: machine.engineVersion,
    swarm: machine.membership ? 'active' : machine.joining ? 'pending' : 'inactive',
    nodeId: node,
    isManager,
    ...(isManager ? { peers: (swarm?.peers ?? []).map((peer) => peer.node).sort() } : {}),
    error: isLeaderless ? 'The swarm does not have a leader.' : null,
    missingImages: [],
  };
}

export function viewShared({ carriers, machines }: World): SharedInfrastructure {
  const leftovers = machines.length + (carriers ? 1 : 0);
  if (!carriers) return { state: 'absent', differences: [], forwardTo: null, leftovers, images: {} };
  const differences = carriers.damage === null ? [] : [carriers.damage];
  const state = carriers.damage === null ? 'ready' : 'partial';
  return { state, differences, forwardTo: carriers.forwardTo, leftovers, images: {} };
}

export const NOTHING_SHARED: SharedInfrastructure = {
  state: 'absent',
  differences: [],
  forwardTo: null,
  leftovers: 0,
  images: {},
};

export function viewSwarm(world: World, swarm: WorldSwarm, manager: WorldMachine): SwarmView {
  return {
    id: swarm.id,
    version: swarm.version,
    through: manager.id,
    members: swarm.members.map((member) => viewMember(swarm, member)),
    services: swarm.services.map((service) => viewService(world, swarm, service)),
    tasks: swarm.tasks.filter(isCurrent).map((task) => viewTask(swarm, task)),
    rootRotationInProgress: swarm.rotating ?? false,
    init: swarm.init,
    options: swarm.options ?? DEFAULT_SWARM_OPTIONS,
    security: { rootExpiresAt: null, autolock: swarm.autolock ?? false, rootRotations: swarm.rootRotations ?? 0 },
  };
}

/** The swarm as a provider observes it. `viewSwarm` also has the stopping tasks that a real observation omits. */
export function observeSwarm(world: World, swarm: WorldSwarm, manager: WorldMachine): SwarmView {
  const view = viewSwarm(world, swarm, manager);
  const listed = view.members.filter(listsStoppingTasks).map(({ id }) => id);
  const tasks = view.tasks.filter(
    ({ desired, nodeId }) => desired !== 'shutdown' || (nodeId && listed.includes(nodeId)),
  );
  return { ...view, tasks };
}

export function viewMember(swarm: WorldSwarm, member: WorldMember): Member {
  const { id, version, hostname, address, role, availability, state, labels, engineVersion } = member;
  return {
    id,
    version,
    hostname,
    address,
    role,
    availability,
    state,
    manager: viewManager(swarm, id),
    labels,
    engineVersion,
    resources: member.resources ?? ENGINE_RESOURCES,
    engineLabels: member.engineLabels ?? {},
    platform: ENGINE_PLATFORM,
  };
}

export function viewService(world: World, swarm: WorldSwarm, service: WorldService): ServiceView {
  const { jobMs: _, stopMs: _s, broken: _b, paused: _p, ingressPorts, stack, update, container, ...fields } = service;
  const parsed = container && parseContainer(service, container);
  const deployment = stack ? viewStackFacts(world, swarm, service, stack.program) : undefined;
  const mode =
    isScheduled(service.labels) || hasOneShotLabel(service.labels) ? JOB_MODE_OF[service.mode] : service.mode;
  const updating = update !== null;
  const running = swarm.tasks.filter((task) => task.service === service.id && task.state === 'running');
  const runningImages = [...new Set(running.flatMap(({ image }) => image ?? []))].sort();
  const failure = failureOf(world, swarm, service, mode, () =>
    swarm.members.map((member) => viewMember(swarm, member)),
  );
  return {
    ...parsed,
    ...fields,
    ...(parsed && { localData: parsed.localData }),
    mode,
    digests: digestsOf(service),
    ...(runningImages.some((image) => image !== service.image) && { runningImages }),
    updating,
    ...(deployment && { deployment }),
    ...(failure && { failure }),
    ...(ingressPorts && { ports: [...ingressPorts.map((port) => `${port}/tcp`), ...service.hostPorts] }),
  };
}

/** Derives what follows from the mounts and variables, as for a real engine. The world does not store `TZ`. */
function parseContainer({ id, name, labels }: WorldService, container: StackContainer): ServiceView {
  const spec = { Name: name, Labels: labels, Mode: {}, TaskTemplate: { ContainerSpec: container } };
  const { timeZone: _, ...view } = parseService({ ID: id, Version: { Index: 0 }, Spec: spec });
  return view;
}

/** As with real engines, a scheduled or one-shot service is reported as a job. */
const JOB_MODE_OF = {
  replicated: 'replicated-job',
  'replicated-job': 'replicated-job',
  global: 'global-job',
  'global-job': 'global-job',
} as const;

/** Digests of the service's current image and of its rollback image. */
export const digestsOf = (service: WorldService): readonly string[] =>
  [service, service.stack?.before].flatMap((revision) =>
    revision ? `sha256:${revision.name}${revision.stack?.program ?? ''}` : [],
  );

/** Excludes terminated tasks and tasks on removed nodes, as for real engines (swarm/task-views.ts). */
const isCurrent = ({ state, node, desired }: WorldTask): boolean =>
  state !== 'complete' && (desired !== 'shutdown' || (node !== null && state !== 'shutdown' && state !== 'failed'));

function viewTask(swarm: WorldSwarm, task: WorldTask): TaskView {
  const { service, node, desired, state, detail } = task;
  const id = currentIdOf(task);
  const taskService = swarm.services.find((other) => other.id === service);
  const restarts = taskService && taskService.restartMaxAttempts > 0 ? task.restarts : 0;
  const spared = taskService?.paused && !matchesServiceSpec(task, taskService) ? { spared: true as const } : {};
  return { id, serviceId: service, nodeId: node, desired, state, detail, restarts, ...spared };
}
