import { ON_SERVER, REMEDIATION_COMMANDS, SKEP } from '../../../model/commands.ts';
import { lostManagersIn } from '../../../model/hosts/lost.ts';
import { describeUnreachableServers } from '../../../model/hosts/unreachable-cause.ts';
import { MANAGERS, type MachineId, type SwarmId } from '../../../model/ids.ts';
import type { Blocker, ClusterView, EngineView } from '../../../model/observed.ts';
import { traitsOf, usesExistingMachines } from '../../../model/provider-traits.ts';
import type { Recovery } from '../../../model/recovery.ts';
import { isExpired } from '../nodes.ts';
import { replacementWarnings } from './moving-data.ts';
import { type DoubtfulLoss, planOtherManagers, type RecoveryRefusal, returnedServers } from './other-managers.ts';

/** The steps for the operator to confirm, or the reason why recovery is refused. */
export type Proposal<How extends Recovery['how'] = Recovery['how']> =
  | {
      readonly recovery: Extract<Recovery, { how: How }>;
      readonly steps: readonly string[];
      /** The operator has to confirm each of these by name. */
      readonly doubtfulLosses: readonly DoubtfulLoss[];
    }
  | RecoveryRefusal;

/** The facts about a backup that a proposal needs. */
export interface BackupSummary {
  readonly swarmId: SwarmId;
  readonly address: string;
  /** The machine to restore onto. */
  readonly machine: MachineId;
  /** The backup's source machine and creation time, for display. */
  readonly description: string;
}

/**
 * Proposes a recovery in which one manager that has the swarm state, the survivor, becomes the only manager:
 * `requested`, or else the first candidate. Refuses if there is nothing to recover, no such manager exists, the unlock
 * key is missing, the managers' pool cannot grow, or another manager could cause a split brain.
 * @param canUnlock the operator provided the unlock key
 * @param declaredLost servers that the operator declared permanently lost
 */
export function proposeSurvivor(
  view: ClusterView,
  requested: string | undefined,
  canUnlock: boolean,
  declaredLost: readonly string[] = [],
): Proposal<'survivor'> {
  const lost = inspectLostSwarm(view);
  if (typeof lost !== 'object') return { refusal: lost };
  const returned = returnedServers(view, declaredLost);
  const candidates = [...lost.responding, ...(canUnlock ? lost.locked : []), ...lost.dormant, ...returned];
  const [first] = candidates;
  if (first === undefined) return noSurvivorRefusal(view, lost, declaredLost);
  if (view.record.security?.autolock && !canUnlock)
    return {
      refusal: traitsOf(view.record.spec).hasDiskAccess ? UNLOCK_KEY_REQUIRED : cannotUnlockMessage(view, first),
    };
  const survivor = requested === undefined ? first : candidates.find((id) => id === requested);
  if (survivor === undefined)
    return { refusal: `${requested} is not a manager that responds (available: ${candidates.join(', ')}).` };
  const { managersBlocked } = view.infrastructure.shared;
  // The remedy for a half-deleted stack terminates the survivor, so the operator needs the swarm first, for backups.
  if (managersBlocked && !managersBlocked.nextSteps?.some(({ losesData }) => losesData))
    return { refusal: cannotGrowMessage(managersBlocked) };
  const others = candidates.filter((id) => id !== survivor);
  const choiceHint =
    requested === undefined && others.length > 0
      ? `. skep cannot determine which manager has the latest state: to use ${others.join(' or ')} instead, specify --survivor`
      : '';
  const othersPlan = planOtherManagers(view, { except: survivor, declaredLost });
  if ('refusal' in othersPlan) return othersPlan;
  return {
    recovery: {
      how: 'survivor',
      survivor,
      ...(canUnlock && { isUnlocked: true }),
      swarmId: lost.swarmId,
      removes: othersPlan.removes,
    },
    steps: [
      ...replacementWarnings(view.record, othersPlan.removes),
      ...(view.infrastructure.machines.some((m) => m.id === survivor && isExpired(m))
        ? [`skep restarts ${survivor} to renew its certificate, which expired while the node was down`]
        : []),
      ...(returned.includes(survivor)
        ? [`skep starts ${survivor}, which was declared lost: its state lacks all changes to the swarm since then`]
        : []),
      ...(canUnlock
        ? [`skep unlocks the keys on the disk of ${survivor}; autolock is re-enabled once the swarm is reachable`]
        : []),
      `${survivor} becomes the only manager of swarm ${lost.swarmId} (docker swarm init --force-new-cluster): services, secrets and nodes are retained as stored on that manager, and the tasks on it restart${choiceHint}`,
      ...othersPlan.steps,
      replaceManagersStep(view),
    ],
    doubtfulLosses: othersPlan.doubtfulLosses,
  };
}

/**
 * Explains why there is no survivor. A disk may still hold the swarm state, so options that use that disk come before
 * options that abandon the swarm.
 */
function noSurvivorRefusal(
  view: ClusterView,
  { name, locked: [locked] }: LostSwarm,
  declaredLost: readonly string[],
): RecoveryRefusal {
  if (locked !== undefined) {
    const remediation = REMEDIATION_COMMANDS.unlock(locked, view.record.spec.spec.provider);
    return {
      refusal: `${locked} has the swarm state and is locked (autolock): ${remediation}. Only if the other managers are permanently lost: ${SKEP.recover(name, { unlockKeyFile: 'FILE' })}.`,
    };
  }
  const othersPlan = planOtherManagers(view, { declaredLost });
  if ('refusal' in othersPlan) return othersPlan;
  const restore = traitsOf(view.record.spec).hasDiskAccess ? '--from FILE restores a backup, and ' : '';
  const alternatives = `${restore}--start-over creates a new swarm with none of the current state`;
  const stopped = othersPlan.removes.filter((id) => !declaredLost.includes(id));
  const previouslyLost = lostManagersIn(view.record).flatMap(({ machine }) =>
    declaredLost.includes(machine) ? [] : [machine],
  );
  const previouslyLostHint =
    previouslyLost.length > 0
      ? ` ${previouslyLost.join(' and ')} may still have an earlier swarm state: start one of them if you can, and run this again.`
      : '';
  const doubtfulIds = othersPlan.doubtfulLosses.map(({ machine }) => machine);
  if (doubtfulIds.length > 0) {
    const responding = view.infrastructure.machines.filter(({ id }) => doubtfulIds.includes(id));
    const { why, cure } = describeUnreachableServers(responding, name);
    return {
      refusal: `no manager is reachable: ${why}. First ${cure}, and run this again.${previouslyLostHint} Only if all managers are permanently lost: ${alternatives}.`,
    };
  }
  return {
    refusal:
      stopped.length === 0
        ? `no manager is reachable.${previouslyLostHint} If all managers are permanently lost: ${alternatives}.`
        : `no manager is reachable, but the disk of ${stopped.join(' and ')} has the swarm state. Start that machine; ${SKEP.explain(name)} shows why it is stopped. Only if it can never start again: ${alternatives}.`,
  };
}

/** Docker does not reuse its unlock key: moby/daemon/cluster/swarm.go starts the node without it. */
export const UNLOCK_KEY_REQUIRED =
  'autolock is on, and Docker cannot recover a swarm while its keys are locked. Nothing was changed. Provide the unlock key: --unlock-key-file FILE';

/**
 * The refusal for a swarm with autolock on, if the provider gives skep no access to the disks that hold the locked
 * keys.
 */
const cannotUnlockMessage = ({ record }: ClusterView, survivor: MachineId): string =>
  `autolock is on, and skep cannot access the locked keys, so the swarm recovers only when a quorum of managers returns. Only if they never return: ${REMEDIATION_COMMANDS.leave(survivor, record.spec.spec.provider)} abandons the swarm; then ${SKEP.recover(record.cluster, { startOver: true })}.`;

/**
 * Proposes abandoning the swarm and creating a new one. Refuses if there is nothing to recover, or a manager still has
 * the swarm state or could return with it.
 */
export function proposeNewSwarm(view: ClusterView, declaredLost: readonly string[] = []): Proposal {
  const lost = requireAllManagersLost(view);
  if (typeof lost !== 'object') return { refusal: lost };
  const othersPlan = planOtherManagers(view, { declaredLost });
  if ('refusal' in othersPlan) return othersPlan;
  const { swarmId } = lost;
  const hasStacks = (view.record.spec.spec.stacks ?? []).length > 0;
  return {
    recovery: { how: 'start-over', swarmId, removes: othersPlan.removes },
    steps: [
      `every node leaves swarm ${swarmId}: all tasks stop, and local volumes stay on the disks`,
      `skep abandons swarm ${swarmId}: its services, secrets, configs and networks are lost, and you must redeploy ${hasStacks ? 'those that are not in spec.stacks' : 'them'}`,
      'skep creates a new swarm, and every node joins it',
      ...(hasStacks
        ? ['skep deploys the stacks again. A service whose backed-up volume is lost waits for a restore']
        : []),
      ...othersPlan.steps,
    ],
    doubtfulLosses: othersPlan.doubtfulLosses,
  };
}

/**
 * Proposes restoring a manager's backup after all managers were lost. Refuses if there is nothing to recover, a manager
 * still has the swarm state or could return with it, or a worker has the address that the restored manager needs.
 */
export function proposeRestore(
  view: ClusterView,
  backup: BackupSummary,
  declaredLost: readonly string[] = [],
): Proposal<'restore'> {
  const lost = requireAllManagersLost(view);
  if (typeof lost !== 'object') return { refusal: lost };
  const isOnExistingServers = usesExistingMachines(view.record.spec.spec.provider);
  const addressHolder = isOnExistingServers
    ? undefined
    : view.infrastructure.machines.find((m) => m.address === backup.address);
  if (addressHolder && addressHolder.pool !== MANAGERS) {
    return {
      refusal: `${addressHolder.id}, which is not a manager, has the address ${backup.address}. The restored manager needs that address.`,
    };
  }
  const othersPlan = planOtherManagers(view, {
    declaredLost,
    ...(isOnExistingServers && { except: backup.machine }),
    ...(addressHolder && { addressHolder: addressHolder.id }),
  });
  if ('refusal' in othersPlan) return othersPlan;
  const { machine, address, swarmId, description } = backup;
  const mismatchNote =
    swarmId === lost.swarmId ? '' : `. This differs from the current swarm, ${lost.swarmId}, which skep abandons`;
  return {
    recovery: {
      how: 'restore',
      machine,
      address,
      restored: swarmId,
      swarmId: lost.swarmId,
      removes: othersPlan.removes,
    },
    steps: [
      ...(addressHolder && addressHolder.state !== 'stopped'
        ? [`skep stops ${addressHolder.id}, which has the address ${address}`]
        : []),
      isOnExistingServers
        ? `skep stops the engine of ${machine}; nodes that knew of no manager at its address must rejoin as new nodes`
        : `skep creates a new manager, ${machine}, at ${address}, where the other nodes expect a manager, and stops its engine`,
      `skep restores ${description} onto that machine: swarm ${swarmId}${mismatchNote}`,
      `skep starts ${machine} as the only manager (docker swarm init --force-new-cluster): the swarm returns to its state at the time of the backup`,
      ...othersPlan.steps,
      replaceManagersStep(view),
    ],
    doubtfulLosses: othersPlan.doubtfulLosses,
  };
}

interface LostSwarm {
  readonly name: string;
  readonly swarmId: SwarmId;
  readonly responding: readonly MachineId[];
  /** Managers that are waiting for the unlock key. */
  readonly locked: readonly MachineId[];
  /**
   * Managers that have the swarm state on disk but are not participating, because their certificates expired or the
   * state was moved aside.
   */
  readonly dormant: readonly MachineId[];
}

/**
 * Finds the managers that still have the state of an unreachable swarm. Returns a string with the reason if there is
 * nothing to recover: the swarm responds, never existed or was abandoned.
 */
function inspectLostSwarm({ record, infrastructure, swarm }: ClusterView): LostSwarm | string {
  const name = record.cluster;
  if (swarm.ok && swarm.value !== null)
    return 'the swarm is responding, so there is nothing to recover. A status that shows otherwise is stale: skep checks again within a minute.';
  const { machines, refused = [] } = infrastructure;
  if (record.swarmId === null) {
    const lost = lostManagersIn(record).map(({ machine }) => machine);
    if (lost.length === 0) return 'the cluster never had a swarm, so there is nothing to recover.';
    const reasons = refused.filter(({ id }) => lost.includes(id)).map((host) => `${host.id}: ${host.why}`);
    return `the swarm was abandoned, and no new one has been created. skep resumes managing the old swarm if one of ${lost.join(', ')} returns with it. ${reasons.join('. ')}.`;
  }
  const managers = machines.filter((m) => m.pool === MANAGERS);
  // A manually promoted worker also counts, after the managers of the pool.
  const machinesWhere = (predicate: (engine: EngineView) => boolean): readonly MachineId[] =>
    [...managers, ...machines.filter((m) => m.pool !== MANAGERS)].flatMap(({ id, engine }) =>
      engine && predicate(engine) ? [id] : [],
    );
  const locked = machinesWhere((engine) => engine.swarm === 'locked');
  const dormant = managers.filter((m) => isExpired(m) || m.engine?.holdsSwarm).map((m) => m.id);
  return { name, swarmId: record.swarmId, responding: machinesWhere((engine) => engine.isManager), locked, dormant };
}

/**
 * Returns the lost swarm if no manager is known to have its state, and a new one can be created. Otherwise returns the
 * reason for refusing a restore or a new swarm.
 */
function requireAllManagersLost(view: ClusterView): LostSwarm | string {
  const lost = inspectLostSwarm(view);
  if (typeof lost !== 'object') return lost;
  const { name, responding } = lost;
  if (responding.length > 0)
    return `${responding.join(', ')} still responds as a manager, so the swarm is not lost: ${SKEP.recover(name)} recovers it.`;
  const [locked] = lost.locked;
  if (locked !== undefined)
    return `${locked} is locked and has the swarm state: ${SKEP.recover(name, { unlockKeyFile: 'FILE' })} recovers the swarm. Only if that key, and therefore the swarm, is permanently lost: ${REMEDIATION_COMMANDS.leave(locked, view.record.spec.spec.provider)} abandons the swarm; then run this again.`;
  const [dormant] = lost.dormant;
  const { managersBlocked } = view.infrastructure.shared;
  if (dormant === undefined) return managersBlocked ? cannotGrowMessage(managersBlocked) : lost;
  const discardAdvice = usesExistingMachines(view.record.spec.spec.provider)
    ? `run on ${dormant}: ${ON_SERVER.setSwarmAside()}`
    : 'remove its machine';
  return `the disk of ${dormant} has the swarm state: ${SKEP.recover(name)} recovers the swarm. Only if that fails repeatedly: ${discardAdvice}, then run this again.`;
}

const cannotGrowMessage = ({ why, release }: Blocker): string =>
  `the managers' pool cannot grow, so nothing was changed. ${why}. Resolve that, and run this again: ${release}`;

const replaceManagersStep = ({ record, infrastructure: { shared } }: ClusterView): string =>
  shared.managersBlocked
    ? `skep may be unable to create further managers (${shared.managersBlocked.why})`
    : `skep creates new managers until there are ${record.spec.spec.managers.count}, as declared`;
