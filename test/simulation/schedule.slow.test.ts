import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { planCluster } from '../../src/controller/plan/plan-cluster.ts';
import { formatTrace } from '../../src/simulation/format-trace.ts';
import type { ScenarioResult } from '../../src/simulation/run-schedule.ts';
import type { PlannerFunction } from '../../src/simulation/simulation.ts';
import { generateScenario } from './search/generate-schedule.ts';
import { checkScenario, runSchedule } from './search/run-schedule.ts';
import { shrink } from './search/shrink.ts';

const digest = ({ trace }: ScenarioResult): string =>
  createHash('sha256').update(JSON.stringify(trace.entries)).update(JSON.stringify(trace.end?.worlds)).digest('hex');

describe('a schedule', () => {
  it('is deterministic, byte for byte', async () => {
    for (const seed of [3, 29]) {
      const [first, second] = [await runSchedule(seed), await runSchedule(seed)];
      expect(first.trace.entries.length).toBeGreaterThan(100);
      expect(digest(second)).toBe(digest(first));
    }
    expect(generateScenario(4)).not.toEqual(generateScenario(5));
  });

  it('covers the full lifecycle of a cluster, including deletion', async () => {
    const { trace, broken } = await checkScenario({ ...generateScenario(2), events: [] });
    expect(broken).toEqual([]);
    const causes = new Set(trace.entries.flatMap((e) => (e.kind === 'change' ? [e.cause] : [])));
    for (const cause of ['write-record', 'ensure-infrastructure', 'grow-pool', 'init-swarm', 'set-node'] as const) {
      expect(causes).toContain(cause);
    }
    expect([...(trace.end?.statuses.values() ?? [])].map(({ status }) => status.phase)).toEqual(['Ready']);
  });
});

describe('a planner bug', () => {
  /** Takes the whole pool away at once, tasks or not. */
  const hasty: PlannerFunction = (declared, observed, facts) => {
    const plan = planCluster(declared, observed, facts);
    const drains = plan.batch.filter((step) => step.kind === 'set-node' && step.availability === 'drain');
    const machines = observed.infrastructure.ok ? observed.infrastructure.value.machines : [];
    const removals = drains.flatMap((step) => {
      const machine = machines.find((m) => step.kind === 'set-node' && m.id === step.hostname);
      return machine ? [{ kind: 'remove-machine', machine: machine.id, why: step.why } as const] : [];
    });
    return { ...plan, batch: [...plan.batch.filter((step) => !drains.includes(step)), ...removals] };
  };
  const spec = (count: number) =>
    JSON.stringify({
      apiVersion: 'skep/v1alpha1',
      kind: 'ClusterSpec',
      metadata: { name: 'alpha', labels: {} },
      spec: {
        provider: 'simulated',
        managers: { count: 1 },
        workers: [{ name: 'web', count }],
        simulated: { bootTime: '1s' },
      },
    });
  const story = {
    seed: 1,
    files: { 'alpha.yaml': spec(3) },
    quietAt: 120_000,
    events: [
      { at: 20_000, what: { cluster: 0, kind: 'deploy', service: { name: 'shop', replicas: 4 } } },
      { at: 30_000, what: { cluster: 0, kind: 'label', roll: 0.5, label: 'rack', value: 'z' } },
      { at: 40_000, what: { cluster: 0, kind: 'options' } },
      { at: 50_000, what: { cluster: 0, kind: 'edit', text: spec(1) } },
      { at: 60_000, what: { cluster: 0, kind: 'change-leader' } },
    ],
  } as const;

  it('is caught, shrunk to a minimal schedule, and reported readably', async () => {
    const { broken } = await checkScenario(story, hasty);
    const [first] = broken;
    expect(broken.map(({ invariant }) => invariant)).toContain('S4');
    if (!first) return;
    const shortest = await shrink(story, first, hasty);
    expect(shortest.events.map(({ what }) => what.kind)).toEqual(['deploy', 'edit']);
    const again = await checkScenario(shortest, hasty);
    const told = formatTrace(again.trace, again.broken);
    expect(told).toMatch(/alpha\.yaml is changed[\s\S]*✗ S4: alpha: \S+ is terminated with \d tasks on it/);
    expect(await checkScenario(shortest).then((ran) => ran.broken)).toEqual([]);
  });
});
