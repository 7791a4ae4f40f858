import { describe, expect, it } from 'vitest';
import type { StatusFile } from '../../src/model/status/status.ts';
import { NOW } from '../cli/support/cli-context.ts';
import { aStatus, put } from '../cli/support/status-builder.ts';
import { createWebHarness } from './support/web-harness.ts';

const since = new Date(NOW).toISOString();
const HELD = {
  reason: 'DeletionHeld',
  what: 'delete shop',
  why: 'no operator confirmed',
  release: 'restore the cluster spec; or delete the cluster: skep confirm shop',
  ask: 'confirm',
  since,
} as const;
const held = (name = 'shop', why: string = HELD.why): StatusFile =>
  aStatus(name, { phase: 'Held', because: `held: delete ${name}`, holds: [{ ...HELD, why }] });

/** What the form of the page would send. */
async function formOf(page: string): Promise<Record<string, string>> {
  const fields = [...page.matchAll(/<input type="hidden" name="(\w+)" value="([^"]*)"/g)];
  return Object.fromEntries(fields.map(([, name = '', value = '']) => [name, value]));
}

describe('the fleet page', () => {
  it('shows problems first with their remediation, and groups healthy clusters', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus('blog'), held());
    const page = await harness.text('/');
    expect(page).toContain('<title>! 1 · skep</title>');
    expect(page.indexOf('no operator confirmed')).toBeLessThan(page.indexOf('blog'));
    expect(page).not.toContain('do/confirm');
    expect(await harness.text('/', { as: 'ada' })).toContain('href="clusters/shop/do/confirm"');
  });

  it('shows the fleet name in its header, title and icon, even without authentication', async () => {
    const harness = await createWebHarness({ fleet: { name: 'production' } });
    await harness.show(aStatus('blog'), held());
    expect(await harness.text('/')).toContain('<title>! 1 · production</title>');
    expect(await harness.text('/clusters/blog')).toContain('<title>blog Ready · production</title>');
    for (const page of [await harness.text('/nowhere'), await harness.text('/', { from: '10.0.0.7' })]) {
      expect(page).toContain('<b>production</b>');
      expect(page).toContain('href="web/icon.svg?production"');
    }
    const icon = await harness.text('/web/icon.svg?production');
    expect(icon).toContain('>P</text>');
    const other = await createWebHarness({ fleet: { name: 'playground' } });
    expect(await other.text('/web/icon.svg')).not.toBe(icon);
  });

  it('reports a lost quorum in words, before individual nodes', async () => {
    const harness = await createWebHarness();
    const lost = { ...HELD, reason: 'QuorumLost', what: 'every change of the swarm' } as const;
    await harness.show(aStatus('blog', { phase: 'Degraded' }), aStatus('shop', { phase: 'Held', holds: [lost] }));
    const page = await harness.text('/');
    expect(page.indexOf('Quorum lost')).toBeLessThan(page.indexOf('cluster-blog'));
    expect(page).not.toContain('Held');
    expect(await harness.text('/?phase=QuorumLost')).not.toContain('clusters/blog');
    expect(await harness.text('/clusters/shop')).toContain('Quorum lost');
  });

  it('reports first whether services are affected by a lost quorum', async () => {
    const harness = await createWebHarness();
    const lost = { ...HELD, reason: 'QuorumLost' } as const;
    const managers = { members: 3, reachable: 1, quorum: 2, margin: -1, leader: null };
    const show = (running: number) =>
      harness.show(
        aStatus('shop', { phase: 'Held', holds: [lost], managers, services: [{ name: 'api', running, declared: 3 }] }),
      );
    await show(3);
    expect(await harness.text('/')).toContain(
      'All services are running. Nothing can be changed until one manager is back.',
    );
    await show(2);
    expect(await harness.text('/')).toContain('api has 2 of 3 tasks running. Nothing');
    // Two servers are silent, and the third one says that nobody leads.
    const silent = { holds: [{ ...HELD, reason: 'SwarmUnreachable' as const }], managers: null };
    await harness.show(
      aStatus('shop', { phase: 'Held', ...silent, lastProblem: 'said m1', lastFailure: { problem: 'no-leader' } }),
    );
    expect(await harness.text('/')).toContain('Nothing can be changed until enough managers are back.');
    await harness.show(aStatus('shop', { phase: 'Held', ...silent, lastProblem: 'm1 does not answer' }));
    expect(await harness.text('/')).not.toContain('Nothing can be changed');
  });

  it('reports first which services are down, even when all nodes are as declared', async () => {
    const harness = await createWebHarness();
    const api = { name: 'api', running: 0, declared: 3 };
    await harness.show(
      aStatus('shop', { services: [api, { ...api, name: 'web', running: 3 }], servicesBelowStrength: [api] }),
    );
    const page = await harness.text('/');
    expect(page).toContain('api is down; all other services are running.');
    expect(page).not.toContain('Everything is as declared');
  });

  it('shows the cluster page when there is only one cluster, along with other problems', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus('blog'));
    await put(harness.dir, 'status/_source.json', {
      ...{ apiVersion: 'skep/v1alpha1', kind: 'SourceStatus', directory: '/x', heldDeletions: [] },
      complaints: ['other.yaml:3:1: not YAML'],
    });
    const page = await harness.text('/');
    expect(page).toContain('<h2>Nodes</h2>');
    expect(page).toContain('other.yaml:3:1: not YAML');
    expect(page).not.toContain('All clusters');
    await harness.show(aStatus('blog'), aStatus('wiki'));
    expect(await harness.text('/')).not.toContain('<h2>Nodes</h2>');
  });

  it('shows the last action, next action and last backup of a healthy cluster', async () => {
    const harness = await createWebHarness();
    const at = (ms: number) => new Date(NOW + ms).toISOString();
    const restore = { at: at(-86_400_000), of: 'rows', count: 50_002 } as const;
    const db = { service: 'db', state: 'Good', because: '', lastGoodAt: at(-3_600_000), bytes: 5_000_000 } as const;
    const change = { at: at(-60_000), commit: 'c0ffee', author: 'bob', subject: 'Room for the sale', lines: [] };
    const upcoming = [{ kind: 'WindowOpens', at: at(7_200_000) } as const, { kind: 'Backup', at: at(-1) } as const];
    await harness.show(aStatus('shop', { change, upcoming, backups: [{ ...db, restore }] }));
    const text = (await harness.text('/')).replaceAll(/<[^>]+>/g, '');
    expect(text).toContain('Applied “Room for the sale” by bob');
    expect(text).toContain('Maintenance window opens');
    // The time of the next backups has passed since the last reconciliation.
    expect(text).not.toMatch(/Upcoming.*Backups/);
    expect(text).toMatch(/Gooddb60 min ago *5 MB50,002 rows, 24 h ago/);
  });

  it('shows a requested pause on one line, with its expiry', async () => {
    const harness = await createWebHarness();
    const paused = { ...HELD, reason: 'Paused', what: 'change shop', ask: 'resume' } as const;
    await harness.show(
      aStatus('blog'),
      aStatus('shop', { phase: 'Paused', because: 'paused by ada', holds: [paused] }),
    );
    const page = await harness.text('/', { as: 'ada' });
    expect(page).toContain('1 cluster paused');
    expect(page).toContain('href="clusters/shop/do/resume"');
    expect(page).not.toContain('Next step:');
    const own = await harness.text('/clusters/shop');
    expect(own).toContain('To resume:');
    expect(own).not.toContain('Held:');
  });

  it('offers no retry without a leader, and marks the nodes whose state is stale', async () => {
    const harness = await createWebHarness();
    const lost = { ...HELD, reason: 'QuorumLost', ask: undefined } as const;
    const trouble = { managers: null, staleSince: since, lastProblem: 'the swarm has no leader' };
    await harness.show(aStatus('shop', { phase: 'Held', holds: [lost], ...trouble }));
    const page = await harness.text('/clusters/shop', { as: 'ada' });
    expect(page).toContain('The state of workers is unknown until a manager is leader');
    expect(page).toContain('do/pause');
    expect(page).not.toContain('do/retry');
  });

  it('shows how many nodes an autoscaled pool has, and why', async () => {
    const harness = await createWebHarness();
    const [managers, web] = aStatus().status.pools;
    if (!managers || !web) throw new Error('pools');
    await harness.show(aStatus('shop', { pools: [managers, { ...web, scaling: '2 of 2–5 nodes' }] }));
    expect(await harness.text('/clusters/shop')).toContain('2 of 2–5 nodes');
  });

  it('reports a validation error once', async () => {
    const harness = await createWebHarness();
    const complaint = 'shop.yaml:5:3: unknown key';
    const hold = { ...HELD, reason: 'SpecInvalid', why: `its file has errors (1), first at ${complaint}` } as const;
    await harness.show(aStatus('shop', { phase: 'Held', because: hold.why, holds: [hold], complaints: [complaint] }));
    expect((await harness.text('/clusters/shop')).split(complaint)).toHaveLength(2);
  });

  it('filters by name, phase and reason', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus('blog'), held());
    expect(await harness.text('/?q=HELD')).not.toContain('blog');
    expect(await harness.text('/?q=blo')).not.toContain('no operator confirmed');
  });

  it("shows all of a file's validation errors with its cluster, and does not repeat them for the fleet", async () => {
    const harness = await createWebHarness();
    const complaints = ['bad.yaml:1:1: apiVersion is missing', 'bad.yaml:1:1: spec is missing'];
    const hold = { ...HELD, reason: 'SpecInvalid', why: `its file has errors (2), first at ${complaints[0]}` } as const;
    await harness.show(
      aStatus('bad', { phase: 'Pending', complaints, holds: [hold] }),
      aStatus('blog', { phase: 'Paused' }),
    );
    const other = 'other.yaml:3:1: not YAML';
    await put(harness.dir, 'status/_source.json', {
      ...{ apiVersion: 'skep/v1alpha1', kind: 'SourceStatus', directory: '/x', heldDeletions: [] },
      complaints: [...complaints, other],
    });
    const page = await harness.text('/?all');
    expect(page).toContain(other);
    expect(page).not.toContain('spec is missing');
    expect(page).toContain('<title>! 2 · skep</title>');
    expect(page.indexOf('cluster-bad')).toBeLessThan(page.indexOf('cluster-blog'));
  });

  it('finds a deleted cluster through the filter', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus('blog'), aStatus('prod', { phase: 'Deleted' }));
    expect(await harness.text('/')).not.toContain('prod');
    expect(await harness.text('/?q=pro')).toContain('href="clusters/prod"');
  });

  it('does not report absent infrastructure for a deleted cluster', async () => {
    const harness = await createWebHarness();
    const infrastructure = { state: 'absent' as const, differences: [] };
    await harness.show(
      aStatus('old', { phase: 'Deleted', infrastructure }),
      aStatus('shop', { phase: 'Degraded', infrastructure }),
    );
    expect(await harness.text('/clusters/old')).not.toContain('nfrastructure: absent');
    expect(await harness.text('/clusters/shop')).toContain('nfrastructure: absent');
  });

  it('shows the progress of a healthy rollout, with the current step in its details', async () => {
    const harness = await createWebHarness();
    const pools = [{ name: 'web', role: 'worker', declared: 11, machines: 11, ready: 11, outdated: 4 } as const];
    await harness.show(aStatus('shop', { phase: 'Updating', because: 'the swarm forgets w7', pools }));
    const [shown, details] = (await harness.text('/clusters/shop')).split('In progress');
    expect(shown).toContain('7 of 11');
    expect(shown).not.toContain('forgets w7');
    expect(details).toContain('forgets w7');
  });

  it('collapses progressing clusters when there are many', async () => {
    const harness = await createWebHarness();
    const names = Array.from({ length: 61 }, (_, i) => `c${i}`);
    await harness.show(...names.map((name) => aStatus(name, { phase: 'Updating' })));
    const page = await harness.text('/');
    expect(page).toContain('61 clusters in progress');
    expect(page).not.toContain('clusters/c1');
    expect(await harness.text('/?phase=Updating')).toContain('clusters/c60');
  });

  it('links each count to the clusters that it counts', async () => {
    const harness = await createWebHarness();
    const waits = 'waits: web-1 joins; not Ready since 05:16';
    await harness.show(aStatus('blog'), aStatus('wiki'), aStatus('shop', { phase: 'Updating', because: waits }));
    const [, link = ''] = /href="([^"]*)"[^>]*>[^/]*\/span> <b>2<\/b> Ready/.exec(await harness.text('/')) ?? [];
    const page = await harness.text(`/${link}`);
    for (const name of ['blog', 'wiki']) expect(page).toContain(`href="clusters/${name}"`);
    expect(page).not.toContain('clusters/shop');
    expect(page).toContain('aria-current="true"');
    expect(await harness.text('/?phase=Held')).toContain('No cluster has the status Held.');
  });

  it("shows who made a request regardless of later steps, and shows times in the reader's time zone", async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus('shop', { because: 'waits until 2026-11-21 14:02:11 UTC' }));
    const event = (id: number, code: string, text: string) =>
      ({ id, at: NOW, level: 'info', code, cluster: 'shop', text }) as const;
    harness.events.push(event(1, 'SKP306', 'pause by ada'));
    for (let id = 2; id < 99; id++) harness.events.push(event(id, 'SKP302', 'step done: label a node'));
    const page = await harness.text('/clusters/shop');
    expect(page).toContain('pause by ada');
    expect(page).toContain('until <time datetime="2026-11-21T14:02:11.000Z">');
  });

  it('links back from a mistyped URL', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus());
    expect(await harness.text('/fleet')).toContain('<a href="./">All clusters</a>');
    const leads = async (path: string) =>
      new URL((await harness.ask(path)).headers.get('location') ?? '', `http://x/skep${path}`).pathname;
    expect(await leads('/clusters/demo/')).toBe('/skep/clusters/demo');
    expect(await leads('/clusters')).toBe('/skep/');
    expect(await (await harness.ask('/api/nothing')).json()).toEqual({
      error: expect.stringContaining('/api/nothing'),
    });
  });

  it('reports when no controller is running', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus());
    await harness.clock.step(20_000);
    expect(await harness.text('/')).toContain('no controller is running');
    expect(await harness.text('/clusters/demo')).toContain('No controller is running');
  });

  it('shows the cost of a cluster, if known', async () => {
    const harness = await createWebHarness();
    const cost = { perMonth: 38.67, currency: 'EUR' };
    await harness.show(aStatus('blog', { provider: 'cloud', cost }), aStatus('shop', { provider: 'cloud' }));
    expect(await harness.text('/clusters/blog')).toContain(', cloud, 38.67 EUR a month');
    expect(await harness.text('/clusters/shop')).not.toContain('a month');
  });

  it('shows a cluster even when its history cannot be read', async () => {
    const harness = await createWebHarness({ events: () => Promise.reject(new Error('SQLITE_BUSY')) });
    await harness.show(aStatus());
    expect(await harness.text('/clusters/demo')).toContain('3 of 3 nodes ready');
    expect((await harness.ask('/api/events')).status).toBe(503);
  });

  it('is not resent while nothing changes', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus());
    const headers = { 'if-none-match': (await harness.ask('/')).headers.get('etag') ?? '' };
    expect((await harness.ask('/', { headers })).status).toBe(304);
    await harness.show(aStatus('other'));
    expect((await harness.ask('/', { headers })).status).toBe(200);
  });
});

describe('an action in the web UI', () => {
  const AS_ADA = { as: 'ada' } as const;
  const PATH = '/clusters/shop/do/confirm';

  it('queues the same intent as the equivalent command', async () => {
    const harness = await createWebHarness();
    await harness.show(held());
    const form = await formOf(await harness.text(PATH, AS_ADA));
    const answer = await harness.ask(PATH, { ...AS_ADA, form: { ...form, typed: 'shop' } });
    expect(answer.status).toBe(303);
    expect(harness.left).toMatchObject([{ cluster: 'shop', intent: { kind: 'confirm', by: 'ada', id: form.id } }]);
    const next = new URL(answer.headers.get('location') ?? '', `http://x${PATH}`);
    expect(next.pathname).toBe('/clusters/shop');
    expect(await harness.text(`${next.pathname}${next.search}`)).toContain('Request sent');
  });

  it('is refused, showing the new text, when the hold has changed in the meantime', async () => {
    const harness = await createWebHarness();
    await harness.show(held());
    const form = await formOf(await harness.text(PATH, AS_ADA));
    await harness.show(held('shop', 'its file is there again'));
    const answer = await harness.ask(PATH, { ...AS_ADA, form: { ...form, typed: 'shop' } });
    expect(answer.status).toBe(409);
    expect(await answer.text()).toContain('Its file is there again');
    expect(harness.left).toEqual([]);
  });

  it('preserves the typed reason when it is refused', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus('shop'));
    const path = '/clusters/shop/do/pause';
    const form = { ...(await formOf(await harness.text(path, AS_ADA))), seen: 'what is over', reason: 'new disks' };
    const answer = await harness.ask(path, { ...AS_ADA, form });
    expect(answer.status).toBe(409);
    expect(await answer.text()).toContain('value="new disks"');
  });

  it('deletes a cluster only when its name is typed', async () => {
    const harness = await createWebHarness();
    await harness.show(held());
    const form = await formOf(await harness.text(PATH, AS_ADA));
    expect((await harness.ask(PATH, { ...AS_ADA, form: { ...form, typed: 'shops' } })).status).toBe(400);
    expect(harness.left).toEqual([]);
  });

  it('warns when it takes over a cluster from another controller', async () => {
    const harness = await createWebHarness();
    const taken = {
      reason: 'NewerWriter',
      what: 'every change',
      why: 'another skep controller manages it',
      ask: 'resume',
    } as const;
    await harness.show(aStatus('shop', { phase: 'Held', holds: [{ ...taken, release: 'skep resume shop', since }] }));
    const page = await harness.text('/clusters/shop/do/resume', AS_ADA);
    expect(page).toContain('This controller manages shop from now on');
    expect(page).not.toContain('heals nodes');
  });

  it('requires a token with the act permission', async () => {
    const harness = await createWebHarness();
    await harness.show(held());
    const BOB = { as: 'proxy', headers: { 'x-forwarded-user': 'bob' } } as const;
    const form = { ...(await formOf(await harness.text(PATH, BOB))), typed: 'shop' };
    expect((await harness.ask(PATH, { form })).status).toBe(403);
    expect((await harness.ask(PATH, { form, as: 'eye' })).status).toBe(403);
    expect((await harness.ask(PATH, { form, as: 'proxy' })).status).toBe(403);
    expect((await harness.ask(PATH, { form, ...BOB })).status).toBe(303);
    expect(harness.left).toMatchObject([{ intent: { by: 'bob' } }]);
  });

  it('works behind any proxy, however it rewrites the Host header', async () => {
    const harness = await createWebHarness();
    await harness.show(held());
    const form = { ...(await formOf(await harness.text(PATH, AS_ADA))), typed: 'shop' };
    const headers = { host: '127.0.0.1:7537', origin: 'http://ops.example:8080' };
    expect((await harness.ask(PATH, { ...AS_ADA, form, headers })).status).toBe(303);
  });

  it('is refused when the form comes from another site or another user', async () => {
    const harness = await createWebHarness();
    await harness.show(held());
    const { key: _, ...known } = await formOf(await harness.text(PATH, AS_ADA));
    const theirs = await formOf(await harness.text(PATH, { as: 'proxy', headers: { 'x-forwarded-user': 'eve' } }));
    for (const form of [known, { ...known, key: '' }, { ...known, key: theirs.key ?? '' }]) {
      const answer = await harness.ask(PATH, { ...AS_ADA, form: { ...form, typed: 'shop' } });
      expect([answer.status, await answer.text()]).toEqual([403, expect.stringContaining('nothing was done')]);
    }
    expect(harness.left).toEqual([]);
  });

  it('shows the equivalent command when its intent cannot be written', async () => {
    const harness = await createWebHarness({ queueIntent: () => Promise.reject(new Error('ENOSPC: no space left')) });
    await harness.show(held());
    const form = { ...(await formOf(await harness.text(PATH, AS_ADA))), typed: 'shop' };
    const answer = await harness.ask(PATH, { ...AS_ADA, form });
    expect(answer.status).toBe(503);
    expect(await answer.text()).toMatch(/ENOSPC.*skep confirm shop/s);
  });
});

/** A status in which every text is `text`, apart from those that a program reads. */
function sayingEverywhere(file: StatusFile, text: string): StatusFile {
  const FIXED = [
    'apiVersion',
    'kind',
    'name',
    'pool',
    'phase',
    'role',
    'state',
    'type',
    'status',
    'reason',
    'provider',
  ];
  const walk = (value: unknown, key: string): unknown => {
    if (typeof value === 'string') return FIXED.includes(key) || /^\d{4}-/.test(value) ? value : text;
    if (Array.isArray(value)) return value.map((each) => walk(each, key));
    if (value === null || typeof value !== 'object') return value;
    return Object.fromEntries(
      Object.entries(value).map(([name, part]) => [name, name === 'ask' ? part : walk(part, name)]),
    );
  };
  return walk(file, '') as StatusFile;
}

it('user-supplied text is escaped on every page', async () => {
  const harness = await createWebHarness();
  const hostile = `"'><script>alert(1)</script><img src=x onerror=alert(1)>\u202e\u0007`;
  const full = aStatus('shop', {
    phase: 'Updating',
    holds: [{ ...HELD, change: 'x' }],
    warnings: ['x'],
    complaints: ['x'],
    notices: [{ kind: 'DiskLow', what: 'x', cure: 'x' }],
    endpoints: ['x'],
    drift: [{ what: 'x', difference: 'x', answer: 'x', count: 1, since }],
    strangers: [{ what: 'x', why: 'x' }],
    servicesBelowStrength: [{ name: 'x', declared: 2, running: 1 }],
    pendingTasks: [{ service: 'x', detail: 'x' }],
    lastProblem: 'x',
    plan: { digest: 'x', nextBatch: [], road: [{ kind: 'x', what: 'x', why: 'x', blinks: ['x'] }] },
  });
  await harness.show(sayingEverywhere(full, hostile));
  harness.events.push({ id: 1, at: NOW, level: 'warn', code: 'SKP203', cluster: 'shop', text: hostile });
  for (const path of ['/', '/clusters/shop', '/clusters/shop/do/confirm', `/?q=${encodeURIComponent(hostile)}`]) {
    const page = await harness.text(path, { as: 'ada' });
    expect(page).toContain('&lt;script&gt;alert(1)');
    for (const raw of ['<script>', '<img src=x', '\u202e', '\u0007']) expect(page).not.toContain(raw);
  }
});
