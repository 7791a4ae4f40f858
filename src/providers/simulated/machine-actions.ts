import { ok } from '../../base/result.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { Leaving } from '../../model/swarm/leaving.ts';
import type { ActionHelpers } from './action-helpers.ts';
import { exitsOfUsers } from './data-work.ts';
import { addLocalResource, removeLocalResource } from './local-resources.ts';
import { halt } from './members.ts';
import { conflict, gone } from './problems.ts';
import { machineOf } from './reach.ts';
import { BOOT_MS, HEAL_MANAGER_MS, HEAL_MS, RESTART_MS, THAW_MS } from './times.ts';
import type { World, WorldMachine } from './world.ts';

/** Actions on machines and their shared infrastructure. */
export function createMachineActions({ onWorld, onMachine }: ActionHelpers) {
  function onZone(cluster: ClusterName, zone: string, action: (machine: WorldMachine, world: World) => void) {
    return onWorld(cluster, (world) => {
      for (const machine of world.machines) if (machine.zone === zone) action(machine, world);
      return ok(undefined);
    });
  }
  return {
    /** The machine loses power. It can be started again. */
    killMachine: (cluster: ClusterName, id: MachineId) =>
      onMachine(cluster, id, (machine) => halt(machine, 'exited (137)')),
    /** The machine reboots, or its engine is killed and starts again, too briefly for the swarm to see the node down. */
    restartEngine: (cluster: ClusterName, id: MachineId, how: 'reboot' | 'kill') =>
      onMachine(cluster, id, (machine, { at }) => {
        if (machine.state === 'running') Object.assign(machine, { bootedAt: at }, how === 'kill' && { killedAt: at });
      }),
    /** An operator shuts the machine down. */
    stopMachine: (cluster: ClusterName, id: MachineId) =>
      onMachine(cluster, id, (machine) => halt(machine, 'exited (0)')),
    /** The machine disappears together with its disk. */
    removeMachine: (cluster: ClusterName, id: MachineId) =>
      onMachine(cluster, id, (_machine, world) => {
        world.machines = world.machines.filter((machine) => machine.id !== id);
      }),
    /** `docker run` on the machine, creating a standalone container. */
    runContainer: (cluster: ClusterName, id: MachineId, name: string) =>
      onMachine(cluster, id, (machine, world) => addLocalResource(machine, { kind: 'container', name, at: world.at })),
    /** `docker rm` on the machine. */
    removeContainer: (cluster: ClusterName, id: MachineId, name: string) =>
      onMachine(cluster, id, (machine) => removeLocalResource(machine, 'container', name)),
    /** `docker container prune` and `docker volume rm` on the machine. Docker refuses a volume that is in use. */
    removeVolume: (cluster: ClusterName, id: MachineId, name: string) =>
      onWorld(cluster, (world) => {
        const machine = machineOf(world, id);
        if (!machine) return gone(`machine ${id}`);
        // A task mounts its volumes, and creates the missing ones, only when it begins to run.
        if (exitsOfUsers(world, machine, name, ['running']).length > 0)
          return conflict(`volume ${name}, which is in use`);
        return ok(removeLocalResource(machine, 'volume', name));
      }),
    /** The node stays Ready, but skep's calls for data jobs fail there, or work again. */
    refuseDataWork: (cluster: ClusterName, id: MachineId, refusesDataWork = true) =>
      onMachine(cluster, id, (machine) => void Object.assign(machine, { refusesDataWork })),
    /** Sends the machine a termination notice, as a cloud provider does. A later notice replaces an earlier one. */
    announce: (cluster: ClusterName, id: MachineId, leaving: Leaving) =>
      onMachine(cluster, id, (machine) => void Object.assign(machine, { leaving })),
    /** The laptop restarts, so all machines stop. */
    stopAll: (cluster: ClusterName) =>
      onWorld(cluster, (world) => {
        for (const machine of world.machines) if (machine.state !== 'made') halt(machine, 'exited (255)');
        return ok(undefined);
      }),
    /** Freezes the machine's processes, so its engine stops responding. */
    freeze: (cluster: ClusterName, id: MachineId) =>
      onMachine(cluster, id, (machine) => void Object.assign(machine, { frozen: true })),
    thaw: (cluster: ClusterName, id: MachineId) =>
      onMachine(cluster, id, (machine) => {
        Object.assign(machine, { frozen: false, rejoinMs: { member: THAW_MS, peer: THAW_MS } });
      }),
    /**
     * Partitions the machine from the network. Machines in the same `island` still reach each other, and the provider
     * can still query its engine.
     */
    cutOff: (cluster: ClusterName, id: MachineId, island: string = id) =>
      onMachine(cluster, id, (machine) => void Object.assign(machine, { island })),
    heal: (cluster: ClusterName, id: MachineId) => onMachine(cluster, id, reconnect),
    /** An operator deletes part of the shared infrastructure. */
    damageInfrastructure: (cluster: ClusterName, damage: string) =>
      onWorld(cluster, (world) => {
        if (!world.carriers) return gone('the infrastructure');
        world.carriers.damage = damage;
        return ok(undefined);
      }),
    /**
     * A member restarts with autolock enabled. Its engine responds, but stays out of the swarm until an operator
     * unlocks it.
     */
    lock: (cluster: ClusterName, id: MachineId) =>
      onMachine(cluster, id, (machine, world) => {
        if (machine.membership) Object.assign(machine, { trouble: 'locked', bootedAt: world.at });
      }),
    unlock: (cluster: ClusterName, id: MachineId) =>
      onMachine(cluster, id, (machine) => {
        delete machine.trouble;
        machine.rejoinMs = { member: RESTART_MS, peer: RESTART_MS };
      }),
    /** A member's certificate expires. It loses contact with the swarm, but its tasks keep running. */
    expire: (cluster: ClusterName, id: MachineId) =>
      onMachine(cluster, id, (machine) => {
        if (machine.membership) machine.trouble = 'expired';
      }),
    /** A whole zone loses power. Nothing in it can be started until the power is back. */
    loseZone: (cluster: ClusterName, zone: string) =>
      onZone(cluster, zone, (machine, world) => {
        world.darkZones = [...new Set([...(world.darkZones ?? []), zone])];
        if (machine.state !== 'made') halt(machine, 'exited (137)');
      }),
    /** The zone's power returns, and its machines boot automatically. */
    restoreZone: (cluster: ClusterName, zone: string) =>
      onZone(cluster, zone, (machine, world) => {
        world.darkZones = (world.darkZones ?? []).filter((name) => name !== zone);
        if (machine.state === 'stopped')
          Object.assign(machine, { state: 'booting', bootsAt: world.at + BOOT_MS, detail: null });
      }),
    /** A zone loses its network. Its machines still reach each other. */
    cutOffZone: (cluster: ClusterName, zone: string) =>
      onZone(cluster, zone, (machine) => void Object.assign(machine, { island: `zone ${zone}` })),
    healZone: (cluster: ClusterName, zone: string) => onZone(cluster, zone, reconnect),
  };
}

function reconnect(machine: WorldMachine): void {
  if (machine.membership) machine.membership.unaware = false;
  Object.assign(machine, { island: null, rejoinMs: { member: HEAL_MS, peer: HEAL_MANAGER_MS } });
}
