import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { runCli } from '../../../src/cli/run-cli.ts';
import { waitForMove } from '../../../src/cli/wait/wait-for-move.ts';
import { createCliHarness, NOW } from '../support/cli-context.ts';
import { aStatus, putController, putStatus } from '../support/status-builder.ts';

it.each([
  ['NotMoved', 0],
  ['Moved', 1],
] as const)('the cancellation of a move that ends as %s exits %i', async (state, code) => {
  const { dir, context } = await createCliHarness();
  const askedAt = new Date(NOW).toISOString();
  const move = { service: 'db', from: 'w1', to: 'w2', state, because: '', askedAt, awaySeconds: 3 };
  await putStatus(dir, aStatus('demo', { move }));
  const awaited = {
    name: 'demo',
    service: 'db',
    to: 'w2',
    since: NOW,
    statusDir: join(dir, 'status'),
    readMove: async () => undefined,
  };
  expect(await waitForMove({ ...awaited, isCancelled: true }, context)).toBe(code);
});

it.each([
  ['Away', 'as stopped'],
  ['Copying', 'as running on w1'],
] as const)(
  'reports the death of the controller at once while the move is %s, and fails two minutes later',
  async (state, text) => {
    const { dir, context, clock, stderr } = await createCliHarness();
    const move = {
      service: 'db',
      from: 'w1',
      to: 'w2',
      state,
      because: 'working',
      askedAt: new Date(NOW).toISOString(),
    };
    await putStatus(dir, aStatus('demo', { move }));
    await putController(dir, { role: 'stopped' });
    // Each poll takes ten seconds.
    const sleep = vi.fn(() => clock.step(10_000));
    const printedAt: number[] = [];
    const write = (line: string): void => {
      if (line.includes(text)) printedAt.push(clock.now() - NOW);
      stderr.write(line);
    };
    const awaited = {
      name: 'demo',
      service: 'db',
      to: 'w2',
      since: NOW,
      statusDir: join(dir, 'status'),
      readMove: async () => undefined,
    };
    const code = await waitForMove(awaited, { ...context, clock: { ...clock, sleep }, stderr: { ...stderr, write } });
    expect([code, printedAt]).toEqual([1, [0, 120_000]]);
    expect(stderr.text()).toContain('skep run');
  },
);

it.each([
  ['db', 'was last reported as stopped'],
  ['other', 'No move of other was in progress'],
])('a command that finds no controller says whether %s is stopped', async (service, text) => {
  const { dir, context, stderr } = await createCliHarness();
  const askedAt = new Date(NOW).toISOString();
  const move = { service: 'db', from: 'w1', to: 'w2', state: 'Away', because: '', askedAt } as const;
  await putStatus(dir, aStatus('demo', { move }));
  await putController(dir, { role: 'stopped' });
  expect(await runCli(['move', 'demo', service, 'w2'], context)).toBe(1);
  expect(stderr.text()).toContain(text);
});
