import { expect, it } from 'vitest';
import type { EventKind } from '../../src/simulation/scenario.ts';
import { checkScenario } from './search/run-schedule.ts';

const HOSTS = ['m1', 'm2', 'm3', 'w1', 'w2'];

const document = JSON.stringify({
  apiVersion: 'skep/v1alpha1',
  kind: 'ClusterSpec',
  metadata: { name: 'alpha', labels: {} },
  spec: {
    provider: 'hosts',
    managers: { count: 3 },
    workers: [{ name: 'web', count: 2 }],
    care: { reboot: 'WhenNeeded' },
    rollout: { settle: '5s' },
    health: { startupTimeout: '2m' },
    hosts: {
      machines: HOSTS.map((name) => ({
        name,
        ssh: `${name}.example.com`,
        pool: name.startsWith('m') ? 'managers' : 'web',
      })),
    },
  },
});

const ALL_ASK = [60_000, { kind: 'needs-restart', roll: 0, of: 'all', again: false }] as const;

/** Lives through this, and returns which servers restarted, in order and when, and how the cluster stands in the end. */
async function lived(...deeds: readonly (readonly [at: number, deed: EventKind])[]) {
  const { broken, trace } = await checkScenario({
    seed: 1,
    files: { 'alpha.yaml': document },
    hosts: HOSTS.map((name) => ({ name, zone: 'a', engineVersion: '28.5.2' })),
    events: deeds.map(([when, deed]) => ({ at: when, what: { cluster: 0, ...deed } })),
    quietAt: 420_000,
  });
  expect(broken).toEqual([]);
  const restarted = trace.entries.flatMap((entry) => {
    if (entry.kind !== 'change' || entry.cause !== 'restart-machine') return [];
    const gone = entry.hosts?.after.find(
      ({ id, state }) => state !== 'running' && entry.hosts?.before.find((host) => host.id === id)?.state === 'running',
    );
    return gone ? [{ id: gone.id as string, at: entry.at }] : [];
  });
  const members = trace.end?.worlds[0]?.swarms[0]?.members ?? [];
  const aside = members.filter((m) => m.availability !== 'active' || m.state !== 'ready').map((m) => m.hostname);
  const holds = [...(trace.end?.statuses.values() ?? [])].flatMap(({ status }) => status.holds.map(({ what }) => what));
  return { restarted: restarted.map(({ id }) => id), times: restarted.map(({ at }) => at), aside, holds };
}

it('servers that all need a reboot at once reboot one at a time, the leader last', async () => {
  const { restarted, aside, holds } = await lived(ALL_ASK);
  expect([aside, holds]).toEqual([[], []]);
  expect(restarted.slice(0, 2)).toEqual(['w1', 'w2']);
  expect([...restarted].sort()).toEqual(HOSTS);
});

it('a server that requests another reboot right after rebooting is not rebooted again', async () => {
  const again = [60_000, { kind: 'needs-restart', roll: 0.7, of: 'one', again: true }] as const;
  expect((await lived(again)).restarted).toHaveLength(1);
});

it('a server that does not come back blocks further reboots until it is powered on', async () => {
  const never = [59_000, { kind: 'reboots', roll: 0.7, how: 'never', ms: 400_000 }] as const;
  const { restarted, times, aside, holds } = await lived(never, ALL_ASK);
  expect([[...restarted].sort(), aside, holds]).toEqual([HOSTS, [], []]);
  expect(restarted[0]).toBe('w1');
  expect(times[1]).toBeGreaterThan(459_000);
});

it.each(['infrastructure.restartMachine', 'records.swap', 'swarm.setNode'] as const)(
  'each server reboots once even if skep crashes at any %s',
  async (on) => {
    const deaths = [1, 2, 3, 4].flatMap((calls) =>
      (['before', 'after'] as const).map(
        (side, i) =>
          [60_000 + calls * 60_000 + i * 30_000, { kind: 'die', on, calls: 1, side, downMs: 9_000, roll: 0 }] as const,
      ),
    );
    const { restarted, aside } = await lived(ALL_ASK, ...deaths);
    expect([[...restarted].sort(), aside]).toEqual([HOSTS, []]);
  },
);
