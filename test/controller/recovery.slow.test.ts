import { describe, expect, it } from 'vitest';
import type { Failpoint } from '../../src/base/failpoint.ts';
import type { MachineId, SwarmId } from '../../src/model/ids.ts';
import type { Recovery } from '../../src/model/recovery.ts';
import type { Faults } from '../../src/providers/simulated/faults.ts';
import {
  aCluster,
  expectWhole,
  holdsOf,
  type Keeper,
  keepFor,
  namesOf,
  recordOf,
  stepsOf,
} from '../support/planner/healing.ts';
import { createKeeper } from '../support/planner/keeper.ts';

/** Whole lives in a simulated world: managers are lost, somebody agrees to a recovery, and the cluster heals. */

const MINUTE = 60_000;

function agree(keeper: Keeper, recovery: Recovery): void {
  const at = keeper.clock.now();
  const id = `recover${at}`;
  keeper.intents.push({ id, kind: 'recover', by: 'ann', at, reason: null, until: at + 15 * MINUTE, recovery });
}

async function withoutQuorum(lost = 2): Promise<{ keeper: Keeper; swarmId: SwarmId; managers: readonly MachineId[] }> {
  const keeper = await aCluster({ managers: 3, workers: { web: 2 } });
  await keeper.acts.deployService(keeper.cluster, { name: 'hello', replicas: 4 });
  await keepFor(keeper, MINUTE);
  const managers = await namesOf(keeper, 'managers');
  const { swarmId } = await recordOf(keeper);
  for (const id of managers.slice(0, lost)) await keeper.acts.removeMachine(keeper.cluster, id);
  await keepFor(keeper, MINUTE);
  expect(holdsOf(keeper)).toEqual(['QuorumLost']);
  return { keeper, swarmId: swarmId as SwarmId, managers };
}

/** Tasks that run on workers, as the world has them, whoever answers. */
const onWorkers = ({ worlds, cluster }: Keeper): readonly string[] => {
  const swarm = worlds.read(cluster)?.swarms[0];
  const workers = new Set(swarm?.members.filter((m) => m.hostname.includes('-web-')).map((m) => m.id));
  return (swarm?.tasks ?? []).flatMap((t) => (t.state === 'running' && t.node && workers.has(t.node) ? [t.id] : []));
};

describe('a swarm that lost two of three managers', () => {
  it('recovers from the third after confirmation, as the same swarm with its tasks untouched and three managers', async () => {
    const { keeper, swarmId, managers } = await withoutQuorum();
    const survivor = managers[2] as MachineId;
    const before = onWorkers(keeper);
    expect(before).not.toEqual([]);
    const done = stepsOf(keeper).length;
    agree(keeper, { how: 'survivor', survivor, swarmId, removes: [] });
    await keeper.keep(10 * MINUTE);
    expect(stepsOf(keeper).slice(done)).toContain(`make ${survivor} the only manager of its swarm`);
    await expectWhole(keeper, 3, 2);
    const record = await recordOf(keeper);
    expect(record).toMatchObject({ swarmId, intents: [] });
    expect(await namesOf(keeper, 'managers')).toContain(survivor);
    expect(onWorkers(keeper)).toEqual(expect.arrayContaining([...before]));
  });

  it('also recovers if its root certificate was rotated earlier, without starting another rotation', async () => {
    const keeper = await aCluster({ managers: 3, workers: { web: 2 } });
    await keeper.acts.rotateRoot(keeper.cluster);
    await keepFor(keeper, MINUTE);
    const { swarmId, security } = await recordOf(keeper);
    expect(security).toEqual({ autolock: false, rootRotations: 1 });
    const [first, second, survivor] = await namesOf(keeper, 'managers');
    for (const id of [first, second]) await keeper.acts.removeMachine(keeper.cluster, id as MachineId);
    await keepFor(keeper, MINUTE);
    agree(keeper, { how: 'survivor', survivor: survivor as MachineId, swarmId: swarmId as SwarmId, removes: [] });
    await keepFor(keeper, 5_000);
    expect((await keeper.world()).swarm).toMatchObject({ rootRotationInProgress: false });
    await keeper.keep(10 * MINUTE);
    await expectWhole(keeper, 3, 2);
  });

  it('recovers during a CA rotation that is waiting for the lost managers', async () => {
    const { keeper, swarmId, managers } = await withoutQuorum();
    agree(keeper, { how: 'survivor', survivor: managers[2] as MachineId, swarmId, removes: [] });
    await keepFor(keeper, 2_000);
    await keeper.acts.rotateRoot(keeper.cluster);
    await keeper.keep(10 * MINUTE);
    await expectWhole(keeper, 3, 2);
  });

  it('is left alone while an old manager may return, and recovers once it cannot', async () => {
    const { keeper, swarmId, managers } = await withoutQuorumFrozen();
    const survivor = managers[2] as MachineId;
    const done = stepsOf(keeper).length;
    agree(keeper, { how: 'survivor', survivor, swarmId, removes: [] });
    await keepFor(keeper, 2 * MINUTE);
    expect(keeper.status().status.because).toContain('an old manager may return');
    expect(
      stepsOf(keeper)
        .slice(done)
        .filter((s) => s !== 'update the cluster record'),
    ).toEqual([]);
    await keeper.acts.removeMachine(keeper.cluster, managers[1] as MachineId);
    await keeper.keep(10 * MINUTE);
    await expectWhole(keeper, 3, 2);
    expect((await recordOf(keeper)).swarmId).toBe(swarmId);
  });

  it('ignores a confirmation that is 15 minutes old', async () => {
    const { keeper, swarmId, managers } = await withoutQuorum();
    agree(keeper, { how: 'survivor', survivor: managers[2] as MachineId, swarmId, removes: [] });
    await keeper.clock.step(15 * MINUTE);
    await keepFor(keeper, MINUTE);
    expect(holdsOf(keeper)).toEqual(['QuorumLost']);
    expect((await recordOf(keeper)).intents).toEqual([]);
  });
});

/** One manager is gone, another does not answer. */
async function withoutQuorumFrozen(): Promise<Awaited<ReturnType<typeof withoutQuorum>>> {
  const keeper = await aCluster({ managers: 3, workers: { web: 2 } });
  const managers = await namesOf(keeper, 'managers');
  const { swarmId } = await recordOf(keeper);
  await keeper.acts.freeze(keeper.cluster, managers[1] as MachineId);
  await keeper.acts.removeMachine(keeper.cluster, managers[0] as MachineId);
  await keepFor(keeper, MINUTE);
  return { keeper, swarmId: swarmId as SwarmId, managers };
}

describe('a swarm that lost all its managers', () => {
  it('is abandoned after confirmation: the same workers join a new swarm, which the record then names', async () => {
    const { keeper, swarmId } = await withoutQuorum(3);
    const workers = await namesOf(keeper, 'web');
    agree(keeper, { how: 'start-over', swarmId, removes: [] });
    await keeper.keep(10 * MINUTE);
    await expectWhole(keeper, 3, 2);
    const record = await recordOf(keeper);
    expect(record.swarmId).not.toBe(swarmId);
    expect(record.swarmId).toBe((await keeper.world()).swarm?.id);
    expect(record).toMatchObject({ intents: [], firstReadyAt: expect.any(Number) });
    expect(await namesOf(keeper, 'web')).toEqual(workers);
  });

  it('is abandoned only once, however often that is requested', async () => {
    const { keeper, swarmId } = await withoutQuorum(3);
    agree(keeper, { how: 'start-over', swarmId, removes: [] });
    await keeper.keep(10 * MINUTE);
    const next = (await recordOf(keeper)).swarmId;
    agree(keeper, { how: 'start-over', swarmId, removes: [] });
    await keeper.keep(10 * MINUTE);
    expect((await recordOf(keeper)).swarmId).toBe(next);
  });
});

/** A recovery that fails or dies half way: what may still be needed is there until the swarm answers, and it ends all the same. */
describe('an interrupted recovery', () => {
  const REFUSED = { kind: 'refuse', problem: { kind: 'refused', field: null, detail: 'no' } } as const;

  /** One manager is left in some way; another one is stopped for good, and goes by name. */
  async function halfLost(how: 'survivor' | 'start-over', failpoint?: Failpoint) {
    let refused: string | null = 'startMachine';
    const faults: Faults = { before: ({ method }) => (method === refused ? REFUSED : null) };
    const keeper = createKeeper(1, { faults, ...(failpoint && { failpoint }) });
    keeper.declare({ managers: 3, workers: { web: 1 } });
    await keeper.keep();
    const [gone, stopped, left] = (await namesOf(keeper, 'managers')) as [MachineId, MachineId, MachineId];
    const swarmId = (await recordOf(keeper)).swarmId as SwarmId;
    await keeper.acts.killMachine(keeper.cluster, stopped);
    for (const id of how === 'survivor' ? [gone] : [gone, left]) await keeper.acts.removeMachine(keeper.cluster, id);
    await keepFor(keeper, MINUTE);
    const about = { swarmId, removes: [stopped] };
    agree(keeper, how === 'survivor' ? { how, survivor: left, ...about } : { how, ...about });
    return {
      keeper,
      isThere: async () => (await namesOf(keeper)).includes(stopped),
      refuse: (method: string | null) => {
        refused = method;
      },
    };
  }

  it.each([
    ['survivor', 'forceNew'],
    ['start-over', 'leave'],
    ['start-over', 'resize'],
    ['start-over', 'init'],
  ] as const)('with %s keeps the old manager state on disk while "%s" is rejected', async (how, method) => {
    const { keeper, isThere, refuse } = await halfLost(how);
    refuse(method);
    await keepFor(keeper, 5 * MINUTE);
    expect(await isThere()).toBe(true);
    expect((await keeper.world()).machines.filter((m) => m.state === 'stopped')).toHaveLength(1);
    refuse(null);
    await keeper.keep(10 * MINUTE);
    await expectWhole(keeper, 3, 1);
    expect(await isThere()).toBe(false);
  });

  it.each(
    (
      [
        ['survivor', ['force-new-cluster', 'remove-machine', 'write-record']],
        ['start-over', ['leave', 'write-record', 'grow-pool', 'init-swarm', 'remove-machine']],
      ] as const
    ).flatMap(([how, steps]) =>
      steps.flatMap((step) => [`${step}:before`, `${step}:after`].map((at) => [how, at] as const)),
    ),
  )('with %s continues after the controller crashed at %s', async (how, place) => {
    let isArmed = false;
    const { keeper, isThere, refuse } = await halfLost(how, (at) => {
      if (!isArmed || at !== place) return;
      isArmed = false;
      throw new Error('killed');
    });
    refuse(null);
    isArmed = true;
    let died = 0;
    for (let passes = 0; died === 0 && passes < 60; passes += 1) {
      await keeper.pass().catch(() => {
        died += 1;
      });
      await keeper.clock.step(500);
    }
    expect(died).toBe(1);
    await keeper.keep(10 * MINUTE);
    await expectWhole(keeper, 3, 1);
    expect(await isThere()).toBe(false);
  });

  it('starts no second swarm from the old managers if the survivor stays unreachable, until its machine is removed', async () => {
    let refused: string | null = 'startMachine';
    const keeper = createKeeper(1, { faults: { before: ({ method }) => (method === refused ? REFUSED : null) } });
    keeper.declare({ managers: 3, workers: { web: 1 } });
    await keeper.keep();
    const [first, second, survivor] = (await namesOf(keeper, 'managers')) as [MachineId, MachineId, MachineId];
    const swarmId = (await recordOf(keeper)).swarmId as SwarmId;
    const removes = [first, second];
    for (const id of removes) await keeper.acts.killMachine(keeper.cluster, id);
    await keepFor(keeper, MINUTE);
    agree(keeper, { how: 'survivor', survivor, swarmId, removes });
    refused = null;
    while (!stepsOf(keeper).includes(`make ${survivor} the only manager of its swarm`)) await keeper.pass();
    await keeper.acts.freeze(keeper.cluster, survivor);
    const done = stepsOf(keeper).length;
    await keepFor(keeper, 17 * MINUTE);
    expect(stepsOf(keeper).slice(done)).toEqual([]);
    expect(holdsOf(keeper)).toEqual(['QuorumLost']);
    expect(keeper.status().status.because).toContain('second swarm');
    await keeper.acts.removeMachine(keeper.cluster, survivor);
    await keepFor(keeper, 5_000);
    expect(stepsOf(keeper).slice(done)).toEqual(expect.arrayContaining(removes.map((id) => `start ${id}`)));
  });

  it('includes old managers that are reachable, and leaves their tasks untouched', async () => {
    const keeper = await aCluster({ managers: 5, workers: { web: 1 } });
    await keeper.acts.deployService(keeper.cluster, { name: 'hello', replicas: 6 });
    await keepFor(keeper, MINUTE);
    const [first, second, third, survivor, other] = (await namesOf(keeper, 'managers')) as MachineId[];
    const swarmId = (await recordOf(keeper)).swarmId as SwarmId;
    for (const id of [first, second, third]) await keeper.acts.removeMachine(keeper.cluster, id as MachineId);
    await keepFor(keeper, MINUTE);
    const tasksOn = () => {
      const swarm = keeper.worlds.read(keeper.cluster)?.swarms[0];
      const node = swarm?.members.find((m) => m.hostname === other)?.id;
      return swarm?.tasks.filter((t) => t.node === node && t.state === 'running').map((t) => t.id);
    };
    const before = tasksOn();
    expect(before).not.toEqual([]);
    agree(keeper, { how: 'survivor', survivor: survivor as MachineId, swarmId, removes: [] });
    await keeper.keep(10 * MINUTE);
    await expectWhole(keeper, 5, 1);
    expect(tasksOn()).toEqual(expect.arrayContaining(before ?? []));
  });
});

describe('a manager whose state is being backed up', () => {
  it('is stopped for the duration of the backup, and rejoins as the same peer', async () => {
    const keeper = await aCluster({ managers: 3, workers: { web: 1 } });
    const { swarm } = await keeper.world();
    const machine = swarm?.members.find((m) => m.manager?.leader === false)?.hostname as MachineId;
    const at = keeper.clock.now();
    const intent = { kind: 'backup', by: 'ann', reason: null, machine } as const;
    keeper.intents.push({ ...intent, id: 'b1', at, until: at + 10 * MINUTE });
    await keepFor(keeper, 5 * MINUTE);
    const stopped = (await keeper.world()).machines.filter((m) => m.state === 'stopped').map((m) => m.id);
    expect(stopped).toEqual([machine]);
    expect(keeper.status().status.because).toContain(`${machine} is being backed up until`);
    keeper.intents.push({ ...intent, id: 'b2', at: keeper.clock.now(), until: keeper.clock.now() });
    await keeper.keep(10 * MINUTE);
    await expectWhole(keeper, 3, 1);
    expect(await namesOf(keeper, 'managers')).toContain(machine);
    expect((await recordOf(keeper)).intents).toEqual([]);
  });

  it('is started immediately if another manager is lost meanwhile', async () => {
    const keeper = await aCluster({ managers: 3, workers: { web: 1 } });
    const { swarm } = await keeper.world();
    const [machine, other] = (swarm?.members ?? [])
      .filter((m) => m.manager?.leader === false)
      .map((m) => m.hostname as MachineId);
    const at = keeper.clock.now();
    keeper.intents.push({
      id: 'b1',
      kind: 'backup',
      by: 'ann',
      reason: null,
      machine: machine as MachineId,
      at,
      until: at + 60 * MINUTE,
    });
    await keepFor(keeper, MINUTE);
    await keeper.acts.removeMachine(keeper.cluster, other as MachineId);
    await keeper.keep(10 * MINUTE);
    await expectWhole(keeper, 3, 1);
    expect(await namesOf(keeper, 'managers')).toContain(machine);
  });
});
