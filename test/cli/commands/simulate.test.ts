import { describe, expect, it } from 'vitest';
import type { CliContext } from '../../../src/cli/context.ts';
import { type SimulatedCluster, simulationReportSchema } from '../../../src/model/status/simulation-report.ts';
import { simulateCluster } from '../../../src/simulation/fault-tolerance/simulate-cluster.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { put } from '../support/status-builder.ts';

const document = (name: string, more = ''): string => `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: ${name}}
spec:
  provider: local
  managers: {count: 3}
  workers: [{name: web, count: 2}]
${more}`;

type SimulationRequest = Parameters<CliContext['simulate']>[0];

const FOUND: Omit<SimulatedCluster, 'places'> = {
  name: 'edge',
  declared: 'local',
  assumptions: ['its provider is local, which is simulated'],
  schedules: 20,
  seed: 1,
  convergedIn: 19,
  converge: { median: 95_000, max: 310_000 },
  steps: { median: 34, max: 61 },
  lowestMargin: 0,
  services: [
    { name: 'sample-api', wanted: 2, least: 2, blinkedIn: 0 },
    { name: 'sample-web', wanted: 4, least: 1, blinkedIn: 12 },
  ],
  holds: [{ reason: 'Braked', schedules: 2 }],
  ends: [{ phase: 'Ready', schedules: 20 }],
  broken: [],
  trace: null,
  timeline: {
    seed: 7,
    everyMs: 8_000,
    rows: [
      { name: 'margin', of: 'margin', values: [null, 0, 1, -1, 1, 1, 1, 1, 1, 1, 1, 1] },
      { name: 'managers', of: 'pool', values: [0, 1, 3, 1, 3, 3, 4, 3, 4, 3, 4, 3] },
      { name: 'a-pool-with-a-long-name', of: 'pool', values: [0, 12, 12, 9, 12, 12, 12, 12, 12, 12, 12, 12] },
    ],
    happenings: [
      { at: 0, what: 'controller-1 starts' },
      { at: 25_000, what: 'edge-managers-ab12 is destroyed with its disk' },
      { at: 26_000, what: 'edge.yaml is changed' },
    ],
  },
};

async function harness(found = FOUND) {
  const asked: SimulationRequest[] = [];
  const made = await createCliHarness({
    simulate: async (overrides) => {
      asked.push(overrides);
      return { ...found, name: overrides.versions[0]?.metadata.name ?? '' };
    },
  });
  return { ...made, asked };
}

describe('skep simulate', () => {
  it('summarizes the schedules and draws one of them, without color, in 80 columns', async () => {
    const { run, dir, stdout } = await harness();
    await put(dir, 'edge.yaml', document('edge'));
    await put(dir, 'next.yaml', document('edge'));
    expect(await run('simulate', 'edge.yaml', 'next.yaml')).toBe(0);
    expect(
      Math.max(
        ...stdout
          .text()
          .split('\n')
          .map((line) => line.length),
      ),
    ).toBeLessThanOrEqual(80);
    expect(stdout.text()).toMatchInlineSnapshot(`
      "edge  (simulated)  edge.yaml:1, then next.yaml:1
        ! its provider is local, which is simulated

        schedules       20, seeds 1 to 20
        converged       19 of 20; the last version was reached after 1m35s (median),
                        5m10s (longest)
        ended           Ready 20
        steps           34 (median), 61 (most)
        min tolerance   0: quorum, with no manager to spare
        sample-api      never disrupted
        sample-web      ran 1 of 4 tasks at worst, degraded in 12 schedules
        holds           Braked in 2
        invariants      none violated

        Seed 7, the schedule that took longest. Each column shows the minimum over 8s;
        - is below 0, + above 9.
                       0s        1m20s
        margin          01-11111111
        managers       013133434343
        a-pool-with-a… 0++9++++++++
                       A  *
        A      0s  controller-1 starts
        B     25s  edge-managers-ab12 is destroyed with its disk
        C     26s  edge.yaml is changed
      "
    `);
  });

  it('treats specs with the same name as successive versions, and other specs as separate clusters', async () => {
    const { run, dir, asked } = await harness();
    await put(dir, 'now/edge.yaml', document('edge'));
    await put(dir, 'now/core.yaml', document('core'));
    await put(dir, 'next.yaml', document('edge', '  engine: {config: {debug: true}}\n'));
    expect(await run('simulate', 'now', 'next.yaml', '--schedules', '3', '--seed', '9')).toBe(0);
    const seen = asked.map(({ versions, ...rest }) => ({
      ...rest,
      versions: versions.map(({ metadata, spec }) => [metadata.name, spec.engine.config]),
    }));
    expect(seen).toEqual([
      { schedules: 3, seed: 9, versions: [['core', {}]] },
      {
        schedules: 3,
        seed: 9,
        versions: [
          ['edge', {}],
          ['edge', { debug: true }],
        ],
      },
    ]);
  });

  it('exits 1 with the trace when an invariant is violated', async () => {
    const broken = [{ seed: 7, invariant: 'S2', at: 61_000, why: 'edge: a peer is left behind' }];
    const { run, dir, stdout } = await harness({
      ...FOUND,
      broken,
      trace: ['  1:01.00  ✗ S2: edge: a peer is left behind'],
    });
    await put(dir, 'edge.yaml', document('edge'));
    expect(await run('simulate', 'edge.yaml')).toBe(1);
    expect(stdout.text()).toContain('S2, seed 7, at 1m1s: edge: a peer is left behind');
    expect(stdout.text()).toContain('Trace:\n    1:01.00  ✗ S2');
  });

  it('simulates nothing when a spec is invalid', async () => {
    const { run, dir, asked, stderr } = await harness();
    await put(dir, 'edge.yaml', document('edge', '  nonsense: 1\n'));
    expect(await run('simulate', 'edge.yaml')).toBe(2);
    expect(asked).toEqual([]);
    expect(stderr.text()).toContain('nonsense');
  });

  it('runs an actual simulation, and prints JSON that conforms to its schema', async () => {
    const made = await createCliHarness({ simulate: simulateCluster });
    await put(made.dir, 'edge.yaml', document('edge'));
    expect(await made.run('simulate', 'edge.yaml', '--schedules', '2', '-o', 'json')).toBe(0);
    const report = simulationReportSchema.parse(JSON.parse(made.stdout.text()));
    expect(report).toMatchObject({ simulated: true, clusters: [{ name: 'edge', declared: 'local', broken: [] }] });
  });

  it('publishes its schema', async () => {
    const { run, stdout } = await harness();
    expect(await run('schema', 'simulate')).toBe(0);
    await expect(stdout.text()).toMatchFileSnapshot('../../../manifests/schema/simulationreport.v1alpha1.json');
  });
});
