import { expect, it } from 'vitest';
import { fail, ok } from '../../../../src/base/result.ts';
import { SKEP } from '../../../../src/model/commands.ts';
import { aDataCluster, HOME, labelled, postgres, shop as stackOf } from '../data/data-cluster.ts';
import { anOperatedShop } from './operated-shop.ts';
import { DATABASE, SHOP } from './shop.ts';

/** Docker keeps a service's previous spec. After a move by skep 0.12, that has the old pin, so the pin now gets its own update. */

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
        Object.assign(one, {
          constraints,
          labels,
          replicas,
          stack: { ...one.stack, isManualRollback: true },
          version: ++swarm.index,
        });
    return ok(undefined);
  });
  await shop.wait(MINUTE);
  expect(service().constraints).toEqual([`node.hostname==${to}`]);
  expect(shop.running()).toContain(name);
  await shop.untilReady();
});

it.each(['move', 'canceled move', 'restore'])(
  'a %s starts its services if only their pins were updated',
  async (kind) => {
    const shop = await anOperatedShop({ web: SHOP.web, cron: SHOP.cron });
    const { swarm } = shop.sim.provider;
    const place = swarm.place ?? expect.fail('the provider places no services');
    const interrupted = new Set<string>();
    swarm.place = async (ref, via, service, placement, signal) => {
      if (!placement.home || !placement.replicas) return place(ref, via, service, placement, signal);
      interrupted.add(service.id);
      await place(ref, via, service, { ...placement, replicas: 0 }, signal);
      return fail({ kind: 'conflict', what: service.id });
    };
    if (kind === 'restore') {
      const once = swarm.place;
      swarm.place = (ref, via, service, ...rest) =>
        (interrupted.has(service.id) ? place : once)(ref, via, service, ...rest);
      await shop.type(SKEP.restore('demo', 'shop_web'));
    } else {
      shop.commit('second');
      await shop.untilPhase('last-copy');
      if (kind === 'canceled move') await shop.sim.clock.step(10 * MINUTE);
      await shop.until(() => ['aside', 'tidy'].includes(shop.backups()?.move?.phase ?? ''));
    }
    expect(interrupted.size).toBe(kind === 'canceled move' ? 1 : 2);
    const replicas = shop.world().swarms[0]?.services.map((service) => [service.name, service.replicas]);
    expect(Object.fromEntries(replicas ?? [])).toEqual({ shop_web: 2, shop_cron: 1 });
  },
);

it('a stopped database keeps the node of a confirmed change, which is no rollback', async () => {
  const db = (replicas: number, constraint: string) =>
    stackOf({ db: postgres('rows', labelled(HOME, { replicas, placement: { constraints: [constraint] } })) });
  const c = await aDataCluster(db(1, 'node.role==worker'));
  const { acts, cluster, worlds } = c.sim;
  const workers = worlds.read(cluster)?.machines.flatMap(({ id, pool }) => (pool === 'web' ? id : [])) ?? [];
  const from = workers.find((id) => id === c.nodeOf('shop_db')) ?? expect.fail('the database does not run');
  const to = workers.find((id) => id !== from) ?? expect.fail('there is one worker');
  await acts.labelByHand(cluster, to, { disk: 'ssd' });
  await c.commit(db(0, 'node.role==worker'));
  await c.commit(db(0, 'node.labels.disk==ssd'));
  await c.confirm();
  await acts.removeMachine(cluster, from);
  await c.reconcile(120);
  await c.commit(db(1, 'node.labels.disk==ssd'), 120);
  expect(c.nodeOf('shop_db')).toBe(to);
});
