import { CliError, EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { ClusterName } from '../../model/ids.ts';
import { type AddCommand, print, printStderr } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { OPTIONAL_CLUSTER } from '../registration.ts';

export const addForward: AddCommand = ({ register, context, action }) => {
  const command = register('forward', {
    runs: 'onStatusCopy',
    mayOmitCluster: ([, second = '', third]) => third === undefined || /^\d/.test(second),
    service: { ifAmbiguous: 'refuse' },
  })
    .description(
      'Forward ports on 127.0.0.1 to a task on any node until Ctrl-C, like ssh -L, e.g. skep forward db 5432',
    )
    .argument('[name]', OPTIONAL_CLUSTER)
    .argument('<task>', 'a service, or one of its tasks: db.1 or shop_db.1')
    .argument('<ports...>', 'task port, or LOCAL:REMOTE to listen on a different local port')
    .option('--node <name>', 'only a task on this node');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, task: string, ports: readonly string[], flags: PathFlags & { node?: string }) => {
      const [{ openNodes }, { forwardPort, PortUnavailableError, parsePair }, { createTaskDial }] = await Promise.all([
        import('../swarm/open-cluster.ts'),
        import('../../operations/containers/forward-ports.ts'),
        import('../../operations/containers/dial-task.ts'),
      ]);
      const pairs = ports.map(parsePair);
      const connection = await openNodes(name, pathsOf(flags, context), context);
      const closers: (() => void)[] = [];
      try {
        const dial = createTaskDial(name as ClusterName, { task, node: flags.node }, connection, context);
        closers.push(dial.close);
        const { container, machine } = await dial.find();
        for (const pair of pairs) {
          const onError = (reason: string): void => printStderr(context, `${task}:${pair.remote}: ${reason}`);
          const listener = await forwardPort(pair, dial.connect, onError).catch((error: Error) => {
            if (!(error instanceof PortUnavailableError)) throw error;
            // Port 0 makes the OS choose a free port.
            throw new CliError(`${error.message}: ${SKEP.forward(name, task, `0:${pair.remote}`)}`);
          });
          closers.push(listener.close);
          print(context, `127.0.0.1:${listener.port} -> ${container}:${pair.remote} on ${machine}`);
        }
        printStderr(context, 'Open until you press Ctrl-C.');
        await new Promise<void>((resolve) => {
          if (context.signal.aborted) resolve();
          context.signal.addEventListener('abort', () => resolve(), { once: true });
        });
        return EXIT.success;
      } finally {
        for (const close of closers) close();
        await connection.provider.close();
      }
    }),
  );
};
