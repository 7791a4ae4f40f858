import { ok, type Result } from '../../../../src/base/result.ts';
import type { ClusterName, MachineId, NodeId, SwarmId } from '../../../../src/model/ids.ts';
import type { Problem } from '../../../../src/model/problem.ts';
import { createActionHelpers } from '../../../../src/providers/simulated/action-helpers.ts';
import { initWorldSwarm } from '../../../../src/providers/simulated/control-api.ts';
import { admit } from '../../../../src/providers/simulated/members.ts';
import { machineOf } from '../../../../src/providers/simulated/reach.ts';
import { BOOT_MS, RESTART_MS } from '../../../../src/providers/simulated/times.ts';
import { digestsOf } from '../../../../src/providers/simulated/view.ts';
import {
  createWorld,
  nextAddress,
  type SimulatedSshFailure,
  type World,
  type WorldHost,
  type WorldMachine,
} from '../../../../src/providers/simulated/world.ts';
import type { WorldStore } from '../../../../src/providers/simulated/world-store.ts';
import type { NewHost, PreexistingSwarm } from '../../../../src/simulation/scenario.ts';

/** The owner of a server that another team's skep has claimed. */
export const STRANGER = 'others';

type Done = Promise<Result<void, Problem>>;

/** What people and nature do to servers that were there before skep. */
export function createHostActs(worlds: WorldStore, signal: AbortSignal = new AbortController().signal) {
  const { onMachine } = createActionHelpers(worlds, signal);
  const boot = (machine: WorldMachine, world: World): void => {
    if (machine.state === 'stopped' && !machine.host?.isOff)
      Object.assign(machine, { state: 'booting', bootsAt: world.at + BOOT_MS, detail: null });
  };
  return {
    standUp: (cluster: ClusterName, owner: string, hosts: readonly NewHost[], swarm: PreexistingSwarm | null): Done =>
      worlds.change(cluster, null, signal, (draft) => {
        const world = createWorld(cluster, owner, 'hosts', draft.now);
        world.machines = hosts.map((request) => newHost(world, request));
        if (swarm) raise(world, swarm);
        draft.world = world;
        return ok(undefined);
      }),
    /** The server's power is back. */
    powerOn: (cluster: ClusterName, id: MachineId): Done => onMachine(cluster, id, boot),
    /** A person reinstalls the server: its disk is empty, and its engine is in no swarm. */
    reinstall: (cluster: ClusterName, id: MachineId): Done =>
      onMachine(cluster, id, (machine, world) => {
        Object.assign(machine, { membership: null, joining: null, things: [], host: { claim: null } });
        delete machine.trouble;
        boot(machine, world);
      }),
    /**
     * skep can no longer log in to these hosts, or can again. They run on.
     * @param ids null: all
     * @param closed null: the login works again
     */
    close: (
      cluster: ClusterName,
      ids: readonly MachineId[] | null,
      closed: SimulatedSshFailure | null,
    ): Promise<void> =>
      worlds.change(cluster, null, signal, ({ world }) => {
        for (const { id, host } of world?.machines ?? []) {
          if (!host || (ids !== null && !ids.includes(id))) continue;
          if (closed === null) delete host.closed;
          else host.closed = closed;
        }
      }),
    /** These servers need a restart from now on. `again`: one does not help. */
    askForRestart: (cluster: ClusterName, ids: readonly MachineId[], again: boolean): Promise<void> =>
      worlds.change(cluster, null, signal, ({ world, now }) => {
        for (const { id, host } of world?.machines ?? []) {
          if (host && ids.includes(id))
            host.needsRestart = { what: 'linux-image', since: now, ...(again && { again: true as const }) };
        }
      }),
    /** Images of services, and others, lie on the server, and no container there has them. */
    leaveImages: (cluster: ClusterName, id: MachineId): Done =>
      onMachine(cluster, id, ({ host }, world) => {
        const named = world.swarms.flatMap(({ services }) => services.flatMap(digestsOf));
        const old = ['old-1', 'old-2', 'old-3', 'old-4', 'old-5', 'old-6'];
        if (host) host.images = Object.fromEntries([...named, ...old].map((image) => [image, world.at]));
      }),
    /** The next restart takes so long. Null: the server does not come back by itself. */
    bootIn: (cluster: ClusterName, id: MachineId, ms: number | null): Done =>
      onMachine(cluster, id, ({ host }) => {
        if (host) host.rebootMs = ms;
      }),
    /** Something prevents an upgrade, or no longer does. */
    hinder: (cluster: ClusterName, id: MachineId, hindrance: string | null): Done =>
      onMachine(cluster, id, ({ host }) => {
        if (!host) return;
        if (hindrance === null) delete host.hindrance;
        else host.hindrance = hindrance;
      }),
  };
}

function newHost(world: World, { name, zone, engineVersion, of }: NewHost): WorldMachine {
  const { at } = world;
  const theirs = { owner: STRANGER, cluster: 'theirs', pool: 'web', zone, hash: '', since: at };
  const host: WorldHost = { claim: of === 'another-owner' ? theirs : null };
  const data = { kind: 'volume', name: 'letters', at } as const;
  const container = { kind: 'container', name: 'mydb', at } as const;
  return {
    id: name as MachineId,
    pool: '',
    zone,
    hash: '',
    address: nextAddress(world),
    engineVersion,
    createdAt: at,
    state: 'running',
    bootsAt: null,
    bootedAt: at,
    frozen: false,
    island: null,
    rejoinMs: { member: RESTART_MS, peer: RESTART_MS },
    detail: null,
    // It belongs to a swarm that this world does not know.
    membership: of === 'another-swarm' ? { swarm: 'theirs' as SwarmId, node: `node-of-${name}` as NodeId } : null,
    joining: null,
    things: of === undefined ? [] : of === 'runs' ? [data, container] : [data],
    host,
  };
}

/** A swarm as skep finds it after months: all members are there, active, and have none of skep's labels. */
function raise(world: World, { managers, workers, options }: PreexistingSwarm): void {
  const all = [...managers, ...workers].flatMap((name) => machineOf(world, name as MachineId) ?? []);
  const [first, ...others] = all;
  if (!first) return;
  initWorldSwarm(world, first, options);
  const [swarm] = world.swarms;
  if (!swarm) return;
  for (const machine of others) {
    const member = admit(world, swarm, machine);
    if (!managers.includes(machine.id)) continue;
    member.role = 'manager';
    swarm.peers.push({ node: member.id, reachable: true, inTouch: true, changesAt: null });
  }
  for (const member of swarm.members)
    Object.assign(member, { availability: 'active', state: 'ready', changesAt: null });
}
