import { resolve } from 'node:path';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import type { RecoveryRefusal } from '../../controller/plan/recovery/other-managers.ts';
import { SKEP } from '../../model/commands.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import { type AddCommand, print } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import type { CliContext } from '../context.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import type { ClusterSession } from '../intents/with-cluster.ts';

interface Flags extends PathFlags {
  readonly survivor?: string;
  readonly startOver?: true;
  readonly lost?: readonly string[];
  readonly from?: string;
  readonly keyFile?: string;
  readonly unlockKeyFile?: string;
  readonly yesIKnow?: string;
}

export const addRecover: AddCommand = ({ program, context, action }) => {
  const command = program
    .command('recover')
    .description(
      'Recover a swarm that lost its quorum or all its managers. skep lists every step first, and changes nothing until you confirm.',
    )
    .argument('<name>', 'the cluster')
    .option('--survivor <machine>', 'the manager to recover the swarm from (default: the first reachable one)')
    .option('--from <file>', 'when all managers are lost: restore this backup into a new manager')
    .option('--key-file <file>', "the file with that backup's encryption key")
    .option('--unlock-key-file <file>', 'when autolock is on: a file with the unlock key (SWMKEY-1-…)')
    .option('--start-over', 'when all managers are lost: create a new swarm, and discard everything in the old one')
    .option(
      '--lost <names>',
      'comma-separated list of your own servers that are permanently down. The swarm continues without them; they can rejoin only as new nodes',
      (names: string) => names.split(',').filter(Boolean),
    )
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, flags: Flags) => {
      const modes = [flags.survivor, flags.from, flags.startOver].filter((mode) => mode !== undefined);
      if (modes.length > 1) throw badInput('Specify only one of --survivor, --from and --start-over.');
      if ((flags.from === undefined) !== (flags.keyFile === undefined))
        throw badInput('--from and --key-file must be used together.');
      if (flags.startOver && flags.unlockKeyFile !== undefined)
        throw badInput('--start-over does not take an unlock key, because it discards the locked swarm.');
      const { withCluster } = await import('../intents/with-cluster.ts');
      return withCluster(name, pathsOf(flags, context), context, async (session) => {
        await runRecovery(session, flags, context);
        const outcome = flags.startOver
          ? 'the old swarm is abandoned, and skep is creating a new one'
          : 'the swarm is recovered, and skep is replacing the missing nodes';
        print(context, `${name}: ${outcome}. To wait for completion: ${SKEP.waitUntilReady(name)}`);
        return EXIT.success;
      });
    }),
  );
};

async function runRecovery(session: ClusterSession, flags: Flags, context: CliContext): Promise<void> {
  const [
    propose,
    { confirmLost },
    { recover, restore },
    { openBackup },
    { isLocked, readUnlockKey, unlock },
    { readKey },
    { assertCanStop },
    { olderEngineWarning },
  ] = await Promise.all([
    import('../../controller/plan/recovery/propose.ts'),
    import('../recover/confirm-lost.ts'),
    import('../recover/execute.ts'),
    import('../../operations/swarm-backup/open-backup.ts'),
    import('../recover/unlock.ts'),
    import('../../operations/swarm-backup/key.ts'),
    import('../../operations/swarm-backup/choose-manager.ts'),
    import('../../controller/plan/recovery/older-engine.ts'),
  ]);
  const { name, view } = session;
  const unlockKey =
    flags.unlockKeyFile === undefined ? null : await readUnlockKey(resolve(context.cwd, flags.unlockKeyFile));
  if (flags.from !== undefined && flags.keyFile !== undefined) {
    if (isSimulated(session.provider.kind))
      throw new CliError(`${name} is simulated: skep cannot restore a backup into it.`);
    const key = await readKey(resolve(context.cwd, flags.keyFile));
    const { backup, restored } = await openBackup(session, resolve(context.cwd, flags.from), key);
    if (unlockKey === null && (await isLocked(backup.state())))
      throw new CliError(`${name}: ${propose.UNLOCK_KEY_REQUIRED}`);
    const proposal = propose.proposeRestore(view, restored, flags.lost);
    if ('refusal' in proposal) throw refusalError(name, proposal, flags);
    await confirmLost(proposal.doubtfulLosses, flags.yesIKnow, context);
    await assertCanStop(session, proposal.recovery.machine, context);
    const versionWarning = olderEngineWarning(view, proposal.recovery.machine, backup.metadata.engineVersion);
    if (versionWarning !== null) print(context, versionWarning);
    await confirmSteps({ name, steps: proposal.steps, confirmation: flags.yesIKnow }, context);
    await restore(session, proposal.recovery, { backup, unlockKey }, context);
    return;
  }
  const proposal = flags.startOver
    ? propose.proposeNewSwarm(view, flags.lost)
    : propose.proposeSurvivor(view, flags.survivor, unlockKey !== null, flags.lost);
  if ('refusal' in proposal) throw refusalError(name, proposal, flags);
  await confirmLost(proposal.doubtfulLosses, flags.yesIKnow, context);
  await confirmSteps({ name, steps: proposal.steps, confirmation: flags.yesIKnow }, context);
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
function refusalError(name: string, { refusal, ifLost = [] }: RecoveryRefusal, flags: Flags): CliError {
  if (ifLost.length === 0) return new CliError(`${name}: ${refusal}`);
  const lost = [...new Set([...(flags.lost ?? []), ...ifLost])];
  const keyFile = flags.from === undefined ? undefined : (flags.keyFile ?? 'FILE');
  const command = SKEP.recover(name, { ...flags, keyFile, lost });
  return new CliError(`${name}: ${refusal}\nIf these servers are permanently down: ${command}`);
}
