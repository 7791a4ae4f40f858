import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../../../src/model/ids.ts';
import { HOME, labelled, postgres } from '../data/data-cluster.ts';
import { aShop, DATABASE } from './shop.ts';

/** Releases, requests and failures that arrive during a rollout with `moveData`, in a simulated cluster. */

const EDGE = { edge: { image: 'edge:1', ports: [{ target: 80, published: 80 }] } };
const PINNED = { db: postgres('rows', labelled(HOME)) };

describe('a demoted manager that waits for the confirmation of its address', () => {
  async function aWaitingShop() {
    const shop = await aShop({ ...DATABASE, ...EDGE });
    shop.commit('second');
    const [hold] = await shop.untilHeld();
    return { shop, old: shop.first[0] ?? '', change: hold?.change ?? '' };
  }

  it('has a volume moved that a release creates on it meanwhile', async () => {
    const { shop, old, change } = await aWaitingShop();
    // Docker spreads the two over both nodes.
    shop.commit('second', {}, {}, { ...DATABASE, ...EDGE, two: postgres('two'), three: postgres('three') });
    await shop.until(() => shop.moved().length === 2 && shop.status().holds[0]?.change === change);
    shop.ask('confirm-change', { change });
    await shop.untilReady();
    expect([shop.seen.machines.size, shop.machines().includes(old)]).toEqual([2, false]);
  });

  it('keeps its successor after a move back, and is replaced after skep retry', async () => {
    const { shop, old, change } = await aWaitingShop();
    shop.ask('move', { service: 'shop_db', to: old, limitMs: 60_000 });
    const verifiedAt = shop.sim.clock.now() + 300_000;
    await shop.until(() => shop.sim.clock.now() > verifiedAt);
    expect(shop.status().holds).toMatchObject([{ release: expect.stringContaining('skep retry demo --rollout') }]);
    shop.ask('retry', { subject: 'rollout' });
    await shop.until(() => shop.status().holds[0]?.change === change);
    expect([shop.moved().length, shop.seen.machines.size]).toEqual([3, 2]);
  });

  it.each(['first', 'third'])('stays until then, although the machine spec changes to the %s', async (machine) => {
    const { shop, old, change } = await aWaitingShop();
    shop.commit(machine);
    await shop.sim.pass();
    expect([await shop.untilHeld(), shop.machines()]).toMatchObject([[{ change }], expect.arrayContaining([old])]);
    shop.ask('confirm-change', { change });
    await shop.until(() => shop.moved().length === 2 && shop.status().holds[0]?.change);
    shop.ask('confirm-change', { change: shop.status().holds[0]?.change ?? '' });
    await shop.untilReady();
  });
});

describe('a rollout with moveData', () => {
  it('finishes after the advised edit, if the compose file names the old node', async () => {
    const shop = await aShop(DATABASE, 1);
    const constraint = `node.hostname==${shop.first.find((id) => id.includes('web'))}`;
    shop.commit('second', {}, {}, { db: postgres('rows', { deploy: { placement: { constraints: [constraint] } } }) });
    const [hold] = await shop.untilHeld();
    expect(hold?.why).toContain(`no new node meets the constraint ${constraint} of shop_db: replace it with skep.data`);
    shop.commit('second', {}, {}, PINNED);
    await shop.untilReady();
    expect(shop.moved()).toEqual(['shop_rows']);
  });

  it('finishes if a moved service is removed and added again, because it gets its pin back', async () => {
    const shop = await aShop(DATABASE, 1);
    shop.commit('second');
    await shop.untilPhase('over');
    shop.commit('second', {}, {}, EDGE);
    expect(await shop.untilHeld()).toMatchObject([{ why: expect.stringContaining('no service uses the data') }]);
    shop.commit('second');
    await shop.untilReady();
    expect(shop.moved()).toEqual(['shop_rows']);
  });

  it('gives way to the rename of the service that it is copying', async () => {
    const shop = await aShop(DATABASE, 1);
    shop.commit('second');
    await shop.untilPhase('bring');
    shop.commit('second', {}, {}, { postgres: postgres('rows') });
    await shop.untilReady();
    expect([shop.moved(), shop.seen.machines.size]).toEqual([['shop_rows'], 3]);
  });

  it('advises no copy of an emptied volume if the destination is lost after the verification', async () => {
    const shop = await aShop({ ...DATABASE, ...EDGE }, 1);
    shop.commit('second');
    await shop.untilHeld();
    shop.sim.acts.removeMachine(shop.sim.cluster, shop.machines().find((id) => !shop.first.includes(id)) as MachineId);
    await shop.until(() => shop.status().holds[0]?.reason === 'LocalDataHeld');
    const [hold] = await shop.untilHeld();
    expect(hold?.why).toContain('not pinned to another node that is up');
    expect([hold?.release, shop.machines()]).toEqual([expect.not.stringContaining('copy the data'), shop.first]);
  });
});
