import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../../../src/base/result.ts';
import { ON_SERVER, SKEP } from '../../../../src/model/commands.ts';
import { replacedIdOf } from '../../../../src/model/data/replaced-data.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import { NOWHERE, pinnedNodeFromConstraints } from '../../../../src/model/policy/pinned-node.ts';
import { problemsOf } from '../../../../src/model/problems/collect.ts';
import type { ServiceData } from '../../../../src/providers/service-data.ts';
import { snapshotsIn } from '../../../../src/providers/simulated/data-work.ts';
import { installLeader } from '../../../../src/providers/simulated/raft.ts';
import type { World, WorldMachine } from '../../../../src/providers/simulated/world.ts';
import { createCliBeside, said } from '../../../cli/support/cli-with-controller.ts';
import { runAdvice } from '../../../support/run-advice.ts';
import { app, BACKUPS, HOME, labelled, postgres } from '../data/data-cluster.ts';
import { aShop, DATABASE, FILES, SHOP } from './shop.ts';

/** Nodes and work that fail during a rollout with `moveData`, in a simulated cluster that has one worker by default. */

const MINUTE = 60_000;

async function aRollout(services: object = DATABASE, spec: object = {}, workers = 1) {
  const shop = await aShop(services, workers);
  const { sim } = shop;
  const world = () => sim.worlds.read(sim.cluster);
  const data = sim.provider.data as ServiceData;
  const observe = data.observe.bind(data);
  const move = () => world()?.record?.backups?.move;
  const serviceNamed = (name: string) => world()?.swarms[0]?.services.find((service) => service.name === name);
  const tasksOf = (name: string) =>
    world()?.swarms[0]?.tasks.filter(
      ({ service, state }) => service === serviceNamed(name)?.id && state === 'running',
    ) ?? [];
  return {
    ...{ ...shop, world, move, serviceNamed, tasksOf },
    source: shop.first.find((id) => id.includes('web')) as MachineId,
    destination: () => shop.machines().find((id) => !shop.first.includes(id)) as MachineId,
    start: (machine = 'second') => shop.commit(machine, {}, spec),
    pin: (name = 'shop_db') => pinnedNodeFromConstraints({ constraints: serviceNamed(name)?.constraints ?? [] }),
    snapshots: () => world()?.copies?.map(({ id }) => id) ?? [],
    snapshotsOfMoves: () => world()?.copies?.flatMap(({ id, way }) => (way ? [] : id)) ?? [],
    /** A new leader stores each service that has a virtual IP again, which changes the service's version. */
    electLeader: () =>
      sim.worlds.change(sim.cluster, 'set-swarm', new AbortController().signal, ({ world: current }) => {
        for (const swarm of current?.swarms ?? []) {
          if (current && swarm.leader) installLeader(current, swarm, swarm.leader);
          for (const service of swarm.services) service.version = ++swarm.index;
        }
      }),
    async wait(ms: number) {
      const end = sim.clock.now() + ms;
      await shop.until(() => sim.clock.now() >= end);
    },
    /** Gives the work of a phase this result instead of its own, until the returned function is called. Null: it hangs. */
    override(phase: string, result: { problem: string } | null) {
      data.observe = async (...args) => {
        const helper = await observe(...args);
        return helper.ok && helper.value && move()?.phase === phase ? ok({ ...helper.value, result }) : helper;
      };
      return () => Object.assign(data, { observe });
    },
  };
}

describe('a source that fails after the final copy', () => {
  it.each(['destroyed', 'cut off', 'reclaimed'] as const)('does not cancel the move if it is %s', async (how) => {
    const shop = await aRollout();
    const { acts, cluster, clock } = shop.sim;
    shop.start();
    await shop.untilPhase('last-bring');
    const destination = shop.destination();
    const repair = shop.override('last-bring', null);
    if (how === 'destroyed') await acts.removeMachine(cluster, shop.source);
    else if (how === 'cut off') await acts.cutOff(cluster, shop.source);
    else await acts.announce(cluster, shop.source, { cause: 'spot', at: clock.now() + 2 * MINUTE });
    await shop.wait(7 * MINUTE);
    expect(shop.status().holds.map(({ reason }) => reason)).toContain('DataMissing');
    expect(JSON.stringify(problemsOf(shop.status()))).not.toContain('skep restore');
    expect(JSON.stringify(shop.status().holds)).not.toMatch(/discard shop_db|localData: Discard/);
    repair();
    await shop.untilPhase('over');
    expect([shop.move()?.why, shop.pin(), shop.tasksOf('shop_db').length]).toEqual([undefined, destination, 1]);
    expect([...shop.seen.holds].filter((hold) => hold.includes('was canceled'))).toEqual([]);
  });

  it('does not lose the moving data to the restore that is advised for its other services', async () => {
    const shop = await aRollout({ ...DATABASE, web: app('uploads', labelled(FILES)) });
    shop.start();
    await shop.untilPhase('last-bring');
    const repair = shop.override('last-bring', null);
    await shop.sim.acts.removeMachine(shop.sim.cluster, shop.source);
    await shop.wait(3 * MINUTE);
    const restore = SKEP.restoreLostNode('demo', shop.source);

    const cautious = await createCliBeside(shop.sim, { answer: 'no' });
    await cautious.run('restore', 'demo', 'shop_web', '--to', shop.destination());
    expect.soft(said(cautious).replace(/\s+/g, ' ')).toContain(`The snapshot ${shop.move()?.copied?.id}`);

    const cli = await createCliBeside(shop.sim, { answer: 'yes' });
    const steps = problemsOf(shop.status()).find(({ reason }) => reason === 'ServiceDown')?.nextSteps ?? [];
    await runAdvice(steps, restore, async (line) =>
      expect(await cli.run(...line.split(' ').slice(1), '--no-wait'), said(cli)).toBe(0),
    );
    expect.soft(said(cli)).toContain('Do not restore shop_web');
    repair();
    await shop.wait(3 * MINUTE);
    expect(shop.status().backupRequests).toMatchObject([{ service: 'shop_db', state: 'Succeeded' }]);
    expect([shop.pin('shop_web'), shop.tasksOf('shop_web').length]).toEqual([shop.destination(), 1]);
  });

  it('leaves skep restore --lost-node nothing to restore if it has only the moving service', async () => {
    const shop = await aRollout();
    shop.start();
    await shop.untilPhase('last-bring');
    shop.override('last-bring', null);
    await shop.sim.acts.removeMachine(shop.sim.cluster, shop.source);
    await shop.wait(3 * MINUTE);
    const cli = await createCliBeside(shop.sim, { answer: 'yes' });
    expect(await cli.run('restore', 'demo', '--lost-node', shop.source, '--no-wait')).toBe(1);
    expect(said(cli)).toContain('later writes than any backup');
  });

  it.each([
    ['is lost', true],
    ['is healthy', false],
  ])('is not mistaken for a start of the service by a new Raft leader, if the source %s', async (_, isLost) => {
    const shop = await aRollout();
    shop.start();
    await shop.untilPhase('last-bring');
    const destination = shop.destination();
    const repair = shop.override('last-bring', null);
    if (isLost) await shop.sim.acts.removeMachine(shop.sim.cluster, shop.source);
    await shop.electLeader();
    repair();
    await shop.untilPhase('over');
    // A source that works repeats the final copy, because the new version may also mean a start.
    expect([shop.move()?.why, shop.pin(), shop.move()?.finalCopies]).toEqual([undefined, destination, isLost ? 1 : 2]);
  });

  it('repeats the final copy for a new Raft leader if it has only a termination notice', async () => {
    const shop = await aRollout();
    const { acts, cluster, clock } = shop.sim;
    shop.start();
    await shop.untilPhase('last-bring');
    const destination = shop.destination();
    await acts.announce(cluster, shop.source, { cause: 'spot', at: clock.now() + 2 * MINUTE });
    await shop.electLeader();
    await shop.untilPhase('over');
    expect([shop.move()?.why, shop.pin(), shop.move()?.finalCopies]).toEqual([undefined, destination, 2]);
  });

  it('leaves the move to repeat a failed download with the same snapshot, also one that failed before', async () => {
    const shop = await aRollout();
    shop.start();
    const repair = shop.override('last-bring', { problem: 'the repository is busy' });
    await shop.until(() => shop.move()?.phase === 'last-copy' && shop.move()?.finalCopies === 2);
    const snapshot = shop.move()?.copied?.id;
    await shop.sim.acts.removeMachine(shop.sim.cluster, shop.source);
    await shop.wait(20 * MINUTE);
    expect(shop.status().holds[0]?.why).toContain('the repository is busy');
    expect(shop.move()?.failures).toBeGreaterThan(5);
    expect(shop.move()?.failures).toBeLessThan(30);
    repair();
    await shop.untilPhase('over');
    expect([shop.move()?.copied?.id, shop.pin()]).toEqual([snapshot, shop.destination()]);
  });

  it('is not followed by the advice to cancel the move when a backup is overdue', async () => {
    const shop = await aRollout({ db: postgres('rows', labelled({ 'skep.backup.every': '5m' })) });
    shop.start();
    await shop.untilPhase('last-bring');
    shop.override('last-bring', null);
    await shop.sim.acts.removeMachine(shop.sim.cluster, shop.source);
    await shop.wait(MINUTE);
    await shop.sim.clock.step(60 * MINUTE);
    await shop.wait(MINUTE);
    expect(shop.status().notices?.find(({ kind }) => kind === 'BackupOld')?.nextSteps).toEqual([
      { text: 'wait for the move of shop_db to end' },
    ]);
  });

  it.each(['move', 'lost destination'] as const)('keeps and names the snapshot after: %s', async (cause) => {
    const shop = await aRollout();
    const { acts, cluster } = shop.sim;
    shop.start();
    await shop.untilPhase('last-bring');
    const snapshot = shop.move()?.copied?.id ?? '';
    const destination = shop.destination();
    shop.override('last-bring', null);
    await acts.removeMachine(cluster, shop.source);
    await shop.wait(MINUTE);
    if (cause === 'lost destination') await acts.removeMachine(cluster, destination);
    else shop.ask('move', { service: 'shop_db', to: shop.source });
    await shop.untilPhase('over');
    await shop.wait(5 * MINUTE);
    expect(shop.snapshots()).toContain(snapshot);
    expect(shop.status().holds.find(({ reason }) => reason === 'DataMissing')?.why).toContain(snapshot);
    const down = problemsOf(shop.status()).filter(({ reason }) => ['ServiceDown', 'StackDegraded'].includes(reason));
    expect(down.map(({ nextSteps }) => nextSteps?.[0]?.command)).toEqual(
      Array(2).fill(ON_SERVER.saveSnapshot(snapshot)),
    );
    const cli = await createCliBeside(shop.sim, { answer: 'no' });
    await cli.run('restore', 'demo', 'shop_db', '--to', shop.first.find((id) => id !== shop.source) ?? '');
    expect(said(cli).replace(/\s+/g, ' ')).toContain(`The snapshot ${snapshot}`);
  });

  it('keeps the snapshot if the move is canceled before the swarm has noticed the failure', async () => {
    const shop = await aRollout();
    shop.start();
    await shop.untilPhase('last-bring');
    const snapshot = shop.move()?.copied?.id;
    await shop.sim.acts.cutOff(shop.sim.cluster, shop.source);
    shop.ask('abort');
    await shop.untilPhase('over');
    expect([shop.status().move?.keptSnapshot, shop.snapshots()]).toEqual([
      snapshot,
      expect.arrayContaining([snapshot]),
    ]);
  });

  it('names the snapshot of a finished move whose destination is lost before its first backup', async () => {
    const shop = await aRollout();
    const { acts, cluster } = shop.sim;
    shop.start();
    await shop.untilPhase('last-bring');
    const snapshot = shop.move()?.copied?.id ?? '';
    const destination = shop.destination();
    await acts.removeMachine(cluster, shop.source);
    await shop.untilPhase('aside');
    await acts.removeMachine(cluster, destination);
    await shop.wait(4 * MINUTE);
    expect(shop.snapshots()).toContain(snapshot);
    const down = problemsOf(shop.status()).filter(({ reason }) => ['ServiceDown', 'StackDegraded'].includes(reason));
    expect(down.map(({ nextSteps }) => nextSteps?.[0]?.command)).toEqual(
      Array(2).fill(ON_SERVER.saveSnapshot(snapshot)),
    );
    const cli = await createCliBeside(shop.sim, { answer: 'no' });
    await cli.run('restore', 'demo', '--lost-node', destination);
    expect(said(cli).replace(/\s+/g, ' ')).toContain(`The snapshot ${snapshot}`);
  });

  it('names that snapshot while the source still exists, but is down', async () => {
    const shop = await aRollout(DATABASE, {}, 2);
    const { acts, cluster } = shop.sim;
    shop.start();
    await shop.untilPhase('last-bring');
    const { from = '', to = '', copied } = shop.move() ?? {};
    await acts.freeze(cluster, from as MachineId);
    await shop.untilPhase('over');
    await acts.removeMachine(cluster, to as MachineId);
    await shop.wait(4 * MINUTE);
    const save = ON_SERVER.saveSnapshot(copied?.id ?? '');
    const down = () =>
      problemsOf(shop.status()).filter(({ reason }) => ['ServiceDown', 'StackDegraded'].includes(reason));
    expect
      .soft(down().map(({ nextSteps }) => nextSteps?.slice(0, 2)))
      .toMatchObject(Array(2).fill([{ text: expect.stringContaining(`bring ${from} back`) }, { command: save }]));
    const cli = await createCliBeside(shop.sim, { answer: 'no' });
    await cli.run('restore', 'demo', '--lost-node', to);
    expect(said(cli).replace(/\s+/g, ' ')).toContain(save);

    await acts.thaw(cluster, from as MachineId);
    await shop.wait(MINUTE);
    expect(down()[0]?.nextSteps?.[0]?.command).toBe(SKEP.returnToSource('demo', 'shop_db', from));
  });

  it('is followed by a prompt backup from the destination, which supersedes that snapshot', async () => {
    const shop = await aRollout();
    shop.start();
    await shop.untilPhase('last-bring');
    await shop.sim.acts.removeMachine(shop.sim.cluster, shop.source);
    await shop.until(() => shop.status().move?.keptSnapshot);
    await shop.wait(2 * MINUTE);
    expect(shop.status().move).not.toHaveProperty('keptSnapshot');
  });

  it.each(['second', 'data-never-starts'])(
    'is held without a step that discards the data on the destination, on the machine %s',
    async (machine) => {
      const shop = await aRollout();
      shop.start(machine);
      await shop.untilPhase('last-bring');
      await shop.sim.acts.cutOff(shop.sim.cluster, shop.source);
      await shop.untilPhase('over');
      const hold = () => shop.status().holds.find(({ reason }) => reason === 'LocalDataHeld');
      await shop.until(hold);
      expect(hold()?.nextSteps?.filter(({ losesData }) => losesData)).toMatchObject([
        { command: expect.stringContaining(`node update --label-add skep.data=discard ${shop.source}`) },
      ]);
    },
  );

  it('is not assumed: with a healthy source, a cancellation removes the new node, and all snapshots but the final one', async () => {
    const shop = await aRollout();
    shop.start();
    await shop.untilPhase('last-bring');
    const snapshot = shop.move()?.copied?.id;
    shop.override('last-bring', null);
    await shop.untilHeld();
    expect([shop.pin(), shop.machines()]).toEqual([shop.source, shop.first]);
    expect(shop.snapshotsOfMoves()).toEqual([snapshot]);
  });
});

describe('a backed-up service that is stopped for the move of another one', () => {
  it.each([
    ['works', false],
    ['is lost', true],
  ])('is not reported to have lost its data while the source %s', async (_, isLost) => {
    const shop = await aRollout(SHOP);
    shop.start();
    await shop.untilPhase('last-bring');
    shop.override('last-bring', null);
    if (isLost) await shop.sim.acts.removeMachine(shop.sim.cluster, shop.source);
    await shop.wait(2 * MINUTE);
    expect([shop.move()?.service, shop.pin('shop_web')]).toEqual(['shop_cron', NOWHERE]);
    expect(problemsOf(shop.status()).filter(({ subject }) => subject?.name === 'shop_web')).toEqual([]);
    expect(shop.status().backups?.find(({ service }) => service === 'shop_web')?.node).toBe(shop.source);
  });
});

describe('the final snapshot of a move', () => {
  const DAY = 24 * 60 * MINUTE;

  it('outlasts a later move that fails, and the pruning after a restore, until a backup is a week later', async () => {
    const shop = await aRollout();
    const { acts, cluster, clock } = shop.sim;
    shop.start();
    await shop.untilPhase('last-bring');
    const snapshot = shop.move()?.copied?.id;
    const repair = shop.override('last-bring', null);
    await acts.removeMachine(cluster, shop.source);
    await shop.wait(MINUTE);
    shop.ask('move', { service: 'shop_db', to: shop.source });
    await shop.untilPhase('over');
    repair();
    const to = () => shop.status().nodes.find(({ role, state }) => role === 'worker' && state === 'ready')?.name ?? '';
    await shop.until(to);
    shop.ask('move', { service: 'shop_db', to: to(), limitMs: 5 * MINUTE });
    await shop.until(() => shop.move()?.rounds === 0 && shop.move()?.phase === 'over');
    expect(shop.snapshotsOfMoves()).toEqual([snapshot]);

    const [backup] = snapshotsIn(shop.world() as World);
    shop.ask('restore', { service: 'shop_db', to: to(), ...(backup && { snapshot: backup }) });
    await shop.wait(3 * MINUTE);
    await clock.step(6 * DAY);
    await shop.wait(3 * MINUTE);
    expect([shop.status().backups?.[0]?.state, shop.snapshotsOfMoves()]).toEqual(['Good', [snapshot]]);
    await clock.step(DAY);
    await shop.wait(3 * MINUTE);
    expect(shop.snapshotsOfMoves()).toEqual([]);
  });

  it('of a service without backups is removed by a move a week later', async () => {
    const unsaved = postgres('rows', labelled({ ...HOME, 'skep.backup': 'none' }));
    const shop = await aRollout({ db: unsaved, web: app('uploads', labelled(FILES)) }, {}, 2);
    async function moveAfter(ms: number): Promise<string | undefined> {
      await shop.sim.clock.step(ms);
      const to = shop.first.find((id) => id.includes('web') && id !== shop.pin()) ?? '';
      shop.ask('move', { service: 'shop_db', to, limitMs: 5 * MINUTE });
      await shop.until(() => shop.pin() === to && shop.move()?.phase === 'over');
      return shop.move()?.copied?.id;
    }
    const snapshots = [await moveAfter(0), await moveAfter(4 * DAY), await moveAfter(4 * DAY)];
    expect(shop.snapshotsOfMoves()).toEqual(snapshots.slice(1));
  });
});

describe('a destination that is destroyed after its source was removed', () => {
  it('is not reported to run the service, and every user of its volume is advised to restore the backup', async () => {
    const shop = await aRollout({ cron: SHOP.cron, web: SHOP.web });
    shop.start();
    await shop.untilPhase('over');
    await shop.untilReady();
    const destination = shop.destination();
    await shop.sim.acts.removeMachine(shop.sim.cluster, destination);
    await shop.wait(5 * MINUTE);
    expect.soft(shop.status().move?.because).toBe(`${destination} is down or has left the swarm`);
    const restore = SKEP.restoreLostNode('demo', destination);
    const down = problemsOf(shop.status()).filter(({ reason }) => ['ServiceDown', 'StackDegraded'].includes(reason));
    expect(down.map(({ nextSteps }) => nextSteps?.map(({ command }) => command))).toEqual(Array(3).fill([restore]));

    const cli = await createCliBeside(shop.sim, { answer: 'yes' });
    await runAdvice(down[0]?.nextSteps ?? [], restore, (line) => cli.run(...line.split(' ').slice(1)));
    await shop.until(() => shop.tasksOf('shop_cron').length === 1);
    expect(shop.status().move?.because).toBe(`the service is no longer pinned to ${destination}`);
  });
});

describe('the services of a source', () => {
  const UNPINNED = { ...DATABASE, web: app('uploads', labelled({ 'skep.backup': 'files' })) };

  it('are pinned without a restart before the new node is launched, and stay pinned through a release', async () => {
    const shop = await aRollout(UNPINNED);
    const tasks = () => ['shop_db', 'shop_web'].flatMap(shop.tasksOf).map(({ id }) => id);
    const before = tasks();
    shop.start();
    await shop.until(shop.destination);
    expect([shop.pin(), shop.pin('shop_web'), tasks()]).toEqual([shop.source, shop.source, before]);
    shop.commit('second', {}, {}, { ...UNPINNED, db: postgres('rows', { environment: { A: '1' } }) });
    await shop.until(() => shop.tasksOf('shop_db').some(({ id }) => !before.includes(id)));
    expect(shop.pin()).toBe(shop.source);
    await shop.untilReady();
    expect(shop.moved().sort()).toEqual(['shop_rows', 'shop_uploads']);
  });

  it.each([
    ['a node with data', { ...DATABASE, other: postgres('more') }, ['shop_db', 'shop_other']],
    ['a node without data', DATABASE, ['shop_db']],
  ])('are pinned before the new node is launched for %s that goes first', async (_, services, names) => {
    const shop = await aRollout(services, {}, 2);
    const tasks = () => names.flatMap(shop.tasksOf).map(({ id }) => id);
    const before = tasks();
    shop.start();
    await shop.until(shop.destination);
    expect([names.map((name) => shop.first.includes(shop.pin(name) ?? '')), tasks()]).toEqual([
      names.map(() => true),
      before,
    ]);
    await shop.untilReady();
    expect(shop.moved()).toHaveLength(names.length);
  });

  it('are pinned during the watch of a release, for which a node without data does not wait', async () => {
    const stack = (tag: number) => ({ ...DATABASE, front: { image: `app:${tag}` } });
    const shop = await aRollout(stack(1), {}, 2);
    const stacks = [{ name: 'shop', watch: '10m', compose: [JSON.stringify({ services: stack(2) })] }];
    shop.commit('second', {}, { stacks });
    await shop.until(() =>
      shop
        .status()
        .nodes.filter(({ state }) => state === 'ready')
        .some(({ name }) => !shop.first.includes(name)),
    );
    await shop.wait(30_000);
    expect(shop.first).toContain(shop.pin());
    await shop.untilReady();
    expect(shop.moved()).toEqual(['shop_rows']);
  });

  it('are not pinned on a node that is blocked', async () => {
    const shop = await aRollout();
    await shop.sim.acts.runContainer(shop.sim.cluster, shop.source, 'stray');
    shop.start();
    await shop.untilHeld();
    expect(shop.pin()).toBeNull();
  });

  it.each([
    ['one-shot', { deploy: { mode: 'replicated-job' } }],
    ['scheduled', labelled({ 'skep.schedule': '0 4 * * *' }, { replicas: 0, restart_policy: { condition: 'none' } })],
  ])('move although a %s job shares their volume', async (_, job) => {
    const shop = await aRollout({ web: UNPINNED.web, job: app('uploads', job) });
    expect(shop.serviceNamed('shop_job')?.labels).toHaveProperty(['skep.pin']);
    shop.start();
    await shop.untilReady();
    expect([shop.moved(), shop.machines().includes(shop.source)]).toEqual([['shop_uploads'], false]);
  });
});

describe("a rollout's move whose work cannot be observed", () => {
  it('is canceled after ten minutes, with a hold and an alert, and its new node is removed', async () => {
    const shop = await aRollout();
    shop.start('refuses-data-work');
    await shop.untilPhase('bring');
    const since = shop.sim.clock.now();
    await shop.untilPhase('over');
    expect(Math.round((shop.sim.clock.now() - since) / MINUTE)).toBe(10);
    expect(await shop.untilHeld()).toMatchObject([
      { reason: 'ReplacementHeld', why: expect.stringContaining('Permission denied') },
    ]);
    await shop.wait(15 * MINUTE);
    expect([[...shop.seen.alerts], shop.machines()]).toEqual([expect.arrayContaining(['ReplacementHeld']), shop.first]);
  });

  it('continues if an answer interrupts the failures', async () => {
    const shop = await aRollout();
    shop.start();
    const repair = shop.override('bring', null);
    await shop.untilPhase('bring');
    for (const refuses of [true, false, true, false]) {
      await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.destination(), refuses);
      await shop.wait(refuses ? 8 * MINUTE : MINUTE);
    }
    repair();
    await shop.untilReady();
    expect([shop.moved(), shop.seen.moves.size]).toEqual([['shop_rows'], 1]);
  });

  it('ends at once after skep abort', async () => {
    const shop = await aRollout();
    shop.start('refuses-data-work');
    await shop.untilPhase('bring');
    const since = shop.sim.clock.now();
    shop.ask('abort');
    await shop.untilPhase('over');
    expect(shop.sim.clock.now() - since).toBeLessThan(MINUTE);
  });

  it('offers to discard a destination that has only its download', async () => {
    const shop = await aRollout();
    shop.start();
    await shop.until(() => shop.move()?.rounds === 1);
    const destination = shop.destination();
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, destination);
    const [hold] = await shop.untilHeld();
    expect(hold?.nextSteps?.at(-1)?.command).toContain(`skep.data=discard ${destination}`);
    await shop.sim.acts.labelByHand(shop.sim.cluster, destination, { 'skep.data': 'discard' });
    shop.ask('retry', { subject: 'rollout' });
    await shop.until(() => !shop.machines().includes(destination));
    expect([shop.pin(), shop.moved()]).toEqual([shop.source, []]);
  });

  it('removes the new node although a restart has interrupted the cleanup there', async () => {
    const shop = await aRollout();
    const { acts, cluster, worlds } = shop.sim;
    shop.start();
    await shop.until(() => shop.move()?.rounds === 1);
    const destination = shop.destination();
    shop.ask('move', { service: 'shop_db', to: shop.source });
    const isTidying = ({ helper }: WorldMachine) => helper?.act.kind === 'aside' && helper.result === null;
    await shop.until(() => worlds.read(cluster)?.machines.some(isTidying));
    await acts.stopAll(cluster);
    await shop.untilPhase('over');
    expect(shop.move()?.trouble).toBeUndefined();
    await shop.until(() => !shop.machines().includes(destination));
    expect([shop.pin(), shop.moved()]).toEqual([shop.source, []]);
  });

  it('still explains that download once the machine spec has been corrected', async () => {
    const shop = await aRollout();
    shop.start();
    await shop.until(() => shop.move()?.rounds === 1);
    const destination = shop.destination();
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, destination);
    await shop.untilHeld();
    shop.start('third');
    const hold = (await shop.untilHeld()).find(({ machine }) => machine === destination);
    expect(hold?.why).toContain(`only the download of a canceled move from ${shop.source}`);
    expect(hold?.nextSteps?.at(-1)?.command).toContain(`skep.data=discard ${destination}`);
    await shop.sim.acts.labelByHand(shop.sim.cluster, destination, { 'skep.data': 'discard' });
    await shop.untilReady();
  });
});

describe("the cleanup after an operator's move, on a node that refuses data work", () => {
  it.each(['aside', 'tidy'] as const)(
    'ends in the phase %s after ten minutes, so that backups continue',
    async (phase) => {
      const shop = await aRollout({ db: postgres('rows', labelled({ 'skep.backup.every': '5m' })) }, {}, 2);
      const { acts, cluster, clock } = shop.sim;
      const from = shop.status().backups?.[0]?.node ?? '';
      const to = shop.first.find((id) => id.includes('web') && id !== from) ?? '';
      const advice = () => shop.status().notices?.find(({ kind }) => kind === 'BackupOld')?.nextSteps;
      shop.ask('move', { service: 'shop_db', to, limitMs: 5 * MINUTE });
      await shop.untilPhase(phase === 'aside' ? 'start' : 'bring');
      await acts.refuseDataWork(cluster, (phase === 'aside' ? from : to) as MachineId);
      if (phase === 'tidy') {
        await clock.step(60 * MINUTE);
        await shop.wait(MINUTE);
        expect(advice()).toMatchObject([{ command: SKEP.move('demo', 'shop_db', from) }]);
        shop.ask('move', { service: 'shop_db', to: from });
      }
      await shop.untilPhase(phase);
      await shop.wait(MINUTE);
      expect.soft(advice()?.[0]?.command).toBeUndefined();
      await shop.wait(15 * MINUTE);
      expect(shop.move()).toMatchObject({ phase: 'over', trouble: expect.stringContaining('Permission denied') });
      expect(Date.parse(shop.status().backups?.[0]?.snapshot?.at ?? '')).toBeGreaterThan(shop.move()?.since ?? 0);
    },
  );
});

describe("a rollout's move whose copy hangs", () => {
  it('is named by an overdue backup, and is canceled after a day, so that backups continue', async () => {
    const shop = await aRollout({ db: postgres('rows', labelled({ 'skep.backup.every': '1h' })) });
    shop.start();
    shop.override('copy', null);
    await shop.untilPhase('copy');
    await shop.wait(MINUTE);
    await shop.sim.clock.step(23 * 60 * MINUTE);
    await shop.wait(MINUTE);
    expect(problemsOf(shop.status()).find(({ reason }) => reason === 'BackupOverdue')).toMatchObject({
      cause: expect.stringContaining('the move of shop_db'),
      nextSteps: [{ command: SKEP.abort('demo') }],
    });
    expect([shop.move()?.phase, shop.status().holds]).toEqual(['copy', []]);
    await shop.sim.clock.step(60 * MINUTE);
    expect(await shop.untilHeld()).toMatchObject([{ why: expect.stringContaining('within a day') }]);
    await shop.until(() => shop.status().backups?.[0]?.state === 'Good');
  });
});

describe("a rollout's move whose service cannot be updated", () => {
  it.each([
    ['stop', 'replace'],
    ['start', 'end the move of shop_db'],
  ] as const)('is canceled after a day in the phase %s, with a hold and an alert', async (phase, what) => {
    const shop = await aRollout();
    const { swarm } = shop.sim.provider;
    const { place } = swarm;
    swarm.place = async (...args) =>
      place && ![phase, 'return'].includes(shop.move()?.phase ?? '')
        ? place(...args)
        : fail({ kind: 'throttled', retryAfterMs: 1_000, what: 'the manager is busy' });
    shop.commit('second', { maxDowntime: '48h' });
    await shop.untilPhase(phase);
    await shop.sim.clock.step(24 * 60 * MINUTE);
    await shop.wait(MINUTE);
    expect(shop.move()?.why).toContain('within a day');
    await shop.wait(25 * MINUTE);
    expect(shop.status().holds).toMatchObject([{ reason: 'ReplacementHeld', what: expect.stringContaining(what) }]);
    expect(shop.seen.alerts).toContain('ReplacementHeld');
    Object.assign(swarm, { place });
    await shop.untilPhase('over');
    expect([shop.pin(), shop.tasksOf('shop_db').length]).toEqual([shop.source, 1]);
  });
});

describe('a service that never starts on the destination', () => {
  const wayBack = (source: string) => expect.objectContaining({ command: SKEP.move('demo', 'shop_db', source) });

  it('has the way back before its first alert is sent', async () => {
    const shop = await aRollout();
    shop.start('data-never-starts');
    await shop.until(() => shop.seen.alerts.size > 0);
    const problem = problemsOf(shop.status()).find(({ reason }) => reason === 'ServiceDown');
    expect(problem?.nextSteps?.[0]).toEqual(wayBack(shop.source));
    shop.ask('move', { service: 'shop_db', to: shop.source, limitMs: 5 * MINUTE });
    await shop.until(() => shop.pin() === shop.source && shop.tasksOf('shop_db').length === 1);
  });

  it('has it in a hold once maxDowntime has passed', async () => {
    const shop = await aRollout();
    shop.commit('data-never-starts', { maxDowntime: '3m' });
    await shop.until(() => shop.status().holds.length > 0);
    expect(Math.floor((shop.sim.clock.now() - (shop.move()?.stoppedAt ?? 0)) / MINUTE)).toBe(3);
    expect(shop.status().holds[0]?.nextSteps).toContainEqual(wayBack(shop.source));
  });
});

describe('a source that is destroyed before the final copy', () => {
  it('is replaced by a backup, although skep has pinned a completed job on its volume to it', async () => {
    const job = app('rows', labelled({ 'skep.backup': 'none' }, { mode: 'replicated-job' }));
    const shop = await aRollout({ ...DATABASE, job }, {}, 2);
    shop.start();
    await shop.untilPhase('bring');
    const { from = '' } = shop.move() ?? {};
    await shop.sim.acts.removeMachine(shop.sim.cluster, from as MachineId);
    await shop.wait(2 * MINUTE);
    const { nextSteps = [] } = problemsOf(shop.status()).find(({ reason }) => reason === 'ServiceDown') ?? {};
    const cli = await createCliBeside(shop.sim, { answer: 'yes' });
    await runAdvice(nextSteps, SKEP.restoreLostNode('demo', from), async (line) =>
      expect(await cli.run(...line.split(' ').slice(1)), said(cli)).toBe(0),
    );
    expect(shop.tasksOf('shop_db')).toHaveLength(1);
  });
});

describe('a volume that is left on a source', () => {
  const commandsOf = ({
    nextSteps = [],
  }: {
    nextSteps?: readonly { command?: string | undefined }[] | undefined;
  } = {}) => nextSteps.flatMap(({ command }) => command ?? []);

  it('is set aside by skep retry --rollout if that failed, and the move is then verified', async () => {
    const shop = await aRollout();
    shop.start();
    await shop.untilPhase('start');
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.source);
    const holds = await shop.untilHeld();
    expect(holds).toMatchObject([{ why: expect.stringContaining('Permission denied') }]);
    expect(commandsOf(holds[0])).toEqual([SKEP.retry('demo', 'rollout')]);
    // A retry that fails again is held again.
    shop.ask('retry', { subject: 'rollout' });
    await shop.untilPhase('aside');
    expect(await shop.untilHeld()).toMatchObject([{ why: holds[0]?.why }]);
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.source, false);
    shop.ask('retry', { subject: 'rollout' });
    await shop.until(() => shop.world()?.record?.data?.volumes.shop_rows?.some(({ unverified }) => unverified));
    await shop.untilReady();
    expect(shop.machines()).not.toContain(shop.source);
  });

  it('is set aside by that retry without starting a service that was stopped meanwhile, and its node stays', async () => {
    const shop = await aRollout();
    shop.start();
    await shop.untilPhase('start');
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.source);
    await shop.untilHeld();
    shop.commit('second', {}, {}, { db: postgres('rows', { deploy: { replicas: 0 } }) });
    await shop.wait(2 * MINUTE);
    await shop.sim.acts.refuseDataWork(shop.sim.cluster, shop.source, false);
    shop.ask('retry', { subject: 'rollout' });
    await shop.untilPhase('aside');
    await shop.untilPhase('over');
    expect([shop.move()?.trouble, shop.serviceNamed('shop_db')?.replicas]).toEqual([undefined, 0]);
    expect(await shop.untilHeld()).toMatchObject([{ reason: 'LocalDataHeld', machine: shop.source }]);
  });

  it('gets skep replaced if a restore has replaced it, and no step that discards the live database', async () => {
    const shop = await aRollout();
    const { sim } = shop;
    const [snapshot] = snapshotsIn(shop.world() as World);
    shop.ask('restore', { service: 'shop_db', ...(snapshot && { snapshot }) });
    await shop.until(() => shop.status().backupRequests?.[0]?.state === 'Succeeded');
    shop.start();
    await shop.wait(5 * MINUTE);
    const [hold] = await shop.untilHeld();
    expect(hold?.release).not.toContain('discard');
    const replaced = await sim.provider.data?.listReplaced(
      { cluster: sim.cluster } as never,
      shop.source,
      {} as never,
      new AbortController().signal,
    );
    const key = (replaced?.ok && replaced.value[0]?.key) || '';
    expect(commandsOf(hold).at(-1)).toBe(SKEP.removeReplaced('demo', replacedIdOf(shop.source, key)));
    await sim.provider.data?.removeReplaced(
      { cluster: sim.cluster } as never,
      shop.source,
      {} as never,
      key,
      new AbortController().signal,
    );
    await shop.untilReady();
    expect(shop.moved()).toEqual(['shop_rows']);
  });

  it('gets the return to it, and no removal, if it was not set aside and the destination is lost', async () => {
    const shop = await aRollout();
    const { acts, cluster } = shop.sim;
    shop.start();
    await shop.untilPhase('start');
    await acts.refuseDataWork(cluster, shop.source);
    await shop.untilPhase('over');
    await acts.removeMachine(cluster, shop.destination());
    shop.commit('second', { moveData: false });
    const [hold] = await shop.untilHeld();
    expect(commandsOf(hold)).toContain(SKEP.returnToSource('demo', 'shop_db', shop.source));
    expect(commandsOf(hold)).not.toContain(ON_SERVER.removeVolume('shop_rows'));
  });

  it('gets no removal while a renamed stack is held for it', async () => {
    const shop = await aRollout();
    const stacks = [{ name: 'store', compose: [JSON.stringify({ services: DATABASE })] }];
    shop.commit('second', {}, { ...BACKUPS, stacks });
    const [hold] = await shop.untilHeld();
    expect(hold?.nextSteps?.[0]?.text).toContain('hold of stack store');
    expect(commandsOf(hold)).not.toContain(ON_SERVER.removeVolume('shop_rows'));
  });

  it('gets its own removal if no service uses it', async () => {
    const shop = await aRollout({ db: postgres('rows', labelled(HOME)), web: app('uploads', labelled(FILES)) });
    shop.commit('first', {}, {}, { db: postgres('rows', labelled(HOME)) });
    await shop.until(() => {
      const { change } = shop.status().stacks?.[0] ?? {};
      if (change) shop.ask('confirm-change', { change });
      return !shop.serviceNamed('shop_web');
    });
    shop.commit('second', {}, {}, { db: postgres('rows', labelled(HOME)) });
    await shop.wait(2 * MINUTE);
    const [hold] = await shop.untilHeld();
    expect(hold?.release).not.toContain('discard');
    expect(commandsOf(hold).at(-1)).toBe('docker volume rm shop_uploads');
    await shop.sim.acts.removeVolume(shop.sim.cluster, shop.source, 'shop_uploads');
    await shop.untilReady();
  });
});
