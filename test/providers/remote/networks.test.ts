import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { createVirtualClock } from '../../../src/base/virtual-clock.ts';
import type { MachineId, NodeId } from '../../../src/model/ids.ts';
import { createNetworks } from '../../../src/providers/remote/maintenance/networks.ts';
import { NeedsRoot } from '../../../src/providers/remote/ssh/run-script.ts';
import { aMachine, aRef } from '../../support/planner/builders.ts';

const NODES = ['m1', 'w1', 'w2'].map((name, i) => ({
  ID: name,
  Version: { Index: 9 },
  Spec: { Role: 'worker', Availability: 'active' },
  Description: { Hostname: name },
  Status: { State: 'ready', Addr: `192.0.2.${i + 1}` },
}));
const SERVICE = { ID: 's1', Version: { Index: 12 }, Spec: { Name: 'api', Mode: { Replicated: { Replicas: 1 } } } };
const taskOn = (NodeID: string) => ({
  ID: 't1',
  ServiceID: 's1',
  NodeID,
  DesiredState: 'running',
  Status: { State: 'running', Timestamp: '1970-01-01T00:00:00Z' },
  NetworksAttachments: [{ Network: { ID: 'shop1' }, Addresses: ['10.0.1.3/24'] }],
});

/** skep reaches m1, which answers what `say` says. The task of `api` is on w1 at first; given `ofW1`, w1 answers with that. */
function aServer(say: () => string, ofW1?: string) {
  const clock = createVirtualClock(0);
  const { signal } = new AbortController();
  const ref = aRef();
  const swarm: Record<string, unknown> = {
    '/nodes': NODES,
    '/services': [SERVICE],
    '/tasks': [taskOn('w1')],
    '/networks': [{ Id: 'shop1', Name: 'shop' }],
    '/swarm': {},
  };
  const written: string[] = [];
  const networks = createNetworks({
    targetOf: async (_, name) => ({ name, ssh: name }) as never,
    engineOf: () => ({ call: async ({ path }: { path: string }) => swarm[path] }) as never,
    tunnels: {
      read: async ({ ssh }: { ssh: string }) => Readable.from([ssh === 'w1' ? ofW1 : say()]),
      run: async (_: unknown, script: string) => void written.push(script),
    } as never,
    hints: { notify: () => {}, hasSubscribers: () => true },
    clock,
    closing: signal,
  });
  const machines = ['m1', ...(ofW1 === undefined ? [] : ['w1'])].map((name) => {
    const { engine, ...machine } = aMachine(name);
    return { ...machine, engine: engine && { ...engine, nodeId: name as NodeId, isManager: name === 'm1' } };
  });
  async function live(ms: number) {
    for (const end = clock.now() + ms; clock.now() < end; await clock.step(5_000)) {
      networks.of(ref.cluster, machines);
      await new Promise(setImmediate);
    }
    return networks.of(ref.cluster, machines);
  }
  const entry = { network: 'shop1', address: '10.0.1.3', server: 'w1' as NodeId, via: '192.0.2.2' };
  const repairEntries = () =>
    networks.repairForwardingEntries(ref, 'm1' as MachineId, [{ ...entry, is: 'no-way' } as never], signal);
  const repair = (...faults: string[]) =>
    networks.repairNetwork(ref, 'm1' as MachineId, { node: 'm1' as NodeId, faults }, signal);
  return { swarm, written, live, repairEntries, repair };
}

describe('a forwarding entry under repair', () => {
  const LOST = 'entry 0 no-way 1-shop1';

  it('is written if the task still needs it and it is still missing', async () => {
    const { live, repairEntries, written } = aServer(() => LOST, 'data');
    await live(5_000);
    expect(await repairEntries()).toMatchObject({ ok: true });
    expect(written).toEqual([expect.stringContaining('fdb replace 02:42:0a:00:01:03 dev vxlan0 dst 192.0.2.2 ')]);
  });

  it("points to the server's data path address", async () => {
    const { live, repairEntries, written } = aServer(() => LOST, 'data 198.51.100.2');
    await live(5_000);
    expect(await repairEntries()).toMatchObject({ ok: true });
    expect(written).toEqual([expect.stringContaining(' dst 198.51.100.2 ')]);
  });

  it.each(['unknown ways not-root', 'data not-an-address'])(
    'is not written if its server reports "%s"',
    async (said) => {
      const { live, repairEntries, written } = aServer(() => LOST, said);
      await live(5_000);
      expect(await repairEntries()).toMatchObject({
        ok: false,
        problem: { detail: expect.stringContaining('data path address') },
      });
      expect(written).toEqual([]);
    },
  );

  it.each([
    ['its task has exited', [], LOST],
    ['a task on another server has its address now', [taskOn('w2')], LOST],
    ['Docker has already repaired it', [taskOn('w1')], ''],
  ])('is not written when %s', async (_, tasks, said) => {
    const { live, repairEntries, written, swarm } = aServer(() => said, 'data');
    await live(5_000);
    swarm['/tasks'] = tasks;
    expect(await repairEntries()).toMatchObject({ ok: true });
    expect(written).toEqual([]);
  });
});

describe('a network repair', () => {
  it('runs only the commands of planned faults that a new probe still finds', async () => {
    let output = 'repaired shop1 1-shop1 10.0.1.9';
    const { live, repair, written } = aServer(() => output, 'data');
    await live(5_000);
    await repair('StaleBackend m1');
    expect(written).toEqual([]);
    expect(await repair('LeftoverEntry m1')).toMatchObject({ ok: true });
    output = '';
    await repair('LeftoverEntry m1');
    expect(written).toEqual([expect.stringContaining('ip neigh del 10.0.1.9 ')]);
  });
});

describe('a server that cannot run network checks', () => {
  it('is tried only once if sudo rejects the user', async () => {
    let times = 0;
    const { live } = aServer(() => {
      times += 1;
      throw new NeedsRoot('a password is required');
    });
    await live(180_000);
    expect(times).toBe(1);
  });

  it('is retried otherwise, because a tool may be installed or Docker may have just started', async () => {
    let times = 0;
    const { live } = aServer(() => {
      times += 1;
      return 'unknown ways,sizes,names,entries missing-tool nsenter';
    });
    await live(180_000);
    expect(times).toBeGreaterThan(2);
  });
});
