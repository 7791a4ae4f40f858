import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../../src/model/commands.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { problemsOf } from '../../../../src/model/problems/collect.ts';
import { runAdvice } from '../../../support/run-advice.ts';
import { app, BACKUPS, HOME, labelled, mount, postgres } from '../data/data-cluster.ts';
import { anOperatedShop } from './operated-shop.ts';
import { FILES } from './shop.ts';

/** A restore names one service, and leaves others that share its volumes waiting. */

const db = postgres('rows', labelled(HOME));
const web = {
  ...app('uploads', labelled(FILES)),
  volumes: [mount('uploads'), mount('rows', '/rows', { read_only: true })],
};
const unsavedWeb = { ...web, ...labelled({ ...HOME, 'skep.backup': 'none' }) };

async function aWorker(services: object, count = 1) {
  const shop = await anOperatedShop(services, count);
  const { sim, backups, wait } = shop;
  return {
    ...shop,
    /** Returns the source. */
    async loseDestination() {
      shop.commit('second');
      await shop.untilPhase('over');
      const { from = '', to = '' } = backups()?.move ?? {};
      await sim.acts.removeMachine(sim.cluster, to as MachineId);
      await wait(60_000);
      return from;
    },
    failSwapOf: (line: string) =>
      shop.withFailingSwaps(true, async () => {
        const ended = backups()?.results?.length;
        await shop.type(`${line} --no-wait`);
        await shop.until(() => backups()?.results?.length !== ended);
        await wait(1_000);
      }),
  };
}

describe('an interrupted restore', () => {
  it('is the only one that a sharer waits for, because its own volume is intact', async () => {
    const shop = await aWorker({ db, web });
    await shop.failSwapOf(SKEP.restore('demo', 'shop_db'));
    const { nextSteps } = shop.status().backups?.find(({ service }) => service === 'shop_web') ?? {};
    expect.soft(nextSteps).toMatchObject([{ command: SKEP.restore('demo', 'shop_db') }]);
    expect(await shop.run(SKEP.startEmpty('demo', 'shop_web'))).toBe(1);
    await shop.type(SKEP.restore('demo', 'shop_db'));
    expect(shop.running()).toHaveLength(2);
  });

  it.each(['shop_db', 'shop_web'])('starts a sharer that has had no backup since the return of %s', async (service) => {
    const shop = await aWorker({ db, web });
    await shop.type(SKEP.returnToSource('demo', service, await shop.loseDestination()));
    await shop.failSwapOf(SKEP.restore('demo', 'shop_db'));
    await shop.type(SKEP.restore('demo', 'shop_db'));
    expect(shop.running()).toHaveLength(2);
  });

  it('of that sharer keeps it stopped when the other one is repeated', async () => {
    const shop = await aWorker({ db, web });
    await shop.failSwapOf(SKEP.restore('demo', 'shop_db'));
    await shop.failSwapOf(SKEP.restore('demo', 'shop_web'));
    await shop.type(SKEP.restore('demo', 'shop_db'));
    expect(shop.running()).toEqual(['shop_db']);
  });

  it('does not start a sharer that was already waiting for a volume, which the database mounts too', async () => {
    const shop = await aWorker({ db: { ...db, volumes: [...db.volumes, mount('uploads', '/import')] }, web });
    await shop.loseDestination();
    await shop.type(SKEP.restore('demo', 'shop_db'));
    await shop.failSwapOf(SKEP.restore('demo', 'shop_db'));
    await shop.type(SKEP.restore('demo', 'shop_db'));
    expect(shop.running()).toEqual(['shop_db']);
  });
});

describe('a restore of only some volumes of a move', () => {
  it('starts a sharer whose other volumes were restored before, also when it is repeated', async () => {
    const shop = await aWorker({ db, web, worker: web }, 2);
    // With the default of `restoreBeforeStart`, nothing else would start it.
    shop.commit('first', {}, BACKUPS);
    await shop.sim.acts.removeMachine(shop.sim.cluster, shop.status().backups?.[0]?.node as MachineId);
    await shop.wait(60_000);
    await shop.type(SKEP.restore('demo', 'shop_db'));
    await shop.type(SKEP.restore('demo', 'shop_web'));
    expect(shop.running()).toHaveLength(3);
    await shop.failSwapOf(SKEP.restore('demo', 'shop_db'));
    await shop.type(SKEP.restore('demo', 'shop_db'));
    expect(shop.running()).toHaveLength(3);
  });

  it('is not advised as the later copy of the others', async () => {
    const shop = await aWorker({ db, web });
    const source = await shop.loseDestination();
    await shop.type(SKEP.restore('demo', 'shop_db'));
    await shop.wait(60_000);
    expect(shop.status().holds[0]?.nextSteps?.[0]?.command).toContain(`--undo --to ${source}`);
  });

  it('is reported for the service that writes those volumes', async () => {
    const shop = await aWorker({ web, db }, 2);
    const from = shop.status().backups?.[0]?.node;
    await shop.type(SKEP.move('demo', 'shop_db', shop.first.find((id) => id.includes('web') && id !== from) ?? ''));
    await shop.type(SKEP.restore('demo', 'shop_db'));
    expect(shop.status().notices?.find(({ kind }) => kind === 'MoveDiverged')?.subject?.name).toBe('shop_db');
  });

  it('names the volume without backups that it starts empty, and keeps its files for a return', async () => {
    const shop = await aWorker({ db, web: unsavedWeb }, 2);
    const source = await shop.loseDestination();
    await shop.type(SKEP.restore('demo', 'shop_db'));
    await shop.wait(60_000);
    expect.soft(shop.running()).toHaveLength(2);
    expect.soft(shop.status().holds[0]?.nextSteps?.at(-1)?.text).toContain('shop_uploads, which no backup has');
    const warning = /Do not restore shop_uploads, which no backup has.*/.exec(shop.text())?.[0] ?? '';
    await runAdvice(warning, SKEP.returnToSource('demo', 'shop_db', source), shop.type);
  });

  it('names that volume too if the move could not set it aside', async () => {
    const shop = await aWorker({ db, web: unsavedWeb }, 2);
    shop.commit('second');
    await shop.untilPhase('last-bring');
    const { from = '', to = '' } = shop.backups()?.move ?? {};
    await shop.sim.acts.freeze(shop.sim.cluster, from as MachineId);
    await shop.untilPhase('over');
    await shop.sim.acts.removeMachine(shop.sim.cluster, to as MachineId);
    await shop.wait(60_000);
    await shop.type(SKEP.restoreLostNode('demo', to));
    expect(shop.text()).toContain('Do not restore shop_uploads, which no backup has');
  });

  it('warns of no files without backups while the destination has them', async () => {
    const shop = await aWorker({ db, web: unsavedWeb });
    shop.commit('second');
    await shop.untilPhase('over');
    await shop.type(`${SKEP.restore('demo', 'shop_db')} --no-wait`);
    expect(shop.text()).toContain('Leave the files that the move of shop_db set aside');
    expect(shop.text()).not.toContain('which no backup has');
  });

  it.each(['a return', 'a repeated return', 'a restore'])(
    'is not brought back by the undo of %s, which would empty the others',
    async (operation) => {
      const worker = app('uploads', labelled(FILES));
      const volumes = [mount('uploads'), mount('assets', '/assets')];
      const shop = await aWorker({ worker, web: { ...worker, volumes } });
      const back = SKEP.returnToSource('demo', 'shop_web', await shop.loseDestination());
      await shop.type(SKEP.restore('demo', 'shop_worker'));
      if (operation === 'a repeated return') await shop.failSwapOf(back);
      await shop.type(operation === 'a restore' ? SKEP.restore('demo', 'shop_web') : back);
      expect(await shop.run(SKEP.undoRestore('demo', 'shop_web'))).toBe(1);
    },
  );
});

describe('a volume without backups that the database mounts too', () => {
  it('is not mistaken for data that a later backup of the database has', async () => {
    const unsaved = app('uploads', labelled({ ...HOME, 'skep.backup': 'none' }));
    const shop = await aWorker({ db: { ...db, volumes: [...db.volumes, mount('uploads', '/import')] }, web: unsaved });
    shop.commit('second');
    await shop.untilPhase('over');
    const { from = '', to = '' } = shop.backups()?.move ?? {};
    await shop.until(() => shop.backups()?.services.shop_db?.good?.node === to);
    await shop.sim.acts.removeMachine(shop.sim.cluster, to as MachineId);
    await shop.wait(60_000);
    const down = problemsOf(shop.status()).find(
      (one) => one.reason === 'ServiceDown' && one.subject?.name === 'shop_web',
    );
    expect.soft(down?.nextSteps?.[0]?.command).toBe(SKEP.returnToSource('demo', 'shop_web', from));
    await shop.type(SKEP.restore('demo', 'shop_db'));
    await shop.wait(60_000);
    const uploads = shop.status().volumes?.find(({ name, moveSource }) => name === 'shop_uploads' && moveSource);
    expect.soft(uploads?.moveSource).not.toHaveProperty('restoredFrom');
    expect.soft(shop.status().holds[0]?.nextSteps?.at(-1)?.text).toContain('shop_uploads, which no backup has');
    // The manual's way to keep both copies.
    const later = shop.status().backups?.[0]?.restored;
    await shop.type(SKEP.returnToSource('demo', 'shop_web', from));
    await shop.type(SKEP.restore('demo', 'shop_db', later));
    expect(shop.running()).toHaveLength(2);
  });
});

describe('the loss of a source on which a service was restored', () => {
  it.each(['removeMachine', 'freeze'] as const)('has steps that start every service, after %s', async (act) => {
    const shop = await aWorker({ db, web: unsavedWeb }, 2);
    shop.commit('first', {}, BACKUPS);
    const source = await shop.loseDestination();
    await shop.type(`${SKEP.restore('demo', 'shop_db')} --to ${source}`);
    await shop.wait(2 * 60_000);
    await shop.sim.acts[act](shop.sim.cluster, source as MachineId);
    await shop.wait(2 * 60_000);
    const problems = problemsOf(shop.status());
    const down = problems.filter(({ reason }) => ['ServiceDown', 'StackDegraded'].includes(reason));
    expect.soft(JSON.stringify(act === 'freeze' ? down : problems)).not.toContain('--undo --to');
    const ofWeb = down.find(({ subject }) => subject?.name === 'shop_web');
    await runAdvice(ofWeb?.nextSteps ?? [], SKEP.restoreLostNode('demo', source), shop.type);
    await shop.wait(60_000);
    expect(shop.running()).toHaveLength(2);
  });
});

describe('a sharer that --exclude leaves on the lost node', () => {
  it('is not advised to restore the service that has left it', async () => {
    const worker = app('uploads', labelled({ ...HOME, 'skep.backup': 'none' }));
    const volumes = [mount('uploads'), mount('assets', '/assets')];
    const shop = await aWorker({ worker, web: { ...app('uploads', labelled(FILES)), volumes } });
    await shop.loseDestination();
    await shop.type(`${SKEP.restore('demo', 'shop_web')} --exclude shop_uploads`);
    await shop.wait(60_000);
    const down = problemsOf(shop.status()).find(({ reason }) => reason === 'ServiceDown');
    await shop.type(down?.nextSteps?.[0]?.command ?? '');
    expect(shop.running()).toHaveLength(2);
  });
});

describe('a return that completes the unseen swap of another service', () => {
  it('offers no undo, because the journal on the node is that of the other service', async () => {
    const shop = await aWorker({ web: app('uploads', labelled(FILES)), worker: app('uploads', labelled(FILES)) });
    const source = await shop.loseDestination();
    await shop.type(SKEP.restore('demo', 'shop_web'));
    await shop.failSwapOf(SKEP.returnToSource('demo', 'shop_web', source));
    await shop.type(SKEP.returnToSource('demo', 'shop_worker', source));
    expect(await shop.run(SKEP.undoRestore('demo', 'shop_worker'))).toBe(1);
  });
});

describe('a return whose files an unseen one has swapped in, and a restore has replaced', () => {
  it('fails only once, and is then no longer advised', async () => {
    const shop = await aWorker({ db, web: unsavedWeb });
    const back = SKEP.returnToSource('demo', 'shop_web', await shop.loseDestination());
    await shop.failSwapOf(back);
    await shop.type(SKEP.restore('demo', 'shop_db'));
    expect(await shop.run(back)).toBe(1);
    await shop.wait(60_000);
    expect.soft(shop.running()).toHaveLength(2);
    expect(JSON.stringify(shop.status().holds)).not.toContain('--undo --to');
  });
});
