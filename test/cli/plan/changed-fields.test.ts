import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { runProgram } from '../../../src/base/run-program.ts';
import { createStacks } from '../../../src/controller/stacks/stacks.ts';
import { SOURCE } from '../../support/planner/builders.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { put } from '../support/status-builder.ts';

const CHANGE = 'image web:2 → web:3, replicas 2 → 5, variable LEVEL';

it('a plan, its comment and the history name the changed fields, but never the value of a variable', async () => {
  const harness = await createCliHarness();
  // Simulated clusters do without a docker client.
  vi.stubEnv('PATH', harness.dir);
  onTestFinished(() => void vi.unstubAllEnvs());
  const write = async (tag: number, replicas: number) => {
    const environment = { LEVEL: `hunter${tag}`, KEY: '$KEY' };
    const web = { image: `web:${tag}`, environment, deploy: { replicas } };
    await put(harness.dir, 'clusters/shop.yaml', { services: { web } });
    await put(harness.dir, 'clusters/shop.env', `KEY=hunter${replicas}\n`);
  };
  const sim = createSimulatedController();
  const stacks = createStacks({ specs: join(harness.dir, 'clusters'), env: {}, run: runProgram });
  onTestFinished(() => stacks.close());
  Object.assign(sim.ports, { stacks });
  const { spec } = sim.declare({
    managers: 1,
    spec: { provider: 'simulated', stacks: [{ name: 'shop', compose: ['shop.yaml'], env: 'shop.env' }] },
  });
  await put(harness.dir, join('clusters', SOURCE.path), spec);
  const healthy = (tasks: number) =>
    expect
      .poll(
        async () => {
          await sim.clock.step((await sim.pass()).nextMs ?? 1_000);
          return sim.status().status.stacks;
        },
        { interval: 1 },
      )
      .toMatchObject([{ state: 'Healthy', running: tasks }]);
  await write(2, 2);
  await healthy(2);
  await put(harness.dir, 'seen/demo.json', sim.status());
  await write(3, 5);
  for (const output of ['text', 'markdown', 'json']) {
    const before = harness.stdout.text().length;
    expect(await harness.run('plan', '--observed', 'seen', '--output', output), harness.stderr.text()).toBe(0);
    expect(harness.stdout.text().slice(before).replace(/\s+/g, ' '), output).toContain(CHANGE);
  }
  await healthy(5);
  const history = JSON.stringify(sim.events);
  expect(history).toContain(`changed: shop_web (${CHANGE})`);
  expect([harness.stdout.text(), history, JSON.stringify(sim.status())].join()).not.toContain('hunter');
});
