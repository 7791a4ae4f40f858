import { describe, expect, it } from 'vitest';
import { ON_SERVER, SKEP } from '../../../../src/model/commands.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { problemsOf } from '../../../../src/model/problems/collect.ts';
import { app, HOME, labelled } from '../data/data-cluster.ts';
import { anOperatedShop } from './operated-shop.ts';
import { DATABASE, FILES } from './shop.ts';

/** The source of a rollout's move fails before or during the final copy. */

const MINUTE = 60_000;

async function duringUpload(services: object = DATABASE) {
  const shop = await anOperatedShop(services);
  shop.commit('second');
  await shop.until(() =>
    shop.world().machines.some(({ helper }) => helper?.act.kind === 'copy' && helper.act.round === 'last'),
  );
  const { from = '', to = '' } = shop.backups()?.move ?? {};
  return { ...shop, source: from as MachineId, to };
}

describe('a source that fails during the upload of the final copy', () => {
  it('completes it if it has only a termination notice', async () => {
    const shop = await duringUpload();
    const { acts, cluster, clock } = shop.sim;
    await acts.announce(cluster, shop.source, { cause: 'spot', at: clock.now() + 2 * MINUTE });
    await shop.untilPhase('over');
    expect([shop.status().move?.state, shop.running()]).toEqual(['Moved', ['shop_db']]);
  });

  it.each([
    ['with', DATABASE],
    ['without', { ...DATABASE, web: app('uploads', labelled({ ...HOME, 'skep.backup': 'none' })) }],
  ])('leaves a service %s backups the step that finds that copy', async (_, services) => {
    const shop = await duringUpload(services);
    const { acts, cluster } = shop.sim;
    const { service = '' } = shop.backups()?.move ?? {};
    await acts.refuseDataWork(cluster, shop.source);
    await shop.wait(MINUTE);
    await acts.removeMachine(cluster, shop.source);
    await shop.wait(5 * MINUTE);
    expect(shop.world().copies?.filter(({ isFinal }) => isFinal)).toMatchObject([{ service }]);
    const down = problemsOf(shop.status()).find(
      ({ reason, subject }) => reason === 'ServiceDown' && subject?.name === service,
    );
    expect(down?.nextSteps?.find(({ command }) => command)?.command).toBe(ON_SERVER.listFinalCopies());
    if (services !== DATABASE) return;
    await shop.type(SKEP.restoreLostNode('demo', shop.source));
    expect(shop.text()).toContain(`answer no and run: ${ON_SERVER.listFinalCopies()}`);
  });
});

describe('a source that fails before the final copy', () => {
  const UNSAVED = { ...DATABASE, web: app('uploads', labelled({ ...HOME, 'skep.backup': 'none' })) };
  const SAVED = { web: app('uploads', labelled(FILES)) };

  it.each([
    ['without backups', 'removeMachine', UNSAVED],
    ['without backups', 'freeze', UNSAVED],
    ['with backups', 'removeMachine', SAVED],
  ] as const)('leaves a service %s the last round, and the step that saves it: %s', async (_, fault, services) => {
    const shop = await anOperatedShop(services);
    const move = () => shop.backups()?.move;
    shop.commit('second');
    await shop.until(() => move()?.service === 'shop_web' && move()?.phase === 'bring' && move()?.rounds === 1);
    const { from = '', copied: { id = '' } = {} } = move() ?? {};
    await shop.sim.acts[fault](shop.sim.cluster, from as MachineId);
    await shop.wait(5 * MINUTE);
    expect(shop.world().copies?.map((copy) => copy.id)).toContain(id);
    const down = problemsOf(shop.status()).find(
      ({ reason, subject }) => reason === 'ServiceDown' && subject?.name === 'shop_web',
    );
    expect(down?.nextSteps?.find(({ command }) => command)).toMatchObject({
      command: ON_SERVER.saveSnapshot(id),
      text: expect.stringContaining('may be inconsistent'),
    });
    if (services !== SAVED) return;
    await shop.type(SKEP.restoreLostNode('demo', from));
    expect(shop.text()).toContain(`answer no and run: ${ON_SERVER.saveSnapshot(id)}`);
    await shop.wait(MINUTE);
    expect(shop.status().move).not.toHaveProperty('keptRound');
  });
});

describe('a move that finishes without its source', () => {
  it.each(['pause', 'abort'])('is not canceled by skep %s', async (command) => {
    const shop = await duringUpload();
    await shop.untilPhase('last-bring');
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.to as MachineId);
    await shop.sim.acts.removeMachine(shop.sim.cluster, shop.source);
    await shop.wait(MINUTE);
    await shop.type(`skep ${command} demo`);
    await shop.wait(MINUTE);
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.to as MachineId, false);
    await shop.wait(3 * MINUTE);
    expect([shop.status().move?.state, shop.running()]).toEqual(['Moved', ['shop_db']]);
    expect(shop.status().phase === 'Paused').toBe(command === 'pause');
  });
});

describe('a pause', () => {
  it('keeps a restored service scaled to 0, while an operator fills its volume from the final snapshot', async () => {
    const shop = await anOperatedShop(DATABASE);
    const scaleTo = (replicas: number) =>
      shop.sim.worlds.change(shop.sim.cluster, null, new AbortController().signal, ({ world }) => {
        for (const swarm of world?.swarms ?? [])
          for (const service of swarm.services) Object.assign(service, { replicas, version: ++swarm.index });
      });
    await shop.type(SKEP.restore('demo', 'shop_db'));
    await shop.type('skep pause demo');
    await scaleTo(0);
    await shop.wait(10 * MINUTE);
    expect(shop.running()).toEqual([]);
    await scaleTo(1);
    await shop.type(SKEP.resume('demo'));
    await shop.untilReady();
  });
});
