import { rm } from 'node:fs/promises';
import { describeError } from '../../base/events.ts';
import { CliError } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { MachineId } from '../../model/ids.ts';
import { isoTime } from '../../model/iso-time.ts';
import { describeProblem } from '../../model/problem.ts';
import type { ClusterSession } from '../../operations/cluster-session.ts';
import { followIntent } from '../../operations/recover/follow.ts';
import type { ChosenManager } from '../../operations/swarm-backup/choose-manager.ts';
import { openEncryptedBackup, writeEncryptedBackup } from '../../operations/swarm-backup/encrypted-backup.ts';
import { validateSwarmArchive } from '../../operations/swarm-backup/swarm-archive.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { dialogOf } from '../dialog.ts';
import { submitIntent } from '../intents/submit-intent.ts';

/** After this time the controller restarts the engine, even if this command was killed. A backup takes seconds. */
const MAX_ENGINE_DOWNTIME_MS = 10 * 60_000;

/**
 * Asks the controller to stop the manager's engine, copies its swarm state to the file, and asks the controller to
 * start the engine again.
 */
export async function takeBackup(
  session: ClusterSession,
  { machine: { id, address, engine }, swarm }: ChosenManager,
  target: { readonly path: string; readonly key: Buffer },
  context: CliContext,
): Promise<void> {
  const { clock, signal } = context;
  const intent = { kind: 'backup', reason: null, machine: id } as const;
  const until = clock.now() + MAX_ENGINE_DOWNTIME_MS;
  const intentId = await submitIntent(session.name, { ...intent, until }, session.paths, context);
  try {
    await followIntent(
      session,
      { id: intentId, until },
      ({ infrastructure }, isExpired) => {
        if (isExpired)
          throw new CliError(`Backup failed: ${id} was not stopped. To see why, run: ${SKEP.explain(session.name)}`);
        return infrastructure.machines.find((m) => m.id === id)?.state === 'stopped' ? true : null;
      },
      dialogOf(session.paths, context),
    );
    printStderr(context, `${id} is stopped. Reading its swarm state.`);
    const state = await session.provider.infrastructure.readSwarmState(session.ref, id, signal);
    if (!state.ok) throw new CliError(`Backup failed: ${describeProblem(state.problem)}`);
    const metadata = {
      cluster: session.name,
      swarmId: swarm.id,
      machine: id,
      address: address ?? '',
      engineVersion: engine?.version ?? '',
      madeAt: isoTime(clock.now()),
    };
    await writeEncryptedBackup(target.path, target.key, metadata, wrapReadErrors(state.value, id));
  } finally {
    // Always expire the intent, so that the controller restarts the engine.
    await submitIntent(session.name, { ...intent, until: clock.now() }, session.paths, context);
  }
  await verifyBackupFile(target, id);
  await followIntent(
    session,
    { id: intentId, until },
    ({ infrastructure }) => (infrastructure.machines.find((m) => m.id === id)?.engine ? true : null),
    dialogOf(session.paths, context),
  );
}

/** Passes the stream through, and reports a read error as a failed backup. */
async function* wrapReadErrors(state: AsyncIterable<Buffer>, from: MachineId): AsyncGenerator<Buffer> {
  try {
    yield* state;
  } catch (error) {
    throw new CliError(
      `Backup failed: the swarm state of ${from} was not transferred completely (${describeError(error)}).`,
    );
  }
}

/** Reads the whole file as `skep recover` would, and deletes it if it is not restorable. */
async function verifyBackupFile({ path, key }: { readonly path: string; readonly key: Buffer }, from: MachineId) {
  const problem = await validateSwarmArchive((await openEncryptedBackup(path, key)).state());
  if (problem === null) return;
  await rm(path, { force: true });
  throw new CliError(`Backup failed: the swarm state read from ${from} could not be used for a restore (${problem}).`);
}
