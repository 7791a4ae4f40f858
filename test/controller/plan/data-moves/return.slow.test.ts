import { describe, expect, it } from 'vitest';
import { ON_SERVER, SKEP } from '../../../../src/model/commands.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { pinnedNodeFromConstraints } from '../../../../src/model/policy/pinned-node.ts';
import { sourceOn, writesIn } from '../../../../src/providers/simulated/disk-contents.ts';
import { runAdvice } from '../../../support/run-advice.ts';
import { app, BACKUPS, HOME, labelled, mount, postgres } from '../data/data-cluster.ts';
import { anOperatedShop } from './operated-shop.ts';
import { DATABASE, FILES } from './shop.ts';

/** What happens between a move's switch and a return to its source, mostly to services that share a volume. */

const MINUTE = 60_000;
const ROWS = mount('rows', '/rows', { read_only: true });
const db = postgres('rows', labelled(HOME));
const web = { image: 'app:1', volumes: [mount('uploads'), ROWS], ...labelled(FILES) };

async function aWorker(services: object, count = 1) {
  const shop = await anOperatedShop(services, count);
  return {
    ...shop,
    service: (name: string) => shop.world().swarms[0]?.services.find((one) => one.name === name) ?? expect.fail(name),
  };
}

/** A rollout has just moved the services. */
async function afterSwitch(services: object, machine = 'second') {
  const shop = await aWorker(services);
  shop.commit(machine);
  await shop.untilPhase('over');
  const { from = '', to = '' } = shop.world().record?.backups?.move ?? {};
  return {
    ...{ ...shop, from, to },
    back: (service: string) => SKEP.returnToSource('demo', service, from),
    async upgradeTo(release: object) {
      shop.commit('second', {}, {}, release);
      await shop.until(() => shop.status().stacks?.[0]?.change);
      await shop.type(SKEP.confirmUpgrade('demo', shop.status().stacks?.[0]?.change ?? ''));
      await shop.until(() => shop.status().backups?.some(({ upgrade }) => upgrade?.state === 'Succeeded'));
    },
    async destroy() {
      await shop.sim.acts.removeMachine(shop.sim.cluster, to as MachineId);
      await shop.wait(MINUTE);
    },
  };
}

it('a service that fails after its move gets no advice to move back once other data has replaced the delivered data', async () => {
  const shop = await afterSwitch(DATABASE, 'data-never-starts');
  await shop.wait(MINUTE);
  expect(shop.status().move?.moveBack).toBe(SKEP.move('demo', 'shop_db', shop.from));
  await shop.sim.acts.removeVolume(shop.sim.cluster, shop.to as MachineId, 'shop_rows');
  await shop.wait(3 * MINUTE);
  expect(shop.status().move).not.toHaveProperty('moveBack');
  await runAdvice(shop.status().holds[0]?.release ?? '', shop.back('shop_db'), shop.type);
  expect(shop.running()).toContain('shop_db');
});

describe('a return of a service that shares a volume with a database', () => {
  it('starts the database too, although only that service was restored before', async () => {
    const shop = await afterSwitch({ db, web });
    await shop.destroy();
    await shop.type(SKEP.restore('demo', 'shop_web'));
    await shop.type(shop.back('shop_web'));
    expect(pinnedNodeFromConstraints(shop.service('shop_db'))).toBe(shop.from);
  });

  it('has no undo that would leave the database running on a volume that it swaps', async () => {
    const shop = await afterSwitch({ db, web });
    await shop.destroy();
    await shop.type(SKEP.restoreLostNode('demo', shop.to));
    await shop.type(shop.back('shop_web'));
    expect(await shop.run(SKEP.undoRestore('demo', 'shop_web'))).toBe(1);
    expect(shop.text().split('returned shop_web').at(-1)).toContain('The replaced data is in skep-replaced-shop_web');
  });

  it('does not start the new major version of the database on the old files', async () => {
    const shop = await afterSwitch({ db: { ...db, image: 'postgres:16' }, web });
    await shop.upgradeTo({ db, web });
    expect(await shop.run(shop.back('shop_web'))).toBe(1);
    await runAdvice(shop.text(), shop.back('shop_db'), shop.type);
    expect((await shop.sim.world()).swarm?.services.map(({ image }) => image).join()).toContain('postgres:16');
  });

  it('starts that service on its files, although a release has added a volume on the lost destination', async () => {
    const shop = await afterSwitch({ db, web });
    shop.commit('second', {}, BACKUPS, { db, web: { ...web, volumes: [...web.volumes, mount('new', '/new')] } });
    await shop.wait(22_000);
    await shop.destroy();
    await shop.type(shop.back('shop_db'));
    expect(shop.text()).not.toContain('may stay stopped');
    expect(shop.status().volumes).toContainEqual(
      expect.objectContaining({ name: 'shop_uploads', node: shop.from, state: 'Bound' }),
    );
  });

  it('names a service that it stops for a discardable volume', async () => {
    const labels = labelled({ 'skep.data': 'discard', 'skep.backup': 'none' });
    const side = { image: 'app:1', volumes: [ROWS, mount('cache')], ...labels };
    const shop = await afterSwitch({ db, side, worker: app('cache', { ...labels, image: 'worker:1' }) });
    await shop.type(shop.back('shop_db'));
    expect(shop.text()).toMatch(/Stop shop_db and, because they share volumes, shop_side, shop_worker,/);
  });
});

describe('a return', () => {
  it('says what lets a scheduled job run again whose new volume stays on the destination', async () => {
    const shop = await afterSwitch(DATABASE);
    const schedule = labelled({ 'skep.schedule': '* * * * *' }, { replicas: 0, restart_policy: { condition: 'none' } });
    const dump = { image: 'app:1', volumes: [ROWS, mount('out')], ...schedule };
    const isOn = (host: string) =>
      shop.status().volumes?.some(({ name, node }) => name === 'shop_out' && node === host);
    shop.commit('second', {}, {}, { ...DATABASE, dump });
    await shop.until(() => isOn(shop.to));
    await shop.type(shop.back('shop_db'));
    await shop.wait(2 * MINUTE);
    const { what, cure = '' } = shop.status().notices?.find(({ kind }) => kind === 'JobMissed') ?? {};
    expect(what).toContain(`shop_out on ${shop.to}`);
    await runAdvice(cure, ON_SERVER.removeVolume('shop_out'), () =>
      shop.sim.acts.removeVolume(shop.sim.cluster, shop.to as MachineId, 'shop_out'),
    );
    await shop.until(() => isOn(shop.from) && shop.status().jobs?.[0]?.state === 'Done');
  });

  it('says to revert the earlier of two major upgrades', async () => {
    const shop = await afterSwitch({ db: { ...db, image: 'postgres:15' } });
    for (const major of [16, 17]) {
      shop.commit('second', {}, { health: { unhealthyAfter: '30m' } }, { db: { ...db, image: `postgres:${major}` } });
      await shop.until(() => shop.status().stacks?.[0]?.change);
      await shop.type(SKEP.confirmUpgrade('demo', shop.status().stacks?.[0]?.change ?? ''));
      await shop.until(() => shop.status().backups?.[0]?.upgrade?.message.includes(`to PostgreSQL ${major},`));
    }
    await shop.type(shop.back('shop_db'));
    expect(shop.text()).toContain('from before the major upgrade of shop_db');
  });

  it('says to revert a major upgrade whose old version a restore has made skep forget', async () => {
    const shop = await afterSwitch({ db: { ...db, image: 'postgres:16' } });
    await shop.upgradeTo({ db });
    await shop.type(SKEP.restore('demo', 'shop_db'));
    await shop.type(shop.back('shop_db'));
    // In the prompt, and in the result.
    expect(shop.text().match(/from before the major upgrade of shop_db/g)).toHaveLength(2);
    shop.commit('second', {}, {}, { db: { ...db, image: 'postgres:16' } });
    await shop.until(() => shop.status().stacks?.[0]?.state === 'Held');
    const because = shop.status().stacks?.[0]?.because ?? '';
    await runAdvice(because, SKEP.confirmAsIs('demo', /--as-is (\w+)/.exec(because)?.[1] ?? ''), shop.type);
    await shop.until(() => shop.status().stacks?.[0]?.state === 'Healthy');
    expect((await shop.sim.world()).swarm?.services[0]?.image).toContain('postgres:16');
  });
});

describe('the source of a move', () => {
  it('stays for a return that was requested before the verification ended', async () => {
    const shop = await afterSwitch(DATABASE);
    const machine = () => shop.world().machines.find(({ id }) => id === shop.from);
    await shop.wait(80_000);
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.from as MachineId);
    await shop.type(`${shop.back('shop_db')} --no-wait`);
    await shop.wait(80_000);
    const source = machine() ?? expect.fail('the source was removed');
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, source.id, false);
    await shop.until(() => shop.status().backupRequests?.[0]?.state === 'Succeeded');
    expect(writesIn(shop.world(), source, sourceOn(machine() ?? source, 'shop_rows'))).not.toEqual({});
  });

  it('does not wait forever for the backup of a global service that a release has added', async () => {
    const shop = await aWorker(DATABASE, 2);
    const from = shop.status().backups?.[0]?.node;
    await shop.type(SKEP.move('demo', 'shop_db', shop.first.find((id) => id.includes('web') && id !== from) ?? ''));
    const agent = { image: 'agent:1', volumes: [ROWS], ...labelled({ 'skep.backup': 'files' }, { mode: 'global' }) };
    shop.commit('first', {}, {}, { ...DATABASE, agent });
    await shop.wait(8 * MINUTE);
    expect(shop.status().volumes?.filter(({ moveSource }) => moveSource)).toEqual([]);
  });

  it('keeps its hold for a service that never started, after a canceled move back', async () => {
    const shop = await afterSwitch(DATABASE, 'data-never-starts');
    await shop.until(() => shop.status().holds.length > 0);
    await shop.run(`${SKEP.move('demo', 'shop_db', shop.from)} --max-downtime 1s`);
    await shop.wait(10_000);
    expect(shop.status().move?.state).not.toBe('Moved');
    expect(shop.status().holds).toMatchObject([{ why: expect.stringContaining(`has not run on ${shop.to}`) }]);
  });
});

describe('a node that goes down during a release', () => {
  it('is replaced by a backup, although the release has pinned the service to it', async () => {
    const shop = await aWorker(DATABASE, 2);
    const node = shop.status().backups?.[0]?.node ?? '';
    shop.commit('first', {}, {}, { db: postgres('rows', { environment: { A: '1' } }) });
    await shop.until(() => shop.service('shop_db').constraints.length > 0);
    await shop.sim.acts.freeze(shop.sim.cluster, node as MachineId);
    await shop.wait(2 * MINUTE);
    await shop.type(SKEP.restoreLostNode('demo', node));
  });
});

it('a constraint on a destination that no longer exists is held without the advice to move there', async () => {
  const shop = await aWorker(DATABASE, 2);
  const from = shop.status().backups?.[0]?.node ?? '';
  const to = shop.first.find((id) => id.includes('web') && id !== from) ?? '';
  for (const node of [from, to]) {
    const placement = { constraints: [`node.hostname==${node}`] };
    shop.commit('first', {}, BACKUPS, { db: postgres('rows', { deploy: { placement } }) });
    await shop.wait(2 * MINUTE);
  }
  await shop.type(SKEP.move('demo', 'shop_db', to));
  await shop.wait(20_000);
  await shop.sim.acts.removeMachine(shop.sim.cluster, to as MachineId);
  await shop.wait(MINUTE);
  await shop.type(SKEP.returnToSource('demo', 'shop_db', from));
  await shop.wait(4 * MINUTE);
  expect(shop.status().stacks?.[0]?.because).toContain(`let shop_db run on ${from}`);
  expect(shop.status().stacks?.[0]?.because).not.toContain('skep move');
});

it('a revert does not move the data back onto a source that has failed to set its files aside', async () => {
  const shop = await aWorker(DATABASE);
  const { acts, cluster } = shop.sim;
  shop.commit('second');
  await shop.untilPhase('start');
  const { from = '', to = '' } = shop.backups()?.move ?? {};
  await acts.refuseDataWork(cluster, from as MachineId);
  await shop.untilPhase('over');
  await acts.refuseDataWork(cluster, from as MachineId, false);
  shop.commit('first');
  const [hold] = await shop.untilHeld();
  expect(pinnedNodeFromConstraints(shop.service('shop_db'))).toBe(to);
  await runAdvice(hold?.release ?? '', SKEP.move('demo', 'shop_db', from), shop.type);
  await shop.wait(10 * MINUTE);
  expect(shop.machines()).not.toContain(to);
});

it('a return that finishes during a pause records that the data is on the source', async () => {
  const shop = await afterSwitch(DATABASE);
  const { hooks, clock } = shop.sim;
  await shop.wait(5_000);
  const readInbox = hooks.beforePass;
  let currentWhilePaused: unknown;
  hooks.beforePass = async () => {
    await readInbox?.();
    const { phase, volumes = [] } = shop.status();
    if (phase === 'Paused')
      currentWhilePaused = volumes.flatMap(({ state, node }) => (state === 'Superseded' ? [] : node));
    else if (shop.backups()?.operation?.phase === 'swap') shop.ask('pause', { until: clock.now() + 3 * MINUTE });
  };
  await shop.type(shop.back('shop_db'));
  expect(currentWhilePaused).toEqual([shop.from]);
});

it('a service that is removed during its return is created again on the returned files', async () => {
  const shop = await afterSwitch({ ...DATABASE, api: { image: 'api:1' } });
  const { acts, cluster, hooks } = shop.sim;
  await acts.cutOff(cluster, shop.to as MachineId);
  await shop.wait(MINUTE);
  const readInbox = hooks.beforePass;
  let isRemoved = false;
  hooks.beforePass = async () => {
    await readInbox?.();
    if (isRemoved || shop.backups()?.operation?.phase !== 'swap') return;
    isRemoved = true;
    await acts.removeService(cluster, 'shop_db');
  };
  await shop.run(shop.back('shop_db'));
  await shop.wait(2 * MINUTE);
  expect([isRemoved, pinnedNodeFromConstraints(shop.service('shop_db'))]).toEqual([true, shop.from]);
  expect(shop.running()).toContain('shop_db');
});

/** `web` has moved and is verified, and then `db`. A release mounts the volume of `web` in `db`, and the destination is destroyed. */
async function afterJoinedMoves(isReadOnly: boolean) {
  const uploader = app('uploads', labelled(FILES));
  const shop = await aWorker({ db, web: uploader });
  shop.commit('second');
  await shop.until(() => shop.backups()?.move?.service === 'shop_db' && shop.backups()?.move?.phase === 'over');
  const { from = '', to = '' } = shop.backups()?.move ?? {};
  const volumes = [...db.volumes, mount('uploads', '/uploads', { read_only: isReadOnly })];
  shop.commit('second', {}, {}, { db: { ...db, volumes }, web: uploader });
  await shop.until(() => shop.service('shop_db').localData.includes('shop_uploads'));
  await shop.wait(20_000);
  await shop.sim.acts.removeMachine(shop.sim.cluster, to as MachineId);
  await shop.wait(MINUTE);
  await shop.run(SKEP.returnToSource('demo', 'shop_db', from));
  await shop.wait(MINUTE);
  const rows = shop.status().volumes?.find(({ name, node }) => name === 'shop_rows' && node === from);
  return { ...shop, rows };
}

it.each([true, false])(
  'a return records its files as current, also if the service mounts a volume of another move, read-only: %s',
  async (isReadOnly) => {
    const shop = await afterJoinedMoves(isReadOnly);
    expect(shop.rows?.contents).toContain('PostgreSQL');
    expect(shop.rows?.state).not.toBe('Superseded');
    expect(shop.running()?.includes('shop_db')).toBe(isReadOnly);
  },
);

it('a return records its files as current if only a job is left on the volume', async () => {
  const job = app('rows', labelled({ 'skep.schedule': '0 0 1 1 *' }));
  const shop = await afterSwitch({ db, job });
  const { acts, cluster, hooks } = shop.sim;
  await shop.destroy();
  const readInbox = hooks.beforePass;
  let isRemoved = false;
  hooks.beforePass = async () => {
    await readInbox?.();
    if (isRemoved || shop.backups()?.operation?.phase !== 'swap') return;
    isRemoved = true;
    shop.commit('second', {}, {}, { job });
    await acts.removeService(cluster, 'shop_db');
  };
  await shop.run(shop.back('shop_db'));
  await shop.wait(2 * MINUTE);
  const rows = shop.status().volumes?.find(({ name, node }) => name === 'shop_rows' && node === shop.from);
  expect([isRemoved, rows?.state]).toEqual([true, expect.stringMatching(/Bound|Released/)]);
});
