import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { EVENTS } from '../../src/base/events.ts';
import type { FleetName } from '../../src/model/fleet-name.ts';
import { HOLD_REASONS } from '../../src/model/hold.ts';
import type { IndexFile } from '../../src/model/status/fleet-status.ts';
import { createMetrics } from '../../src/web/metrics.ts';
import { anchorsOf } from '../support/docs/anchors.ts';
import { createFakeClock } from '../support/fake-clock.ts';
import { createWebHarness } from './support/web-harness.ts';

/** Where everything is required, its tests fail without it. */
const needsPromtool = it.skipIf(spawnSync('promtool').error && process.env.SKEP_TEST_REQUIRE_ALL !== '1');

const MONITORING = new URL('../../manifests/monitoring/', import.meta.url).pathname;

const ROW: IndexFile['clusters'][number] = {
  name: 'shop',
  phase: 'Held',
  provider: 'aws',
  simulated: false,
  declared: 7,
  ready: 6,
  because: 'held: "x"\n{y}',
  outdated: 2,
  margin: 1,
  troubles: [{ reason: 'DeletionHeld', because: 'its document is gone' }],
  signs: [{ node: 'w1', sign: 'RebootNeeded' }],
  failingPorts: [{ node: 'w2', port: 443, service: 'proxy', kind: 'IpvsUnavailable' }],
  skippedChecks: [{ node: 'w1', check: 'ports', reason: 'not-root' }],
  networkFaults: [{ node: 'w2', kind: 'NameLost' }],
  data: [{ service: 'shop_db', lastGoodAt: new Date(createFakeClock().now() - 3_600_000).toISOString() }],
};

function aController(rows: readonly IndexFile['clusters'][number][] | null = [ROW], named: FleetName = {}) {
  const clock = createFakeClock();
  const fleet = { rows };
  const readIndex = async () =>
    fleet.rows && { apiVersion: 'skep/v1alpha1' as const, kind: 'FleetIndex' as const, clusters: [...fleet.rows] };
  const metrics = createMetrics({ version: '1.2.3', clock, statuses: { readIndex }, fleet: named });
  const leads = new AbortController();
  metrics.trackLeadership(() => ({ waiting: 3, oldestMs: 1_500, out: 8 }), leads.signal);
  /** The lines of skep's own metrics that are not 0. */
  const read = async () => {
    const { text } = await metrics.read();
    return text.split('\n').filter((line) => /^skep_.* (?!0$)/.test(line));
  };
  return { clock, fleet, metrics, leads, read };
}

describe('metrics', () => {
  it('cover the fleet, the queue and events', async () => {
    const { clock, fleet, metrics, read } = aController();
    fleet.rows = [{ ...ROW, staleSince: new Date(clock.now() - 90_000).toISOString() }];
    metrics.emit('SKP303');
    metrics.observeReconcile(20);
    expect(await read()).toEqual([
      'skep_build_info{version="1.2.3"} 1',
      'skep_leading 1',
      'skep_queue_length 3',
      'skep_queue_oldest_seconds 1.5',
      'skep_cluster_phase{cluster="shop",phase="Held"} 1',
      'skep_cluster_trouble{cluster="shop",reason="DeletionHeld"} 1',
      'skep_cluster_nodes{cluster="shop",state="declared"} 7',
      'skep_cluster_nodes{cluster="shop",state="ready"} 6',
      'skep_cluster_nodes{cluster="shop",state="outdated"} 2',
      'skep_cluster_margin{cluster="shop"} 1',
      'skep_node_sign{cluster="shop",node="w1",sign="RebootNeeded"} 1',
      'skep_network_fault{cluster="shop",node="w2",kind="NameLost"} 1',
      'skep_port_unreachable{cluster="shop",node="w2",port="443",service="proxy",kind="IpvsUnavailable"} 1',
      'skep_check_skipped{cluster="shop",node="w1",check="ports",reason="not-root"} 1',
      'skep_cluster_blind_seconds{cluster="shop"} 90',
      'skep_data_backup_age_seconds{cluster="shop",service="shop_db"} 3600',
      'skep_events_total{code="SKP303",level="warn"} 1',
      ...[0.03, 0.1, 0.3, 1, 3, 10, 30, 100, '+Inf'].map((le) => `skep_pass_duration_seconds_bucket{le="${le}"} 1`),
      'skep_pass_duration_seconds_sum 0.02',
      'skep_pass_duration_seconds_count 1',
    ]);
  });

  it('omit a deleted cluster, and omit the fleet when another controller is the leader', async () => {
    const { fleet, leads, read } = aController();
    expect((await read()).filter((line) => line.includes('shop'))).toHaveLength(11);
    fleet.rows = [{ ...ROW, phase: 'Deleted' }];
    expect((await read()).filter((line) => line.includes('shop'))).toEqual([]);
    fleet.rows = [ROW];
    leads.abort();
    expect(await read()).toEqual(['skep_build_info{version="1.2.3"} 1']);
  });

  it('distinguish two fleets by a label, and include the URL of the web UI', async () => {
    const { read } = aController([ROW], { name: 'production', url: 'https://ops.example.com/skep/' });
    const lines = await read();
    expect(lines.filter((line) => !line.includes('fleet="production"'))).toEqual([]);
    expect(lines).toContain('skep_page_info{url="https://ops.example.com/skep/",fleet="production"} 1');
  });

  it('are served to this host, and to other hosts only with a token', async () => {
    const { metrics } = aController();
    const harness = await createWebHarness({ metrics });
    const answer = await harness.ask('/metrics');
    expect(answer.headers.get('content-type')).toBe('text/plain; version=0.0.4; charset=utf-8');
    expect(await answer.text()).toContain('\nskep_cluster_phase{cluster="shop",phase="Held"} 1\n');
    expect((await harness.ask('/metrics', { from: '10.0.0.7' })).status).toBe(401);
    expect((await harness.ask('/metrics', { from: '10.0.0.7', as: 'eye' })).status).toBe(200);
  });

  needsPromtool('are what Prometheus accepts, and a thousand clusters need some thousand series', async () => {
    const { metrics } = aController(Array.from({ length: 1_000 }, (_, index) => ({ ...ROW, name: `c${index}` })));
    const { text } = await metrics.read();
    const { status, stderr } = spawnSync('promtool', ['check', 'metrics'], { input: text, encoding: 'utf8' });
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    const series = text.split('\n').filter((line) => line.startsWith('skep_')).length;
    expect(series).toBeLessThan(12_000 + Object.keys(EVENTS).length + 20);
  });
});

describe('manifests/monitoring', () => {
  interface Rule {
    readonly alert: string;
    readonly expr: string;
    readonly annotations: { readonly help: string };
  }
  const rules: readonly Rule[] = parse(readFileSync(`${MONITORING}alerts.yaml`, 'utf8')).groups[0].rules;
  const dashboard = JSON.parse(readFileSync(`${MONITORING}grafana.json`, 'utf8'));
  const queries: readonly { expr: string; datasource: unknown }[] = dashboard.panels.flatMap(
    ({ targets }: { targets: unknown[] }) => targets,
  );

  needsPromtool.each(['alerts.test.yaml', 'servers.test.yaml'])('has alerts that do what %s says', (file) => {
    expect(execFileSync('promtool', ['test', 'rules', file], { cwd: MONITORING, encoding: 'utf8' })).toContain(
      'SUCCESS',
    );
  });

  it.each(rules)('$alert links to an existing heading', ({ annotations: { help } }) => {
    const links = HOLD_REASONS.map((reason) => help.replace('{{ $labels.reason | toLower }}', reason.toLowerCase()));
    for (const link of links) {
      const [page = '', anchor = ''] = link.split('#');
      expect(anchorsOf(page), link).toContain(anchor);
    }
  });

  needsPromtool('asks only for metrics that skep has, in queries that Prometheus understands', async () => {
    const { metrics } = aController([ROW], { url: 'https://ops.example.com/' });
    const { text } = await metrics.read();
    const known = new Set([...text.matchAll(/^# TYPE (\S+)/gm)].map(([, name]) => name));
    const all = [...queries, ...rules].map(({ expr }) => expr);
    const asked = all.flatMap((expr) => expr.match(/\b(skep|process|nodejs)_\w+/g) ?? []);
    expect(asked.filter((name) => !known.has(name.replace(/_bucket$/, '')))).toEqual([]);
    const named = all.map((expr, index) => ({
      record: `q${index}`,
      expr: expr.replaceAll(/\$(cluster|fleet)/g, '.*'),
    }));
    const file = join(mkdtempSync(join(tmpdir(), 'skep-')), 'queries.json');
    writeFileSync(file, JSON.stringify({ groups: [{ name: 'queries', rules: named }] }));
    const { stderr } = spawnSync('promtool', ['check', 'rules', file], { encoding: 'utf8' });
    rmSync(dirname(file), { recursive: true });
    expect(stderr).toBe('');
  });

  it("lets users choose the dashboard's data source", () => {
    const variables = dashboard.templating.list as { type: string; name: string }[];
    expect(variables[0]).toMatchObject({ type: 'datasource', name: 'datasource' });
    const sources = [...queries, ...dashboard.panels, ...variables.slice(1)].map(({ datasource }) => datasource);
    for (const source of sources) expect(source).toEqual({ type: 'prometheus', uid: `$${'{datasource}'}` });
  });
});
