import { CliError, EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { tableWidthOf } from '../../report/paint.ts';
import { printable, printableJson } from '../../report/printable.ts';
import { startControllerAdvice } from '../../report/start-controller.ts';
import { isAlive, readController } from '../../report/status-files.ts';
import { type AddCommand, print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { outputOption } from '../flags.ts';
import { OPTIONAL_CLUSTER } from '../registration.ts';

interface Flags extends PathFlags {
  readonly output: 'table' | 'json';
  readonly usage: boolean;
}

export const addPs: AddCommand = ({ register, context, action }) => {
  const command = register('ps', {
    runs: 'onLeader',
    mayOmitCluster: (args) => args.length <= 1,
    service: { ifAmbiguous: 'useProjectName' },
  })
    .description("List a cluster's services with their health, or one service's tasks with exit codes, CPU and memory.")
    .argument('[name]', OPTIONAL_CLUSTER)
    .argument('[service]', 'the service whose tasks to list')
    .option('--no-usage', 'do not measure CPU and memory, which takes about two seconds')
    .addOption(outputOption('table', 'json'));
  withPaths(command, 'specs', 'status', 'state').action(
    action((cluster: string, service: string | undefined, flags: Flags) => {
      const paths = pathsOf(flags, context);
      return service === undefined
        ? listServices(cluster, paths, flags, context)
        : listTasks({ cluster, service, paths }, flags, context);
    }),
  );
};

async function listServices(cluster: string, paths: Paths, flags: Flags, context: CliContext): Promise<number> {
  const [{ expectStatus }, { serviceRowsOf }, { servicesTable }] = await Promise.all([
    import('../swarm/open-cluster.ts'),
    import('../../report/services.ts'),
    import('../services/tables.ts'),
  ]);
  const { stdout, env, clock } = context;
  const { status } = await expectStatus(cluster, paths);
  const rows = serviceRowsOf(status);
  if (flags.output === 'json') print(context, printableJson({ kind: 'ServiceList', items: rows }));
  else print(context, servicesTable(rows, clock.now(), tableWidthOf(stdout, env), status.imageLabels));
  const failing = rows.find(({ cause, health }) => cause || health === 'Missing');
  if (failing && flags.output === 'table')
    printStderr(context, printable(`For the diagnosis: ${SKEP.explain(cluster, failing.name)}`));
  if (status.staleSince) printStderr(context, printable(`The swarm has not been observed since ${status.staleSince}.`));
  if (!isAlive(await readController(paths.status), clock.now()))
    printStderr(
      context,
      `No controller is running, so this is the last known state. ${startControllerAdvice(status.controller)}`,
    );
  return EXIT.success;
}

async function listTasks(
  target: { readonly cluster: string; readonly service: string; readonly paths: Paths },
  flags: Flags,
  context: CliContext,
): Promise<number> {
  const [{ withService }, { readUsage }, { tasksTable }] = await Promise.all([
    import('../services/with-service.ts'),
    import('../../operations/services/details.ts'),
    import('../services/tables.ts'),
  ]);
  const { stdout, env, clock, signal } = context;
  return withService(target, context, async ({ name, tasks, unavailable }, access) => {
    if (unavailable !== null) throw new CliError(`Cannot list the tasks of ${name}: ${unavailable}.`);
    const usage = flags.usage ? await readUsage(access, tasks, signal) : null;
    const items = tasks.map((task) => ({ ...task, usage: usage?.[task.id] ?? null }));
    if (flags.output === 'json') print(context, printableJson({ kind: 'TaskList', items }));
    else
      print(context, tasksTable(tasks, usage, clock.now(), tableWidthOf(stdout, env), access.file.status.imageLabels));
    return EXIT.success;
  });
}
