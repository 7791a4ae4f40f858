import { describe, expect, it } from 'vitest';
import type { MachineId, NodeId } from '../../src/model/ids.ts';
import type { Call, Fault } from '../../src/providers/simulated/faults.ts';
import {
  aCluster,
  expectWhole,
  holdsOf,
  type Keeper,
  keepFor,
  namesOf,
  one,
  stepsOf,
} from '../support/planner/healing.ts';
import { createKeeper } from '../support/planner/keeper.ts';

const MINUTE = 60_000;
const signal = new AbortController().signal;
const QUICK = { spec: { health: { unhealthyAfter: '1m' } } } as const;

const swarmOf = async (keeper: Keeper) => {
  const { swarm } = await keeper.world();
  if (!swarm) throw new Error('no swarm');
  return swarm;
};
/** A manager that does not lead. */
async function follower(keeper: Keeper): Promise<MachineId> {
  const found = (await swarmOf(keeper)).members.find((m) => m.manager?.leader === false);
  return (found?.hostname ?? '') as MachineId;
}
const indexOf = (steps: readonly string[], start: string): number => steps.findIndex((s) => s.startsWith(start));

describe('lost managers', () => {
  it.each([3, 5] as const)(
    'are replaced one after another in a cluster of %i, and leave no dead raft peer',
    async (managers) => {
      const keeper = await aCluster({ managers, workers: { web: 1 } });
      for (let i = 0; i < 3; i++) {
        await keeper.acts.removeMachine(keeper.cluster, await one(keeper, 'managers'));
        await keeper.keep();
        await expectWhole(keeper, managers, 1);
      }
    },
  );

  it('are both removed from raft before any promotion when two of five fail at once', async () => {
    const keeper = await aCluster({ managers: 5, ...QUICK });
    const leader = (await swarmOf(keeper)).members.find((m) => m.manager?.leader)?.hostname;
    const lost = (await namesOf(keeper)).filter((id) => id !== leader).slice(0, 2);
    const before = stepsOf(keeper).length;
    for (const id of lost) await keeper.acts.removeMachine(keeper.cluster, id);
    await keeper.keep();
    await expectWhole(keeper, 5, 0);
    const steps = stepsOf(keeper).slice(before);
    const demotions = lost.map((id) => indexOf(steps, `demote ${id}`));
    expect(Math.min(...demotions)).toBeGreaterThanOrEqual(0);
    expect(indexOf(steps, 'promote')).toBeGreaterThan(Math.max(...demotions));
  });

  it('cause no creation or removal while quorum is lost, and a returning manager clears the hold', async () => {
    const keeper = await aCluster({ managers: 3, workers: { web: 1 } });
    const before = await namesOf(keeper);
    const frozen = (await namesOf(keeper, 'managers')).slice(0, 2);
    const done = stepsOf(keeper).length;
    for (const id of frozen) await keeper.acts.freeze(keeper.cluster, id);
    await keepFor(keeper, 20 * MINUTE);
    expect(holdsOf(keeper)).toEqual(['SwarmUnreachable']);
    expect(stepsOf(keeper).slice(done)).toEqual([]);
    for (const id of frozen) await keeper.acts.thaw(keeper.cluster, id);
    await keeper.keep();
    expect(await namesOf(keeper)).toEqual(before);
    await expectWhole(keeper, 3, 1);
  });

  it('result in QuorumLost with recovery instructions when quorum is permanently lost', async () => {
    const keeper = await aCluster({ managers: 3, workers: { web: 1 } });
    const [first, second, survivor] = await namesOf(keeper, 'managers');
    for (const id of [first, second]) await keeper.acts.removeMachine(keeper.cluster, id as MachineId);
    await keepFor(keeper, 20 * MINUTE);
    expect(holdsOf(keeper)).toEqual(['QuorumLost']);
    expect(keeper.status().status.because).toContain(`skep recover demo --survivor ${survivor}`);
    expect(await namesOf(keeper, 'managers')).toEqual([survivor]);
  });

  it('cause no creation when quorum is lost but the node list still shows them as reachable', async () => {
    let isOld = false;
    const before = (call: Call): Fault | null =>
      isOld && call.port === 'swarm' && call.method === 'observe' ? { kind: 'stale' } : null;
    const keeper = createKeeper(1, { faults: { before } });
    keeper.declare({ managers: 3, workers: { web: 1 } });
    await keeper.keep();
    const [first, second, survivor] = await namesOf(keeper, 'managers');
    isOld = true;
    for (const id of [first, second]) await keeper.acts.removeMachine(keeper.cluster, id as MachineId);
    await keeper.pass();
    await keeper.pass();
    isOld = false;
    expect(await namesOf(keeper, 'managers')).toEqual([survivor]);
  });

  it('never lead to a second swarm when all are lost and an empty machine replaces the first', async () => {
    const keeper = await aCluster({ managers: 1, workers: { web: 1 } });
    const id = await one(keeper, 'managers');
    await keeper.worlds.change(keeper.cluster, null, signal, ({ world }) => {
      const machine = world?.machines.find((m) => m.id === id);
      if (machine) machine.membership = null;
      return { ok: true, value: undefined };
    });
    const done = stepsOf(keeper).length;
    await keepFor(keeper, 20 * MINUTE);
    expect(stepsOf(keeper).slice(done)).toEqual([]);
    expect(holdsOf(keeper)[0]).toMatch(/QuorumLost|SwarmUnreachable/);
  });
});

describe('raft membership', () => {
  it('force-removes a promoted node that died before joining raft', async () => {
    const keeper = await aCluster({ managers: 1, workers: { web: 1 } });
    const id = await one(keeper, 'web');
    const swarm = await swarmOf(keeper);
    const member = swarm.members.find((m) => m.hostname === id);
    const ref = { cluster: keeper.cluster, spec: keeper.declare({ managers: 1, workers: { web: 1 } }).spec };
    const node = { id: member?.id as NodeId, version: member?.version ?? 0 };
    expect((await keeper.provider.swarm.promote(ref, swarm.through, node, signal)).ok).toBe(true);
    await keeper.acts.removeMachine(keeper.cluster, id);
    await keeper.keep();
    expect(keeper.events.map(({ data }) => data?.what).join('\n')).toContain(`remove swarm node ${id} (forced)`);
    await expectWhole(keeper, 1, 1);
  });

  it('is not changed while raft has a member missing from the node list, until the leader removes it', async () => {
    const keeper = await aCluster({ managers: 3, ...QUICK });
    const done = stepsOf(keeper).length;
    await keeper.acts.makeGhost(keeper.cluster, await follower(keeper));
    await keeper.pass();
    expect(keeper.status().status.holds).toMatchObject([
      { reason: 'MembershipUnsettled', release: expect.stringMatching(/^the leader removes them automatically/) },
    ]);
    expect(stepsOf(keeper).slice(done).join()).not.toMatch(/promote|demote/);
    await keepFor(keeper, MINUTE);
    await expectWhole(keeper, 3, 0);
  });
});

describe('a manually demoted manager', () => {
  it('is replaced, drained and removed, and never promoted again', async () => {
    const keeper = await aCluster({ managers: 3, workers: { web: 1 } });
    await keeper.acts.deployService(keeper.cluster, { name: 'hello', replicas: 8 });
    await keeper.clock.step(5_000);
    const id = await follower(keeper);
    const swarm = await swarmOf(keeper);
    const member = swarm.members.find((m) => m.hostname === id);
    const ref = { cluster: keeper.cluster, spec: keeper.declare({ managers: 3, workers: { web: 1 } }).spec };
    const node = { id: member?.id as NodeId, version: member?.version ?? 0 };
    const done = stepsOf(keeper).length;
    expect((await keeper.provider.swarm.demote(ref, swarm.through, node, signal)).ok).toBe(true);
    await keeper.keep();
    await expectWhole(keeper, 3, 1);
    const steps = stepsOf(keeper).slice(done);
    expect(steps).not.toContain(`promote ${id}`);
    expect(indexOf(steps, 'promote')).toBeLessThan(indexOf(steps, `drain ${id}`));
    expect(indexOf(steps, `drain ${id}`)).toBeLessThan(indexOf(steps, `remove machine ${id}`));
  });
});
