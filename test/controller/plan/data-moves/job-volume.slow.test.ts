import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../../src/model/commands.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { sourceOn, writesIn } from '../../../../src/providers/simulated/disk-contents.ts';
import { createCliBeside, said } from '../../../cli/support/cli-with-controller.ts';
import { runAdvice } from '../../../support/run-advice.ts';
import { app, labelled, mount } from '../data/data-cluster.ts';
import { aShop, FILES } from './shop.ts';

/** A job that shares one volume with a service, and has a second one to itself. Both volumes move with the service. */

const MINUTE = 60_000;
const LABELS = { 'skep.backup': 'none' };
const SCHEDULED = labelled(
  { ...LABELS, 'skep.schedule': '*/3 * * * *' },
  { replicas: 0, restart_policy: { condition: 'none' } },
);

/** An operator has just run the `skep move` that the hold of a rollout prints. */
async function afterMove(settings: object = SCHEDULED, others: object = {}) {
  const volumes = [mount('rows', '/rows', { read_only: true }), mount('out', '/out')];
  const dump = { image: 'app:1', volumes, ...settings };
  const shop = await aShop({ db: app('rows', labelled(FILES)), dump, ...others }, 1);
  const { worlds, cluster, clock, acts } = shop.sim;
  const world = () => worlds.read(cluster) ?? expect.fail('the cluster is gone');
  /** The nodes on which the job wrote what `shop_out` has on this node. */
  const writersIn = (node: string) => {
    const machine = world().machines.find(({ id }) => id === node);
    return Object.keys(machine ? writesIn(world(), machine, sourceOn(machine, 'shop_out')) : {}).map(
      (key) => key.split(' ')[2],
    );
  };
  const from = shop.first.find((id) => id.includes('web')) ?? '';
  await shop.until(() => writersIn(from).length > 0);
  shop.commit('second', {}, { workers: [{ name: 'web', count: 2 }] });
  const steps = () => shop.status().holds[0]?.nextSteps ?? [];
  await shop.until(() => steps().some(({ command }) => command?.startsWith('skep move')));
  const [advice, to = ''] = [steps(), shop.machines().find((id) => !shop.first.includes(id))];
  const cli = await createCliBeside(shop.sim, { answer: 'yes' });
  const type = async (line: string) => expect(await cli.run(...line.split(' ').slice(1)), said(cli)).toBe(0);
  await runAdvice(advice, SKEP.move('demo', 'shop_db', to), type);
  return {
    ...{ ...shop, from, to, advice, cli, type, writersIn },
    destroy: () => acts.removeMachine(cluster, to as MachineId),
    async wait(ms: number) {
      const end = clock.now() + ms;
      await shop.until(() => clock.now() >= end);
    },
  };
}

describe('a volume that only a job mounts', () => {
  it('is used on the destination by the next scheduled run, and does not hold the source', async () => {
    const shop = await afterMove();
    await shop.wait(8 * MINUTE);
    expect(shop.writersIn(shop.to)).toEqual([shop.from, shop.to]);
    expect(shop.machines()).not.toContain(shop.from);
    expect(JSON.stringify(shop.advice)).not.toContain('the other data');
  });

  it('does not hold the source either if the job has run once', async () => {
    const shop = await afterMove(labelled(LABELS, { mode: 'replicated-job' }));
    await shop.untilReady();
    expect([shop.machines().includes(shop.from), shop.writersIn(shop.to)]).toEqual([false, [shop.from]]);
  });

  it('does not hold the source either if only another job connects it to the service', async () => {
    const volumes = [mount('out', '/out', { read_only: true }), mount('archive', '/archive')];
    const shop = await afterMove(SCHEDULED, { archive: { image: 'app:1', volumes, ...SCHEDULED } });
    await shop.wait(8 * MINUTE);
    expect(shop.machines()).not.toContain(shop.from);
  });

  it('fails the verification if it is deleted on the destination, and returns with the service', async () => {
    const shop = await afterMove();
    await shop.wait(6_000);
    expect(await shop.sim.acts.removeVolume(shop.sim.cluster, shop.to as MachineId, 'shop_out')).toMatchObject({
      ok: true,
    });
    await shop.wait(8 * MINUTE);
    const { why, nextSteps = [] } = shop.status().holds.find(({ machine }) => machine === shop.from) ?? {};
    expect(why).toMatch(/writes of shop_dump .* either choice loses writes/);
    await runAdvice(nextSteps, SKEP.returnToSource('demo', 'shop_db', shop.from), shop.type);
    expect(shop.writersIn(shop.from)).toContain(shop.from);
  });

  it.each(['destroyed', 'working'])(
    'returns to the source with the service if the destination is %s',
    async (state) => {
      const shop = await afterMove();
      if (state === 'destroyed') await shop.destroy();
      await shop.wait(30_000);
      await shop.type(SKEP.returnToSource('demo', 'shop_db', shop.from));
      expect(said(shop.cli)).not.toContain('other data');
      await shop.wait(8 * MINUTE);
      expect(shop.writersIn(shop.from)).toEqual([shop.from, shop.from]);
    },
  );

  it('also returns after a restore onto the source, on which the job has run meanwhile', async () => {
    const shop = await afterMove();
    await shop.destroy();
    await shop.wait(MINUTE);
    await shop.type(SKEP.restoreLostNode('demo', shop.to));
    await shop.wait(8 * MINUTE);
    expect(shop.writersIn(shop.from)).toEqual([shop.from]);
    const { why, nextSteps = [] } = shop.status().holds.find(({ machine }) => machine === shop.from) ?? {};
    expect(why).toMatch(/restored data of .* either choice loses writes/);
    await runAdvice(nextSteps, SKEP.returnToSource('demo', 'shop_db', shop.from), shop.type);
    await shop.wait(8 * MINUTE);
    expect(shop.writersIn(shop.from)).toEqual([shop.from, shop.from]);
    expect(shop.status().volumes?.filter(({ moveSource }) => moveSource)).toEqual([]);
  });
});

describe('the hold of a node whose rollout is blocked by the volume of', () => {
  const db = app('rows', labelled(FILES));
  const dump = { image: 'app:1', volumes: [mount('rows', '/rows'), mount('out', '/out')], ...SCHEDULED };

  it.each([
    ['a job', dump, dump],
    ['a stopped service', app('out', labelled(LABELS)), app('out', labelled(LABELS, { replicas: 0 }))],
  ])('%s has no step that discards the live data beside it', async (_, before, after) => {
    const shop = await aShop({ backup: before, db }, 1);
    shop.commit('first', {}, {}, { backup: after, db });
    const end = shop.sim.clock.now() + 4 * MINUTE;
    await shop.until(() => shop.sim.clock.now() >= end);
    shop.commit('second', {}, {}, { backup: after, db });
    const [hold] = await shop.untilHeld();
    expect(hold?.why).toContain('no replicated service on the node uses shop_out');
    expect(hold?.why).toContain('shop_rows of service shop_db');
    expect(hold?.nextSteps?.filter(({ losesData }) => losesData)).toEqual([]);
  });
});

describe('a scheduled job that has no pin, because it was deployed on the only node', () => {
  it('runs neither on the empty volume of the new node, nor on the emptied one of the source', async () => {
    const job = labelled({ 'skep.schedule': '* * * * *' }, { replicas: 0, restart_policy: { condition: 'none' } });
    const shop = await aShop({ db: app('rows', labelled({ 'skep.backup': 'files' })), cron: app('rows', job) });
    const world = () => shop.sim.worlds.read(shop.sim.cluster) ?? expect.fail('the cluster is gone');
    const writes = () =>
      world().machines.flatMap((machine) => Object.keys(writesIn(world(), machine, sourceOn(machine, 'shop_rows'))));
    const written = new Set<string>();
    shop.commit('second');
    await shop.until(() => {
      for (const key of writes()) written.add(key);
      return !shop.machines().includes(shop.first[0] ?? '');
    });
    await shop.untilReady();
    expect(writes()).toEqual([...written]);
    expect([shop.seen.machines.size, [...shop.seen.holds]]).toEqual([2, []]);
    expect(world().swarms[0]?.services.find(({ name }) => name === 'shop_cron')?.constraints).toEqual([
      `node.hostname==${shop.machines()[0]}`,
    ]);
  });

  it('is pinned although the swarm lists no run of it, as after each release', async () => {
    const job = labelled({ 'skep.schedule': '0 3 * * *' }, { replicas: 0, restart_policy: { condition: 'none' } });
    const shop = await aShop({ db: app('rows', labelled({ 'skep.backup': 'files' })), cron: app('rows', job) });
    shop.commit('second');
    await shop.until(() => shop.machines().length === 2);
    await shop.untilPhase('copy');
    const { services = [] } = shop.sim.worlds.read(shop.sim.cluster)?.swarms[0] ?? {};
    expect(services.find(({ name }) => name === 'shop_cron')?.constraints).toEqual([`node.hostname==${shop.first[0]}`]);
  });
});
