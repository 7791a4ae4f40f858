import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { outputOption } from '../flags.ts';
import { OPTIONAL_CLUSTER } from '../registration.ts';

interface Flags extends PathFlags {
  readonly output: 'table' | 'json';
  readonly fromCluster?: string;
}

export const addBackups: AddCommand = ({ register, context, action }) => {
  const command = register('backups', (flags) => ({
    runs: 'onLeader',
    mayOmitCluster: (args) => args.length <= 1,
    // The other cluster may have other stacks.
    ...(flags.fromCluster === undefined && { service: { ifAmbiguous: 'refuse', acceptsRemoved: true } }),
  }))
    .description('List the backups of services, as the restic repository reports them. Needs no controller.')
    .argument('[name]', OPTIONAL_CLUSTER)
    .argument('[service]', 'only this service, such as db or shop_db')
    .option('--from-cluster <name>', 'list the backups that another cluster created in the same repository')
    .addOption(outputOption('table', 'json'));
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, service: string | undefined, flags: Flags) => {
      const { showBackups } = await import('../backup/show-backups.ts');
      const query = { name, sourceCluster: flags.fromCluster ?? name, service, output: flags.output };
      return showBackups(query, pathsOf(flags, context), context);
    }),
  );
};
