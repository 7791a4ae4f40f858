import { describe, expect, it } from 'vitest';
import { describeChanges } from '../../../src/cli/live/changes.ts';
import { createRedraw } from '../../../src/cli/live/redraw.ts';
import { drawLive } from '../../../src/cli/live.ts';
import type { Fleet } from '../../../src/report/status-files.ts';
import { createCliHarness, createOutput } from '../support/cli-context.ts';
import { aController, aNode, aStatus, putController, putStatus } from '../support/status-builder.ts';

const creating = (ready: number, because = 'waits for demo-web-b2b2; not ready since 14:00; next check at 14:03.') =>
  aStatus('demo', {
    phase: 'Creating',
    because,
    summary: 'waits for demo-web-b2b2',
    pools: [{ name: 'web', role: 'worker', declared: 2, machines: 2, ready, outdated: 0 }],
    nodes: [aNode('demo-web-a1a1'), aNode('demo-web-b2b2', { state: ready === 2 ? 'ready' : 'joining' })],
  });
const fleet = (...clusters: Fleet['clusters']): Fleet => ({
  clusters,
  source: null,
  controller: aController(),
  unreadable: [],
});

describe('live output without a terminal', () => {
  it('prints each change once, without the time of the next poll', () => {
    expect(describeChanges(null, fleet(creating(1)), false)).toEqual([
      'demo  Creating  1 of 2 nodes ready: waits for demo-web-b2b2',
    ]);
    const later = creating(1, 'waits for demo-web-b2b2; not ready since 14:00; next check at 14:09.');
    expect(describeChanges(fleet(creating(1)), fleet(later), false)).toEqual([]);
  });

  it('prints node steps on request', () => {
    expect(describeChanges(fleet(creating(1)), fleet(creating(2)), true)).toEqual([
      'demo  node demo-web-b2b2  joining → ready',
      'demo  Creating  2 of 2 nodes ready: waits for demo-web-b2b2',
    ]);
  });

  it('marks simulated clusters, and reports when a cluster is gone', () => {
    const simulated = aStatus('demo', { provider: 'simulated', simulated: true });
    expect(describeChanges(null, fleet(simulated), false)).toEqual([
      'demo (simulated)  Ready  3 of 3 nodes ready: everything is as declared.',
    ]);
    expect(describeChanges(fleet(simulated), fleet(), false)).toEqual(['demo  status file removed']);
  });

  it('prints timestamped lines as status files change', async () => {
    const { dir, clock, stop, stdout } = await createCliHarness();
    await putController(dir);
    await putStatus(dir, creating(1));
    const live = drawLive({ statusDir: `${dir}/status`, stdout, env: {}, clock, signal: stop.signal });
    await clock.until(() => stdout.text() !== '', 5_000);
    await putStatus(dir, aStatus());
    await clock.until(() => stdout.text().split('\n').length > 2, 5_000);
    stop.abort();
    await live;
    expect(stdout.text()).toMatch(/^\d\d:\d\d:\d\d\S+ demo {2}Creating .*\n\d\d:\d\d:\d\d\S+ demo {2}Ready .*\n$/);
  });
});

describe('live output on a terminal', () => {
  it('is redrawn in place, and only when something changed', () => {
    const output = createOutput({ columns: 80, rows: 10 });
    const picture = createRedraw(output);
    picture.draw(['a', 'b']);
    picture.draw(['a', 'b']);
    picture.draw(['c']);
    picture.finish();
    expect(output.text()).toBe('\x1b[?25la\x1b[K\nb\x1b[K\n\x1b[J\x1b[2Ac\x1b[K\n\x1b[J\x1b[?25h');
  });

  it('is clipped to the window', () => {
    const output = createOutput({ columns: 80, rows: 4 });
    createRedraw(output).draw(['a', 'b', 'c', 'd', 'e']);
    expect(output.text()).toBe('\x1b[?25la\x1b[K\nb\x1b[K\n… 3 more lines (skep status)\x1b[K\n\x1b[J');
  });

  it('restores the cursor on exit', async () => {
    const { dir, clock, stop } = await createCliHarness();
    const stdout = createOutput({ columns: 80, rows: 20 });
    const live = drawLive({
      statusDir: `${dir}/status`,
      stdout,
      env: { NO_COLOR: '1' },
      clock,
      signal: stop.signal,
      isControllerInProcess: true,
    });
    await clock.until(() => stdout.text().includes('no clusters yet'), 5_000);
    await putStatus(dir, aStatus());
    await clock.until(() => stdout.text().includes('✓ demo'), 5_000);
    stop.abort();
    await live;
    expect(stdout.text().endsWith('\x1b[?25h')).toBe(true);
    expect(stdout.text()).not.toContain('\x1b[3');
  });
});
