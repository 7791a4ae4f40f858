import { describe, expect, it, vi } from 'vitest';
import type { MachineId } from '../../../../src/model/ids.ts';
import { pinnedNodeFromConstraints } from '../../../../src/model/policy/pinned-node.ts';
import { sourceOn, writesIn } from '../../../../src/providers/simulated/disk-contents.ts';
import { createCliBeside, said } from '../../../cli/support/cli-with-controller.ts';
import { app, HOME, labelled } from '../data/data-cluster.ts';
import { aShop, FILES } from '../data-moves/shop.ts';

/** An operator's move that waits for its start, is canceled late or loses its stack, in a simulated cluster with two workers. */

const MINUTE = 60_000;
const SERVICES = { db: app('rows', labelled(FILES)), side: app('rows', labelled(HOME)) };

async function twoWorkers(services: object = SERVICES) {
  const shop = await aShop(services, 2);
  const { worlds, cluster, clock } = shop.sim;
  const world = () => worlds.read(cluster) ?? expect.fail('the cluster is gone');
  const from = shop.status().backups?.find(({ service }) => service === 'shop_db')?.node ?? '';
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
    /** A command that sees the present phase: after its first reconciliation, the controller waits for the command's output. */
    async promptCli(beforePass = () => {}) {
      const cli = await createCliBeside(shop.sim, { answer: 'yes' });
      const readInbox = shop.sim.hooks.beforePass;
      let passes = 0;
      shop.sim.hooks.beforePass = async () => {
        if (passes++ === 1) await vi.waitUntil(() => said(cli) !== '', { timeout: 30_000, interval: 5 });
        await readInbox?.();
        beforePass();
      };
      return cli;
    },
    isQueued: (name: string) => world().record?.intents.some(({ service }) => service === name),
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

describe('a move that is queued behind another', () => {
  it('is canceled while the canceled move before it still cleans up', async () => {
    const shop = await twoWorkers();
    shop.start();
    await shop.untilPhase('last-copy');
    shop.ask('pause', { until: shop.sim.clock.now() + 90_000 });
    await shop.untilPhase('tidy');
    shop.start();
    await shop.wait(1_000);
    const cli = await shop.promptCli();
    expect(await cli.run('move', 'demo', 'shop_db', shop.from), said(cli)).toBe(0);
    await shop.wait(MINUTE);
    expect(shop.pins()).toEqual([shop.from, shop.from]);
  });

  it('fails its command if a cancellation drops it', async () => {
    const shop = await twoWorkers({ ...SERVICES, web: app('uploads', labelled(FILES)) });
    const to = shop.pins()?.at(-1) === shop.to ? shop.from : shop.to;
    shop.start();
    await shop.untilPhase('copy');
    const cli = await shop.promptCli(() => {
      const isDue = shop.isQueued('shop_web') && shop.move()?.why === undefined;
      if (isDue) shop.ask('move', { service: 'shop_db', to: shop.from });
    });
    expect(await cli.run('move', 'demo', 'shop_web', to), said(cli)).toBe(1);
    expect(said(cli)).toContain('a cancellation has dropped it');
  });

  it('is refused without advice to rename a volume while a sharer is stopped', async () => {
    const shop = await twoWorkers();
    shop.start();
    await shop.untilPhase('last-copy');
    const cli = await shop.promptCli();
    expect(await cli.run('move', 'demo', 'shop_db', 'third'), said(cli)).toBe(2);
    expect(said(cli)).toContain('shop_side is waiting for a move');
  });

  it('does not overtake a restore that has waited for the first', async () => {
    const shop = await twoWorkers();
    const from = Date.parse(shop.status().backups?.[0]?.lastGoodAt ?? '');
    shop.start();
    await shop.untilPhase('last-copy');
    shop.ask('move', { service: 'shop_other', to: shop.to });
    shop.ask('restore', { service: 'shop_db', from, to: shop.from });
    await shop.wait(2 * MINUTE);
    expect(JSON.stringify(shop.status().backupRequests)).toContain(`has moved to ${shop.to}`);
    expect(shop.pins()).toEqual([shop.to, shop.to]);
  });
});

describe('a move that is requested while a backup has stopped its service', () => {
  it('fails its command if the service does not start on the destination', async () => {
    const shop = await twoWorkers({ db: app('rows', labelled({ ...FILES, 'skep.backup': 'stop' })) });
    const { acts, cluster, worlds, hooks } = shop.sim;
    shop.ask('save', { service: 'shop_db' });
    await shop.until(() => worlds.read(cluster)?.swarms[0]?.services[0]?.replicas === 0);
    const cli = await createCliBeside(shop.sim, { answer: 'yes' });
    const readInbox = hooks.beforePass;
    hooks.beforePass = async () => {
      await readInbox?.();
      if (shop.pins()?.[0] === shop.to && shop.machines().includes(shop.to))
        await acts.removeMachine(cluster, shop.to as MachineId);
    };
    expect(await cli.run('move', 'demo', 'shop_db', shop.to), said(cli)).toBe(1);
    expect(said(cli)).toContain('moved from');
  });
});

describe('a move whose service has left its data since the request', () => {
  it('does not make the empty volume current until an operator confirms that', async () => {
    const shop = await aShop({ db: app('rows', labelled({ 'skep.backup': 'files' })) }, 3);
    const { acts, cluster, clock } = shop.sim;
    const from = shop.status().backups?.[0]?.node ?? '';
    const [to = ''] = shop.first.filter((id) => id.includes('web') && id !== from);
    const drainAt = clock.now() + 3 * MINUTE;
    shop.ask('pause', { until: drainAt + MINUTE });
    shop.ask('move', { service: 'shop_db', to, limitMs: 5 * MINUTE });
    await shop.until(() => clock.now() >= drainAt);
    await acts.drainByHand(cluster, from as MachineId);
    await shop.untilPhase('over');
    expect(shop.status().move).toMatchObject({ state: 'NotMoved', because: expect.stringContaining(from) });
    const cli = await createCliBeside(shop.sim, { answer: 'yes' });
    expect(await cli.run('move', 'demo', 'shop_db', to), said(cli)).toBe(0);
  });
});

describe('a move that is paused during a catch-up round', () => {
  it('does not take the pause for the duration of its final copy', async () => {
    const shop = await twoWorkers();
    shop.ask('move', { service: 'shop_db', to: shop.to, limitMs: MINUTE });
    await shop.until(() => shop.move()?.rounds === 1);
    shop.ask('pause', { until: shop.sim.clock.now() + 2 * MINUTE });
    await shop.untilPhase('over');
    expect(shop.move()?.why).toBeUndefined();
  });
});

describe('a cancellation that arrives after the switch', () => {
  it('moves the service back, as its prompt says', async () => {
    const shop = await twoWorkers();
    shop.start();
    await shop.untilPhase('start');
    const cli = await shop.promptCli();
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
