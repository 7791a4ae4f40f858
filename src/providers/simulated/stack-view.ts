import { canonicalJson, sha256 } from '../../model/hash.ts';
import { isOneShot } from '../../model/jobs/one-shot.ts';
import { isScheduled } from '../../model/jobs/schedule.ts';
import { withoutPinnedNode } from '../../model/policy/pinned-node.ts';
import { excludedNodesOf, withSurge } from '../../model/policy/surge.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { JobFacts, RunFacts, StackFacts } from '../../model/swarm/swarm-view.ts';
import { readExits } from './docker-tasks.ts';
import { MONITOR_MS } from './times.ts';
import { matchesServiceSpec, NON_ZERO_EXIT, neverReadyPortsOf, type WorldService, type WorldTask } from './workload.ts';
import type { World, WorldSwarm } from './world.ts';

/** The deployment state of a stack's service, as a real swarm reports it. */
export function viewStackFacts(world: World, swarm: WorldSwarm, service: WorldService, program: string): StackFacts {
  const tasks = swarm.tasks.filter((task) => task.service === service.id);
  const started = tasks.flatMap(({ state, startedAt }) => (state === 'running' && startedAt !== null ? startedAt : []));
  const run = isScheduled(service.labels) ? runFactsOf(service, tasks) : null;
  const job = isOneShot(service) ? jobFactsOf(service, tasks) : null;
  const isUpdating = service.update !== null || service.paused === true;
  const serving = tasks.filter(({ state, desired }) => state === 'running' && desired === 'running');
  const runsOnlyOldTasks = serving.length > 0 && !serving.some((task) => matchesServiceSpec(task, service));
  const starting = tasks.find((task) => task.state === 'starting' && matchesServiceSpec(task, service));
  return {
    specHash: specHashOf(service, program),
    monitorMs: MONITOR_MS,
    startedAt: started.length > 0 ? Math.max(...started) : null,
    ...(isUpdating && runsOnlyOldTasks && { runsOnlyOldTasks }),
    ...(isUpdating &&
      starting && { starting: { since: starting.notBefore, ports: neverReadyPortsOf(starting) ?? [] } }),
    ...(service.paused && !job && { stopped: 'paused' }),
    ...(service.stack?.rolledBack && { stopped: 'rolled back' }),
    ...(service.stack?.isManualRollback && { stopped: 'rolled back', isManualRollback: true }),
    ...readExits(world, swarm, service, tasks),
    ...(run && { run }),
    ...(job && { job }),
    ...(job?.isService && { forcedUpdates: service.forceUpdate }),
    ...(job && !job.isService && { jobIteration: service.jobIteration ?? 0 }),
  };
}

function jobFactsOf(service: WorldService, tasks: readonly WorldTask[]): JobFacts {
  const kind = service.mode.endsWith('job') ? {} : ({ isService: true } as const);
  const current = tasks.filter((task) => matchesServiceSpec(task, service));
  const newest = [...new Map(current.map((task) => [task.slot, task])).values()];
  const unfinished = newest.filter(({ state }) => state !== 'complete');
  const required = service.mode.startsWith('global') ? Math.max(1, newest.length) : (service.replicas ?? 1);
  if (newest.length - unfinished.length >= required) return { state: 'complete', ...kind };
  // A task with a broken spec stays `starting`, and stands for all of Docker's attempts.
  const hasCrashed = ({ broken, state, changesAt }: WorldTask): boolean =>
    broken === true && state === 'starting' && changesAt === null;
  const isLimited = service.restart === 'none' || service.restartMaxAttempts > 0;
  const isAbandoned = (task: WorldTask): boolean => task.desired === 'shutdown' || (isLimited && hasCrashed(task));
  const why = unfinished.some(hasCrashed) ? (service.stack?.failure ?? NON_ZERO_EXIT) : undefined;
  if (unfinished.length > 0 && unfinished.every(isAbandoned))
    return { state: 'failed', why: why ?? 'its task was stopped', ...kind };
  return { state: 'running', ...(why && { why }), ...kind };
}

function runFactsOf({ forceUpdate, jobMs, stack }: WorldService, tasks: readonly WorldTask[]): RunFacts | null {
  const runTasks = tasks.filter((task) => task.forceUpdate === forceUpdate);
  const [first] = runTasks;
  if (!first) return null;
  const endTimes = runTasks.flatMap(({ state, startedAt, broken, changesAt, notBefore, desired }) => {
    if (state === 'complete') return (startedAt ?? 0) + (stack?.endsAfterMs ?? jobMs);
    return desired === 'shutdown' || (broken && state === 'starting' && changesAt === null) ? notBefore : [];
  });
  const reason = runTasks.some(({ state }) => state === 'complete') ? undefined : (stack?.failure ?? 'it was stopped');
  return {
    madeAt: first.notBefore,
    open: runTasks.length - endTimes.length,
    ended: endTimes.length,
    endedAt: endTimes.length > 0 ? Math.max(...endTimes) : null,
    ...(endTimes.length > 0 && reason && { why: reason }),
  };
}

/** Excludes skep's own changes to a running service, and replica counts that others may change. */
function specHashOf({ constraints, labels, replicas, mode, reservations }: WorldService, program: string): string {
  const placement: Parameters<typeof withSurge>[0] = { constraints, labels };
  const userPlacement = excludedNodesOf(labels).reduce(
    (current, node) => withSurge(current, node, false),
    withoutPinnedNode(placement),
  );
  const count = labels[LABEL.replicas] === 'live' || isScheduled(labels) ? null : replicas;
  const { [LABEL.deployed]: _, [LABEL.run]: _run, [LABEL.stopFirst]: _order, ...others } = userPlacement.labels;
  return sha256(canonicalJson([program, userPlacement.constraints, others, count, mode, reservations])).slice(0, 16);
}
