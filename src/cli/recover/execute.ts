import { CliError } from '../../base/exit.ts';
import { generateMachineNames } from '../../controller/plan/pools/machines.ts';
import type { BackupSummary } from '../../controller/plan/recovery/propose.ts';
import { ON_SERVER, SKEP } from '../../model/commands.ts';
import { MANAGERS, type MachineId } from '../../model/ids.ts';
import type { ClusterView } from '../../model/observed.ts';
import { describeProblem } from '../../model/problem.ts';
import { traitsOf, usesExistingMachines } from '../../model/provider-traits.ts';
import type { Recovery } from '../../model/recovery.ts';
import { type EncryptedBackup, openEncryptedBackup } from '../../swarm-backup/encrypted-backup.ts';
import { validateSwarmArchive } from '../../swarm-backup/swarm-archive.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { submitIntent } from '../intents/submit-intent.ts';
import type { ClusterSession } from '../intents/with-cluster.ts';
import { followIntent } from './follow.ts';
import { unlock } from './unlock.ts';

/**
 * How long a confirmed recovery stays valid. Every tested recovery took seconds, and the confirmation applies only to
 * the swarm's current state.
 */
const CONFIRMATION_TTL_MS = 15 * 60_000;

/**
 * A swarm that responded to the controller may not respond to the next observation, because a leader election takes
 * seconds.
 */
const VERIFY_TIMEOUT_MS = 30_000;

/**
 * Submits the recovery to the controller and waits until the swarm responds or, when starting over, until the record no
 * longer refers to the old swarm.
 */
export async function recover(session: ClusterSession, recovery: Recovery, context: CliContext): Promise<void> {
  const until = context.clock.now() + CONFIRMATION_TTL_MS;
  const id = await submitIntent(
    session.name,
    { kind: 'recover', reason: null, until, recovery },
    session.paths,
    context,
  );
  await followIntent(session, { id, until }, (_, isFinished) => (isFinished ? true : null), context);
  const verifyDeadline = context.clock.now() + VERIFY_TIMEOUT_MS;
  await followIntent(session, { id, until: verifyDeadline }, (view) => isRecovered(recovery, view), context);
}

/** Null if the observation does not show the recovery yet. */
function isRecovered({ how, swarmId }: Recovery, { record, swarm }: ClusterView): true | null {
  // The old swarm may have come back before a new one was created.
  if (how === 'start-over' && record.swarmId !== swarmId) return true;
  return swarm.ok && swarm.value !== null ? true : null;
}

/**
 * Restores a backup onto a machine that the controller has created and stopped, then recovers the swarm from that
 * machine.
 */
export async function restore(
  session: ClusterSession,
  recovery: Extract<Recovery, { how: 'restore' }>,
  { backup, unlockKey }: { readonly backup: EncryptedBackup; readonly unlockKey: string | null },
  context: CliContext,
): Promise<void> {
  const until = context.clock.now() + CONFIRMATION_TTL_MS;
  const { machine, restored, removes } = recovery;
  const intent = { kind: 'recover', reason: null, until, recovery } as const;
  const id = await submitIntent(session.name, intent, session.paths, context);
  await followIntent(
    session,
    { id, until },
    ({ infrastructure }, isFinished) => {
      if (isFinished)
        throw new CliError(`${session.name} was not recovered. To see why: ${SKEP.explain(session.name)}`);
      const target = infrastructure.machines.find((m) => m.id === machine);
      return target?.state === 'stopped' && !target.neverStarted ? true : null;
    },
    context,
  );
  printStderr(context, `${machine}: restoring the backup.`);
  const { provider, ref } = session;
  const writeResult = await provider.infrastructure.writeSwarmState(ref, machine, backup.state(), context.signal);
  if (!writeResult.ok) throw new CliError(`${machine}: ${describeProblem(writeResult.problem)}`);
  const lock = unlockKey === null ? {} : await unlock(session, machine, unlockKey, context);
  const survivorRecovery = {
    how: 'survivor',
    survivor: machine,
    isUnlocked: true,
    swarmId: restored,
    removes,
  } as const;
  await recover(session, { ...survivorRecovery, ...lock }, context);
}

/** Opens and validates a backup, rejecting one from another cluster, and chooses the machine to restore it onto. */
export async function openBackup(
  { name, view }: ClusterSession,
  path: string,
  key: Buffer,
): Promise<{ readonly backup: EncryptedBackup; readonly restored: BackupSummary }> {
  const backup = await openEncryptedBackup(path, key);
  const { cluster, swarmId, address, machine, madeAt } = backup.metadata;
  if (cluster !== name) throw new CliError(`${path} is a backup of ${cluster}.`);
  const problem = await validateSwarmArchive(backup.state());
  if (problem !== null)
    throw new CliError(`${path}: no swarm can be restored from this backup (${problem}). Use an older backup.`);
  const description = `the backup of ${machine} from ${madeAt}`;
  const restored = { swarmId, address, machine: restoreTargetOf(view, machine), description };
  return { backup, restored };
}

/**
 * The machine to restore the backup onto: a new one or, if the provider cannot create machines, the backup's source
 * machine or another free one.
 */
function restoreTargetOf({ record, infrastructure }: ClusterView, sourceMachine: MachineId): MachineId {
  const { machines, benched = [], refused = [] } = infrastructure;
  if (!usesExistingMachines(record.spec.spec.provider)) {
    const usedNames = new Set<string>(machines.map((m) => m.id));
    const [newName] = generateMachineNames(
      { cluster: record.cluster, pool: MANAGERS, salt: record.revision + 1 },
      usedNames,
      1,
    );
    return newName as MachineId;
  }
  const isBusy = (id: MachineId): boolean =>
    benched.includes(id) ||
    refused.some((host) => host.id === id) ||
    machines.some((m) => m.id === id && m.engine?.swarm !== 'inactive' && m.state !== 'stopped');
  const free = traitsOf(record.spec)
    .listedMachines(record.spec, MANAGERS)
    .flatMap(({ id }) => (isBusy(id) ? [] : [id]));
  const target = free.find((id) => id === sourceMachine) ?? free[0];
  if (target !== undefined) return target;
  // Only these belong to the lost swarm. Any other server may be in a working swarm.
  const oldManagerIds = machines.flatMap(({ id, pool, engine }) => (pool === MANAGERS && engine !== null ? [id] : []));
  const leaveHint = oldManagerIds.length === 0 ? '' : `, or run on ${oldManagerIds[0]}: ${ON_SERVER.forceLeaveSwarm()}`;
  throw new CliError(
    `no server with pool: managers is available for the restore. One must be reachable and in no swarm: install Docker on one${leaveHint}`,
  );
}
