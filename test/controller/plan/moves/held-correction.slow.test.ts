import { expect, it } from 'vitest';
import type { MachineId } from '../../../../src/model/ids.ts';
import { app, labelled } from '../data/data-cluster.ts';
import { aShop, FILES } from '../data-moves/shop.ts';

/** The spec drains the only manager, and a service that is pinned to it holds that drain. */
async function aHeldDrain(labels: Record<string, string>) {
  const shop = await aShop({ db: app('rows', labelled(labels)) });
  const workers = [{ name: 'web', count: 1 }];
  shop.commit('first', {}, { managers: { count: 1, availability: 'Drain' }, workers });
  expect(await shop.untilHeld()).toMatchObject([{ reason: 'Unplaceable' }]);
  return shop;
}

it('a drain that a service holds does not start while a backup has stopped that service', async () => {
  const shop = await aHeldDrain({ ...FILES, 'skep.backup': 'stop' });
  shop.ask('save', { service: 'shop_db' });
  await shop.until(() => shop.status().backupRequests?.[0]?.state === 'Succeeded');
  await shop.until(() => shop.status().stacks?.[0]?.state === 'Healthy');
  expect(await shop.untilHeld()).toMatchObject([{ reason: 'Unplaceable' }]);
});

it('a drain that a service holds lets a canceled move return, and follows a finished one', async () => {
  const shop = await aHeldDrain(FILES);
  const request = { service: 'shop_db', to: shop.machines().find((id) => id.includes('web')) ?? '' };
  shop.ask('move', { ...request, limitMs: 300_000 });
  await shop.untilPhase('last-bring');
  shop.ask('move', { ...request, to: shop.first[0] ?? '' });
  await shop.untilPhase('over');
  expect(shop.status().move).toMatchObject({ state: 'NotMoved', awaySeconds: expect.any(Number) });
  shop.ask('move', { ...request, limitMs: 300_000 });
  await shop.untilReady();
});

it('an aborted rollout stays held while a backup has stopped a service', async () => {
  const shop = await aShop({ db: app('rows', labelled({ ...FILES, 'skep.backup': 'stop' })) }, 2);
  shop.commit('second', { moveData: false });
  await shop.sim.pass();
  shop.ask('abort');
  const isHeld = () => shop.status().holds.some(({ why }) => why.includes('aborted'));
  await shop.until(isHeld);
  shop.ask('save', { service: 'shop_db' });
  await shop.until(() => !isHeld() || shop.status().backupRequests?.[0]?.state === 'Succeeded');
  expect(isHeld()).toBe(true);
});

it('a destination that is due for removal at the switch is not drained under its new service', async () => {
  const shop = await aShop({ db: app('rows', labelled(FILES)) }, 2);
  const to = shop.first.find((id) => id.includes('web') && id !== shop.status().backups?.[0]?.node) ?? '';
  await shop.sim.acts.labelByHand(shop.sim.cluster, to as MachineId, { 'skep.data': 'discard' });
  shop.ask('move', { service: 'shop_db', to, limitMs: 300_000 });
  await shop.untilPhase('start');
  shop.commit('first', {}, { workers: [{ name: 'web', count: 1 }] });
  await shop.untilPhase('over');
  expect(shop.status().move).toMatchObject({ state: 'Moved', awaySeconds: expect.any(Number) });
});

it('three managers do not become two while a backup has stopped the service that holds one', async () => {
  const shop = await aShop({ db: app('rows', labelled({ ...FILES, 'skep.backup': 'stop' })) });
  await shop.sim.acts.labelByHand(shop.sim.cluster, shop.first[0] as MachineId, { 'skep.data': 'discard' });
  const declare = (count: number) => shop.commit('second', { moveData: false }, { managers: { count } });
  declare(3);
  await shop.until(() => shop.machines().length === 3);
  await shop.untilHeld();
  declare(1);
  await shop.untilHeld();
  shop.ask('save', { service: 'shop_db' });
  await shop.until(() => shop.status().backupRequests?.[0]?.state === 'Succeeded');
  await shop.untilHeld();
  expect(shop.machines()).toHaveLength(3);
});
