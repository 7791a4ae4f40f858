import { isExpired } from '../../controller/plan/nodes.ts';
import { ON_SERVER, REMEDIATION_COMMANDS, SKEP } from '../../model/commands.ts';
import { lostManagersIn } from '../../model/hosts/lost.ts';
import { describeUnreachableServers } from '../../model/hosts/unreachable-cause.ts';
import { MANAGERS, type MachineId, type SwarmId } from '../../model/ids.ts';
import type { EngineView } from '../../model/observed.ts';
import { traitsOf, usesExistingMachines } from '../../model/provider-traits.ts';
import type { Recovery } from '../../model/recovery.ts';
import type { ClusterView } from '../intents/with-cluster.ts';
import { type DoubtfulLoss, planOtherManagers, type RecoveryRefusal, returnedServers } from './other-managers.ts';

/** The steps for the operator to confirm, or the reason why recovery is refused. */
export type Proposal<How extends Recovery['how'] = Recovery['how']> =
  | {
      readonly recovery: Extract<Recovery, { how: How }>;
      readonly steps: readonly string[];
      /** The operator has to confirm each of these by name. */
      readonly doubts: readonly DoubtfulLoss[];
    }
  | RecoveryRefusal;

/** The facts about a backup that a proposal needs. */
export interface Restored {
  readonly swarmId: SwarmId;
  readonly address: string;
  /** The machine to restore onto. */
  readonly machine: MachineId;
  /** The backup's source machine and creation time, for display. */
  readonly what: string;
}

/**
 * Proposes recovering from a reachable manager: `named`, or else the first one.
 * @param canUnlock the operator provided the unlock key
 * @param gone servers that the operator declared permanently lost
 */
export function proposeSurvivor(
  seen: ClusterView,
  named: string | undefined,
  canUnlock: boolean,
  gone: readonly string[] = [],
): Proposal<'survivor'> {
  const lost = inspectLostSwarm(seen);
  if (typeof lost !== 'object') return { refusal: lost };
  const back = returnedServers(seen, gone);
  const answering = [...lost.answering, ...(canUnlock ? lost.locked : []), ...lost.asleep, ...back];
  const [first] = answering;
  if (first === undefined) return noSurvivorRefusal(seen, lost, gone);
  if (seen.record.security?.autolock && !canUnlock)
    return {
      refusal: traitsOf(seen.record.spec).reachesDisks ? UNLOCK_KEY_REQUIRED : cannotUnlockMessage(seen, first),
    };
  const survivor = named === undefined ? first : answering.find((id) => id === named);
  if (survivor === undefined)
    return { refusal: `${named} is not a manager that responds (available: ${answering.join(', ')}).` };
  const others = answering.filter((id) => id !== survivor);
  const choice =
    named === undefined && others.length > 0
      ? `. skep cannot determine which manager has the latest state: to use ${others.join(' or ')} instead, specify --survivor`
      : '';
  const old = planOtherManagers(seen, { except: survivor, gone });
  if ('refusal' in old) return old;
  return {
    recovery: {
      how: 'survivor',
      survivor,
      ...(canUnlock && { isUnlocked: true }),
      swarmId: lost.swarmId,
      removes: old.removes,
    },
    steps: [
      ...(seen.infrastructure.machines.some((m) => m.id === survivor && isExpired(m))
        ? [`skep restarts ${survivor} to renew its certificate, which expired while the node was down`]
        : []),
      ...(back.includes(survivor)
        ? [`skep starts ${survivor}, which was declared lost: its state lacks all changes to the swarm since then`]
        : []),
      ...(canUnlock
        ? [`skep unlocks the keys on the disk of ${survivor}; autolock is re-enabled once the swarm is reachable`]
        : []),
      `${survivor} becomes the only manager of swarm ${lost.swarmId} (docker swarm init --force-new-cluster): services, secrets and nodes are retained as stored on that manager, and the tasks on it restart${choice}`,
      ...old.steps,
      replaceManagersStep(seen),
    ],
    doubts: old.doubts,
  };
}

/**
 * Explains why there is no survivor. A disk may still hold the swarm state, so options that use that disk come before
 * options that abandon the swarm.
 */
function noSurvivorRefusal(
  seen: ClusterView,
  { name, locked: [locked] }: LostSwarm,
  gone: readonly string[],
): RecoveryRefusal {
  if (locked !== undefined) {
    const cure = REMEDIATION_COMMANDS.unlock(locked, seen.record.spec.spec.provider);
    return {
      refusal: `${locked} has the swarm state and is locked (autolock): ${cure}. Only if the other managers are permanently lost: ${SKEP.recover(name, { unlockKeyFile: 'FILE' })}.`,
    };
  }
  const others = planOtherManagers(seen, { gone });
  if ('refusal' in others) return others;
  const ways = '--from FILE restores a backup, and --start-over creates a new swarm with none of the current state';
  const stopped = others.removes.filter((id) => !gone.includes(id));
  const away = lostManagersIn(seen.record).flatMap(({ machine }) => (gone.includes(machine) ? [] : [machine]));
  const last =
    away.length > 0
      ? ` ${away.join(' and ')} may still have an earlier swarm state: start one of them if you can, and run this again.`
      : '';
  const doubted = others.doubts.map(({ machine }) => machine);
  if (doubted.length > 0) {
    const living = seen.infrastructure.machines.filter(({ id }) => doubted.includes(id));
    const { why, cure } = describeUnreachableServers(living, name);
    return {
      refusal: `no manager is reachable: ${why}. First ${cure}, and run this again.${last} Only if all managers are permanently lost: ${ways}.`,
    };
  }
  return {
    refusal:
      stopped.length === 0
        ? `no manager is reachable.${last} If all managers are permanently lost: ${ways}.`
        : `no manager is reachable, but the disk of ${stopped.join(' and ')} has the swarm state. Start that machine; ${SKEP.explain(name)} shows why it is stopped. Only if it can never start again: ${ways}.`,
  };
}

/** Docker does not reuse its unlock key: moby/daemon/cluster/swarm.go starts the node without it. */
export const UNLOCK_KEY_REQUIRED =
  'autolock is on, and Docker cannot recover a swarm while its keys are locked. Nothing was changed. Provide the unlock key: --unlock-key-file FILE';

/** For a provider that gives skep no access to the disks. */
const cannotUnlockMessage = ({ record }: ClusterView, survivor: MachineId): string =>
  `autolock is on, and skep cannot access the locked keys, so the swarm recovers only when a quorum of managers returns. Only if they never return: ${REMEDIATION_COMMANDS.leave(survivor, record.spec.spec.provider)} abandons the swarm; then ${SKEP.recover(record.cluster, { startOver: true })}.`;

/** Proposes a new swarm after all managers were lost. */
export function proposeNewSwarm(seen: ClusterView, gone: readonly string[] = []): Proposal {
  const lost = requireAllManagersLost(seen);
  if (typeof lost !== 'object') return { refusal: lost };
  const old = planOtherManagers(seen, { gone });
  if ('refusal' in old) return old;
  const { swarmId } = lost;
  return {
    recovery: { how: 'start-over', swarmId, removes: old.removes },
    steps: [
      `every node leaves swarm ${swarmId}: all tasks stop, and local volumes stay on the disks`,
      `skep abandons swarm ${swarmId}: its services, secrets, configs and networks are lost, and you must redeploy them`,
      'skep creates a new swarm, and every node joins it',
      ...old.steps,
    ],
    doubts: old.doubts,
  };
}

/** Proposes restoring a manager's backup after all managers were lost. */
export function proposeRestore(seen: ClusterView, backup: Restored, gone: readonly string[] = []): Proposal<'restore'> {
  const lost = requireAllManagersLost(seen);
  if (typeof lost !== 'object') return { refusal: lost };
  const isTheirs = usesExistingMachines(seen.record.spec.spec.provider);
  const inPlace = isTheirs ? undefined : seen.infrastructure.machines.find((m) => m.address === backup.address);
  if (inPlace && inPlace.pool !== MANAGERS) {
    return {
      refusal: `${inPlace.id}, which is not a manager, has the address ${backup.address}. The restored manager needs that address.`,
    };
  }
  const old = planOtherManagers(seen, {
    gone,
    ...(isTheirs && { except: backup.machine }),
    ...(inPlace && { inTheWay: inPlace.id }),
  });
  if ('refusal' in old) return old;
  const { machine, address, swarmId, what } = backup;
  const other =
    swarmId === lost.swarmId ? '' : `. This differs from the current swarm, ${lost.swarmId}, which skep abandons`;
  return {
    recovery: { how: 'restore', machine, address, restored: swarmId, swarmId: lost.swarmId, removes: old.removes },
    steps: [
      ...(inPlace && inPlace.state !== 'stopped' ? [`skep stops ${inPlace.id}, which has the address ${address}`] : []),
      isTheirs
        ? `skep stops the engine of ${machine}; nodes that knew of no manager at its address must rejoin as new nodes`
        : `skep creates a new manager, ${machine}, at ${address}, where the other nodes expect a manager, and stops its engine`,
      `skep restores ${what} onto that machine: swarm ${swarmId}${other}`,
      `skep starts ${machine} as the only manager (docker swarm init --force-new-cluster): the swarm returns to its state at the time of the backup`,
      ...old.steps,
      replaceManagersStep(seen),
    ],
    doubts: old.doubts,
  };
}

interface LostSwarm {
  readonly name: string;
  readonly swarmId: SwarmId;
  readonly answering: readonly MachineId[];
  /** Managers that are waiting for the unlock key. */
  readonly locked: readonly MachineId[];
  /**
   * Managers that have the swarm state on disk but are not participating, because their certificates expired or the
   * state was moved aside.
   */
  readonly asleep: readonly MachineId[];
}

/** Returns a string with the reason if there is nothing to recover. */
function inspectLostSwarm({ record, infrastructure, swarm }: ClusterView): LostSwarm | string {
  const name = record.cluster;
  if (swarm.ok && swarm.value !== null)
    return 'the swarm is responding, so there is nothing to recover. A status that shows otherwise is stale: skep checks again within a minute.';
  const { machines, refused = [] } = infrastructure;
  if (record.swarmId === null) {
    const lost = lostManagersIn(record).map(({ machine }) => machine);
    if (lost.length === 0) return 'the cluster never had a swarm, so there is nothing to recover.';
    const why = refused.filter(({ id }) => lost.includes(id)).map((one) => `${one.id}: ${one.why}`);
    return `the swarm was abandoned, and no new one has been created. skep resumes managing the old swarm if one of ${lost.join(', ')} returns with it. ${why.join('. ')}.`;
  }
  const managers = machines.filter((m) => m.pool === MANAGERS);
  // A manually promoted worker also counts, after the managers of the pool.
  const those = (is: (engine: EngineView) => boolean): readonly MachineId[] =>
    [...managers, ...machines.filter((m) => m.pool !== MANAGERS)].flatMap(({ id, engine }) =>
      engine && is(engine) ? [id] : [],
    );
  const locked = those((engine) => engine.swarm === 'locked');
  const asleep = managers.filter((m) => isExpired(m) || m.engine?.holdsSwarm).map((m) => m.id);
  return { name, swarmId: record.swarmId, answering: those((engine) => engine.isManager), locked, asleep };
}

function requireAllManagersLost(seen: ClusterView): LostSwarm | string {
  const lost = inspectLostSwarm(seen);
  if (typeof lost !== 'object') return lost;
  const { name, answering } = lost;
  if (answering.length > 0)
    return `${answering.join(', ')} still responds as a manager, so the swarm is not lost: ${SKEP.recover(name)} recovers it.`;
  const [locked] = lost.locked;
  if (locked !== undefined)
    return `${locked} is locked and has the swarm state: ${SKEP.recover(name, { unlockKeyFile: 'FILE' })} recovers the swarm. Only if that key, and therefore the swarm, is permanently lost: ${REMEDIATION_COMMANDS.leave(locked, seen.record.spec.spec.provider)} abandons the swarm; then run this again.`;
  const [asleep] = lost.asleep;
  if (asleep === undefined) return lost;
  const away = usesExistingMachines(seen.record.spec.spec.provider)
    ? `run on ${asleep}: ${ON_SERVER.setSwarmAside()}`
    : 'remove its machine';
  return `the disk of ${asleep} has the swarm state: ${SKEP.recover(name)} recovers the swarm. Only if that fails repeatedly: ${away}, then run this again.`;
}

const replaceManagersStep = ({ record }: ClusterView): string =>
  `skep creates new managers until there are ${record.spec.spec.managers.count}, as declared`;
