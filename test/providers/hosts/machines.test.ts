import { expect, it } from 'vitest';
import { noFailpoint } from '../../../src/base/failpoint.ts';
import type { EngineCall } from '../../../src/docker/engine.ts';
import type { HostsBlock } from '../../../src/model/cluster-spec/hosts-schema.ts';
import { SPEC_INVENTORY_MESSAGES } from '../../../src/model/hosts/inventory.ts';
import { createSshMachines } from '../../../src/model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId, NodeId } from '../../../src/model/ids.ts';
import { createMachines } from '../../../src/providers/hosts/machines.ts';
import type { RemoteConnections } from '../../../src/providers/remote/connections.ts';
import { createRefusals } from '../../../src/providers/remote/refusals.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { IN_NONE } from '../../support/hosts/hosts-status.ts';
import { aHostsSpec } from '../../support/hosts/hosts-world.ts';
import { aMachine } from '../../support/planner/builders.ts';

const ref = { cluster: 'demo' as ClusterName, spec: aHostsSpec(), path: 'demo.yaml' };

/** Machines whose engines answer like this. */
function machinesOn(call: (call: EngineCall) => Promise<unknown>, edited = ref.spec.spec.hosts as HostsBlock) {
  const sshMachines = createSshMachines(SPEC_INVENTORY_MESSAGES);
  sshMachines.declare(ref.cluster, ref.spec.spec.hosts as HostsBlock);
  sshMachines.recordNodeIds(ref.cluster, [aMachine('w1', { engine: { ...IN_NONE, nodeId: 'id-w1' as NodeId } })]);
  sshMachines.declare(ref.cluster, edited);
  return createMachines({
    owner: 'me',
    sshMachines,
    connections: { to: () => ({ call }) } as unknown as RemoteConnections,
    ensureEngine: async () => ({ ok: true, value: undefined }),
    refusals: createRefusals(createFakeClock()),
    exclude: async () => ({ ok: true, value: undefined }),
    clock: createFakeClock(),
    failpoint: noFailpoint,
  });
}

it('a host that moved to another swarm since the last observation is not made to leave it', async () => {
  const calls: string[] = [];
  const call = async ({ method, path }: EngineCall) => {
    calls.push(`${method} ${path}`);
    return { Swarm: { NodeID: 'elsewhere' } };
  };
  const { removeMachine } = machinesOn(call);
  const { signal } = new AbortController();
  expect(await removeMachine(ref, 'w1' as MachineId, signal)).toMatchObject({ problem: { kind: 'conflict' } });
  expect(calls).toEqual(['GET /info']);
});

it('a removed host is excluded if its replacement responds at its address', async () => {
  const hosts = ref.spec.spec.hosts as HostsBlock;
  const machines = hosts.machines.map((line) => (line.name === 'w1' ? { ...line, name: 'w9' } : line));
  const calls: string[] = [];
  const call = async ({ path }: EngineCall) => {
    calls.push(path);
    return { Swarm: { NodeID: 'id-w9' } };
  };
  const { removeMachine } = machinesOn(call, { ...hosts, machines });
  expect([(await removeMachine(ref, 'w1' as MachineId, new AbortController().signal)).ok, calls]).toEqual([
    true,
    ['/info'],
  ]);
});

it('a released host keeps the data on its disk, and loses only its swarm membership and its claim', async () => {
  const calls: string[] = [];
  const call = async ({ method, path }: EngineCall) => {
    calls.push(`${method} ${path}`);
    return { Swarm: { NodeID: 'id-w1' } };
  };
  const { removeMachine } = machinesOn(call);
  expect(await removeMachine(ref, 'w1' as MachineId, new AbortController().signal)).toMatchObject({ ok: true });
  expect(calls).toEqual(['GET /info', 'POST /swarm/leave', 'DELETE /volumes/skep-host']);
});

it('a locked manager of another swarm is not claimed, although nothing runs on it', async () => {
  const calls: string[] = [];
  const Swarm = { NodeID: '', LocalNodeState: 'locked', ControlAvailable: false, Error: '' };
  const { resize } = machinesOn(async ({ method, path }) => {
    calls.push(`${method} ${path}`);
    return path === '/info' ? { ServerVersion: '28.5.2', Swarm } : [];
  });
  const machines = [{ id: 'w1' as MachineId, pool: 'web', zone: 'default', hash: 'v1:0' }];
  const taken = await resize(ref, { pool: 'web', count: 1, machines }, new AbortController().signal);
  expect(taken).toMatchObject({ ok: false, problem: { detail: expect.stringContaining('w1 is already in a swarm') } });
  expect(calls).toEqual(['GET /info']);
});
