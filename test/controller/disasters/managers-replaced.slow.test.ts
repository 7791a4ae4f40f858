import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../../src/model/ids.ts';
import { type Film, film, machinesOfMembers, majority, swarmIn, votersIn } from '../../support/planner/film.ts';
import { aCluster, expectWhole, type Keeper, namesOf, recordOf } from '../../support/planner/healing.ts';

/** What happened when managers were replaced, and what skep does instead. README.md tells what was learnt. */

const MINUTE = 60_000;
const NEWER = { engine: { config: { debug: true } } };

/** Never are fewer voters there than raft needs, and never does it count one whose machine is gone. */
function expectSafe(seen: Film, most: number): void {
  expect(seen.filter((world) => votersIn(world) < majority(swarmIn(world).peers.length))).toEqual([]);
  expect(seen.filter((world) => machinesOfMembers(world).includes(null))).toEqual([]);
  expect(Math.max(...seen.map((world) => swarmIn(world).peers.length))).toBe(most);
}

const leaderOf = (keeper: Keeper): MachineId => {
  const world = keeper.worlds.read(keeper.cluster);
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
    const keeper = await aCluster({ managers: 5 });
    const before = await namesOf(keeper);
    keeper.declare({ managers: 5, spec: NEWER });
    const seen = await film(keeper, 60 * MINUTE);
    expectSafe(seen, 6);
    await expectWhole(keeper, 5, 0);
    expect((await namesOf(keeper)).filter((id) => before.includes(id))).toEqual([]);
  });
});

/**
 * https://github.com/moby/moby/issues/30847
 * A replacement joined while the dead manager still counted, 4 with one dead, and the next loss took the quorum.
 */
describe('moby #30847', () => {
  it('removes a dead manager from Raft before its replacement joins', async () => {
    const keeper = await aCluster({ managers: 3, workers: { web: 1 } });
    for (let i = 0; i < 3; i++) {
      await keeper.acts.removeMachine(keeper.cluster, leaderOf(keeper));
      const seen = await film(keeper, 10 * MINUTE);
      expect(Math.max(...seen.map((world) => swarmIn(world).peers.length))).toBe(3);
      expect(Math.min(...seen.map((world) => swarmIn(world).peers.length))).toBe(2);
      await expectWhole(keeper, 3, 1);
    }
  });
});

/**
 * https://github.com/docker-archive/deploykit/issues/401
 * A rolling update of 3 managers and 3 workers stopped when the leader was recreated; two nodes were new.
 */
describe('docker-archive/deploykit #401 (InfraKit)', () => {
  it('replaces all three managers and three workers, with the leader as the last manager', async () => {
    const keeper = await aCluster({ managers: 3, workers: { web: 3 } });
    const before = await namesOf(keeper);
    const leader = leaderOf(keeper);
    keeper.declare({ managers: 3, workers: { web: 3 }, spec: NEWER });
    const seen = await film(keeper, 60 * MINUTE);
    expectSafe(seen, 4);
    await expectWhole(keeper, 3, 3);
    expect((await namesOf(keeper)).filter((id) => before.includes(id))).toEqual([]);
    const old = seen.map((world) =>
      machinesOfMembers(world).flatMap((m) => (m && before.includes(m.id) ? [m.id] : [])),
    );
    expect(old.findLast((ids) => ids.length > 0)).toEqual([leader]);
  });

  it('completes the rollout when the leader dies midway, whichever manager is elected next', async () => {
    const keeper = await aCluster({ managers: 3, workers: { web: 3 } });
    const before = await namesOf(keeper);
    keeper.declare({ managers: 3, workers: { web: 3 }, spec: NEWER });
    let hasDied = false;
    await film(keeper, 60 * MINUTE, async (world) => {
      const old = machinesOfMembers(world).filter((m) => m && before.includes(m.id)).length;
      if (hasDied || old > 2 || votersIn(world) < 3) return;
      hasDied = true;
      await keeper.acts.removeMachine(keeper.cluster, leaderOf(keeper));
    });
    expect(hasDied).toBe(true);
    await expectWhole(keeper, 3, 3);
    expect((await namesOf(keeper)).filter((id) => before.includes(id))).toEqual([]);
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
      const keeper = await aCluster({ managers: 1 });
      const { swarmId } = await recordOf(keeper);
      keeper.declare({ managers: 1, spec: NEWER });
      const seen = await film(keeper, 30 * MINUTE, async (_world, frames) => {
        if (frames >= moment * 4) keeper.declare({ managers: 1 });
      });
      ends.add(Math.max(...seen.map((world) => swarmIn(world).peers.length)));
      expect(seen.filter((world) => machinesOfMembers(world).includes(null))).toEqual([]);
      await expectWhole(keeper, 1, 0);
      expect((await recordOf(keeper)).swarmId).toBe(swarmId);
    }
    // Some of the moments were before the second joined raft, others after.
    expect([...ends].sort()).toEqual([1, 2]);
  });
});
