import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { desiredFrom, parseStackFile } from '../../../src/controller/stacks/stack-file.ts';
import { createStacks } from '../../../src/controller/stacks/stacks.ts';
import { createKeeper } from '../../support/planner/keeper.ts';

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
  const keeper = createKeeper();
  Object.assign(keeper.ports, { stacks });
  keeper.declare({ workers: { web: 2 }, spec: { stacks: [{ name: 'shop', compose: ['shop.yaml'] }] } });
  return {
    ...keeper,
    async declared(services: object, state: string) {
      text = JSON.stringify({ services });
      const end = keeper.clock.now() + 120_000;
      while (keeper.clock.now() < end) {
        const { nextMs } = await keeper.pass();
        await new Promise((done) => setImmediate(done)); // the deployment runs beside the passes
        const stack = keeper.status().status.stacks?.[0];
        if (stack?.state === state && stack.hash === desiredFrom('shop', parseStackFile(text)).hash) return stack;
        await keeper.clock.step(nextMs ?? 1_000);
      }
      throw new Error(JSON.stringify(keeper.status().status.stacks));
    },
    async rest() {
      for (let i = 0; i < 20; i++) {
        await keeper.pass();
        await new Promise((done) => setImmediate(done));
        await keeper.clock.step(5_000);
      }
    },
    services: async () => (await keeper.world()).swarm?.services ?? [],
  };
}

describe('a stack of a simulated cluster', () => {
  it('is deployed, updated and removed', async () => {
    const keeper = await kept();
    expect(await keeper.declared({ web: service({}, { replicas: 3 }) }, 'Healthy')).toMatchObject({ running: 3 });
    await keeper.declared({ api: service() }, 'Healthy');
    await keeper.rest();
    expect((await keeper.services()).map(({ name }) => name)).toEqual(['shop_api']);
    keeper.declare({ workers: { web: 2 } });
    await keeper.rest();
    expect(await keeper.services()).toEqual([]);
  });

  it('pauses or rolls back when its update fails', async () => {
    const keeper = await kept();
    await keeper.declared({ web: service() }, 'Healthy');
    await keeper.declared({ web: service({}, fails) }, 'Failed');
    await keeper.declared({ web: service() }, 'Healthy');
    const back = await keeper.declared({ web: service({}, { ...fails, ...rollback }) }, 'RolledBack');
    expect(back.because).toContain('shop_web was rolled back: task: non-zero exit (1)');
    await keeper.rest();
    expect(keeper.status().status.stacks, 'it is left alone').toMatchObject([{ state: 'RolledBack', running: 1 }]);
  });

  it('reports an image that its nodes lack', async () => {
    const keeper = await kept();
    await keeper.declared({ web: service() }, 'Healthy');
    const unseen = service({}, { labels: { 'skep.simulated': 'no-image' } });
    expect((await keeper.declared({ web: unseen }, 'Failed')).because).toContain('No such image: web');
  });

  it('is complete when a process exits and is not restarted', async () => {
    const keeper = await kept();
    const migrate = service({}, { restart_policy: { condition: 'none' } });
    await keeper.declared({ migrate }, 'Healthy');
    await keeper.rest();
    expect(keeper.status().status).toMatchObject({
      stacks: [{ state: 'Healthy', declared: 0 }],
      servicesBelowStrength: [],
    });
  });
});
