import { settleJournal, settleStoppingContainers } from './containers.ts';
import { nextRestartTime, settleCrashLoops } from './crash-loops.ts';
import { settleDataJobs } from './data-work.ts';
import {
  reclaimSpotMachines,
  removeEmptySwarms,
  settleBoots,
  settleJoins,
  settleMembers,
  settleRotation,
} from './members.ts';
import { settleNetworkFaults } from './network/faults.ts';
import { evictGhost, settleLeader, settlePeers, settleRoles } from './raft.ts';
import { settleTasks } from './tasks.ts';
import type { World } from './world.ts';

/**
 * Processes all events that are due by `now`, each at its own time, so that the result is deterministic and independent
 * of how often the world is read. Mutates the world. If `now` is before `world.at` (the wall clock was set back),
 * nothing happens until the clock catches up.
 */
export function advance(world: World, now: number): void {
  for (let due = nextEventTime(world); due !== null && due <= now; due = nextEventTime(world)) {
    world.at = due;
    settle(world);
  }
  world.at = Math.max(world.at, now);
  settleCrashLoops(world);
}

/** Applies all consequences of a change made at `world.at`. Call after every change. */
export function settle(world: World): void {
  for (let changed = true; changed;) {
    reclaimSpotMachines(world);
    changed = settleBoots(world);
    changed = settleJoins(world) || changed;
    for (const swarm of world.swarms) {
      changed = settleLeader(world, swarm) || changed;
      changed = settleRoles(world, swarm) || changed;
      changed = evictGhost(world, swarm) || changed;
      changed = settlePeers(world, swarm) || changed;
      changed = settleMembers(world, swarm) || changed;
      changed = settleRotation(world, swarm) || changed;
    }
  }
  removeEmptySwarms(world);
  settleCrashLoops(world);
  for (const swarm of world.swarms) settleTasks(world, swarm);
  settleStoppingContainers(world);
  settleJournal(world);
  settleNetworkFaults(world);
  settleDataJobs(world);
}

/** Wall time in ms up to which observers see no change. Infinity if the world is at rest. */
export const nextChangeTime = (world: World): number =>
  Math.min(nextEventTime(world) ?? Infinity, nextRestartTime(world));

/** Wall time of the next scheduled event in ms, or null if there is none. */
export function nextEventTime(world: World): number | null {
  let earliest: number | null = null;
  const consider = (time: number | null | undefined): void => {
    if (typeof time === 'number' && time > world.at && (earliest === null || time < earliest)) earliest = time;
  };
  for (const { bootsAt, joining, leaving, helper, stopping = [] } of world.machines) {
    consider(bootsAt);
    consider(joining?.joinsAt);
    consider(leaving?.at);
    for (const { exitsAt } of stopping) consider(exitsAt);
    if (helper?.result === null) consider(helper.endsAt);
  }
  for (const { electsAt, rotatesUntil, members, peers, tasks, services } of world.swarms) {
    consider(electsAt);
    consider(rotatesUntil);
    for (const { changesAt, roleAt } of members) {
      consider(changesAt);
      consider(roleAt);
    }
    for (const { changesAt, evictedAt } of peers) {
      consider(changesAt);
      consider(evictedAt);
    }
    for (const { changesAt } of tasks) consider(changesAt);
    for (const { update } of services) consider(update?.until);
  }
  return earliest;
}
