import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';

interface Flags extends PathFlags {
  readonly skipUnreachable?: true;
  readonly yesIKnow?: string;
}

export const addUninstall: AddCommand = ({ register, context, action }) => {
  const command = register('uninstall', { runs: 'here', editsFiles: true })
    .description(
      "Remove the controller from a swarm's managers, and their SSH keys from all servers. The swarm keeps running, and another controller can manage it.",
    )
    .argument('<name>', 'the cluster')
    .option(
      '--skip-unreachable',
      'continue without the servers that do not respond, even if only they have the current files, and exit 1',
    )
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, flags: Flags) => {
      const [{ withServers }, { uninstall }] = await Promise.all([
        import('../install/open-servers.ts'),
        import('../install/uninstall.ts'),
      ]);
      const paths = pathsOf(flags, context);
      const options = { skipUnreachable: flags.skipUnreachable === true, yesIKnow: flags.yesIKnow };
      return withServers(name, paths, context, (opened) => uninstall(opened, options, paths, context));
    }),
  );
};
