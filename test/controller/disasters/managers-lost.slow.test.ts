import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../../src/model/ids.ts';
import { film, runningIn, swarmIn } from '../../support/planner/film.ts';
import { aCluster, expectWhole, holdsOf, keepFor, namesOf, recordOf } from '../../support/planner/healing.ts';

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
      const keeper = await aCluster({ managers: 3, workers: { web: 2 } });
      const before = await namesOf(keeper);
      for (const id of await namesOf(keeper, 'managers')) await keeper.acts[how](keeper.cluster, id);
      await keepFor(keeper, 40 * MINUTE);
      expect(await namesOf(keeper)).toEqual(before);
      expect(keeper.status().status.because).toMatch(/managers are running but unreachable|has had no leader/);
      for (const id of before) await keeper.acts[how === 'freeze' ? 'thaw' : 'heal'](keeper.cluster, id);
      await keeper.keep();
      expect(await namesOf(keeper)).toEqual(before);
      await expectWhole(keeper, 3, 2);
    },
  );

  it('removes no worker when all of them look unhealthy, because the circuit breaker trips', async () => {
    const keeper = await aCluster({ managers: 3, workers: { web: 5 } });
    const before = await namesOf(keeper, 'web');
    for (const id of before) await keeper.acts.cutOff(keeper.cluster, id);
    await keepFor(keeper, 40 * MINUTE);
    expect(await namesOf(keeper, 'web')).toEqual(before);
    expect(new Set(holdsOf(keeper))).toEqual(new Set(['Braked']));
  });
});

/**
 * https://github.com/docker-archive/for-aws/issues/39
 * All managers were terminated, nobody ever began a swarm again, and scaling hung.
 */
describe('docker-archive/for-aws #39', () => {
  it('reports the loss of all managers immediately, and lets an operator approve a new swarm', async () => {
    const keeper = await aCluster({ managers: 3, workers: { web: 2 } });
    const workers = await namesOf(keeper, 'web');
    const { swarmId } = await recordOf(keeper);
    if (!swarmId) throw new Error('no swarm');
    for (const id of await namesOf(keeper, 'managers')) await keeper.acts.removeMachine(keeper.cluster, id);
    await keepFor(keeper, 20 * MINUTE);
    keeper.declare({ managers: 3, workers: { web: 4 } });
    await keepFor(keeper, 20 * MINUTE);
    expect(holdsOf(keeper)).toEqual(['QuorumLost']);
    expect(keeper.status().status.because).toMatch(/0 of 3 managers respond .* skep recover demo .* --start-over/);
    expect(await namesOf(keeper)).toEqual(workers);
    const at = keeper.clock.now();
    const recovery = { how: 'start-over', swarmId, removes: [] } as const;
    keeper.intents.push({ id: 'agreed', kind: 'recover', by: 'ann', at, reason: null, until: at + MINUTE, recovery });
    await keeper.keep(10 * MINUTE);
    await expectWhole(keeper, 3, 4);
    expect(await namesOf(keeper, 'web')).toEqual(expect.arrayContaining([...workers]));
  });
});

/**
 * https://github.com/docker-archive/for-aws/issues/30
 * Three managers were replaced in a row, and there was a second swarm beside the first.
 */
describe('docker-archive/for-aws #30', () => {
  it('preserves the swarm and its tasks when three managers are replaced in a row', async () => {
    const keeper = await aCluster({ managers: 3, workers: { web: 2 } });
    const [before, { swarmId }] = [await namesOf(keeper, 'managers'), await recordOf(keeper)];
    await keeper.acts.deployService(keeper.cluster, { name: 'hello', replicas: 4 });
    for (const id of before) {
      await keeper.acts.removeMachine(keeper.cluster, id);
      const seen = await film(keeper, 10 * MINUTE);
      expect(seen.filter((world) => swarmIn(world).id !== swarmId)).toEqual([]);
      await expectWhole(keeper, 3, 2);
    }
    expect((await namesOf(keeper, 'managers')).filter((id) => before.includes(id))).toEqual([]);
    expect(runningIn((await film(keeper, MINUTE))[0] as never, 'hello')).toBe(4);
  });

  it.each([2_000, 12_000])(
    'initializes no second swarm when the managers are lost %i ms apart, too fast to be replaced',
    async (ms) => {
      const keeper = await aCluster({ managers: 3, workers: { web: 2 } });
      const { swarmId } = await recordOf(keeper);
      for (const id of await namesOf(keeper, 'managers')) {
        await keeper.acts.removeMachine(keeper.cluster, id);
        await keepFor(keeper, ms);
      }
      await keepFor(keeper, 20 * MINUTE);
      expect(keeper.worlds.read(keeper.cluster)?.swarms.map(({ id }) => id)).toEqual([swarmId]);
      expect(holdsOf(keeper)).toEqual(['QuorumLost']);
    },
  );

  it('initializes no swarm on the empty replacement for the first manager when the other two are lost', async () => {
    const keeper = await aCluster({ managers: 3, workers: { web: 2 } });
    const [old, { swarmId }] = [await namesOf(keeper, 'managers'), await recordOf(keeper)];
    await keeper.acts.removeMachine(keeper.cluster, old[0] as MachineId);
    let fresh: MachineId | null = null;
    await film(keeper, 20 * MINUTE, async ({ machines }) => {
      const empty = machines.find((m) => !old.includes(m.id) && m.state === 'running' && m.membership === null);
      if (fresh !== null || !empty) return;
      fresh = empty.id;
      for (const id of old.slice(1)) await keeper.acts.removeMachine(keeper.cluster, id);
    });
    expect(await namesOf(keeper, 'managers')).toEqual([fresh]);
    expect(keeper.worlds.read(keeper.cluster)?.swarms.map(({ id }) => id)).toEqual([swarmId]);
    expect(holdsOf(keeper)).toEqual(['QuorumLost']);
  });
});

/**
 * https://github.com/moby/moby/issues/33769
 * After a restart of all three managers, some with other addresses, no leader was ever elected.
 */
describe('moby #33769', () => {
  it('restarts all three managers with their previous addresses, and preserves the swarm', async () => {
    const keeper = await aCluster({ managers: 3, workers: { web: 2 } });
    const { swarmId } = await recordOf(keeper);
    const placesOf = () => keeper.worlds.read(keeper.cluster)?.machines.map(({ id, address }) => [id, address]);
    const before = placesOf();
    await keeper.acts.stopAll(keeper.cluster);
    await keeper.keep(10 * MINUTE);
    await expectWhole(keeper, 3, 2);
    expect(placesOf()).toEqual(before);
    expect((await recordOf(keeper)).swarmId).toBe(swarmId);
  });
});
