import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createHistory } from '../../src/controller/store/history.ts';
import { readEvents } from '../../src/controller/store/read-history.ts';
import { NOW } from '../cli/support/cli-context.ts';
import { createFakeClock } from '../support/fake-clock.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { createWebHarness } from './support/web-harness.ts';

/** The page over a history as a controller writes it. */
async function aPast() {
  const dir = mkdtempSync(join(tmpdir(), 'skep-history-'));
  onTestFinished(() => removeFolder(dir));
  const path = join(dir, 'history.sqlite');
  const history = createHistory(path, createFakeClock(NOW), { emit: () => {} });
  onTestFinished(() => history.close());
  const harness = await createWebHarness({
    events: async ({ cluster, ...query }) => readEvents(path, { ...query, ...(cluster !== null && { cluster }) }),
  });
  return { history, harness };
}

describe('the fleet history', () => {
  it('shows who requested what and what changed, even for a deleted cluster, and collapses steps', async () => {
    const { history, harness } = await aPast();
    history.emit('SKP306', { cluster: 'gone', what: 'confirm by ada' });
    history.emit('SKP205', { cluster: 'shop', what: 'generation 2 (commit 1a2b3c4d): workers.web.count: 1 → 2' });
    for (let i = 0; i < 600; i++) history.emit('SKP302', { cluster: 'shop', what: `label node ${i}` });
    const page = await harness.text('/history');
    expect(page).toContain('confirm by ada');
    expect(page).toContain('(commit 1a2b3c4d): workers.web.count: 1 → 2');
    expect(page).not.toContain('label node');
    expect(await harness.text('/history?all')).toContain('label node 599');
    const one = await harness.text('/history?cluster=gone');
    expect(one).toContain('confirm by ada');
    expect(one).not.toContain('1a2b3c4d');
    expect(await harness.text('/clusters/gone')).toContain('href="history?cluster=gone"');
  });

  it('paginates back to the oldest entry', async () => {
    const { history, harness } = await aPast();
    for (let i = 1; i <= 250; i++) history.emit('SKP306', { cluster: 'shop', what: `pause by p${i}.` });
    const seen: string[] = [];
    for (let path: string | undefined = 'history'; path;) {
      const page = await harness.text(`/${path}`);
      seen.push(...[...page.matchAll(/pause by (p\d+)\./g)].map(([, who = '']) => who));
      path = /<a class="button" href="([^"]+)">Older/.exec(page)?.[1]?.replaceAll('&amp;', '&');
    }
    expect(seen).toEqual(Array.from({ length: 250 }, (_, i) => `p${250 - i}`));
  });

  it('escapes text, and reports when it cannot be read', async () => {
    const { history, harness } = await aPast();
    history.emit('SKP306', { cluster: 'shop', what: 'pause by <b>ada</b>' });
    expect(await harness.text('/history')).toContain('&lt;b&gt;ada&lt;/b&gt;');
    expect(await harness.text('/history?cluster=%3Cb%3E&before=-1')).toContain('<h1>History</h1>');
    const broken = await createWebHarness({ events: () => Promise.reject(new Error('locked')) });
    expect(await broken.text('/history')).toContain('cannot be read');
  });
});
