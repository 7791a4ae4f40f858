import { CliError } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { ClusterView } from '../../model/observed.ts';
import { describeProblem } from '../../model/problem.ts';
import type { Recovery } from '../../model/recovery.ts';
import type { ClusterSession } from '../cluster-session.ts';
import type { DialogDeps } from '../dialog.ts';
import type { EncryptedBackup } from '../swarm-backup/encrypted-backup.ts';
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
export async function recover(session: ClusterSession, recovery: Recovery, context: DialogDeps): Promise<void> {
  const until = context.clock.now() + CONFIRMATION_TTL_MS;
  const id = await context.queueIntent(session.name, { kind: 'recover', reason: null, until, recovery });
  await context.warnIfNoController();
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
  context: DialogDeps,
): Promise<void> {
  const until = context.clock.now() + CONFIRMATION_TTL_MS;
  const { machine, restored, removes } = recovery;
  const intent = { kind: 'recover', reason: null, until, recovery } as const;
  const id = await context.queueIntent(session.name, intent);
  await context.warnIfNoController();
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
  context.printStderr(`${machine}: restoring the backup.`);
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
