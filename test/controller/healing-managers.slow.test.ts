import { describe, expect, it } from 'vitest';
import type { MachineId, NodeId } from '../../src/model/ids.ts';
import type { Call, Fault } from '../../src/providers/simulated/faults.ts';
import {
  aCluster,
  expectConverged,
  holdsOf,
  namesOf,
  one,
  reconcileFor,
  type SimulatedController,
  stepsOf,
} from '../support/planner/healing.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

const MINUTE = 60_000;
const signal = new AbortController().signal;
const QUICK = { spec: { health: { unhealthyAfter: '1m' } } } as const;

const swarmOf = async (sim: SimulatedController) => {
  const { swarm } = await sim.world();
  if (!swarm) throw new Error('no swarm');
  return swarm;
};
/** A manager that does not lead. */
async function follower(sim: SimulatedController): Promise<MachineId> {
  const found = (await swarmOf(sim)).members.find((m) => m.manager?.leader === false);
  return (found?.hostname ?? '') as MachineId;
}
const indexOf = (steps: readonly string[], start: string): number => steps.findIndex((s) => s.startsWith(start));

describe('lost managers', () => {
  it.each([3, 5] as const)(
    'are replaced one after another in a cluster of %i, and leave no dead raft peer',
    async (managers) => {
      const sim = await aCluster({ managers, workers: { web: 1 } });
      for (let i = 0; i < 3; i++) {
        await sim.acts.removeMachine(sim.cluster, await one(sim, 'managers'));
        await sim.keep();
        await expectConverged(sim, managers, 1);
      }
    },
  );

  it('are both removed from raft before any promotion when two of five fail at once', async () => {
    const sim = await aCluster({ managers: 5, ...QUICK });
    const leader = (await swarmOf(sim)).members.find((m) => m.manager?.leader)?.hostname;
    const lost = (await namesOf(sim)).filter((id) => id !== leader).slice(0, 2);
    const before = stepsOf(sim).length;
    for (const id of lost) await sim.acts.removeMachine(sim.cluster, id);
    await sim.keep();
    await expectConverged(sim, 5, 0);
    const steps = stepsOf(sim).slice(before);
    const demotions = lost.map((id) => indexOf(steps, `demote ${id}`));
    expect(Math.min(...demotions)).toBeGreaterThanOrEqual(0);
    expect(indexOf(steps, 'promote')).toBeGreaterThan(Math.max(...demotions));
  });

  it('cause no creation or removal while quorum is lost, and a returning manager clears the hold', async () => {
    const sim = await aCluster({ managers: 3, workers: { web: 1 } });
    const before = await namesOf(sim);
    const frozen = (await namesOf(sim, 'managers')).slice(0, 2);
    const done = stepsOf(sim).length;
    for (const id of frozen) await sim.acts.freeze(sim.cluster, id);
    await reconcileFor(sim, 20 * MINUTE);
    expect(holdsOf(sim)).toEqual(['SwarmUnreachable']);
    expect(stepsOf(sim).slice(done)).toEqual([]);
    for (const id of frozen) await sim.acts.thaw(sim.cluster, id);
    await sim.keep();
    expect(await namesOf(sim)).toEqual(before);
    await expectConverged(sim, 3, 1);
  });

  it('result in QuorumLost with recovery instructions when quorum is permanently lost', async () => {
    const sim = await aCluster({ managers: 3, workers: { web: 1 } });
    const [first, second, survivor] = await namesOf(sim, 'managers');
    for (const id of [first, second]) await sim.acts.removeMachine(sim.cluster, id as MachineId);
    await reconcileFor(sim, 20 * MINUTE);
    expect(holdsOf(sim)).toEqual(['QuorumLost']);
    expect(sim.status().status.because).toContain(`skep recover demo --survivor ${survivor}`);
    expect(await namesOf(sim, 'managers')).toEqual([survivor]);
  });

  it('cause no creation when quorum is lost but the node list still shows them as reachable', async () => {
    let isOld = false;
    const before = (call: Call): Fault | null =>
      isOld && call.port === 'swarm' && call.method === 'observe' ? { kind: 'stale' } : null;
    const sim = createSimulatedController(1, { faults: { before } });
    sim.declare({ managers: 3, workers: { web: 1 } });
    await sim.keep();
    const [first, second, survivor] = await namesOf(sim, 'managers');
    isOld = true;
    for (const id of [first, second]) await sim.acts.removeMachine(sim.cluster, id as MachineId);
    await sim.pass();
    await sim.pass();
    isOld = false;
    expect(await namesOf(sim, 'managers')).toEqual([survivor]);
  });

  it('never lead to a second swarm when all are lost and an empty machine replaces the first', async () => {
    const sim = await aCluster({ managers: 1, workers: { web: 1 } });
    const id = await one(sim, 'managers');
    await sim.worlds.change(sim.cluster, null, signal, ({ world }) => {
      const machine = world?.machines.find((m) => m.id === id);
      if (machine) machine.membership = null;
      return { ok: true, value: undefined };
    });
    const done = stepsOf(sim).length;
    await reconcileFor(sim, 20 * MINUTE);
    expect(stepsOf(sim).slice(done)).toEqual([]);
    expect(holdsOf(sim)[0]).toMatch(/QuorumLost|SwarmUnreachable/);
  });
});

describe('raft membership', () => {
  it('force-removes a promoted node that died before joining raft', async () => {
    const sim = await aCluster({ managers: 1, workers: { web: 1 } });
    const id = await one(sim, 'web');
    const swarm = await swarmOf(sim);
    const member = swarm.members.find((m) => m.hostname === id);
    const ref = { cluster: sim.cluster, spec: sim.declare({ managers: 1, workers: { web: 1 } }).spec };
    const node = { id: member?.id as NodeId, version: member?.version ?? 0 };
    expect((await sim.provider.swarm.promote(ref, swarm.through, node, signal)).ok).toBe(true);
    await sim.acts.removeMachine(sim.cluster, id);
    await sim.keep();
    expect(sim.events.map(({ data }) => data?.what).join('\n')).toContain(`remove swarm node ${id} (forced)`);
    await expectConverged(sim, 1, 1);
  });

  it('is not changed while raft has a member missing from the node list, until the leader removes it', async () => {
    const sim = await aCluster({ managers: 3, ...QUICK });
    const done = stepsOf(sim).length;
    await sim.acts.makeGhost(sim.cluster, await follower(sim));
    await sim.pass();
    expect(sim.status().status.holds).toMatchObject([
      { reason: 'MembershipUnsettled', release: expect.stringMatching(/^the leader removes them automatically/) },
    ]);
    expect(stepsOf(sim).slice(done).join()).not.toMatch(/promote|demote/);
    await reconcileFor(sim, MINUTE);
    await expectConverged(sim, 3, 0);
  });
});

describe('a manually demoted manager', () => {
  it('is replaced, drained and removed, and never promoted again', async () => {
    const sim = await aCluster({ managers: 3, workers: { web: 1 } });
    await sim.acts.deployService(sim.cluster, { name: 'hello', replicas: 8 });
    await sim.clock.step(5_000);
    const id = await follower(sim);
    const swarm = await swarmOf(sim);
    const member = swarm.members.find((m) => m.hostname === id);
    const ref = { cluster: sim.cluster, spec: sim.declare({ managers: 3, workers: { web: 1 } }).spec };
    const node = { id: member?.id as NodeId, version: member?.version ?? 0 };
    const done = stepsOf(sim).length;
    expect((await sim.provider.swarm.demote(ref, swarm.through, node, signal)).ok).toBe(true);
    await sim.keep();
    await expectConverged(sim, 3, 1);
    const steps = stepsOf(sim).slice(done);
    expect(steps).not.toContain(`promote ${id}`);
    expect(indexOf(steps, 'promote')).toBeLessThan(indexOf(steps, `drain ${id}`));
    expect(indexOf(steps, `drain ${id}`)).toBeLessThan(indexOf(steps, `remove machine ${id}`));
  });
});
