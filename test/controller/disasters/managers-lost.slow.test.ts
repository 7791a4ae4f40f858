import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../../src/model/ids.ts';
import { aCluster, expectConverged, holdsOf, namesOf, reconcileFor, recordOf } from '../../support/planner/healing.ts';
import { recordWorlds, runningIn, swarmIn } from '../../support/planner/record-worlds.ts';

/** What happened when managers were lost together, and what skep does instead. README.md tells what was learnt. */

const MINUTE = 60_000;

/**
 * https://github.com/docker-archive/for-aws/issues/153
 * A load balancer's health check failed for all managers, and the autoscaling group terminated all of them together.
 */
describe('docker-archive/for-aws #153', () => {
  it.each(['freeze', 'cutOff'] as const)(
    'removes no manager when a health check fails for all of them (%s)',
    async (how) => {
      const sim = await aCluster({ managers: 3, workers: { web: 2 } });
      const before = await namesOf(sim);
      for (const id of await namesOf(sim, 'managers')) await sim.acts[how](sim.cluster, id);
      await reconcileFor(sim, 40 * MINUTE);
      expect(await namesOf(sim)).toEqual(before);
      expect(sim.status().status.because).toMatch(/managers are running but unreachable|has had no leader/);
      for (const id of before) await sim.acts[how === 'freeze' ? 'thaw' : 'heal'](sim.cluster, id);
      await sim.keep();
      expect(await namesOf(sim)).toEqual(before);
      await expectConverged(sim, 3, 2);
    },
  );

  it('removes no worker when all of them look unhealthy, because the circuit breaker trips', async () => {
    const sim = await aCluster({ managers: 3, workers: { web: 5 } });
    const before = await namesOf(sim, 'web');
    for (const id of before) await sim.acts.cutOff(sim.cluster, id);
    await reconcileFor(sim, 40 * MINUTE);
    expect(await namesOf(sim, 'web')).toEqual(before);
    expect(new Set(holdsOf(sim))).toEqual(new Set(['Braked']));
  });
});

/**
 * https://github.com/docker-archive/for-aws/issues/39
 * All managers were terminated, nobody ever began a swarm again, and scaling hung.
 */
describe('docker-archive/for-aws #39', () => {
  it('reports the loss of all managers immediately, and lets an operator approve a new swarm', async () => {
    const sim = await aCluster({ managers: 3, workers: { web: 2 } });
    const workers = await namesOf(sim, 'web');
    const { swarmId } = await recordOf(sim);
    if (!swarmId) throw new Error('no swarm');
    for (const id of await namesOf(sim, 'managers')) await sim.acts.removeMachine(sim.cluster, id);
    await reconcileFor(sim, 20 * MINUTE);
    sim.declare({ managers: 3, workers: { web: 4 } });
    await reconcileFor(sim, 20 * MINUTE);
    expect(holdsOf(sim)).toEqual(['QuorumLost']);
    expect(sim.status().status.because).toMatch(/0 of 3 managers respond .* skep recover demo .* --start-over/);
    expect(await namesOf(sim)).toEqual(workers);
    const at = sim.clock.now();
    const recovery = { how: 'start-over', swarmId, removes: [] } as const;
    sim.intents.push({ id: 'agreed', kind: 'recover', by: 'ann', at, reason: null, until: at + MINUTE, recovery });
    await sim.keep(10 * MINUTE);
    await expectConverged(sim, 3, 4);
    expect(await namesOf(sim, 'web')).toEqual(expect.arrayContaining([...workers]));
  });
});

/**
 * https://github.com/docker-archive/for-aws/issues/30
 * Three managers were replaced in a row, and there was a second swarm beside the first.
 */
describe('docker-archive/for-aws #30', () => {
  it('preserves the swarm and its tasks when three managers are replaced in a row', async () => {
    const sim = await aCluster({ managers: 3, workers: { web: 2 } });
    const [before, { swarmId }] = [await namesOf(sim, 'managers'), await recordOf(sim)];
    await sim.acts.deployService(sim.cluster, { name: 'hello', replicas: 4 });
    for (const id of before) {
      await sim.acts.removeMachine(sim.cluster, id);
      const seen = await recordWorlds(sim, 10 * MINUTE);
      expect(seen.filter((world) => swarmIn(world).id !== swarmId)).toEqual([]);
      await expectConverged(sim, 3, 2);
    }
    expect((await namesOf(sim, 'managers')).filter((id) => before.includes(id))).toEqual([]);
    expect(runningIn((await recordWorlds(sim, MINUTE))[0] as never, 'hello')).toBe(4);
  });

  it.each([2_000, 12_000])(
    'initializes no second swarm when the managers are lost %i ms apart, too fast to be replaced',
    async (ms) => {
      const sim = await aCluster({ managers: 3, workers: { web: 2 } });
      const { swarmId } = await recordOf(sim);
      for (const id of await namesOf(sim, 'managers')) {
        await sim.acts.removeMachine(sim.cluster, id);
        await reconcileFor(sim, ms);
      }
      await reconcileFor(sim, 20 * MINUTE);
      expect(sim.worlds.read(sim.cluster)?.swarms.map(({ id }) => id)).toEqual([swarmId]);
      expect(holdsOf(sim)).toEqual(['QuorumLost']);
    },
  );

  it('initializes no swarm on the empty replacement for the first manager when the other two are lost', async () => {
    const sim = await aCluster({ managers: 3, workers: { web: 2 } });
    const [old, { swarmId }] = [await namesOf(sim, 'managers'), await recordOf(sim)];
    await sim.acts.removeMachine(sim.cluster, old[0] as MachineId);
    let fresh: MachineId | null = null;
    await recordWorlds(sim, 20 * MINUTE, async ({ machines }) => {
      const empty = machines.find((m) => !old.includes(m.id) && m.state === 'running' && m.membership === null);
      if (fresh !== null || !empty) return;
      fresh = empty.id;
      for (const id of old.slice(1)) await sim.acts.removeMachine(sim.cluster, id);
    });
    expect(await namesOf(sim, 'managers')).toEqual([fresh]);
    expect(sim.worlds.read(sim.cluster)?.swarms.map(({ id }) => id)).toEqual([swarmId]);
    expect(holdsOf(sim)).toEqual(['QuorumLost']);
  });
});

/**
 * https://github.com/moby/moby/issues/33769
 * After a restart of all three managers, some with other addresses, no leader was ever elected.
 */
describe('moby #33769', () => {
  it('restarts all three managers with their previous addresses, and preserves the swarm', async () => {
    const sim = await aCluster({ managers: 3, workers: { web: 2 } });
    const { swarmId } = await recordOf(sim);
    const placesOf = () => sim.worlds.read(sim.cluster)?.machines.map(({ id, address }) => [id, address]);
    const before = placesOf();
    await sim.acts.stopAll(sim.cluster);
    await sim.keep(10 * MINUTE);
    await expectConverged(sim, 3, 2);
    expect(placesOf()).toEqual(before);
    expect((await recordOf(sim)).swarmId).toBe(swarmId);
  });
});
