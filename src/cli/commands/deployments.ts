import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { outputOption } from '../flags.ts';
import { OPTIONAL_CLUSTER } from '../registration.ts';

export const addDeployments: AddCommand = ({ register, context, action }) => {
  const command = register('deployments', { runs: 'onLeader', mayOmitCluster: (args) => args.length <= 1 })
    .description("List a cluster's recent deployments with their commits and results, latest first.")
    .argument('[name]', OPTIONAL_CLUSTER)
    .argument('[stack]', 'only this stack')
    .addOption(outputOption('table', 'json'));
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (cluster: string, stack: string | undefined, flags: PathFlags & { readonly output: string }) => {
      const { listDeployments } = await import('../releases/list-deployments.ts');
      return listDeployments({ cluster, stack, isJson: flags.output === 'json' }, pathsOf(flags, context), context);
    }),
  );
};
