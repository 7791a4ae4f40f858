import { resolve } from 'node:path';
import { CliError } from '../../base/exit.ts';
import { olderEngineWarning } from '../../controller/plan/recovery/older-engine.ts';
import type { RecoveryRefusal } from '../../controller/plan/recovery/other-managers.ts';
import {
  proposeNewSwarm,
  proposeRestore,
  proposeSurvivor,
  UNLOCK_KEY_REQUIRED,
} from '../../controller/plan/recovery/propose.ts';
import { SKEP } from '../../model/commands.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import type { ClusterSession } from '../cluster-session.ts';
import type { DialogDeps } from '../dialog.ts';
import { assertCanStop } from '../swarm-backup/choose-manager.ts';
import { readKey } from '../swarm-backup/key.ts';
import { openBackup } from '../swarm-backup/open-backup.ts';
import { confirmLost } from './confirm-lost.ts';
import { recover, restore } from './execute.ts';
import { isLocked, readUnlockKey, unlock } from './unlock.ts';

/** The flags of `skep recover`. */
export interface RecoverOptions {
  readonly survivor?: string;
  readonly startOver?: true;
  readonly lost?: readonly string[];
  readonly from?: string;
  readonly keyFile?: string;
  readonly unlockKeyFile?: string;
  readonly yesIKnow?: string;
}

/** Proposes a recovery, has the operator confirm its steps, and waits until the controller has carried it out. */
export async function runRecovery(session: ClusterSession, flags: RecoverOptions, context: DialogDeps): Promise<void> {
  const { name, view } = session;
  const unlockKey =
    flags.unlockKeyFile === undefined ? null : await readUnlockKey(resolve(context.cwd, flags.unlockKeyFile));
  if (flags.from !== undefined && flags.keyFile !== undefined) {
    if (isSimulated(session.provider.kind))
      throw new CliError(`${name} is simulated: skep cannot restore a backup into it.`);
    const key = await readKey(resolve(context.cwd, flags.keyFile));
    const { backup, restored } = await openBackup(session, resolve(context.cwd, flags.from), key);
    if (unlockKey === null && (await isLocked(backup.state()))) throw new CliError(`${name}: ${UNLOCK_KEY_REQUIRED}`);
    const proposal = proposeRestore(view, restored, flags.lost);
    if ('refusal' in proposal) throw refusalError(name, proposal, flags);
    await confirmLost(proposal.doubtfulLosses, flags.yesIKnow, context);
    await assertCanStop(session, proposal.recovery.machine, context);
    const versionWarning = olderEngineWarning(view, proposal.recovery.machine, backup.metadata.engineVersion);
    if (versionWarning !== null) context.print(versionWarning);
    await context.confirmSteps({ name, steps: proposal.steps, confirmation: flags.yesIKnow });
    await restore(session, proposal.recovery, { backup, unlockKey }, context);
    return;
  }
  const proposal = flags.startOver
    ? proposeNewSwarm(view, flags.lost)
    : proposeSurvivor(view, flags.survivor, unlockKey !== null, flags.lost);
  if ('refusal' in proposal) throw refusalError(name, proposal, flags);
  await confirmLost(proposal.doubtfulLosses, flags.yesIKnow, context);
  await context.confirmSteps({ name, steps: proposal.steps, confirmation: flags.yesIKnow });
  const { recovery } = proposal;
  const lock =
    recovery.how === 'survivor' && unlockKey !== null
      ? await unlock(session, recovery.survivor, unlockKey, context)
      : {};
  await recover(session, { ...recovery, ...lock }, context);
}

/**
 * Builds the error for a refused recovery. If declaring servers lost would override the refusal, suggests the
 * operator's command with those names added to `--lost`.
 */
function refusalError(name: string, { refusal, ifLost = [] }: RecoveryRefusal, flags: RecoverOptions): CliError {
  if (ifLost.length === 0) return new CliError(`${name}: ${refusal}`);
  const lost = [...new Set([...(flags.lost ?? []), ...ifLost])];
  const keyFile = flags.from === undefined ? undefined : (flags.keyFile ?? 'FILE');
  const command = SKEP.recover(name, { ...flags, keyFile, lost });
  return new CliError(`${name}: ${refusal}\nIf these servers are permanently down: ${command}`);
}
