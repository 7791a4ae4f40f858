import { describe, expect, it } from 'vitest';
import { REMEDIATION_COMMANDS, SKEP } from '../../../../src/model/commands.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { runAdvice } from '../../../support/run-advice.ts';
import { app, HOME, labelled, mount, postgres } from '../data/data-cluster.ts';
import { anOperatedShop } from './operated-shop.ts';
import { DATABASE, FILES } from './shop.ts';

/** A return names one service, and replaces the data of all that moved with it. */

const MINUTE = 60_000;
const ROWS = mount('rows', '/rows', { read_only: true });
const UNSAVED = labelled({ ...HOME, 'skep.backup': 'none' });
const db = postgres('rows', labelled(HOME));
const web = { image: 'app:1', volumes: [mount('uploads'), ROWS], ...labelled(FILES) };

/** A rollout has just moved the services. */
async function afterSwitch(services: object) {
  const shop = await anOperatedShop(services);
  const { sim, wait } = shop;
  shop.commit('second');
  await shop.untilPhase('over');
  const { from = '', to = '' } = shop.backups()?.move ?? {};
  const back = (service: string) => SKEP.returnToSource('demo', service, from);
  return {
    ...{ ...shop, from, to, back },
    backupOf: (name: string) => shop.status().backups?.find(({ service }) => service === name),
    async destroy(node = to) {
      await sim.acts.removeMachine(sim.cluster, node as MachineId);
      await wait(MINUTE);
    },
    failReturn: (service: string) =>
      shop.withFailingSwaps(false, async () => {
        await shop.type(`${back(service)} --no-wait`);
        await shop.until(() => shop.status().backupRequests?.some(({ state }) => state === 'Failed'));
        await wait(MINUTE);
      }),
  };
}

describe('a return that names a service beside the database', () => {
  it('ends the interrupted return of the database, and backs that up', async () => {
    const shop = await afterSwitch({ db, web });
    await shop.destroy();
    await shop.failReturn('shop_db');
    const returnedAt = shop.sim.clock.now();
    await shop.type(shop.back('shop_web'));
    await shop.wait(MINUTE);
    expect.soft(Date.parse(shop.backupOf('shop_db')?.snapshot?.at ?? '')).toBeGreaterThan(returnedAt);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.until(() => shop.status().move?.state === 'Moved' && shop.status().move?.to !== shop.to);
    expect(shop.backupOf('shop_db')?.node).toBe(shop.status().move?.to);
  });

  it('does not start the database if its swap fails, although that service has no backups', async () => {
    const shop = await afterSwitch({ db, web: { image: 'app:1', volumes: [ROWS], ...UNSAVED } });
    await shop.destroy();
    await shop.type(SKEP.restore('demo', 'shop_db'));
    await shop.failReturn('shop_web');
    expect(shop.running()).toEqual([]);
    await shop.type(shop.back('shop_web'));
    expect(shop.running()).toHaveLength(2);
  });
});

describe('a return that names the database', () => {
  it('starts no service of the move if its swap fails', async () => {
    const shop = await afterSwitch({ db, web: { ...web, ...UNSAVED }, worker: app('uploads', UNSAVED) });
    await shop.destroy();
    await shop.failReturn('shop_db');
    expect(shop.running()).toEqual([]);
  });

  it('has no undo, which would empty the volume of a service that was not restored', async () => {
    const shop = await afterSwitch({ db, web });
    await shop.destroy();
    await shop.type(SKEP.restore('demo', 'shop_db'));
    await shop.type(shop.back('shop_db'));
    expect(await shop.run(SKEP.undoRestore('demo', 'shop_db'))).toBe(1);
  });

  it('says to revert the major upgrade of another database of the move', async () => {
    const reader = { image: 'app:1', volumes: [ROWS, mount('other', '/other', { read_only: true })], ...UNSAVED };
    const stack = (first: number, second: number) => ({
      db: { ...db, image: `postgres:${first}` },
      crm: postgres('other', { ...labelled(HOME), image: `postgres:${second}` }),
      reader,
    });
    const shop = await afterSwitch(stack(16, 16));
    for (const [service, files] of Object.entries({ shop_db: stack(17, 16), shop_crm: stack(17, 17) })) {
      shop.commit('second', {}, { health: { unhealthyAfter: '30m' } }, files);
      await shop.until(() => shop.status().stacks?.[0]?.change);
      await shop.type(SKEP.confirmUpgrade('demo', shop.status().stacks?.[0]?.change ?? ''));
      await shop.until(() => shop.backupOf(service)?.upgrade?.state === 'Succeeded');
    }
    await shop.type(shop.back('shop_db'));
    expect(shop.text()).toContain('from before the major upgrade of shop_crm');
  });

  it('says how to repeat a migration that ran after the move', async () => {
    const stack = (tag: number) => ({
      ...DATABASE,
      migrate: { image: `app:${tag}`, deploy: { mode: 'replicated-job' } },
    });
    const shop = await afterSwitch(stack(1));
    shop.commit('second', {}, { health: { unhealthyAfter: '30m' } }, stack(2));
    await shop.wait(2 * MINUTE);
    await shop.type(shop.back('shop_db'));
    expect(shop.text()).toContain(SKEP.retry('demo', 'job/shop_migrate'));
  });

  it('says how to activate a paused source', async () => {
    const shop = await afterSwitch(DATABASE);
    const setTo = (availability: 'pause' | 'active') =>
      shop.sim.acts.editMember(shop.sim.cluster, shop.from as MachineId, { availability });
    await setTo('pause');
    expect(await shop.run(shop.back('shop_db'))).toBe(1);
    await runAdvice(shop.text(), REMEDIATION_COMMANDS.activate('demo', shop.from), () => setTo('active'));
    await shop.type(shop.back('shop_db'));
  });
});

describe('the loss of a node after a move', () => {
  it('has a --lost-node for the service that a restore of the database has left waiting', async () => {
    const shop = await afterSwitch({ db, web });
    await shop.destroy();
    await shop.type(SKEP.restore('demo', 'shop_db'));
    await shop.type(SKEP.restoreLostNode('demo', shop.to));
    expect(shop.running()).toHaveLength(2);
    expect(shop.text().match(/restore of shop_db succeeded/g)).toHaveLength(1);
  });

  it('does not postpone the first backup from the destination, if that node is the source', async () => {
    const shop = await afterSwitch(DATABASE);
    const movedAt = shop.sim.clock.now();
    await shop.destroy(shop.from);
    expect(Date.parse(shop.backupOf('shop_db')?.snapshot?.at ?? '')).toBeGreaterThan(movedAt);
  });
});

describe('the source of a move', () => {
  it('stays if its emptied volume is removed before the move has ended', async () => {
    const shop = await anOperatedShop(DATABASE);
    shop.commit('data-never-starts');
    await shop.until(() => shop.world().machines.some(({ things }) => things?.some(({ replaced }) => replaced)));
    const { from = '', phase } = shop.backups()?.move ?? {};
    await shop.sim.acts.removeVolume(shop.sim.cluster, from as MachineId, 'shop_rows');
    await shop.wait(3 * MINUTE);
    expect([phase, shop.machines().includes(from)]).toEqual(['aside', true]);
  });

  it('stays for a restore that was requested before the verification ended', async () => {
    const shop = await afterSwitch(DATABASE);
    await shop.wait(80_000);
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.to as MachineId);
    await shop.type(`${SKEP.restore('demo', 'shop_db')} --no-wait`);
    await shop.wait(3 * MINUTE);
    expect(shop.machines()).toContain(shop.from);
  });
});
