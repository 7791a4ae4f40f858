import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../../src/model/ids.ts';
import {
  aCluster,
  expectConverged,
  namesOf,
  recordOf,
  type SimulatedController,
} from '../../support/planner/healing.ts';
import {
  machinesOfMembers,
  majority,
  recordWorlds,
  swarmIn,
  votersIn,
  type WorldHistory,
} from '../../support/planner/record-worlds.ts';

/** What happened when managers were replaced, and what skep does instead. README.md tells what was learnt. */

const MINUTE = 60_000;
const NEWER = { engine: { config: { debug: true } } };

/** Never are fewer voters there than raft needs, and never does it count one whose machine is gone. */
function expectSafe(seen: WorldHistory, most: number): void {
  expect(seen.filter((world) => votersIn(world) < majority(swarmIn(world).peers.length))).toEqual([]);
  expect(seen.filter((world) => machinesOfMembers(world).includes(null))).toEqual([]);
  expect(Math.max(...seen.map((world) => swarmIn(world).peers.length))).toBe(most);
}

const leaderOf = (sim: SimulatedController): MachineId => {
  const world = sim.worlds.read(sim.cluster);
  const leader = world && swarmIn(world).leader;
  const machine = world?.machines.find((m) => m.membership?.node === leader);
  if (!machine) throw new Error('no leader');
  return machine.id;
};

/**
 * https://github.com/docker-archive/for-aws/issues/81
 * The upgrade of a stack with 5 managers; the terminated ones stayed in raft, and near the fourth termination the
 * quorum was gone.
 */
describe('docker-archive/for-aws #81', () => {
  it('retains the quorum of five managers by removing each from Raft before its machine is terminated', async () => {
    const sim = await aCluster({ managers: 5 });
    const before = await namesOf(sim);
    sim.declare({ managers: 5, spec: NEWER });
    const seen = await recordWorlds(sim, 60 * MINUTE);
    expectSafe(seen, 6);
    await expectConverged(sim, 5, 0);
    expect((await namesOf(sim)).filter((id) => before.includes(id))).toEqual([]);
  });
});

/**
 * https://github.com/moby/moby/issues/30847
 * A replacement joined while the dead manager still counted, 4 with one dead, and the next loss took the quorum.
 */
describe('moby #30847', () => {
  it('removes a dead manager from Raft before its replacement joins', async () => {
    const sim = await aCluster({ managers: 3, workers: { web: 1 } });
    for (let i = 0; i < 3; i++) {
      await sim.acts.removeMachine(sim.cluster, leaderOf(sim));
      const seen = await recordWorlds(sim, 10 * MINUTE);
      expect(Math.max(...seen.map((world) => swarmIn(world).peers.length))).toBe(3);
      expect(Math.min(...seen.map((world) => swarmIn(world).peers.length))).toBe(2);
      await expectConverged(sim, 3, 1);
    }
  });
});

/**
 * https://github.com/docker-archive/deploykit/issues/401
 * A rolling update of 3 managers and 3 workers stopped when the leader was recreated; two nodes were new.
 */
describe('docker-archive/deploykit #401 (InfraKit)', () => {
  it('replaces all three managers and three workers, with the leader as the last manager', async () => {
    const sim = await aCluster({ managers: 3, workers: { web: 3 } });
    const before = await namesOf(sim);
    const leader = leaderOf(sim);
    sim.declare({ managers: 3, workers: { web: 3 }, spec: NEWER });
    const seen = await recordWorlds(sim, 60 * MINUTE);
    expectSafe(seen, 4);
    await expectConverged(sim, 3, 3);
    expect((await namesOf(sim)).filter((id) => before.includes(id))).toEqual([]);
    const old = seen.map((world) =>
      machinesOfMembers(world).flatMap((m) => (m && before.includes(m.id) ? [m.id] : [])),
    );
    expect(old.findLast((ids) => ids.length > 0)).toEqual([leader]);
  });

  it('completes the rollout when the leader dies midway, whichever manager is elected next', async () => {
    const sim = await aCluster({ managers: 3, workers: { web: 3 } });
    const before = await namesOf(sim);
    sim.declare({ managers: 3, workers: { web: 3 }, spec: NEWER });
    let hasDied = false;
    await recordWorlds(sim, 60 * MINUTE, async (world) => {
      const old = machinesOfMembers(world).filter((m) => m && before.includes(m.id)).length;
      if (hasDied || old > 2 || votersIn(world) < 3) return;
      hasDied = true;
      await sim.acts.removeMachine(sim.cluster, leaderOf(sim));
    });
    expect(hasDied).toBe(true);
    await expectConverged(sim, 3, 3);
    expect((await namesOf(sim)).filter((id) => before.includes(id))).toEqual([]);
  });
});

/**
 * https://github.com/kubernetes-sigs/cluster-api/issues/11772
 * One control plane node, rolled forward and quickly back; the second was removed while it joined etcd, and the quorum
 * was gone for good.
 */
describe('kubernetes-sigs/cluster-api #11772', () => {
  it('safely reverts the rollout of a single manager at any point', async () => {
    const ends = new Set<number>();
    for (let moment = 1; moment <= 24; moment += 2) {
      const sim = await aCluster({ managers: 1 });
      const { swarmId } = await recordOf(sim);
      sim.declare({ managers: 1, spec: NEWER });
      const seen = await recordWorlds(sim, 30 * MINUTE, async (_world, frames) => {
        if (frames >= moment * 4) sim.declare({ managers: 1 });
      });
      ends.add(Math.max(...seen.map((world) => swarmIn(world).peers.length)));
      expect(seen.filter((world) => machinesOfMembers(world).includes(null))).toEqual([]);
      await expectConverged(sim, 1, 0);
      expect((await recordOf(sim)).swarmId).toBe(swarmId);
    }
    // Some of the moments were before the second joined raft, others after.
    expect([...ends].sort()).toEqual([1, 2]);
  });
});
