import { expect, it } from 'vitest';
import { createCliBeside, said } from '../../../cli/support/cli-with-controller.ts';
import { app, labelled } from '../data/data-cluster.ts';
import { aShop, FILES } from '../data-moves/shop.ts';

const MINUTE = 60_000;

it.each([
  ['stop', 'NotMoved'],
  ['last-copy', 'NotMoved'],
  ['aside', 'Moved'],
] as const)('a long pause from the phase %s on adds no downtime, and fails no cleanup', async (phase, state) => {
  const shop = await aShop({ db: app('rows', labelled(FILES)) }, 2);
  const { worlds, cluster, clock } = shop.sim;
  const to = shop.first.find((id) => id.includes('web') && id !== shop.status().backups?.[0]?.node) ?? '';
  shop.ask('move', { service: 'shop_db', to, limitMs: 5 * MINUTE });
  await shop.untilPhase(phase);
  const resumeAt = clock.now() + 12 * MINUTE;
  shop.ask('pause', { until: resumeAt });
  await shop.until(() => clock.now() > resumeAt - MINUTE);
  expect.soft(shop.status()).toMatchObject({ phase: 'Paused', move: { state } });
  await shop.untilPhase('over');
  expect.soft(shop.status().move?.awaySeconds).toBeLessThan(60);
  expect(worlds.read(cluster)?.record?.backups?.move?.trouble).toBeUndefined();
});

it('a late cancellation of a queued move follows the move back', async () => {
  const shop = await aShop({ db: app('rows', labelled(FILES)) }, 2);
  const { clock, hooks } = shop.sim;
  const from = shop.status().backups?.[0]?.node ?? '';
  const to = shop.first.find((id) => id.includes('web') && id !== from) ?? '';
  const resumeAt = clock.now() + 60 * MINUTE;
  shop.ask('pause', { until: resumeAt });
  shop.ask('move', { service: 'shop_db', to, limitMs: 5 * MINUTE });
  await shop.until(() => shop.status().phase === 'Paused');
  const prompt = { close: (_: string) => {} };
  const answer = new Promise<string>((close) => Object.assign(prompt, { close }));
  const cli = await createCliBeside(shop.sim, { answer: answer as never });
  const readInbox = hooks.beforePass;
  hooks.beforePass = async () => {
    await readInbox?.();
    if (said(cli).includes('drop the queued move') && clock.now() < resumeAt) await clock.step(resumeAt - clock.now());
    if (shop.status().move?.state === 'Moved') prompt.close('yes');
  };
  expect(await cli.run('move', 'demo', 'shop_db', from), said(cli)).toBe(0);
  expect(said(cli)).toContain(`moved from ${to} to ${from}`);
});
