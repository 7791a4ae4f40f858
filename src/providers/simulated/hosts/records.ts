import { otherOwnerMessage } from '../../../model/another-owner.ts';
import type { SshMachines } from '../../../model/hosts/ssh-machines.ts';
import type { ClusterName } from '../../../model/ids.ts';
import { refused } from '../../../model/problem.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import type { Records } from '../../records.ts';
import type { SimulatedOptions } from '../infrastructure.ts';
import { isReached } from '../reach.ts';
import { createRecords } from '../records.ts';
import type { World } from '../world.ts';

/** As with real hosts, the record includes the hosts' addresses, and is never written to an unmanaged swarm. */
export function createHostRecords(options: SimulatedOptions, places: SshMachines): Records {
  const { worlds, owner } = options;
  const records = createRecords(options, (world, next) => {
    if (world.record === null && next !== null && hasOnlyUnmanagedSwarms(world, next)) {
      return `${world.cluster} is in a swarm that skep does not manage`;
    }
    if (next === null) delete world.places;
    else world.places = places.of(world.cluster);
    return null;
  });

  function pardon(cluster: ClusterName, record: ClusterRecord | null): void {
    const retries = (record?.intents ?? []).filter(({ kind }) => kind === 'retry');
    if (retries.length > 0) places.pardon(cluster, Math.max(...retries.map(({ at }) => at)));
  }

  return {
    list: records.list,
    async read(cluster, signal) {
      const record = await records.read(cluster, signal);
      const world = worlds.read(cluster);
      // The swarm has another owner's record. This owner's record could still be on an unreachable host.
      const isOpen = world?.record && world.owner !== owner && !world.machines.every(isReached);
      if (isOpen) return refused(`${cluster} is in a swarm: ${otherOwnerMessage(world)}`);
      const kept = world?.owner === owner && world.places;
      if (kept) places.recall(cluster, kept);
      if (record.ok) pardon(cluster, record.value);
      return record;
    },
    async swap(cluster, seen, next, signal) {
      const world = worlds.read(cluster);
      if (world?.record && world.owner !== owner)
        return refused(`${cluster} is in a swarm: ${otherOwnerMessage(world)}`);
      if (next?.spec.spec.hosts) places.declare(cluster, next.spec.spec.hosts);
      pardon(cluster, next);
      const written = await records.swap(cluster, seen, next, signal);
      if (written.ok && next === null) places.forget(cluster);
      return written;
    },
  };
}

/** Whether only unmanaged swarms exist. The record names a swarm that skep initializes here before it exists. */
const hasOnlyUnmanagedSwarms = ({ swarms }: World, { swarmId }: ClusterRecord): boolean =>
  swarms.length > 0 && swarms.every(({ id }) => id !== swarmId);
