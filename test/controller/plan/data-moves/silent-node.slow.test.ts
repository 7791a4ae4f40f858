import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../../src/model/commands.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { problemsOf } from '../../../../src/model/problems/collect.ts';
import { labelled, postgres } from '../data/data-cluster.ts';
import { anOperatedShop } from './operated-shop.ts';
import { DATABASE } from './shop.ts';

/** A node does not respond, or stays ready but refuses the data work of a backup or a restore. */

const MINUTE = 60_000;

async function afterSwitch(services: object, workers = 1) {
  const shop = await anOperatedShop(services, workers);
  shop.commit('second');
  await shop.untilPhase('over');
  const { service = '', from = '', to = '' } = shop.backups()?.move ?? {};
  const refuse = (isRefusing = true) => shop.sim.acts.refuseDataWork(shop.sim.cluster, to as MachineId, isRefusing);
  await refuse();
  return { ...shop, service, from, refuse };
}

describe('the only worker, when it is cut off', () => {
  it('leaves its database the advice to restore the backup, although no node can take that yet', async () => {
    const shop = await anOperatedShop(DATABASE);
    const worker = shop.status().backups?.[0]?.node ?? '';
    await shop.sim.acts.cutOff(shop.sim.cluster, worker as MachineId);
    const down = () => problemsOf(shop.status()).find(({ awaitsDataNode }) => awaitsDataNode);
    await shop.until(down);
    expect(shop.status().backups?.[0]).not.toHaveProperty('restoreTo');
    expect(down()?.nextSteps?.at(-1)?.command).toBe(SKEP.restoreLostNode('demo', worker));
    expect(await shop.run(SKEP.restoreLostNode('demo', worker))).toBe(1);
    expect(shop.text()).toContain('Add a node that does');
  });
});

describe('a destination that refuses data work after the switch', () => {
  it('does not stop the backups of other nodes, and is never advised as the source of a move back', async () => {
    const often = labelled({ 'skep.backup.every': '5m' });
    const shop = await afterSwitch({ db: postgres('rows', often), other: postgres('more', often) });
    const other = shop.service === 'shop_db' ? 'shop_other' : 'shop_db';
    const movedAt = shop.sim.clock.now();
    await shop.wait(2 * MINUTE);
    await shop.until(() => {
      expect(JSON.stringify(shop.status())).not.toContain(SKEP.move('demo', shop.service, shop.from));
      return shop.sim.clock.now() > movedAt + 15 * MINUTE;
    });
    expect(shop.backups()?.services[other]?.good?.at).toBeGreaterThan(movedAt + 10 * MINUTE);
    expect(shop.status().holds[0]?.why).toContain('could not observe the work');
  });

  it('does not fail a backup by refusing for less than ten minutes at a time', async () => {
    const shop = await afterSwitch(DATABASE);
    await shop.wait(8 * MINUTE);
    await shop.refuse(false);
    await shop.until(() => shop.world().machines.some(({ helper }) => helper?.act.kind === 'backup'));
    await shop.refuse();
    await shop.wait(8 * MINUTE);
    expect(shop.backups()?.services.shop_db?.failed).toBeUndefined();
  });

  it('fails a restore there, which then no longer blocks the return', async () => {
    const shop = await afterSwitch(DATABASE);
    await shop.type(`${SKEP.restore('demo', 'shop_db')} --no-wait`);
    await shop.until(() => shop.backups()?.operation?.kind === 'restore');
    const startedAt = shop.sim.clock.now();
    await shop.until(() => shop.status().backupRequests?.[0]?.state === 'Failed');
    // The cleanup cannot be observed either.
    expect(shop.sim.clock.now() - startedAt).toBeLessThan(25 * MINUTE);
    await shop.type(SKEP.returnToSource('demo', 'shop_db', shop.from));
  });
});
