import { setTimeout as sleep } from 'node:timers/promises';
import { ignoreStatus, removeContainer } from '../../../docker/containers.ts';
import { type Engine, segment } from '../../../docker/engine.ts';
import { isStatus } from '../../../docker/problems.ts';
import type { DatabaseMethodName } from '../../../model/data/snapshot.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ApiNode, ApiTask } from '../api.ts';
import type { ContainerMount, JobContext } from './job.ts';
import { SERVICE_NAME_LABEL } from './task-container.ts';
import {
  commandOf,
  EXCHANGE,
  isolatedServerSpec,
  type TaskTemplate,
  TWIN_LABELS,
  type TwinPlan,
  twinName,
  twinNetwork,
  twinSpec,
} from './twin-spec.ts';

/** Starts and removes the twin. It is a swarm service, because only tasks can receive secrets and configs. */

const POLL_MS = 200;
/** How long a task may wait for its node to accept it. Pulling the image is not limited. */
const MAX_PENDING_POLLS = 300;
/** How long a removal waits for Docker to release the twin's network and volume. */
const MAX_REMOVAL_POLLS = 100;
/** A node may still have a removed network whose subnet the swarm has assigned again. It then rejects the task. */
const SUBNET_CONFLICT = { error: /pool overlaps/i, attempts: 4, pauseMs: 500 };
const WRITE_LIMIT_MS = 30_000;
/** How long a twin may take to shut down. One that loads a dump is killed at once, by its stop signal. */
const STOP_SECONDS = 20;

/** The service's task template. Rejects if the service does not exist. */
export async function readTemplate({ manager, service, signal }: JobContext): Promise<TaskTemplate> {
  const inspection = await manager
    .call<{ Spec: { TaskTemplate: TaskTemplate } }>({ method: 'GET', path: `/services/${segment(service)}` }, signal)
    .catch(ignoreStatus(404));
  if (!inspection) throw new Error(`the service ${service} does not exist`);
  return inspection.Spec.TaskTemplate;
}

/** Starts the twin, which then waits for the data container. Returns the command that the service runs. */
export async function startTwin(
  context: JobContext,
  method: DatabaseMethodName,
  template: TaskTemplate,
  mounts: readonly ContainerMount[],
): Promise<readonly string[]> {
  const { engine, signal } = context;
  const container = await createTwin(context, template, (place) => twinSpec(template, { method, mounts, ...place }));
  const { Image } = await engine.call<{ Image: string }>(
    { method: 'GET', path: `/containers/${container}/json` },
    signal,
  );
  const { Config } = await engine.call<{ Config: Parameters<typeof commandOf>[1] }>(
    { method: 'GET', path: `/images/${Image}/json` },
    signal,
  );
  return commandOf(template.ContainerSpec, Config);
}

/** Starts a twin that runs the service's own command, and returns its service name. */
export async function startIsolatedServer(
  context: JobContext,
  method: DatabaseMethodName,
  template: TaskTemplate,
  mounts: readonly ContainerMount[],
): Promise<string> {
  await createTwin(context, template, (place) => isolatedServerSpec(template, { method, mounts, ...place }));
  return twinName(await nodeIdOf(context.engine, context.signal));
}

/** Returns the ID of the twin's container, once it is running. */
async function createTwin(...args: Parameters<typeof createTwinOnce>): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await createTwinOnce(...args);
    } catch (error) {
      if (attempt >= SUBNET_CONFLICT.attempts || !SUBNET_CONFLICT.error.test((error as Error).message)) throw error;
      await sleep(SUBNET_CONFLICT.pauseMs, undefined, { signal: args[0].signal });
    }
  }
}

/** First removes the service and network of an earlier attempt. */
async function createTwinOnce(
  { engine, manager, signal }: JobContext,
  template: TaskTemplate,
  specOf: (place: Pick<TwinPlan, 'nodeId' | 'networkId'>) => Readonly<Record<string, unknown>>,
): Promise<string> {
  const nodeId = await nodeIdOf(engine, signal);
  const create = <T>(path: string, body: Readonly<Record<string, unknown>>): Promise<T> =>
    manager.call({ method: 'POST', path, body, limitMs: WRITE_LIMIT_MS }, signal);
  // This volume is created first and removed last, so the node alone knows whether it may have a twin.
  const volume = { Name: EXCHANGE.Source, Labels: TWIN_LABELS };
  await removeAbandonedTwins(manager, nodeId, signal);
  await engine.call({ method: 'POST', path: '/volumes/create', body: volume, limitMs: WRITE_LIMIT_MS }, signal);
  const { Id: networkId } = await create<{ Id: string }>('/networks/create', twinNetwork(nodeId));
  const { ID } = await create<{ ID: string }>('/services/create', specOf({ nodeId, networkId }));
  return awaitContainer(manager, ID, template.ContainerSpec.Image, signal);
}

async function awaitContainer(manager: Engine, service: string, image: string, signal: AbortSignal): Promise<string> {
  const query = { filters: { service: [service] } };
  for (let pendingPolls = 0; ; await sleep(POLL_MS, undefined, { signal })) {
    const [task] = await manager.call<readonly ApiTask[]>({ method: 'GET', path: '/tasks', query }, signal);
    const { State = 'new', Err, ContainerStatus } = task?.Status ?? {};
    if (State === 'running' && ContainerStatus?.ContainerID) return ContainerStatus.ContainerID;
    const isPending = ['new', 'allocated', 'pending', 'assigned'].includes(State);
    const isStarting = ['accepted', 'preparing', 'ready', 'starting', 'running'].includes(State);
    if (isPending ? ++pendingPolls <= MAX_PENDING_POLLS : isStarting) continue;
    // Docker does not reveal the registry credentials of a service, so the twin cannot use them.
    const advice = /no such image/i.test(Err ?? '')
      ? `. If the image ${image} is private, pull it on the node first`
      : '';
    throw new Error(`could not start the temporary database server: ${Err ?? `its task is ${State}`}${advice}`);
  }
}

/** Removes this node's twin, also one that another controller left. Afterwards nothing writes to its mounts. */
export async function removeTwin(engine: Engine, manager: Engine, signal: AbortSignal): Promise<void> {
  const volume = `/volumes/${EXCHANGE.Source}`;
  if (!(await engine.call({ method: 'GET', path: volume }, signal).catch(ignoreStatus(404)))) return;
  const name = twinName(await nodeIdOf(engine, signal));
  await remove(manager, `/services/${name}`, signal);
  const query = { all: true, filters: { label: [`${SERVICE_NAME_LABEL}=${name}`] } };
  await retryWhileInUse(signal, async () => {
    const remaining = await engine.call<readonly { Id: string }[]>(
      { method: 'GET', path: '/containers/json', query },
      signal,
    );
    for (const { Id } of remaining) {
      // An isolated server has the live data, and PostgreSQL empties its unlogged tables after a crash.
      const stop = { path: `/containers/${Id}/stop`, query: { t: STOP_SECONDS }, limitMs: WRITE_LIMIT_MS };
      await engine.call({ method: 'POST', ...stop }, signal).catch(ignoreStatus(404));
      await removeContainer(engine, Id, signal);
    }
    await remove(manager, `/networks/${name}`, signal);
    const { Volumes } = await engine.call<{ Volumes: readonly { Name: string }[] | null }>(
      { method: 'GET', path: '/volumes', query: { filters: { label: [`${LABEL.kind}=data`] } } },
      signal,
    );
    for (const { Name } of Volumes ?? [])
      if (Name.startsWith(`${EXCHANGE.Source}-`)) await remove(engine, `/volumes/${Name}`, signal);
    await remove(engine, volume, signal);
  });
}

/** Removes the twins of nodes that are down or have left the swarm, and what a late request created for this node. */
async function removeAbandonedTwins(manager: Engine, nodeId: string, signal: AbortSignal): Promise<void> {
  const query = { filters: { label: [`${LABEL.kind}=data`], scope: ['swarm'] } };
  const networks = await manager.call<readonly { Name: string }[]>({ method: 'GET', path: '/networks', query }, signal);
  if (networks.length === 0) return;
  const nodes = await manager.call<readonly ApiNode[]>({ method: 'GET', path: '/nodes' }, signal);
  const active = nodes
    .filter(({ ID, Status }) => ID !== nodeId && Status.State !== 'down')
    .map(({ ID }) => twinName(ID));
  for (const { Name } of networks) {
    if (!Name.startsWith(twinName('')) || active.includes(Name)) continue;
    await remove(manager, `/services/${Name}`, signal);
    const removal = () => remove(manager, `/networks/${Name}`, signal);
    // The task of a node that is down may hold the network until swarm gives up on it.
    await (Name === twinName(nodeId) ? retryWhileInUse(signal, removal) : removal().catch(() => {}));
  }
}

const remove = (engine: Engine, path: string, signal: AbortSignal): Promise<unknown> =>
  engine.call({ method: 'DELETE', path, limitMs: WRITE_LIMIT_MS }, signal).catch(ignoreStatus(404));

/** Swarm removes a task in the background. Until then, Docker refuses to remove what the task uses. */
async function retryWhileInUse(signal: AbortSignal, removal: () => Promise<unknown>): Promise<void> {
  for (let polls = 0; ; polls++) {
    try {
      return void (await removal());
    } catch (error) {
      if (polls >= MAX_REMOVAL_POLLS || ![400, 403, 409, 500].some((status) => isStatus(error, status))) throw error;
      await sleep(POLL_MS, undefined, { signal });
    }
  }
}

async function nodeIdOf(engine: Engine, signal: AbortSignal): Promise<string> {
  const info = await engine.call<{ Swarm: { NodeID: string } }>({ method: 'GET', path: '/info' }, signal);
  return info.Swarm.NodeID;
}
