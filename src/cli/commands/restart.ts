import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { timeoutFlag } from '../flags.ts';
import { OPTIONAL_CLUSTER } from '../registration.ts';

export const addRestart: AddCommand = ({ register, context, action }) => {
  const command = register('restart', {
    runs: 'onLeader',
    mayOmitCluster: (args) => args.length <= 1,
    service: { ifAmbiguous: 'refuse', staysInProject: true },
  })
    .description(
      "Restart a service's tasks under its update policy, and wait until the new tasks run. A service with local data stays on its node, and stops first unless that data is plain files. Jobs are refused.",
    )
    .argument('[name]', OPTIONAL_CLUSTER)
    .argument('<service>', 'the service, e.g. web or shop_web')
    .addOption(timeoutFlag('stop waiting after this long; Docker continues the restart'));
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (cluster: string, service: string, flags: PathFlags & { readonly timeout: number }) => {
      const [{ withService }, { runRestart }] = await Promise.all([
        import('../services/with-service.ts'),
        import('../services/run-restart.ts'),
      ]);
      const paths = pathsOf(flags, context);
      return withService({ cluster, service, paths }, context, (details, access) =>
        runRestart(access, details, flags.timeout, paths, context),
      );
    }),
  );
};
