import { describe, expect, it } from 'vitest';
import { postgres } from '../data/data-cluster.ts';
import { anAwsShop } from './aws-shop.ts';

describe('an outdated worker with data', () => {
  it('is started again if its instance stops during a rollout', async () => {
    const deploy = { placement: { constraints: ['node.role==worker'] } };
    const shop = await anAwsShop({ db: postgres('rows', { deploy }) }, 1);
    const { from } = await shop.rollOutUntil('bring');
    await shop.sim.acts.stopMachine(shop.sim.cluster, from);
    await shop.wait(120_000);
    expect(shop.status().services).toMatchObject([{ name: 'shop_db', running: 1 }]);
  });
});
