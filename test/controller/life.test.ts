import { describe, expect, it } from 'vitest';
import { createDeletionLedger, deletionInStatus } from '../../src/controller/deletion-ledger.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

const GONE = {
  kind: 'absent',
  absence: { firstMissedAt: 1, settled: true, settlesAt: null, suspicion: null },
} as const;

describe('a simulated cluster', () => {
  it('is created from its spec with 3 managers and 2 workers, labeled and active', async () => {
    const sim = createSimulatedController(1, { withForecasts: true });
    sim.declare({ managers: 3, workers: { web: { count: 2, nodeLabels: { tier: 'web' } } } });
    const way = await sim.keep();
    expect(way[0]?.status.phase).toBe('Creating');
    const { status } = sim.status();
    expect(status.because).toBe('everything is as declared.');
    expect(status).toMatchObject({
      phase: 'Ready',
      managers: { members: 3, reachable: 3, margin: 1 },
      simulated: true,
    });
    const { swarm, machines } = await sim.world();
    expect(machines).toHaveLength(5);
    expect(swarm?.members.every((m) => m.availability === 'active' && m.state === 'ready')).toBe(true);
    expect(swarm?.members.filter((m) => m.labels.tier === 'web')).toHaveLength(2);
  });

  it('scales up and down, drains nodes before removal, and leaves no member behind', async () => {
    const sim = createSimulatedController(1, { withForecasts: true });
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    await sim.acts.deployService(sim.cluster, { name: 'hello', replicas: 4 });
    sim.declare({ workers: { web: 3 } });
    await sim.keep();
    expect((await sim.world()).machines).toHaveLength(4);
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    const { machines, swarm } = await sim.world();
    expect(machines).toHaveLength(2);
    expect(swarm?.members).toHaveLength(2);
    expect(swarm?.tasks.filter((t) => t.state === 'running' && t.desired === 'running')).toHaveLength(4);
    expect(sim.status().status.history.map((h) => h.change)).toEqual([
      'created',
      'generation 2 (Updating)',
      'generation 3 (Updating)',
    ]);
  });

  it('reports the acceptance of its spec identically at creation and on every change, in plan and event', async () => {
    const sim = createSimulatedController(1, { withForecasts: true });
    const said: string[] = [];
    for (const [i, web] of [1, 2].entries()) {
      sim.declare({ workers: { web } });
      for (const { status } of await sim.keep()) {
        said.push(...(status.plan?.nextBatch ?? []).filter((s) => s.kind === 'write-record').map((s) => s.why));
      }
      const accepted = sim.events.filter(({ code }) => code === 'SKP205').map(({ data }) => data?.what);
      expect(accepted).toEqual(['generation 1', 'generation 2: workers.web.count: 1 → 2'].slice(0, i + 1));
    }
    expect(said.filter((why) => why !== 'observed state changed')).toEqual([
      'the cluster spec was accepted',
      'the cluster spec was accepted',
    ]);
  });

  it('is deleted when its spec is permanently removed, and leaves a tombstone', async () => {
    const sim = createSimulatedController(1, { withForecasts: true });
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    sim.say(GONE);
    await sim.keep();
    expect(sim.status().status.phase).toBe('Deleted');
    expect(sim.status().metadata.deletionTimestamp).toBeDefined();
    expect(await sim.world()).toEqual({ machines: [], swarm: null });
    expect(sim.worlds.list()).toEqual([]);
  });

  it('counts toward the hourly deletion limit even after it is recreated, under any leader', async () => {
    const sim = createSimulatedController();
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    sim.say(GONE);
    await sim.keep();
    const { deletionTimestamp: wentAt } = sim.status().metadata;
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    const { metadata } = sim.status();
    expect(metadata).toMatchObject({ lastDeletionTimestamp: wentAt });
    expect(metadata.deletionTimestamp).toBeUndefined();
    const counted = () =>
      createDeletionLedger(new Map(deletionInStatus(sim.status())), []).countOthers(
        'other' as ClusterName,
        sim.clock.now(),
      );
    expect(counted()).toBe(1);
    await sim.clock.step(3_600_000);
    await sim.pass();
    expect(counted()).toBe(0);
    expect(sim.status().metadata.lastDeletionTimestamp).toBeUndefined();
  });

  it('adds and removes a pool', async () => {
    const sim = createSimulatedController(1, { withForecasts: true });
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    sim.declare({ workers: { web: 1, batch: 2 } });
    await sim.keep();
    expect((await sim.world()).machines.filter((m) => m.pool === 'batch')).toHaveLength(2);
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    const { machines, swarm } = await sim.world();
    expect(machines.map((m) => m.pool).sort()).toEqual(['managers', 'web']);
    expect(swarm?.members).toHaveLength(2);
  });

  it('holds the removal of a node with local data, and names both ways to proceed', async () => {
    const sim = createSimulatedController(1, { withForecasts: true });
    sim.declare({ workers: { web: 2 } });
    await sim.keep();
    await sim.acts.deployService(sim.cluster, { name: 'db', replicas: 6, localData: ['pgdata'] });
    await sim.clock.step(5_000);
    sim.declare({ workers: { web: 0 } });
    await sim.keep();
    const { status } = sim.status();
    expect(status.phase).toBe('Held');
    expect(status.holds[0]).toMatchObject({ reason: 'LocalDataHeld' });
    expect(status.holds[0]?.release).toContain('localData: Discard');
    expect((await sim.world()).machines).toHaveLength(3);
  });
});
