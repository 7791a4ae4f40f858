import { expect, it } from 'vitest';
import type { EventKind } from '../../src/simulation/scenario.ts';
import { checkScenario } from './search/run-schedule.ts';

const HOSTS = ['m1', 'm2', 'm3', 'w1', 'w2'];

/** Three managers and two workers, in a maintenance window that closes after two minutes. */
const documentWith = (version: string): string =>
  JSON.stringify({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'alpha', labels: {} },
    spec: {
      provider: 'hosts',
      managers: { count: 3 },
      workers: [{ name: 'web', count: 2 }],
      engine: { version },
      rollout: { settle: '5s' },
      maintenance: { timeZone: 'UTC', windows: [{ start: '0 12 * * *', duration: '2m' }] },
      hosts: {
        machines: HOSTS.map((name) => ({
          name,
          ssh: `${name}.example.com`,
          pool: name.startsWith('m') ? 'managers' : 'web',
        })),
      },
    },
  });

/** Declares another engine at `at`, lets these things happen, and returns how the cluster stands in the end. */
async function upgraded(at: number, deeds: readonly (readonly [at: number, deed: EventKind])[] = []) {
  const events = [[at, { kind: 'edit', text: documentWith('28.5.2') }] as const, ...deeds];
  const { broken, trace } = await checkScenario({
    seed: 1,
    files: { 'alpha.yaml': documentWith('26.1.5') },
    hosts: HOSTS.map((name) => ({ name, zone: 'a', engineVersion: '26.1.5' })),
    events: events.map(([when, deed]) => ({ at: when, what: { cluster: 0, ...deed } })),
    quietAt: 200_000,
  });
  expect(broken).toEqual([]);
  const world = trace.end?.worlds[0];
  return {
    done: world?.machines.filter(({ engineVersion }) => engineVersion === '28.5.2').map(({ id }) => id),
    aside: world?.swarms[0]?.members.filter((m) => m.availability !== 'active' || m.state !== 'ready'),
    holds: [...(trace.end?.statuses.values() ?? [])].flatMap(({ status }) => status.holds.map(({ what }) => what)),
    apartFromWindow: [...(trace.end?.statuses.values() ?? [])].map(({ status }) => status.apartFromWindow?.phase),
  };
}

const REST = { aside: [], holds: ['replace outdated nodes of managers'], apartFromWindow: ['Ready'] };

it('a host upgrade finishes when the maintenance window closes, and the other hosts wait for the next window', async () => {
  expect(await upgraded(90_000)).toEqual({ ...REST, done: ['m2', 'm3'] });
});

it('a host that is draining when the maintenance window closes is still upgraded', async () => {
  const job = { name: 'nightly', replicas: 6, job: true, jobMs: 30_000 } as const;
  expect(await upgraded(110_000, [[109_000, { kind: 'deploy', service: job }]])).toEqual({ ...REST, done: ['m2'] });
});

it('a host that reboots during its upgrade is finished after the maintenance window', async () => {
  const outage = { kind: 'outage', role: 'manager', roll: 0.5, ms: 20_000 } as const;
  expect(await upgraded(115_000, [[118_000, outage]])).toEqual({ ...REST, done: ['m2'] });
});

it('an engine that is newer than the declared one holds nothing, and is not drained', async () => {
  const { broken, trace } = await checkScenario({
    seed: 1,
    files: { 'alpha.yaml': documentWith('28.5.2') },
    hosts: HOSTS.map((name) => ({ name, zone: 'a', engineVersion: '28.5.3' })),
    events: [],
    quietAt: 200_000,
  });
  expect(broken).toEqual([]);
  expect(trace.end?.worlds[0]?.machines.map(({ engineVersion }) => engineVersion)).toEqual(HOSTS.map(() => '28.5.3'));
  expect([...(trace.end?.statuses.values() ?? [])].map(({ status }) => status.holds)).toEqual([[]]);
});
