import { groupedBy } from '../../base/grouped-by.ts';
import { STACK_LABEL } from '../stack.ts';
import type { StackRecord } from '../stack-record.ts';
import type { ServiceView, StackFacts, SwarmView } from '../swarm/swarm-view.ts';
import { hasExited, isServing, newestFirst, type TaskDetail } from './inspection.ts';

/** A worker recycles itself if it exits with 0 on purpose, as after some number of jobs, and Docker starts it again. Pure. */

/** A task that Docker has been starting for longer is missing. */
const MAX_START_MS = 120_000;

/** A task that Docker stops for its health check may exit with 0 too. */
export const hasExitedCleanly = ({ state, unhealthy }: TaskDetail): boolean => state === 'complete' && !unhealthy;

/**
 * What the tasks of a service with the restart condition `any` show. Empty unless the last exit of each replica is clean.
 * @param mayBeUnhealthy whether Docker may have stopped the task for its health check, without skep knowing
 */
export function recyclingOf(
  tasks: readonly TaskDetail[],
  mayBeUnhealthy: (task: TaskDetail) => boolean,
  now: number,
): Pick<StackFacts, 'recycling'> {
  const current = newestFirst(tasks).filter(({ isCurrentSpec, state }) => isCurrentSpec && state !== 'shutdown');
  const replicas = [...groupedBy(current, ({ name }) => name).values()].filter((replica) => replica.some(hasExited));
  const isClean = (task: TaskDetail | undefined): boolean =>
    task !== undefined &&
    hasExitedCleanly(task) &&
    !mayBeUnhealthy(task) &&
    (task.engineRestart ?? 'before') === 'before';
  if (replicas.length === 0 || !replicas.every((replica) => isClean(replica.find(hasExited)))) return {};
  const isNext = ({ desired, state, error, changedAt }: TaskDetail): boolean =>
    !error && (desired === 'ready' || (desired === 'running' && state !== 'running' && now - changedAt < MAX_START_MS));
  const hasOldTasks = tasks.some((task) => isServing(task) && !task.isCurrentSpec);
  const waiting = replicas.filter((replica) => replica.some(isNext)).length;
  return { recycling: { waiting, ...(hasOldTasks && { hasOldTasks }) } };
}

/** The replicas that do not count as missing, because they are between two runs. */
export const restingReplicasOf = ({ deployment }: ServiceView): number =>
  deployment?.recycling?.isExpected ? deployment.recycling.waiting : 0;

/** Whether the exits for which Docker keeps restarting the service are those of a worker that recycles itself. */
export const hasOnlyExpectedExits = ({ deployment, recurringCrash }: ServiceView): boolean =>
  deployment?.recycling?.isExpected === true && recurringCrash?.exitCode === 0;

/**
 * Removes the signs of failure from the workers that the record expects to recycle themselves. Their latest start is
 * dropped too: it is no update or recovery, and whatever waits for their tasks to grow older would wait forever.
 */
export function withExpectedExits(swarm: SwarmView, records: Readonly<Record<string, StackRecord>> = {}): SwarmView {
  if (!swarm.services.some(({ deployment }) => deployment?.recycling)) return swarm;
  const services = swarm.services.map((service): ServiceView => {
    const { failure, deployment, ...view } = service;
    if (!deployment?.recycling || !records[view.labels[STACK_LABEL] ?? '']?.recycling?.[view.name]) return service;
    const { stopped, error: _, runsOnlyOldTasks: __, recycling, ...facts } = deployment;
    if (stopped === 'rolled back') return service;
    const isPaused = stopped === 'paused';
    return {
      ...view,
      ...(failure && failure.exitCode !== 0 && { failure }),
      ...(isPaused && recycling.hasOldTasks && { updating: true }),
      deployment: {
        ...facts,
        startedAt: null,
        recycling: { ...recycling, isExpected: true, ...(isPaused && { isPaused }) },
      },
    };
  });
  return { ...swarm, services };
}
