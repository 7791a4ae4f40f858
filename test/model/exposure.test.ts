import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { stackExposureOf } from '../../src/compose/stack-exposure.ts';
import { exposureMuteOf } from '../../src/model/exposure/mutes.ts';
import { declaredExposureWarnings, exposureNotices } from '../../src/model/exposure/notices.ts';
import { swarmExposureOf } from '../../src/model/exposure/swarm-exposure.ts';
import type { DataPlane } from '../../src/model/network/data-plane.ts';
import { noFindings } from '../../src/model/network.ts';
import { affectsHealth, catalogRowOf } from '../../src/model/problems/catalog.ts';
import { withoutDismissedAdvice } from '../../src/model/problems/collect.ts';
import { checkExposure } from '../../src/operations/doctor/swarm/check-exposure.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { someNetworks } from '../support/network/networks.ts';
import { aMember, aService, aSpec, aSwarm } from '../support/planner/builders.ts';

function hostsAt(prefix: string, mute: readonly object[] = []) {
  const machines = [1, 2, 3].map((i) => ({ name: `s${i}`, pool: 'managers', ssh: `s${i}`, address: `${prefix}.${i}` }));
  return aSpec({ managers: 3, spec: { provider: 'hosts', hosts: { machines }, alerts: { mute } } });
}
const CACHE = { image: 'redis', ports: [{ published: 16_379, target: 6379 }] };
const stacksWith = (networks = {}) => [{ exposure: stackExposureOf('shop', { services: { cache: CACHE }, networks }) }];

describe('the notices about exposure', () => {
  const member = aMember('s1');
  const services = [
    aService('shop_cache', { ports: ['16379/tcp'] }),
    aService('other', { image: 'postgres:17', hostPorts: ['15432/tcp'] }),
    aService('shop_web', { ports: ['80/tcp'] }),
  ];
  const probed = { openServers: [member.id], unencryptedNetworks: ['shop_default'] };
  const all = () => [
    ...exposureNotices(hostsAt('203.0.113'), aSwarm({ members: [member], services }), probed, stacksWith()),
  ];
  const shownWith = (mute: { reason: string }) =>
    withoutDismissedAdvice(aStatus('demo', { notices: all(), alerts: { delayMs: 1, mute: [mute] } }).status).notices;

  it('neither notify nor change the health', () => {
    const names = all().map(({ kind, subject }) => subject?.name ?? kind);
    expect(names).toEqual(['SwarmPortsOpen', 'shop_cache', 'other', 'OverlayUnencrypted']);
    for (const { kind } of all()) expect([catalogRowOf(kind).alert, affectsHealth(kind)]).toEqual(['never', false]);
  });

  it.each([0, 1, 2, 3])(
    'are dismissed one by one with their printed mute, whose reason skep 0.11 knows: %i',
    (index) => {
      const mute = parse(/\{reason.*?\}/.exec(all()[index]?.cure ?? '')?.[0] ?? '');
      expect(mute.reason).toBe('SpecWarning');
      expect(shownWith(mute)).toEqual(all().toSpliced(index, 1));
    },
  );

  it('print a firewall command that admits the declared servers which have yet to join', () =>
    expect(all()[0]?.cure).toContain('203.0.113.3'));

  it('neither admit a lost server whose entry is gone, nor advise a command there', () => {
    const lost = aMember('s0', { state: 'down', address: '203.0.113.9', labels: { 'skep.pool': 'managers' } });
    const noticesFor = (...openServers: (typeof lost.id)[]) =>
      exposureNotices(hostsAt('203.0.113'), aSwarm({ members: [lost, member] }), { ...probed, openServers }).filter(
        ({ kind }) => kind === 'SwarmPortsOpen',
      );
    expect(noticesFor(lost.id)).toEqual([]);
    expect(noticesFor(lost.id, member.id)[0]?.cure).not.toContain('203.0.113.9');
  });

  it.each([
    ['203.0.113.3', []],
    ['203.0.113.9', ['SwarmPortsOpen']],
  ])('judge rules that also admit %s, which has yet to join, by the spec', (other, kinds) => {
    const networks = someNetworks(['s1'], []);
    const servers = networks.servers.map((server) => ({ ...server, id: member.id, address: '203.0.113.1' }));
    const swarmPortLimit = { ports: ['2377/tcp', '7946/tcp', '7946/udp', '4789/udp'], sources: ['203.0.113.1', other] };
    const dataPlane = { firewall: {}, swarmPortLimit } as unknown as DataPlane;
    const exposure = swarmExposureOf(
      { ...networks, servers },
      new Map([[member.id, { ...noFindings('busy'), dataPlane }]]),
    );
    const notices = exposureNotices(hostsAt('203.0.113'), aSwarm({ members: [member] }), exposure);
    expect(notices.map(({ kind }) => kind)).toEqual(kinds);
  });

  it('stay if all spec warnings are muted', () => expect(shownWith({ reason: 'SpecWarning' })).toEqual(all()));
});

describe('the files alone', () => {
  const DATABASE = expect.stringContaining(exposureMuteOf('DatabasePublished', 'shop_cache'));

  it('reveal a published database, and cleartext between public addresses', () =>
    expect(declaredExposureWarnings(hostsAt('203.0.113'), stacksWith())).toEqual([
      DATABASE,
      expect.stringContaining('shop_default'),
    ]));

  it('reveal no cleartext on a private or an encrypted network', () => {
    const encrypted = stacksWith({ default: { driver_opts: { encrypted: '' } } });
    expect(declaredExposureWarnings(hostsAt('10.0.0'), stacksWith())).toEqual([DATABASE]);
    expect(declaredExposureWarnings(hostsAt('203.0.113'), encrypted)).toEqual([DATABASE]);
  });

  it('reveal nothing that the spec mutes', () => {
    const cluster = hostsAt('10.0.0', [{ reason: 'SpecWarning', subject: 'DatabasePublished' }]);
    expect(declaredExposureWarnings(cluster, stacksWith())).toEqual([]);
  });
});

it.each([
  [null, ['plain']],
  ['10.0.0.1', undefined],
])('the probes judge cleartext by the data path address %s', (dataAddress, expected) => {
  const swarm = someNetworks(['m1', 'w1'], ['w1']);
  const servers = swarm.servers.map((server) => ({ ...server, address: '203.0.113.1' }));
  const network = { id: 'a', name: 'plain', size: null, used: { services: 1, tasks: 1, servers: 1 } };
  const networks = [network, { ...network, isEncrypted: true }, { ...network, isIngress: true }] as const;
  const findings = new Map(servers.map(({ id }) => [id, { ...noFindings('busy'), dataAddress }]));
  expect(swarmExposureOf({ ...swarm, servers, networks }, findings)?.unencryptedNetworks).toEqual(expected);
});

describe("skep doctor's check of the swarm ports", () => {
  const member = aMember('s1', { address: '203.0.113.1' });
  const inspection = {
    swarm: aSwarm({ members: [member] }),
    self: member.id,
    managedBy: null,
    networks: someNetworks(['m1'], []),
    faults: [],
    servers: [],
  };

  it('admits the declared servers that have not joined', () =>
    expect(checkExposure(inspection, hostsAt('203.0.113'))[0]?.remediations?.[0]?.command).toContain('203.0.113.3'));

  it('follows the mute of the notice', () =>
    expect(
      checkExposure(inspection, hostsAt('203.0.113', [{ reason: 'SpecWarning', subject: 'SwarmPortsOpen' }])),
    ).toEqual([]));
});
