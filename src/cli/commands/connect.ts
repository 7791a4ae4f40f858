import { EXIT } from '../../base/exit.ts';
import { ON_CONTROLLER_HOST } from '../../model/commands.ts';
import type { ClusterName } from '../../model/ids.ts';
import { type AddCommand, print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';

export const addConnect: AddCommand = ({ register, context, action }) => {
  const command = register('connect', { runs: 'onStatusCopy' })
    .description(
      'Provide a docker context and a private socket for a cluster, until Ctrl-C or until the cluster is deleted. Both connect to any reachable manager.',
    )
    .argument('<name>', 'the cluster');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, flags: PathFlags) => {
      const [{ openProvider }, { openManagerSocket }] = await Promise.all([
        import('../swarm/open-cluster.ts'),
        import('../../docker/manager-socket.ts'),
      ]);
      const paths = pathsOf(flags, context);
      const { provider } = await openProvider(name, paths, context);
      try {
        const socket = await openManagerSocket((signal) => provider.dial(name as ClusterName, signal), context.signal, {
          onLost: ({ message }) =>
            printStderr(
              context,
              `Lost a connection to ${name}: ${message}. The output of a docker command may be incomplete.`,
            ),
        });
        await offerContext(name, socket.path, paths.status, context).finally(socket.close);
      } finally {
        await provider.close();
      }
      return EXIT.success;
    }),
  );
};

async function offerContext(name: string, socket: string, statusDir: string, context: CliContext): Promise<void> {
  const { contextName, createContext, removeContext } = await import('../swarm/docker-context.ts');
  await createContext(name, socket, context);
  try {
    print(context, [ON_CONTROLLER_HOST.listNodes(contextName(name)), `or: export DOCKER_HOST=unix://${socket}`]);
    printStderr(context, 'Open until you press Ctrl-C.');
    if (await untilDeleted(name, statusDir, context)) printStderr(context, `${name} was deleted or released.`);
  } finally {
    await removeContext(name, context);
  }
}

/**
 * Resolves to true when the cluster is deleted, since the docker context must not outlive it, and to false when the
 * command is interrupted.
 */
async function untilDeleted(name: string, statusDir: string, { clock, signal }: CliContext): Promise<boolean> {
  const { watchFleet } = await import('../../report/watch-fleet.ts');
  for await (const { clusters } of watchFleet({ statusDir, clock, signal })) {
    if (clusters.some((file) => file.metadata.name === name && file.status.phase === 'Deleted')) return true;
  }
  return false;
}
