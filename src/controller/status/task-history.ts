import { fromIsoTime, isoTime } from '../../model/iso-time.ts';
import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';
import { TASK_HISTORY_MS, type TaskHistory, type TaskSample } from '../../model/status/trends.ts';
import type { SwarmView } from '../../model/swarm/swarm-view.ts';
import type { StatusInput } from './status-input.ts';

const MINUTE_MS = 60_000;
/** Older samples are merged into 15 minutes, so a day has at most about 150. */
const FINE_HISTORY_MS = 60 * MINUTE_MS;
const COARSE_INTERVAL_MS = 15 * MINUTE_MS;

type Counts = Pick<ClusterStatus, 'services' | 'stacks' | 'staleSince'>;
type Input = Pick<StatusInput, 'before' | 'lastOutageAt'> & {
  readonly observed: Pick<StatusInput['observed'], 'now' | 'swarm'>;
};
type Workload = Pick<SwarmView, 'services' | 'tasks'>;

/** Adds a sample only if something changed, so that the status of an idle cluster is not rewritten. */
export function taskHistoryOf(counts: Counts, input: Input): Pick<ClusterStatus, 'taskHistory'> {
  const { before, observed, lastOutageAt = null } = input;
  const { now } = observed;
  const previous = before?.status.taskHistory;
  if (!previous && !counts.services?.length) return {};
  const restarted = restartsBetween(workloadIn(before), observed.swarm.ok ? observed.swarm.value : null);
  const restarts = [...restarted.values()].reduce((sum, count) => sum + count, 0);
  const current = { ...sampleOf(counts, now), ...(restarts > 0 && { restarts }) };
  const samples = [...(previous?.samples ?? [])];
  const lastAt = fromIsoTime(samples.at(-1)?.at ?? '');
  if (lastOutageAt !== null && lastOutageAt >= lastAt)
    samples.push({ at: isoTime(lastOutageAt), running: null, desired: samples.at(-1)?.desired ?? 0 });
  const last = samples.at(-1);
  const hasChanged = restarts > 0 || last?.running !== current.running || last.desired !== current.desired;
  return {
    taskHistory: {
      samples: hasChanged ? compact([...samples, current], now) : (previous?.samples ?? []),
      restarts: tally(previous?.restarts ?? [], restarted, now),
    },
  };
}

function sampleOf({ services = [], stacks = [], staleSince }: Counts, now: number): TaskSample {
  let running = 0;
  let desired = 0;
  for (const service of services.filter(({ job }) => !job)) {
    const isDeploying = stacks.some(({ name, state }) => name === service.stack && state === 'Deploying');
    const isStarting = (isDeploying || service.update === 'updating') && !service.cause;
    const own = Math.min(service.running, service.declared ?? service.running);
    running += own;
    desired += isStarting ? own : (service.declared ?? own);
  }
  const at = isoTime(now);
  if (staleSince !== undefined) return { at, running: null, desired };
  return { at, running, desired, ...(running < desired && { missing: desired - running, lowest: running }) };
}

/** Null if the observation failed, or has a format that this version does not know. */
function workloadIn(file: StatusFile | null): Workload | null {
  const { value } = (file?.status.observation as { swarm?: { value?: Partial<Workload> } } | null)?.swarm ?? {};
  return Array.isArray(value?.services) && Array.isArray(value.tasks) ? (value as Workload) : null;
}

/**
 * By service name: the tasks that were replaced although the service did not change. A replica that restarts twice
 * between two observations counts once.
 */
function restartsBetween(earlier: Workload | null, later: Workload | null): ReadonlyMap<string, number> {
  const restarts = new Map<string, number>();
  if (!earlier || !later) return restarts;
  const gone = tasksOnlyIn(earlier, later);
  const added = tasksOnlyIn(later, earlier);
  for (const { id, name, mode, version, updating, deployment } of later.services) {
    const count = Math.min(gone.get(id) ?? 0, added.get(id) ?? 0);
    if (count === 0 || updating || mode.endsWith('-job') || deployment?.recycling?.isExpected) continue;
    const previous = earlier.services.find((service) => service.id === id);
    if (previous?.version === version && !previous.updating) restarts.set(name, count);
  }
  return restarts;
}

/** By service ID: the number of desired tasks that the other observation does not have as desired. */
function tasksOnlyIn(workload: Workload, other: Workload): ReadonlyMap<string, number> {
  const desiredIn = ({ tasks }: Workload) =>
    tasks.filter(({ desired }) => desired === 'running' || desired === 'ready');
  const known = new Set(desiredIn(other).map(({ id }) => id));
  const counts = new Map<string, number>();
  for (const { id, serviceId } of desiredIn(workload))
    if (!known.has(id)) counts.set(serviceId, (counts.get(serviceId) ?? 0) + 1);
  return counts;
}

function tally(
  previous: TaskHistory['restarts'],
  restarted: ReadonlyMap<string, number>,
  now: number,
): TaskHistory['restarts'] {
  const recent = previous.filter(({ lastAt }) => now - fromIsoTime(lastAt) < TASK_HISTORY_MS);
  const byService = new Map(recent.map((entry) => [entry.service, entry]));
  for (const [service, count] of restarted)
    byService.set(service, { service, count: count + (byService.get(service)?.count ?? 0), lastAt: isoTime(now) });
  return [...byService.values()];
}

/** Merges the samples of each interval. Retains the last sample before the day, because its counts still applied. */
function compact(samples: readonly TaskSample[], now: number): TaskSample[] {
  const merged: TaskSample[] = [];
  for (const sample of samples) {
    const { at: exact, running, desired } = sample;
    // If the clock was set back, later samples move to the present.
    const ms = Math.min(fromIsoTime(exact), now);
    const intervalMs = now - ms > FINE_HISTORY_MS ? COARSE_INTERVAL_MS : MINUTE_MS;
    const at = isoTime(ms - (ms % intervalMs));
    const same = merged.at(-1)?.at === at ? merged.pop() : undefined;
    const { missing = 0, lowest = 0 } = same && (same.missing ?? 0) > (sample.missing ?? 0) ? same : sample;
    const restarts = (sample.restarts ?? 0) + (same?.restarts ?? 0);
    merged.push({ at, running, desired, ...(missing > 0 && { missing, lowest }), ...(restarts > 0 && { restarts }) });
  }
  return merged.slice(
    Math.max(
      0,
      merged.findLastIndex(({ at }) => fromIsoTime(at) < now - TASK_HISTORY_MS),
    ),
  );
}
