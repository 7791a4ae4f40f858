import { badInput, EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import { awsCommandsOf } from '../../model/diagnosis.ts';
import type { Paths } from '../../model/paths.ts';
import { branch, drawTree } from '../../report/branch.ts';
import { assertFleetComplete } from '../../report/complete-fleet.ts';
import { fleetTree } from '../../report/fleet-tree.ts';
import { paintFor, tableWidthOf, widthOf } from '../../report/paint.ts';
import { type Fleet, readFleet } from '../../report/status-files.ts';
import { type AddCommand, print } from '../command.ts';
import type { CliContext, StatusMirror } from '../context.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { outputOption } from '../flags.ts';
import { installedClusters } from '../remote/installed-clusters.ts';
import { wideTables } from '../render/wide.ts';

interface Flags extends PathFlags {
  readonly output: 'tree' | 'wide' | 'json' | 'yaml';
  readonly watch?: true;
  readonly all?: true;
  /** Not a flag: `routeCommand` sets it if errors in a spec hide where the controller runs. */
  readonly isControllerUnknown?: true;
  /** Not a flag: `routeCommand` sets it. */
  readonly mirror?: StatusMirror;
}

export const addStatus: AddCommand = ({ register, context, action }) => {
  const command = register('status', { runs: 'onStatusCopy', needsCurrentStatus: 'toReport', coversAllClusters: true })
    .description('Show cluster status, problems first. Reads the status files; needs no controller.')
    .argument('[name]', 'one cluster (default: all)')
    .addOption(outputOption('tree', 'wide', 'json', 'yaml'))
    .option('-a, --all', 'show every cluster and stack in full, including healthy ones')
    .option('-w, --watch', 'watch the status and the progress of each node until Ctrl-C');
  withPaths(command, 'status').action(
    action(async (name: string | undefined, flags: Flags) => {
      const paths = pathsOf(flags, context);
      const { status } = paths;
      const reportDifferences = () => warnOfUnsentEdits(name, paths, { ...context, mirror: flags.mirror });
      if (flags.watch) {
        await reportDifferences();
        const { watchStatus } = await import('../live/watch-status.ts');
        const { all = false, isControllerUnknown = false } = flags;
        return watchStatus({ statusDir: status, name: name ?? null, all, isControllerUnknown }, context);
      }
      const fleet = await readFleet(status);
      if (name !== undefined && fleet.clusters.every(({ metadata }) => metadata.name !== name))
        await (await import('../names/stack-for-cluster.ts')).assertNotAStack(name, fleet, paths.specs);
      const shown = name === undefined ? fleet : filterToCluster(fleet, name, paths);
      await printFleet(shown, flags, { name: name ?? null, statusDir: status }, context);
      await reportDifferences();
      if (name === undefined) assertFleetComplete(fleet, status);
      return EXIT.success;
    }),
  );
};

async function warnOfUnsentEdits(name: string | undefined, paths: Paths, context: CliContext): Promise<void> {
  const installed = await installedClusters(paths.specs, context);
  if (installed.length === 0) return;
  const [{ reportUnsentEdits }, { allLocatedSpecs, readSpecDirectory }] = await Promise.all([
    import('../remote/unsent-edits.ts'),
    import('../../spec-files/spec-files.ts'),
  ]);
  const shown = allLocatedSpecs(await readSpecDirectory(paths.specs)).filter(
    ({ document }) => name === undefined || document.name === name,
  );
  await reportUnsentEdits(shown, 'status', paths, context);
}

/** Narrows the fleet to one cluster. Throws if that cluster has no status. */
function filterToCluster(fleet: Fleet, name: string, { status: statusDir, statusCopy, table }: Paths): Fleet {
  const clusters = fleet.clusters.filter((file) => file.metadata.name === name);
  if (clusters.length > 0) return { ...fleet, clusters, source: null, unreadable: [] };
  assertFleetComplete(fleet, statusDir);
  const clusterNames = fleet.clusters.map((file) => file.metadata.name).join(', ') || 'none';
  if (statusCopy === undefined) throw badInput(`no status for ${name} in ${statusDir} (found: ${clusterNames})`);
  // The directory is only a temporary mirror.
  const place = table === undefined ? 'on its managers' : `in the DynamoDB table ${table}`;
  throw badInput(
    `no status for ${name} ${place} (found: ${clusterNames}). If the cluster is declared and its controller is running, try again in a minute.`,
  );
}

async function printFleet(
  fleet: Fleet,
  flags: Flags,
  { name, statusDir }: { readonly name: string | null; readonly statusDir: string },
  context: CliContext,
): Promise<void> {
  const { stdout, env, clock } = context;
  const width = widthOf(stdout, env);
  const paint = paintFor(stdout, env);
  if (flags.output === 'tree') {
    const { all = false, isControllerUnknown = false } = flags;
    const tree = fleetTree(fleet, { now: clock.now(), all, isControllerUnknown });
    const isEmpty = fleet.controller === null && fleet.clusters.length === 0 && !fleet.isIncomplete;
    const hint = branch(
      '',
      `no status has been written to ${statusDir}`,
      `to set up a cluster: ${SKEP.init('root@SERVER')}`,
    );
    const starting = branch('', 'the controller has not reported on any cluster yet', '');
    const roots = isEmpty ? [...tree, hint] : tree.length === 0 ? [starting] : tree;
    const commands = awsCommandsOf(
      fleet.clusters.flatMap(({ status }) => [...status.drift, ...status.holds, ...(status.notices ?? [])]),
    );
    return print(context, drawTree(roots, width, paint, commands));
  }
  if (flags.output === 'wide') return print(context, wideTables(fleet.clusters, tableWidthOf(stdout, env)));
  const list = { apiVersion: 'skep/v1alpha1', kind: 'ClusterStatusList', items: fleet.clusters };
  const value = name === null ? list : fleet.clusters[0];
  const { printableJson, printableYaml } = await import('../../report/printable.ts');
  print(context, flags.output === 'json' ? printableJson(value) : await printableYaml(value));
}
