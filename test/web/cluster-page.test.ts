import { describe, expect, it } from 'vitest';
import { isoTime } from '../../src/model/iso-time.ts';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { shownResultOf, withShortImages } from '../../src/web/cluster/deployments.tsx';
import { taskIntervalsOf } from '../../src/web/cluster/task-intervals.ts';
import { NOW } from '../cli/support/cli-context.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { failing } from '../operations/services/support/stack-cluster.ts';
import { createServiceHarness, textOf } from './support/service-harness.ts';
import { createWebHarness } from './support/web-harness.ts';

async function pageOf(fields: Partial<ClusterStatus>, query = ''): Promise<string> {
  const harness = await createWebHarness();
  await harness.show(aStatus('shop', fields));
  return harness.text(`/clusters/shop${query}`);
}

describe("a cluster's page", () => {
  it('starts with each broken service, its cause, the next step and a link, and does not repeat them for the stack', async () => {
    const harness = await createServiceHarness({ web: { image: 'web:1' }, api: failing('out-of-memory') });
    const [top = ''] = (await harness.html('/')).split('class="summary"');
    expect(top).toContain('href="clusters/demo/services/shop_api"');
    expect(textOf(top)).toMatch(/1 problem ✗ Down shop_api Out of memory.*Next step: raise deploy\.resources\.limits/);
  });

  it('has a button that rolls a failed stack back', async () => {
    const harness = await createServiceHarness({ web: { image: 'web:1' } });
    await harness.cluster.deploy({ web: { image: 'web:fails' } });
    await harness.publish();
    const [, link] =
      /class="button main" href="([^"]+)">Roll back shop/.exec(await harness.html('/', { as: 'ada' })) ?? [];
    const page = await harness.html(`/${link}`, { as: 'ada' });
    expect(textOf(page)).toContain('The stack stays there until its files change');
    const fields = [...page.matchAll(/type="hidden" name="(\w+)" value="([^"]*)"/g)];
    const form = Object.fromEntries(fields.map(([, name, value]) => [name, value]));
    await harness.ask(`/${link}`, { as: 'ada', form, headers: { origin: 'http://localhost:7537' } });
    harness.cluster.sim.intents.push(...harness.left.map(({ intent }) => intent));
    await harness.cluster.reconcileFor(40_000);
    expect((await harness.cluster.service('shop_web')).image).toBe('web:1');
    expect(harness.cluster.status().stacks?.[0]?.rollback).toMatchObject({ isComplete: true });
  });

  it('rolls back across a migration only once its risk is accepted', async () => {
    const migrate = (tag: string) => ({ image: `migrate:${tag}`, deploy: { mode: 'replicated-job' } });
    const harness = await createServiceHarness({ web: { image: 'web:1' }, migrate: migrate('1') });
    await harness.cluster.deploy({ web: { image: 'web:2' }, migrate: migrate('2') });
    await harness.publish();
    const front = await harness.html('/', { as: 'ada' });
    expect(textOf(front)).toMatch(/Completed shop_migrate/);
    const [, link] = /href="([^"]+)">Roll back/.exec(front) ?? [];
    const page = await harness.html(`/${link}`, { as: 'ada' });
    expect(textOf(page)).toMatch(/Risk: job shop_migrate has run.*update shop_web: image web:2 → web:1/);
    const fields = [...page.matchAll(/type="hidden" name="(\w+)" value="([^"]*)"/g)];
    const form = Object.fromEntries(fields.map(([, name, value]) => [name, value]));
    const headers = { origin: 'http://localhost:7537' };
    await harness.ask(`/${link}`, { as: 'ada', form, headers });
    expect(harness.left).toEqual([]);
    await harness.ask(`/${link}`, { as: 'ada', form: { ...form, accepted: 'on' }, headers });
    expect(harness.left).toMatchObject([{ intent: { kind: 'rollback' } }]);
  });

  it('refuses a rollback across a major version in the API too, instead of accepting and ignoring it', async () => {
    const harness = await createWebHarness();
    const at = isoTime(NOW);
    const steps = [{ service: 'shop_db', action: 'update', refusal: 'PostgreSQL 18 wrote the data' } as const];
    const stack = {
      name: 'shop',
      state: 'Healthy',
      because: '',
      running: 1,
      declared: 1,
      hash: 'h',
      since: at,
    } as const;
    const rollbackTargets = [{ id: 'old', at, commit: null, steps, jobs: [], backups: [] }];
    await harness.show(
      aStatus('prod', { stacks: [{ ...stack, commit: null, lastHealthy: { at, commit: null }, rollbackTargets }] }),
    );
    const json = { kind: 'rollback', change: 'shop.h' };
    const response = await harness.ask('/api/clusters/prod/intents', { as: 'ada', json });
    expect([response.status, await response.text(), harness.left]).toEqual([
      409,
      expect.stringContaining('PostgreSQL 18'),
      [],
    ]);
  });

  it('collapses advice to one line per kind, but lists an urgent notice as a problem', async () => {
    const notice = (kind: 'NotBackedUp' | 'DataNodeLost', what: string) => ({ kind, what, cure: 'act' });
    const notices = [notice('NotBackedUp', 'db1'), notice('NotBackedUp', 'db2'), notice('DataNodeLost', 'w1')];
    const [top = '', advice = ''] = (await pageOf({ notices })).split('<details class="advice" id="advice">');
    expect(textOf(top)).toContain('1 problem ✗ Error Data node lost w1 Next step: act');
    expect(top).not.toContain('db1');
    expect(textOf(advice)).toMatch(/1 recommendation .*Volumes without backups \(2\) db1 Next step: act db2/);
  });

  it.each(['PortFiltered', 'PortNotListening'] as const)(
    'lists %s as advice, since it may be intended',
    async (kind) => {
      const notices = [{ kind, what: 'port 5432 is closed', cure: 'act' }];
      const [top = '', advice = ''] = (await pageOf({ notices })).split('<details class="advice" id="advice">');
      expect(top).not.toContain('5432 is closed');
      expect(advice).toContain('5432 is closed');
    },
  );

  it('lists each network outage once as an error, even the one in the summary', async () => {
    const outage = { service: null, answer: 'act', since: isoTime(NOW) };
    const unreached = [
      { ...outage, kind: 'TrafficUnencrypted' as const, nodes: ['w1'], what: 'cleartext' },
      { ...outage, kind: 'IpvsUnavailable' as const, nodes: ['w2'], what: 'no IPVS' },
    ];
    expect(textOf(await pageOf({ unreached, because: 'cleartext' }))).toMatch(
      /2 problems ✗ Security fault Network on w1 cleartext Next step: act ✗ Outage Network on w2 no IPVS Next step: act/i,
    );
  });

  it('lists the worst 20 of many services, and all of them on request or by filter', async () => {
    const services = Array.from({ length: 60 }, (_, i) => ({
      name: `s${i + 10}`,
      running: i === 59 ? 0 : 1,
      declared: 1,
    }));
    const fields = { services, servicesBelowStrength: services.slice(59) };
    const listed = async (query: string) =>
      [...(await pageOf(fields, query)).matchAll(/id="service-(\w+)"/g)].map(([, name]) => name);
    expect(await listed('')).toEqual(['s69', ...services.slice(0, 19).map(({ name }) => name)]);
    expect(await listed('?services=all')).toHaveLength(60);
    expect(await listed('?q=s55')).toEqual(['s55']);
  });

  it('omits the registry of an image, and the commit column of stacks that are not in git', async () => {
    const harness = await createServiceHarness({
      web: { image: 'r.example:5000/acme/web:1' },
      api: { image: 'acme/api:1' },
    });
    const html = await harness.html('/');
    expect(html).toContain('title="r.example:5000/acme/web:1">acme/web:1<');
    expect(html).toContain('>acme/api:1<');
    expect(textOf(html)).toContain('Status Stack Tasks Services Since');
  });

  it('shows deployments with their commit, author, result and duration', async () => {
    const commit = { commit: 'c0ffee0123456789', author: 'Ada', subject: 'Raise the limit' };
    const times = { startedAt: isoTime(NOW - 600_000), endedAt: isoTime(NOW - 525_000) };
    const deployment = { stack: 'shop', hash: 'h', result: 'RolledBack', summary: '', message: 'it crashed' } as const;
    expect(textOf(await pageOf({ deployments: [{ ...deployment, ...commit, ...times }] }))).toContain(
      'Raise the limit Rolled back after 1m 15s · 10 min ago c0ffee01 Ada · shop It crashed',
    );
    const release = { isDirty: true, releasedBy: 'ci' } as const;
    expect(textOf(await pageOf({ deployments: [{ ...deployment, ...commit, ...times, ...release }] }))).toContain(
      'c0ffee01+dirty Ada · shop · released by ci',
    );
  });

  it.each([
    ['image r.example:5000/acme/web:1 → r.example:5000/acme/web:2, labels', 'image web:1 → 2, labels'],
    ['image a/web:1 → b/web:1', 'image a/web:1 → b/web:1'],
  ])('shortens a changed image only if just its tag changed: %s', (summary, shown) => {
    expect(withShortImages(summary)).toBe(shown);
  });

  it('shows on which nodes a port answers, unless the results are stale', async () => {
    const ports = [
      { port: 80, service: 'web', answering: ['m1'], failing: [{ node: 'w1', kind: 'PortFiltered' as const }] },
    ];
    const fields = { ports, endpoints: ['80 (web) on 10.0.0.1; not answering on 10.0.0.2'] };
    expect(textOf(await pageOf(fields))).toContain('✗ w1: port filtered ✓ answering on m1');
    expect(textOf(await pageOf({ ...fields, staleSince: isoTime(NOW) }))).not.toContain('answering on m1');
  });
});

describe('the task charts', () => {
  const now = Date.UTC(2026, 0, 2, 12, 0, 30);
  const sample = (minutesAgo: number, running: number | null, more = {}) => ({
    at: isoTime(now - 30_000 - minutesAgo * 60_000),
    running,
    desired: 4,
    ...more,
  });

  it('carry counts forward, show the worst of each interval, and leave unobserved time blank', () => {
    const samples = [sample(6, 4, { missing: 3, restarts: 2 }), sample(4, null), sample(2, 3)];
    const { intervals } = taskIntervalsOf(samples, now, now - 60_000);
    expect(intervals.slice(-8).map(({ desired, missing }) => desired && desired - missing)).toEqual([
      null,
      1,
      4,
      4,
      null,
      3,
      3,
      null,
    ]);
    expect(intervals.at(-7)?.restarts).toBe(2);
  });

  it('show the tasks that kept running when failing services were removed in the same interval', () => {
    const { intervals } = taskIntervalsOf([sample(0, 4, { missing: 6, lowest: 3 })], now);
    expect(intervals.at(-1)).toMatchObject({ desired: 9, missing: 6 });
  });

  it('cover at most a day', () => {
    const { label, intervals } = taskIntervalsOf([sample(5_000, 4, { restarts: 9 })], now);
    expect(label).toBe('24 h');
    expect(intervals.every(({ desired, restarts }) => desired === 4 && restarts === 0)).toBe(true);
  });
});

it('a replaced release whose service failed is not called rolled back, because other services may have stayed', () => {
  const release = { stack: 'shop', hash: 'h', startedAt: '', summary: '', result: 'RolledBack' } as const;
  expect(shownResultOf({ ...release, services: [{ name: 'shop_web', failure: 'Crashed' }] }).label).toBe('Failed');
  expect(shownResultOf(release).label).toBe('Rolled back');
});
