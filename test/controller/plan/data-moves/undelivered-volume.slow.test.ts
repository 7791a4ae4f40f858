import { expect, it } from 'vitest';
import { createBackupListings } from '../../../../src/controller/backup-listings.ts';
import { SKEP } from '../../../../src/model/commands.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { isAwaitingRestore } from '../../../../src/model/policy/pinned-node.ts';
import { sourceOn, writesIn } from '../../../../src/providers/simulated/disk-contents.ts';
import { BACKUPS, HOME, labelled, postgres } from '../data/data-cluster.ts';
import { anOperatedShop } from './operated-shop.ts';

const MINUTE = 60_000;

it.each(['stalled', 'canceled', 'forgotten'])(
  'a database that is created again does not start on the download of its %s move',
  async (state) => {
    const shop = await anOperatedShop(
      { db: postgres('rows', labelled(HOME)), api: { image: 'api:1' } },
      state === 'forgotten' ? 2 : 1,
    );
    const { acts, cluster, ports, clock } = shop.sim;
    Object.assign(ports, {
      listings: createBackupListings(Reflect.get(ports, 'stores'), clock),
    });
    const move = () => shop.backups()?.move;
    shop.commit('second', {}, BACKUPS);
    await shop.until(() => (state === 'stalled' ? move()?.phase === 'last-bring' : move()?.rounds === 1));
    const [from, to] = [move()?.from as MachineId, move()?.to as MachineId];
    await acts.refuseDataWork(cluster, to);
    if (state !== 'stalled') await shop.untilHeld();
    await acts.removeMachine(cluster, from);
    await shop.wait(4 * MINUTE);
    // The record has only the last request, even if that has failed.
    const third = shop.machines().find((id) => id.includes('web') && id !== to) ?? '';
    if (state === 'forgotten') await shop.run(SKEP.move('demo', 'shop_db', third));
    await acts.removeService(cluster, 'shop_db');
    await shop.wait(2 * MINUTE);
    await acts.refuseDataWork(cluster, to, false);
    await shop.wait(8 * MINUTE);
    const database = shop.world().swarms[0]?.services.find(({ name }) => name === 'shop_db');
    expect(database && isAwaitingRestore(database)).toBe(true);

    if (state === 'forgotten') return;
    const snapshot = shop.status().move?.keptSnapshot ?? shop.status().move?.keptRound;
    await shop.type(SKEP.restore('demo', 'shop_db'));
    expect(shop.text()).toContain(snapshot ?? expect.fail('the status names no snapshot of the move'));
    expect(shop.running()).toContain('shop_db');
  },
);

it.each([
  ['waits for a restore if its move was canceled', false],
  ['starts on its data if its move has finished', true],
])('on a node that discards its data, a database that is created again %s', async (_, isMoved) => {
  const shop = await anOperatedShop({ db: postgres('rows', labelled(HOME)), api: { image: 'api:1' } }, 2);
  const { acts, cluster, ports, clock } = shop.sim;
  Object.assign(ports, { listings: createBackupListings(Reflect.get(ports, 'stores'), clock) });
  const from = shop.status().backups?.[0]?.node as MachineId;
  const to = shop.machines().find((id) => id.includes('web') && id !== from) as MachineId;
  shop.commit(
    'first',
    {},
    { ...BACKUPS, ...(isMoved && { workers: [{ name: 'web', count: 2, localData: 'Discard' }] }) },
  );
  if (!isMoved) await acts.labelByHand(cluster, to, { 'skep.data': 'discard' });
  await shop.wait(MINUTE);
  shop.sim.hooks.beforePass = async () => {};
  shop.ask('move', { service: 'shop_db', to, limitMs: 5 * MINUTE });
  await (isMoved ? shop.untilPhase('over') : shop.until(() => shop.backups()?.move?.rounds === 1));
  await acts.removeMachine(cluster, from);
  await shop.wait(15 * MINUTE);
  await acts.removeService(cluster, 'shop_db');
  await shop.wait(6 * MINUTE);
  expect(shop.running()?.includes('shop_db')).toBe(isMoved);
});

it('a database that is created again does not start on the complete download of a move that was then canceled', async () => {
  const shop = await anOperatedShop({ db: postgres('rows'), api: { image: 'api:1' } });
  const { acts, cluster, ports, clock } = shop.sim;
  Object.assign(ports, { listings: createBackupListings(Reflect.get(ports, 'stores'), clock) });
  shop.commit('second', {}, BACKUPS);
  await shop.untilPhase('start');
  const from = shop.backups()?.move?.from as MachineId;
  shop.commit('second', {}, { ...BACKUPS, stacks: [] });
  await shop.wait(3 * MINUTE);
  shop.commit('second', {}, BACKUPS);
  await shop.wait(5 * MINUTE);
  await acts.removeMachine(cluster, from);
  await shop.wait(8 * MINUTE);
  await acts.removeService(cluster, 'shop_db');
  await shop.wait(5 * MINUTE);
  expect(shop.running()).toEqual(['shop_api']);
});

it('a move without its source downloads the final copy again if that volume is deleted before the switch', async () => {
  const shop = await anOperatedShop({ db: postgres('rows', labelled(HOME)) });
  const { acts, cluster, clock } = shop.sim;
  const writesOn = (node: MachineId) => {
    const machine = shop.world().machines.find(({ id }) => id === node) ?? expect.fail(`${node} does not exist`);
    return writesIn(shop.world(), machine, sourceOn(machine, 'shop_rows'));
  };
  shop.commit('second');
  await shop.untilPhase('start');
  const [from, to] = [shop.backups()?.move?.from as MachineId, shop.backups()?.move?.to as MachineId];
  const written = writesOn(from);
  expect(written).not.toEqual({});
  await acts.removeMachine(cluster, from);
  await acts.removeVolume(cluster, to, 'shop_rows');
  await clock.step(MINUTE);
  await shop.untilReady();
  expect(writesOn(to)).toMatchObject(written);
});
