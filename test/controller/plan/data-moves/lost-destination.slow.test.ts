import { describe, expect, it } from 'vitest';
import { ok } from '../../../../src/base/result.ts';
import { createBackupListings } from '../../../../src/controller/backup-listings.ts';
import { REMEDIATION_COMMANDS, SKEP } from '../../../../src/model/commands.ts';
import { parseReplacedVolume, replacedIdOf, replacedKeyOf } from '../../../../src/model/data/replaced-data.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { formatUtcTime } from '../../../../src/model/iso-time.ts';
import { isAwaitingRestore, withPinnedNode } from '../../../../src/model/policy/pinned-node.ts';
import { problemsOf } from '../../../../src/model/problems/collect.ts';
import { sourceOn, writesIn } from '../../../../src/providers/simulated/disk-contents.ts';
import { createCliBeside, said } from '../../../cli/support/cli-with-controller.ts';
import { runAdvice } from '../../../support/run-advice.ts';
import { app, BACKUPS, HOME, labelled, mount, postgres } from '../data/data-cluster.ts';
import { aShop, DATABASE, FILES } from './shop.ts';

/** The destination of a move is lost after the switch, and an operator runs the commands that skep prints. */

const UNSAVED = { db: postgres('rows', labelled({ ...HOME, 'skep.backup': 'none' })) };
const SAVED_FILES = { files: app('other', labelled(FILES)) };

/**
 * A rollout has just moved `shop_rows`.
 * @param release the services of a release that follows the switch at once, the database first
 */
async function afterSwitch(services: object = DATABASE, workers = 1, failsAside = false, release?: object) {
  const shop = await aShop(services, workers);
  const { sim } = shop;
  const world = () => sim.worlds.read(sim.cluster) ?? expect.fail('the cluster is gone');
  const move = () => world().record?.backups?.move;
  const writesOn = (node: string, volume = 'shop_rows') => {
    const machine = world().machines.find(({ id }) => id === node);
    return machine ? writesIn(world(), machine, sourceOn(machine, volume)) : {};
  };
  shop.commit('second');
  if (failsAside) {
    await shop.untilPhase('start');
    await sim.acts.refuseDataWork(sim.cluster, move()?.from as MachineId);
    if (release) shop.commit('second', {}, {}, release);
  }
  await shop.until(() => move()?.phase === 'over' && move()?.sources.includes('shop_rows'));
  const { from = '', to = '', stoppedAt = 0 } = move() ?? {};
  const cli = await createCliBeside(sim, { answer: 'yes' });
  const type = async (line: string) => expect(await cli.run(...line.split(' ').slice(1)), said(cli)).toBe(0);
  const service = `shop_${Object.keys(release ?? DATABASE)[0]}`;
  async function wait(ms: number): Promise<void> {
    const end = sim.clock.now() + ms;
    await shop.until(() => sim.clock.now() >= end);
  }
  return {
    ...{ ...shop, cli, type, wait, from, to, writesOn },
    delivered: Object.fromEntries(Object.entries(writesOn(to)).filter(([volume]) => volume.includes(from))),
    stop: formatUtcTime(stoppedAt),
    back: SKEP.returnToSource('demo', 'shop_db', from),
    destroy: () => sim.acts.removeMachine(sim.cluster, to as MachineId),
    hold: () => shop.status().holds.find(({ machine }) => machine === from),
    async untilDown() {
      const problem = () =>
        problemsOf(shop.status()).find(({ awaitsDataNode, subject }) => awaitsDataNode && subject?.name === service);
      await shop.until(problem);
      return problem()?.nextSteps ?? [];
    },
  };
}

describe('a destination that is destroyed before its first backup', () => {
  it.each([
    ['a backup', DATABASE],
    ['no backup method', { ...UNSAVED, ...SAVED_FILES }],
  ])(
    'is replaced by the files on the source, with every write up to the switch, for a service with %s',
    async (_, services) => {
      const shop = await afterSwitch(services);
      await shop.destroy();
      await shop.wait(10_000);
      expect(shop.hold()?.why).toContain(`${shop.to} no longer exists`);
      const steps = await shop.untilDown();
      expect(steps[0]).toMatchObject({ command: shop.back, text: expect.stringContaining(shop.stop) });
      await shop.until(() => shop.notifications.some((text) => text.includes('shop_db')));
      expect(shop.notifications.find((text) => text.includes('shop_db'))).toContain(shop.stop);

      await runAdvice(steps, shop.back, shop.type);
      expect(Object.keys(shop.delivered)).toHaveLength(1);
      expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
      if (services !== DATABASE) return;
      const [hold] = await shop.untilHeld();
      expect(hold?.reason).toBe('ReplacementHeld');
      await runAdvice(hold?.nextSteps ?? [], SKEP.retry('demo', 'rollout'), shop.type);
      await shop.untilReady();
      expect(shop.machines().map((node) => shop.writesOn(node))).toContainEqual(
        expect.objectContaining(shop.delivered),
      );
    },
  );

  it('keeps the source after a restore onto it and skep retry --rollout, until its files are deleted', async () => {
    const shop = await afterSwitch();
    await shop.destroy();
    const steps = await shop.untilDown();
    expect(steps[1]?.text).toContain('the older backup');
    await runAdvice(steps, SKEP.restoreLostNode('demo', shop.to), shop.type);
    expect(said(shop.cli).replace(/\s+/g, ' ')).toContain(`up to ${shop.stop}, so they are newer than this backup`);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.wait(30 * 60_000);
    const { why, nextSteps = [] } = shop.hold() ?? {};
    expect(why).toMatch(/has the writes of shop_db up to .* restored data of .* either choice loses writes/);
    expect(nextSteps).toMatchObject([{ command: shop.back, losesData: true }, { losesData: true }]);
    expect(shop.status().notices ?? []).not.toContainEqual(expect.objectContaining({ kind: 'MoveDiverged' }));

    await runAdvice(nextSteps, SKEP.removeReplaced('demo', nextSteps[1]?.command?.split(' ')[3] ?? ''), shop.type);
    await shop.untilReady();
    expect(shop.machines()).not.toContain(shop.from);
  });

  it('can still be replaced by those files after a restore, which skep restore --undo then brings back', async () => {
    const shop = await afterSwitch();
    await shop.destroy();
    await shop.untilDown();
    await shop.type(SKEP.restoreLostNode('demo', shop.to));
    const restored = Object.keys(shop.writesOn(shop.from));
    await runAdvice(shop.hold()?.nextSteps ?? [], shop.back, shop.type);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
    expect(shop.status().volumes?.filter(({ moveSource }) => moveSource)).toEqual([]);
    await shop.type(SKEP.undoRestore('demo', 'shop_db'));
    expect(Object.keys(shop.writesOn(shop.from))).toEqual(expect.arrayContaining(restored));
  });

  it('keeps the source after a restore onto it and a move of the restored data', async () => {
    const shop = await afterSwitch();
    await shop.destroy();
    await shop.untilDown();
    await shop.type(SKEP.restoreLostNode('demo', shop.to));
    const removal = shop.hold()?.nextSteps?.at(-1);
    shop.commit('second', {}, { workers: [{ name: 'web', count: 2 }] });
    const other = () =>
      shop.status().nodes.find(({ name, role, state }) => name !== shop.from && role === 'worker' && state === 'ready');
    await shop.until(other);
    await shop.type(SKEP.move('demo', 'shop_db', other()?.name ?? ''));
    await shop.wait(20 * 60_000);
    expect(shop.hold()?.nextSteps?.at(-1)).toEqual(removal);
  });

  it('keeps the source after an empty start on another node', async () => {
    const shop = await afterSwitch({ ...UNSAVED, ...SAVED_FILES });
    await shop.destroy();
    await shop.untilDown();
    const placement = { constraints: [`node.hostname==${shop.from}`] };
    const db = postgres('rows', labelled({ 'skep.backup': 'none' }, { placement }));
    shop.commit('second', {}, {}, { db, ...SAVED_FILES });
    await shop.until(() => shop.status().stacks?.[0]?.change);
    await shop.type(SKEP.confirm('demo', shop.status().stacks?.[0]?.change));
    await shop.wait(20 * 60_000);
    expect(shop.status().volumes).toContainEqual(
      expect.objectContaining({
        name: 'shop_rows',
        node: shop.from,
        moveSource: expect.objectContaining({ isDiverged: true }),
      }),
    );
  });

  it('is replaced by those files once spec.backups is back, which every report asks for', async () => {
    const shop = await afterSwitch();
    await shop.destroy();
    shop.commit('second', {}, { backups: undefined });
    await shop.untilDown();
    const setUp = SKEP.firstBackup('demo', 'REPOSITORY');
    await shop.until(() => shop.status().stacks?.[0]?.state === 'Degraded');
    for (const steps of [await shop.untilDown(), shop.status().stacks?.[0]?.nextSteps, shop.hold()?.nextSteps])
      expect(steps?.slice(0, 2).map(({ command }) => command)).toEqual([setUp, shop.back]);
    await shop.type(`${shop.back} --no-wait`);
    const request = () => shop.status().backupRequests?.[0];
    expect(request()).toMatchObject({ state: 'Queued', message: expect.stringContaining(setUp) });
    shop.commit('second');
    await shop.until(() => request()?.state === 'Succeeded');
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
  });

  it('is replaced by those files before the older backup if the service was removed and added again', async () => {
    const shop = await afterSwitch({ ...DATABASE, ...SAVED_FILES });
    Object.assign(shop.sim.ports, {
      listings: createBackupListings(Reflect.get(shop.sim.ports, 'stores'), shop.sim.clock),
    });
    shop.commit('second', {}, BACKUPS, SAVED_FILES);
    await shop.wait(20_000);
    await shop.destroy();
    await shop.wait(3 * 60_000);
    shop.commit('second', {}, BACKUPS);
    const steps = () => problemsOf(shop.status()).find(({ reason }) => reason === 'AwaitingRestore')?.nextSteps ?? [];
    await shop.until(() => steps().length > 0);
    expect(steps().slice(0, 2)).toMatchObject([
      { command: shop.back },
      { command: SKEP.restore('demo', 'shop_db'), losesData: true },
    ]);
    await runAdvice(steps(), shop.back, shop.type);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
  });

  it('returns all volumes and services of the move, whichever of them is named', async () => {
    const web = {
      ...app('uploads', labelled(FILES)),
      volumes: [...app('uploads').volumes, { type: 'volume', source: 'rows', target: '/rows', read_only: true }],
    };
    const shop = await afterSwitch({ db: postgres('rows', labelled(HOME)), web });
    const uploads = Object.keys(shop.writesOn(shop.to, 'shop_uploads')).filter((volume) => volume.includes(shop.from));
    await shop.destroy();
    await shop.untilDown();
    await shop.type(shop.back);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
    expect([uploads.length, shop.writesOn(shop.from, 'shop_uploads')]).toMatchObject([
      1,
      { [uploads[0] ?? '']: expect.any(Number) },
    ]);
    await shop.until(() => shop.status().stacks?.[0]?.state === 'Healthy');
  });
});

describe('a destination that is destroyed after the source has failed to set its files aside', () => {
  it('is replaced by those files, once the source works again', async () => {
    const shop = await afterSwitch(DATABASE, 1, true);
    await shop.destroy();
    const steps = await shop.untilDown();
    expect(steps[0]).toMatchObject({ command: shop.back, text: expect.stringContaining(shop.stop) });
    await shop.type(`${shop.back} --no-wait`);
    await shop.until(() => shop.status().backupRequests?.[0]?.state === 'Failed');
    expect(JSON.stringify(shop.status().backupRequests)).toContain('Permission denied');

    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.from as MachineId, false);
    await shop.wait(10_000);
    await runAdvice(await shop.untilDown(), shop.back, shop.type);
    expect(Object.keys(shop.delivered)).toHaveLength(1);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.untilReady();
    expect(shop.machines().map((node) => shop.writesOn(node))).toContainEqual(expect.objectContaining(shop.delivered));
  });

  it.each([
    ['the service was renamed', { pg: postgres('rows') }],
    ['a sharer was added', { pg: app('rows', labelled(HOME)), ...DATABASE }],
  ])('is replaced by those files although %s during that step', async (_, release) => {
    const shop = await afterSwitch(DATABASE, 1, true, release);
    await shop.destroy();
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.from as MachineId, false);
    const steps = await shop.untilDown();
    await runAdvice(steps.slice(0, 1), SKEP.returnToSource('demo', 'shop_pg', shop.from), shop.type);
    expect(Object.keys(shop.delivered)).toHaveLength(1);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
  });

  it('is still replaced by those files after the request of another move', async () => {
    const shop = await afterSwitch(DATABASE, 1, true);
    await shop.destroy();
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.from as MachineId, false);
    await shop.untilDown();
    shop.commit('second', {}, { workers: [{ name: 'web', count: 2 }] });
    const other = () =>
      shop.status().nodes.find(({ name, role, state }) => name !== shop.from && role === 'worker' && state === 'ready');
    await shop.until(() => other() && other()?.name !== shop.to);
    await shop.cli.run('move', 'demo', 'shop_db', other()?.name ?? '');
    await shop.wait(60_000);
    expect(shop.sim.worlds.read(shop.sim.cluster)?.record?.backups?.move?.to, said(shop.cli)).toBe(other()?.name);
    await runAdvice(await shop.untilDown(), shop.back, shop.type);
    expect(Object.keys(shop.delivered)).toHaveLength(1);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
  });

  it.each([true, false])('leaves no advice to remove them if it was discarded, with moveData: %s', async (moveData) => {
    const shop = await afterSwitch(DATABASE, 1, true);
    const { acts, cluster } = shop.sim;
    await acts.refuseDataWork(cluster, shop.from as MachineId, false);
    await acts.freeze(cluster, shop.to as MachineId);
    await shop.wait(180_000);
    await acts.labelByHand(cluster, shop.to as MachineId, { 'skep.data': 'discard' });
    shop.commit('second', { moveData });
    await shop.wait(240_000);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.wait(120_000);
    const holds = JSON.stringify(shop.status().holds);
    expect(holds).toContain(SKEP.status('demo'));
    expect(holds).not.toContain('docker volume rm');
  });

  it('is still replaced by those files after a move back that copied nothing', async () => {
    const shop = await afterSwitch(DATABASE, 1, true);
    await shop.destroy();
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.from as MachineId, false);
    await shop.untilDown();
    expect(await shop.cli.run(...SKEP.move('demo', 'shop_db', shop.from).split(' ').slice(1))).toBe(1);
    await shop.wait(60_000);
    await runAdvice(await shop.untilDown(), shop.back, shop.type);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
  });

  it('is not replaced by the empty volume that a failed move back has left there', async () => {
    const shop = await afterSwitch(DATABASE, 1, true);
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.from as MachineId, false);
    expect(await shop.cli.run('move', 'demo', 'shop_db', shop.from, '--max-downtime', '1s')).toBe(1);
    await shop.destroy();
    await shop.wait(60_000);
    expect(shop.writesOn(shop.from)).not.toMatchObject(shop.delivered);
    expect((await shop.untilDown()).map(({ command }) => command)).not.toContain(shop.back);
    expect(await shop.cli.run(...shop.back.split(' ').slice(1)), said(shop.cli)).toBe(2);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.wait(300_000);
    expect(shop.machines()).toContain(shop.from);
  });

  it('leaves those files with a warning once an older backup is restored on a third node', async () => {
    const shop = await afterSwitch(DATABASE, 1, true);
    await shop.destroy();
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.from as MachineId, false);
    shop.commit('second', {}, { workers: [{ name: 'web', count: 2 }] });
    const other = () =>
      shop
        .status()
        .nodes.find(
          ({ name, role, state }) => ![shop.from, shop.to].includes(name) && role === 'worker' && state === 'ready',
        );
    await shop.until(other);
    await shop.type(`${SKEP.restore('demo', 'shop_db')} --to ${other()?.name}`);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.until(shop.hold);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
    expect(shop.hold()?.why).toContain('may have writes that the current data lacks');
  });
});

describe('a restore on the destination after the source has failed to set its files aside', () => {
  it.each([
    ['the service has lost its backup method', UNSAVED],
    ['a major upgrade has followed', DATABASE],
  ])('fails the verification after skep retry --rollout, although %s', async (_, services) => {
    const shop = await afterSwitch(
      services === DATABASE ? { db: postgres('rows', { image: 'postgres:16' }) } : DATABASE,
      1,
      true,
    );
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.from as MachineId, false);
    await shop.type(SKEP.restore('demo', 'shop_db'));
    shop.commit('second', {}, {}, services);
    await shop.wait(60_000);
    const change = shop.status().stacks?.[0]?.change;
    if (change) await shop.type(SKEP.confirmUpgrade('demo', change));
    await shop.wait(3 * 60_000);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.wait(10 * 60_000);
    expect(shop.machines()).toContain(shop.from);
    expect(shop.hold()?.why).toContain('either choice loses writes');
  });
});

describe('an empty start on a third node after the source has failed to set its files aside', () => {
  it('fails the verification after skep retry --rollout, although that data has moved to the destination', async () => {
    const shop = await afterSwitch(DATABASE, 1, true);
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.from as MachineId, false);
    const commit = (deploy: object) =>
      shop.commit('second', {}, { workers: [{ name: 'web', count: 3 }] }, { db: postgres('rows', { deploy }) });
    const third = () =>
      shop
        .status()
        .nodes.find(
          ({ name, role, state }) => ![shop.from, shop.to].includes(name) && role === 'worker' && state === 'ready',
        )?.name;
    commit({});
    await shop.until(third);
    commit({ placement: { constraints: [`node.hostname==${third()}`] } });
    await shop.until(() => shop.status().stacks?.[0]?.change);
    await shop.type(SKEP.confirm('demo', shop.status().stacks?.[0]?.change));
    await shop.wait(2 * 60_000);
    commit({});
    await shop.wait(2 * 60_000);
    await shop.type(SKEP.move('demo', 'shop_db', shop.to));
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.wait(15 * 60_000);
    expect(shop.machines()).toContain(shop.from);
    expect(shop.hold()?.why).toContain('either choice loses writes');
  });
});

describe('a destination that is destroyed while the source sets its files aside unseen', () => {
  it('leaves those files protected after a restore onto the source and skep retry --rollout', async () => {
    const shop = await aShop(DATABASE, 1);
    const { acts, cluster, worlds, clock } = shop.sim;
    shop.commit('second');
    await shop.until(() => worlds.read(cluster)?.machines.some(({ helper }) => helper?.act.kind === 'aside'));
    const { from = '', to = '' } = worlds.read(cluster)?.record?.backups?.move ?? {};
    await acts.refuseDataWork(cluster, from as MachineId);
    await acts.removeMachine(cluster, to as MachineId);
    await shop.untilPhase('over');
    await acts.refuseDataWork(cluster, from as MachineId, false);
    await shop.untilHeld();
    const cli = await createCliBeside(shop.sim, { answer: 'yes' });
    const type = async (line: string) => expect(await cli.run(...line.split(' ').slice(1)), said(cli)).toBe(0);
    await type(SKEP.restoreLostNode('demo', to));
    await type(SKEP.retry('demo', 'rollout'));
    const end = clock.now() + 20 * 60_000;
    await shop.until(() => clock.now() >= end);
    expect(shop.machines()).toContain(from);
    const hold = shop.status().holds.find(({ machine }) => machine === from);
    expect(hold?.why).toContain('either choice loses writes');
    await runAdvice(hold?.nextSteps ?? [], SKEP.returnToSource('demo', 'shop_db', from), type);
  });
});

describe('a destination that is destroyed after an unseen end of the phase aside', () => {
  /** An operator has moved `shop_db`. The cluster has a spare worker. */
  async function afterLoss() {
    const shop = await aShop({ ...DATABASE, ...SAVED_FILES }, 4);
    const { acts, cluster, worlds } = shop.sim;
    const nodeOf = (name: string) => shop.status().backups?.find(({ service }) => service === name)?.node;
    const from = nodeOf('shop_db') as MachineId;
    const [to = '', spare = ''] = shop.first.filter(
      (id) => id.includes('web') && id !== from && id !== nodeOf('shop_files'),
    );
    shop.ask('move', { service: 'shop_db', to, limitMs: 300_000 });
    await shop.until(() => worlds.read(cluster)?.machines.some(({ helper }) => helper?.act.kind === 'aside'));
    await acts.refuseDataWork(cluster, from);
    await acts.removeMachine(cluster, to as MachineId);
    await shop.untilPhase('over');
    await acts.refuseDataWork(cluster, from, false);
    const cli = await createCliBeside(shop.sim, { answer: 'yes' });
    const type = async (line: string) => expect(await cli.run(...line.split(' ').slice(1)), said(cli)).toBe(0);
    return { ...shop, from, spare, type, back: SKEP.returnToSource('demo', 'shop_db', from) };
  }

  it('is replaced by the files on the source after the move of another service', async () => {
    const shop = await afterLoss();
    await shop.type(SKEP.move('demo', 'shop_files', shop.spare));
    const down = problemsOf(shop.status()).find(({ reason }) => reason === 'ServiceDown');
    await runAdvice(down?.nextSteps ?? [], shop.back, shop.type);
  });

  it.each(['from', 'spare'] as const)('leaves those files protected after a restore to: %s', async (node) => {
    const shop = await afterLoss();
    await shop.type(SKEP.move('demo', 'shop_files', shop.spare));
    await shop.type(`${SKEP.restore('demo', 'shop_db')} --to ${shop[node]}`);
    shop.commit('second');
    const hold = () => shop.status().holds.find(({ machine }) => machine === shop.from);
    await shop.until(() => hold() || !shop.machines().includes(shop.from));
    expect(hold()?.why).toContain('either choice loses writes');
    await runAdvice(hold()?.nextSteps ?? [], shop.back, shop.type);
  });
});

describe('the source of a move', () => {
  const side = app('rows', {
    ...labelled({ ...HOME, 'skep.backup': 'none' }),
    volumes: [mount('rows', '/rows', { read_only: true })],
  });

  it.each([
    ['with backups', HOME],
    ['without backups', { ...HOME, 'skep.backup': 'none' }],
  ])('stays for a database %s that was scaled to 0, also after a later move', async (_, labels) => {
    const stack = (replicas: number) => ({
      db: postgres('rows', labelled(labels, { replicas })),
      side,
      ...SAVED_FILES,
    });
    const shop = await afterSwitch(stack(1));
    shop.commit('second', {}, {}, stack(0));
    await shop.wait(20_000);
    await shop.cli.run('move', 'demo', 'shop_side', shop.from, '--max-downtime', '1s');
    await shop.wait(10 * 60_000);
    expect(shop.hold()?.why).toContain('shop_db is scaled to 0');
  });

  it('stays for a database that was removed, until its files are deleted', async () => {
    const shop = await afterSwitch({ db: postgres('rows', labelled(HOME)), side, ...SAVED_FILES });
    shop.commit('second', {}, {}, { side, ...SAVED_FILES });
    await shop.wait(10 * 60_000);
    const { why, nextSteps = [] } = shop.hold() ?? {};
    expect(why).toContain('shop_db was removed');
    await shop.type(nextSteps.at(-1)?.command ?? '');
    await shop.untilReady();
  });

  it('stays during a move back that outlasts the verification', async () => {
    const shop = await afterSwitch();
    await shop.wait(60_000);
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.from as MachineId);
    shop.sim.hooks.beforePass = async () => {};
    shop.ask('move', { service: 'shop_db', to: shop.from, limitMs: 300_000 });
    await shop.wait(4 * 60_000);
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.from as MachineId, false);
    await shop.untilPhase('over');
    expect(shop.status().move).toMatchObject({ to: shop.from, state: 'Moved' });
  });
});

describe('a destination that is destroyed before skep has observed the switch', () => {
  it.each([
    ['has set its files aside', false],
    ['has failed to set its files aside', true],
  ])('is replaced by the files on a source that %s', async (_, failsAside) => {
    const shop = await aShop(DATABASE, 1);
    const { acts, cluster, worlds } = shop.sim;
    shop.commit('second');
    await shop.untilPhase('start');
    const { from = '', to = '' } = worlds.read(cluster)?.record?.backups?.move ?? {};
    await shop.until(() => worlds.read(cluster)?.swarms[0]?.services[0]?.constraints.join().includes(to));
    await acts.refuseDataWork(cluster, from as MachineId, failsAside);
    await acts.removeMachine(cluster, to as MachineId);
    await shop.untilPhase('over');
    await acts.refuseDataWork(cluster, from as MachineId, false);
    await shop.untilHeld();
    const back = SKEP.returnToSource('demo', 'shop_db', from);
    expect(problemsOf(shop.status())[0]?.nextSteps?.[0]?.command).toBe(back);
    expect(shop.notifications.find((text) => text.includes('ServiceDown'))).toContain(back);
    const cli = await createCliBeside(shop.sim, { answer: 'yes' });
    expect(await cli.run(...back.split(' ').slice(1)), said(cli)).toBe(0);
  });
});

describe('the hold of a failed verification whose source is down', () => {
  it('says to bring that node back, and ends with the step that gives it up', async () => {
    const shop = await afterSwitch();
    const { acts, cluster } = shop.sim;
    const discard = REMEDIATION_COMMANDS.discardNodeData('demo', shop.from);
    await shop.type(SKEP.restore('demo', 'shop_db'));
    expect(shop.hold()?.nextSteps?.map(({ command }) => command)).not.toContain(discard);
    await acts.freeze(cluster, shop.from as MachineId);
    await shop.wait(5 * 60_000);
    const steps = shop.hold()?.nextSteps ?? [];
    expect(steps[0]?.text).toContain(`bring ${shop.from} back`);
    expect(steps.at(-1)).toMatchObject({ command: discard, losesData: true });
    await acts.labelByHand(cluster, shop.from as MachineId, { 'skep.data': 'discard' });
    await shop.untilReady();
    expect(shop.machines()).not.toContain(shop.from);
    expect(shop.status().volumes?.filter(({ moveSource }) => moveSource)).toEqual([]);
  });

  it('does not give up a source that has the current data', async () => {
    const shop = await afterSwitch();
    await shop.destroy();
    await shop.untilDown();
    await shop.type(SKEP.restoreLostNode('demo', shop.to));
    await shop.sim.acts.freeze(shop.sim.cluster, shop.from as MachineId);
    await shop.wait(5 * 60_000);
    expect(shop.hold()?.nextSteps?.[0]?.text).toContain(`bring ${shop.from} back`);
    expect(JSON.stringify(shop.hold())).not.toContain('skep.data=discard');
  });
});

describe('a volume that is deleted on the destination, and that Docker creates again before the next listing', () => {
  it('fails the verification also if that happens just before the switch', async () => {
    const shop = await aShop(DATABASE, 1);
    const { acts, cluster, worlds } = shop.sim;
    shop.commit('second');
    await shop.untilPhase('start');
    await acts.removeVolume(cluster, worlds.read(cluster)?.record?.backups?.move?.to as MachineId, 'shop_rows');
    const [hold] = await shop.untilHeld();
    expect(hold?.why).toContain('either choice loses writes');
  });

  it('fails the verification, and is replaced by the files on the source', async () => {
    const shop = await afterSwitch();
    const { acts, cluster, clock } = shop.sim;
    const remove = () => acts.removeVolume(cluster, shop.to as MachineId, 'shop_rows');
    expect(await remove()).toMatchObject({ ok: false });
    await shop.sim.worlds.change(cluster, null, AbortSignal.timeout(60_000), ({ world }) => {
      for (const task of world?.swarms[0]?.tasks ?? [])
        if (task.state === 'running') Object.assign(task, { desired: 'shutdown', state: 'failed', changesAt: null });
      return ok(undefined);
    });
    expect(await remove()).toMatchObject({ ok: true });
    await clock.step(20_000);
    expect(Object.keys(shop.writesOn(shop.to))).toEqual([expect.stringContaining(shop.to)]);
    await shop.wait(20 * 60_000);
    expect(shop.hold()?.why).toContain('either choice loses writes');
    await runAdvice(shop.hold()?.nextSteps ?? [], shop.back, shop.type);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
  });
});

describe('a destination that is lost later', () => {
  it('has its final snapshot named to a service without backups, although another service is down too', async () => {
    const shop = await afterSwitch({ ...UNSAVED, ...SAVED_FILES });
    await shop.untilReady();
    await shop.destroy();
    expect((await shop.untilDown()).map(({ command }) => command)).toContainEqual(
      expect.stringMatching(/^restic restore last-copy-.*shop_db/),
    );
  });

  it('is replaced by the files on a source that skep has already drained', async () => {
    const shop = await afterSwitch({ ...UNSAVED, ...SAVED_FILES });
    const members = () => shop.sim.worlds.read(shop.sim.cluster)?.swarms[0]?.members ?? [];
    await shop.until(() => members().find(({ hostname }) => hostname === shop.from)?.availability === 'drain');
    await shop.destroy();
    await shop.untilDown();
    await runAdvice(await shop.untilDown(), shop.back, shop.type);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
  });

  it('is replaced by its backup on such a source, if that is the only node for the service', async () => {
    const shop = await afterSwitch();
    const members = () => shop.sim.worlds.read(shop.sim.cluster)?.swarms[0]?.members ?? [];
    await shop.until(() => members().find(({ hostname }) => hostname === shop.from)?.availability === 'drain');
    await shop.destroy();
    await shop.wait(60_000);
    await runAdvice(await shop.untilDown(), SKEP.restoreLostNode('demo', shop.to), shop.type);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.untilReady();
  });

  it.each([
    ['one user', DATABASE],
    ['a user without backups', { db: app('rows', labelled(FILES)), web: app('rows', labelled(HOME)) }],
  ])('is first replaced by its backup, which is newer than the files on the source, with %s', async (_, services) => {
    const shop = await afterSwitch(services);
    await shop.wait(60_000);
    await shop.destroy();
    const commands = [SKEP.restoreLostNode('demo', shop.to), shop.back];
    expect((await shop.untilDown()).map(({ command }) => command)).toEqual(commands);
    expect(
      shop
        .hold()
        ?.nextSteps?.map(({ command }) => command)
        .slice(0, 2),
    ).toEqual(commands);
    await shop.type(SKEP.returnToSource('demo', `shop_${Object.keys(services).at(-1)}`, shop.from));
    expect(said(shop.cli).replace(/\s+/g, ' ')).toContain(
      `is newer. To restore it instead, answer no and run: ${SKEP.restore('demo', 'shop_db')}`,
    );
  });

  it('is replaced by the files on the source although the move was verified, if there is no backup', async () => {
    // The published port makes the source wait for a confirmation.
    const edge = { image: 'edge:1', ports: [{ target: 80, published: 80 }] };
    const shop = await afterSwitch({ ...UNSAVED, ...SAVED_FILES, edge });
    expect(await shop.untilHeld()).toMatchObject([{ change: expect.any(String) }]);
    await shop.destroy();
    await shop.untilDown();
    await runAdvice(await shop.untilDown(), shop.back, shop.type);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
  });
});

describe('a destination that is destroyed after two unverified moves', () => {
  it('is first replaced by the files of the later move, also in the hold of the earlier source', async () => {
    const shop = await afterSwitch(DATABASE, 2);
    const third = shop.machines().find((id) => id.includes('web') && ![shop.from, shop.to].includes(id));
    await shop.type(SKEP.move('demo', 'shop_db', third ?? ''));
    await shop.sim.acts.removeMachine(shop.sim.cluster, third as MachineId);
    shop.commit('second', { moveData: false });
    await shop.untilDown();
    const commands = shop.hold()?.nextSteps?.map(({ command }) => command);
    expect(commands?.[0]).toBe(SKEP.returnToSource('demo', 'shop_db', shop.to));
    expect(commands).toContain(shop.back);
  });
});

describe('a return of a service that also mounts another volume', () => {
  const NONE = { ...HOME, 'skep.backup': 'none' };
  const db = postgres('rows', labelled(HOME));
  const reader = (labels: object) =>
    app('uploads', { ...labelled(labels), volumes: [mount('uploads'), mount('rows', '/rows', { read_only: true })] });
  const textOf = (shop: Awaited<ReturnType<typeof afterSwitch>>) => said(shop.cli).replace(/\s+/g, ' ');

  it.each([
    ['shop_db', FILES],
    ['shop_web', FILES],
    ['shop_db', NONE],
    ['shop_web', NONE],
  ])('brings back a volume that an earlier move has emptied with a second step: %s, %o', async (service, labels) => {
    const shop = await afterSwitch({ db, web: app('uploads', labelled(labels)) });
    const [uploaded = ''] = Object.keys(shop.writesOn(shop.to, 'shop_uploads'));
    shop.commit('second', {}, {}, { db, web: reader(labels) });
    await shop.wait(25_000);
    await shop.destroy();
    await shop.untilDown();
    await shop.type(SKEP.returnToSource('demo', service, shop.from));
    await shop.wait(3 * 60_000);
    expect(textOf(shop)).toContain('These files lack a volume of shop_web');
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
    if (labels === NONE) expect(textOf(shop)).toContain('Start shop_web with shop_uploads empty');
    else expect(shop.writesOn(shop.from, 'shop_uploads')).toEqual({});

    const steps = problemsOf(shop.status()).flatMap(({ nextSteps = [] }) => nextSteps);
    const next = labels === NONE ? SKEP.returnToSource('demo', 'shop_web', shop.from) : SKEP.restore('demo');
    await runAdvice(steps, next, shop.type);
    await shop.until(() => shop.status().stacks?.[0]?.state === 'Healthy');
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
    expect(Object.keys(shop.writesOn(shop.from, 'shop_uploads'))).toContain(uploaded);
  });

  /** Both volumes have moved together, and only the database has a backup. The published port keeps the source. */
  async function afterVerification() {
    const edge = { image: 'edge:1', ports: [{ target: 80, published: 80 }] };
    const shop = await afterSwitch({ db, web: reader(NONE), edge });
    await shop.untilHeld();
    await shop.destroy();
    await shop.untilDown();
    return { ...shop, back: SKEP.returnToSource('demo', 'shop_web', shop.from) };
  }

  it('names the database that it also takes back, and the later backup of that', async () => {
    const shop = await afterVerification();
    expect(shop.hold()?.nextSteps?.[0]?.command).toBe(SKEP.restoreLostNode('demo', shop.to));
    await shop.type(shop.back);
    expect(textOf(shop)).toMatch(/The last backup of shop_db, of .*, is newer.* also in the volumes of shop_db/);
  });

  it('is still offered after the restore of that backup, and leaves the restored data in place', async () => {
    const shop = await afterVerification();
    await shop.type(SKEP.restoreLostNode('demo', shop.to));
    await shop.wait(60_000);
    expect(textOf(shop)).toContain('Do not restore shop_uploads, which no backup has');
    const steps = problemsOf(shop.status()).flatMap(({ nextSteps = [] }) => nextSteps);
    await runAdvice(steps, shop.back, shop.type);
    expect(Object.keys(shop.writesOn(shop.from))).toContainEqual(expect.stringContaining(shop.to));
    expect(Object.keys(shop.writesOn(shop.from, 'shop_uploads'))).toHaveLength(2);
  });
});

describe('a job on the moved volume that waits for a destroyed destination', () => {
  const db = app('rows', labelled(FILES));
  const scheduled = labelled({ 'skep.schedule': '* * * * *' }, { replicas: 0, restart_policy: { condition: 'none' } });

  it.each([
    ['scheduled', scheduled, {}],
    ['scheduled, and has changed', scheduled, { environment: { A: '1' } }],
    ['one-shot', { deploy: { mode: 'replicated-job' } }, { environment: { A: '1' } }],
  ])('follows the data back to the source if it is %s', async (kind, settings, release) => {
    const job = app('rows', settings);
    const shop = await afterSwitch({ db, job });
    await shop.wait(20_000);
    await shop.destroy();
    await shop.wait(2 * 60_000);
    shop.commit('second', {}, {}, { db, job: { ...job, ...release } });
    await shop.wait(60_000);
    await runAdvice(await shop.untilDown(), shop.back, shop.type);
    if (kind === 'one-shot') {
      const stack = () => shop.status().stacks?.[0];
      await shop.sim.clock.step(10 * 60_000);
      await shop.until(() => stack()?.state === 'Failed');
      await runAdvice(stack()?.nextSteps ?? [], SKEP.retry('demo', 'stack/shop'), shop.type);
    }
    await shop.wait(2 * 60_000);
    expect(shop.status().stacks?.[0]?.state, shop.status().stacks?.[0]?.because).toBe('Healthy');
  });
});

describe('a service that completes, on the volume of one that keeps running', () => {
  const migrate = app('rows', { image: 'app:finishes-1s', deploy: { restart_policy: { condition: 'on-failure' } } });

  it('fails neither a move nor a return', async () => {
    const shop = await afterSwitch({ db: app('rows', labelled(FILES)), migrate });
    expect.soft(shop.status().move?.because).toBe(`running on ${shop.to}`);
    await shop.destroy();
    await runAdvice(await shop.untilDown(), shop.back, shop.type);
  });
});

describe('a service that is pinned to the source again by hand before its move has ended', () => {
  it('fails the verification by its empty start, and can return to its files', async () => {
    const shop = await aShop(DATABASE, 1);
    const { sim } = shop;
    const move = () => sim.worlds.read(sim.cluster)?.record?.backups?.move;
    shop.commit('data-never-starts');
    await shop.untilPhase('aside');
    const { from = '' } = move() ?? {};
    const end = sim.clock.now() + 10_000;
    await shop.until(() => sim.clock.now() >= end);
    expect(move()?.phase).toBe('aside');
    await sim.worlds.change(sim.cluster, null, AbortSignal.timeout(60_000), ({ world }) => {
      for (const swarm of world?.swarms ?? []) {
        for (const service of swarm.services)
          Object.assign(service, withPinnedNode(service, from), { version: ++swarm.index });
        for (const task of swarm.tasks) Object.assign(task, { desired: 'shutdown', state: 'failed', changesAt: null });
      }
      return ok(undefined);
    });
    const holds = await shop.untilHeld();
    expect(holds).toMatchObject([{ why: expect.stringContaining('either choice loses writes') }]);
    const cli = await createCliBeside(sim, { answer: 'yes' });
    await runAdvice(holds[0]?.nextSteps ?? [], SKEP.returnToSource('demo', 'shop_db', from), async (line) =>
      expect(await cli.run(...line.split(' ').slice(1)), said(cli)).toBe(0),
    );
  });
});

describe('a destination that was the second of two managers', () => {
  it('is replaced by the files on the source after skep recover', async () => {
    const shop = await afterSwitch(DATABASE, 0);
    await shop.destroy();
    await shop.until(() => shop.status().holds.some(({ reason }) => reason === 'QuorumLost'));
    await shop.type(`${SKEP.recover('demo')} --yes-i-know demo`);
    await runAdvice(await shop.untilDown(), shop.back, shop.type);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
  });
});

describe('a major upgrade on the destination', () => {
  const withVersion = (major: number) => ({ db: postgres('rows', { ...labelled(HOME), image: `postgres:${major}` }) });
  async function afterUpgrade() {
    const shop = await afterSwitch(withVersion(16));
    shop.commit('second', {}, {}, withVersion(17));
    await shop.until(() => shop.status().stacks?.[0]?.change);
    await shop.type(SKEP.confirmUpgrade('demo', shop.status().stacks?.[0]?.change ?? ''));
    await shop.until(() => shop.status().backups?.[0]?.upgrade?.state === 'Succeeded');
    return shop;
  }

  it('does not fail the verification', async () => {
    const shop = await afterUpgrade();
    await shop.until(() => !shop.machines().includes(shop.from));
    expect([...shop.seen.holds].filter((hold) => hold.includes('not verified'))).toEqual([]);
  });

  it('is undone by a return to the files on the source', async () => {
    const shop = await afterUpgrade();
    await shop.type(shop.back);
    expect((await shop.sim.world()).swarm?.services[0]?.image).toContain('postgres:16');
  });
});

describe('a destination that refuses data work after the switch', () => {
  it('is held after ten minutes, and verifies the move once its backup works', async () => {
    const shop = await afterSwitch();
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.to as MachineId);
    await shop.wait(11 * 60_000);
    expect(shop.hold()?.why).toContain('Permission denied');
    // A move back would wait for the same node, and block the return.
    expect(shop.hold()?.nextSteps?.map(({ command }) => command)).not.toContain(
      SKEP.move('demo', 'shop_db', shop.from),
    );
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.to as MachineId, false);
    await shop.untilReady();
  });
});

describe('a destination that is only partitioned', () => {
  it('holds nothing, has the same advice, and verifies the move after its return', async () => {
    const shop = await afterSwitch();
    await shop.sim.acts.cutOff(shop.sim.cluster, shop.to as MachineId);
    expect((await shop.untilDown()).map(({ command }) => command)).toContain(shop.back);
    expect(shop.hold()).toBeUndefined();
    await shop.sim.acts.heal(shop.sim.cluster, shop.to as MachineId);
    await shop.untilReady();
    expect(shop.machines()).not.toContain(shop.from);
  });

  it('may still accept writes, so the return says to shut it down', async () => {
    const shop = await afterSwitch();
    await shop.sim.acts.cutOff(shop.sim.cluster, shop.to as MachineId);
    await runAdvice(await shop.untilDown(), shop.back, shop.type);
    expect(said(shop.cli).replace(/\s+/g, ' ')).toContain(`If ${shop.to} is still serving clients, shut it down first`);
  });
});

describe('the hold of a destination that is down', () => {
  it.each([
    ['has set its files aside', false],
    ['has failed to set its files aside', true],
  ])('has no step that also discards a source that %s', async (_, failsAside) => {
    const shop = await afterSwitch(DATABASE, 1, failsAside);
    await shop.sim.acts.freeze(shop.sim.cluster, shop.to as MachineId);
    const hold = () => shop.status().holds.find(({ machine }) => machine === shop.to);
    await shop.until(hold);
    expect(hold()?.nextSteps?.filter(({ losesData }) => losesData)).toMatchObject([
      { command: expect.stringContaining(`node update --label-add skep.data=discard ${shop.to}`) },
    ]);
  });
});

describe('skep restore --undo --to', () => {
  const requestOf = ({ status }: Awaited<ReturnType<typeof afterSwitch>>) => status().backupRequests?.at(-1);

  it('fails without stopping the service if the source refuses data work', async () => {
    const shop = await afterSwitch();
    const tasks = async () => (await shop.sim.world()).swarm?.tasks.map(({ id }) => id);
    const before = await tasks();
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.from as MachineId);
    await shop.type(`${shop.back} --no-wait`);
    await shop.wait(30_000);
    expect(requestOf(shop)).toMatchObject({ state: 'Running', message: expect.stringContaining('Permission denied') });
    await shop.wait(120_000);
    expect(requestOf(shop)).toMatchObject({ state: 'Failed', message: expect.stringContaining('Permission denied') });
    expect(await tasks()).toEqual(before);
  });

  it('starts the service on the destination again if the source refuses data work during the swap', async () => {
    const shop = await afterSwitch();
    const { sim } = shop;
    await shop.type(`${shop.back} --no-wait`);
    await shop.until(() => sim.worlds.read(sim.cluster)?.record?.backups?.operation?.phase === 'swap');
    await sim.acts.refuseDataWork(sim.cluster, shop.from as MachineId);
    await shop.wait(12 * 60_000);
    expect(requestOf(shop)).toMatchObject({ state: 'Failed', message: expect.stringContaining('Permission denied') });
    expect(shop.status().stacks?.[0]?.state).toBe('Healthy');
  });

  it('does not start a service without backups on its own half-swapped data, and can be repeated', async () => {
    const shop = await afterSwitch({ ...UNSAVED, ...SAVED_FILES });
    const { sim } = shop;
    await shop.destroy();
    await shop.untilDown();
    const placement = { constraints: [`node.hostname==${shop.from}`] };
    const db = postgres('rows', labelled({ 'skep.backup': 'none' }, { placement }));
    shop.commit('second', {}, {}, { db, ...SAVED_FILES });
    await shop.until(() => shop.status().stacks?.[0]?.change);
    await shop.type(SKEP.confirm('demo', shop.status().stacks?.[0]?.change));
    await shop.wait(2 * 60_000);
    const data = sim.provider.data ?? expect.fail('there is no data work');
    const { observe } = data;
    data.observe = async (...args) => {
      const { work } = sim.worlds.read(sim.cluster)?.record?.backups ?? {};
      return work?.act.kind === 'swap' ? ok({ id: work.id, result: { problem: 'I/O error' } }) : observe(...args);
    };
    await shop.type(`${shop.back} --no-wait`);
    await shop.until(() => requestOf(shop)?.state === 'Failed');
    await shop.wait(60_000);
    const service = (await sim.world()).swarm?.services.find(({ name }) => name === 'shop_db');
    expect(service && isAwaitingRestore(service)).toBe(true);
    Object.assign(data, { observe });
    await runAdvice(shop.hold()?.nextSteps ?? [], shop.back, shop.type);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
  });

  it('says how to cancel a move back that it waits for', async () => {
    const shop = await afterSwitch();
    const { beforePass } = shop.sim.hooks;
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.to as MachineId);
    shop.sim.hooks.beforePass = async () => {};
    shop.ask('move', { service: 'shop_db', to: shop.from, limitMs: 300_000 });
    await shop.untilPhase('copy');
    Object.assign(shop.sim.hooks, { beforePass });
    await shop.type(`${shop.back} --no-wait`);
    const cancel = SKEP.move('demo', 'shop_db', shop.to);
    expect(requestOf(shop)?.message).toContain(cancel);
    await shop.type(cancel);
    await shop.until(() => requestOf(shop)?.state === 'Succeeded');
  });

  it('starts the service on the destination again if the source is destroyed during the swap', async () => {
    const shop = await afterSwitch();
    const { sim } = shop;
    await shop.type(`${shop.back} --no-wait`);
    await shop.until(() => sim.worlds.read(sim.cluster)?.record?.backups?.operation?.phase === 'swap');
    await sim.acts.removeMachine(sim.cluster, shop.from as MachineId);
    await shop.until(() => requestOf(shop)?.state === 'Failed');
    expect(requestOf(shop)?.message).toContain('The live data was not changed');
    await shop.untilReady();
    expect(shop.writesOn(shop.to)).toMatchObject(shop.delivered);
  });

  it.each([
    ['starts the service on the destination again', false],
    ['is advised again after the loss of the destination', true],
  ])('%s if the source goes down during the swap', async (_, isLost) => {
    const shop = await afterSwitch();
    const { sim } = shop;
    if (isLost) await shop.destroy().then(shop.untilDown);
    await shop.type(`${shop.back} --no-wait`);
    await shop.until(() => sim.worlds.read(sim.cluster)?.record?.backups?.operation?.phase === 'swap');
    await sim.acts.freeze(sim.cluster, shop.from as MachineId);
    await shop.until(() => requestOf(shop)?.state === 'Failed');
    await shop.wait(60_000);
    expect([...shop.seen.holds].filter((hold) => hold.includes('other data'))).toEqual([]);
    const advised = [expect.stringMatching(/^restic restore last-copy-/), shop.back];
    if (isLost) expect((await shop.untilDown()).flatMap(({ command }) => command ?? [])).toEqual(advised);
    else expect(shop.status().stacks?.[0]?.state).toBe('Healthy');
  });

  it.each([
    ['before', true],
    ['after', false],
  ])('can be repeated if its swap has ended unseen, and the destination is lost %s that', async (_, isLostFirst) => {
    const shop = await afterSwitch();
    const { acts, cluster, worlds } = shop.sim;
    const from = shop.from as MachineId;
    if (isLostFirst) await shop.destroy().then(shop.untilDown);
    await shop.type(`${shop.back} --no-wait`);
    await shop.until(() => worlds.read(cluster)?.machines.some(({ helper }) => helper?.act.kind === 'swap'));
    await acts.refuseDataWork(cluster, from);
    await acts.cutOff(cluster, from);
    await shop.until(() => requestOf(shop)?.state === 'Failed');
    if (!isLostFirst) await shop.destroy();
    await acts.refuseDataWork(cluster, from, false);
    await acts.heal(cluster, from);
    await shop.wait(10 * 60_000);
    expect(shop.machines()).toContain(from);
    await runAdvice(await shop.untilDown(), shop.back, shop.type);
    expect(shop.writesOn(from)).toMatchObject(shop.delivered);
    expect(shop.status().volumes?.filter(({ moveSource }) => moveSource)).toEqual([]);
  });

  async function swapUnseen(shop: Awaited<ReturnType<typeof afterSwitch>>): Promise<void> {
    const { acts, cluster, worlds } = shop.sim;
    const from = shop.from as MachineId;
    await shop.type(`${shop.back} --no-wait`);
    await shop.until(() => worlds.read(cluster)?.machines.some(({ helper }) => helper?.act.kind === 'swap'));
    await acts.refuseDataWork(cluster, from);
    await acts.cutOff(cluster, from);
    await shop.until(() => requestOf(shop)?.state === 'Failed');
    await acts.refuseDataWork(cluster, from, false);
    await acts.heal(cluster, from);
    await shop.wait(60_000);
  }

  it('is advised before the older backup after an unseen swap, and names the replaced data once it was repeated', async () => {
    const shop = await afterSwitch();
    await shop.destroy();
    await shop.untilDown();
    await shop.type(SKEP.restoreLostNode('demo', shop.to));
    await swapUnseen(shop);
    expect
      .soft(problemsOf(shop.status()).find(({ reason }) => reason === 'AwaitingRestore')?.nextSteps)
      .toMatchObject([{ command: shop.back }, { command: SKEP.restore('demo', 'shop_db'), losesData: true }]);
    await shop.type(shop.back);
    expect(said(shop.cli).replace(/\s+/g, ' ')).toMatch(/--undo cannot reverse this.* is in skep-replaced-shop_db/);
  });

  it('does not succeed once the files that an unseen swap had placed were replaced and removed', async () => {
    const shop = await afterSwitch();
    await shop.destroy();
    await shop.untilDown();
    await swapUnseen(shop);
    await shop.type(SKEP.restore('demo', 'shop_db'));
    const [volume = ''] = /skep-replaced-shop_db_before_\S+-0/.exec(said(shop.cli)) ?? [];
    const key = replacedKeyOf(parseReplacedVolume(volume) ?? expect.fail(said(shop.cli)));
    await shop.type(SKEP.removeReplaced('demo', replacedIdOf(shop.from, key)));
    expect(await shop.cli.run(...shop.back.split(' ').slice(1)), said(shop.cli)).not.toBe(0);
  });

  it('does not start a service without backups on the source after a failed swap, and can be repeated', async () => {
    const shop = await afterSwitch({ ...UNSAVED, ...SAVED_FILES });
    const { sim } = shop;
    const data = sim.provider.data ?? expect.fail('there is no data work');
    const { observe } = data;
    data.observe = async (...args) => {
      const { work } = sim.worlds.read(sim.cluster)?.record?.backups ?? {};
      return work?.act.kind === 'swap' ? ok({ id: work.id, result: { problem: 'I/O error' } }) : observe(...args);
    };
    await shop.destroy();
    await shop.untilDown();
    await shop.type(`${shop.back} --no-wait`);
    await shop.until(() => requestOf(shop)?.state === 'Failed');
    await shop.wait(60_000);
    expect(shop.writesOn(shop.from)).toEqual({});
    Object.assign(data, { observe });
    await runAdvice(await shop.untilDown(), shop.back, shop.type);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
  });

  it('includes a volume that the record does not list, because its data may be discarded', async () => {
    const volumes = [mount('rows', '/rows', { read_only: true }), mount('cache', '/cache')];
    const web = { image: 'app:1', volumes, ...labelled({ 'skep.data': 'discard', 'skep.backup': 'none' }) };
    const shop = await afterSwitch({ db: postgres('rows', labelled(HOME)), web });
    await shop.type(shop.back);
    expect(shop.writesOn(shop.from)).toMatchObject(shop.delivered);
    expect(Object.keys(shop.writesOn(shop.from, 'shop_cache'))).toHaveLength(2);
  });

  it('does not advise the move back if a release has added a volume', async () => {
    const shop = await afterSwitch();
    const db = { ...DATABASE.db, volumes: [...DATABASE.db.volumes, mount('extra', '/extra')] };
    shop.commit('second', {}, {}, { db });
    await shop.wait(20_000);
    expect(await shop.cli.run(...shop.back.split(' ').slice(1))).toBe(1);
    expect(requestOf(shop)?.message).toContain('first deploy shop_db without shop_extra');
    shop.commit('second');
    await shop.wait(20_000);
    await shop.type(shop.back);
  });

  it('keeps the data of a destination that works, and refuses any other node than the source', async () => {
    const shop = await afterSwitch();
    expect(await shop.cli.run('restore', 'demo', 'shop_db', '--undo', '--to', shop.to)).toBe(2);
    expect(said(shop.cli)).toContain(`(allowed: ${shop.from})`);
    await shop.type(shop.back);
    await shop.wait(20 * 60_000);
    expect(Object.keys(shop.writesOn(shop.to))).toContainEqual(expect.stringContaining(shop.to));
    expect(shop.status().volumes).toContainEqual(expect.objectContaining({ node: shop.from, state: 'Bound' }));
  });
});
