import { Argument } from 'commander';
import { SKEP } from '../../model/commands.ts';
import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { parseServer, type SshFlags, sshSettingsOf, withSshOptions } from '../ssh-options.ts';

interface Flags extends PathFlags, SshFlags {
  readonly name: string;
  readonly show?: true;
  readonly stacks?: true;
  readonly yesIKnow?: string;
}

export const addAdopt: AddCommand = ({ register, context, action }) => {
  const command = register('adopt', { runs: 'onStatusCopy', editsFiles: true, needsPush: true, needsNoSpec: true })
    .showHelpAfterError(`For example: ${SKEP.adoptShow('deploy@203.0.113.11')}`)
    .description(
      'Start managing an existing swarm on your own servers. skep prints a cluster spec that describes the swarm. After you confirm, skep labels the nodes and writes the spec. Containers are not affected.',
    )
    .addArgument(
      new Argument(
        '<ssh>',
        'SSH destination of any swarm manager. With --stacks, a cluster name is also accepted',
      ).argParser(parseServer),
    )
    .option('--name <name>', 'the name of the new cluster', 'swarm');
  withSshOptions(command)
    .option(
      '--stacks',
      'also generate compose files for the running services, and add them to the spec. For an already managed cluster, do only that',
    )
    .option('--show', 'print the spec without changing anything')
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (destination: string, flags: Flags) => {
      const [{ adopt }, { dialogOf }, { openProvider }] = await Promise.all([
        import('../../operations/adopt/adopt.ts'),
        import('../dialog.ts'),
        import('../swarm/open-cluster.ts'),
      ]);
      const paths = pathsOf(flags, context);
      const { name, show = false, stacks = false, yesIKnow: confirmation } = flags;
      const ssh = sshSettingsOf(flags, context.cwd);
      return adopt({ destination, ssh, name, isDryRun: show, includeStacks: stacks, confirmation }, paths, {
        ...dialogOf(paths, context),
        openProvider: async (cluster) => (await openProvider(cluster, paths, context)).provider,
      });
    }),
  );
};
