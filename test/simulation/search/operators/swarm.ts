import type { ClusterName, MachineId } from '../../../../src/model/ids.ts';
import { STACK_LABEL } from '../../../../src/model/stack.ts';
import { LABEL } from '../../../../src/model/swarm/labels.ts';
import { demote } from '../../../../src/providers/simulated/control-api.ts';
import { PEER_MS } from '../../../../src/providers/simulated/times.ts';
import { startServiceUpdate } from '../../../../src/providers/simulated/updates.ts';
import { NON_ZERO_EXIT, type WorldService } from '../../../../src/providers/simulated/workload.ts';
import type { World, WorldMember, WorldSwarm } from '../../../../src/providers/simulated/world.ts';
import {
  type EventOutcome,
  pickTargetMachine,
  type WorldActions,
} from '../../../../src/simulation/machine-failures.ts';
import type { ScenarioEvent } from '../../../../src/simulation/scenario.ts';
import type { Simulation } from '../../../../src/simulation/simulation.ts';
import { addOldBackups } from './old-backups.ts';

type SwarmAct = Extract<
  ScenarioEvent,
  {
    kind:
      | 'availability'
      | 'role'
      | 'remove-member'
      | 'ghost'
      | 'label'
      | 'hold-label'
      | 'run-container'
      | 'options'
      | 'stranger-joins'
      | 'other-hashes'
      | 'newer-skep'
      | 'clone'
      | 'remove-service'
      | 'scale-service'
      | 'small-backups'
      | 'old-backups'
      | 'unbind-service'
      | 'end-tasks'
      | 'bad-update';
  }
>;

/** Acts of people who use docker on a manager. */
export async function performOnSwarm(
  sim: Simulation,
  acts: WorldActions,
  c: ClusterName,
  act: SwarmAct,
): Promise<EventOutcome> {
  switch (act.kind) {
    case 'options':
      await acts.setOptionsByHand(c, { taskHistoryLimit: 3 });
      return { what: `${c}: an operator sets an option of the swarm` };
    case 'stranger-joins':
      await acts.joinByHand(c, 'laptop');
      return { what: `${c}: a laptop joins with the token` };
    case 'remove-service': {
      const services = sim.worlds.read(c)?.swarms[0]?.services ?? [];
      const service = services[Math.floor(act.roll * services.length)];
      if (service) await acts.removeService(c, service.name);
      return { what: `${c}: service ${service?.name ?? '(none)'} is removed` };
    }
    case 'scale-service': {
      const services = verifiedServicesOf(sim.worlds.read(c)).filter(({ mode }) => mode === 'replicated');
      const name = services[Math.floor(act.roll * services.length)]?.name;
      await onWorld(sim, c, (world) => changeService(world, name, { replicas: act.replicas }));
      return { what: `${c}: an operator scales ${name ?? '(none)'} to ${act.replicas}` };
    }
    case 'small-backups':
      await onWorld(sim, c, (world) => void Object.assign(world, { dumpBytes: act.bytes }));
      return {
        what: `${c}: backups have only ${act.bytes} bytes`,
        undo: () => onWorld(sim, c, (world) => void delete world.dumpBytes),
        afterMs: act.undoMs,
      };
    case 'old-backups':
      await onWorld(sim, c, (world) => addOldBackups(world, act));
      return { what: `${c}: the repository has old backups of ${act.of}` };
    case 'unbind-service': {
      const services = verifiedServicesOf(sim.worlds.read(c)).filter(({ labels }) => labels[LABEL.home]);
      const name = services[Math.floor(act.roll * services.length)]?.name;
      await onWorld(sim, c, (world) => changeService(world, name, { constraints: [] }));
      return { what: `${c}: an operator lets ${name ?? '(none)'} run anywhere` };
    }
    case 'end-tasks': {
      const services = sim.worlds.read(c)?.swarms[0]?.services ?? [];
      const { id, name } = services[Math.floor(act.roll * services.length)] ?? {};
      await onWorld(sim, c, ({ swarms }) => {
        for (const task of swarms.flatMap(({ tasks }) => tasks))
          if (task.service === id && task.state === 'running')
            Object.assign(task, { desired: 'shutdown', state: 'failed', changesAt: null, detail: NON_ZERO_EXIT });
      });
      return { what: `${c}: the programs of ${name ?? '(none)'} end with an error` };
    }
    case 'bad-update': {
      const services = sim.worlds.read(c)?.swarms[0]?.services ?? [];
      const name = services[Math.floor(act.roll * services.length)]?.name;
      await onWorld(sim, c, (world) => updateService(world, name, true));
      const undo = () => onWorld(sim, c, (world) => updateService(world, name, false));
      return { what: `${c}: service ${name ?? '(none)'} is updated to what does not work`, undo, afterMs: act.undoMs };
    }
    case 'other-hashes':
      await onWorld(sim, c, otherHashes);
      return { what: `${c}: its machines were made by an earlier skep, with another hash` };
    case 'newer-skep': {
      const { writer } = sim.worlds.read(c)?.record ?? {};
      await onWorld(sim, c, (world) => writtenBy(world, '9.9'));
      const undo = () => onWorld(sim, c, (world) => writtenBy(world, writer));
      return { what: `${c}: a newer skep writes its record`, undo, afterMs: act.undoMs };
    }
    default:
      return performOnNode(sim, acts, c, act);
  }
}

type NodeAct = Extract<
  SwarmAct,
  {
    roll: number;
    kind: Exclude<SwarmAct['kind'], 'remove-service' | 'scale-service' | 'unbind-service' | 'end-tasks' | 'bad-update'>;
  }
>;

async function performOnNode(sim: Simulation, acts: WorldActions, c: ClusterName, act: NodeAct): Promise<EventOutcome> {
  const role =
    act.kind === 'role' ? (act.how === 'promote' ? 'worker' : 'manager') : act.kind === 'ghost' ? 'manager' : 'any';
  const machine = pickTargetMachine(sim.worlds.read(c), role, act.roll);
  if (!machine) return { what: `${c}: nothing there to ${act.kind}` };
  const { id } = machine;
  switch (act.kind) {
    case 'availability': {
      await acts.editMember(c, id, { availability: act.set });
      const undo = () => acts.editMember(c, id, { availability: 'active' });
      return { what: `an operator sets ${id} to ${act.set}`, undo, afterMs: act.undoMs };
    }
    case 'label':
      await acts.labelByHand(c, id, { [act.label]: act.value });
      return { what: `an operator labels ${id} ${act.label}=${act.value}` };
    case 'hold-label': {
      await acts.labelByHand(c, id, { 'skep.hold': 'mine' });
      const undo = () => acts.labelByHand(c, id, { 'skep.hold': null });
      return { what: `an operator labels ${id} skep.hold=mine`, undo, afterMs: act.undoMs };
    }
    case 'run-container': {
      await acts.runContainer(c, id, 'mydb');
      const undo = () => acts.removeContainer(c, id, 'mydb');
      return { what: `an operator runs a container on ${id}`, undo, afterMs: act.undoMs };
    }
    case 'clone': {
      const copy = `${id}-copy-${Math.round(sim.clock.monotonic())}` as MachineId;
      await onWorld(sim, c, (world) => void world.machines.push({ ...structuredClone(machine), id: copy }));
      return {
        what: `an operator starts a copy of ${id}`,
        undo: () => acts.removeMachine(c, copy),
        afterMs: act.undoMs,
      };
    }
    case 'ghost':
      await acts.makeGhost(c, id);
      return { what: `an operator removes ${id} by force while it is in raft` };
    case 'role':
      await onWorld(sim, c, (world) =>
        onMember(world, machine.membership?.node, (swarm, member) => {
          if (act.how === 'demote') demote(swarm, member, world.at);
          else if (member.role === 'worker') Object.assign(member, { role: 'manager', roleAt: world.at + PEER_MS });
          swarm.index += 1;
          member.version = swarm.index;
        }),
      );
      return { what: `an operator ${act.how}s ${id}` };
    case 'remove-member':
      await onWorld(sim, c, (world) =>
        onMember(world, machine.membership?.node, (swarm, member) => {
          if (swarm.peers.some((peer) => peer.node === member.id)) return;
          swarm.members = swarm.members.filter((other) => other !== member);
        }),
      );
      return { what: `an operator removes the member on ${id} from the list` };
  }
}

function onWorld({ worlds }: Simulation, c: ClusterName, act: (world: World) => void): Promise<void> {
  return worlds.change(c, null, new AbortController().signal, ({ world }) => {
    if (world) act(world);
  });
}

function updateService(world: World, name: string | undefined, isBroken: boolean): void {
  for (const { services, leader } of world.swarms)
    for (const service of services) if (service.name === name && leader !== null) delete service.broken;
  changeService(world, name, isBroken ? { broken: true } : {});
}

/**
 * Excludes the services of a deployment that skep has yet to verify. Unlike an engine, the simulated swarm reports no fields
 * to compare, so that verification would accept a manual change.
 */
const verifiedServicesOf = (world: World | null): readonly WorldService[] =>
  (world?.swarms[0]?.services ?? []).filter(
    ({ labels }) => world?.record?.deployments?.[labels[STACK_LABEL] ?? '']?.hash !== '',
  );

function changeService(world: World, name: string | undefined, change: Partial<WorldService>): void {
  for (const swarm of world.swarms) {
    const service = swarm.services.find((other) => other.name === name);
    if (service && swarm.leader !== null) startServiceUpdate(swarm, Object.assign(service, change));
  }
}

function onMember(world: World, node: string | undefined, act: (swarm: WorldSwarm, member: WorldMember) => void): void {
  for (const swarm of world.swarms) {
    const member = swarm.members.find(({ id }) => id === node);
    if (member && swarm.leader !== null) act(swarm, member);
  }
}

function writtenBy(world: World, writer: string | undefined): void {
  const { record } = world;
  if (record && writer) world.record = { ...record, writer, revision: record.revision + 1 };
}

/**
 * Gives the machines hashes of a formula that this skep does not know. The record keeps what each hash was made from,
 * as with every version.
 */
function otherHashes(world: World): void {
  const { record } = world;
  if (!record) return;
  const renamed = (hash: string): string => hash.replace(/^v1:/, 'v0:');
  const kept = Object.entries(record.hashInputs);
  const older = kept.filter(([hash]) => hash.startsWith('v1:')).map(([hash, inputs]) => [renamed(hash), inputs]);
  world.record = { ...record, hashInputs: { ...record.hashInputs, ...Object.fromEntries(older) } };
  for (const machine of world.machines) machine.hash = renamed(machine.hash);
}
