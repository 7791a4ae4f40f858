import { describe, expect, it } from 'vitest';
import { must, signal } from '../conformance/subject.ts';
import { aCluster, expectConverged, namesOf, one, recordOf, stepsOf } from '../support/planner/healing.ts';

const MINUTE = 60_000;

describe('a failed node', () => {
  it.each(['web', 'managers'])('is restarted as the same node if it stopped: %s', async (pool) => {
    const sim = await aCluster();
    const before = await namesOf(sim);
    await sim.acts.killMachine(sim.cluster, await one(sim, pool));
    await sim.keep();
    expect(await namesOf(sim)).toEqual(before);
    await expectConverged(sim, 3, 2);
  });

  it.each(['web', 'managers'])('is replaced immediately if its machine no longer exists: %s', async (pool) => {
    const sim = await aCluster();
    const id = await one(sim, pool);
    const at = sim.clock.now();
    await sim.acts.removeMachine(sim.cluster, id);
    await sim.keep();
    expect(await namesOf(sim)).not.toContain(id);
    await expectConverged(sim, 3, 2);
    expect(sim.clock.now() - at).toBeLessThan(MINUTE);
  });

  it.each(['web', 'managers'])('is replaced after unhealthyAfter if it is running but Down: %s', async (pool) => {
    const sim = await aCluster();
    const id = await one(sim, pool);
    await sim.acts.freeze(sim.cluster, id);
    const since = sim.clock.now();
    const way = await sim.keep(10 * MINUTE);
    const unhealthy = way.map(({ status }) => status).filter(({ because }) => because.includes(id));
    expect(unhealthy.some(({ because }) => /replaced unless it recovers by/.test(because))).toBe(true);
    expect(new Set(unhealthy.map(({ phase }) => phase))).toEqual(new Set(['Degraded']));
    expect(unhealthy.every((s) => s.conditions.some((c) => c.type === 'Remediating' && c.status === 'True'))).toBe(
      true,
    );
    expect(sim.status().status.conditions.map((c) => c.type)).not.toContain('Remediating');
    expect(await namesOf(sim)).not.toContain(id);
    await expectConverged(sim, 3, 2);
    expect(sim.clock.now() - since).toBeGreaterThan(5 * MINUTE);
  });

  it.each(['web', 'managers'])('is left alone if it recovers in time: %s', async (pool) => {
    const sim = await aCluster();
    const id = await one(sim, pool);
    const before = await namesOf(sim);
    await sim.acts.cutOff(sim.cluster, id);
    await sim.clock.step(15_000);
    await expect(sim.keep(2 * MINUTE)).rejects.toThrow(id);
    await sim.acts.heal(sim.cluster, id);
    await sim.keep(2 * MINUTE);
    expect(await namesOf(sim)).toEqual(before);
    await expectConverged(sim, 3, 2);
    expect((await recordOf(sim)).health.filter((n) => n.kind === 'bad')).toEqual([]);
  });

  it('rejoins after being manually removed from the swarm', async () => {
    const sim = await aCluster();
    const before = await namesOf(sim);
    must(await sim.provider.swarm.leave({ cluster: sim.cluster }, await one(sim, 'web'), signal));
    await sim.keep();
    expect(await namesOf(sim)).toEqual(before);
    await expectConverged(sim, 3, 2);
  });

  it('is replaced after three unsuccessful starts within ten minutes', async () => {
    const sim = await aCluster();
    const id = await one(sim, 'web');
    for (let i = 0; i < 3; i++) {
      await sim.acts.killMachine(sim.cluster, id);
      await sim.keep();
    }
    expect(stepsOf(sim).filter((s) => s === `start ${id}`)).toHaveLength(3);
    await sim.acts.killMachine(sim.cluster, id);
    await sim.keep();
    expect(stepsOf(sim).filter((s) => s === `start ${id}`)).toHaveLength(3);
    expect(await namesOf(sim)).not.toContain(id);
    await expectConverged(sim, 3, 2);
  });
});

describe('a dead manager', () => {
  it('leaves raft before its replacement is promoted, and its machine is removed last', async () => {
    const sim = await aCluster();
    const id = await one(sim, 'managers');
    const before = stepsOf(sim).length;
    await sim.acts.freeze(sim.cluster, id);
    await sim.keep(10 * MINUTE);
    const steps = stepsOf(sim).slice(before);
    const order = ['create 1 machine', `demote ${id}`, 'promote', `remove machine ${id}`, `remove swarm node ${id}`];
    const found = order.map((start) => steps.findIndex((s) => s.startsWith(start)));
    expect(
      found.every((i) => i >= 0),
      steps.join('\n'),
    ).toBe(true);
    expect(found.slice(1)).toEqual(found.slice(1).sort((a, b) => a - b));
  });

  it('is removed even if it is partitioned and its engine never learns of the demotion', async () => {
    const sim = await aCluster();
    const id = await one(sim, 'managers');
    await sim.acts.cutOff(sim.cluster, id);
    await sim.clock.step(30_000);
    await sim.keep(10 * MINUTE);
    expect(await namesOf(sim)).not.toContain(id);
    await expectConverged(sim, 3, 2);
  });
});

describe('nodes that all stopped at once', () => {
  it('are started, managers first, without replacements and in the same swarm', async () => {
    const sim = await aCluster();
    await sim.acts.deployService(sim.cluster, { name: 'hello', replicas: 4 });
    await sim.clock.step(5_000);
    const before = await namesOf(sim);
    const swarmId = (await sim.world()).swarm?.id;
    const done = stepsOf(sim).length;
    await sim.acts.stopAll(sim.cluster);
    await sim.keep();
    expect(await namesOf(sim)).toEqual(before);
    expect((await sim.world()).swarm?.id).toBe(swarmId);
    await expectConverged(sim, 3, 2);
    const steps = stepsOf(sim).slice(done);
    expect(steps.map((s) => s.split(' ')[0])).toEqual(Array(5).fill('start'));
    expect(steps.slice(0, 3).every((s) => s.includes('managers'))).toBe(true);
  });
});
