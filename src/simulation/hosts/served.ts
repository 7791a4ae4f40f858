import { lostManagersIn } from '../../model/hosts/lost.ts';
import { observeSimulatedHosts } from '../../providers/simulated/hosts/observe.ts';
import { machineOf } from '../../providers/simulated/reach.ts';
import type { World } from '../../providers/simulated/world.ts';
import type { TracedChange } from '../trace.ts';

/**
 * Returns a world whose machines are only the hosts that serve the cluster, each in its pool, so that the node
 * invariants apply as to any other world. `TracedChange.hosts` includes the other hosts.
 */
export function withServingHostsOnly<T extends World | null>(world: T): T {
  if (!world?.machines.some(({ host }) => host)) return world;
  const { record, owner, places: sshMachines = [] } = world;
  const query = record && {
    owner,
    sshMachines,
    spec: record.spec,
    swarm: record.swarmId,
    lost: lostManagersIn(record),
  };
  const serving = query ? observeSimulatedHosts(world, query).machines : [];
  const machines = serving.flatMap(({ id, pool, zone, hash, createdAt, leaving }) => {
    const machine = machineOf(world, id);
    return machine ? [{ ...machine, pool, zone, hash, createdAt, ...(leaving && { leaving }) }] : [];
  });
  return { ...world, machines };
}

/** All hosts, for the invariants of `provider: hosts`. */
export function hostsIn(before: World | null, after: World | null): Pick<TracedChange, 'hosts'> {
  const [hostsBefore = [], hostsAfter = []] = [before, after].map((world) =>
    (world?.machines ?? []).filter(({ host }) => host),
  );
  return hostsBefore.length + hostsAfter.length > 0 ? { hosts: { before: hostsBefore, after: hostsAfter } } : {};
}
