import { describe, expect, it } from 'vitest';
import { pinnedNodeFromConstraints } from '../../../../src/model/policy/pinned-node.ts';
import { sourceOn, writesIn } from '../../../../src/providers/simulated/disk-contents.ts';
import { createCliBeside, said } from '../../../cli/support/cli-with-controller.ts';
import { app, HOME, labelled } from '../data/data-cluster.ts';
import { aShop, FILES } from '../data-moves/shop.ts';

/** An operator's move that waits for its start, is canceled late or loses its stack, in a simulated cluster with two workers. */

const MINUTE = 60_000;
const SERVICES = { db: app('rows', labelled(FILES)), side: app('rows', labelled(HOME)) };

async function twoWorkers() {
  const shop = await aShop(SERVICES, 2);
  const { worlds, cluster, clock } = shop.sim;
  const world = () => worlds.read(cluster) ?? expect.fail('the cluster is gone');
  const from = shop.status().backups?.[0]?.node ?? '';
  const to = shop.first.find((id) => id.includes('web') && id !== from) ?? '';
  return {
    ...{ ...shop, from, to },
    move: () => world().record?.backups?.move,
    start: () => shop.ask('move', { service: 'shop_db', to, limitMs: 5 * MINUTE }),
    pins: () => world().swarms[0]?.services.map(pinnedNodeFromConstraints),
    nodesWithWrites: () =>
      world().machines.flatMap((machine) =>
        Object.keys(writesIn(world(), machine, sourceOn(machine, 'shop_rows'))).length > 0 ? machine.id : [],
      ),
    async wait(ms: number) {
      const end = clock.now() + ms;
      await shop.until(() => clock.now() >= end);
    },
  };
}

describe('a move that is queued on a paused cluster', () => {
  async function aQueuedMove() {
    const shop = await twoWorkers();
    shop.ask('pause', { until: shop.sim.clock.now() + 40_000 });
    shop.start();
    await shop.wait(10_000);
    return { shop, cli: await createCliBeside(shop.sim, { answer: 'yes' }) };
  }

  it('is canceled by the command that skep move has printed', async () => {
    const { shop, cli } = await aQueuedMove();
    expect(await cli.run('move', 'demo', 'shop_db', shop.from), said(cli)).toBe(0);
    expect(said(cli)).toContain('skep resume demo');
    await shop.wait(MINUTE);
    expect(shop.pins()).toEqual([shop.from, shop.from]);
  });

  it('is not queued again by the same command', async () => {
    const { shop, cli } = await aQueuedMove();
    expect(await cli.run('move', 'demo', 'shop_db', shop.to), said(cli)).toBe(0);
    expect(shop.move()?.why).toBeUndefined();
  });
});

describe('a cancellation that arrives after the switch', () => {
  it('moves the service back, as its prompt says', async () => {
    const shop = await twoWorkers();
    shop.start();
    await shop.untilPhase('start');
    const cli = await createCliBeside(shop.sim, { answer: 'yes' });
    expect(await cli.run('move', 'demo', 'shop_db', shop.from), said(cli)).toBe(0);
    expect([said(cli), shop.pins()]).toEqual([expect.stringContaining('came too late'), [shop.from, shop.from]]);
  });
});

describe('a move whose stack is removed', () => {
  const remove = (shop: Awaited<ReturnType<typeof twoWorkers>>) =>
    shop.commit('first', {}, { stacks: [], deletionPolicy: 'Delete' });

  it('cleans up its destination', async () => {
    const shop = await twoWorkers();
    shop.start();
    await shop.untilPhase('last-copy');
    remove(shop);
    await shop.untilPhase('tidy');
    await shop.untilPhase('over');
    expect([shop.move()?.why, shop.nodesWithWrites()]).toEqual(['the service was removed', [shop.from]]);
  });

  it('has moved the data if the switch came first', async () => {
    const shop = await twoWorkers();
    shop.start();
    await shop.untilPhase('start');
    await shop.sim.pass();
    remove(shop);
    await shop.untilPhase('over');
    expect([shop.move()?.why, shop.nodesWithWrites()]).toEqual([undefined, [shop.to]]);
  });
});
