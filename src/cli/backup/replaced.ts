import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { formatByteSize } from '../../model/bytes.ts';
import { DEFAULT_RESTIC_IMAGE } from '../../model/cluster-spec/backups-schema.ts';
import { ON_SERVER, SKEP } from '../../model/commands.ts';
import { type ReplacedData, type ReplacedQuery, replacedIdOf } from '../../model/data/replaced-data.ts';
import type { MachineId } from '../../model/ids.ts';
import { withoutDigest } from '../../model/image-reference.ts';
import { isoTime } from '../../model/iso-time.ts';
import type { Paths } from '../../model/paths.ts';
import { describeProblem } from '../../model/problem.ts';
import type { ServiceView } from '../../model/swarm/swarm-view.ts';
import type { ClusterSession } from '../../operations/cluster-session.ts';
import type { ServiceData } from '../../providers/service-data.ts';
import { tableWidthOf } from '../../report/paint.ts';
import { printable, printableDeep, printableJson } from '../../report/printable.ts';
import { isActive } from '../../report/service-backup.ts';
import { readStatus } from '../../report/status-files.ts';
import { print, printStderr } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import type { CliContext } from '../context.ts';
import { withCluster } from '../intents/with-cluster.ts';
import { drawTable } from '../render/table.ts';

export interface ReplacedFlags {
  readonly remove?: true;
  readonly yesIKnow?: string;
  readonly output: 'table' | 'json';
}

interface Item extends ReplacedData {
  readonly id: string;
  readonly node: MachineId;
  /** The services that the data belongs to. */
  readonly services: readonly string[];
  /** The image that wrote it, if the service's last upgrade has replaced it. */
  readonly upgradedFrom?: string;
}

interface Session {
  readonly cluster: ClusterSession;
  readonly data: ServiceData;
  readonly query: ReplacedQuery;
  readonly services: readonly ServiceView[];
  readonly context: CliContext;
}

const HEADER = ['ID', 'NODE', 'SERVICE', 'ORIGIN', 'TIME', 'SIZE', 'DATA OF'];

/** Runs `skep replaced`, and returns its exit code. */
export function runReplaced(
  name: string,
  id: string | undefined,
  flags: ReplacedFlags,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  if (flags.remove && id === undefined)
    throw badInput(`--remove requires an ID. To list them, run: ${SKEP.listReplaced(name)}`);
  const run = async (cluster: ClusterSession): Promise<number> => {
    const session = sessionOf(cluster, context);
    const { items, errors } = await listAll(session);
    const item = items.find((candidate) => candidate.id === id);
    if (item && flags.remove) return remove(item, flags, session);
    for (const error of item ? [] : errors) printStderr(context, printable(error));
    if (id !== undefined && !item)
      throw new CliError(
        `No replaced data with the ID ${id} was found. To list it, run: ${SKEP.listReplaced(name)}`,
        errors.length > 0 ? EXIT.failure : EXIT.badInput,
      );
    if (flags.output === 'json')
      print(context, printableJson({ kind: 'ReplacedDataList', items: (item ? [item] : items).map(jsonOf) }));
    else if (item) print(context, describe(item, session).map(printable));
    else if (items.length > 0) printTable(items, session);
    else if (errors.length === 0) printStderr(context, `No node of ${name} has replaced data.`);
    return !item && errors.length > 0 ? EXIT.failure : EXIT.success;
  };
  return withCluster(name, paths, context, run, { isReadOnly: true });
}

function sessionOf(cluster: ClusterSession, context: CliContext): Session {
  const { name, provider, ref, view } = cluster;
  if (!provider.data) throw new CliError(`skep cannot reach the Docker engines of ${name}`);
  if (!view.swarm?.ok || !view.swarm.value)
    throw new CliError(`No manager of ${name} responds, so the bind mounts of its services are unknown`);
  const { services } = view.swarm.value;
  const binds = services.flatMap(({ localData }) => localData.filter((source) => source.startsWith('/')));
  const query = { image: ref.spec.spec.backups?.image ?? DEFAULT_RESTIC_IMAGE, binds: [...new Set(binds)] };
  return { cluster, data: provider.data, query, services, context };
}

async function listAll(session: Session): Promise<{ items: readonly Item[]; errors: readonly string[] }> {
  const results = await Promise.all(
    session.cluster.view.infrastructure.machines.map(({ id, engine }) =>
      engine === null ? `Cannot search ${id}: its Docker engine does not respond` : listOn(id, session),
    ),
  );
  return {
    items: results
      .flatMap((result) => (typeof result === 'string' ? [] : result))
      .sort((a, b) => (a.at ?? 0) - (b.at ?? 0)),
    errors: results.filter((result) => typeof result === 'string'),
  };
}

/** A string is an error. */
async function listOn(
  node: MachineId,
  { cluster, data, query, services, context }: Session,
): Promise<readonly Item[] | string> {
  const listed = await data.listReplaced(cluster.ref, node, query, context.signal);
  if (!listed.ok) return `Cannot search ${node}: ${describeProblem(listed.problem)}`;
  return listed.value.map((entry) => {
    const users = services.filter(({ localData }) => entry.copies.some(({ source }) => localData.includes(source)));
    const { setup } =
      Object.values(cluster.view.record.backups?.services ?? {})
        .map(({ aside }) => aside)
        .find((aside) => entry.copies.some(({ location }) => aside?.replaced?.includes(location))) ?? {};
    return {
      ...entry,
      ...(setup && { upgradedFrom: withoutDigest(setup.image) }),
      id: replacedIdOf(node, entry.key),
      node,
      services: [...new Set([...(entry.service === null ? [] : [entry.service]), ...users.map(({ name }) => name)])],
    };
  });
}

const jsonOf = ({ id, node, services, origin, upgradedFrom, at, bytes, copies }: Item) => ({
  id,
  node,
  services,
  origin,
  ...(upgradedFrom && { upgradedFrom }),
  time: at === null ? null : isoTime(at),
  bytes,
  copies,
});

const sourcesOf = ({ copies }: Item): string => [...new Set(copies.map(({ source }) => source))].join(', ');

function printTable(items: readonly Item[], { cluster, context }: Session): void {
  const rows = items.map((item) => [
    item.id,
    item.node,
    item.services.join(', ') || '-',
    item.upgradedFrom ? `upgrade from ${item.upgradedFrom}` : item.origin,
    item.at === null ? '-' : isoTime(item.at).replace(/\.\d+Z$/, 'Z'),
    formatByteSize(item.bytes),
    sourcesOf(item),
  ]);
  print(context, drawTable(HEADER, printableDeep(rows), tableWidthOf(context.stdout, context.env)));
  printStderr(
    context,
    `To see how to read or remove an entry, add its ID: ${SKEP.listReplaced(cluster.name, items[0]?.id)}`,
  );
}

function describe(item: Item, { cluster, query }: Session): readonly string[] {
  return [
    ...item.copies.flatMap(({ source, location, directory }) => [
      `The data of ${source} is in ${[location, directory].filter(Boolean).join('/')}. To list its files, run on ${item.node}:`,
      `  ${ON_SERVER.listFiles(location, directory, query.image)}`,
    ]),
    'To query a database in it, copy the files to a new volume, and start the image of the service on that copy.',
    ...(item.origin === 'interrupted' ? [] : [`To delete it, run: ${SKEP.removeReplaced(cluster.name, item.id)}`]),
  ];
}

async function remove(item: Item, { yesIKnow }: ReplacedFlags, session: Session): Promise<number> {
  const { cluster, data, query, context } = session;
  const description = `${formatByteSize(item.bytes)} of former data of ${sourcesOf(item)} on ${item.node}`;
  const undo =
    item.origin === 'restore'
      ? [`The ${item.upgradedFrom ? 'upgrade' : 'restore'} that replaced this data can then no longer be undone`]
      : [];
  const isWayBack = cluster.status.status.volumes?.some(
    ({ name, node, moveSource }) =>
      moveSource && node === item.node && item.copies.some(({ source }) => source === name),
  );
  if (item.origin === 'move' && isWayBack)
    undo.push(`The move from ${item.node} is not verified, so these files may have writes that no other copy has`);
  await assertIdle(item, cluster);
  await confirmSteps(
    { name: cluster.name, steps: [`Permanently delete ${description}`, ...undo], confirmation: yesIKnow },
    context,
  );
  // The prompt may have been open for a long time.
  await assertIdle(item, cluster);
  const removed = await data.removeReplaced(cluster.ref, item.node, query, item.key, context.signal);
  if (!removed.ok) throw new CliError(`Cannot remove ${item.id}: ${describeProblem(removed.problem)}`);
  const remaining = await listOn(item.node, session);
  if (typeof remaining === 'string') throw new CliError(`The removal could not be verified. ${remaining}`);
  if (remaining.some(({ id }) => id === item.id))
    throw new CliError(`${item.id} is still on ${item.node} after its removal`);
  print(context, printable(`Removed ${description}.`));
  return EXIT.success;
}

async function assertIdle({ id, origin, services }: Item, { name, paths, status }: ClusterSession): Promise<void> {
  const { backupRequests = [], move } = ((await readStatus(paths.status, name)) ?? status).status;
  const refuse = (reason: string): never => {
    throw new CliError(`Cannot remove ${id}: ${reason}. To follow it, run: ${SKEP.status(name)}`);
  };
  const restore = backupRequests.find(
    (request) => request.kind !== 'Backup' && isActive(request) && services.includes(request.service),
  );
  if (restore) refuse(`a restore of ${restore.service} is ${restore.state.toLowerCase()}`);
  if (move && ['Copying', 'Away'].includes(move.state) && services.includes(move.service))
    refuse(`${move.service} is being moved`);
  if (origin === 'interrupted') refuse('an unfinished restore or move still needs this data');
}
