import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../../src/model/commands.ts';
import { describeStep } from '../../../../src/model/step.ts';
import { moveBranches } from '../../../../src/report/cluster-branch.ts';
import { runAdvice } from '../../../support/run-advice.ts';
import { app, labelled } from '../data/data-cluster.ts';
import { aShop, DATABASE, FILES, SHOP } from './shop.ts';

/** Whole rollouts with `moveData`, in a simulated cluster. */

describe('a rollout with moveData', () => {
  it('replaces the only node as its plan says, and asks only about the address', async () => {
    const shop = await aShop({ ...SHOP, edge: { image: 'edge:1', ports: [{ target: 80, published: 80 }] } });
    shop.commit('second', { maxDowntime: '2m' });
    await shop.sim.pass();
    const forecast = shop.sim.lastForecast();
    const planned = forecast?.batches
      .flat()
      .flatMap((step) => (step.kind === 'place-service' ? `${describeStep(step)}: ${step.why}` : []));
    expect(planned).toEqual([
      expect.stringMatching(/^move shop_\w+ and shop_\w+ with shop_uploads to /),
      expect.stringMatching(
        /^move shop_db with shop_rows to .*B in the last backup; stopped for at most 2m.*two managers/,
      ),
    ]);
    const [hold] = await shop.untilHeld();
    expect([forecast?.holds, shop.seen.holds.size]).toMatchObject([[{ change: hold?.change }], 1]);
    const old = (await shop.sim.world()).swarm?.members.find(({ hostname }) => hostname === shop.first[0]);
    expect(old).toMatchObject({ role: 'worker', availability: 'active' });
    shop.ask('confirm-change', { change: hold?.change ?? '' });
    await shop.untilReady();
    expect(shop.moved()).toEqual(['shop_uploads', 'shop_rows']);
    expect([...shop.first, ...shop.machines()]).toEqual([...shop.seen.machines]);
    expect(shop.status().stacks).toMatchObject([{ running: 5 }]);
  });

  it('S38: reports its progress, and sends no alert, also for a backup that stops its service again', async () => {
    const shop = await aShop({ ...DATABASE, web: app('uploads', labelled({ ...FILES, 'skep.backup': 'stop' })) });
    shop.commit('second');
    await shop.sim.pass();
    expect(JSON.stringify(shop.sim.lastForecast()?.batches)).toContain('shop_web stops once more for its backup');
    await shop.untilPhase('bring');
    expect(JSON.stringify(moveBranches(shop.status()))).toContain(`move of shop_db  ${shop.first[0]} → `);
    await shop.until(() => shop.status().because.includes('stays until the move of shop_db is verified'));
    await shop.untilReady();
    expect([shop.moved(), [...shop.seen.alerts]]).toEqual([['shop_rows', 'shop_uploads'], []]);
  });

  it('replaces several workers without a hold, although the controller dies after each write', async () => {
    const shop = await aShop({ ...DATABASE, web: app('uploads', labelled(FILES)) }, 3);
    shop.commit('second', { maxUnavailable: 1 });
    await shop.sim.pass();
    expect(shop.sim.lastForecast()).toMatchObject({ isCut: false, holds: [] });
    shop.crashes.isOn = true;
    await shop.untilReady();
    expect([shop.moved().sort(), [...shop.seen.holds]]).toEqual([['shop_rows', 'shop_uploads'], []]);
    expect([shop.seen.machines.size, shop.machines().filter((id) => shop.first.includes(id)).length]).toEqual([7, 1]);
  });

  it.each(['data-never-starts', 'data-crashes'])(
    'keeps the old machine, and the advised move back stands: %s',
    async (machine) => {
      const shop = await aShop(DATABASE);
      const [old = ''] = shop.first;
      shop.commit(machine);
      expect(await shop.untilHeld()).toMatchObject([
        {
          reason: 'LocalDataHeld',
          why: expect.stringContaining('two managers'),
          release: expect.stringContaining(`skep move demo shop_db ${old}`),
        },
      ]);
      shop.ask('move', { service: 'shop_db', to: old, limitMs: 60_000 });
      await shop.until(() => shop.machines().length === 1);
      expect(await shop.untilHeld()).toMatchObject([{ reason: 'ReplacementHeld' }]);
      expect([shop.machines(), shop.seen.machines.size, shop.status().stacks?.[0]?.state]).toEqual([
        [old],
        2,
        'Healthy',
      ]);
    },
  );

  it.each([0, 1])(
    'removes the new node after a failed move, and waits for skep retry, with %d workers',
    async (workers) => {
      const shop = await aShop(DATABASE, workers);
      shop.commit('second', { maxDowntime: '1s' });
      expect(await shop.untilHeld()).toMatchObject([
        { reason: 'ReplacementHeld', why: expect.stringContaining('rollout.maxDowntime') },
      ]);
      shop.commit('second');
      await shop.sim.pass();
      await shop.untilHeld();
      expect([shop.machines(), shop.seen.moves.size]).toEqual([shop.first, 1]);
      shop.ask('retry', { subject: 'rollout' });
      await shop.untilReady();
      expect(shop.moved()).toEqual(['shop_rows']);
    },
  );

  type Shop = Awaited<ReturnType<typeof aShop>>;
  it.each<[string, (shop: Shop) => void]>([
    ['skep abort', (shop) => shop.ask('abort')],
    ['moveData: false', (shop) => shop.commit('second', { moveData: false })],
    ['a revert', (shop) => shop.commit('first')],
  ])('restarts a stopped service on its old node after %s, and removes the new one', async (_, interrupt) => {
    const shop = await aShop(DATABASE);
    shop.commit('second');
    await shop.untilPhase('last-copy');
    interrupt(shop);
    await shop.until(() => shop.status().nodes.length === 1 && shop.status().stacks?.[0]?.state === 'Healthy');
    expect([shop.machines(), shop.moved()]).toEqual([shop.first, []]);
  });

  it('moves a verified group back after a revert', async () => {
    const shop = await aShop(SHOP);
    shop.commit('second');
    await shop.untilPhase('over');
    shop.commit('first');
    await shop.untilReady();
    expect([shop.machines(), shop.moved(), [...shop.seen.holds]]).toEqual([
      shop.first,
      ['shop_uploads', 'shop_uploads'],
      [],
    ]);
  });

  it.each([0, 1])(
    'finishes after the advised move back, if a third spec follows a partial move, with %d workers',
    async (workers) => {
      const shop = await aShop({ ...DATABASE, web: app('uploads', labelled(FILES)) }, workers);
      const old = shop.first.find((id) => id.includes(workers > 0 ? 'web' : 'managers')) ?? '';
      shop.commit('second');
      await shop.untilPhase('over');
      shop.commit('third');
      const [hold] = await shop.untilHeld();
      await runAdvice(hold?.nextSteps?.slice(0, 1) ?? [], SKEP.move('demo', 'shop_web', old), async () =>
        shop.ask('move', { service: 'shop_web', to: old, limitMs: 60_000 }),
      );
      await shop.untilReady();
      expect(shop.moved()).toEqual(['shop_uploads', 'shop_uploads', 'shop_uploads', 'shop_rows']);
      expect([shop.seen.machines.size, shop.machines().length]).toEqual([workers + 3, workers + 1]);
    },
  );

  it('returns to one node if an operator moves one group back, and the change is reverted', async () => {
    const shop = await aShop(SHOP);
    shop.commit('second');
    await shop.until(() => shop.moved().length === 2 && shop.status().move?.state === 'Moved');
    shop.ask('move', { service: 'shop_db', to: shop.first[0] ?? '', limitMs: 60_000 });
    await shop.until(() => shop.moved().length === 3 && shop.status().move?.state === 'Moved');
    shop.commit('first');
    await shop.untilReady();
    expect(shop.machines()).toEqual(shop.first);
  });

  it('gives way to a release without downtime, and starts again after its watch', async () => {
    const shop = await aShop(DATABASE, 1);
    shop.commit('second');
    await shop.untilPhase('bring');
    shop.commit('second', {}, {}, { ...DATABASE, web: { image: 'web:1' } });
    await shop.untilReady();
    expect([...shop.seen.moves.values()].map(({ stoppedAt }) => stoppedAt !== undefined)).toEqual([false, true]);
    expect([shop.seen.machines.size, [...shop.seen.holds]]).toEqual([3, []]);
  });

  it('keeps no extra node once the window has closed', async () => {
    const shop = await aShop(DATABASE, 1);
    shop.commit('second');
    await shop.untilPhase('bring');
    shop.commit('second', {}, { maintenance: { windows: [{ start: '0 3 * * *', duration: '1h' }] } });
    expect(await shop.untilHeld()).toMatchObject([{ reason: 'OutsideWindow' }]);
    expect([shop.machines(), shop.moved()]).toEqual([shop.first, []]);
  });
});
