import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { specHashOf } from '../../model/desired.ts';
import type { HoldReason } from '../../model/hold.ts';
import type { Phase, StatusFile } from '../../model/status/status.ts';
import type { Scenario } from '../scenario.ts';
import { PATHS } from '../simulation.ts';
import { changesOf, type Trace } from '../trace.ts';
import type { WorldSample } from './samples.ts';

/** The results of one schedule of a simulation. */
export interface Measurements {
  /** Time from the last spec version until convergence, in ms. Null if the cluster never converged. */
  readonly convergedMs: number | null;
  readonly steps: number;
  readonly lowestMargin: number | null;
  /** Each service's minimum number of running tasks after it first reached its replica count. */
  readonly least: ReadonlyMap<string, { readonly running: number; readonly wanted: number }>;
  readonly holds: ReadonlySet<HoldReason>;
  readonly end: Phase;
}

export function measure(
  scenario: Scenario,
  trace: Trace,
  samples: readonly WorldSample[],
  versions: readonly ClusterSpec[],
): Measurements {
  const statuses = statusesIn(trace);
  const last = versions.at(-1);
  const lastHash = last ? specHashOf(last) : null;
  const startedAt = scenario.events.findLast(({ what }) => what.kind === 'edit')?.at ?? 0;
  const isConverged = ({ status }: StatusFile): boolean =>
    status.phase === 'Ready' && status.specHash === lastHash && status.observedSpecHash === lastHash;
  const converged = statuses.find(({ at, file }) => at >= startedAt && isConverged(file));
  const firstReady = statuses.find(({ file }) => file.status.phase === 'Ready')?.at ?? Number.POSITIVE_INFINITY;
  const margins = samples.flatMap(({ at, margin }) => (at >= firstReady && margin !== null ? [margin] : []));
  return {
    convergedMs: converged ? converged.at - startedAt : null,
    steps: changesOf(trace).filter(({ cause }) => cause !== 'write-record').length,
    lowestMargin: margins.length > 0 ? Math.min(...margins) : null,
    least: minRunningTasksOf(samples),
    holds: new Set(statuses.flatMap(({ file }) => file.status.holds.map(({ reason }) => reason as HoldReason))),
    end: statuses.at(-1)?.file.status.phase ?? 'Pending',
  };
}

function statusesIn({ entries }: Trace): readonly { readonly at: number; readonly file: StatusFile }[] {
  return entries.flatMap((entry) => {
    if (entry.kind !== 'status' || !/\/[a-z0-9][^/]*\.json$/.test(entry.path)) return [];
    const file = JSON.parse(entry.text) as StatusFile | { kind: string };
    return file.kind === 'ClusterStatus' && entry.path.startsWith(PATHS.status)
      ? [{ at: entry.at, file: file as StatusFile }]
      : [];
  });
}

function minRunningTasksOf(samples: readonly WorldSample[]): Measurements['least'] {
  const least = new Map<string, { running: number; wanted: number }>();
  for (const { services } of samples) {
    for (const [name, { running, wanted }] of services) {
      const previous = least.get(name);
      // Ignore the initial deployment, before the service first had all its tasks.
      if (previous || running === wanted)
        least.set(name, { running: Math.min(running, previous?.running ?? running), wanted });
    }
  }
  return least;
}
