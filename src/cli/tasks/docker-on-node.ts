import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { OpenCluster } from '../../operations/containers/open-cluster.ts';
import type { CliContext } from '../context.ts';
import { runDocker } from '../swarm/run-docker.ts';

/**
 * The client needs one connection for requests and one for the streams, and skep one to verify that an exec has finished. They
 * are opened while the client starts.
 */
const connectionsFor = ([command]: readonly string[]): number => (command === 'exec' ? 3 : 2);

/**
 * Runs the docker client against the engine of one node, so that flags, terminals and exit codes are docker's own.
 * @param prefix see `runDocker`
 */
export async function runDockerOnNode(
  { provider, file }: OpenCluster,
  machine: MachineId,
  args: readonly string[],
  context: CliContext,
  prefix?: string,
): Promise<number> {
  // Never aborted: on a signal, the client is stopped before its connections are closed.
  const { signal } = new AbortController();
  const connect = () => provider.reach(file.metadata.name as ClusterName, machine, null, signal);
  const preopened = Array.from({ length: connectionsFor(args) }, connect);
  const target = {
    name: machine,
    dial: () => preopened.shift() ?? connect(),
    errorPrefix: `${machine} cannot be reached`,
  };
  try {
    return await runDocker(target, args, context, prefix);
  } finally {
    for (const unused of await Promise.all(preopened)) if (unused.ok) unused.value.destroy();
  }
}
