import type { Paths } from '../../model/paths.ts';
import type { AddCommand } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';

interface Flags extends PathFlags {
  readonly yesIKnow?: string;
}

export const addRelease: AddCommand = ({ register, context, action }) => {
  const command = register('release', { runs: 'here', editsFiles: true })
    .alias('unmanage')
    .description(
      'Stop managing a swarm on your own servers. Removes the cluster spec and what skep added to the swarm. The swarm keeps running.',
    )
    .argument('<name>', 'the cluster')
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, flags: Flags) => {
      return release(name, flags.yesIKnow, pathsOf(flags, context), context);
    }),
  );
};

/** Where skep runs on the managers, uninstalling it becomes the first of the steps. */
async function release(
  name: string,
  confirmation: string | undefined,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const [{ releaseSwarm }, { dialogOf }, { readSpecDirectory, specsNamed }, { runsOnManagers }] = await Promise.all([
    import('../../operations/adopt/unmanage.ts'),
    import('../dialog.ts'),
    import('../../spec-files/spec-files.ts'),
    import('../../model/installed/layout.ts'),
  ]);
  const dialog = dialogOf(paths, context);
  const [located] = specsNamed(await readSpecDirectory(paths.specs), name);
  if (!located?.document.spec || !runsOnManagers(located.document.spec))
    return releaseSwarm(name, confirmation, null, paths, dialog);
  const [{ withServers }, { planUninstall }] = await Promise.all([
    import('../install/open-servers.ts'),
    import('../install/uninstall.ts'),
  ]);
  return withServers(name, paths, context, async (opened) => {
    const uninstallation = await planUninstall(opened, { skipUnreachable: false }, paths, context);
    return releaseSwarm(name, confirmation, uninstallation, paths, dialog);
  });
}
