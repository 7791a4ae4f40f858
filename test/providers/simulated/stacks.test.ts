import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { desiredFrom, parseStackFile } from '../../../src/compose/stack-file.ts';
import { createStacks } from '../../../src/controller/stacks/stacks.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';

const service = (more: object = {}, deploy: object = {}) => ({ image: 'web', ...more, deploy });
const rollback = { update_config: { failure_action: 'rollback' } };
const fails = { labels: { 'skep.simulated': 'fails' } };

/** One cluster whose stack `shop` has these services, kept until it rests. */
async function kept() {
  let text = '';
  const renderer = {
    async render() {
      const file = parseStackFile(text);
      return ok({ file, desired: desiredFrom('shop', file), notices: [], values: {} });
    },
    changed: async () => [],
    forget() {},
  };
  const stacks = createStacks({ specs: '/', env: {}, run: () => Promise.reject(new Error()), renderer });
  const sim = createSimulatedController();
  Object.assign(sim.ports, { stacks });
  sim.declare({ workers: { web: 2 }, spec: { stacks: [{ name: 'shop', compose: ['shop.yaml'] }] } });
  return {
    ...sim,
    async declared(services: object, state: string) {
      text = JSON.stringify({ services });
      const end = sim.clock.now() + 120_000;
      while (sim.clock.now() < end) {
        const { nextMs } = await sim.pass();
        await new Promise((done) => setImmediate(done)); // the deployment runs beside the passes
        const stack = sim.status().status.stacks?.[0];
        if (stack?.state === state && stack.hash === desiredFrom('shop', parseStackFile(text)).hash) return stack;
        await sim.clock.step(nextMs ?? 1_000);
      }
      throw new Error(JSON.stringify(sim.status().status.stacks));
    },
    async rest() {
      for (let i = 0; i < 20; i++) {
        await sim.pass();
        await new Promise((done) => setImmediate(done));
        await sim.clock.step(5_000);
      }
    },
    services: async () => (await sim.world()).swarm?.services ?? [],
  };
}

describe('a stack of a simulated cluster', () => {
  it('is deployed, updated and removed', async () => {
    const sim = await kept();
    expect(await sim.declared({ web: service({}, { replicas: 3 }) }, 'Healthy')).toMatchObject({ running: 3 });
    await sim.declared({ api: service() }, 'Healthy');
    await sim.rest();
    expect((await sim.services()).map(({ name }) => name)).toEqual(['shop_api']);
    sim.declare({ workers: { web: 2 } });
    await sim.rest();
    expect(await sim.services()).toEqual([]);
  });

  it('pauses or rolls back when its update fails', async () => {
    const sim = await kept();
    await sim.declared({ web: service() }, 'Healthy');
    await sim.declared({ web: service({}, fails) }, 'Failed');
    await sim.declared({ web: service() }, 'Healthy');
    const back = await sim.declared({ web: service({}, { ...fails, ...rollback }) }, 'RolledBack');
    expect(back.because).toContain('shop_web was rolled back: task: non-zero exit (1)');
    await sim.rest();
    expect(sim.status().status.stacks, 'it is left alone').toMatchObject([{ state: 'RolledBack', running: 1 }]);
  });

  it('reports an image that its nodes lack', async () => {
    const sim = await kept();
    await sim.declared({ web: service() }, 'Healthy');
    const unseen = service({}, { labels: { 'skep.simulated': 'no-image' } });
    expect((await sim.declared({ web: unseen }, 'Failed')).because).toContain('No such image: web');
  });

  it('is complete when a process exits and is not restarted', async () => {
    const sim = await kept();
    const migrate = service({}, { restart_policy: { condition: 'none' } });
    await sim.declared({ migrate }, 'Healthy');
    await sim.rest();
    expect(sim.status().status).toMatchObject({
      stacks: [{ state: 'Healthy', declared: 0 }],
      servicesBelowStrength: [],
    });
  });
});
