import { collectDefaultMetrics, Gauge, type Registry } from 'prom-client';

/** Node metrics that are named like counters but are not. `promtool check metrics` rejects them. */
const MISNAMED = ['handles', 'requests', 'resources'].map((kind) => `nodejs_active_${kind}_total`);

/** How often the event loop's lag is sampled. The library's default of 10 ms costs an idle process 0.5% of a core. */
const LAG_SAMPLE_MS = 250;

/** Node measures the time between two samples, so these statistics include the interval. */
const LAG_STATISTICS = ['min', 'max', 'mean', 'p50', 'p90', 'p99'].map(
  (kind) => `nodejs_eventloop_lag_${kind}_seconds`,
);

const MAX_LAG_SECONDS = 86_400;

/** Registers the standard metrics of a Node.js process. This starts a timer that never stops. */
export function registerProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: LAG_SAMPLE_MS });
  for (const name of MISNAMED) registry.removeSingleMetric(name);
  for (const name of LAG_STATISTICS) subtractInterval(registry, name);
}

function subtractInterval(registry: Registry, name: string): void {
  const sampled = registry.getSingleMetric(name);
  if (!sampled) return;
  registry.removeSingleMetric(name);
  new Gauge({
    name,
    help: (sampled as unknown as { readonly help: string }).help,
    registers: [registry],
    async collect() {
      const seconds = (await sampled.get()).values[0]?.value ?? 0;
      // Before the first sample, the mean is NaN and the minimum is the largest 64-bit integer.
      this.set(seconds < MAX_LAG_SECONDS ? Math.max(0, seconds - LAG_SAMPLE_MS / 1_000) : 0);
    },
  });
}
