import { expect, it } from 'vitest';
import { ok } from '../../../../src/base/result.ts';
import { anOperatedShop } from './operated-shop.ts';
import { DATABASE, SHOP } from './shop.ts';

/** After a move by skep 0.12, or by a controller that died at the switch, Docker's previous spec is the stopped one. */

const MINUTE = 60_000;

it.each([
  ['shop_db', 'unverified', DATABASE],
  ['shop_db', 'finished', DATABASE],
  ['shop_web', 'finished', { web: SHOP.web, cron: SHOP.cron }],
  ['shop_cron', 'finished', { web: SHOP.web, cron: SHOP.cron }],
])('%s starts on its data after docker service rollback, while its move is %s', async (name, state, services) => {
  const shop = await anOperatedShop(services);
  const service = () => shop.world().swarms[0]?.services.find((one) => one.name === name) ?? expect.fail(name);
  shop.commit('second');
  await shop.untilPhase('last-bring');
  const { constraints, labels, replicas } = service();
  await shop.untilPhase('over');
  await (state === 'finished' ? shop.untilReady() : shop.wait(MINUTE));
  const to = shop.backups()?.move?.to;
  await shop.sim.worlds.change(shop.sim.cluster, null, AbortSignal.timeout(MINUTE), ({ world }) => {
    for (const swarm of world?.swarms ?? [])
      for (const one of swarm.services.filter((candidate) => candidate.name === name))
        Object.assign(one, { constraints, labels, replicas, version: ++swarm.index });
    return ok(undefined);
  });
  await shop.wait(MINUTE);
  expect(service().constraints).toEqual([`node.hostname==${to}`]);
  expect(shop.running()).toContain(name);
  await shop.untilReady();
});
