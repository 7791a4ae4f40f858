import type { Command } from 'commander';
import { badInput, EXIT } from '../../base/exit.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import { SKEP, UNNAMED_CLUSTER } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type PathFlags, pathsOf } from '../files/paths.ts';
import { type InstalledCluster, installedClusters } from './installed-clusters.ts';
import { assertNotMisrouted, checkStatusIsCurrent } from './misrouted-request.ts';
import { instanceTablesOf, pathsOnInstance } from './table-route.ts';

/**
 * Decides where a command runs if its cluster's skep is installed on the managers. A command that takes `--status` and
 * a cluster name as its first argument runs on the leader, unless it is listed here. If the controller has its own
 * instance, every command runs here, and uses the controller's table.
 */

/** These find the managers themselves, or have nothing to do with them. */
const UNROUTED = ['run', 'init', 'install', 'uninstall', 'push', 'web', 'release', 'create'];

/** These need this computer's files, terminal or ports. They run here, on a copy of the leader's status files. */
const LOCAL = [
  ...['status', 'ls', 'wait', 'plan'],
  ...['exec', 'logs', 'forward', 'docker', 'connect', 'doctor'],
  ...['adopt', 'trust', 'scale', 'update', 'up', 'deploy'],
];

/** These write to the specs directory, which on a manager is a snapshot that the next push or failover replaces. */
const EDITING = [
  'deploy',
  'set-image',
  'scale',
  'update',
  'up',
  'create',
  'rm',
  'init',
  'adopt',
  'trust',
  'release',
  'install',
  'uninstall',
];

/** Without a cluster name, these cover all clusters. */
const FLEET_WIDE = ['status', 'ls', 'wait', 'plan', 'events'];

/** An outdated status would make these report something that they did not observe. */
const NEEDS_CURRENT_STATUS = ['status', 'ls', 'wait'];

interface Flags extends PathFlags {
  readonly for?: unknown;
  readonly to?: unknown;
  readonly sync?: true;
  readonly file?: string;
  readonly observed?: string;
  /** With it, `rm` needs no spec. */
  readonly region?: string;
}

/** @param run runs the command on this computer, with the options that `command` has at that time */
export async function routeCommand(
  command: Command,
  argv: readonly string[],
  context: CliContext,
  run: () => Promise<number>,
): Promise<number> {
  const name = command.name();
  const flags = command.opts<Flags>();
  const isTopLevel = command.parent?.parent === null;
  // `scale --for` is a request to the controller, not an edit.
  const isTemporaryScale = name === 'scale' && flags.for !== undefined;
  const isFirstBackup = name === 'backup' && flags.to !== undefined;
  const isEditing = isTopLevel && (EDITING.includes(name) || isFirstBackup) && !isTemporaryScale;
  if (context.env.SKEP_INSTALLED) {
    if (!isEditing) return run();
    const cluster = command.registeredArguments[0]?.name() === 'name' ? command.processedArgs[0] : undefined;
    throw badInput(
      `This command edits the cluster's files, which are read-only on a manager. Run it in the directory with your specs, and then commit the change or send it: ${SKEP.push(cluster ?? UNNAMED_CLUSTER)}`,
    );
  }
  if (context.env.SKEP_GIT && isEditing && flags.specs === undefined)
    throw badInput(
      "This command edits the cluster's files, which the controller resets to the latest commit (SKEP_GIT). Run it in your own clone, and then commit and push the change.",
    );
  const isRouted = isTopLevel && command.options.some(({ long }) => long === '--status');
  if (!isRouted || UNROUTED.includes(name) || flags.observed !== undefined) return run();
  const paths = pathsOf(flags, context);
  const installed = await installedClusters(paths.specs, context);
  const isLocal = (LOCAL.includes(name) && !isTemporaryScale) || isFirstBackup;
  const [first] = command.processedArgs as readonly unknown[];
  if (
    !isLocal &&
    flags.region === undefined &&
    typeof first === 'string' &&
    installed.every((each) => each.name !== first)
  )
    await assertNotMisrouted(first, paths, context);
  const hasSpecErrors =
    NEEDS_CURRENT_STATUS.includes(name) &&
    (await checkStatusIsCurrent(typeof first === 'string' ? first : undefined, installed, paths, context));
  if (hasSpecErrors && installed.length === 0) command.setOptionValue('isControllerUnknown', true);
  const isCurrent =
    !isLocal || NEEDS_CURRENT_STATUS.includes(name) || flags.sync === true || name === 'deploy' || isFirstBackup;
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
  // These two create and delete the controller, and read its statuses themselves.
  if (isOnOneInstance && ['up', 'rm'].includes(name)) return run();
  // A mere edit needs no credentials, and the push that follows it has its own check.
  if (isOnOneInstance && (!EDITING.includes(name) || isCurrent))
    await (await import('../aws/own-cluster.ts')).checkOwnCluster(spec, context);
  command.setOptionValue('instances', instanceTablesOf(clusters.map(({ document }) => document.spec)));
  if (isOnOneInstance) command.setOptionValue('state', `dynamodb://${pathsOnInstance(paths, spec).table}`);
  if (name === 'rm')
    throw badInput(`skep runs on the managers of ${cluster.name}. Remove it first: ${SKEP.uninstall(cluster.name)}`);

  if (isLocal || isOnOneInstance) {
    const { withStatusMirror } = await import('./status-mirror.ts');
    return withStatusMirror({ clusters, hasOthers, needsCurrent: isCurrent }, paths, context, async (directory) => {
      const code = await runOn(directory);
      // The other commands that edit files call `deliverEdit`.
      if (code === EXIT.success && ['adopt', 'trust'].includes(name))
        printStderr(context, `If files changed, the managers need them: ${SKEP.push(cluster.name)}`);
      return code;
    });
  }
  if (hasOthers || clusters.length > 1) {
    for (const each of clusters)
      printStderr(context, `Another controller has the events of ${each.name}: ${SKEP.events(each.name)}`);
    return run();
  }
  const { forwardCommand } = await import('./forward-command.ts');
  return forwardCommand(cluster, command, argv, context);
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
  if (typeof first === 'string' || !FLEET_WIDE.includes(command.name()))
    return { clusters: installed.filter(({ name }) => name === first), hasOthers: false };
  const { allLocatedSpecs, readSpecArgument } = await import('../../spec-files/spec-files.ts');
  const given = [first, command.opts<Flags>().file].flat().filter((path) => typeof path === 'string');
  const files = await Promise.all((given.length > 0 ? given : [specs]).map((path) => readSpecArgument(path, cwd)));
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
