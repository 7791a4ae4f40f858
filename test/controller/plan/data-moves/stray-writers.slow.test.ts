import { expect, it } from 'vitest';
import { fail, ok } from '../../../../src/base/result.ts';
import { ON_SERVER, SKEP } from '../../../../src/model/commands.ts';
import type { Move } from '../../../../src/model/data/move.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { sourceOn, writesIn } from '../../../../src/providers/simulated/disk-contents.ts';
import { installLeader } from '../../../../src/providers/simulated/raft.ts';
import { startServiceUpdate } from '../../../../src/providers/simulated/updates.ts';
import type { WorldService } from '../../../../src/providers/simulated/workload.ts';
import { app, BACKUPS, HOME, labelled, postgres } from '../data/data-cluster.ts';
import { anOperatedShop } from './operated-shop.ts';
import { FILES } from './shop.ts';

/** A service or a job writes to a volume that a move treats as disposable. */

const MINUTE = 60_000;
const web = (...constraints: string[]) =>
  app('uploads', labelled({ 'skep.backup': 'files' }, { placement: { constraints } }));

const cron = app('uploads', {
  image: 'cron:1',
  ...labelled(
    { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': '0 0 1 1 *' },
    { replicas: 0, restart_policy: { condition: 'none' } },
  ),
});

/** A manual `docker stack deploy` removes the pin, and replaces the task. */
const unpinned = ({ labels: { 'skep.home': _, 'skep.deployed': __, ...labels }, forceUpdate }: WorldService) => ({
  replicas: 1,
  constraints: [],
  labels,
  forceUpdate: forceUpdate + 1,
});
const started = ({ forceUpdate }: WorldService) => ({ replicas: 1, forceUpdate: forceUpdate + 1 });

async function aShopWith(services: object, workers = 1) {
  const shop = await anOperatedShop(services, workers);
  return {
    ...shop,
    /** When the last write that was made on this node, and that some disk still has, was acknowledged. */
    lastWriteOn(node: string) {
      const world = shop.world();
      const writes = world.machines.flatMap((machine) =>
        (machine.things ?? []).flatMap((one) => Object.entries(writesIn(world, machine, one))),
      );
      return Math.max(0, ...writes.flatMap(([key, at]) => (key.includes(node) ? at : [])));
    },
    /** Runs `docker service update`. */
    update: (name: string, change: (service: WorldService) => Partial<WorldService>, isRolling = false) =>
      shop.sim.worlds.change(shop.sim.cluster, null, AbortSignal.timeout(MINUTE), ({ world }) => {
        for (const swarm of world?.swarms ?? [])
          for (const service of swarm.services.filter((one) => one.name === name)) {
            Object.assign(service, change(service), { version: ++swarm.index });
            if (isRolling) startServiceUpdate(swarm, service);
          }
        return ok(undefined);
      }),
  };
}

it.each([false, true])(
  'the source stays after the service has run there again, with its pin changed by hand: %s',
  async (isRepinned) => {
    const shop = await aShopWith({ web: web() });
    shop.commit('second');
    await shop.untilPhase('over');
    const { from = '', to = '' } = shop.backups()?.move ?? {};
    await shop.wait(MINUTE);
    await shop.update('shop_web', isRepinned ? () => ({ constraints: [`node.hostname==${from}`] }) : unpinned, true);
    await shop.sim.clock.step(20_000);
    await shop.wait(5 * MINUTE);
    shop.commit('second', {}, {}, { web: web(`node.hostname==${to}`) });
    await shop.wait(MINUTE);
    await shop.type(SKEP.confirm('demo', shop.status().stacks?.[0]?.change ?? ''));
    await shop.wait(10 * MINUTE);
    expect([shop.running(), shop.machines()]).toEqual([['shop_web'], expect.arrayContaining([from])]);

    const removal = shop.status().holds[0]?.nextSteps?.find(({ command }) => command?.endsWith('--remove'))?.command;
    if (removal) await shop.type(removal);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.wait(3 * MINUTE);
    const [hold] = await shop.untilHeld();
    expect(hold?.release).toContain(ON_SERVER.removeVolume('shop_uploads'));
    await shop.sim.acts.removeVolume(shop.sim.cluster, from as MachineId, 'shop_uploads');
    await shop.until(() => !shop.machines().includes(from));
  },
);

it.each([
  ['stays if the job has run there unseen', true],
  ['is removed if the job has followed the data', false],
])('with a job of swarm-cronjob, the source %s', async (_, isHeld) => {
  const shop = await aShopWith({ web: web(), cron });
  async function runJob() {
    await shop.update('shop_cron', started);
    await shop.sim.clock.step(MINUTE);
    await shop.wait(30_000);
  }
  await runJob();
  shop.commit('second');
  await shop.untilPhase('last-bring');
  // The job cannot follow while its stack cannot be deployed.
  if (isHeld) shop.commit('second', {}, {}, { web: web('node.labels.typo==1'), cron });
  await shop.untilPhase('over');
  const { from = '' } = shop.backups()?.move ?? {};
  await shop.wait(20_000);
  await runJob();
  shop.commit('second');
  await shop.wait(15 * MINUTE);
  expect(shop.machines().includes(from)).toBe(isHeld);
});

it.each(['retry', 'resume'])(
  'the source keeps the writes of a job that starts there just after the switch, also after skep %s',
  async (command) => {
    const shop = await aShopWith({ web: web(), cron });
    shop.commit('second');
    await shop.untilPhase('last-bring');
    const { from = '', to = '', stoppedAt = 0 } = shop.backups()?.move ?? {};
    while (!shop.world().swarms[0]?.services.some(({ constraints }) => constraints.join().includes(to))) {
      await shop.sim.clock.step(250);
      await shop.sim.pass();
    }
    if (command === 'resume') await shop.type('skep pause demo');
    await shop.update('shop_cron', started);
    await shop.wait(MINUTE);
    const written = shop.lastWriteOn(from);
    expect(written).toBeGreaterThan(stoppedAt + 5_000);
    await shop.type(command === 'resume' ? SKEP.resume('demo') : SKEP.retry('demo', 'rollout'));
    await shop.wait(8 * MINUTE);
    // The hold for the files that were set aside does not cover the volume itself.
    const removal = shop.status().holds[0]?.nextSteps?.find(({ command }) => command?.endsWith('--remove'))?.command;
    expect(shop.lastWriteOn(from)).toBeGreaterThanOrEqual(written);
    await shop.type(removal ?? expect.fail('the hold has no removal'));
    await shop.wait(3 * MINUTE);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.wait(5 * MINUTE);
    expect(shop.status().holds[0]?.release).toContain(ON_SERVER.removeVolume('shop_uploads'));
  },
);

it.each([
  ['start', 60],
  ['start', 1],
  ['bring', 1],
] as const)(
  'the destination keeps the writes of a database that starts there in the phase %s, for %i minutes',
  async (phase, minutes) => {
    const shop = await aShopWith({ db: postgres('rows'), api: { image: 'api:1', deploy: { replicas: 2 } } });
    shop.commit('second');
    await shop.untilPhase(phase);
    const { from = '', to = '' } = shop.backups()?.move ?? {};
    await shop.sim.clock.step(MINUTE);
    await shop.update('shop_db', unpinned, true);
    await shop.sim.clock.step(minutes * MINUTE);
    await shop.wait(0);
    const written = shop.lastWriteOn(to);
    expect(written).toBeGreaterThan(0);
    const holds = JSON.stringify(await shop.untilHeld());
    expect(holds).toContain(`shop_db has run on ${to} before the switch`);
    expect(holds).not.toContain('only the download');
    expect(shop.lastWriteOn(to)).toBeGreaterThanOrEqual(written);
    expect(shop.world().swarms[0]?.services.find(({ name }) => name === 'shop_db')?.constraints).toEqual([
      `node.hostname==${from}`,
    ]);

    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.untilReady();
    expect(shop.lastWriteOn(to)).toBeGreaterThanOrEqual(written);
  },
);

/** The controller stops in this phase, and a manual deployment starts the database on the destination. */
async function afterManualStart(phase: Move['phase'], isSourceDestroyed = false) {
  const shop = await aShopWith({ db: postgres('rows'), api: { image: 'api:1', deploy: { replicas: 2 } } });
  shop.commit('second');
  await shop.untilPhase(phase);
  const { from = '', to = '' } = shop.backups()?.move ?? {};
  if (isSourceDestroyed) await shop.sim.acts.removeMachine(shop.sim.cluster, from as MachineId);
  await shop.sim.clock.step(MINUTE);
  await shop.update('shop_db', unpinned, true);
  await shop.sim.clock.step(10 * MINUTE);
  await shop.update('none', () => ({}));
  const written = shop.lastWriteOn(to);
  expect(written).toBeGreaterThan(0);
  const database = () => shop.world().swarms[0]?.services.find(({ name }) => name === 'shop_db');
  return { ...shop, from, to, written, constraints: () => database()?.constraints };
}

it('those writes also stay if the controller returns during an election', async () => {
  const shop = await afterManualStart('start');
  await shop.sim.worlds.change(shop.sim.cluster, null, AbortSignal.timeout(MINUTE), ({ world }) => {
    const manager = world?.swarms[0]?.members.find(({ role }) => role === 'manager');
    if (world?.swarms[0] && manager) installLeader(world, world.swarms[0], manager.id);
    return ok(undefined);
  });
  await shop.untilHeld();
  expect(shop.lastWriteOn(shop.to)).toBeGreaterThanOrEqual(shop.written);
});

it('a database that starts on the empty destination during the first upload returns to its data, and then moves', async () => {
  const shop = await afterManualStart('copy');
  await shop.untilPhase('bring');
  expect(shop.constraints()).toEqual([`node.hostname==${shop.from}`]);
  await shop.untilReady();
  expect(shop.lastWriteOn(shop.to)).toBeGreaterThanOrEqual(shop.written);
  expect(shop.lastWriteOn(shop.from)).toBeGreaterThan(0);
});

it.each(['bring', 'last-bring', 'start'] as const)(
  'a database that was started in the phase %s keeps running if its source is destroyed',
  async (phase) => {
    const shop = await afterManualStart(phase, true);
    await shop.wait(15 * MINUTE);
    expect(shop.running()).toContain('shop_db');
    expect(shop.constraints()).toEqual(phase === 'start' ? [`node.hostname==${shop.to}`] : []);
    expect(shop.lastWriteOn(shop.to)).toBeGreaterThan(shop.written);
  },
);

it('a destination whose cleanup has failed is not said to have only the download if a writer has run there', async () => {
  const shop = await aShopWith({ web: app('uploads', labelled(FILES, { replicas: 2 })) });
  shop.commit('second');
  await shop.until(() => shop.backups()?.move?.rounds === 1);
  const { to = '' } = shop.backups()?.move ?? {};
  await shop.update('shop_web', (service) => ({ ...unpinned(service), replicas: 2 }), true);
  await shop.sim.clock.step(MINUTE);
  await shop.sim.acts.refuseDataWork(shop.sim.cluster, to as MachineId);
  await shop.wait(15 * MINUTE);
  expect(shop.lastWriteOn(to)).toBeGreaterThan(0);
  expect(JSON.stringify(await shop.untilHeld())).not.toContain('only the download');
});

it.each(['start', 'last-bring'] as const)(
  'a source that returns keeps the writes of a manual start in the phase %s',
  async (phase) => {
    const shop = await aShopWith({ db: postgres('rows'), api: { image: 'api:1', deploy: { replicas: 2 } } });
    const { acts, cluster, clock } = shop.sim;
    shop.commit('second');
    await shop.untilPhase(phase);
    if (phase === 'last-bring') await shop.sim.pass();
    const { from = '' } = shop.backups()?.move ?? {};
    await clock.step(MINUTE);
    await shop.update('shop_db', () => ({ replicas: 1 }));
    await clock.step(60 * MINUTE);
    await shop.update('shop_db', () => (phase === 'start' ? {} : { replicas: 0 }));
    const written = shop.lastWriteOn(from);
    await clock.step(MINUTE);
    await acts.freeze(cluster, from as MachineId);
    await clock.step(2 * MINUTE);
    if (phase === 'start') await shop.update('shop_db', unpinned, true);
    await clock.step(2 * MINUTE);
    // The switch removes the evidence, so it must wait for this write.
    const { records } = shop.sim.provider;
    const swap = records.swap.bind(records);
    let failures = 1;
    records.swap = async (...args) =>
      args[2]?.backups?.move?.isUncertain && failures-- > 0
        ? fail({ kind: 'conflict', what: 'the record' })
        : swap(...args);
    await shop.untilPhase('over');
    await acts.thaw(cluster, from as MachineId);
    await shop.wait(2 * MINUTE);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.wait(15 * MINUTE);
    expect([shop.status().move?.state, shop.running()]).toEqual(['Moved', expect.arrayContaining(['shop_db'])]);
    expect(shop.lastWriteOn(from)).toBeGreaterThanOrEqual(written);
    // The emptied volume has no writes, and the service has not run on other data.
    expect(shop.status().volumes?.find(({ node }) => node === from)).toMatchObject({
      contents: 'empty',
      moveSource: { isDiverged: false },
    });
    if (phase === 'last-bring') {
      await shop.type(SKEP.move('demo', 'shop_db', from));
      await shop.type(SKEP.retry('demo', 'rollout'));
      await shop.wait(20 * MINUTE);
      expect(shop.lastWriteOn(from)).toBeGreaterThanOrEqual(written);
      return expect(shop.status().holds[0]?.why).toContain('is not verified');
    }
    const [hold] = shop.status().holds;
    await shop.type(hold?.nextSteps?.at(-1)?.command ?? '');
    await shop.wait(3 * MINUTE);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.until(() => !shop.machines().includes(from));
  },
);

it('services that share a volume all keep running on the destination if their source is destroyed', async () => {
  const shop = await aShopWith({ web: app('uploads', labelled(FILES)), worker: app('uploads', labelled(HOME)) });
  const { acts, cluster, clock } = shop.sim;
  shop.commit('second');
  await shop.untilPhase('last-bring');
  await shop.sim.pass();
  await clock.step(MINUTE);
  await acts.removeMachine(cluster, shop.backups()?.move?.from as MachineId);
  await clock.step(MINUTE);
  for (const name of ['shop_web', 'shop_worker']) await shop.update(name, unpinned, true);
  await clock.step(60 * MINUTE);
  await shop.wait(5 * MINUTE);
  expect(shop.running()).toEqual(['shop_web', 'shop_worker']);
});

it.each([false, true])(
  'the destination stays if a switch that was not recorded is undone by hand, with a pause: %s',
  async (isPaused) => {
    const shop = await aShopWith({ db: postgres('rows') });
    shop.commit('second');
    await shop.untilPhase('last-bring');
    const { from = '', to = '' } = shop.backups()?.move ?? {};
    while (!shop.world().swarms[0]?.services.some(({ constraints }) => constraints.join().includes(to))) {
      await shop.sim.clock.step(250);
      await shop.sim.pass();
    }
    await shop.sim.clock.step(30 * MINUTE);
    await shop.update(
      'shop_db',
      ({ labels }) => ({ constraints: [`node.hostname==${from}`], labels: { ...labels, 'skep.home': from } }),
      true,
    );
    if (isPaused) {
      shop.sim.hooks.beforePass = async () => {};
      shop.ask('pause', { until: shop.sim.clock.now() + 4 * MINUTE });
    }
    const written = shop.lastWriteOn(to);
    expect(written).toBeGreaterThan(0);
    await shop.sim.clock.step(2 * MINUTE);
    await shop.wait(8 * MINUTE);
    expect(shop.lastWriteOn(to)).toBeGreaterThanOrEqual(written);
  },
);

it.each(['last-bring', 'start'] as const)(
  'the destination stays if the service has run there unseen and without its pin in the phase %s',
  async (phase) => {
    const shop = await afterManualStart(phase);
    // Docker replaces the task on the source.
    await shop.update('shop_db', () => ({ constraints: [`node.hostname!=${shop.to}`] }), true);
    for (let i = 0; i < 4; i++) {
      await shop.sim.clock.step(30_000);
      await shop.update('none', () => ({}));
    }
    const holds = JSON.stringify(await shop.untilHeld());
    expect(holds).toContain(phase === 'start' ? 'has lost its pin' : 'downtime limit');
    expect(shop.machines()).toContain(shop.to);
    // A pending download still runs. receive.sh keeps the files that it replaces, which the simulator does not model.
    if (phase === 'start') expect(shop.lastWriteOn(shop.to)).toBeGreaterThanOrEqual(shop.written);
  },
);

/** The source fails in the phase `last-bring`, and the version of the service changes as in an election. */
async function beforeUncertainSwitch(machine: string) {
  const shop = await aShopWith({ db: postgres('rows') });
  shop.commit(machine);
  await shop.untilPhase('last-bring');
  const from = shop.backups()?.move?.from as MachineId;
  await shop.sim.acts.freeze(shop.sim.cluster, from);
  await shop.sim.clock.step(MINUTE);
  await shop.update('shop_db', () => ({}));
  return { ...shop, thaw: () => shop.sim.acts.thaw(shop.sim.cluster, from) };
}

it('an uncertain move whose service does not start reports that failure, and no move back', async () => {
  const shop = await beforeUncertainSwitch('data-never-starts');
  await shop.untilPhase('over');
  await shop.thaw();
  await shop.wait(2 * MINUTE);
  await shop.type(SKEP.retry('demo', 'rollout'));
  await shop.wait(10 * MINUTE);
  expect(shop.backups()?.move?.isUncertain).toBe(true);
  expect(shop.status().holds[0]?.why).toContain('has not run on');
  expect(shop.status().holds[0]?.nextSteps?.[0]?.command).toBe(SKEP.explain('demo', 'shop_db'));
  expect(shop.status().move).not.toHaveProperty('moveBack');
});

it('a move is no longer uncertain once its source has repeated the final copy', async () => {
  const shop = await beforeUncertainSwitch('second');
  await shop.until(() => shop.backups()?.move?.isUncertain);
  await shop.thaw();
  await shop.sim.clock.step(MINUTE);
  await shop.untilReady();
  expect(shop.backups()?.move).toMatchObject({ finalCopies: 2 });
});

it.each(['last-bring', 'aside'] as const)(
  'a source that goes down in the phase %s keeps the writes of a job that has just run there',
  async (phase) => {
    const shop = await aShopWith({ web: web(), cron });
    const { acts, cluster, clock } = shop.sim;
    shop.commit('second');
    await shop.untilPhase(phase);
    const from = shop.backups()?.move?.from as MachineId;
    await shop.update('shop_cron', started);
    await clock.step(20_000);
    await shop.update('none', () => ({}));
    await acts.freeze(cluster, from);
    await clock.step(40_000);
    const written = shop.lastWriteOn(from);
    expect(written).toBeGreaterThan((shop.backups()?.move?.stoppedAt ?? 0) + 5_000);
    await shop.untilPhase('over');
    await acts.thaw(cluster, from);
    await shop.wait(3 * MINUTE);
    await shop.type(SKEP.retry('demo', 'rollout'));
    await shop.wait(12 * MINUTE);
    expect(shop.lastWriteOn(from)).toBeGreaterThanOrEqual(written);
  },
);

it('the destination keeps the writes of a database that has run there during a pause, and was stopped again', async () => {
  const shop = await aShopWith({ db: postgres('rows'), api: { image: 'api:1', deploy: { replicas: 2 } } });
  shop.commit('second');
  await shop.untilPhase('last-bring');
  const { to = '' } = shop.backups()?.move ?? {};
  await shop.type(SKEP.pause('demo'));
  await shop.wait(MINUTE);
  await shop.update('shop_db', unpinned, true);
  await shop.wait(5 * MINUTE);
  const written = shop.lastWriteOn(to);
  expect(written).toBeGreaterThan(0);
  await shop.update('shop_db', () => ({ replicas: 0 }));
  await shop.wait(MINUTE);
  await shop.type(SKEP.resume('demo'));
  await shop.wait(6 * MINUTE);
  expect(shop.lastWriteOn(to)).toBeGreaterThanOrEqual(written);
  expect(JSON.stringify(shop.world().machines.find(({ id }) => id === to)?.things)).not.toContain('_moved_');
});

it('a database that an operator has started on the source is not pinned to a destroyed destination', async () => {
  const shop = await aShopWith({ db: postgres('rows') });
  const { acts, cluster, clock } = shop.sim;
  shop.commit('second');
  await shop.untilPhase('aside');
  await acts.removeMachine(cluster, shop.backups()?.move?.to as MachineId);
  await clock.step(2 * MINUTE);
  await shop.update('shop_db', unpinned, true);
  await clock.step(30 * MINUTE);
  await shop.wait(20 * MINUTE);
  expect([shop.running(), shop.machines()]).toEqual([
    ['shop_db'],
    expect.arrayContaining([shop.backups()?.move?.from]),
  ]);
});

it('the backup of a database that has started without its data does not end the advice to save the final snapshot', async () => {
  const shop = await aShopWith({ db: postgres('rows', labelled(HOME)) });
  const { acts, cluster, clock } = shop.sim;
  shop.commit('second', {}, BACKUPS);
  await shop.untilPhase('last-bring');
  await acts.removeMachine(cluster, shop.backups()?.move?.from as MachineId);
  await clock.step(MINUTE);
  await shop.update('shop_db', unpinned, true);
  await clock.step(2 * MINUTE);
  await shop.wait(3 * MINUTE);
  await clock.step(300 * MINUTE);
  await shop.wait(3 * MINUTE);
  expect(shop.status().move?.keptSnapshot).toBeDefined();
});

/** The destination is destroyed in the phase `aside`, and an operator starts the database on a third node. */
async function afterStartOnThirdNode(hasAsideFailed: boolean, isPinned: boolean) {
  const shop = await aShopWith({ db: postgres('rows') }, 2);
  const { acts, cluster, clock } = shop.sim;
  shop.commit('second', {}, BACKUPS);
  await shop.untilPhase(hasAsideFailed ? 'start' : 'aside');
  const [from, to] = [shop.backups()?.move?.from as MachineId, shop.backups()?.move?.to as MachineId];
  const writesOnSource = () => {
    const machine = shop.world().machines.find(({ id }) => id === from) ?? expect.fail('the source was deleted');
    return Object.keys(writesIn(shop.world(), machine, sourceOn(machine, 'shop_rows')));
  };
  const [original = expect.fail('the source has no writes')] = writesOnSource();
  if (hasAsideFailed) {
    await acts.refuseDataWork(cluster, from);
    await shop.untilPhase('over');
    await acts.refuseDataWork(cluster, from, false);
  }
  const third = shop.machines().find((id) => id.includes('web') && id !== from && id !== to);
  await acts.removeMachine(cluster, to);
  await clock.step(2 * MINUTE);
  const constraints = isPinned ? [`node.hostname==${third}`] : [`node.hostname!=${from}`, 'node.role==worker'];
  await shop.update('shop_db', (service) => ({ ...unpinned(service), constraints }), true);
  await clock.step(3 * MINUTE);
  await shop.wait(4 * MINUTE);
  function expectOnOriginalData() {
    const { constraints } = shop.world().swarms[0]?.services.find(({ name }) => name === 'shop_db') ?? {};
    expect([shop.running(), constraints]).toEqual([['shop_db'], expect.arrayContaining([`node.hostname==${from}`])]);
    expect(writesOnSource()).toContain(original);
  }
  return { ...shop, from, expectOnOriginalData };
}

it.each([false, true])(
  'the return stays possible after an empty start in the phase aside, with a pin: %s',
  async (isPinned) => {
    const shop = await afterStartOnThirdNode(false, isPinned);
    await shop.type(SKEP.returnToSource('demo', 'shop_db', shop.from));
    shop.expectOnOriginalData();
  },
);

it('after a failed aside and an empty start, a confirmed constraint leads back to the files on the source', async () => {
  const shop = await afterStartOnThirdNode(true, false);
  const placement = { constraints: [`node.hostname==${shop.from}`] };
  shop.commit('second', {}, BACKUPS, { db: postgres('rows', labelled({}, { placement })) });
  await shop.wait(MINUTE);
  await shop.type(SKEP.confirm('demo', shop.status().stacks?.[0]?.change));
  await shop.wait(2 * MINUTE);
  shop.expectOnOriginalData();
});

it('skep move fails, and the return is offered, if the service runs only because it was started on a third node', async () => {
  const shop = await aShopWith({ db: postgres('rows') }, 3);
  const { acts, cluster, clock, hooks } = shop.sim;
  const from = shop.status().backups?.[0]?.node ?? '';
  const [to = '', third] = shop.machines().filter((id) => id.includes('web') && id !== from);
  const readInbox = hooks.beforePass;
  let lostAt: number | undefined;
  hooks.beforePass = async () => {
    await readInbox?.();
    if (!shop.world().swarms[0]?.services[0]?.constraints.join().includes(to)) return;
    if (lostAt === undefined) await acts.removeMachine(cluster, to as MachineId);
    lostAt ??= clock.now();
    if (clock.now() > lostAt + MINUTE)
      await shop.update(
        'shop_db',
        (service) => ({ ...unpinned(service), constraints: [`node.hostname==${third}`] }),
        true,
      );
  };
  expect(await shop.run(SKEP.move('demo', 'shop_db', to))).toBe(1);
  await shop.wait(MINUTE);
  expect(JSON.stringify(shop.status().notices)).toContain(SKEP.returnToSource('demo', 'shop_db', from));
});
