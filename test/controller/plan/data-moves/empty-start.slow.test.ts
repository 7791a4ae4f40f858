import { expect, it } from 'vitest';
import { SKEP } from '../../../../src/model/commands.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { BACKUPS, HOME, labelled, postgres } from '../data/data-cluster.ts';
import { anOperatedShop } from './operated-shop.ts';

/** A node of a move is destroyed before the first backup from the destination. */

const MINUTE = 60_000;

/** The destination is destroyed, and a commit removes the pin, so the database starts on the source's emptied volume. */
async function afterEmptyStart() {
  const shop = await anOperatedShop({ db: postgres('rows', labelled(HOME)) });
  shop.commit('second', {}, BACKUPS);
  await shop.untilPhase('over');
  const { from = '', to = '' } = shop.backups()?.move ?? {};
  await shop.sim.acts.removeMachine(shop.sim.cluster, to as MachineId);
  await shop.wait(2 * MINUTE);
  shop.commit('second', {}, BACKUPS, { db: postgres('rows') });
  await shop.wait(4 * MINUTE);
  return { ...shop, from };
}

it('the advice to continue on the emptied volume ends the notice, and keeps the files of the move', async () => {
  const shop = await afterEmptyStart();
  const notice = () => shop.status().notices?.find(({ kind }) => kind === 'VolumeLeft');
  const constraint = `node.hostname==${shop.from}`;
  expect(notice()?.nextSteps).toMatchObject([
    { losesData: true },
    { text: expect.stringContaining(constraint), losesData: true },
  ]);
  shop.commit('second', {}, BACKUPS, {
    db: postgres('rows', labelled({}, { placement: { constraints: [constraint] } })),
  });
  await shop.wait(MINUTE);
  const change = shop.status().stacks?.[0]?.change;
  if (change) await shop.type(SKEP.confirm('demo', change));
  await shop.wait(6 * MINUTE);
  expect([notice(), shop.running()]).toEqual([undefined, ['shop_db']]);
  await shop.type(SKEP.returnToSource('demo', 'shop_db', shop.from));
});

it('the return says that either choice loses writes, and does not recommend the backup of the empty database', async () => {
  const shop = await afterEmptyStart();
  expect(shop.status().backups?.[0]).toHaveProperty('notRestored');
  await shop.type(SKEP.returnToSource('demo', 'shop_db', shop.from));
  expect(shop.text()).toContain('either choice loses writes');
  expect(shop.text()).not.toContain('is newer');
});

it('a move that has finished without its source is backed up before the next one starts', async () => {
  const shop = await anOperatedShop({ db: postgres('rows'), db2: postgres('more') }, 2);
  shop.commit('second', {}, BACKUPS);
  await shop.untilPhase('last-bring');
  const { from = '', to, service = '' } = shop.backups()?.move ?? {};
  await shop.sim.acts.removeMachine(shop.sim.cluster, from as MachineId);
  await shop.until(() => shop.backups()?.move?.service !== service);
  expect(shop.backups()?.services[service]?.good?.node).toBe(to);
});

it('an empty start long after a move does not make its final snapshot the latest copy', async () => {
  const shop = await anOperatedShop({ db: postgres('rows') });
  shop.commit('second', {}, BACKUPS);
  await shop.untilPhase('over');
  await shop.untilReady();
  shop.commit('second', {}, BACKUPS, { db: postgres('renamed') });
  await shop.wait(2 * MINUTE);
  await shop.type(SKEP.confirm('demo', shop.status().stacks?.[0]?.change));
  await shop.wait(4 * MINUTE);
  expect(shop.status().backups?.[0]).toHaveProperty('notRestored');
  expect(shop.status().move?.keptSnapshot).toBeUndefined();
});
