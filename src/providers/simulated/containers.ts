import type { MachineId } from '../../model/ids.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { isDiscarded, isLocalFolder, isLocalVolume, type LocalDataItem } from '../../model/swarm/local-data-item.ts';
import type { StackMount } from '../stacks.ts';
import { databaseTasks, localDataOf } from '../swarm/list-local-data.ts';
import { addLocalResource, openForWriting } from './local-resources.ts';
import { machineOfNode } from './reach.ts';
import { REMOVAL_STOP_MS } from './times.ts';
import type { WorldContainer, WorldService, WorldTask } from './workload.ts';
import type { World, WorldMachine, WorldSwarm } from './world.ts';

/** The containers that mount data, as their engines see them. The swarm's view of their tasks may differ. */

/** Removes services. The swarm forgets their tasks at once, but the containers run until they have stopped. */
export function removeServices(world: World, swarm: WorldSwarm, isRemoved: (service: WorldService) => boolean): void {
  for (const service of swarm.services.filter(isRemoved)) {
    for (const task of swarm.tasks.filter((other) => other.service === service.id)) {
      const machine = task.node === null ? undefined : machineOfNode(world, task.node);
      const container = containerOf(task, service);
      if (!machine || !container || !isRunning(task, machine)) continue;
      const exitsAt = world.at + (service.stopMs ?? REMOVAL_STOP_MS);
      machine.stopping = [...(machine.stopping ?? []), { ...container, exitsAt }];
    }
    swarm.tasks = swarm.tasks.filter((task) => task.service !== service.id);
  }
  swarm.services = swarm.services.filter((service) => !isRemoved(service));
}

export function settleStoppingContainers(world: World): void {
  for (const machine of world.machines) {
    const remaining = machine.stopping?.filter(({ exitsAt }) => exitsAt > world.at && machine.state === 'running');
    if (remaining?.length) machine.stopping = remaining;
    else delete machine.stopping;
  }
}

const containerOf = ({ id, container }: WorldTask, { name }: WorldService): WorldContainer | undefined =>
  container && { task: id, service: name, spec: container };

/** A task is still reported as running for a while after its machine has stopped. */
const isRunning = ({ state, startedAt }: WorldTask, machine: WorldMachine): boolean =>
  state === 'running' && machine.state === 'running' && (machine.bootedAt ?? 0) <= (startedAt ?? 0);

/** Includes the containers that have exited, while the swarm has their tasks. */
export function containersOn(
  { swarms }: World,
  machine: WorldMachine,
): readonly (WorldContainer & { readonly isRunning: boolean })[] {
  const ofTasks = swarms.flatMap(({ tasks, services }) =>
    tasks.flatMap((task) => {
      if (!task.container || task.startedAt === null || task.node !== machine.membership?.node) return [];
      const service = services.find(({ id }) => id === task.service);
      const container = service && containerOf(task, service);
      return container ? { ...container, isRunning: isRunning(task, machine) } : [];
    }),
  );
  return [...ofTasks, ...(machine.stopping ?? []).map(({ exitsAt: _, ...rest }) => ({ ...rest, isRunning: true }))];
}

/** Creates the missing volumes and directories of a container that starts. */
export function createSources(machine: WorldMachine | undefined, mounts: readonly StackMount[], at: number): void {
  for (const mount of mounts) {
    const kind = kindOf(mount);
    const open = mount.ReadOnly ? addLocalResource : openForWriting;
    if (machine && kind && mount.Source) open(machine, { kind, name: mount.Source, at });
  }
}

function kindOf({ Type, Source = '', ReadOnly, VolumeOptions }: StackMount): LocalDataItem['kind'] | null {
  if (Type === 'bind') return !ReadOnly && isLocalFolder(Source) ? 'folder' : null;
  const { Name = 'local', Options } = VolumeOptions?.DriverConfig ?? {};
  return isLocalVolume(Name, Options) && !isDiscarded(VolumeOptions?.Labels) ? 'volume' : 'free';
}

/** What the machine's engine lists. As on a real one, a directory is listed only while a container mounts it. */
export function listLocalData(world: World, machine: WorldMachine): readonly LocalDataItem[] {
  const items = (machine.things ?? []).map(({ kind, name, isReceived }) => ({ kind, name, isReceived }));
  if (items.length === 0) return [];
  const containers = containersOn(world, machine).map(({ task, service, spec, isRunning }) => ({
    Id: task,
    Image: spec.Image,
    Names: [`/${service}.${task}`],
    Labels: { 'com.docker.swarm.task.id': task, 'com.docker.swarm.service.name': service },
    State: isRunning ? 'running' : 'exited',
    Mounts: spec.Mounts.map(({ Type, Source = '', Target, ReadOnly }) => ({
      Type,
      RW: !ReadOnly,
      Destination: Target,
      ...(Type === 'volume' ? { Name: Source } : { Source }),
    })),
  }));
  const volumes = items
    .filter(({ kind }) => kind === 'volume' || kind === 'free')
    .map(({ kind, name, isReceived }) => ({
      Name: name,
      Labels: isReceived ? { [LABEL.received]: 'true' } : null,
      Options: null,
      ...(kind === 'volume' ? { Driver: 'local' } : { Driver: 'shared', Scope: 'global' }),
    }));
  const runs = databaseTasks(containers).flatMap(({ Id, State }) => {
    const { startedAt, exitedAt, crashedAt } =
      world.swarms.flatMap(({ tasks }) => tasks).find(({ id }) => id === Id) ?? {};
    const to = State === 'running' ? null : (exitedAt ?? crashedAt);
    return startedAt && to !== undefined ? [[Id, { from: startedAt, to }] as const] : [];
  });
  const standalone = items.flatMap(({ kind, name }) => (kind === 'container' ? { kind, name } : []));
  return [...localDataOf(volumes, containers, new Map(runs)), ...standalone];
}

/** Appends the containers that have exited and started to the journal, if the world has one. */
export function settleJournal(world: World): void {
  const { journal, at } = world;
  if (!journal) return;
  const running = world.machines.flatMap((machine) =>
    containersOn(world, machine).flatMap(({ isRunning, ...container }): (WorldContainer & { machine: MachineId })[] =>
      isRunning ? [{ ...container, machine: machine.id }] : [],
    ),
  );
  const tasks = running.map(({ task }) => task);
  for (const task of journal.running) if (!tasks.includes(task)) journal.events.push({ kind: 'exit', at, task });
  for (const container of running)
    if (!journal.running.includes(container.task)) journal.events.push({ kind: 'start', at, ...container });
  journal.running = tasks;
}
