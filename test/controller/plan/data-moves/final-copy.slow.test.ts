import { describe, expect, it } from 'vitest';
import { ON_SERVER, SKEP } from '../../../../src/model/commands.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { problemsOf } from '../../../../src/model/problems/collect.ts';
import { app, HOME, labelled } from '../data/data-cluster.ts';
import { anOperatedShop } from './operated-shop.ts';
import { DATABASE, FILES } from './shop.ts';

/** The source of a move fails before or during the final copy. */

const MINUTE = 60_000;

type Shop = Awaited<ReturnType<typeof anOperatedShop>>;

const isUploadingFinalCopy = (shop: Shop): boolean =>
  shop.world().machines.some(({ helper }) => helper?.act.kind === 'copy' && helper.act.round === 'last');

/** The first command in the alert of a service that is down. */
const firstCommandFor = (service: string, shop: Shop): string | undefined =>
  problemsOf(shop.status())
    .find(({ reason, subject }) => reason === 'ServiceDown' && subject?.name === service)
    ?.nextSteps?.find(({ command }) => command)?.command;

async function duringUpload(services: object = DATABASE) {
  const shop = await anOperatedShop(services);
  shop.commit('second');
  await shop.until(() => isUploadingFinalCopy(shop));
  const { from = '', to = '' } = shop.backups()?.move ?? {};
  return { ...shop, source: from as MachineId, to };
}

describe('a source that fails during the upload of the final copy', () => {
  it.each([undefined, 'abort', 'pause'])('completes it if it has only a termination notice: %s', async (command) => {
    const shop = await duringUpload();
    const { acts, cluster, clock } = shop.sim;
    await acts.announce(cluster, shop.source, { cause: 'spot', at: clock.now() + 2 * MINUTE });
    if (command) await shop.type(`skep ${command} demo`);
    await shop.wait(MINUTE);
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
    expect(firstCommandFor(service, shop)).toBe(ON_SERVER.listFinalCopies());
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
    expect(firstCommandFor('shop_web', shop)).toBe(ON_SERVER.saveSnapshot(id));
    if (services !== SAVED) return;
    await shop.type(SKEP.restoreLostNode('demo', from));
    expect(shop.text()).toContain(`answer no and run: ${ON_SERVER.saveSnapshot(id)}`);
    await shop.wait(MINUTE);
    expect(shop.status().move).not.toHaveProperty('keptRound');
  });

  it('leaves that step to a service without backups also if the node is lost days after a cancellation', async () => {
    const shop = await anOperatedShop(UNSAVED);
    const move = () => shop.backups()?.move;
    shop.commit('second');
    await shop.until(() => move()?.service === 'shop_web' && move()?.phase === 'bring');
    await shop.type(SKEP.abort('demo'));
    await shop.untilPhase('over');
    const { from = '', copied: { id = '' } = {} } = move() ?? {};
    await shop.sim.clock.step(2 * 24 * 60 * MINUTE);
    await shop.wait(3 * MINUTE);
    expect(shop.status()).not.toHaveProperty('move');
    await shop.sim.acts.freeze(shop.sim.cluster, from as MachineId);
    await shop.wait(5 * MINUTE);
    expect(shop.world().copies?.map((copy) => copy.id)).toContain(id);
    expect(firstCommandFor('shop_web', shop)).toBe(ON_SERVER.saveSnapshot(id));
  });
});

describe('the source of skep move', () => {
  /** The command would wait for the end of the move, so the request bypasses it. */
  async function moveUntil(shop: Shop, to: string, isDone: () => unknown): Promise<void> {
    const { hooks } = shop.sim;
    const { beforePass } = hooks;
    hooks.beforePass = async () => {};
    shop.ask('move', { service: 'shop_db', to, limitMs: 5 * MINUTE });
    await shop.until(isDone);
    hooks.beforePass = beforePass;
  }

  it.each([
    ['upload', 'freeze'],
    ['download of a round', 'removeMachine'],
  ] as const)('has its later copy named as soon as it is down, after a failure during the %s', async (when, fault) => {
    const shop = await anOperatedShop(DATABASE, 2);
    const move = () => shop.backups()?.move;
    const from = shop.status().backups?.[0]?.node as MachineId;
    const to = shop.machines().find((id) => id.includes('web') && id !== from) ?? '';
    await moveUntil(shop, to, () =>
      when === 'upload' ? isUploadingFinalCopy(shop) : move()?.phase === 'bring' && move()?.rounds === 1,
    );
    const command = when === 'upload' ? ON_SERVER.listFinalCopies() : ON_SERVER.saveSnapshot(move()?.copied?.id ?? '');
    await shop.sim.acts[fault](shop.sim.cluster, from);
    await shop.wait(90_000);
    expect.soft(firstCommandFor('shop_db', shop)).toBe(command);
    await shop.type(SKEP.restoreLostNode('demo', from));
    expect(shop.text()).toContain(`answer no and run: ${command}`);
  });

  it('has it kept by a retry and a return, although an earlier move to that node has failed to set its files aside', async () => {
    const shop = await anOperatedShop(DATABASE, 2);
    const { acts, cluster } = shop.sim;
    const move = () => shop.backups()?.move;
    shop.commit('second');
    await shop.untilPhase('start');
    const [first, second] = [move()?.from as MachineId, move()?.to as MachineId];
    await acts.refuseDataWork(cluster, first);
    await shop.untilPhase('over');
    await acts.refuseDataWork(cluster, first, false);
    await shop.wait(3 * MINUTE);
    const third = shop.machines().find((id) => id.includes('web') && id !== first && id !== second) ?? '';
    await moveUntil(shop, third, () => move()?.from === second && move()?.phase === 'bring');
    const snapshot = move()?.copied?.id ?? '';
    await acts.removeMachine(cluster, second);
    await shop.wait(3 * MINUTE);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.wait(MINUTE);
    expect(shop.world().copies?.map(({ id }) => id)).toContain(snapshot);
    expect(firstCommandFor('shop_db', shop)).toBe(ON_SERVER.saveSnapshot(snapshot));
    const [access, step] = shop.status().holds.find(({ what }) => what === `replace ${first}`)?.nextSteps ?? [];
    expect(access?.text).toContain('restore access to it');
    await shop.run(step?.command ?? '');
    expect(shop.text()).toContain(SKEP.returnToSource('demo', 'shop_db', first));
    await shop.type(SKEP.returnToSource('demo', 'shop_db', first));
    expect(shop.world().copies?.map(({ id }) => id)).toContain(snapshot);
  });

  it('has it named by the prompt of a return too, if the move was a move back', async () => {
    const shop = await anOperatedShop(DATABASE);
    const move = () => shop.backups()?.move;
    shop.commit('second');
    await shop.untilPhase('over');
    const { from = '', to = '' } = move() ?? {};
    await moveUntil(shop, from, () => move()?.to === from && move()?.phase === 'bring');
    const snapshot = move()?.copied?.id ?? '';
    await shop.sim.acts.removeMachine(shop.sim.cluster, to as MachineId);
    await shop.wait(90_000);
    await shop.type(SKEP.returnToSource('demo', 'shop_db', from));
    expect(shop.text()).toContain(`answer no and run: ${ON_SERVER.saveSnapshot(snapshot)}`);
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
    expect(shop.status().holds.map(({ reason }) => reason)).toContain('DataMissing');
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.to as MachineId, false);
    await shop.wait(3 * MINUTE);
    expect([shop.status().move?.state, shop.running()]).toEqual(['Moved', ['shop_db']]);
    expect(shop.status().phase === 'Paused').toBe(command === 'pause');
  });
});

describe('a pause', () => {
  it('after the switch does not hide the final snapshot if both nodes are lost', async () => {
    const shop = await anOperatedShop(DATABASE, 2);
    const { acts, cluster } = shop.sim;
    shop.commit('second');
    await shop.untilPhase('start');
    const { from = '', to = '', copied } = shop.backups()?.move ?? {};
    await acts.refuseDataWork(cluster, from as MachineId);
    await shop.untilPhase('aside');
    await shop.type('skep pause demo');
    await shop.wait(MINUTE);
    for (const id of [from, to]) await acts.removeMachine(cluster, id as MachineId);
    await shop.wait(3 * MINUTE);
    expect(shop.backups()?.move?.phase).toBe('aside');
    expect(firstCommandFor('shop_db', shop)).toBe(ON_SERVER.saveSnapshot(copied?.id ?? ''));
  });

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
