import { describe, expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import type { MachineId } from '../../src/model/ids.ts';
import type { Intent } from '../../src/model/record.ts';
import {
  aCluster,
  expectConverged,
  holdsOf,
  namesOf,
  one,
  reconcileFor,
  removals,
  stepsOf,
} from '../support/planner/healing.ts';

const MINUTE = 60_000;
const GONE = {
  kind: 'absent',
  absence: { firstMissedAt: 1, settled: false, settlesAt: null, suspicion: null },
} as const;

const WIDE = { workers: { web: 5 } } as const;

describe('the healing circuit breaker', () => {
  it('blocks replacements while too many nodes in a pool are unhealthy, and resets when they recover', async () => {
    const sim = await aCluster(WIDE);
    const names = await namesOf(sim, 'web');
    const [first, second] = names.filter((_, i) => i === 1 || i === 4);
    if (!first || !second) throw new Error('two workers');
    await sim.acts.freeze(sim.cluster, first);
    await sim.acts.freeze(sim.cluster, second);
    await reconcileFor(sim, 8 * MINUTE);
    expect(holdsOf(sim)).toEqual(['Braked', 'Braked']);
    expect(sim.status().status.because).toContain('2 of 5 nodes of web are unhealthy');
    expect(await namesOf(sim, 'web')).toEqual(names);
    await sim.acts.thaw(sim.cluster, first);
    const eased = sim.clock.now();
    await reconcileFor(sim, 4 * MINUTE);
    expect(removals(sim), 'the other one has its whole time again').toEqual([]);
    await sim.keep(20 * MINUTE);
    expect(removals(sim)).toEqual([`remove machine ${second}`]);
    expect(sim.clock.now() - eased).toBeGreaterThan(5 * MINUTE);
    await expectConverged(sim, 1, 5);
  });

  it('does not block recreating machines that no longer exist', async () => {
    const sim = await aCluster(WIDE);
    const names = await namesOf(sim, 'web');
    for (const name of names.slice(0, 4)) await sim.acts.removeMachine(sim.cluster, name);
    await sim.keep();
    await expectConverged(sim, 1, 5);
  });

  it("blocks replacements in an entirely unhealthy zone, regardless of the pool's limit", async () => {
    const sim = await aCluster({ ...WIDE, spec: { health: { maxUnhealthy: 5 }, simulated: { zones: ['a', 'b'] } } });
    const { machines } = await sim.world();
    const zone = machines.filter((m) => m.zone === 'b').map((m) => m.id);
    expect(zone).toHaveLength(2);
    for (const name of zone) await sim.acts.freeze(sim.cluster, name);
    await reconcileFor(sim, 8 * MINUTE);
    expect(sim.status().status.because).toContain('all 2 nodes in zone b are unhealthy');
    expect(removals(sim)).toEqual([]);
  });

  it('blocks every removal when maxUnhealthy is 0', async () => {
    const sim = await aCluster({ ...WIDE, spec: { health: { maxUnhealthy: 0 } } });
    await sim.acts.freeze(sim.cluster, await one(sim, 'web'));
    await reconcileFor(sim, 8 * MINUTE);
    expect(holdsOf(sim)).toEqual(['Braked']);
    expect(removals(sim)).toEqual([]);
  });
});

describe('a machine that never joins', () => {
  const slow = { spec: { simulated: { bootTime: '1h' } } };

  it('is replaced three times in a row, then held until skep retry', async () => {
    const sim = await aCluster({ workers: { web: 1 } });
    sim.declare({ ...slow, workers: { web: { count: 2, health: { maxUnhealthy: 2, startupTimeout: '1m' } } } });
    await reconcileFor(sim, 8 * MINUTE);
    expect(removals(sim)).toHaveLength(3);
    expect(holdsOf(sim)).toEqual(['StartupFailed']);
    expect(sim.status().status.holds[0]?.release).toContain('skep retry demo');
    const at = sim.clock.now();
    sim.intents.push({ id: 'r', kind: 'retry', by: 'ana', at, reason: null, until: null } satisfies Intent);
    await reconcileFor(sim, 8 * MINUTE);
    expect(removals(sim)).toHaveLength(6);
    expect(holdsOf(sim)).toEqual(['StartupFailed']);
  });

  it('is held at once with startupRetries: 0, and the hold names that setting', async () => {
    const sim = await aCluster({ workers: { web: 1 } });
    const health = { maxUnhealthy: 2, startupTimeout: '1m', startupRetries: 0 };
    sim.declare({ ...slow, workers: { web: { count: 2, health } } });
    await reconcileFor(sim, 3 * MINUTE);
    expect(removals(sim)).toEqual([]);
    expect(sim.status().status.holds).toMatchObject([
      { reason: 'StartupFailed', why: expect.stringContaining('health.startupRetries is 0') },
    ]);
  });

  it('has its attempt count reset by a spec change', async () => {
    const sim = await aCluster({ workers: { web: 1 } });
    sim.declare({ ...slow, workers: { web: { count: 2, health: { maxUnhealthy: 2, startupTimeout: '1m' } } } });
    await reconcileFor(sim, 8 * MINUTE);
    expect(holdsOf(sim)).toEqual(['StartupFailed']);
    sim.declare({ workers: { web: { count: 2, health: { maxUnhealthy: 2, startupTimeout: '1m' } } } });
    await sim.keep(20 * MINUTE);
    await expectConverged(sim, 1, 2);
  });

  it('is started if the controller crashed between creating and starting it', async () => {
    const sim = await aCluster({ workers: { web: 1 } });
    const id = 'demo-web-abcd' as MachineId;
    await sim.worlds.change(sim.cluster, null, new AbortController().signal, ({ world }) => {
      const like = world?.machines.find((m) => m.pool === 'web');
      if (like)
        world?.machines.push({ ...like, id, address: '10.88.9.9', state: 'made', bootedAt: null, membership: null });
      return ok(undefined);
    });
    sim.declare({ workers: { web: 2 } });
    await sim.keep();
    expect(stepsOf(sim)).toContain('start demo-web-abcd');
    await expectConverged(sim, 1, 2);
  });
});

describe('an unhealthy node is not replaced', () => {
  it('when health.replace is false', async () => {
    const sim = await aCluster({ workers: { web: { count: 1, health: { replace: false } } } });
    await sim.acts.freeze(sim.cluster, await one(sim, 'web'));
    await reconcileFor(sim, 7 * MINUTE);
    expect(holdsOf(sim)).toEqual(['ReplacementHeld']);
    expect(removals(sim)).toEqual([]);
  });

  it('when it has local data, unless its machine no longer exists', async () => {
    const sim = await aCluster({ workers: { web: 1 }, spec: { managers: { count: 1, availability: 'Drain' } } });
    await sim.acts.deployService(sim.cluster, { name: 'db', replicas: 1, localData: ['pgdata'] });
    await sim.clock.step(5_000);
    const id = await one(sim, 'web');
    await sim.acts.freeze(sim.cluster, id);
    await reconcileFor(sim, 7 * MINUTE);
    expect(holdsOf(sim)).toEqual(['LocalDataHeld']);
    expect(removals(sim)).toEqual([]);
    await sim.acts.removeMachine(sim.cluster, id);
    await sim.keep();
    expect(await namesOf(sim, 'web')).toHaveLength(1);
    expect(sim.status().status.phase).toBe('Ready');
  });

  it('or started when it is labeled skep.hold', async () => {
    const sim = await aCluster();
    const id = await one(sim, 'web');
    await sim.acts.labelByHand(sim.cluster, id, { 'skep.hold': 'mine' });
    await sim.acts.stopMachine(sim.cluster, id);
    await reconcileFor(sim, 7 * MINUTE);
    expect(holdsOf(sim)).toContain('Paused');
    expect(stepsOf(sim).filter((s) => s.includes(id) && /^(start|remove)/.test(s))).toEqual([]);
  });

  it('while its spec is missing, although a stopped node is still started', async () => {
    const sim = await aCluster({ workers: { web: 2 } });
    const [stopped, frozen] = await namesOf(sim, 'web');
    if (!stopped || !frozen) throw new Error('two workers');
    sim.say(GONE);
    await sim.acts.freeze(sim.cluster, frozen);
    await sim.acts.stopMachine(sim.cluster, stopped);
    await reconcileFor(sim, 7 * MINUTE);
    expect(stepsOf(sim)).toContain(`start ${stopped}`);
    expect(removals(sim)).toEqual([]);
  });
});
