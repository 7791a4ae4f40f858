import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import type { Clock } from '../base/clock.ts';
import { EVENTS, type EventSink } from '../base/events.ts';
import type { QueueDepth } from '../controller/loop/work-queue.ts';
import type { StatusStore } from '../controller/store/status-files.ts';
import type { FleetName } from '../model/fleet-name.ts';
import { fromIsoTime } from '../model/iso-time.ts';
import type { IndexFile } from '../model/status/fleet-status.ts';
import { registerProcessMetrics } from './process-metrics.ts';

/** Prometheus metrics. As an event sink, it counts events. */
export interface Metrics extends EventSink {
  /** Marks this controller as the leader, and exports its clusters, until `signal` aborts. */
  trackLeadership(depth: () => QueueDepth, signal: AbortSignal): void;
  observeReconcile(durationMs: number): void;
  read(): Promise<{ readonly contentType: string; readonly text: string }>;
}

interface MetricsDependencies {
  readonly version: string;
  readonly clock: Clock;
  readonly statuses: Pick<StatusStore, 'readIndex'>;
  /** The fleet's name is a label on all metrics. */
  readonly fleet?: FleetName;
}

const RECONCILE_DURATION_BUCKETS = [0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30, 100];

/**
 * Label cardinality is kept low: no tasks, no free text, nodes only while they have a problem or a skipped check, and
 * services only if they have a problem or backups.
 */
export function createMetrics({ version, clock, statuses, fleet = {} }: MetricsDependencies): Metrics {
  const registry = new Registry();
  const registers = [registry];
  if (fleet.name) registry.setDefaultLabels({ fleet: fleet.name });
  const gauge = <L extends string>(name: string, help: string, ...labelNames: L[]) =>
    new Gauge({ name: `skep_${name}`, help, labelNames, registers });

  gauge('build_info', 'Version of this controller', 'version').set({ version }, 1);
  if (fleet.url) gauge('page_info', 'URL of the web UI', 'url').set({ url: fleet.url }, 1);
  const leading = gauge('leading', '1 while this controller holds the lease and manages the clusters');
  const waiting = gauge('queue_length', 'Number of clusters waiting for reconciliation');
  const oldest = gauge('queue_oldest_seconds', 'How long the oldest queued cluster has waited');
  const phase = gauge('cluster_phase', '1 for the current phase of the cluster', 'cluster', 'phase');
  const problem = gauge('cluster_trouble', '1 for each problem that needs operator attention', 'cluster', 'reason');
  const problemBySubject = gauge(
    'problem',
    '1 for each error and warning that is not muted: docs/reference/problems.md',
    'cluster',
    'reason',
    'severity',
    'kind',
    'name',
  );
  const nodes = gauge('cluster_nodes', 'Nodes of the cluster: declared, ready, outdated', 'cluster', 'state');
  const margin = gauge(
    'cluster_margin',
    'Manager failures that the cluster can tolerate; absent when the swarm has no leader',
    'cluster',
  );
  const hostCondition = gauge('node_sign', '1 while a server has this host condition', 'cluster', 'node', 'sign');
  const fault = gauge('network_fault', '1 while a node cannot reach some services', 'cluster', 'node', 'kind');
  const failingPort = gauge(
    'port_unreachable',
    '1 while a published port does not answer on a node',
    'cluster',
    'node',
    'port',
    'service',
    'kind',
  );
  const skipped = gauge(
    'check_skipped',
    '1 while a check cannot run on a server',
    'cluster',
    'node',
    'check',
    'reason',
  );
  const staleSeconds = gauge(
    'cluster_blind_seconds',
    'How long observations of the cluster have been failing',
    'cluster',
  );
  const backup = gauge('data_backup_age_seconds', 'Time since the last good backup started', 'cluster', 'service');
  const restore = gauge('data_restore_age_seconds', 'Time since the last restore test', 'cluster', 'service');
  const checkLabels = ['cluster', 'stack', 'url'] as const;
  const checkUp = gauge('http_check_up', '1 if the last request of an HTTP check passed, else 0', ...checkLabels);
  const checkTime = gauge('http_check_response_seconds', 'Time until the response headers arrived', ...checkLabels);
  const checkExpiry = gauge(
    'http_check_certificate_remaining_seconds',
    'Time until the certificate expires',
    ...checkLabels,
  );
  const events = new Counter({
    name: 'skep_events_total',
    help: 'Events by code: docs/reference/events.md',
    labelNames: ['code', 'level'],
    registers,
  });
  const reconcileDuration = new Histogram({
    name: 'skep_pass_duration_seconds',
    help: 'Duration of one reconciliation of one cluster',
    buckets: RECONCILE_DURATION_BUCKETS,
    registers,
  });
  // Without an initial zero, Prometheus misses the first event of each kind.
  for (const [code, { level }] of Object.entries(EVENTS)) events.inc({ code, level }, 0);
  let queue: (() => QueueDepth) | null = null;
  let hasBeenScraped = false;

  const secondsSince = (time: string): number => (clock.now() - fromIsoTime(time)) / 1000;

  function updateClusterGauges(clusters: IndexFile['clusters']): void {
    for (const metric of [
      phase,
      problem,
      problemBySubject,
      nodes,
      margin,
      hostCondition,
      fault,
      failingPort,
      skipped,
      staleSeconds,
      backup,
      restore,
      checkUp,
      checkTime,
      checkExpiry,
    ])
      metric.reset();
    for (const row of clusters) {
      const cluster = row.name;
      if (row.phase === 'Deleted') continue;
      phase.set({ cluster, phase: row.phase }, 1);
      for (const { reason } of row.troubles ?? []) problem.set({ cluster, reason }, 1);
      for (const { reason, severity, subject = { kind: 'Cluster', name: cluster }, muted } of row.problems ?? [])
        if (severity !== 'progress' && !muted) problemBySubject.set({ cluster, reason, severity, ...subject }, 1);
      nodes.set({ cluster, state: 'declared' }, row.declared);
      nodes.set({ cluster, state: 'ready' }, row.ready);
      nodes.set({ cluster, state: 'outdated' }, row.outdated ?? 0);
      if (typeof row.margin === 'number') margin.set({ cluster }, row.margin);
      for (const labels of row.signs ?? []) hostCondition.set({ cluster, ...labels }, 1);
      for (const labels of row.networkFaults ?? []) fault.set({ cluster, ...labels }, 1);
      for (const labels of row.failingPorts ?? []) failingPort.set({ cluster, ...labels }, 1);
      for (const labels of row.skippedChecks ?? []) skipped.set({ cluster, ...labels }, 1);
      staleSeconds.set({ cluster }, row.staleSince ? secondsSince(row.staleSince) : 0);
      for (const { stack, url, state, responseMs, certificateExpiresAt } of row.httpChecks ?? []) {
        if (state !== 'Pending') checkUp.set({ cluster, stack, url }, state === 'Passing' ? 1 : 0);
        if (responseMs !== undefined) checkTime.set({ cluster, stack, url }, responseMs / 1000);
        if (certificateExpiresAt) checkExpiry.set({ cluster, stack, url }, -secondsSince(certificateExpiresAt));
      }
      for (const { service, lastGoodAt, restoredAt } of row.data ?? []) {
        if (lastGoodAt) backup.set({ cluster, service }, secondsSince(lastGoodAt));
        if (restoredAt) restore.set({ cluster, service }, secondsSince(restoredAt));
      }
    }
  }

  return {
    emit: (code) => events.inc({ code, level: EVENTS[code].level }),
    trackLeadership(depth, signal) {
      queue = depth;
      signal.addEventListener('abort', () => {
        queue = null;
      });
    },
    observeReconcile: (durationMs) => reconcileDuration.observe(durationMs / 1000),
    async read() {
      // These run a timer, so they start with the first scrape.
      if (!hasBeenScraped) registerProcessMetrics(registry);
      hasBeenScraped = true;
      const index = await statuses.readIndex();
      const depth = queue?.();
      leading.set(depth ? 1 : 0);
      waiting.set(depth?.waiting ?? 0);
      oldest.set((depth?.oldestMs ?? 0) / 1000);
      // A standby has only secondhand data, and the fleet would be counted twice.
      updateClusterGauges(depth && index ? index.clusters : []);
      return { contentType: registry.contentType, text: await registry.metrics() };
    },
  };
}
