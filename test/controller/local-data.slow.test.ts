import { describe, expect, it } from 'vitest';
import { REMEDIATION_COMMANDS } from '../../src/model/commands.ts';
import type { MachineId } from '../../src/model/ids.ts';
import { noFaults } from '../../src/providers/simulated/faults.ts';
import { obey } from '../support/obey.ts';
import { createKeeper } from '../support/planner/keeper.ts';

type Keeper = ReturnType<typeof createKeeper>;
const MINUTE = 60_000;

/** Two workers, and a service with one task that keeps data; the manager takes no tasks. */
async function withDatabase(faults = noFaults): Promise<{ keeper: Keeper; first: MachineId }> {
  const keeper = createKeeper(1, { faults });
  keeper.declare({ workers: { web: 2 }, spec: { managers: { count: 1, availability: 'Drain' } } });
  await keeper.keep();
  await keeper.acts.deployService(keeper.cluster, { name: 'db', replicas: 1, localData: ['pgdata'] });
  await keeper.clock.step(5_000);
  return { keeper, first: await homeOf(keeper) };
}

async function homeOf(keeper: Keeper): Promise<MachineId> {
  const { machines, swarm } = await keeper.world();
  const node = swarm?.tasks.find(({ state }) => state === 'running')?.nodeId;
  return machines.find(({ engine }) => engine?.nodeId === node)?.id as MachineId;
}

const shrink = (keeper: Keeper) =>
  keeper.declare({ workers: { web: 1 }, spec: { managers: { count: 1, availability: 'Drain' } } });
const workers = async (keeper: Keeper) =>
  (await keeper.world()).machines.filter(({ pool }) => pool === 'web').map(({ id }) => id);
const whys = (keeper: Keeper) => keeper.status().status.holds.map(({ reason, why }) => `${reason}: ${why}`);

async function keepFor(keeper: Keeper, ms: number): Promise<void> {
  for (const end = keeper.clock.now() + ms; keeper.clock.now() < end; ) {
    await keeper.pass();
    await keeper.clock.step(5_000);
  }
}

/** As the swarm does of nodes that were Down for a day. */
const forgetTasks = (keeper: Keeper): Promise<void> =>
  keeper.worlds.change(keeper.cluster, null, new AbortController().signal, ({ world }) => {
    for (const swarm of world?.swarms ?? []) swarm.tasks = swarm.tasks.filter(({ node }) => node === null);
  });

describe('the only copy of data', () => {
  it('is retained when its node failed briefly and the task was rescheduled', async () => {
    const { keeper, first } = await withDatabase();
    await keeper.acts.freeze(keeper.cluster, first);
    await keepFor(keeper, 30_000);
    await keeper.acts.thaw(keeper.cluster, first);
    await keepFor(keeper, 30_000);
    expect(await homeOf(keeper)).not.toBe(first);
    shrink(keeper);
    await keepFor(keeper, 5 * MINUTE);
    expect(await workers(keeper)).toContain(first);
    expect(whys(keeper)).toEqual([
      'LocalDataHeld: its disk has data that no other node has: volume pgdata of service db',
    ]);
  });

  it("is retained when its node is unreachable, regardless of the swarm's task history", async () => {
    const { keeper, first } = await withDatabase();
    await keeper.pass();
    await keeper.acts.freeze(keeper.cluster, first);
    await keepFor(keeper, MINUTE);
    await forgetTasks(keeper);
    await keepFor(keeper, 10 * MINUTE);
    expect(await workers(keeper)).toContain(first);
    expect(whys(keeper)).toEqual([
      'LocalDataHeld: its disk has data that no other node has: volume pgdata of service db',
    ]);
  });

  it('is retained when its node becomes unreachable while machines cannot be observed', async () => {
    let failing = 0;
    const problem = { kind: 'unreachable', what: 'the provider', detail: 'test' } as const;
    const { keeper, first } = await withDatabase({
      before: ({ port, method }) =>
        port === 'infrastructure' && method === 'observe' && failing-- > 0 ? { kind: 'refuse', problem } : null,
    });
    await keeper.pass();
    await keeper.acts.freeze(keeper.cluster, first);
    failing = 3;
    await keepFor(keeper, MINUTE);
    await forgetTasks(keeper);
    await keepFor(keeper, 10 * MINUTE);
    expect(await workers(keeper)).toContain(first);
    expect(whys(keeper)).toEqual([
      'LocalDataHeld: its disk has data that no other node has: volume pgdata of service db',
    ]);
  });

  it('is retained in a standalone container, even one created during the drain', async () => {
    const keeper = createKeeper();
    keeper.declare({ workers: { web: 1 } });
    await keeper.keep();
    const [id] = (await workers(keeper)) as [MachineId];
    keeper.declare({ workers: { web: 0 } });
    await keeper.pass();
    await keeper.acts.runContainer(keeper.cluster, id, 'mydb');
    await keepFor(keeper, MINUTE);
    expect(await workers(keeper)).toEqual([id]);
    expect(whys(keeper)).toEqual(['LocalDataHeld: its disk has data that no other node has: container mydb']);
  });

  it('is deleted with its node when an operator marks the node as discardable', async () => {
    const { keeper, first } = await withDatabase();
    await keeper.acts.labelByHand(keeper.cluster, first, { 'skep.data': 'discard' });
    await keepFor(keeper, 10_000);
    shrink(keeper);
    await keeper.keep();
    expect(await workers(keeper)).not.toContain(first);
    expect(keeper.status().status.phase).toBe('Ready');
  });
});

it('a dead manager with unknown disk contents leaves raft and is replaced, but its machine is retained until it responds', async () => {
  const keeper = createKeeper();
  keeper.declare({ managers: 3 });
  await keeper.keep();
  const raft = async () => ((await keeper.world()).swarm?.members ?? []).filter(({ manager }) => manager !== null);
  const dead = (await raft()).find(({ manager }) => !manager?.leader)?.hostname as MachineId;
  // Statuses remember what is on the disks of silent machines.
  keeper.ports.statuses.read = async () => null;
  await keeper.acts.freeze(keeper.cluster, dead);
  await keepFor(keeper, 15 * MINUTE);
  expect((await raft()).map(({ manager }) => manager?.reachability)).toEqual(['reachable', 'reachable', 'reachable']);
  expect((await keeper.world()).machines.map(({ id }) => id)).toContain(dead);
  expect(whys(keeper)).toEqual(['LocalDataHeld: its engine is unreachable, so skep cannot tell what data is on it']);
  await keeper.acts.thaw(keeper.cluster, dead);
  await keeper.keep();
  expect((await keeper.world()).machines).toHaveLength(3);
  expect(keeper.status().status.phase).toBe('Ready');
});

describe('a manually removed machine whose disk remains', () => {
  /** The host's engine keeps the disks of machines that are gone, until it is told otherwise. */
  function withDisks() {
    const disks = new Set<MachineId>();
    /** Machines that Docker is still removing: they are not listed any more, and their disks are not free yet. */
    const going = new Set<MachineId>();
    const keeper = createKeeper(1, {
      over: (world) => ({
        ...world,
        infrastructure: {
          ...world.infrastructure,
          async observe(...ask) {
            const seen = await world.infrastructure.observe(...ask);
            const leftDisks = [...disks].map((machine) => {
              const disk = { machine, pool: 'web', volume: 'v1', things: null };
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
      return keeper.acts.removeMachine(keeper.cluster, id);
    };
    return { keeper, disks, going, rm };
  }

  it('is cleaned up with its disk once it has been replaced, if the disk holds no data', async () => {
    const { keeper, disks, rm } = withDisks();
    keeper.declare({ workers: { web: 2 } });
    await keeper.keep();
    const [id] = (await workers(keeper)) as [MachineId];
    await rm(id);
    await keeper.pass();
    expect([...disks]).toEqual([id]);
    await keeper.keep();
    expect([...disks]).toEqual([]);
    expect(keeper.status().status).toMatchObject({ phase: 'Ready', because: 'everything is as declared.' });
  });

  it('stays tracked until its disk is released, however long Docker takes to remove it', async () => {
    const { keeper, disks, going, rm } = withDisks();
    keeper.declare({ workers: { web: 2 } });
    await keeper.keep();
    const [id] = (await workers(keeper)) as [MachineId];
    going.add(id);
    await rm(id);
    await keepFor(keeper, MINUTE);
    expect([...disks]).toEqual([id]);
    expect(keeper.status().status).toMatchObject({ phase: 'Ready' });
    expect(keeper.status().status.notices).toBeUndefined();
    going.clear();
    await keeper.keep();
    expect([...disks]).toEqual([]);
    expect(keeper.status().status.notices).toBeUndefined();
  });

  it('keeps a disk that holds data, and is reported with it', async () => {
    const { keeper, disks, rm } = withDisks();
    keeper.declare({ workers: { web: 1 }, spec: { managers: { count: 1, availability: 'Drain' } } });
    await keeper.keep();
    const [id] = (await workers(keeper)) as [MachineId];
    await keeper.acts.runContainer(keeper.cluster, id, 'mydb');
    await keeper.pass();
    await rm(id);
    await keeper.keep();
    await keepFor(keeper, MINUTE);
    expect([...disks]).toEqual([id]);
    const { phase, notices } = keeper.status().status;
    expect(phase).toBe('Ready');
    expect(notices).toEqual([
      {
        kind: 'LeftDisk',
        what: `${id} was removed manually, and its disk is retained: it has data that no other node has: container mydb`,
        cure: 'copy what you need from it, then docker volume rm v1',
      },
    ]);
    await obey(notices?.[0]?.cure ?? '', REMEDIATION_COMMANDS.removeDisk('v1'), async () => disks.clear());
    await keepFor(keeper, MINUTE);
    expect(keeper.status().status.notices).toBeUndefined();
  });
});
