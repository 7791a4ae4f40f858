import { badInput } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import { type AddCommand, printStderr } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { OPTIONAL_CLUSTER } from '../registration.ts';
import { collectRepeated, dockerFlags } from '../tasks/docker-flags.ts';

interface Flags extends PathFlags {
  readonly node?: string;
  readonly detach?: true;
  readonly interactive?: true;
  readonly tty?: true;
}

export const addExec: AddCommand = ({ register, context, action }) => {
  const command = register('exec', {
    runs: 'onStatusCopy',
    usesEngines: true,
    ownArguments: 2,
    mayOmitCluster: (_, dashesAt) => dashesAt !== 2,
    service: { ifAmbiguous: 'refuse', staysInProject: true },
  })
    .description(
      "Run a command in a task on any node, like docker exec, e.g. skep exec db -- psql. Exits with the command's exit code, or non-zero if the connection is lost.",
    )
    .argument('[name]', OPTIONAL_CLUSTER)
    .argument('<task>', 'a service, or one of its tasks: web.2 or shop_web.2')
    .argument('[command...]', "the command and its arguments; skep's own options go before it")
    .option('--node <name>', 'only a task on this node')
    .option('-i, --interactive', 'attach stdin; the default without -t and -d')
    .option('-t, --tty', 'allocate a terminal; the default in a terminal without -i and -d')
    .option('-d, --detach', 'run the command in the background')
    .option('--detach-keys <keys>', 'key sequence for detaching')
    .option('-e, --env <NAME=value>', 'set a variable; may be repeated', collectRepeated)
    .option('--env-file <file>', 'read variables from a file; may be repeated', collectRepeated)
    .option('--privileged', 'give the command extended privileges')
    .option('-u, --user <name>', 'user, as name|uid[:group|gid]')
    .option('-w, --workdir <dir>', 'working directory in the container');
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string, task: string, args: readonly string[], flags: Flags) => {
      if (args.length === 0) throw badInput(`No command was given. To open a shell: ${SKEP.exec(name, task, 'sh')}`);
      const [{ openNodes }, { logInEarly }] = await Promise.all([
        import('../swarm/open-cluster.ts'),
        import('../../operations/containers/log-in-early.ts'),
      ]);
      const { isStdinTTY, stdout } = context;
      const hasNoModeFlags = !flags.interactive && !flags.tty && !flags.detach;
      const defaultFlags = hasNoModeFlags ? ['--interactive', ...(isStdinTTY && stdout.isTTY ? ['--tty'] : [])] : [];
      const skepFlags = ['--node', '--specs', '--status', '--state'];
      const execFlags = [...defaultFlags, ...dockerFlags(command, skepFlags)];
      const connection = await openNodes(name, pathsOf(flags, context), context);
      try {
        const selector = { task, node: flags.node };
        await logInEarly(selector, connection, context.signal);
        const [{ findTask }, { runDockerOnNode }] = await Promise.all([
          import('../../operations/containers/find-task.ts'),
          import('../tasks/docker-on-node.ts'),
        ]);
        const { machine, container } = await findTask(selector, connection, context);
        const replicas = connection.file.status.services?.find((service) => service.name === task)?.running ?? 0;
        if (replicas > 1 && context.stderr.isTTY) printStderr(context, `Using task ${container} on ${machine}.`);
        return await runDockerOnNode(connection, machine, ['exec', ...execFlags, container, ...args], context);
      } finally {
        await connection.provider.close();
      }
    }),
  );
};
