import type { Clock } from '../../../base/clock.ts';
import { createHints } from '../../../base/hints.ts';
import type { Random } from '../../../base/random.ts';
import { ok } from '../../../base/result.ts';
import { SPEC_INVENTORY_MESSAGES } from '../../../model/hosts/inventory.ts';
import { createSshMachines } from '../../../model/hosts/ssh-machines.ts';
import type { ClusterName } from '../../../model/ids.ts';
import { refused } from '../../../model/problem.ts';
import type { Infrastructure } from '../../infrastructure.ts';
import { createNetworkWatch } from '../../network-watch.ts';
import type { Provider } from '../../provider.ts';
import { createServiceData } from '../data.ts';
import { createFaultInjector, type Faults } from '../faults.ts';
import { guardData, guardImages, guardInfrastructure, guardRecords, guardStacks, guardSwarm } from '../guard-ports.ts';
import { followHints } from '../hints.ts';
import { networksIn, probeSimulatedNetwork } from '../network/probe.ts';
import { NO_ENGINE } from '../problems.ts';
import { createShippedImages } from '../shipped-images.ts';
import { createStacks } from '../stacks.ts';
import { createSwarm } from '../swarm.ts';
import { NOTHING_SHARED } from '../view.ts';
import type { WorldStore } from '../world-store.ts';
import { createStopMachine, withLostManagerLeave } from './lost.ts';
import { createHostMachines } from './machines.ts';
import { observeSimulatedHosts } from './observe.ts';
import { createHostRecords } from './records.ts';

export interface SimulatedHostsOptions {
  readonly owner: string;
  readonly clock: Clock;
  readonly worlds: WorldStore;
  readonly random: Random;
  readonly faults: Faults;
}

/**
 * Simulates `provider: hosts`, which manages existing servers. Uses the real cluster specs, traits, planner and host
 * classification. Connections, Docker packages and record replicas are not simulated.
 */
export function createSimulatedHosts({ owner, clock, worlds, random, faults }: SimulatedHostsOptions): Provider {
  const sshMachines = createSshMachines(SPEC_INVENTORY_MESSAGES);
  const options = { owner, worlds, random };
  const guard = createFaultInjector(faults, clock);
  const networkHints = createHints<ClusterName>();
  const watch = createNetworkWatch({
    clock,
    hints: networkHints,
    async networksOf(cluster) {
      const world = worlds.read(cluster);
      const swarm = world?.swarms.find(({ id, leader }) => id === world.record?.swarmId && leader !== null);
      return world && swarm ? networksIn(world, swarm) : null;
    },
    async probe(cluster, machine, request) {
      const world = worlds.read(cluster);
      const findings = world && probeSimulatedNetwork(world, machine, request);
      if (!findings) throw new Error(`${machine} is unreachable`);
      return findings;
    },
  });
  const machines = createHostMachines(options, sshMachines, clock);
  const unsupported = async () => refused('this is not supported on a host');
  const infrastructure: Omit<Infrastructure, 'hints'> = {
    async observe({ cluster, spec, swarm = null, lost = [], lastNetwork }) {
      if (spec.spec.hosts) sshMachines.declare(cluster, spec.spec.hosts);
      const world = worlds.read(cluster);
      if (!world) return ok({ machines: [], shared: NOTHING_SHARED, unmanaged: [] });
      const view = observeSimulatedHosts(world, { owner, sshMachines: sshMachines.of(cluster), spec, swarm, lost });
      sshMachines.recordNodeIds(cluster, view.machines);
      const network = spec.spec.care?.network === 'Off' ? undefined : watch.of(cluster, view.machines, lastNetwork);
      return ok(network ? { ...view, network } : view);
    },
    ensure: async () => ok(undefined),
    ...machines,
    async repairForwardingEntries(ref, ...rest) {
      const result = await machines.repairForwardingEntries(ref, ...rest);
      watch.invalidate(ref.cluster);
      return result;
    },
    startMachine: async (_, machine) => refused(`skep cannot power on ${machine}`),
    stopMachine: createStopMachine(options),
    readSwarmState: unsupported,
    writeSwarmState: unsupported,
    unlockManager: unsupported,
    loadImage: unsupported,
  };
  return {
    kind: 'hosts',
    infrastructure: {
      ...guardInfrastructure(guard, infrastructure),
      hints(onHint, signal) {
        networkHints.subscribe(onHint, signal);
        followHints({ owner, worlds, clock }, onHint, signal);
      },
    },
    swarm: guardSwarm(guard, withLostManagerLeave(createSwarm(options), options, sshMachines)),
    records: guardRecords(guard, createHostRecords(options, sshMachines)),
    images: guardImages(guard, createShippedImages(options.worlds)),
    stacks: guardStacks(guard, createStacks(options)),
    data: guardData(guard, createServiceData(options)),
    registerSpec({ spec: { metadata, spec } }) {
      if (spec.hosts) sshMachines.declare(metadata.name as ClusterName, spec.hosts);
    },
    listUnmanaged: async () => ok([]),
    dial: async () => refused(NO_ENGINE),
    reach: async () => refused(NO_ENGINE),
    close: async () => {},
  };
}
