import { expect, it } from 'vitest';
import { createBackupListings } from '../../../../src/controller/backup-listings.ts';
import { createCliBeside, said } from '../../../cli/support/cli-with-controller.ts';
import { app, labelled } from '../data/data-cluster.ts';
import { aShop, FILES } from '../data-moves/shop.ts';

it('a restore whose prompt has outlasted a move does not return the service to the emptied source', async () => {
  const shop = await aShop({ db: app('rows', labelled(FILES)) }, 2);
  const { ports, clock, hooks } = shop.sim;
  Object.assign(ports, { listings: createBackupListings(Reflect.get(ports, 'stores'), clock) });
  const from = shop.status().backups?.[0]?.node ?? '';
  const to = shop.first.find((id) => id.includes('web') && id !== from) ?? '';
  const prompt = { isSeen: false, close: (_: string) => {} };
  const answer = new Promise<string>((close) => Object.assign(prompt, { close }));
  const cli = await createCliBeside(shop.sim, { answer: answer as never });
  const readInbox = hooks.beforePass;
  hooks.beforePass = async () => {
    await readInbox?.();
    const { move, backups } = shop.status();
    if (!prompt.isSeen && said(cli).includes(`Restore shop_db on ${from}`)) {
      prompt.isSeen = true;
      shop.ask('move', { service: 'shop_db', to, limitMs: 300_000 });
    }
    if (move?.state === 'Moved' && backups?.[0]?.node === to && clock.now() > Date.parse(move.askedAt) + 60_000)
      prompt.close('yes');
  };
  const restore = (...flags: string[]) => cli.run('restore', 'demo', 'shop_db', ...flags);
  expect(await restore(), said(cli)).toBe(1);
  expect(said(cli)).toContain(`is now on ${to}`);
  expect([await restore(), await restore('--undo'), await restore('--to', from)], said(cli)).toEqual([0, 0, 0]);
});
