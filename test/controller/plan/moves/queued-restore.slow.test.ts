import { expect, it } from 'vitest';
import { createBackupListings } from '../../../../src/controller/backup-listings.ts';
import { createCliBeside, said } from '../../../cli/support/cli-with-controller.ts';
import { app, labelled } from '../data/data-cluster.ts';
import { aShop, FILES } from '../data-moves/shop.ts';

it('a restore that has waited for a move does not return the service to the emptied source', async () => {
  const shop = await aShop({ db: app('rows', labelled(FILES)) }, 2);
  const { ports, clock } = shop.sim;
  Object.assign(ports, { listings: createBackupListings(Reflect.get(ports, 'stores'), clock) });
  const to = shop.first.find((id) => id.includes('web') && id !== shop.status().backups?.[0]?.node) ?? '';
  shop.ask('move', { service: 'shop_db', to, limitMs: 300_000 });
  await shop.untilPhase('last-copy');
  const cli = await createCliBeside(shop.sim);
  const restore = (...flags: string[]) => cli.run('restore', 'demo', 'shop_db', '--yes-i-know', 'demo', ...flags);
  expect(await restore(), said(cli)).toBe(1);
  expect(said(cli)).toContain(`has moved to ${to}`);
  expect([await restore(), await restore('--undo')], said(cli)).toEqual([0, 0]);
});
