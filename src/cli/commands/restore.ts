import { InvalidArgumentError, Option } from 'commander';
import { withWaitOptions } from '../backup/wait-flags.ts';
import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import type { RestoreFlags } from '../restore/flags.ts';

/** The options that select a backup or control how it is restored. */
const BACKUP_OPTIONS = ['at', 'fromCluster', 'fromService', 'dropDatabases', 'ignoreErrors', 'lostNode', 'exclude'];

export const addRestore: AddCommand = ({ register, context, action }) => {
  const command = register('restore', { runs: 'onLeader', service: { ifAmbiguous: 'refuse', staysInProject: true } })
    .description(
      "Restore a service's databases or files from a backup, and wait for the result. The service restarts, and the replaced data is kept. Without a service: restore all services that are waiting for a restore.",
    )
    .argument('<name>', 'the cluster')
    .argument('[service]', 'the service, such as db or shop_db')
    .option(
      '--at <time>',
      'use the last backup at or before this time, e.g. 2026-12-20T18:00Z (default: the last good backup)',
      parseTime,
    )
    .option('--to <node>', 'restore on this node, and run the service there from then on')
    .option('--lost-node <node>', 'restore the services whose data was on this unreachable node')
    .option(
      '--exclude <mount>',
      'leave this volume or host path as it is; repeat for several',
      (mount: string, earlier: readonly string[] = []) => [...earlier, mount],
    )
    .option('--from-cluster <name>', 'use a backup that another cluster created in the same repository')
    .option('--from-service <service>', 'use a backup of another service, by its full name in the repository')
    .option(
      '--drop-databases',
      'restore even if the server has databases that the backup lacks; they remain in the replaced data',
    )
    .option('--ignore-errors', 'load the rest of a dump in which SQL statements fail, and list the errors')
    .addOption(
      new Option('--empty', 'start a service that is waiting for a restore without its data').conflicts([
        ...BACKUP_OPTIONS,
        'to',
      ]),
    )
    .addOption(
      new Option(
        '--undo',
        'revert the last restore; with --to, return to the files that an unverified move left on that node',
      ).conflicts([...BACKUP_OPTIONS, 'empty']),
    )
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name');
  withPaths(withWaitOptions(command), 'specs', 'status', 'state').action(
    action(async (name: string, service: string | undefined, flags: RestoreFlags & PathFlags) => {
      const { restore } = await import('../restore/restore.ts');
      return restore(name, service, flags, pathsOf(flags, context), context);
    }),
  );
};

function parseTime(text: string): number {
  const ms = Date.parse(text);
  if (Number.isNaN(ms)) throw new InvalidArgumentError('Allowed: a time such as 2026-12-20T18:00Z.');
  return ms;
}
