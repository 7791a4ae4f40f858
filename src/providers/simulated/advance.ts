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
  for (let due = nextDue(world); due !== null && due <= now; due = nextDue(world)) {
    world.at = due;
    settle(world);
  }
  world.at = Math.max(world.at, now);
}

/** Applies all consequences of a change made at `world.at`. Call after every change. */
export function settle(world: World): void {
  for (let changed = true; changed; ) {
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
  for (const swarm of world.swarms) settleTasks(world, swarm);
  settleNetworkFaults(world);
  settleDataJobs(world);
}

/** Wall time of the next scheduled event in ms, or null if there is none. */
export function nextDue(world: World): number | null {
  let first: number | null = null;
  const due = (time: number | null | undefined): void => {
    if (typeof time === 'number' && time > world.at && (first === null || time < first)) first = time;
  };
  for (const { bootsAt, joining, leaving, helper } of world.machines) {
    due(bootsAt);
    due(joining?.joinsAt);
    due(leaving?.at);
    if (helper?.result === null) due(helper.endsAt);
  }
  for (const { electsAt, rotatesUntil, members, peers, tasks, services } of world.swarms) {
    due(electsAt);
    due(rotatesUntil);
    for (const { changesAt, roleAt } of members) {
      due(changesAt);
      due(roleAt);
    }
    for (const { changesAt, evictedAt } of peers) {
      due(changesAt);
      due(evictedAt);
    }
    for (const { changesAt } of tasks) due(changesAt);
    for (const { update } of services) due(update?.until);
  }
  return first;
}
