import type { Assignment } from '../../spec-files/change-spec.ts';
import { AWS_TIMEOUT_NOTE, awsTimeoutOf, type LaunchFlags, withLaunchOptions } from '../aws/launch-flags.ts';
import type { AddCommand } from '../command.ts';
import { type SyncFlags, withSync } from '../edit/sync.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { type ProviderFlag, parseCount, parseSet, providerOption } from '../flags.ts';

interface Flags extends PathFlags, SyncFlags, ProviderFlag, LaunchFlags {
  readonly managerSize?: number;
  readonly clusterSize?: number;
  readonly from?: string;
  readonly set: readonly Assignment[];
}

export const addCreate: AddCommand = ({ register, context, action }) => {
  const command = register('create', { runs: 'here', editsFiles: true, needsNoSpec: true })
    .description(
      'Create a cluster spec in <specs>/<name>.yaml. A running controller creates the cluster. With --provider aws and no spec.aws, also launch that controller on EC2.',
    )
    .argument('<name>', 'name of the new cluster, a DNS label')
    .addOption(providerOption().default(undefined, 'local'))
    .option('--managers, --manager-size <n>', 'managers: 1, 3, 5 or 7 (default 1)', parseCount)
    .option('--size, --cluster-size <n>', 'size of the first worker pool (default 2)', parseCount)
    .option('--from <file>', 'copy the spec in this file instead of using the default')
    .option('--set <path=value>', 'set a field, e.g. spec.rollout.drainTimeout=5m; may be repeated', parseSet, []);
  withPaths(withSync(withLaunchOptions(command), 'Ready', AWS_TIMEOUT_NOTE), 'specs', 'status', 'state').action(
    action(async (name: string, flags: Flags) => {
      const [{ parseChanges }, { createCluster }] = await Promise.all([
        import('../../spec-files/change-spec.ts'),
        import('../edit/create-cluster.ts'),
      ]);
      const { provider = null, managerSize: managers = null, clusterSize: size = null, from = null } = flags;
      const request = { name, provider, managers, size, from, changes: parseChanges(flags.set) };
      return createCluster(request, { ...flags, awsTimeout: awsTimeoutOf(command) }, pathsOf(flags, context), context);
    }),
  );
};
