import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../../../src/model/ids.ts';
import { app, labelled } from '../data/data-cluster.ts';
import { aShop, FILES } from '../data-moves/shop.ts';

/** @param count the number of workers that the new spec declares, out of two */
async function aHeldNode(labels: Record<string, string>, count = 2) {
  const shop = await aShop({ db: app('rows', labelled(labels)) }, 2);
  const from = shop.status().backups?.[0]?.node ?? '';
  await shop.sim.acts.labelByHand(shop.sim.cluster, from as MachineId, { 'skep.data': 'discard' });
  shop.commit('second', { moveData: false }, { workers: [{ name: 'web', count }] });
  expect(await shop.untilHeld()).toMatchObject([{ reason: 'Unplaceable' }]);
  return { ...shop, from };
}

describe('a node that only its pinned service holds', () => {
  it('is not removed during the final copy of that service', async () => {
    const shop = await aHeldNode(FILES);
    const to = shop.machines().find((id) => id.includes('web') && id !== shop.from) ?? '';
    shop.ask('move', { service: 'shop_db', to, limitMs: 300_000 });
    await shop.untilPhase('start');
    expect(shop.machines()).toContain(shop.from);
    await shop.untilReady();
  });

  it.each([2, 0])('is not removed while a backup has stopped that service, with %i workers declared', async (count) => {
    const shop = await aHeldNode({ ...FILES, 'skep.backup': 'stop' }, count);
    shop.ask('save', { service: 'shop_db' });
    await shop.until(() => shop.status().backupRequests?.[0]?.state === 'Succeeded');
    expect(await shop.untilHeld()).toMatchObject([{ reason: 'Unplaceable' }]);
    expect(shop.machines()).toContain(shop.from);
  });
});
