import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { MachineId } from '../../model/ids.ts';
import { describeProblem } from '../../model/problem.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import type { ClusterSession } from '../../operations/cluster-session.ts';
import { printable } from '../../report/printable.ts';
import { readStatus } from '../../report/status-files.ts';
import { type AddCommand, print } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';

export const addCrash: AddCommand = ({ register, context, action }) => {
  const command = register('crash', { runs: 'onLeader' })
    .description('Destroy a node of a simulated cluster without a drain, to watch the cluster heal.')
    .argument('<name>', 'a cluster with provider simulated')
    .argument('[node]', 'the node to destroy (default: a worker)');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, node: string | undefined, flags: PathFlags) => {
      const paths = pathsOf(flags, context);
      // Checked before the provider is opened, so that this command never connects to a real cluster.
      const provider = (await readStatus(paths.status, name))?.status.provider;
      if (provider && !isSimulated(provider))
        throw badInput(`${name} has provider ${provider}, and only nodes of simulated clusters can be crashed`);
      const { withCluster } = await import('../intents/with-cluster.ts');
      const destroyed = await withCluster(name, paths, context, (session) => destroy(session, node, context.signal));
      print(context, printable(`Destroyed ${destroyed}. To watch its replacement, run: ${SKEP.status(name)}`));
      return EXIT.success;
    }),
  );
};

async function destroy(session: ClusterSession, node: string | undefined, signal: AbortSignal): Promise<MachineId> {
  const { name, provider, ref, view } = session;
  const { machines } = view.infrastructure;
  const machine = machines.find(({ id, pool }) => (node === undefined ? pool !== 'managers' : id === node));
  if (!machine) {
    const nodeNames = machines.map(({ id }) => id).join(', ') || 'none';
    throw badInput(`${name} has no ${node === undefined ? 'worker' : `node ${node}`} (nodes: ${nodeNames})`);
  }
  const removed = await provider.infrastructure.removeMachine(ref, machine.id, signal);
  if (!removed.ok) throw new CliError(`cannot destroy ${machine.id}: ${describeProblem(removed.problem)}`);
  return machine.id;
}
