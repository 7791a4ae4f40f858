import { describe, expect, it } from 'vitest';
import type { Failpoint } from '../../src/base/failpoint.ts';
import type { MachineId, SwarmId } from '../../src/model/ids.ts';
import type { Recovery } from '../../src/model/recovery.ts';
import type { Faults } from '../../src/providers/simulated/faults.ts';
import {
  aCluster,
  expectConverged,
  holdsOf,
  namesOf,
  reconcileFor,
  recordOf,
  type SimulatedController,
  stepsOf,
} from '../support/planner/healing.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

/** Whole lives in a simulated world: managers are lost, somebody agrees to a recovery, and the cluster heals. */

const MINUTE = 60_000;

function agree(sim: SimulatedController, recovery: Recovery): void {
  const at = sim.clock.now();
  const id = `recover${at}`;
  sim.intents.push({ id, kind: 'recover', by: 'ann', at, reason: null, until: at + 15 * MINUTE, recovery });
}

async function withoutQuorum(
  lost = 2,
): Promise<{ sim: SimulatedController; swarmId: SwarmId; managers: readonly MachineId[] }> {
  const sim = await aCluster({ managers: 3, workers: { web: 2 } });
  await sim.acts.deployService(sim.cluster, { name: 'hello', replicas: 4 });
  await reconcileFor(sim, MINUTE);
  const managers = await namesOf(sim, 'managers');
  const { swarmId } = await recordOf(sim);
  for (const id of managers.slice(0, lost)) await sim.acts.removeMachine(sim.cluster, id);
  await reconcileFor(sim, MINUTE);
  expect(holdsOf(sim)).toEqual(['QuorumLost']);
  return { sim, swarmId: swarmId as SwarmId, managers };
}

/** Tasks that run on workers, as the world has them, whoever answers. */
const onWorkers = ({ worlds, cluster }: SimulatedController): readonly string[] => {
  const swarm = worlds.read(cluster)?.swarms[0];
  const workers = new Set(swarm?.members.filter((m) => m.hostname.includes('-web-')).map((m) => m.id));
  return (swarm?.tasks ?? []).flatMap((t) => (t.state === 'running' && t.node && workers.has(t.node) ? [t.id] : []));
};

describe('a swarm that lost two of three managers', () => {
  it('recovers from the third after confirmation, as the same swarm with its tasks untouched and three managers', async () => {
    const { sim, swarmId, managers } = await withoutQuorum();
    const survivor = managers[2] as MachineId;
    const before = onWorkers(sim);
    expect(before).not.toEqual([]);
    const done = stepsOf(sim).length;
    agree(sim, { how: 'survivor', survivor, swarmId, removes: [] });
    await sim.keep(10 * MINUTE);
    expect(stepsOf(sim).slice(done)).toContain(`make ${survivor} the only manager of its swarm`);
    await expectConverged(sim, 3, 2);
    const record = await recordOf(sim);
    expect(record).toMatchObject({ swarmId, intents: [] });
    expect(await namesOf(sim, 'managers')).toContain(survivor);
    expect(onWorkers(sim)).toEqual(expect.arrayContaining([...before]));
  });

  it('also recovers if its root certificate was rotated earlier, without starting another rotation', async () => {
    const sim = await aCluster({ managers: 3, workers: { web: 2 } });
    await sim.acts.rotateRoot(sim.cluster);
    await reconcileFor(sim, MINUTE);
    const { swarmId, security } = await recordOf(sim);
    expect(security).toEqual({ autolock: false, rootRotations: 1 });
    const [first, second, survivor] = await namesOf(sim, 'managers');
    for (const id of [first, second]) await sim.acts.removeMachine(sim.cluster, id as MachineId);
    await reconcileFor(sim, MINUTE);
    agree(sim, { how: 'survivor', survivor: survivor as MachineId, swarmId: swarmId as SwarmId, removes: [] });
    await reconcileFor(sim, 5_000);
    expect((await sim.world()).swarm).toMatchObject({ rootRotationInProgress: false });
    await sim.keep(10 * MINUTE);
    await expectConverged(sim, 3, 2);
  });

  it('recovers during a CA rotation that is waiting for the lost managers', async () => {
    const { sim, swarmId, managers } = await withoutQuorum();
    agree(sim, { how: 'survivor', survivor: managers[2] as MachineId, swarmId, removes: [] });
    await reconcileFor(sim, 2_000);
    await sim.acts.rotateRoot(sim.cluster);
    await sim.keep(10 * MINUTE);
    await expectConverged(sim, 3, 2);
  });

  it('is left alone while an old manager may return, and recovers once it cannot', async () => {
    const { sim, swarmId, managers } = await withoutQuorumFrozen();
    const survivor = managers[2] as MachineId;
    const done = stepsOf(sim).length;
    agree(sim, { how: 'survivor', survivor, swarmId, removes: [] });
    await reconcileFor(sim, 2 * MINUTE);
    expect(sim.status().status.because).toContain('an old manager may return');
    expect(
      stepsOf(sim)
        .slice(done)
        .filter((s) => s !== 'update the cluster record'),
    ).toEqual([]);
    await sim.acts.removeMachine(sim.cluster, managers[1] as MachineId);
    await sim.keep(10 * MINUTE);
    await expectConverged(sim, 3, 2);
    expect((await recordOf(sim)).swarmId).toBe(swarmId);
  });

  it('ignores a confirmation that is 15 minutes old', async () => {
    const { sim, swarmId, managers } = await withoutQuorum();
    agree(sim, { how: 'survivor', survivor: managers[2] as MachineId, swarmId, removes: [] });
    await sim.clock.step(15 * MINUTE);
    await reconcileFor(sim, MINUTE);
    expect(holdsOf(sim)).toEqual(['QuorumLost']);
    expect((await recordOf(sim)).intents).toEqual([]);
  });
});

/** One manager is gone, another does not answer. */
async function withoutQuorumFrozen(): Promise<Awaited<ReturnType<typeof withoutQuorum>>> {
  const sim = await aCluster({ managers: 3, workers: { web: 2 } });
  const managers = await namesOf(sim, 'managers');
  const { swarmId } = await recordOf(sim);
  await sim.acts.freeze(sim.cluster, managers[1] as MachineId);
  await sim.acts.removeMachine(sim.cluster, managers[0] as MachineId);
  await reconcileFor(sim, MINUTE);
  return { sim, swarmId: swarmId as SwarmId, managers };
}

describe('a swarm that lost all its managers', () => {
  it('is abandoned after confirmation: the same workers join a new swarm, which the record then names', async () => {
    const { sim, swarmId } = await withoutQuorum(3);
    const workers = await namesOf(sim, 'web');
    agree(sim, { how: 'start-over', swarmId, removes: [] });
    await sim.keep(10 * MINUTE);
    await expectConverged(sim, 3, 2);
    const record = await recordOf(sim);
    expect(record.swarmId).not.toBe(swarmId);
    expect(record.swarmId).toBe((await sim.world()).swarm?.id);
    expect(record).toMatchObject({ intents: [], firstReadyAt: expect.any(Number) });
    expect(await namesOf(sim, 'web')).toEqual(workers);
  });

  it('is abandoned only once, however often that is requested', async () => {
    const { sim, swarmId } = await withoutQuorum(3);
    agree(sim, { how: 'start-over', swarmId, removes: [] });
    await sim.keep(10 * MINUTE);
    const next = (await recordOf(sim)).swarmId;
    agree(sim, { how: 'start-over', swarmId, removes: [] });
    await sim.keep(10 * MINUTE);
    expect((await recordOf(sim)).swarmId).toBe(next);
  });
});

/** A recovery that fails or dies half way: what may still be needed is there until the swarm answers, and it ends all the same. */
describe('an interrupted recovery', () => {
  const REFUSED = { kind: 'refuse', problem: { kind: 'refused', field: null, detail: 'no' } } as const;

  /** One manager is left in some way; another one is stopped for good, and goes by name. */
  async function halfLost(how: 'survivor' | 'start-over', failpoint?: Failpoint) {
    let refused: string | null = 'startMachine';
    const faults: Faults = { before: ({ method }) => (method === refused ? REFUSED : null) };
    const sim = createSimulatedController(1, { faults, ...(failpoint && { failpoint }) });
    sim.declare({ managers: 3, workers: { web: 1 } });
    await sim.keep();
    const [gone, stopped, left] = (await namesOf(sim, 'managers')) as [MachineId, MachineId, MachineId];
    const swarmId = (await recordOf(sim)).swarmId as SwarmId;
    await sim.acts.killMachine(sim.cluster, stopped);
    for (const id of how === 'survivor' ? [gone] : [gone, left]) await sim.acts.removeMachine(sim.cluster, id);
    await reconcileFor(sim, MINUTE);
    const about = { swarmId, removes: [stopped] };
    agree(sim, how === 'survivor' ? { how, survivor: left, ...about } : { how, ...about });
    return {
      sim,
      isThere: async () => (await namesOf(sim)).includes(stopped),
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
    const { sim, isThere, refuse } = await halfLost(how);
    refuse(method);
    await reconcileFor(sim, 5 * MINUTE);
    expect(await isThere()).toBe(true);
    expect((await sim.world()).machines.filter((m) => m.state === 'stopped')).toHaveLength(1);
    refuse(null);
    await sim.keep(10 * MINUTE);
    await expectConverged(sim, 3, 1);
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
    const { sim, isThere, refuse } = await halfLost(how, (at) => {
      if (!isArmed || at !== place) return;
      isArmed = false;
      throw new Error('killed');
    });
    refuse(null);
    isArmed = true;
    let died = 0;
    for (let passes = 0; died === 0 && passes < 60; passes += 1) {
      await sim.pass().catch(() => {
        died += 1;
      });
      await sim.clock.step(500);
    }
    expect(died).toBe(1);
    await sim.keep(10 * MINUTE);
    await expectConverged(sim, 3, 1);
    expect(await isThere()).toBe(false);
  });

  it('starts no second swarm from the old managers if the survivor stays unreachable, until its machine is removed', async () => {
    let refused: string | null = 'startMachine';
    const sim = createSimulatedController(1, {
      faults: { before: ({ method }) => (method === refused ? REFUSED : null) },
    });
    sim.declare({ managers: 3, workers: { web: 1 } });
    await sim.keep();
    const [first, second, survivor] = (await namesOf(sim, 'managers')) as [MachineId, MachineId, MachineId];
    const swarmId = (await recordOf(sim)).swarmId as SwarmId;
    const removes = [first, second];
    for (const id of removes) await sim.acts.killMachine(sim.cluster, id);
    await reconcileFor(sim, MINUTE);
    agree(sim, { how: 'survivor', survivor, swarmId, removes });
    refused = null;
    while (!stepsOf(sim).includes(`make ${survivor} the only manager of its swarm`)) await sim.pass();
    await sim.acts.freeze(sim.cluster, survivor);
    const done = stepsOf(sim).length;
    await reconcileFor(sim, 17 * MINUTE);
    expect(stepsOf(sim).slice(done)).toEqual([]);
    expect(holdsOf(sim)).toEqual(['QuorumLost']);
    expect(sim.status().status.because).toContain('second swarm');
    await sim.acts.removeMachine(sim.cluster, survivor);
    await reconcileFor(sim, 5_000);
    expect(stepsOf(sim).slice(done)).toEqual(expect.arrayContaining(removes.map((id) => `start ${id}`)));
  });

  it('includes old managers that are reachable, and leaves their tasks untouched', async () => {
    const sim = await aCluster({ managers: 5, workers: { web: 1 } });
    await sim.acts.deployService(sim.cluster, { name: 'hello', replicas: 6 });
    await reconcileFor(sim, MINUTE);
    const [first, second, third, survivor, other] = (await namesOf(sim, 'managers')) as MachineId[];
    const swarmId = (await recordOf(sim)).swarmId as SwarmId;
    for (const id of [first, second, third]) await sim.acts.removeMachine(sim.cluster, id as MachineId);
    await reconcileFor(sim, MINUTE);
    const tasksOn = () => {
      const swarm = sim.worlds.read(sim.cluster)?.swarms[0];
      const node = swarm?.members.find((m) => m.hostname === other)?.id;
      return swarm?.tasks.filter((t) => t.node === node && t.state === 'running').map((t) => t.id);
    };
    const before = tasksOn();
    expect(before).not.toEqual([]);
    agree(sim, { how: 'survivor', survivor: survivor as MachineId, swarmId, removes: [] });
    await sim.keep(10 * MINUTE);
    await expectConverged(sim, 5, 1);
    expect(tasksOn()).toEqual(expect.arrayContaining(before ?? []));
  });
});

describe('a manager whose state is being backed up', () => {
  it('is stopped for the duration of the backup, and rejoins as the same peer', async () => {
    const sim = await aCluster({ managers: 3, workers: { web: 1 } });
    const { swarm } = await sim.world();
    const machine = swarm?.members.find((m) => m.manager?.leader === false)?.hostname as MachineId;
    const at = sim.clock.now();
    const intent = { kind: 'backup', by: 'ann', reason: null, machine } as const;
    sim.intents.push({ ...intent, id: 'b1', at, until: at + 10 * MINUTE });
    await reconcileFor(sim, 5 * MINUTE);
    const stopped = (await sim.world()).machines.filter((m) => m.state === 'stopped').map((m) => m.id);
    expect(stopped).toEqual([machine]);
    expect(sim.status().status.because).toContain(`${machine} is being backed up until`);
    sim.intents.push({ ...intent, id: 'b2', at: sim.clock.now(), until: sim.clock.now() });
    await sim.keep(10 * MINUTE);
    await expectConverged(sim, 3, 1);
    expect(await namesOf(sim, 'managers')).toContain(machine);
    expect((await recordOf(sim)).intents).toEqual([]);
  });

  it('is started immediately if another manager is lost meanwhile', async () => {
    const sim = await aCluster({ managers: 3, workers: { web: 1 } });
    const { swarm } = await sim.world();
    const [machine, other] = (swarm?.members ?? [])
      .filter((m) => m.manager?.leader === false)
      .map((m) => m.hostname as MachineId);
    const at = sim.clock.now();
    sim.intents.push({
      id: 'b1',
      kind: 'backup',
      by: 'ann',
      reason: null,
      machine: machine as MachineId,
      at,
      until: at + 60 * MINUTE,
    });
    await reconcileFor(sim, MINUTE);
    await sim.acts.removeMachine(sim.cluster, other as MachineId);
    await sim.keep(10 * MINUTE);
    await expectConverged(sim, 3, 1);
    expect(await namesOf(sim, 'managers')).toContain(machine);
  });
});
