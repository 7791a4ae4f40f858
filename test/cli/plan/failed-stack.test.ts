import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { runProgram } from '../../../src/base/run-program.ts';
import { createStacks } from '../../../src/controller/stacks/stacks.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { put } from '../support/status-builder.ts';

it('a plan names a stack whose deployment has failed, until its files change', async () => {
  const { dir, run, stdout } = await createCliHarness();
  // Simulated clusters do without a docker client.
  vi.stubEnv('PATH', dir);
  onTestFinished(() => void vi.unstubAllEnvs());
  const sim = createSimulatedController();
  const stacks = createStacks({ specs: join(dir, 'clusters'), env: {}, run: runProgram });
  onTestFinished(() => stacks.close());
  Object.assign(sim.ports, { stacks });
  const { spec } = sim.declare({ spec: { stacks: [{ name: 'shop', compose: ['shop.yaml'], timeout: '1m' }] } });
  await put(dir, 'clusters/demo.yaml', spec);
  await put(dir, 'clusters/shop.yaml', { services: { web: { image: 'web:fails' } } });
  const nextStacks = async () => {
    await sim.clock.step((await sim.pass()).nextMs ?? 1_000);
    return sim.status().status.stacks;
  };
  await expect.poll(nextStacks, { interval: 1 }).toMatchObject([{ state: 'Failed' }]);
  await sim.pass();
  await put(dir, 'status/demo.json', sim.status());
  expect(await run('plan', '--observed', 'status', '--detailed-exitcode')).toBe(0);
  expect(stdout.text()).toContain('stack shop has failed');
  const file = sim.status();
  for (const state of ['Degraded', 'RolledBack']) {
    const reported = file.status.stacks?.map((stack) => ({ ...stack, state }));
    await put(dir, 'status/demo.json', { ...file, status: { ...file.status, stacks: reported } });
    expect(await run('plan', '--observed', 'status', '--detailed-exitcode')).toBe(0);
  }
  const failed = stdout.text();
  expect(failed).not.toMatch(/as declared/i);
  expect(failed).toMatch(/stack shop is degraded.*stack shop is rolled back/s);
  await put(dir, 'status/demo.json', file);

  await put(dir, 'clusters/shop.yaml', { services: { web: { image: 'web:2' } } });
  expect(await run('plan', '--observed', 'status', '--detailed-exitcode')).toBe(3);
  expect(stdout.text().slice(failed.length)).not.toContain('stack shop has failed');
});
