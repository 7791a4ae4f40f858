import { expect, it } from 'vitest';
import { fail } from '../../../../src/base/result.ts';
import { LABEL } from '../../../../src/model/swarm/labels.ts';
import { postgres } from '../data/data-cluster.ts';
import { aShop, DATABASE } from './shop.ts';

it('a rollout moves a service that never loses the temporary pin of its release', async () => {
  const shop = await aShop(DATABASE, 2);
  const { worlds, cluster, provider } = shop.sim;
  const isPinned = () => worlds.read(cluster)?.swarms[0]?.services.some(({ labels }) => LABEL.pin in labels);
  const problem = { kind: 'unreachable', what: 'the manager', detail: 'no response' } as const;
  Object.assign(provider.stacks ?? {}, { unpin: async () => fail(problem) });
  const release = { db: postgres('rows', { image: 'postgres:17.1' }) };
  shop.commit('first', {}, {}, release);
  await shop.until(isPinned);
  shop.commit('second', {}, {}, release);
  await shop.untilReady();
  expect(shop.moved()).toEqual(['shop_rows']);
});
