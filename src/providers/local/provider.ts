import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import type { Random } from '../../base/random.ts';
import type { Engine } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import { ON_CONTROLLER_HOST } from '../../model/commands.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { Infrastructure } from '../infrastructure.ts';
import type { Provider } from '../provider.ts';
import { createServiceData } from '../swarm/data/service-data.ts';
import { withLockedKeysGuard } from '../swarm/locked-keys.ts';
import { createSwarm } from '../swarm/swarm.ts';
import { createSwarmEvents } from '../swarm/swarm-events.ts';
import { createConnections } from './connections.ts';
import { createDestroy } from './destroy.ts';
import { createDial, dialPort } from './dial.ts';
import { createFollowedPorts } from './followed-ports.ts';
import { createForwarder } from './forwarder.ts';
import { createEngineHints } from './hints.ts';
import { createHostEngine, type HostSelector } from './host.ts';
import { createHostCapacityReader } from './host-capacity.ts';
import { createImages } from './images.ts';
import { createMachines } from './machines.ts';
import { dialManager } from './manager-dial.ts';
import type { Labels } from './names.ts';
import { ensureNetwork } from './network.ts';
import { createObserve } from './observe.ts';
import { createNetworkProbe } from './probe-networks.ts';
import { createReadiness } from './readiness.ts';
import { reconnect } from './reconnect.ts';
import { createRecords } from './record.ts';
import { createSwarmStates } from './swarm-state.ts';
import { observeUnrecorded } from './unrecorded.ts';

export interface LocalProviderOptions {
  readonly owner: string;
  readonly dockerHost: HostSelector;
  readonly clock: Clock;
  readonly random: Random;
  readonly failpoint: Failpoint;
}

/**
 * The provider for clusters on the local Docker engine. Each node is a container with its own engine (Docker in
 * Docker).
 */
export function createLocalProvider({ owner, dockerHost, clock, random, failpoint }: LocalProviderOptions): Provider {
  const closing = new AbortController();
  const closed = closing.signal;
  const host = createHostEngine(dockerHost, clock);
  const dial = createDial(host, clock);
  const connections = createConnections(dial, clock);
  const hints = createEngineHints(host, owner, clock, connections.forget);
  const images = createImages({ host, clock, closed, onPulled: hints.notify, failpoint });
  const forwarder = createForwarder(host, owner);
  const followedPorts = createFollowedPorts(host, owner, clock.now);
  const readiness = createReadiness({ host, clock, connections, closed, onReady: hints.notify });
  const swarmEvents = createSwarmEvents(connections, hints, clock, closed);
  const records = createRecords(host, owner, random, failpoint);
  const machinesOptions = { host, owner, clock, images, failpoint, forget: connections.forget };
  const { managed, hasLockedKeys, ...states } = createSwarmStates(machinesOptions);

  const infrastructure: Infrastructure = {
    observe: createObserve({
      host,
      owner,
      clock,
      images,
      forwarder,
      followedPorts,
      connections,
      readiness,
      hints,
      swarmEvents,
      managed,
    }),
    async ensure(ref, { forwardTo }, signal) {
      const image = await images.ensure(ref, signal);
      if (!image.ok) return image;
      const subnet = await ensureNetwork(host, owner, ref, signal);
      if (!subnet.ok) return subnet;
      const reconnected = await reconnect(host, owner, ref, signal);
      if (!reconnected.ok) return reconnected;
      failpoint('ensure-infrastructure:during');
      return forwarder.ensure(ref, subnet.value, forwardTo, signal);
    },
    async followPorts(ref, request, signal) {
      const subnet = await ensureNetwork(host, owner, ref, signal);
      return subnet.ok ? followedPorts.follow(ref, subnet.value, request, signal) : subnet;
    },
    ...createMachines(machinesOptions),
    ...states,
    loadImage: ({ cluster }, machine, image, signal) =>
      images.load(machine, connections.to(cluster, machine), image, signal),
    destroy: createDestroy(host, owner, clock, failpoint),
    hints: hints.subscribe,
  };

  return {
    kind: 'local',
    infrastructure,
    swarm: withLockedKeysGuard(
      createSwarm({
        engineOf: connections.to,
        addressOf: (_: ClusterName, machine, signal) => addressOf(host, machine, signal),
        managed,
        clock,
        failpoint,
      }),
      hasLockedKeys,
    ),
    records,
    data: createServiceData({ engineOf: connections.to, closed }),
    listUnmanaged: (signal) => observeUnrecorded(host, owner, records, signal),
    hostCapacity: createHostCapacityReader(host, clock),
    probeNetworks: createNetworkProbe(host, connections, clock),
    commandLineFor: (_, machine, command) => ON_CONTROLLER_HOST.inContainer(machine, command),
    dial: (cluster, signal) => dialManager({ host, owner, connections, dial }, cluster, signal),
    reach: (_, machine, port, signal) =>
      tryEngineCall(machine, signal, () =>
        port === null ? dial(machine, signal) : dialPort(host, machine, port, signal),
      ),
    async close() {
      closing.abort(new Error('closed'));
      connections.close();
      host.close();
    },
  };
}

async function addressOf(host: Engine, machine: MachineId, signal: AbortSignal): Promise<string> {
  const path = `/containers/${machine}/json`;
  const { Config } = await host.call<{ Config: { Labels: Labels } }>({ method: 'GET', path }, signal);
  return Config.Labels[LABEL.address] ?? '';
}
