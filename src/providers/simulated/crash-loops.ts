import { isDesired, isJob } from './scheduler.ts';
import { CRASH_LOOP_PERIOD_MS } from './times.ts';
import type { WorldService, WorldTask } from './workload.ts';
import type { World, WorldSwarm } from './world.ts';

/**
 * A crash loop is stored as one task and a count of its restarts. The count is computed from the time instead of being
 * scheduled as events, so that reading a world does not get slower with the age of the loop.
 */

/** Call when a task fails to start. Starts a loop if the service's restart policy asks for one. */
export function startCrashLoop(service: WorldService, task: WorldTask, at: number): void {
  if (service.stack?.activeSince === undefined || service.restart === 'none' || isJob(service)) return;
  const limit = service.restartMaxAttempts;
  task.crashLoop = { since: at, restarts: 0, ...(limit > 0 && { limit }) };
}

/** Brings the restart counts up to `world.at`. */
export function settleCrashLoops(world: World): void {
  for (const loop of world.swarms.flatMap(runningLoopsIn)) {
    const restarts = Math.floor((world.at - loop.since) / CRASH_LOOP_PERIOD_MS);
    loop.restarts = Math.min(restarts, loop.limit ?? restarts);
  }
}

/** Wall time of the next restart in ms, or infinity if there is none. */
export const nextRestartTime = (world: World): number =>
  world.swarms
    .flatMap(runningLoopsIn)
    .reduce((next, { since, restarts }) => Math.min(next, since + (restarts + 1) * CRASH_LOOP_PERIOD_MS), Infinity);

const runningLoopsIn = ({ leader, tasks }: WorldSwarm) =>
  leader === null
    ? []
    : tasks.flatMap((task) =>
        task.crashLoop && isDesired(task) && task.crashLoop.restarts !== task.crashLoop.limit ? [task.crashLoop] : [],
      );
