import { expect, it } from 'vitest';
import type { MachineId } from '../../../../src/model/ids.ts';
import { createCliBeside, said } from '../../../cli/support/cli-with-controller.ts';
import { aShop, DATABASE } from '../data-moves/shop.ts';

it('a restore whose swap cannot be observed reports its stopped service, until the node answers again', async () => {
  const shop = await aShop(DATABASE, 1);
  const { acts, cluster, worlds } = shop.sim;
  const node = shop.status().backups?.[0]?.node as MachineId;
  const cli = await createCliBeside(shop.sim, { answer: 'yes' });
  const operation = () => worlds.read(cluster)?.record?.backups?.operation;
  expect(await cli.run('restore', 'demo', 'shop_db', '--no-wait'), said(cli)).toBe(0);
  await shop.until(() => operation()?.phase === 'swap');
  await acts.refuseDataWork(cluster, node);
  expect(await shop.untilHeld()).toMatchObject([{ reason: 'DataMissing', what: 'start shop_db' }]);
  await shop.until(() => shop.seen.alerts.has('DataMissing'));

  await acts.refuseDataWork(cluster, node, false);
  await shop.until(() => operation() === undefined);
  expect(await cli.run('restore', 'demo', 'shop_db'), said(cli)).toBe(0);
  await shop.untilReady();
});
