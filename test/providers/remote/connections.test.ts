import { expect, it } from 'vitest';
import type { HostsBlock } from '../../../src/model/cluster-spec/hosts-schema.ts';
import { SPEC_INVENTORY_MESSAGES } from '../../../src/model/hosts/inventory.ts';
import { createSshMachines } from '../../../src/model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';
import { createConnections } from '../../../src/providers/remote/connections.ts';
import { NoEngine } from '../../../src/providers/remote/ssh/open-tunnel.ts';
import type { Tunnels } from '../../../src/providers/remote/ssh/tunnels.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { aHostsSpec } from '../../support/hosts/hosts-world.ts';

it('a server without Docker is recognized as such, so that skep can initialize a swarm on it', async () => {
  const cluster = 'demo' as ClusterName;
  const places = createSshMachines(SPEC_INVENTORY_MESSAGES);
  places.declare(cluster, aHostsSpec().spec.hosts as HostsBlock);
  const tunnels = { connect: () => Promise.reject(new NoEngine('bare', 'root')) } as unknown as Tunnels;
  const engine = createConnections(places, tunnels, createFakeClock()).to(cluster, 'w1' as MachineId);
  const asked = engine.call({ method: 'GET', path: '/info' }, new AbortController().signal);
  await expect(asked).rejects.toMatchObject({ constructor: NoEngine, engine: 'bare' });
});
