import { describe, expect, it } from 'vitest';
import type { StatusFile } from '../../src/model/status/status.ts';
import type { EventKind } from '../../src/simulation/scenario.ts';
import type { Trace } from '../../src/simulation/trace.ts';
import { checkScenario } from './search/run-schedule.ts';

const HOSTS = ['m1', 'w1', 'w2'];

const documentWith = (care: object): string =>
  JSON.stringify({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'alpha', labels: {} },
    spec: {
      provider: 'hosts',
      managers: { count: 1 },
      workers: [{ name: 'web', count: 2 }],
      care,
      hosts: {
        machines: HOSTS.map((name) => ({ name, ssh: `${name}.example.com`, pool: name === 'm1' ? 'managers' : 'web' })),
      },
    },
  });

const SHOP = [30_000, { kind: 'deploy', service: { name: 'shop', replicas: 3 } }] as const;

/** How often skep restarted a service. */
const restartsBefore = (trace: Trace, at: number): number =>
  trace.entries.filter((entry) => entry.kind === 'change' && entry.cause === 'rebalance-service' && entry.at <= at)
    .length;

/** Lives through this, and returns how the cluster was after 90 s: each phase with its sentence, and when it began. */
async function lived(care: object, ...deeds: readonly (readonly [at: number, deed: EventKind])[]) {
  const { broken, trace } = await checkScenario({
    seed: 1,
    files: { 'alpha.yaml': documentWith(care) },
    hosts: HOSTS.map((name) => ({ name, zone: 'a', engineVersion: '28.5.2' })),
    events: [SHOP, ...deeds].map(([when, deed]) => ({ at: when, what: { cluster: 0, ...deed } })),
    quietAt: 500_000,
  });
  expect(broken).toEqual([]);
  const said = trace.entries.flatMap((entry) => {
    if (entry.kind !== 'status' || !entry.path.includes('alpha')) return [];
    const { status }: StatusFile = JSON.parse(entry.text);
    return [{ at: entry.at, phase: status.phase, because: status.because, restarts: restartsBefore(trace, entry.at) }];
  });
  const phases = said.filter(({ at, phase }, i) => at > 60_000 && phase !== said[i - 1]?.phase);
  const index = trace.entries.findLast((entry) => entry.kind === 'status' && entry.text.includes('FleetIndex'));
  return { phases, end: said.at(-1), index: index?.kind === 'status' ? JSON.parse(index.text) : null };
}

describe('a swarm whose networks fail while Docker reports no problem', () => {
  it('is Degraded within 90 seconds, with a message that names the service, node and time', async () => {
    const {
      phases: [degraded, ...more],
      index,
    } = await lived({}, [100_000, { kind: 'network', how: 'names', roll: 0.1, ms: 0 }]);
    expect(degraded).toMatchObject({
      phase: 'Degraded',
      because: expect.stringMatching(
        /^w1 and w2 resolve only 2 of 3 tasks of shop in DNS, since 2027-01-02 12:0\d:\d\d UTC; to resolve: .*skep docker alpha -- service update --force shop/,
      ),
    });
    expect(degraded?.at).toBeLessThan(190_000);
    expect(more).toEqual([]);
    // Metrics and messages are made of this.
    expect(index.clusters).toMatchObject([
      { troubles: [{ reason: 'Degraded' }], networkFaults: ['w1', 'w2'].map((node) => ({ node, kind: 'NameLost' })) },
    ]);
  });

  it('is Ready again once an operator opens the port', async () => {
    const { phases } = await lived({}, [100_000, { kind: 'network', how: 'closed', roll: 0.5, ms: 200_000 }]);
    expect(phases.map(({ phase }) => phase)).toEqual(['Degraded', 'Ready']);
    expect(phases[0]?.because).toMatch(/^overlay network packets between w1 and the other servers are dropped/);
  });

  it.each([
    ['a server that reports wrong results for 25 seconds', {}, { how: 'lie', roll: 0.5, ms: 25_000 }],
    ['a fault while network checks are off', { network: 'Off' }, { how: 'names', roll: 0.1, ms: 0 }],
    ['a network without a free address', {}, { how: 'full', roll: 0.1, ms: 200_000 }],
  ] as const)('stays Ready with %s', async (_, care, fault) => {
    const { phases } = await lived(care, [118_000, { kind: 'network', ...fault }]);
    expect(phases).toEqual([]);
  });
});

describe('network repair', () => {
  const withRepair = { network: 'Mend' };
  const fault = (how: 'gone' | 'astray' | 'names', roll = 0.1) =>
    [100_000, { kind: 'network', how, roll, ms: 0 }] as const;

  it.each(['gone', 'astray'] as const)(
    'restores a forwarding entry that is %s, without restarting a task',
    async (how) => {
      const { phases } = await lived(withRepair, fault(how));
      expect(phases.map(({ phase }) => phase)).toEqual(['Degraded', 'Ready']);
      expect(phases[0]?.because).toMatch(
        /^w\d (is missing the VXLAN forwarding \(FDB\) or neighbor entry for|has a wrong VXLAN forwarding \(FDB\) entry for) shop .*; skep is repairing it/,
      );
      expect(phases[0]?.restarts).toBe(0);
      expect(phases[1]?.restarts).toBe(0);
    },
  );

  it('restores a missing DNS record with one service restart', async () => {
    const { phases } = await lived(withRepair, fault('names'));
    expect(phases.at(-1)).toMatchObject({ phase: 'Ready', restarts: 1 });
  });

  it('does nothing when many services lose their DNS records at once', async () => {
    const more = ['a', 'b', 'c'].map((name) => [90_000, { kind: 'deploy', service: { name, replicas: 3 } }] as const);
    const { phases } = await lived(withRepair, ...more, [150_000, fault('names')[1]]);
    expect(phases.at(-1)).toMatchObject({ phase: 'Degraded', restarts: 0 });
  });

  it('does nothing when the service has local data', async () => {
    const service = { name: 'db', replicas: 3, localData: ['data'] };
    const { end } = await lived(withRepair, [90_000, { kind: 'deploy', service }], [150_000, fault('names', 0.9)[1]]);
    expect(end).toMatchObject({ phase: 'Degraded', because: expect.stringContaining('--force db') });
  });
});

describe('a server whose firewall blocks a port after a reboot', () => {
  const needs = [100_000, { kind: 'needs-restart', roll: 0.5, of: 'one', again: false }] as const;
  const closed = (ms: number) => [120_000, { kind: 'network', how: 'closed', roll: 0.5, ms }] as const;

  it('accepts no tasks until the port is open, and is reported after a minute', async () => {
    const { phases } = await lived({ reboot: 'WhenNeeded' }, needs, closed(180_000));
    expect(phases.slice(-3).map(({ phase }) => phase)).toEqual(['Held', 'Updating', 'Ready']);
    expect(phases.at(-3)?.because).toMatch(
      /^held: let w1 accept tasks, because it is up to date, but overlay network packets between w1 and the other servers are dropped/,
    );
    expect(phases.at(-1)?.at).toBeGreaterThan(300_000);
  });
});
