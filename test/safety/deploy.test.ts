import { expect, it } from 'vitest';
import { rollbackRequestOf } from '../../src/model/stack.ts';
import { aReleasedTeam, composeWith, DEVELOPMENT_ENV, PRODUCTION_ENV } from '../cli/support/team.ts';

const refusal = (code: number, advice: string) => ({ code, output: expect.stringContaining(advice) });

// The steps share one team, because its clones and its first release take most of the time.
it('skep deploy replaces no secret, release or rollback of production without consent', async () => {
  const { ana, clone, released, reconcile, sim, stack } = await aReleasedTeam({ '.env.example': DEVELOPMENT_ENV });
  const ben = clone('ben');

  ana.write({ '.env': PRODUCTION_ENV.replace('swordfish2', '') });
  expect(await ana.deploy({ secrets: ['.env'] }), 'an emptied credential').toMatchObject(refusal(2, '--force'));
  ana.write({ '.env': DEVELOPMENT_ENV });
  expect(await ana.deploy(), "the example's values").toMatchObject(refusal(2, '.env.example'));

  await ana.commit('Change the code', { 'compose.yaml': composeWith(1) });
  ana.git('push');
  const declined = await ana.deploy({ answers: ['n', 'y'] });
  expect([declined.code, released('.env')], 'a declined edit').toEqual([0, PRODUCTION_ENV]);

  expect(await ben.deploy({ isForced: true }), 'a clone that is behind').toMatchObject(refusal(1, '--replace'));
  ben.git('pull');
  ben.write({ '.env': DEVELOPMENT_ENV });
  await ben.commit('Change the code again', { 'compose.yaml': composeWith(2) });
  await ben.deploy({ secrets: ['STRIPE_KEY'], env: { STRIPE_KEY: 'rotated' } });
  expect(released('.env'), "a colleague's other values").toBe(PRODUCTION_ENV.replace('swordfish2', 'rotated'));

  await ana.commit('Change the code differently', { 'compose.yaml': composeWith(3) });
  expect(await ana.deploy(), 'a release that was never pushed').toMatchObject(refusal(1, '--replace'));
  ben.git('push');
  expect(await ana.deploy({ answers: ['y'] }), 'a conflicting release').toMatchObject(refusal(1, '--replace'));

  ben.git('checkout', 'HEAD~');
  expect(await ben.deploy({ env: { SKEP_PIPELINE: 'true' } }), 'a late job').toMatchObject(refusal(1, '--replace'));
  ben.git('checkout', '-');

  const change = rollbackRequestOf(stack() ?? { name: '', hash: '' });
  sim.intents.push({ id: 'r', kind: 'rollback', change, by: 'ana', at: sim.clock.now(), reason: null, until: null });
  await reconcile(8);
  expect(await ben.deploy({ buildMode: 'none' }), 'undone images').toMatchObject(refusal(1, '--cancel'));
  expect(await ben.deploy(), 'an undone secret').toMatchObject(refusal(1, 'STRIPE_KEY'));
});
