import { describe, expect, it } from 'vitest';
import { DOCUMENT_MISSING } from '../../src/model/status/pending-deletion.ts';
import type { StatusFile } from '../../src/model/status/status.ts';
import { NOW } from '../cli/support/cli-context.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { createWebHarness } from './support/web-harness.ts';

const AS_ADA = { as: 'ada' } as const;
const since = new Date(NOW).toISOString();
const WHY =
  'this cluster will be deleted at 10:00 unless its spec file is restored; to keep it without one: skep pause shop';
const coming = (): StatusFile =>
  aStatus('shop', {
    ...{ phase: 'Deleting', specHash: null, because: `${WHY}; not Ready since 09:59`, deletesAt: since },
    conditions: [{ type: 'Ready', status: 'False', reason: DOCUMENT_MISSING, message: WHY, lastTransitionTime: since }],
  });
const paused = (by: string, beginsDeletion?: true): StatusFile =>
  aStatus('shop', {
    ...{ phase: 'Paused', because: 'held' },
    holds: [
      {
        ...{ reason: 'Paused', what: 'every change', why: `paused by ${by}`, release: 'skep resume shop', since },
        ...{ ask: 'resume', ...(beginsDeletion && { beginsDeletion }) },
      },
    ],
  });
const formOf = (page: string): Record<string, string> =>
  Object.fromEntries(
    [...page.matchAll(/<input type="hidden" name="(\w+)" value="([^"]*)"/g)].map(([, name = '', value = '']) => [
      name,
      value,
    ]),
  );

describe('a cluster that is about to be deleted', () => {
  it('is listed first, in red, with pause as the primary button, and marks the tab', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus('blog', { phase: 'Degraded' }), coming());
    const fleet = await harness.text('/', AS_ADA);
    expect(fleet).toContain('<title>✗ 2 · skep</title>');
    expect(fleet.indexOf('cluster-shop')).toBeLessThan(fleet.indexOf('cluster-blog'));
    const page = await harness.text('/clusters/shop', AS_ADA);
    expect(page).toContain('<title>✗ shop will be deleted · skep</title>');
    for (const text of [fleet, page]) {
      expect(text).toMatch(/class="phase bad".*Will be deleted/s);
      expect(text).toContain('<a class="button main" href="clusters/shop/do/pause">');
      expect(text).toContain(`<time class="until" datetime="${since}">`);
    }
    expect(await harness.text('/clusters/shop')).not.toContain('do/pause');
  });

  it('is deleted early only when its name is typed', async () => {
    const harness = await createWebHarness();
    await harness.show(coming());
    const PATH = '/clusters/shop/do/confirm';
    const form = formOf(await harness.text(PATH, AS_ADA));
    expect((await harness.ask(PATH, { ...AS_ADA, form })).status).toBe(400);
    expect((await harness.ask(PATH, { ...AS_ADA, form: { ...form, typed: 'shop' } })).status).toBe(303);
  });

  it('can be paused from a form that was opened before its spec was removed', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus('shop'));
    const form = formOf(await harness.text('/clusters/shop/do/pause', AS_ADA));
    await harness.show(coming());
    expect((await harness.ask('/clusters/shop/do/pause', { ...AS_ADA, form })).status).toBe(303);
    expect(harness.left).toMatchObject([{ intent: { kind: 'pause' } }]);
  });

  it('is deleted after a resume, and the form warns of that in red', async () => {
    const harness = await createWebHarness();
    await harness.show(paused('ada', true));
    expect(await harness.text('/clusters/shop', AS_ADA)).toContain(
      '<a class="button rare" href="clusters/shop/do/resume"',
    );
    const page = await harness.text('/clusters/shop/do/resume', AS_ADA);
    expect(page).toContain('This starts the deletion of shop');
    expect(page).toContain('<button type="submit" class="final">');
    await harness.show(paused('ada'));
    expect(await harness.text('/clusters/shop/do/resume', AS_ADA)).not.toContain('deletion');
  });
});

describe('a pause', () => {
  it('is not overwritten by an older form, which shows the pause instead', async () => {
    const harness = await createWebHarness();
    const PATH = '/clusters/shop/do/pause';
    await harness.show(aStatus('shop'));
    const form = formOf(await harness.text(PATH, AS_ADA));
    await harness.show(paused('bob: disks'));
    const answer = await harness.ask(PATH, { ...AS_ADA, form: { ...form, for: '1h' } });
    expect([answer.status, await answer.text()]).toEqual([
      409,
      expect.stringContaining('The cluster is paused by bob: disks.'),
    ]);
    expect(harness.left).toEqual([]);
  });

  it('is refused when its expiry is in the past', async () => {
    const harness = await createWebHarness();
    await harness.show(paused('ada'));
    const until = new Date(NOW - 1).toISOString();
    const answer = await harness.ask('/api/clusters/shop/intents', { ...AS_ADA, json: { kind: 'pause', until } });
    expect([answer.status, await answer.json()]).toEqual([409, { error: `until: ${until} is in the past` }]);
    expect(harness.left).toEqual([]);
  });
});
