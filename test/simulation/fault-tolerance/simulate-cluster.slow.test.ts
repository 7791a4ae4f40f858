import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../src/controller/plan/plan-cluster.ts';
import type { ClusterSpec } from '../../../src/model/cluster-spec/schema.ts';
import { simulateCluster } from '../../../src/simulation/fault-tolerance/simulate-cluster.ts';
import type { PlannerFunction } from '../../../src/simulation/simulation.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';
import { aSpec } from '../../support/planner/builders.ts';

const signal = new AbortController().signal;
const run = (versions: readonly ClusterSpec[], schedules = 2, plan?: PlannerFunction, seed = 1) =>
  simulateCluster({ versions, schedules, seed }, () => {}, signal, plan);
const edge = (spec: Record<string, unknown> = {}) =>
  aSpec({ name: 'edge', managers: 1, workers: { web: 2 }, spec: { rollout: { settle: '5s' }, ...spec } });

describe('a simulation of a cluster', () => {
  it('gives the same result for the same seed, and a different one for another seed', async () => {
    const first = await run([edge()]);
    expect(await run([edge()])).toEqual(first);
    expect((await run([edge()], 2, undefined, 11)).timeline.happenings).not.toEqual(first.timeline.happenings);
  });

  it('simulates an upgrade machine by machine, without violating an invariant', async () => {
    const versions = [edge(), edge({ engine: { config: { debug: true } } })];
    const { converge, convergedIn, steps, broken, trace, ends } = await run(versions, 3);
    expect({ broken, trace }).toEqual({ broken: [], trace: null });
    // Who comes to rest as declared has been there.
    expect(convergedIn).toBeGreaterThanOrEqual(ends.find(({ phase }) => phase === 'Ready')?.schedules ?? 99);
    // Three nodes one by one, each settled for 5 s.
    expect(converge?.median).toBeGreaterThan(15_000);
    expect(steps.median).toBeGreaterThan(3 * 6);
  });

  it('replaces machines if the change would do so on the provider in the spec', async () => {
    const local = (image: string) => edge({ provider: 'local', local: { image } });
    const [same, other] = await Promise.all([
      run([local('docker:28-dind'), local('docker:28-dind')], 1),
      run([local('docker:28-dind'), local('docker:29-dind')], 1),
    ]);
    expect(other.steps.median).toBeGreaterThan(same.steps.median + 3 * 4);
    expect(other.declared).toBe('local');
    expect(other.assumptions).toContain('its provider is local, which is simulated here');
  });

  it('replaces only the pool whose AWS machine settings changed', async () => {
    const on = (instanceType: string, keyName?: string) => {
      const web = { name: 'web', count: 2, machine: { instanceType } };
      return anAwsSpec({ keyName }, { rollout: { settle: '5s' }, workers: [web, { name: 'batch', count: 1 }] });
    };
    const stepsTo = async (next: ClusterSpec) => (await run([on('t3.small'), next], 1)).steps.median;
    const none = await stepsTo(on('t3.small'));
    const web = await stepsTo(on('t3.large'));
    const all = await stepsTo(on('t3.large', 'another'));
    // Making, joining, draining and removing two of the six nodes.
    expect(web).toBeGreaterThanOrEqual(none + 2 * 4);
    expect(all).toBeGreaterThanOrEqual(web + 4 * 4);
  });

  it('ignores maintenance windows, and reports that', async () => {
    const maintenance = { windows: [{ start: '0 2 * * 2', duration: '1h' }] };
    const found = await run([edge({ maintenance }), edge({ maintenance, engine: { config: { debug: true } } })]);
    expect(found.convergedIn).toBeGreaterThan(0);
    expect(found.holds.map(({ reason }) => reason)).not.toContain('OutsideWindow');
    expect(found.assumptions.join()).toContain('maintenance windows are ignored');
  });

  it('deploys the stacks in the spec, and then runs no other services', async () => {
    const web = { image: 'web', deploy: { replicas: 3 } };
    const services = { web, migrate: { image: 'web', deploy: { restart_policy: { condition: 'none' } } } };
    const stacks = [{ name: 'shop', compose: [JSON.stringify({ services })] }];
    const found = await run([edge({ stacks })], 1);
    expect(found.services.map(({ name, wanted }) => [name, wanted])).toEqual([['shop_web', 3]]);
    expect(found).toMatchObject({ broken: [], convergedIn: 1 });
    expect(found.assumptions).toEqual(['the images, networks and data of its stacks are assumed to be available']);
  });

  it('counts brief service outages, and draws the timeline of a schedule', async () => {
    const versions = [edge(), edge({ engine: { config: { debug: true } } })];
    const { services, timeline } = await run(versions, 1);
    const web = services.find(({ name }) => name === 'sample-web');
    expect(web).toMatchObject({ wanted: 4, blinkedIn: 1 });
    expect(web?.least).toBeLessThan(4);
    const rows = new Map(timeline.rows.map(({ name, values }) => [name, values]));
    expect([...rows.keys()]).toEqual(['margin', 'managers', 'web', 'sample-web', 'sample-api']);
    expect(Math.max(...(rows.get('web') ?? []).map(Number))).toBeGreaterThanOrEqual(2);
    expect(new Set(timeline.rows.map(({ values }) => values.length)).size).toBe(1);
    expect(timeline.rows[0]?.values.length).toBeLessThanOrEqual(60);
    expect(timeline.happenings.map(({ what }) => what)).toContain('edge.yaml is changed');
  });

  it('catches a planner that removes a manager still in raft, and prints the trace', async () => {
    const mistaken: PlannerFunction = (declared, observed, known) => {
      const plan = planCluster(declared, observed, known);
      const machines = observed.infrastructure.ok ? observed.infrastructure.value.machines : [];
      const victim = machines.find((m) => m.engine?.isManager);
      const isReady = observed.record.ok && observed.record.value?.firstReadyAt;
      if (!victim || !isReady || plan.batch.length > 0) return plan;
      return { ...plan, batch: [{ kind: 'remove-machine', machine: victim.id, why: 'a mistake' }] };
    };
    const { broken, trace } = await run([edge()], 1, mistaken);
    expect(broken.map(({ invariant }) => invariant)).toContain('S2');
    expect(trace?.some((line) => line.includes('✗ S2'))).toBe(true);
  });

  it('stops when it is interrupted', async () => {
    const stop = new AbortController();
    const running = simulateCluster({ versions: [edge()], schedules: 9, seed: 1 }, () => stop.abort(), stop.signal);
    await expect(running).rejects.toThrow();
  });
});
