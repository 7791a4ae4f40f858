import type { Command } from 'commander';
import { badInput, EXIT } from '../../base/exit.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import { SKEP, UNNAMED_CLUSTER } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { readStatus } from '../../report/status-files.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type PathFlags, pathsOf } from '../files/paths.ts';
import { type NameSources, resolveService } from '../names/resolve-service.ts';
import { registrationOf } from '../registration.ts';
import { type InstalledCluster, installedClusters } from './installed-clusters.ts';
import { assertNotMisrouted, checkStatusIsCurrent } from './misrouted-request.ts';
import { instanceTablesOf, pathsOnInstance } from './table-route.ts';

interface Flags extends PathFlags {
  readonly sync?: true;
  readonly file?: string;
  readonly observed?: string;
  /** With it, `rm` needs no spec. */
  readonly region?: string;
}

/**
 * Runs a command where its registration says, if its cluster has an installed controller.
 * @param action runs the command on this computer, and takes the arguments that commander gives to an action
 */
export async function routeCommand<A extends readonly unknown[]>(
  command: Command,
  argv: readonly string[],
  context: CliContext,
  action: (...args: A) => Promise<number>,
): Promise<number> {
  const sources: NameSources = {
    statusOf: async (name, { status }) => (await readStatus(status, name))?.status,
    async backupsOf(name, paths) {
      const { listSnapshots } = await import('../backup/list-snapshots.ts');
      return (await listSnapshots(name, name, paths, context)).snapshots;
    },
  };
  async function run(): Promise<number> {
    await resolveService(command, argv, sources, context);
    const args: readonly unknown[] = [...command.processedArgs, command.opts(), command];
    return action(...(args as A));
  }
  const flags = command.opts<Flags>();
  const { runs, editsFiles, needsPush, needsCurrentStatus, lifecycle, usesEngines } = registrationOf(command);
  if (context.env.SKEP_INSTALLED) {
    if (!editsFiles) return run();
    const cluster = command.registeredArguments[0]?.name() === 'name' ? command.processedArgs[0] : undefined;
    throw badInput(
      `This command edits the cluster's files, which are read-only on a manager. Run it in the directory with your specs, and then commit the change or send it: ${SKEP.push(cluster ?? UNNAMED_CLUSTER)}`,
    );
  }
  if (context.env.SKEP_GIT && editsFiles && flags.specs === undefined)
    throw badInput(
      "This command edits the cluster's files, which the controller resets to the latest commit (SKEP_GIT). Run it in your own clone, and then commit and push the change.",
    );
  if (runs === 'here' || flags.observed !== undefined) return run();
  const paths = pathsOf(flags, context);
  const installed = await installedClusters(paths.specs, context);
  const isLocal = runs === 'onStatusCopy';
  const [first] = command.processedArgs as readonly unknown[];
  if (
    !isLocal &&
    flags.region === undefined &&
    typeof first === 'string' &&
    installed.every((each) => each.name !== first)
  )
    await assertNotMisrouted(first, paths, context);
  const hasSpecErrors =
    needsCurrentStatus === 'toReport' &&
    (await checkStatusIsCurrent(typeof first === 'string' ? first : undefined, installed, paths, context));
  if (hasSpecErrors && installed.length === 0) command.setOptionValue('isControllerUnknown', true);
  const isCurrent = !isLocal || needsCurrentStatus !== undefined || flags.sync === true;
  const runOn = (directory: string): Promise<number> => {
    command.setOptionValue('status', directory);
    if (directory !== paths.status) command.setOptionValue('statusCopy', paths.status);
    return run();
  };
  if (installed.length === 0) return withOwnStatuses(isCurrent, paths, context, runOn);
  const { clusters, hasOthers } = await clustersOf(command, installed, paths.specs, context);
  const [cluster] = clusters;
  if (cluster === undefined) return withOwnStatuses(isCurrent, paths, context, runOn);
  const { spec } = cluster.document;
  const isOnOneInstance = runsOnInstance(spec) && clusters.length === 1 && !hasOthers;
  if (isOnOneInstance && lifecycle !== undefined) return run();
  // A mere edit needs no credentials, and the push that follows it has its own check.
  if (isOnOneInstance && (!editsFiles || isCurrent))
    await (await import('../aws/own-cluster.ts')).checkOwnCluster(spec, context);
  command.setOptionValue('instances', instanceTablesOf(clusters.map(({ document }) => document.spec)));
  if (isOnOneInstance) command.setOptionValue('state', `dynamodb://${pathsOnInstance(paths, spec).table}`);
  if (lifecycle === 'deletes')
    throw badInput(`skep runs on the managers of ${cluster.name}. Remove it first: ${SKEP.uninstall(cluster.name)}`);

  if (isLocal || isOnOneInstance) {
    const { withStatusMirror } = await import('./status-mirror.ts');
    return withStatusMirror(
      { clusters, hasOthers, needsCurrent: isCurrent, usesEngines },
      paths,
      context,
      async (directory, mirror) => {
        command.setOptionValue('mirror', mirror);
        const code = await runOn(directory);
        // The other commands that edit files call `deliverEdit`.
        if (code === EXIT.success && needsPush)
          printStderr(context, `If files changed, the managers need them: ${SKEP.push(cluster.name)}`);
        return code;
      },
    );
  }
  if (hasOthers || clusters.length > 1) {
    for (const each of clusters)
      printStderr(context, `Another controller has the events of ${each.name}: ${SKEP.events(each.name)}`);
    return run();
  }
  const { forwardCommand } = await import('./forward-command.ts');
  return forwardCommand(cluster, command, argv, paths, context);
}

/** Calls `use` with the local controller's status directory or, with `--state dynamodb://`, a mirror of the table. */
async function withOwnStatuses(
  needsCurrent: boolean,
  paths: Paths,
  context: CliContext,
  use: (status: string) => Promise<number>,
): Promise<number> {
  if (paths.table === undefined) return use(paths.status);
  const { withTableMirror } = await import('./status-mirror.ts');
  return withTableMirror({ table: paths.table, needsCurrent }, paths, context, use);
}

/** The installed clusters that a command is about, and whether it is also about others. */
async function clustersOf(
  command: Command,
  installed: readonly InstalledCluster[],
  specs: string,
  { cwd }: CliContext,
): Promise<{ readonly clusters: readonly InstalledCluster[]; readonly hasOthers: boolean }> {
  const [first] = command.processedArgs as readonly unknown[];
  if (typeof first === 'string' || !registrationOf(command).coversAllClusters)
    return { clusters: installed.filter(({ name }) => name === first), hasOthers: false };
  const { allLocatedSpecs, readSpecsOrCluster } = await import('../../spec-files/spec-files.ts');
  const given = [first, command.opts<Flags>().file].flat().filter((path) => typeof path === 'string');
  const files = await Promise.all(
    (given.length > 0 ? given : [specs]).map((path) => readSpecsOrCluster(path, specs, cwd)),
  );
  const names = allLocatedSpecs(files.flat()).map(({ document }) => document.name);
  const clusters = installed.filter(({ name }) => names.some((each) => each === name));
  return { clusters, hasOthers: names.length > clusters.length };
}

/** For `skep` without a command: calls `use` with a status directory that includes the installed clusters. */
export async function withFleetStatuses(
  context: CliContext,
  use: (status: string) => Promise<number>,
): Promise<number> {
  const paths = pathsOf({}, context);
  const clusters = await installedClusters(paths.specs, context);
  if (clusters.length === 0) return withOwnStatuses(true, paths, context, use);
  const [{ withStatusMirror }, { allLocatedSpecs, readSpecDirectory }] = await Promise.all([
    import('./status-mirror.ts'),
    import('../../spec-files/spec-files.ts'),
  ]);
  const hasOthers = allLocatedSpecs(await readSpecDirectory(paths.specs)).length > clusters.length;
  return withStatusMirror({ clusters, hasOthers, needsCurrent: true }, paths, context, use);
}
