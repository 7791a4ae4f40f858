import { describe, expect, it } from 'vitest';
import { REMEDIATION_COMMANDS } from '../../src/model/commands.ts';
import { commandStep, losingData, remediedBy } from '../../src/model/diagnosis.ts';
import type { MachineId } from '../../src/model/ids.ts';
import { noFaults } from '../../src/providers/simulated/faults.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';
import { runAdvice } from '../support/run-advice.ts';

type SimulatedController = ReturnType<typeof createSimulatedController>;
const MINUTE = 60_000;

/** Two workers, and a service with one task that keeps data; the manager takes no tasks. */
async function withDatabase(faults = noFaults): Promise<{ sim: SimulatedController; first: MachineId }> {
  const sim = createSimulatedController(1, { faults });
  sim.declare({ workers: { web: 2 }, spec: { managers: { count: 1, availability: 'Drain' } } });
  await sim.keep();
  await sim.acts.deployService(sim.cluster, { name: 'db', replicas: 1, localData: ['pgdata'] });
  await sim.clock.step(5_000);
  return { sim, first: await homeOf(sim) };
}

async function homeOf(sim: SimulatedController): Promise<MachineId> {
  const { machines, swarm } = await sim.world();
  const node = swarm?.tasks.find(({ state }) => state === 'running')?.nodeId;
  return machines.find(({ engine }) => engine?.nodeId === node)?.id as MachineId;
}

const shrink = (sim: SimulatedController) =>
  sim.declare({ workers: { web: 1 }, spec: { managers: { count: 1, availability: 'Drain' } } });
const workers = async (sim: SimulatedController) =>
  (await sim.world()).machines.filter(({ pool }) => pool === 'web').map(({ id }) => id);
const whys = (sim: SimulatedController) => sim.status().status.holds.map(({ reason, why }) => `${reason}: ${why}`);

async function reconcileFor(sim: SimulatedController, ms: number): Promise<void> {
  for (const end = sim.clock.now() + ms; sim.clock.now() < end;) {
    await sim.pass();
    await sim.clock.step(5_000);
  }
}

/** As the swarm does of nodes that were Down for a day. */
const forgetTasks = (sim: SimulatedController): Promise<void> =>
  sim.worlds.change(sim.cluster, null, new AbortController().signal, ({ world }) => {
    for (const swarm of world?.swarms ?? []) swarm.tasks = swarm.tasks.filter(({ node }) => node === null);
  });

describe('the only copy of data', () => {
  it('is retained when its node failed briefly and the task was rescheduled', async () => {
    const { sim, first } = await withDatabase();
    await sim.acts.freeze(sim.cluster, first);
    await reconcileFor(sim, 30_000);
    await sim.acts.thaw(sim.cluster, first);
    await reconcileFor(sim, 30_000);
    expect(await homeOf(sim)).not.toBe(first);
    shrink(sim);
    await reconcileFor(sim, 5 * MINUTE);
    expect(await workers(sim)).toContain(first);
    expect(whys(sim)).toEqual(['LocalDataHeld: its disk has data that no other node has: volume pgdata of service db']);
  });

  it("is retained when its node is unreachable, regardless of the swarm's task history", async () => {
    const { sim, first } = await withDatabase();
    await sim.pass();
    await sim.acts.freeze(sim.cluster, first);
    await reconcileFor(sim, MINUTE);
    await forgetTasks(sim);
    await reconcileFor(sim, 10 * MINUTE);
    expect(await workers(sim)).toContain(first);
    expect(whys(sim)).toEqual(['LocalDataHeld: its disk has data that no other node has: volume pgdata of service db']);
  });

  it('is retained when its node becomes unreachable while machines cannot be observed', async () => {
    let failing = 0;
    const problem = { kind: 'unreachable', what: 'the provider', detail: 'test' } as const;
    const { sim, first } = await withDatabase({
      before: ({ port, method }) =>
        port === 'infrastructure' && method === 'observe' && failing-- > 0 ? { kind: 'refuse', problem } : null,
    });
    await sim.pass();
    await sim.acts.freeze(sim.cluster, first);
    failing = 3;
    await reconcileFor(sim, MINUTE);
    await forgetTasks(sim);
    await reconcileFor(sim, 10 * MINUTE);
    expect(await workers(sim)).toContain(first);
    expect(whys(sim)).toEqual(['LocalDataHeld: its disk has data that no other node has: volume pgdata of service db']);
  });

  it('is retained in a standalone container, even one created during the drain', async () => {
    const sim = createSimulatedController();
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    const [id] = (await workers(sim)) as [MachineId];
    sim.declare({ workers: { web: 0 } });
    await sim.pass();
    await sim.acts.runContainer(sim.cluster, id, 'mydb');
    await reconcileFor(sim, MINUTE);
    expect(await workers(sim)).toEqual([id]);
    expect(whys(sim)).toEqual(['LocalDataHeld: its disk has data that no other node has: container mydb']);
  });

  it('is deleted with its node when an operator marks the node as discardable', async () => {
    const { sim, first } = await withDatabase();
    await sim.acts.labelByHand(sim.cluster, first, { 'skep.data': 'discard' });
    await reconcileFor(sim, 10_000);
    shrink(sim);
    await sim.keep();
    expect(await workers(sim)).not.toContain(first);
    expect(sim.status().status.phase).toBe('Ready');
  });
});

it('a dead manager with unknown disk contents leaves raft and is replaced, but its machine is retained until it responds', async () => {
  const sim = createSimulatedController();
  sim.declare({ managers: 3 });
  await sim.keep();
  const raft = async () => ((await sim.world()).swarm?.members ?? []).filter(({ manager }) => manager !== null);
  const dead = (await raft()).find(({ manager }) => !manager?.leader)?.hostname as MachineId;
  // Statuses remember what is on the disks of silent machines.
  sim.ports.statuses.read = async () => null;
  await sim.acts.freeze(sim.cluster, dead);
  await reconcileFor(sim, 15 * MINUTE);
  expect((await raft()).map(({ manager }) => manager?.reachability)).toEqual(['reachable', 'reachable', 'reachable']);
  expect((await sim.world()).machines.map(({ id }) => id)).toContain(dead);
  expect(whys(sim)).toEqual(['LocalDataHeld: its engine is unreachable, so skep cannot tell what data is on it']);
  await sim.acts.thaw(sim.cluster, dead);
  await sim.keep();
  expect((await sim.world()).machines).toHaveLength(3);
  expect(sim.status().status.phase).toBe('Ready');
});

describe('a manually removed machine whose disk remains', () => {
  /** The host's engine keeps the disks of machines that are gone, until it is told otherwise. */
  function withDisks() {
    const disks = new Set<MachineId>();
    /** Machines that Docker is still removing: they are not listed any more, and their disks are not free yet. */
    const going = new Set<MachineId>();
    const sim = createSimulatedController(1, {
      over: (world) => ({
        ...world,
        infrastructure: {
          ...world.infrastructure,
          async observe(...ask) {
            const seen = await world.infrastructure.observe(...ask);
            const leftDisks = [...disks].map((machine) => {
              const disk = { machine, pool: 'web', volume: 'v1', localData: null };
              return going.has(machine) ? ({ ...disk, isUsed: true } as const) : disk;
            });
            return seen.ok ? { ok: true, value: { ...seen.value, leftDisks } } : seen;
          },
          async removeMachine(ref, machine, signal) {
            disks.delete(machine);
            return world.infrastructure.removeMachine(ref, machine, signal);
          },
        },
      }),
    });
    const rm = (id: MachineId) => {
      disks.add(id);
      return sim.acts.removeMachine(sim.cluster, id);
    };
    return { sim, disks, going, rm };
  }

  it('is cleaned up with its disk once it has been replaced, if the disk holds no data', async () => {
    const { sim, disks, rm } = withDisks();
    sim.declare({ workers: { web: 2 } });
    await sim.keep();
    const [id] = (await workers(sim)) as [MachineId];
    await rm(id);
    await sim.pass();
    expect([...disks]).toEqual([id]);
    await sim.keep();
    expect([...disks]).toEqual([]);
    expect(sim.status().status).toMatchObject({ phase: 'Ready', because: 'everything is as declared.' });
  });

  it('stays tracked until its disk is released, however long Docker takes to remove it', async () => {
    const { sim, disks, going, rm } = withDisks();
    sim.declare({ workers: { web: 2 } });
    await sim.keep();
    const [id] = (await workers(sim)) as [MachineId];
    going.add(id);
    await rm(id);
    await reconcileFor(sim, MINUTE);
    expect([...disks]).toEqual([id]);
    expect(sim.status().status).toMatchObject({ phase: 'Ready' });
    expect(sim.status().status.notices).toBeUndefined();
    going.clear();
    await sim.keep();
    expect([...disks]).toEqual([]);
    expect(sim.status().status.notices).toBeUndefined();
  });

  it('keeps a disk that holds data, and is reported with it', async () => {
    const { sim, disks, rm } = withDisks();
    sim.declare({ workers: { web: 1 }, spec: { managers: { count: 1, availability: 'Drain' } } });
    await sim.keep();
    const [id] = (await workers(sim)) as [MachineId];
    await sim.acts.runContainer(sim.cluster, id, 'mydb');
    await sim.pass();
    await rm(id);
    await sim.keep();
    await reconcileFor(sim, MINUTE);
    expect([...disks]).toEqual([id]);
    const { phase, notices } = sim.status().status;
    expect(phase).toBe('Ready');
    expect(notices).toEqual([
      {
        kind: 'LeftDisk',
        what: `${id} was removed manually, and its disk is retained: it has data that no other node has: container mydb`,
        ...remediedBy(losingData(commandStep('copy what you need from it, then ', 'docker volume rm v1'))),
      },
    ]);
    await runAdvice(notices?.[0]?.cure ?? '', REMEDIATION_COMMANDS.removeDisk('v1'), async () => disks.clear());
    await reconcileFor(sim, MINUTE);
    expect(sim.status().status.notices).toBeUndefined();
  });
});
