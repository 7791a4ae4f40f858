import { describe, expect, it } from 'vitest';
import type { Intent } from '../../src/model/record.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

type SimulatedController = ReturnType<typeof createSimulatedController>;

const ABSENT = { firstMissedAt: null, settled: false, settlesAt: null } as const;

function leave(sim: SimulatedController, kind: Intent['kind'], over: Partial<Intent> = {}): void {
  const id = `${kind}${sim.clock.now()}`;
  sim.intents.push({ id, kind, by: 'ann', at: sim.clock.now(), reason: null, until: null, ...over });
}

async function aReadyCluster(): Promise<SimulatedController> {
  const sim = createSimulatedController();
  sim.declare({ workers: { web: 1 } });
  await sim.keep();
  return sim;
}

const recorded = ({ worlds, cluster }: SimulatedController): readonly Intent[] =>
  worlds.read(cluster)?.record?.intents ?? [];

describe('an intent', () => {
  it('to pause temporarily expires within one resync', async () => {
    const sim = await aReadyCluster();
    leave(sim, 'pause', { until: sim.clock.now() + 7_200_000 });
    await sim.keep();
    sim.declare({ workers: { web: 2 } });
    await sim.pass();
    await sim.clock.step(7_199_000);
    const { nextMs } = await sim.pass();
    expect(sim.status().status.phase).toBe('Paused');
    expect(nextMs ?? 60_000).toBeLessThanOrEqual(60_000);
    await sim.clock.step(nextMs ?? 60_000);
    await sim.keep();
    expect(sim.status().status.phase).toBe('Ready');
    expect((await sim.world()).machines).toHaveLength(3);
    expect(recorded(sim)).toEqual([]);
  });

  it('survives the loss of all local databases and a leader change', async () => {
    const sim = await aReadyCluster();
    leave(sim, 'pause', { reason: 'night' });
    await sim.keep();
    const lost = new Map();
    Object.assign(sim.ports, { term: 2, id: 'another' });
    sim.ports.statuses.read = async (name) => lost.get(name) ?? null;
    sim.declare({ workers: { web: 3 } });
    await sim.pass();
    expect(sim.status().status).toMatchObject({
      phase: 'Paused',
      controller: { id: 'another', term: 2 },
      holds: [{ reason: 'Paused', why: 'paused by ann: night' }],
    });
    expect((await sim.world()).machines).toHaveLength(2);
  });

  it('to retry does not affect a pause, and only the last retry is retained', async () => {
    const sim = await aReadyCluster();
    leave(sim, 'pause');
    await sim.pass();
    await sim.clock.step(1);
    leave(sim, 'retry');
    await sim.pass();
    await sim.clock.step(1);
    leave(sim, 'retry');
    await sim.keep();
    expect(sim.status().status.phase).toBe('Paused');
    expect(recorded(sim).map(({ kind, at }) => [kind, sim.clock.now() - at])).toEqual([
      ['pause', 2],
      ['retry', 0],
    ]);
  });

  it('is left in the inbox by a controller that has lost the lease', async () => {
    const sim = createSimulatedController();
    leave(sim, 'pause');
    sim.ports.mayStart = () => false;
    await sim.pass();
    expect(sim.intents).toHaveLength(1);
    expect(sim.events).toEqual([]);
  });

  it('for a nonexistent cluster is dropped and reported', async () => {
    const sim = createSimulatedController();
    leave(sim, 'pause');
    await sim.pass();
    expect(sim.intents).toEqual([]);
    expect(sim.events.map(({ code, data }) => [code, data?.what])).toEqual([['SKP307', 'pause by ann']]);
  });

  it.each([
    ['whose spec is invalid', { kind: 'broken', errors: [] }],
    [
      'whose directory is gone',
      { kind: 'absent', absence: { ...ABSENT, suspicion: { why: 'it is gone', cure: 'bring it back' } } },
    ],
  ] as const)('stays queued for a cluster %s', async (_, declared) => {
    const sim = createSimulatedController();
    sim.say(declared);
    leave(sim, 'pause');
    await sim.pass();
    expect(sim.intents).toHaveLength(1);
  });

  it('to take over a cluster is executed once, even across a crash, and does not end a pause', async () => {
    const sim = await aReadyCluster();
    leave(sim, 'pause');
    await sim.pass();
    const [here, there] = ['here', 'there'].map((place) => ({ place, controller: `${place}-1` }));
    Object.assign(sim.ports, { term: 2, keeper: there, takesOver: true });
    await sim.pass();
    Object.assign(sim.ports, { term: 3, keeper: here, takesOver: false });
    await sim.pass();
    expect(sim.status().status.holds).toMatchObject([{ reason: 'NewerWriter', ask: 'resume' }]);
    leave(sim, 'resume');
    const { intentDone } = sim.ports;
    sim.ports.intentDone = () => Promise.reject(new Error('killed'));
    await expect(sim.pass()).rejects.toThrow('killed');
    sim.ports.intentDone = intentDone;
    expect(sim.worlds.read(sim.cluster)?.record?.keeper).toEqual(here);
    await sim.pass();
    expect(sim.intents).toEqual([]);
    expect(sim.status().status.phase).toBe('Paused');
  });

  it('waits for the record of a cluster that is being created, and then takes effect', async () => {
    const sim = createSimulatedController();
    sim.declare({ workers: { web: 1 } });
    leave(sim, 'pause');
    await sim.pass();
    expect(sim.intents).toHaveLength(1);
    await sim.pass();
    expect(recorded(sim).map(({ kind }) => kind)).toEqual(['pause']);
    expect(sim.status().status.phase).toBe('Paused');
  });
});
