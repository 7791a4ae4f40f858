import { Option } from 'commander';
import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { OPTIONAL_CLUSTER } from '../registration.ts';
import type { SecretsFlags } from '../secrets/run-secrets.ts';

export const addSecrets: AddCommand = ({ register, context, action }) => {
  const command = register('secrets', {
    runs: 'onStatusCopy',
    mayOmitCluster: (args, _, options) => args.length <= (options.includes('purge') ? 0 : 1),
  })
    .description(
      'List the secrets that the controller stores for released stacks, without their values. Save a copy of them, or delete those that are no longer in use.',
    )
    .argument('[name]', OPTIONAL_CLUSTER)
    .argument('[stack]', 'only this stack')
    .option('--save <directory>', 'write the files, and their earlier versions, into this new directory')
    .addOption(
      new Option(
        '--purge',
        "permanently delete the earlier versions of the stack's secrets, or its whole release if it has no entry",
      ).conflicts('save'),
    )
    .option('--yes-i-know <name>', 'skip the prompt by repeating the cluster name');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (cluster: string, stack: string | undefined, flags: SecretsFlags & PathFlags) => {
      const { runSecrets } = await import('../secrets/run-secrets.ts');
      return runSecrets({ ...flags, cluster, stack }, pathsOf(flags, context), context);
    }),
  );
};
