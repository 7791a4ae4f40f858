import { describe, expect, it } from 'vitest';
import { noticesOf } from '../../../src/controller/status/notices.ts';
import { ON_SERVER, REMEDIATION_COMMANDS } from '../../../src/model/commands.ts';
import type { HostCapacity } from '../../../src/model/hosts/host-facts.ts';
import type { Machine, Observed } from '../../../src/model/observed.ts';
import type { ClusterRecord } from '../../../src/model/record.ts';
import type { Member, SwarmView } from '../../../src/model/swarm/swarm-view.ts';
import {
  aDesired,
  aMachine,
  aMember,
  anInfrastructure,
  anObserved,
  aRecord,
  aService,
  aSwarm,
  asManager,
  START,
} from '../../support/planner/builders.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';

const DAY_MS = 24 * 3_600_000;
const managers = (reachable: number, n = 3): SwarmView['members'] =>
  Array.from({ length: n }, (_, i) => {
    const { role, manager } = asManager(i === 0);
    const reachability = i < reachable ? 'reachable' : 'unreachable';
    return aMember(`m${i}`, { role, manager: manager && { ...manager, reachability } });
  });

interface Options {
  readonly hash?: string;
  readonly swarm?: Partial<SwarmView>;
  readonly host?: HostCapacity | null;
  readonly images?: Readonly<Record<string, string>>;
  readonly record?: Partial<ClusterRecord>;
  readonly declared?: 1 | 3;
}

function kinds({ swarm = {}, host = null, images = {}, record = {}, declared = 3, hash }: Options): string[] {
  const infrastructure = anInfrastructure(
    hash === undefined ? [] : [aMachine('demo-managers-0001', { hash, localData: [] })],
  );
  const observed: Observed = anObserved({
    swarm: { ok: true, value: aSwarm({ members: managers(3), ...swarm }) },
    infrastructure: { ok: true, value: { ...infrastructure, shared: { ...infrastructure.shared, images } } },
    host,
  });
  const desired = aDesired({ managers: declared });
  return noticesOf(observed, desired, aRecord({ firstReadyAt: START, ...record })).map(({ kind }) => kind);
}

describe('notices', () => {
  it('are empty for a healthy cluster', () => {
    const security = { rootExpiresAt: START + 91 * DAY_MS, autolock: false };
    const host = { disk: { free: 50e9, total: 100e9 }, inotify: { instances: 128, watches: 8_192 } };
    const images = { 'a:1': 'sha256:a' };
    expect(kinds({ swarm: { security }, host, images, record: { images } })).toEqual([]);
  });

  it.each<[string, Options, boolean]>([
    ['one of three managers is lost', { swarm: { members: managers(2) } }, true],
    ['one of three has already left raft', { swarm: { members: managers(2, 2) } }, true],
    ['quorum is lost, which is a hold instead', { swarm: { members: managers(1) } }, false],
    ['only one manager is declared', { swarm: { members: managers(1, 1) }, declared: 1 }, false],
    ['the cluster has never been Ready', { swarm: { members: managers(2) }, record: { firstReadyAt: null } }, false],
  ])('NoMargin when %s: %s', (_, options, is) => {
    expect(kinds(options)).toEqual(is ? ['NoMargin'] : []);
  });

  it.each([
    [89 * DAY_MS, true],
    [91 * DAY_MS, false],
    [-DAY_MS, true],
    [null, false],
  ])('RootCertificate when it expires in %s ms: %s', (left, is) => {
    const rootExpiresAt = left === null ? null : START + left;
    expect(kinds({ swarm: { security: { rootExpiresAt, autolock: false } } })).toEqual(is ? ['RootCertificate'] : []);
  });

  it('Autolock while autolock is enabled', () => {
    expect(kinds({ swarm: { security: { rootExpiresAt: null, autolock: true } } })).toEqual(['Autolock']);
  });

  it.each([
    [{ 'a:1': 'sha256:new' }, true],
    [{ 'a:1': 'sha256:old' }, false],
    [{ 'b:1': 'sha256:new' }, false],
    [{}, false],
  ])('NewerImage when a reference recorded as sha256:old now resolves to %j: %s', (images, is) => {
    expect(kinds({ images, record: { images: { 'a:1': 'sha256:old' } } })).toEqual(is ? ['NewerImage'] : []);
  });

  it('NewerImage suggests a digest for the node image, but not for images copied into nodes, which have none', () => {
    const shared = { ...anInfrastructure([]).shared, images: { 'docker:28': 'new', 'shop:1': 'new' } };
    const observed = anObserved({ infrastructure: { ok: true, value: { ...anInfrastructure([]), shared } } });
    const { spec } = aDesired({
      spec: { provider: 'local', local: { image: 'docker:28', preloadImages: ['shop:1'] } },
    });
    const notices = noticesOf(observed, null, aRecord({ spec, images: { 'docker:28': 'old', 'shop:1': 'old' } }));
    expect(notices.map(({ cure }) => cure.includes('sha256'))).toEqual([true, false]);
  });

  it('NewerImage on AWS names the newer image, while nodes keep the recorded one', () => {
    const shared = { ...anInfrastructure([]).shared, images: { '/aws/x': 'ami-2' } };
    const observed = anObserved({ infrastructure: { ok: true, value: { ...anInfrastructure([]), shared } } });
    const { spec } = aDesired({});
    const onAws = { ...spec, spec: { ...spec.spec, provider: 'aws' as const } };
    const [notice] = noticesOf(observed, null, aRecord({ spec: onAws, images: { '/aws/x': 'ami-1' } }));
    expect(notice).toMatchObject({
      kind: 'NewerImage',
      cure: expect.stringContaining('{id: ami-2}'),
      nextSteps: [{ text: notice?.cure }],
    });
    expect(notice?.what).toContain('still creates nodes from ami-1');
  });

  it.each([
    [4.9, 100, true],
    [5.1, 100, false],
    [0.9, 10, true],
    [1.1, 10, false],
  ])('DiskLow with %s of %s GB free: %s', (free, total, is) => {
    expect(kinds({ host: { disk: { free: free * 1e9, total: total * 1e9 }, inotify: null } })).toEqual(
      is ? ['DiskLow'] : [],
    );
  });

  it.each([
    [64, 8_192, false],
    [63, 8_192, true],
    [64, 8_191, true],
  ])('InotifyLow with %s instances and %s watches: %s', (instances, watches, is) => {
    expect(kinds({ host: { disk: null, inotify: { instances, watches } } })).toEqual(is ? ['InotifyLow'] : []);
  });

  it.each<[string, 'local' | 'hosts', readonly string[]]>([
    ['29.4.3', 'local', ['m0, m1, m2', 'set spec.local.image: docker:29.7.0-dind']],
    ['29.6.1+dfsg1', 'hosts', ['m0, m1, m2, w1', 'set spec.engine.version: 29.7.0']],
    ['29.5.3', 'hosts', []],
    ['28.0.4', 'hosts', []],
  ])(
    'HarmfulEngine when nodes run %s (%s), listing only managers if workers are unaffected',
    (version, provider, told) => {
      const members = [...managers(3), aMember('w1')].map((m) => ({ ...m, engineVersion: version }));
      const observed = anObserved({ swarm: { ok: true, value: aSwarm({ members }) } });
      const said = noticesOf(observed, aDesired({ spec: { provider } }), null);
      expect(said.map(({ kind }) => kind)).toEqual(told.length > 0 ? ['HarmfulEngine'] : []);
      for (const [i, words] of told.entries()) expect([said[0]?.what, said[0]?.cure][i]).toContain(words);
    },
  );

  it.each([
    ['local', REMEDIATION_COMMANDS.restartNode('m1')],
    ['hosts', `on m1: ${ON_SERVER.restartEngine()}`],
  ] as const)('NetworksLost when a node is not attached to the overlay networks (%s)', (provider, cure) => {
    const members = managers(3);
    const swarm = aSwarm({ members, withoutNetworks: [(members[1] as Member).id] });
    const told = (value: SwarmView) =>
      noticesOf(anObserved({ swarm: { ok: true, value } }), aDesired({ spec: { provider } }), null);
    expect(told(swarm)).toEqual([
      {
        kind: 'NetworksLost',
        subject: { kind: 'Node', name: 'm1' },
        what: expect.stringContaining('Docker on m1'),
        cure,
        nextSteps: [{ text: cure, command: expect.any(String) }],
      },
    ]);
    expect(told(aSwarm({ members }))).toEqual([]);
  });

  it('OlderAgent when an engine responds but its agent does not report local data', () => {
    const told = (machine: Partial<Machine>): string[] => {
      const value = anInfrastructure([aMachine('i-1', { localData: [] }), aMachine('i-2', machine)]);
      const observed = anObserved({ infrastructure: { ok: true, value } });
      return noticesOf(observed, null, null).map(({ kind, what }) => `${kind} ${what}`);
    };
    expect(told({})).toEqual([expect.stringMatching(/^OlderAgent the agents on i-2 are older/)]);
    expect(told({ localData: null })).toEqual([]);
    expect(told({ engine: null })).toEqual([]);
  });

  it('stay the same when only measurements change, so that the status is not rewritten', () => {
    const at = (free: number) =>
      noticesOf(anObserved({ now: START + free, host: { disk: { free, total: 1e9 }, inotify: null } }), null, null);
    expect(at(1)).toEqual(at(2));
    expect(at(1)).toHaveLength(1);
  });

  it('omit anything that could not be observed', () => {
    const failed = { ok: false, problem: { kind: 'unreachable', what: 'x', detail: 'y' } } as const;
    const observed = anObserved({ swarm: failed, infrastructure: failed });
    expect(
      noticesOf(observed, aDesired({ managers: 3 }), aRecord({ firstReadyAt: START, images: { a: 'b' } })),
    ).toEqual([]);
  });

  it('are added to the status by a reconciliation, and clear with their cause', async () => {
    const sim = createSimulatedController();
    let free = 1;
    const hostCapacity = async () => ({ disk: { free, total: 1e9 }, inotify: null });
    sim.ports.providers.simulated = { ...sim.provider, hostCapacity };
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    expect(sim.status().status).toMatchObject({ phase: 'Ready', notices: [{ kind: 'DiskLow' }] });
    free = 9e8;
    await sim.pass();
    expect(sim.status().status).not.toHaveProperty('notices');
  });

  it.each<[string, Readonly<Record<string, unknown>>, boolean]>([
    ['v1:other', {}, false],
    ['v9:other', { 'v9:other': { provider: 'simulated' } }, false],
    ['v9:other', {}, true],
  ])('MachineHashUnknown for a machine with hash %s when the record has the inputs %j: %s', (hash, hashInputs, is) => {
    expect(kinds({ hash, record: { hashInputs } })).toEqual(is ? ['MachineHashUnknown'] : []);
  });
});

it.each([
  ['is reported', 0, 'other', true],
  ['is not reported once that is muted', 0, 'worker', false],
  ['is still reported for its crashes, although they are muted', 1, 'worker', true],
])('a worker that exits on purpose %s', (_, exitCode, subject, isReported) => {
  const worker = aService('worker', {
    recurringCrash: { node: null, state: 'complete', image: 'worker', exitCode, error: null, constraints: [] },
    deployment: { recycling: { waiting: 0, isExpected: true } },
  } as never);
  const observed = anObserved({ swarm: { ok: true, value: aSwarm({ services: [worker] }) } });
  const desired = aDesired({ spec: { alerts: { mute: [{ reason: 'RecurringCrashes', subject }] } } });
  expect(noticesOf(observed, desired, aRecord()).some(({ kind }) => kind === 'RecurringCrashes')).toBe(isReported);
});
