import { Option } from 'commander';
import { badInput, EXIT } from '../../base/exit.ts';
import type { Paths } from '../../model/paths.ts';
import type { SettingFlags } from '../../spec-files/delivery/settings.ts';
import type { AddCommand } from '../command.ts';
import type { CliContext, StatusMirror } from '../context.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import type { PushOptions } from '../install/push.ts';
import { withSettingOptions } from '../install/setting-flags.ts';

interface Flags extends PathFlags, SettingFlags {
  readonly force?: true;
  readonly removeStack?: string;
  readonly yesIKnow?: string;
  /** Not a flag: `routeCommand` sets it. */
  readonly mirror?: StatusMirror;
}

export const addPush: AddCommand = ({ register, context, action }) => {
  const command = register('push', ({ removeStack }) =>
    removeStack === undefined
      ? { runs: 'here' }
      : { runs: 'onStatusCopy', editsFiles: true, needsCurrentStatus: 'toWait' },
  )
    .description(
      "Send a cluster's spec, and the files that it refers to, to the controller on its managers or on its own EC2 instance. If the controller follows a git repository, send only the files that git ignores.",
    )
    .argument('[name]', 'the cluster (default: the only one with an installed controller)')
    .option('--force', 'replace files that were pushed from another directory or computer')
    .addOption(
      new Option(
        '--remove-stack <stack>',
        "send nothing from this directory, but remove this stack's entry, routes and services, whichever repository it belongs to. Its volumes, backups and stored secrets stay",
      ).conflicts(['force', 'notifyFile', 'sopsKeyFile', 'registryAuthFile', 'gitKeyFile']),
    )
    .option('--yes-i-know <name>', 'with --remove-stack: skip the prompt by repeating the cluster name');
  // The cluster decides whose status the removal follows, so it must be known before the action is routed.
  command.hook('preAction', async () => {
    const flags = command.opts<Flags>();
    if (flags.removeStack === undefined || context.env.SKEP_INSTALLED) return;
    const { onlyInstalledCluster } = await import('../install/open-servers.ts');
    command.processedArgs[0] ??= await onlyInstalledCluster(pathsOf(flags, context), context);
  });
  withPaths(withSettingOptions(command), 'specs', 'state').action(
    action(async (name: string | undefined, flags: Flags) => {
      const { removeStack: stack, yesIKnow, mirror } = flags;
      if (stack !== undefined) {
        const { removeStack } = await import('../install/remove-stack.ts');
        return removeStack({ cluster: name ?? '', stack, yesIKnow }, pathsOf(flags, context), { ...context, mirror });
      }
      if (yesIKnow !== undefined) throw badInput('--yes-i-know applies only to --remove-stack');
      const { readSettings } = await import('../../spec-files/delivery/settings.ts');
      const options = { settings: await readSettings(flags, context.cwd), force: flags.force === true };
      return pushCluster(name, options, pathsOf(flags, context), context);
    }),
  );
};

/** Returns the exit code. */
export async function pushCluster(
  name: string | undefined,
  options: PushOptions,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const [{ findOnInstance, withServers }, { push }] = await Promise.all([
    import('../install/open-servers.ts'),
    import('../install/push.ts'),
  ]);
  const located = await findOnInstance(name, paths, context);
  if (located) return (await import('../aws/push.ts')).pushToInstance(located, options, paths, context);
  const isComplete = await withServers(name, paths, context, (opened) => push(opened, options, paths, context));
  return isComplete ? EXIT.success : EXIT.failure;
}
