import { EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import { nodesReady } from '../../report/cluster-branch.ts';
import { assertFleetComplete } from '../../report/complete-fleet.ts';
import { headlineOf } from '../../report/headline.ts';
import { tableWidthOf } from '../../report/paint.ts';
import { printable, printableDeep, printableJson } from '../../report/printable.ts';
import { startControllerAdvice } from '../../report/start-controller.ts';
import { type Fleet, isAlive, readFleet } from '../../report/status-files.ts';
import {
  allLocatedSpecs,
  describeSpecLocation,
  readSpecDirectory,
  type SpecFile,
} from '../../spec-files/spec-files.ts';
import { type AddCommand, print, printStderr } from '../command.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { outputOption } from '../flags.ts';
import { drawTable } from '../render/table.ts';

interface Flags extends PathFlags {
  readonly output: 'table' | 'json';
  /** Not a flag: `routeCommand` sets it if errors in a spec hide where the controller runs. */
  readonly isControllerUnknown?: true;
}

interface Row {
  readonly name: string;
  readonly provider: string | null;
  readonly phase: string | null;
  /** The phase, or the worst problem: `StackFailed`. */
  readonly status: string | null;
  readonly nodes: string | null;
  /** `path:line`, or null if the cluster spec was removed. */
  readonly declared: string | null;
}

export const addLs: AddCommand = ({ register, context, action }) => {
  const command = register('ls', { runs: 'onStatusCopy', needsCurrentStatus: 'toReport', coversAllClusters: true })
    .description('List all clusters that are declared or exist.')
    .addOption(outputOption('table', 'json'));
  withPaths(command, 'specs', 'status').action(
    action(async (flags: Flags) => {
      const { specs, status } = pathsOf(flags, context);
      const [files, fleet] = await Promise.all([readSpecDirectory(specs), readFleet(status)]);
      const rows = listRows(files, fleet);
      if (flags.output === 'json') print(context, printableJson({ kind: 'ClusterList', items: rows }));
      else print(context, table(printableDeep(rows), tableWidthOf(context.stdout, context.env)));
      const unparsed = files.filter(
        (file) => file.errors.length > 0 || file.documents.some(({ name }) => name === null),
      );
      for (const { path, shown } of unparsed)
        printStderr(
          context,
          printable(`${shown} has errors, so its clusters may be missing here: ${SKEP.validate(path)}`),
        );
      if (fleet.clusters.length > 0 && !isAlive(fleet.controller, context.clock.now()))
        printStderr(
          context,
          flags.isControllerUnknown
            ? 'This is the last known state.'
            : `No controller is running, so this is the last known state. ${startControllerAdvice(fleet.controller)}`,
        );
      assertFleetComplete(fleet, status);
      return EXIT.success;
    }),
  );
};

function listRows(files: readonly SpecFile[], fleet: Fleet): readonly Row[] {
  const statuses = new Map(fleet.clusters.map((file) => [file.metadata.name, file.status]));
  const declared = allLocatedSpecs(files).flatMap((located): Row[] => {
    const { name, spec } = located.document;
    if (name === null) return [];
    const clusterStatus = statuses.get(name);
    const provider = spec?.spec.provider ?? clusterStatus?.provider ?? null;
    return [
      {
        name,
        provider,
        phase: clusterStatus?.phase ?? null,
        status: clusterStatus ? headlineOf(clusterStatus).code : null,
        nodes: clusterStatus ? nodesReady(clusterStatus) : null,
        declared: describeSpecLocation(located),
      },
    ];
  });
  const declaredNames = new Set(declared.map(({ name }) => name));
  const undeclared = fleet.clusters
    .filter(({ metadata }) => !declaredNames.has(metadata.name as Row['name']))
    .map(({ metadata: { name }, status: { provider, phase }, status }): Row => {
      // A controller that follows git has the specs in a checkout of its own.
      const source = fleet.controller?.git && status.specHash !== null ? status.source : null;
      const declared = source && `${source.path}:${source.line}`;
      return { name, provider, phase, status: headlineOf(status).code, nodes: nodesReady(status), declared };
    });
  return [...declared, ...undeclared].sort((a, b) => (a.name < b.name ? -1 : 1));
}

function table(rows: readonly Row[], width: number): readonly string[] {
  const cells = rows.map(({ name, provider, status, nodes, declared }) => [
    name,
    isSimulated(provider) ? '(simulated)' : (provider ?? '?'),
    status ?? 'no status',
    nodes ?? '-',
    declared ?? 'spec missing',
  ]);
  return drawTable(['NAME', 'PROVIDER', 'STATUS', 'NODES', 'DECLARED IN'], cells, width);
}
