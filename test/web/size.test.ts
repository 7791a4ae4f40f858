import { describe, expect, it } from 'vitest';
import type { IndexFile } from '../../src/model/status/fleet-status.ts';
import { put, putController } from '../cli/support/status-builder.ts';
import { createWebHarness } from './support/web-harness.ts';

/** Over a slow line a page that renews itself has to stay small. */
const MOST_BYTES = 100_000;

const ROWS = Array.from({ length: 1_000 }, (_, i): IndexFile['clusters'][number] => ({
  name: `customer-${String(i).padStart(4, '0')}`,
  phase: 'Updating',
  provider: 'aws',
  simulated: false,
  declared: 10,
  ready: 10,
  outdated: 7,
  because: `waits: customer-${i}-web-k5ta boots; not Ready since 2026-11-21 14:02:11 UTC; next check in a moment.`,
}));

describe('the web UI with a thousand progressing clusters', () => {
  it.each(['/', '/?all', '/?phase=Updating', '/?q=customer'])('%s stays small', async (path) => {
    const harness = await createWebHarness();
    await put(harness.dir, 'status/index.json', { apiVersion: 'skep/v1alpha1', kind: 'FleetIndex', clusters: ROWS });
    await putController(harness.dir);
    const page = await harness.text(path);
    expect(page).toContain('1000 clusters in progress');
    expect(Buffer.byteLength(page)).toBeLessThan(MOST_BYTES);
  });
});
