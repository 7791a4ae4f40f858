import { describe, expect, it } from 'vitest';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

const MINUTE = 60_000;
const NEWER = { engine: { config: { debug: true } } };
type SimulatedController = ReturnType<typeof createSimulatedController>;

/** Every look at a cluster while it is kept: how many of each pool serve, and how its raft stands. */
async function roll(sim: SimulatedController, limitMs = 60 * MINUTE) {
  const seen: { n: number; reachable: number; machines: Record<string, number>; ready: Record<string, number> }[] = [];
  const end = sim.clock.now() + limitMs;
  for (;;) {
    const outcome = await sim.pass();
    const { machines, swarm } = await sim.world();
    const peers = swarm?.members.filter((m) => m.manager) ?? [];
    const pools = [...new Set(machines.map((m) => m.pool))];
    const serves = (id: string) =>
      swarm?.members.some((m) => m.hostname === id && m.state !== 'down' && m.availability !== 'drain');
    const count = (of: typeof machines) =>
      Object.fromEntries(pools.map((p) => [p, of.filter((m) => m.pool === p).length]));
    // During an election nobody answers.
    if (swarm)
      seen.push({
        n: peers.length,
        reachable: peers.filter((m) => m.manager?.reachability === 'reachable').length,
        machines: count(machines),
        ready: count(machines.filter((m) => serves(m.id))),
      });
    if (outcome.rest && !outcome.failed) return { rest: outcome.rest, seen, machines, swarm };
    if (sim.clock.now() > end) throw new Error(`still ${sim.status().status.because}`);
    await sim.clock.step(outcome.nextMs ?? 1_000);
  }
}

async function living(
  overrides: Parameters<SimulatedController['declare']>[0],
  seed = 1,
): Promise<SimulatedController> {
  const sim = createSimulatedController(seed);
  sim.declare(overrides);
  await sim.keep(10 * MINUTE);
  return sim;
}

const most = (values: readonly number[]) => Math.max(...values);
const least = (values: readonly number[]) => Math.min(...values);

describe('a rollout', () => {
  it.each([
    [1, { web: 2 }],
    [3, { web: 3 }],
    [5, { web: 4, api: 2 }],
    [3, {}],
  ] as const)(
    'replaces every node of %i managers and %o, keeping quorum and pool capacity',
    async (managers, workers) => {
      const sim = await living({ managers, workers });
      const before = (await sim.world()).machines.map((m) => m.id);
      sim.declare({ managers, workers, spec: NEWER });
      const { rest, seen, machines, swarm } = await roll(sim);
      expect(rest).toEqual({ ok: true, because: 'as declared' });
      expect(machines.filter((m) => before.includes(m.id))).toEqual([]);
      expect(swarm?.members).toHaveLength(machines.length);
      expect(most(seen.map((s) => s.n))).toBe(managers + 1);
      expect(least(seen.map((s) => s.n))).toBe(managers);
      for (const [pool, count] of Object.entries(workers)) {
        expect(most(seen.map((s) => s.machines[pool] ?? 0)), pool).toBe(count + 1);
        expect(least(seen.map((s) => s.ready[pool] ?? 0)), pool).toBe(count);
      }
    },
  );

  it('drains first if nodes may be unavailable, and creates none above the count', async () => {
    const workers = { web: { count: 4, rollout: { maxSurge: 0, maxUnavailable: 2, canary: false } } };
    const sim = await living({ managers: 1, workers });
    sim.declare({ managers: 1, workers, spec: NEWER });
    const { rest, seen } = await roll(sim);
    expect(rest.ok).toBe(true);
    expect(most(seen.map((s) => s.machines.web ?? 0))).toBe(4);
    expect(least(seen.map((s) => s.ready.web ?? 0))).toBe(2);
  });

  it('scales from 1 to 3 to 5 to 3 to 1 managers', async () => {
    const sim = await living({ managers: 1 });
    for (const managers of [3, 5, 3, 1] as const) {
      sim.declare({ managers });
      const { rest, swarm, machines } = await roll(sim);
      expect(rest.ok).toBe(true);
      expect(machines).toHaveLength(managers);
      expect(swarm?.members.filter((m) => m.manager)).toHaveLength(managers);
    }
  });

  it('lets each replacement settle before the next', async () => {
    const sim = await living({ managers: 1, workers: { web: 2 }, spec: { rollout: { settle: '2m' } } });
    const began = sim.clock.now();
    sim.declare({ managers: 1, workers: { web: 2 }, spec: { ...NEWER, rollout: { settle: '2m' } } });
    await roll(sim);
    expect(sim.clock.now() - began).toBeGreaterThan(4 * MINUTE);
  });

  it('reverts halfway through when the old spec is restored', async () => {
    const sim = await living({ managers: 3, workers: { web: 4 } });
    const before = (await sim.world()).machines.map((m) => m.id);
    sim.declare({ managers: 3, workers: { web: 4 }, spec: NEWER });
    await expect(roll(sim, MINUTE)).rejects.toThrow();
    sim.declare({ managers: 3, workers: { web: 4 } });
    const { rest, machines } = await roll(sim);
    expect(rest.ok).toBe(true);
    expect(machines.filter((m) => before.includes(m.id)).length).toBeGreaterThan(3);
  });

  it('moves each task once', async () => {
    const sim = await living({ managers: 1, workers: { web: 3 } });
    await sim.acts.deployService(sim.cluster, { name: 'hello', replicas: 6 });
    await sim.keep();
    sim.declare({ managers: 1, workers: { web: 3 }, spec: NEWER });
    const { swarm } = await roll(sim);
    const running = swarm?.tasks.filter((t) => t.state === 'running') ?? [];
    expect(running).toHaveLength(6);
    expect(swarm?.members.every((m) => m.availability === 'active' && m.labels['skep.intent'] === undefined)).toBe(
      true,
    );
  });

  it('demotes a manually promoted worker', async () => {
    const sim = await living({ managers: 3, workers: { web: 1 } });
    const { swarm } = await sim.world();
    const worker = swarm?.members.find((m) => m.role === 'worker');
    if (!swarm || !worker) throw new Error('no worker');
    const ref = { cluster: sim.cluster, spec: sim.declare({ managers: 3, workers: { web: 1 } }).spec };
    await sim.provider.swarm.promote(ref, swarm.through, worker, new AbortController().signal);
    await sim.clock.step(5_000);
    const after = await roll(sim);
    expect(after.rest.ok).toBe(true);
    expect(after.swarm?.members.filter((m) => m.manager)).toHaveLength(3);
    expect(after.machines).toHaveLength(4);
  });
});
