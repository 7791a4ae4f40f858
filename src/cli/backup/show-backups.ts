import { badInput, EXIT } from '../../base/exit.ts';
import { formatByteSize } from '../../model/bytes.ts';
import {
  goodSnapshots,
  isRestorable,
  nodeOf,
  type Snapshot,
  snapshotsWithFormerNames,
  swarmOf,
  TAG,
} from '../../model/data/snapshot.ts';
import { isoTime } from '../../model/iso-time.ts';
import type { Paths } from '../../model/paths.ts';
import { tableWidthOf } from '../../report/paint.ts';
import { printable, printableDeep, printableJson } from '../../report/printable.ts';
import { span } from '../../report/time.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { drawTable } from '../render/table.ts';
import { listSnapshots } from './list-snapshots.ts';

interface Query {
  readonly name: string;
  /** The cluster that created the backups. */
  readonly sourceCluster: string;
  readonly service: string | undefined;
  readonly output: 'table' | 'json';
}

const HEADER = ['SERVICE', 'TIME', 'AGE', 'SIZE', 'METHOD', 'STATE', 'SNAPSHOT', 'SWARM', 'NODE'];

/** Prints the backups by service, oldest first. */
export async function showBackups(
  { name, sourceCluster, service, output }: Query,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { snapshots, hasRepository, repository, swarm } = await listSnapshots(name, sourceCluster, paths, context);
  const backups = snapshots.filter(({ marks }) => !marks.includes(TAG.moving));
  const services = [...new Set(backups.map((backup) => backup.service))].sort();
  if (service !== undefined && services.length > 0 && !services.includes(service))
    throw badInput(
      `${repository} has no backups of ${service} in cluster ${sourceCluster} (found: ${services.join(', ')})`,
    );
  const selected = new Set(service === undefined ? backups : snapshotsWithFormerNames(backups, service));
  const names = service === undefined ? services : [...new Set([...selected].map((backup) => backup.service))];
  const items = names.flatMap((serviceName) =>
    itemsOf(backups.filter((backup) => backup.service === serviceName && selected.has(backup))),
  );
  if (!hasRepository)
    printStderr(context, printable(`There is no repository at ${repository}. The first backup creates one.`));
  else if (items.length === 0)
    printStderr(context, printable(`${repository} has no backups of cluster ${sourceCluster}.`));
  if (output === 'json') {
    print(context, printableJson({ kind: 'BackupList', cluster: sourceCluster, repository, items }));
  } else if (items.length > 0) {
    const rows = items.map((item) => [
      item.service,
      // In the form that --at accepts.
      item.time.replace(/\.\d+Z$/, 'Z'),
      span(Date.parse(item.time), context.clock.now()),
      formatByteSize(item.bytes),
      item.method,
      item.state,
      item.id.slice(0, 8),
      item.swarm !== null && item.swarm === swarm ? 'current' : (item.swarm?.slice(0, 8) ?? '-'),
      item.node ?? '-',
    ]);
    print(context, drawTable(HEADER, printableDeep(rows), tableWidthOf(context.stdout, context.env)));
    if (items.some(({ state }) => state === 'suspect'))
      printStderr(
        context,
        'A suspect backup has less than half the size of the previous good one. Only --at restores it.',
      );
  }
  return EXIT.success;
}

function itemsOf(snapshots: readonly Snapshot[]) {
  const good = new Set(goodSnapshots(snapshots));
  const stateOf = (snapshot: Snapshot) => {
    if (good.has(snapshot)) return 'good';
    if (snapshot.bytes === 0 && snapshot.way === 'files' && !snapshot.marks.includes(TAG.incomplete)) return 'empty';
    return isRestorable(snapshot) ? 'suspect' : 'unusable';
  };
  return snapshots.map((snapshot) => ({
    service: snapshot.service,
    id: snapshot.id,
    time: isoTime(snapshot.at),
    bytes: snapshot.bytes,
    method: snapshot.way,
    state: stateOf(snapshot),
    swarm: swarmOf(snapshot),
    node: nodeOf(snapshot),
  }));
}
