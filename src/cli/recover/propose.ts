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
    return { refusal: `${named} is not a manager that answers (these are: ${answering.join(', ')}).` };
  const others = answering.filter((id) => id !== survivor);
  const choice =
    named === undefined && others.length > 0
      ? `. skep cannot tell which manager knows most: to take ${others.join(' or ')} instead, give --survivor`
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
        ? [`skep restarts ${survivor}, so that it gets a new certificate: its old one expired while it was off`]
        : []),
      ...(back.includes(survivor)
        ? [`skep starts ${survivor}, which was given up as lost: it does not know what changed in the swarm since then`]
        : []),
      ...(canUnlock
        ? [`skep unlocks the keys on the disk of ${survivor}; autolock is on again when the swarm answers`]
        : []),
      `${survivor} becomes the only manager of swarm ${lost.swarmId} (docker swarm init --force-new-cluster): services, secrets and nodes stay as it knows them, and the tasks on it start again${choice}`,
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
      refusal: `${locked} holds the swarm and is locked (autolock): ${cure}. Only if the other managers are lost for good: ${SKEP.recover(name, { unlockKeyFile: 'FILE' })}.`,
    };
  }
  const others = planOtherManagers(seen, { gone });
  if ('refusal' in others) return others;
  const ways =
    '--from FILE restores a backup, and --start-over begins a new swarm without anything that was in this one';
  const stopped = others.removes.filter((id) => !gone.includes(id));
  const away = lostManagersIn(seen.record).flatMap(({ machine }) => (gone.includes(machine) ? [] : [machine]));
  const last =
    away.length > 0
      ? ` ${away.join(' and ')} may still have the swarm as it was before: start one of them if you can, and run this again.`
      : '';
  const doubted = others.doubts.map(({ machine }) => machine);
  if (doubted.length > 0) {
    const living = seen.infrastructure.machines.filter(({ id }) => doubted.includes(id));
    const { why, cure } = describeUnreachableServers(living, name);
    return {
      refusal: `no manager answers: ${why}. First ${cure}, and run this again.${last} Only if all managers are lost for good: ${ways}.`,
    };
  }
  return {
    refusal:
      stopped.length === 0
        ? `no manager answers.${last} If all managers are lost for good: ${ways}.`
        : `no manager answers, and the disk of ${stopped.join(' and ')} holds the swarm. Start it again; ${SKEP.explain(name)} says why it is off. Only if it never starts again: ${ways}.`,
  };
}

/** Docker does not reuse its unlock key: moby/daemon/cluster/swarm.go starts the node without it. */
export const UNLOCK_KEY_REQUIRED =
  'autolock is on, and Docker cannot recover a swarm from locked keys. Nothing was changed. Give the unlock key: --unlock-key-file FILE';

/** For a provider that gives skep no access to the disks. */
const cannotUnlockMessage = ({ record }: ClusterView, survivor: MachineId): string =>
  `autolock is on, and skep cannot reach the locked keys, so the swarm is back only when enough managers are. Only if they never come back: ${REMEDIATION_COMMANDS.leave(survivor, record.spec.spec.provider)} gives the swarm up; then ${SKEP.recover(record.cluster, { startOver: true })}.`;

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
      `skep gives up swarm ${swarmId}: its services, secrets, configs and networks are lost, and you have to deploy them again`,
      'skep starts a new swarm, and every node joins it',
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
  const other = swarmId === lost.swarmId ? '' : `. That is not the present swarm, ${lost.swarmId}, which skep gives up`;
  return {
    recovery: { how: 'restore', machine, address, restored: swarmId, swarmId: lost.swarmId, removes: old.removes },
    steps: [
      ...(inPlace && inPlace.state !== 'stopped' ? [`skep stops ${inPlace.id}, which has the address ${address}`] : []),
      isTheirs
        ? `skep stops the engine of ${machine}; nodes that knew no manager at its address have to join again as new nodes`
        : `skep makes a new manager, ${machine}, at ${address}, where the other nodes look for a manager, and stops its engine`,
      `skep restores ${what} into it: swarm ${swarmId}${other}`,
      `skep starts ${machine} as the only manager (docker swarm init --force-new-cluster): the swarm is as it was when the backup was made`,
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
    return 'its swarm answers, so there is nothing to recover. A status that says otherwise is from before: skep looks again within a minute.';
  const { machines, refused = [] } = infrastructure;
  if (record.swarmId === null) {
    const lost = lostManagersIn(record).map(({ machine }) => machine);
    if (lost.length === 0) return 'it never had a swarm, so there is nothing to recover.';
    const why = refused.filter(({ id }) => lost.includes(id)).map((one) => `${one.id}: ${one.why}`);
    return `its swarm was given up, and no new one has begun. skep takes the old one back when one of ${lost.join(', ')} answers with it. ${why.join('. ')}.`;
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
    return `${answering.join(', ')} still answers as a manager, so the swarm is not lost: ${SKEP.recover(name)} goes on with it.`;
  const [locked] = lost.locked;
  if (locked !== undefined)
    return `${locked} is locked and holds the swarm: ${SKEP.recover(name, { unlockKeyFile: 'FILE' })} goes on with it. Only if that key is lost for good, and the swarm with it: ${REMEDIATION_COMMANDS.leave(locked, seen.record.spec.spec.provider)} gives the swarm up; then run this again.`;
  const [asleep] = lost.asleep;
  if (asleep === undefined) return lost;
  const away = usesExistingMachines(seen.record.spec.spec.provider)
    ? `run on ${asleep}: ${ON_SERVER.setSwarmAside()}`
    : 'remove its machine';
  return `the disk of ${asleep} holds the swarm: ${SKEP.recover(name)} goes on with it. Only if that fails again and again: ${away}, then run this again.`;
}

const replaceManagersStep = ({ record }: ClusterView): string =>
  `skep makes new managers until there are ${record.spec.spec.managers.count}, as declared`;
