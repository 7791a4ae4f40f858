import type { SshMachines } from '../../../model/hosts/ssh-machines.ts';
import { MANAGERS } from '../../../model/ids.ts';
import { machineHashOf } from '../../../model/machine-hash.ts';
import type { ReturnedMachine, UnmanagedResource } from '../../../model/observed.ts';
import { refused } from '../../../model/problem.ts';
import type { LostManager } from '../../../model/record.ts';
import { classifyReturnedManager, type LostManagerStates, type SurvivingSwarm } from '../../../model/returned-hosts.ts';
import type { Infrastructure } from '../../infrastructure.ts';
import type { Swarm } from '../../swarm-control.ts';
import type { SimulatedOptions } from '../infrastructure.ts';
import { halt } from '../members.ts';
import { gone, unreachableResult } from '../problems.ts';
import { isEngineUp, isReached, machineOf, seesLeader, swarmOf } from '../reach.ts';
import { RESTART_MS } from '../times.ts';
import type { World, WorldMachine } from '../world.ts';

/** Observes the managers that were declared lost, as the real hosts provider does. */
export function observeLostManagers(
  world: World,
  lost: readonly LostManager[],
  survivingSwarm: SurvivingSwarm,
): LostManagerStates {
  const candidates = lost.map((manager) => ({ one: manager, machine: machineOf(world, manager.machine) }));
  const returned: ReturnedMachine[] = [];
  const unmanaged: UnmanagedResource[] = [];
  const unreachable = new Map<LostManager['machine'], string>();
  for (const { one, machine } of candidates) {
    const id = one.machine;
    if (machine?.host?.isOff && machine.host.closed === undefined) returned.push({ id, as: 'stopped' });
    else if (!machine || !isReached(machine)) unreachable.set(id, machine?.host?.closed?.said ?? 'no response');
    else {
      const classification = classifyLostHost(world, machine, one, survivingSwarm);
      if (classification === 'unmanaged') unmanaged.push({ what: `host ${id}`, why: 'it is in another swarm' });
      else returned.push({ id, as: classification });
    }
  }
  return { returned, unmanaged, unreachable };
}

function classifyLostHost(world: World, machine: WorldMachine, lost: LostManager, survivingSwarm: SurvivingSwarm) {
  const { membership, joining, trouble } = machine;
  const swarm = swarmOf(world, machine);
  const hasLeader = swarm !== undefined && trouble === undefined && seesLeader(world, swarm, machine);
  // An engine that cannot report its former swarm still has skep's record on disk.
  if (membership?.swarm === lost.swarm && (trouble !== undefined || (survivingSwarm.isNone && !hasLeader)))
    return 'member';
  const swarmInfo = {
    NodeID: membership?.node ?? '',
    LocalNodeState: membership ? 'active' : joining ? 'pending' : 'inactive',
    Cluster: hasLeader ? { ID: swarm.id } : null,
    RemoteManagers: swarm?.peers.map(({ node }) => ({ NodeID: node })) ?? [],
  };
  return classifyReturnedManager(swarmInfo, lost, survivingSwarm);
}

/** Stops the engine of a lost manager. It stays stopped across reboots. */
export const createStopMachine =
  ({ worlds }: SimulatedOptions): Infrastructure['stopMachine'] =>
  async ({ cluster, lost = [] }, id, _setsAside, signal) => {
    if (!lost.some(({ machine }) => machine === id)) return refused('this is not supported on a simulated host');
    return worlds.change(cluster, 'stop-machine', signal, ({ world }) => {
      const machine = world ? machineOf(world, id) : undefined;
      if (!machine?.host || !isReached(machine)) return unreachableResult(id, 'no response');
      halt(machine, 'skep stopped its Docker');
      machine.host.isOff = true;
      return { ok: true, value: undefined };
    });
  };

/**
 * Wraps the Swarm interface so that a lost manager can leave while its engine is stopped, and is then claimed for its
 * cluster.
 */
export const withLostManagerLeave = (
  swarm: Swarm,
  { owner, worlds }: SimulatedOptions,
  sshMachines: SshMachines,
): Swarm => ({
  ...swarm,
  async leave(ref, id, signal) {
    const { cluster, lost = [], spec } = ref;
    const entry = sshMachines.find(cluster, id)?.line;
    if (!spec || !entry || !lost.some(({ machine }) => machine === id)) return swarm.leave(ref, id, signal);
    return worlds.change(cluster, 'leave', signal, ({ world, now }) => {
      const machine = world ? machineOf(world, id) : undefined;
      if (!machine?.host) return gone(`host ${id}`);
      const { host } = machine;
      if (host.closed || (!host.isOff && !isEngineUp(machine))) return unreachableResult(id, 'no response');
      if (host.isOff) Object.assign(machine, { state: 'booting', bootsAt: now + RESTART_MS, detail: null });
      delete host.isOff;
      delete machine.trouble;
      Object.assign(machine, { membership: null, joining: null });
      const pool = entry.pool ?? MANAGERS;
      host.claim = { owner, cluster, pool, zone: entry.zone, hash: machineHashOf(spec, pool), since: now };
      return { ok: true, value: undefined };
    });
  },
});
