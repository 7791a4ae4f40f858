import { describe, expect, it } from 'vitest';
import { detectNetworkFaults } from '../../../src/model/network/detect-faults.ts';
import { networkRemediationsOf } from '../../../src/model/network/remediations.ts';
import { askedAll, INGRESS, idOf, SECRET, SHOP, someNetworks } from '../../support/network/networks.ts';

const FIVE = ['m1', 'm2', 'm3', 'w1', 'w2'];
const swarm = someNetworks(FIVE, ['w1', 'w2']);
const sawIn = (...args: Parameters<typeof detectNetworkFaults>): readonly string[] =>
  detectNetworkFaults(...args).map(({ saw }) => saw);
const closed = (isClosed: (from: string, to: string) => boolean) => (from: string, to: string) =>
  isClosed(from, to) ? ({ is: 'closed' } as const) : {};

const lacksName = (found: number) => ({ names: [{ network: SHOP, name: 'api', tasks: 2, found }] });
const entry = (server: string, is: 'no-way' | 'astray') => ({
  network: SHOP,
  address: server === 'w1' ? '10.0.1.10' : '10.0.1.11',
  server: idOf(server),
  via: '192.0.2.9',
  is,
});

describe('detectNetworkFaults', () => {
  it('finds nothing when all servers reach each other', () => {
    expect(detectNetworkFaults(askedAll(FIVE), swarm)).toEqual([]);
  });

  it('blames the server that reaches no other, even if only one direction is blocked', () => {
    const said = ['overlay network packets between w2 and the other servers are dropped: UDP 4789 is blocked'];
    expect(
      sawIn(
        askedAll(
          FIVE,
          closed((from, to) => from === 'w2' || to === 'w2'),
        ),
        swarm,
      ),
    ).toEqual(said);
    expect(
      sawIn(
        askedAll(
          FIVE,
          closed((_, to) => to === 'w2'),
        ),
        swarm,
      ),
    ).toEqual(said);
  });

  it('blames neither server when a single pair is affected', () => {
    const seen = askedAll(
      FIVE,
      closed((from, to) => from === 'm1' && to === 'w2'),
    );
    expect(sawIn(seen, swarm)).toEqual([
      'overlay network packets between m1 and w2 are dropped, although other servers reach both',
    ]);
  });

  it('reports a cause that affects all servers once', () => {
    expect(
      sawIn(
        askedAll(
          FIVE,
          closed(() => true),
        ),
        swarm,
      ),
    ).toEqual(['overlay network packets between all servers are dropped: UDP 4789 is blocked']);
    const two = someNetworks(['m1', 'w1']);
    expect(
      sawIn(
        askedAll(
          ['m1', 'w1'],
          closed(() => true),
        ),
        two,
      ),
    ).toEqual(['overlay network packets between m1 and w1 are dropped: UDP 4789 is blocked']);
  });

  it('omits faults that a blocked path explains', () => {
    const lost = { ...lacksName(1), entries: [entry('w2', 'no-way')] };
    const seen = askedAll(
      FIVE,
      closed((from, to) => from === 'w2' || to === 'w2'),
      { m1: lost, m2: lost },
    );
    expect(detectNetworkFaults(seen, swarm)).toHaveLength(1);
  });

  it('distinguishes faults of encrypted networks, bad checksums and MTU mismatches', () => {
    const secret = askedAll(FIVE, (from, to, network) =>
      network === SECRET && [from, to].includes('w1') ? { is: 'closed' } : {},
    );
    expect(detectNetworkFaults(secret, swarm)).toMatchObject([{ kind: 'EncryptedLost', servers: [idOf('w1')] }]);
    const tcp = askedAll(FIVE, (from) => (from === 'w1' ? { is: 'tcp-lost' } : {}));
    expect(detectNetworkFaults(tcp, swarm)).toMatchObject([{ kind: 'ConnectionsLost', servers: [idOf('w1')] }]);
    const large = askedAll(FIVE, (_from, _to, network) =>
      network === INGRESS ? { is: 'large-lost', carries: 1450 } : {},
    );
    expect(sawIn(large, swarm)).toEqual([
      'large packets are dropped between all servers (MTU mismatch): the underlying network carries overlay packets of 1450 bytes, but Docker sends larger ones',
    ]);
  });

  it('names the service that does not resolve, and the affected servers', () => {
    expect(sawIn(askedAll(FIVE, undefined, { m1: lacksName(0), w1: lacksName(0) }), swarm)).toEqual([
      'm1 and w1 do not resolve api (DNS record missing), although its 2 tasks are running',
    ]);
    expect(sawIn(askedAll(FIVE, undefined, { m1: lacksName(1) }), swarm)).toEqual([
      'm1 resolves only 1 of 2 tasks of api in DNS',
    ]);
  });

  it('marks a DNS record as lost everywhere only if no server on its networks resolves any task', () => {
    const none = { names: [SHOP, SECRET].map((network) => ({ network, name: 'api', tasks: 2, found: 0 })) };
    const one = { names: none.names.map((name) => ({ ...name, found: 1 })) };
    const isLostToAll = (more: Parameters<typeof askedAll>[2]) =>
      detectNetworkFaults(askedAll(FIVE, undefined, more), swarm).map((fault) => fault.isLostToAll === true);
    expect(isLostToAll({ w1: none, w2: none })).toEqual([true]);
    expect(isLostToAll({ w1: none })).toEqual([false]);
    expect(isLostToAll({ w1: none, w2: one })).toEqual([false]);
    expect(isLostToAll({ w1: none, w2: lacksName(0) })).toEqual([false]);
  });

  it('names the server with a missing forwarding entry, and the affected service', () => {
    const seen = askedAll(FIVE, undefined, {
      m1: { entries: [entry('w2', 'no-way')] },
      m2: { entries: [entry('w1', 'astray')] },
    });
    expect(detectNetworkFaults(seen, swarm)).toMatchObject([
      {
        saw: 'm1 is missing the VXLAN forwarding (FDB) or neighbor entry for api on w2',
        servers: [idOf('m1')],
        service: { name: 'api' },
        entries: [{ on: idOf('m1') }],
      },
      { saw: 'm2 has a wrong VXLAN forwarding (FDB) entry for api on w1, so packets go to another server' },
    ]);
  });
});

describe('networkRemediationsOf', () => {
  const typesFor = (findings: Parameters<typeof detectNetworkFaults>[0]) =>
    detectNetworkFaults(findings, swarm).flatMap((fault) =>
      networkRemediationsOf(fault, swarm).map(({ command, description }) => command ?? description),
    );
  const cut = closed((from, to) => from === 'w2' || to === 'w2');

  it('opens the VXLAN port to the other servers only, and the gossip ports if DNS records are missing too', () => {
    const from = '-s 192.0.2.1,192.0.2.2,192.0.2.3,192.0.2.4';
    expect(typesFor(askedAll(FIVE, cut)).slice(0, -1)).toEqual([
      `iptables -I INPUT ${from} -p udp --dport 4789 -j ACCEPT`,
    ]);
    expect(typesFor(askedAll(FIVE, cut, { w2: lacksName(0) })).slice(1, -1)).toEqual([
      `iptables -I INPUT ${from} -p tcp --dport 7946 -j ACCEPT`,
      `iptables -I INPUT ${from} -p udp --dport 7946 -j ACCEPT`,
    ]);
  });

  describe('with --data-path-addr', () => {
    const curesWith = (dataAddress: (i: number) => string | undefined, findings: ReturnType<typeof askedAll>) => {
      const servers = swarm.servers.map(({ dataAddress: _, ...server }, i) => {
        const address = dataAddress(i);
        return address ? { ...server, dataAddress: address } : server;
      });
      const remediations = detectNetworkFaults(findings, swarm).flatMap((fault) =>
        networkRemediationsOf(fault, { ...swarm, servers }),
      );
      return remediations.map(({ command, description }) => command ?? description).join('\n');
    };
    const lostEntry = askedAll(FIVE, undefined, {
      m1: { entries: [{ ...entry('w1', 'no-way'), namespace: '1-shop' }] },
    });

    it('uses data path addresses for VXLAN, and control addresses for gossip', () => {
      const separate = (i: number) => `198.51.100.${i + 1}`;
      const rules = curesWith(separate, askedAll(FIVE, cut, { w2: lacksName(0) }));
      expect(rules).toContain('198.51.100.4 -p udp --dport 4789');
      expect(rules).toContain('192.0.2.4 -p tcp --dport 7946');
      expect(curesWith(separate, lostEntry)).toContain(' dst 198.51.100.4 ');
    });

    it('says when a data path address is unknown, and offers no entry for it', () => {
      expect(curesWith(() => undefined, askedAll(FIVE, cut))).toContain('allow those addresses instead');
      expect(curesWith(() => undefined, lostEntry)).toMatch(/^restart the task/);
    });
  });

  it('names the MTU, and ingress among the networks to recreate', () => {
    const large = askedAll(FIVE, () => ({ is: 'large-lost', carries: 1450 }));
    expect(typesFor(large)[1]).toContain('ingress, secret and shop with --opt com.docker.network.driver.mtu=1450');
  });
});
