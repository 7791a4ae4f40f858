import { managedByOther } from '../../../model/another-owner.ts';
import type { SshMachines } from '../../../model/hosts/ssh-machines.ts';
import { refused } from '../../../model/problem.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import type { Records } from '../../records.ts';
import type { SimulatedOptions } from '../infrastructure.ts';
import { isReached } from '../reach.ts';
import { createRecords } from '../records.ts';
import type { World } from '../world.ts';

/** As with real hosts, the record includes the hosts' addresses, and is never written to an unmanaged swarm. */
export function createHostRecords(options: SimulatedOptions, sshMachines: SshMachines): Records {
  const { worlds, owner } = options;
  const records = createRecords(options, (world, next) => {
    if (world.record === null && next !== null && hasOnlyUnmanagedSwarms(world, next)) {
      return `${world.cluster} is in a swarm that skep does not manage`;
    }
    if (next === null) delete world.places;
    else world.places = sshMachines.of(world.cluster);
    return null;
  });

  return {
    list: records.list,
    async read(cluster, signal) {
      const record = await records.read(cluster, signal);
      const world = worlds.read(cluster);
      // The swarm has another owner's record. This owner's record could still be on an unreachable host.
      const isInconclusive = world?.record && world.owner !== owner && !world.machines.every(isReached);
      if (isInconclusive) return refused(managedByOther(world, `${cluster} is in a swarm: `));
      const storedMachines = world?.owner === owner && world.places;
      if (storedMachines) sshMachines.mergePersisted(cluster, storedMachines);
      if (record.ok) sshMachines.applyRetries(cluster, record.value?.intents ?? []);
      return record;
    },
    async swap(cluster, expectedRevision, next, signal) {
      const world = worlds.read(cluster);
      if (world?.record && world.owner !== owner) return refused(managedByOther(world, `${cluster} is in a swarm: `));
      if (next?.spec.spec.hosts) sshMachines.declare(cluster, next.spec.spec.hosts);
      sshMachines.applyRetries(cluster, next?.intents ?? []);
      const written = await records.swap(cluster, expectedRevision, next, signal);
      if (written.ok && next === null) sshMachines.forget(cluster);
      return written;
    },
  };
}

/** Whether only unmanaged swarms exist. The record names a swarm that skep initializes here before it exists. */
const hasOnlyUnmanagedSwarms = ({ swarms }: World, { swarmId }: ClusterRecord): boolean =>
  swarms.length > 0 && swarms.every(({ id }) => id !== swarmId);
