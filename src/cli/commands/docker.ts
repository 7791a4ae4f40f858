import type { ClusterName } from '../../model/ids.ts';
import type { AddCommand } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';

export const addDocker: AddCommand = ({ register, context, action }) => {
  const command = register('docker', { runs: 'onStatusCopy', ownArguments: 1 })
    .description(
      "Run a docker command against a reachable manager, e.g. skep docker demo -- node ls. Exits with docker's exit code, or non-zero if the connection is lost.",
    )
    .argument('<name>', 'the cluster')
    .argument('[args...]', 'the docker command and its arguments, after --');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, args: readonly string[], flags: PathFlags) => {
      const [{ openProvider }, { runDocker }] = await Promise.all([
        import('../swarm/open-cluster.ts'),
        import('../swarm/run-docker.ts'),
      ]);
      const { provider } = await openProvider(name, pathsOf(flags, context), context);
      const dial = (signal: AbortSignal) => provider.dial(name as ClusterName, signal);
      return runDocker({ name, dial }, args, context).finally(() => provider.close());
    }),
  );
};
