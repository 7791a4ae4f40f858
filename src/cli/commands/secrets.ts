import { Option } from 'commander';
import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import type { SecretsFlags } from '../secrets/run-secrets.ts';

export const addSecrets: AddCommand = ({ register, context, action }) => {
  const command = register('secrets', { runs: 'onStatusCopy' })
    .description(
      'List the secrets that the controller stores for released stacks, without their values. Save a copy of them, or delete those that are no longer in use.',
    )
    .argument('[name]', 'the cluster (default: the only one that the specs declare)')
    .argument('[stack]', 'only this stack')
    .option('--save <directory>', 'write the files, and their earlier versions, into this new directory')
    .addOption(
      new Option(
        '--purge',
        "permanently delete the earlier versions of the stack's secrets, or its whole release if it has no entry",
      ).conflicts('save'),
    )
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name');
  command.hook('preAction', async () => {
    const { onlyCluster } = await import('../../operations/deploy/only-cluster.ts');
    command.processedArgs[0] ??= await onlyCluster(pathsOf(command.opts(), context).specs);
  });
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (cluster: string, stack: string | undefined, flags: SecretsFlags & PathFlags) => {
      const { runSecrets } = await import('../secrets/run-secrets.ts');
      return runSecrets({ ...flags, cluster, stack }, pathsOf(flags, context), context);
    }),
  );
};
