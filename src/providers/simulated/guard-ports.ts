import type { Infrastructure } from '../infrastructure.ts';
import type { Records } from '../records.ts';
import type { ServiceData } from '../service-data.ts';
import type { ShippedImages, Stacks } from '../stacks.ts';
import type { Swarm } from '../swarm-control.ts';
import type { createFaultInjector } from './faults.ts';

/** Wraps every method of the provider interfaces with fault injection. */

type Guard = ReturnType<typeof createFaultInjector>;

export function guardInfrastructure(guard: Guard, raw: Omit<Infrastructure, 'hints'>): Omit<Infrastructure, 'hints'> {
  return {
    observe: guard('infrastructure', 'observe', raw.observe),
    ensure: guard('infrastructure', 'ensure', raw.ensure),
    resize: guard('infrastructure', 'resize', raw.resize),
    startMachine: guard('infrastructure', 'startMachine', raw.startMachine),
    stopMachine: guard('infrastructure', 'stopMachine', raw.stopMachine),
    readSwarmState: guard('infrastructure', 'readSwarmState', raw.readSwarmState),
    writeSwarmState: guard('infrastructure', 'writeSwarmState', raw.writeSwarmState),
    unlockManager: guard('infrastructure', 'unlockManager', raw.unlockManager),
    removeMachine: guard('infrastructure', 'removeMachine', raw.removeMachine),
    loadImage: guard('infrastructure', 'loadImage', raw.loadImage),
    destroy: guard('infrastructure', 'destroy', raw.destroy),
    ...(raw.repairNetwork && { repairNetwork: guard('infrastructure', 'repairNetwork', raw.repairNetwork) }),
    ...(raw.repairForwardingEntries && {
      repairForwardingEntries: guard('infrastructure', 'repairForwardingEntries', raw.repairForwardingEntries),
    }),
    ...(raw.removeImages && { removeImages: guard('infrastructure', 'removeImages', raw.removeImages) }),
    ...(raw.restartMachine && { restartMachine: guard('infrastructure', 'restartMachine', raw.restartMachine) }),
    ...(raw.upgradeInPlace && { upgradeInPlace: guard('infrastructure', 'upgradeInPlace', raw.upgradeInPlace) }),
  };
}

export function guardSwarm(guard: Guard, raw: Swarm): Swarm {
  return {
    observe: guard('swarm', 'observe', raw.observe),
    init: guard('swarm', 'init', raw.init),
    forceNew: guard('swarm', 'forceNew', raw.forceNew),
    setSwarm: guard('swarm', 'setSwarm', raw.setSwarm),
    join: guard('swarm', 'join', raw.join),
    leave: guard('swarm', 'leave', raw.leave),
    setNode: guard('swarm', 'setNode', raw.setNode),
    promote: guard('swarm', 'promote', raw.promote),
    demote: guard('swarm', 'demote', raw.demote),
    constrain: guard('swarm', 'constrain', raw.constrain),
    ...(raw.place && { place: guard('swarm', 'place', raw.place) }),
    rebalance: guard('swarm', 'rebalance', raw.rebalance),
    runJob: guard('swarm', 'runJob', raw.runJob),
    remove: guard('swarm', 'remove', raw.remove),
  };
}

export function guardRecords(guard: Guard, raw: Records): Records {
  return {
    list: guard('records', 'list', raw.list),
    read: guard('records', 'read', raw.read),
    swap: guard('records', 'swap', raw.swap),
  };
}

export function guardData(guard: Guard, raw: ServiceData): ServiceData {
  return {
    observe: guard('data', 'observe', raw.observe),
    start: guard('data', 'start', raw.start),
    stop: guard('data', 'stop', raw.stop),
    ...(raw.runsService && { runsService: guard('data', 'runsService', raw.runsService) }),
    ...(raw.stopTimesOf && { stopTimesOf: raw.stopTimesOf }),
    list: guard('data', 'list', raw.list),
    listReplaced: guard('data', 'listReplaced', raw.listReplaced),
    removeReplaced: guard('data', 'removeReplaced', raw.removeReplaced),
  };
}

export function guardStacks(guard: Guard, raw: Stacks): Stacks {
  return {
    deploy: guard('stacks', 'deploy', raw.deploy),
    imageVariables: raw.imageVariables,
    saveRelease: guard('stacks', 'saveRelease', raw.saveRelease),
    readReleases: guard('stacks', 'readRelease', raw.readReleases),
    unpin: guard('stacks', 'unpin', raw.unpin),
    remove: guard('stacks', 'remove', raw.remove),
  };
}

export const guardImages = (guard: Guard, raw: ShippedImages): ShippedImages => ({
  list: guard('stacks', 'listImages', raw.list),
  set: guard('stacks', 'setImage', raw.set),
});
