import { describe, expect, it } from 'vitest';
import { createVirtualClock } from '../../src/base/virtual-clock.ts';
import type { ClusterName, MachineId } from '../../src/model/ids.ts';
import type { NetworkView } from '../../src/model/network/watch.ts';
import {
  type NetworkFindings,
  type NetworkProbeRequest,
  noFindings,
  type SwarmNetworks,
} from '../../src/model/network.ts';
import type { Machine } from '../../src/model/observed.ts';
import { createNetworkWatch } from '../../src/providers/network-watch.ts';
import { parseDataPlane } from '../../src/providers/swarm/network/parse-data-plane.ts';
import { INGRESS, idOf, someNetworks } from '../support/network/networks.ts';
import { aMachine } from '../support/planner/builders.ts';

const shop = 'shop' as ClusterName;
const NAMES = ['m1', 'w1', 'w2'];
/** These servers have public addresses. */
const exposure = { openServers: [], unencryptedNetworks: ['shop'] };
/** A member of the swarm, whose engine answers. */
function machineOf(name: string): Machine {
  const { engine, ...machine } = aMachine(name);
  return { ...machine, engine: engine && { ...engine, swarm: 'active', nodeId: idOf(name) } };
}

type Say = (machine: string, question: NetworkProbeRequest) => Partial<NetworkFindings> | null;

/** A watch over three servers, which answer what `say` says; null: nothing. `tell` changes what the managers say. */
function aWatch(say: Say = () => ({}), tell = (all: SwarmNetworks): SwarmNetworks | null => all) {
  const clock = createVirtualClock(0);
  const asked: string[] = [];
  const news: number[] = [];
  const watch = createNetworkWatch({
    clock,
    hints: { notify: () => void news.push(clock.now()), hasSubscribers: () => true },
    networksOf: async () => tell(someNetworks(NAMES, ['w1', 'w2'])),
    async probe(_, machine, question) {
      asked.push(`${machine} ${question.ways.length}`);
      const said = say(machine, question);
      if (said === null) throw new Error('silent');
      const ways = question.ways.map(({ to, network }) => ({ to, network, is: 'open' as const }));
      return { addresses: { [INGRESS]: `10.0.0.${machine}` }, ways, names: [], entries: [], ...said };
    },
  });
  const machines = NAMES.map((name) => machineOf(name));
  const see = (some: readonly Machine[] = machines) => watch.of(shop, some);
  /** Passes come every 5 s. */
  async function live(ms: number, some?: readonly Machine[]) {
    for (const end = clock.now() + ms; clock.now() < end; await clock.step(5_000)) see(some);
    return see(some);
  }
  return { clock, asked, news, machines, see, live, watch };
}

describe('the background network check', () => {
  it('reports open swarm ports until it has read rules that limit them, also while the server does not respond', async () => {
    const rules = [
      '-A SWARM -j DROP',
      'no-ipv6',
      ...['tcp 2377', 'tcp 7946', 'udp 7946', 'udp 4789'].map((port) =>
        port.replace(/(\w+) (\d+)/, '-A INPUT -p $1 -m $1 --dport $2 -j SWARM'),
      ),
    ];
    const open = ['forward 1', 'rules-read', 'own-address 10.0.0.2/24', 'own-address 203.0.113.2/32'];
    let lines = open;
    const { live } = aWatch((machine) => {
      const dataPlane = parseDataPlane(lines.map((line) => `state host ${line}`).join('\n'), []);
      return machine !== 'w1' ? {} : dataPlane ? { dataPlane } : null;
    });
    for (const [next, servers] of [
      [open, ['w1']],
      [[], ['w1']],
      [[...open, ...rules], []],
    ] as const) {
      lines = [...next];
      expect((await live(130_000))?.exposure?.openServers ?? []).toEqual(servers.map(idOf));
    }
  });

  it.each([
    [400, [0, 400, 800]],
    [9_000, [0, 3_333, 6_667]],
  ])('staggers probes that use %i ms of CPU time', async (cpuMs, starts) => {
    const times: number[] = [];
    const { clock, live } = aWatch((_, { ways }) => {
      if (ways.length > 0) times.push(Math.round(clock.now()));
      return { cpuMs };
    });
    await live(10_000);
    expect(times).toEqual(starts);
  });

  it('asks each server for its address first, and then probes its paths', async () => {
    const { see, live, asked, news } = aWatch();
    expect(see()).toEqual({ asked: [], faults: [] });
    expect(await live(5_000)).toEqual({ asked: NAMES, faults: [], exposure });
    expect(asked).toEqual(['m1 0', 'w1 0', 'w2 0', 'm1 2', 'w1 2', 'w2 2']);
    expect(news).toHaveLength(1);
  });

  it("continues from an earlier controller's view, and repairs nothing that it has not seen itself", async () => {
    const full: Say = (machine) => (machine === 'w1' ? { conntrack: { count: 256, max: 256 } } : {});
    const last = { ...(await aWatch(full).live(60_000)), answeredPorts: ['web 80'] } as NetworkView;
    const resume = async (say: Say) => {
      const { clock, watch, machines, live } = aWatch(say);
      await clock.step(60_000);
      const faults = [{ ...last.faults[0], isUnheard: true }];
      expect(watch.of(shop, machines, last)).toEqual({ asked: [], exposure, faults, answeredPorts: ['web 80'] });
      return (await live(5_000))?.faults;
    };
    expect(last.faults).toMatchObject([{ kind: 'ConntrackFull', looks: 3 }]);
    expect(await resume(full)).toEqual(last.faults);
    expect(await resume(() => ({ conntrack: { count: 1, max: 256 } }))).toEqual([]);
  });

  it('runs with each routine reconciliation while the network is healthy, even an early one', async () => {
    const { see, clock, asked } = aWatch();
    for (let pass = 0; pass < 5; pass += 1) {
      see();
      await clock.step(53_000);
    }
    // The first look has two rounds.
    expect(asked.length / NAMES.length).toBe(6);
  });

  it('does not run with each reconciliation when they are frequent', async () => {
    const { live, asked } = aWatch();
    await live(5 * 60_000);
    expect(asked.length / NAMES.length).toBe(8);
  });

  it('finds no fault where checks cannot run, and reports a timeout only after three rounds', async () => {
    const { live } = aWatch((machine) => (machine === 'w1' ? null : noFindings('not-root')));
    const lasting = { m1: noFindings('not-root').unknown, w2: noFindings('not-root').unknown };
    expect((await live(10_000))?.skipped).toEqual(lasting);
    const skipped = { ...lasting, w1: noFindings('no-result').unknown };
    expect(await live(120_000)).toEqual({ asked: NAMES, faults: [], exposure, skipped });
  });

  it('does not count a server as checked while its probes return no result', async () => {
    const { live } = aWatch((machine) => (machine === 'w1' ? noFindings('no-result') : {}));
    expect((await live(10_000))?.asked).toEqual(['m1', 'w2']);
  });

  it('retries an unreachable server before it counts as checked', async () => {
    let isSilent = true;
    const { live, see } = aWatch((machine) => (machine === 'w1' && isSilent ? null : {}));
    expect((await live(10_000))?.asked).toEqual(['m1', 'w2']);
    isSilent = false;
    expect((await live(15_000))?.asked).toEqual(NAMES);
    expect(see()?.faults).toEqual([]);
  });

  it('waits only three rounds if no path can be probed because the swarm has no ingress network', async () => {
    const { live } = aWatch(undefined, (all) => ({ ...all, networks: all.networks.filter((one) => !one.isIngress) }));
    expect((await live(40_000))?.asked).toEqual(NAMES);
  });

  it('retries a server whose Docker has no network namespaces yet', async () => {
    const early = { ...noFindings('no-result'), isEarly: true } as const;
    const { live } = aWatch((machine) => (machine === 'w1' ? early : {}));
    expect((await live(10_000))?.asked).toEqual(['m1', 'w2']);
    expect((await live(30_000))?.asked).toEqual(NAMES);
  });

  it('counts no server as checked after the managers fail once, and all servers after three failures', async () => {
    const { live } = aWatch(undefined, () => {
      throw new Error('the swarm does not have a leader');
    });
    expect((await live(10_000))?.asked).toEqual([]);
    expect((await live(30_000))?.asked).toEqual(NAMES);
  });

  it('runs again soon if there was no manager yet', async () => {
    let isThere = false;
    const { live } = aWatch(undefined, (all) => (isThere ? all : null));
    await live(5_000);
    isThere = true;
    expect((await live(15_000))?.asked).toEqual(NAMES);
  });

  it("discards a server's results from before an engine upgrade, and checks it immediately", async () => {
    const { live, machines, see, asked } = aWatch();
    await live(20_000);
    const newer = machines.map((one) =>
      one.id === ('w1' as MachineId) && one.engine ? { ...one, engine: { ...one.engine, version: '29.9.9' } } : one,
    );
    asked.length = 0;
    expect(see(newer)?.asked).toEqual(['m1', 'w2']);
    expect((await live(5_000, newer))?.asked).toEqual(NAMES);
    expect(asked).toContain('w1 2');
  });

  it('retries soon after the managers fail, and reports that for only two rounds', async () => {
    let isBroken = false;
    const { live, watch } = aWatch(undefined, (all) => {
      if (isBroken) throw new Error('the swarm does not have a leader');
      return all;
    });
    await live(5_000);
    isBroken = true;
    watch.invalidate(shop);
    expect(await live(5_000)).toMatchObject({ asked: NAMES, isRetrying: true });
    expect(await live(25_000)).not.toHaveProperty('isRetrying');
  });

  it.each([
    ['one round', false],
    ['two rounds with an encrypted network', true],
  ])('lists a drained server until it has been probed as active: %s', async (_, isEncrypted) => {
    let isDrained = true;
    const { live } = aWatch(undefined, (all) => ({
      ...all,
      networks: all.networks.filter((network) => isEncrypted || !network.isEncrypted),
      servers: all.servers.map((server) =>
        isDrained && server.name === 'w1' ? { ...server, isDrainedBySkep: true } : server,
      ),
    }));
    await live(5_000);
    isDrained = false;
    if (isEncrypted) await live(10_000);
    expect((await live(0))?.drained).toEqual([idOf('w1')]);
    expect(await live(10_000)).not.toHaveProperty('drained');
  });

  it('does not list a drained server that cannot run the probes', async () => {
    const { live } = aWatch(
      () => noFindings('not-root'),
      (all) => ({ ...all, servers: all.servers.map((server) => ({ ...server, isDrainedBySkep: true })) }),
    );
    expect(await live(5_000)).not.toHaveProperty('drained');
  });

  it('continues after a failed round', async () => {
    let isBroken = true;
    const { live } = aWatch(() => {
      if (isBroken) throw new Error('a fault of this test');
      return {};
    });
    await live(20_000);
    isBroken = false;
    expect((await live(70_000))?.asked).toEqual(NAMES);
  });
});
