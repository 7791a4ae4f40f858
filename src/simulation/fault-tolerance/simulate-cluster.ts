import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { SimulatedCluster, SimulationRequest, Timeline } from '../../model/status/simulation-report.ts';
import { formatTrace } from '../format-trace.ts';
import { runScenario } from '../run-schedule.ts';
import type { PlannerFunction } from '../simulation.ts';
import type { Violation } from '../trace.ts';
import { generateFaultSchedule, samplesFor } from './draw-schedule.ts';
import { timelineOf } from './draw-timeline.ts';
import { type Measurements, measure } from './measure.ts';
import { takeSamples, type WorldSample } from './samples.ts';
import { assumptionsOf, toSimulatedSpec } from './simulated-spec.ts';

/**
 * Runs the schedules sequentially and calls `onDone` after each. Rejects if `signal` aborts.
 * @param plan overrides the planner, e.g. with one that has a deliberate bug
 */
export async function simulateCluster(
  { versions, schedules, seed }: SimulationRequest,
  onDone: (done: number) => void,
  signal: AbortSignal,
  plan?: PlannerFunction,
): Promise<Omit<SimulatedCluster, 'places'>> {
  const [first] = versions;
  if (!first) throw new Error('no version of the spec');
  const simulated = versions.map(toSimulatedSpec);
  const summaries: ScheduleSummary[] = [];
  for (let i = 0; i < schedules; i += 1) {
    signal.throwIfAborted();
    summaries.push(await runOneSchedule(seed + i, simulated, plan));
    onDone(i + 1);
  }
  const failed = summaries.find(({ broken }) => broken.length > 0);
  const converged = summaries.flatMap(({ convergedMs }) => (convergedMs === null ? [] : [convergedMs]));
  const margins = summaries.flatMap(({ lowestMargin }) => (lowestMargin === null ? [] : [lowestMargin]));
  const samples = samplesFor(versions).map(({ name }) => name);
  return {
    name: first.metadata.name,
    declared: (versions.at(-1) ?? first).spec.provider,
    assumptions: [...assumptionsOf(versions, samples)],
    schedules,
    seed,
    convergedIn: converged.length,
    converge: converged.length > 0 ? spreadOf(converged) : null,
    steps: spreadOf(summaries.map(({ steps }) => steps)),
    lowestMargin: margins.length > 0 ? Math.min(...margins) : null,
    services: servicesOf(summaries),
    holds: tally(summaries.flatMap(({ holds }) => [...holds])).map(([reason, n]) => ({ reason, schedules: n })),
    ends: tally(summaries.map(({ end }) => end)).map(([phase, n]) => ({ phase, schedules: n })),
    broken: summaries.flatMap(({ timeline, broken }) =>
      broken.map((violation) => ({ seed: timeline.seed, ...violation })),
    ),
    trace: failed?.trace ?? null,
    timeline: (failed ?? slowest(summaries)).timeline,
  };
}

/** A summary of one schedule. The full trace is too large to retain. */
interface ScheduleSummary extends Measurements {
  readonly broken: readonly Violation[];
  readonly trace: string[] | null;
  readonly timeline: Timeline;
}

async function runOneSchedule(
  seed: number,
  versions: readonly ClusterSpec[],
  plan: PlannerFunction | undefined,
): Promise<ScheduleSummary> {
  let samples: readonly WorldSample[] = [];
  const { scenario, trace, broken } = await runScenario(generateFaultSchedule(seed, versions), plan, (sim) => {
    samples = takeSamples(sim);
  });
  return {
    ...measure(scenario, trace, samples, versions),
    broken,
    trace: broken.length > 0 ? formatTrace(trace, broken).split('\n') : null,
    timeline: timelineOf(seed, trace, samples),
  };
}

/** The schedule that took longest to converge. One that never converged counts as the longest. */
function slowest(summaries: readonly ScheduleSummary[]): ScheduleSummary {
  const time = ({ convergedMs }: Measurements): number => convergedMs ?? Number.POSITIVE_INFINITY;
  return summaries.reduce((worst, summary) => (time(summary) > time(worst) ? summary : worst));
}

function spreadOf(values: readonly number[]): { median: number; max: number } {
  const sorted = [...values].sort((a, b) => a - b);
  return { median: sorted[Math.floor((sorted.length - 1) / 2)] ?? 0, max: sorted.at(-1) ?? 0 };
}

function servicesOf(summaries: readonly Measurements[]): SimulatedCluster['services'] {
  const names = [...new Set(summaries.flatMap(({ least }) => [...least.keys()]))].sort();
  return names.map((name) => {
    const minimums = summaries.flatMap(({ least }) => least.get(name) ?? []);
    return {
      name,
      wanted: Math.max(...minimums.map(({ wanted }) => wanted)),
      least: Math.min(...minimums.map(({ running }) => running)),
      blinkedIn: minimums.filter(({ running, wanted }) => running < wanted).length,
    };
  });
}

/** The most frequent value first. */
function tally<T extends string>(values: readonly T[]): readonly (readonly [T, number])[] {
  const counts = new Map<T, number>();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return [...counts].sort(([a, n], [b, m]) => m - n || (a < b ? -1 : 1));
}
