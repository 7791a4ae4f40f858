import { badInput, EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { RecoverOptions } from '../../operations/recover/recover.ts';
import { type AddCommand, print } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';

type Flags = PathFlags & RecoverOptions;

export const addRecover: AddCommand = ({ register, context, action }) => {
  const command = register('recover', { runs: 'onLeader' })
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
      (names: string, before: readonly string[] = []) => [...before, ...names.split(',').filter(Boolean)],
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
      const [{ withCluster }, { dialogOf }, { runRecovery }] = await Promise.all([
        import('../intents/with-cluster.ts'),
        import('../dialog.ts'),
        import('../../operations/recover/recover.ts'),
      ]);
      return withCluster(name, pathsOf(flags, context), context, async (session) => {
        await runRecovery(session, flags, dialogOf(session.paths, context));
        const outcome = flags.startOver
          ? 'the old swarm is abandoned, and skep is creating a new one'
          : 'the swarm is recovered, and skep is replacing the missing nodes';
        print(context, `${name}: ${outcome}. To wait for completion: ${SKEP.waitUntilReady(name)}`);
        return EXIT.success;
      });
    }),
  );
};
