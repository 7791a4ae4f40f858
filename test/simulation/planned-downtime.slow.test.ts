import { describe, expect, it } from 'vitest';
import { notificationsOf } from '../../src/simulation/notifications.ts';
import type { EventKind } from '../../src/simulation/scenario.ts';
import { checkScenario } from './search/run-schedule.ts';

const HOSTS = ['m1', 'w1', 'w2'];
const spec = JSON.stringify({
  apiVersion: 'skep/v1alpha1',
  kind: 'ClusterSpec',
  metadata: { name: 'alpha' },
  spec: {
    provider: 'hosts',
    managers: { count: 1 },
    workers: [{ name: 'web', count: 2 }],
    care: { reboot: 'WhenNeeded' },
    health: { startupTimeout: '6m' },
    hosts: {
      machines: HOSTS.map((name) => ({ name, ssh: `${name}.example.com`, pool: name === 'm1' ? 'managers' : 'web' })),
    },
  },
});

/** Selects w1. */
const roll = 0.5;
const DB = { name: 'db', replicas: 1, constraints: ['node.hostname==w1'], labels: { 'skep.drain': 'force' } };

/** Reboots the server of a pinned database. Returns how long the status showed planned downtime, and what was notified. */
async function reboot(how: 'slowly' | 'never', ms: number, ...others: readonly (readonly [number, EventKind])[]) {
  const events = [
    [60_000, { kind: 'deploy', service: DB }],
    [89_000, { kind: 'reboots', roll, how, ms }],
    [90_000, { kind: 'needs-restart', roll, of: 'one', again: false }],
    ...others,
  ] as const;
  const { trace, broken } = await checkScenario({
    seed: 1,
    files: { 'alpha.yaml': spec },
    hosts: HOSTS.map((name) => ({ name, zone: 'a', engineVersion: '28.5.2' })),
    events: events.map(([at, what]) => ({ at, what: { cluster: 0, ...what } })),
    quietAt: 300_000,
  });
  expect(broken).toEqual([]);
  const statuses = trace.entries.flatMap((entry) =>
    entry.kind === 'status' && entry.path.endsWith('alpha.json') ? entry : [],
  );
  const planned = statuses.filter(({ text }) => text.includes('"downtime": "planned"')).map(({ at }) => at);
  const notified = notificationsOf(trace).flatMap(({ message }) =>
    message.clusters.flatMap(({ troubles }) => troubles),
  );
  return {
    plannedMs: (planned.at(-1) ?? 0) - (planned[0] ?? 0),
    down: notified.flatMap(({ reason, subject }) => (reason === 'ServiceDown' ? subject?.name : [])),
    notified,
  };
}

describe('a service that is pinned to a server that skep reboots', () => {
  it('is not notified, although it is down for longer than the alert delay', async () => {
    const { plannedMs, notified } = await reboot('slowly', 270_000);
    expect(plannedMs).toBeGreaterThan(200_000);
    expect(notified).toEqual([]);
  });

  it('does not hide an outage of another service', async () => {
    const service = { name: 'typo', replicas: 1, constraints: ['node.labels.teir==web'] };
    expect((await reboot('slowly', 270_000, [130_000, { kind: 'deploy', service }])).down).toEqual(['typo']);
  });

  it('is notified if the server does not come back', async () => {
    expect((await reboot('never', 900_000)).down).toEqual(['db']);
  });
});
