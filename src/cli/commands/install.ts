import { resolve } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import { badInput } from '../../base/exit.ts';
import type { SettingFlags } from '../../spec-files/delivery/settings.ts';
import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { parseDuration } from '../flags.ts';
import { withSettingOptions } from '../install/setting-flags.ts';

interface Flags extends PathFlags, SettingFlags {
  readonly archive?: readonly string[];
  readonly git?: string;
  readonly branch?: string;
  readonly minReady: number;
  readonly takeOver?: true;
  readonly backupPasswordSaved?: true;
  readonly yesIKnow?: string;
}

/** The script that upgrades a manager has a time limit of ten minutes. */
const MAX_MIN_READY_MS = 300_000;

export const addInstall: AddCommand = ({ register, context, action }) => {
  const command = register('install', { runs: 'here', editsFiles: true })
    .description(
      'Run the controller on every manager of a swarm on your own servers, as a systemd unit with leader election. Run it again to upgrade to this version of skep, or to finish an interrupted installation. On AWS, upgrade a controller that has its own instance, or change its settings.',
    )
    .argument('<name>', 'the cluster')
    .option('--git <url>', 'deploy every commit of this repository, instead of waiting for pushed files')
    .option('--branch <name>', 'with --git: the branch (default: the one that is checked out)');
  withSettingOptions(command)
    .option(
      '--archive <file>',
      'install this release, such as skep-0.13.0-linux-x64.tgz, instead of the running skep. Repeat for each processor',
      (file: string, before: readonly string[] = []) => [...before, file],
    )
    .addOption(
      new Option('--min-ready <duration>', 'in an upgrade, how long each manager must stay healthy before the next')
        .argParser(parseMinReady)
        .default(30_000, '30s'),
    )
    .option('--take-over', 'confirm that the controller on another computer, which managed the cluster, is stopped')
    .option('--backup-password-saved', 'confirm that RESTIC_PASSWORD is also stored outside of the managers')
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, flags: Flags) => {
      if (flags.branch !== undefined && flags.git === undefined) throw badInput('--branch requires --git');
      if (flags.git !== undefined) (await import('../../spec-files/delivery/git/source.ts')).assertGitUrl(flags.git);
      const [{ findOnInstance, withServers }, { install }, { readSettings }] = await Promise.all([
        import('../install/open-servers.ts'),
        import('../install/install.ts'),
        import('../../spec-files/delivery/settings.ts'),
      ]);
      const notifyFile = flags.notifyFile ?? context.env.SKEP_NOTIFY_FILE;
      const options = {
        archives: (flags.archive ?? []).map((file) => resolve(context.cwd, file)),
        settings: await readSettings({ ...flags, ...(notifyFile && { notifyFile }) }, context.cwd),
        git: flags.git === undefined ? null : { url: flags.git, branch: flags.branch },
        minReadyMs: flags.minReady,
        isTakeOver: flags.takeOver === true,
        isBackupPasswordSaved: flags.backupPasswordSaved === true,
        yesIKnow: flags.yesIKnow,
      };
      const paths = pathsOf(flags, context);
      const located = await findOnInstance(name, paths, context);
      if (located) return (await import('../aws/launch.ts')).installController(located, options, flags, paths, context);
      return withServers(name, paths, context, (opened) => install(opened, options, paths, context));
    }),
  );
};

function parseMinReady(text: string): number {
  const ms = parseDuration(text);
  if (ms > MAX_MIN_READY_MS) throw new InvalidArgumentError('Allowed: up to 5m.');
  return ms;
}
