import { vi } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { planText } from '../../../src/cli/render/plan-text.ts';
import { observe } from '../../../src/controller/observe.ts';
import { makeForecast } from '../../../src/controller/plan/forecast/forecast.ts';
import { planCluster } from '../../../src/controller/plan/plan-cluster.ts';
import { type Planner, reconcile } from '../../../src/controller/reconcile.ts';
import { compareSpecs } from '../../../src/operations/preview/compare-specs.ts';
import type { Planned } from '../../../src/operations/preview/planned.ts';
import { drawTree } from '../../../src/report/branch.ts';
import { fleetTree } from '../../../src/report/fleet-tree.ts';
import { noPaint } from '../../../src/report/paint.ts';
import { createSimulatedController } from '../planner/simulated-controller.ts';
import { FACTS } from '../planner/worlds.ts';

const SPEC = { managers: 3, workers: { web: 2 } } as const;
const NEWER = { ...SPEC, spec: { engine: { config: { debug: true } } } };
const WIDTHS = [80, 200];
/** The tree of `skep status` shows only the next batch. */
const NEAR: Planner = {
  plan: planCluster,
  forecast: (declared, observed, facts) => makeForecast(declared, observed, facts, 1),
};

/** test/cli/render/upgrade.md: an upgrade in the simulated world, printed by the program. */
export async function upgradePage(): Promise<string> {
  vi.stubEnv('TZ', 'UTC');
  const { planned, trees } = await upgrade();
  vi.unstubAllEnvs();
  const plans = WIDTHS.map((width) => [`### ${width} columns`, fenced(planText([planned], width, noPaint))]);
  const moments = trees.map(({ title, draw }) => [
    `## ${title}`,
    ...WIDTHS.flatMap((width) => [`### ${width} columns`, fenced(draw(width))]),
  ]);
  return `${[INTRODUCTION, '## What `skep plan` shows', ...plans.flat(), ...moments.flat()].join('\n\n')}\n`;
}

const INTRODUCTION = `# An upgrade, as it is shown

Three managers and two workers get another engine configuration, which replaces every machine. The cluster is simulated. A
[test](../../docs-generated.test.ts) runs the upgrade and keeps this page as the program prints it: a change of what people read shows here.
[Rollouts](../../../docs/guides/rollouts.md) explains the steps.`;

async function upgrade() {
  const sim = createSimulatedController(6);
  sim.declare(SPEC);
  await sim.keep();
  const constraints = ['node.labels.skep.pool==web'];
  await sim.acts.deployService(sim.cluster, { name: 'shop', replicas: 2, constraints });
  await sim.clock.step(10_000);
  await sim.keep();
  const desired = sim.declare(NEWER);
  const record = sim.worlds.read(sim.cluster)?.record ?? null;
  const ref = { cluster: sim.cluster, spec: desired.spec, path: desired.source.path };
  const observed = await observe(ref, ok(record), sim.provider, sim.clock, new AbortController().signal);
  const planned: Planned = {
    name: sim.cluster,
    provider: 'simulated',
    location: 'demo.yaml:1',
    ...compareSpecs(desired.spec, record, false),
    warnings: [],
    forecast: makeForecast({ kind: 'document', desired }, observed, FACTS),
    observedAt: sim.clock.now(),
    observationErrors: [],
  };
  const at = async (title: string, because: RegExp) => {
    while (!because.test(sim.status().status.because)) {
      const { nextMs } = await reconcile(sim.cluster, sim.ports, NEAR);
      if (!because.test(sim.status().status.because)) await sim.clock.step(nextMs ?? 1_000);
    }
    const [file, now] = [sim.status(), sim.clock.now()];
    const fleet = { clusters: [file], source: null, controller: null, unreadable: [] };
    const draw = (width: number) => drawTree(fleetTree(fleet, { now, all: true, isInProcess: true }), width, noPaint);
    return { title, draw };
  };
  const trees = [
    await at('The status while the canary boots', /is booting/),
    await at('The status while the next manager awaits promotion', /demo-managers-\w+ is awaiting promotion/),
    await at('The status while an old manager is demoted', /^demoting/),
  ];
  return { planned, trees };
}

const fenced = (lines: readonly string[]): string => ['```text', ...lines, '```'].join('\n');
