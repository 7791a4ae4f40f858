import { z } from 'zod';
import { listVolumes } from '../../../docker/label-volume.ts';
import { boundDirectoryOf } from '../../../model/data/admission.ts';
import { isMoveMark, type ReplacedData, replacedKeyOf, timeOfMark } from '../../../model/data/replaced-data.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { deleteRequested, deleteVolume } from './deletion.ts';
import { readingJob, renamingJob } from './host-access.ts';
import { asLines, type NodeContext } from './job.ts';
import { type Journal, listJournals, replacedLabelOf, VOLUME_KIND, type Volume } from './journal.ts';
import { jsonLines, matching } from './result.ts';
import { volumesOfReturn } from './return-journal.ts';
import { runScript } from './script-container.ts';

/** Finds and removes what restores and moves have left on a node. */

const stateSchema = z.object({ journal: z.string(), state: z.string() });
const sizeSchema = z.object({ path: z.string(), kilobytes: z.number() });
const folderSchema = z.object({
  root: z.string(),
  folder: z.string(),
  kilobytes: z.number(),
  isInterrupted: z.boolean(),
});

interface ReplacedEntry {
  readonly item: ReplacedData;
  /** The directories and then the volumes that a removal deletes. */
  readonly paths: readonly string[];
  readonly volumes: readonly string[];
  readonly journal?: string;
  /** What is left of the unseen returns whose files may be in this data. They must not be repeated after its removal. */
  readonly returnVolumes?: readonly string[];
}

export const listReplaced = async (context: NodeContext, binds: readonly string[]): Promise<readonly ReplacedData[]> =>
  (await findReplaced(context, binds)).map(({ item }) => item);

/** Succeeds if the node has no such data. */
export async function removeReplaced(context: NodeContext, binds: readonly string[], key: string): Promise<void> {
  const entry = (await findReplaced(context, binds)).find(({ item }) => item.key === key);
  if (!entry) return;
  if (entry.item.origin === 'interrupted') throw new Error('an unfinished restore or move still needs this data');
  // Docker deletes the contents of its own volumes.
  const paths = entry.paths.filter((path) => !entry.volumes.some((volume) => path.endsWith(`/${volume}/_data`)));
  const scope = { paths: [...paths, ...(entry.journal ? [entry.journal] : [])] };
  const variables = { SKEP_PATHS: asLines(paths), SKEP_JOURNAL: entry.journal ?? '' };
  const job = await renamingJob(context, 'remove-replaced.sh', scope, variables);
  const exclusive = { sources: [...entry.volumes, ...entry.paths] };
  for (const volume of entry.returnVolumes ?? []) await deleteVolume(context, volume);
  await deleteRequested(context, await runScript(context, { ...job, isOffline: true, exclusive }));
  for (const volume of entry.volumes) await deleteVolume(context, volume);
}

async function findReplaced(context: NodeContext, binds: readonly string[]): Promise<readonly ReplacedEntry[]> {
  const { engine, signal } = context;
  const volumes = ((await listVolumes(engine, {}, signal)) as readonly Volume[]).filter(
    ({ Driver }) => Driver === 'local',
  );
  const journals = await listJournals(engine, signal);
  const replaced = volumes.filter(({ Labels }) => Labels?.[LABEL.kind] === VOLUME_KIND.replaced);
  replaced.sort((a, b) => a.Name.localeCompare(b.Name));
  const roots = new Map([
    ...binds.map((path) => [path, path] as const),
    ...volumes
      .filter(({ Labels }) => !Labels?.[LABEL.kind])
      .map((volume) => [directoryOf(volume), volume.Name] as const),
  ]);
  if (roots.size + journals.length + replaced.length === 0) return [];
  const staged = journals.flatMap(({ areas }) => areas.map((area) => area.staged.path));
  const variables = {
    SKEP_JOURNALS: asLines(journals.map(({ path }) => path)),
    SKEP_PATHS: asLines([...replaced.map(directoryOf), ...staged]),
    SKEP_ROOTS: asLines([...roots.keys()]),
  };
  const messages = jsonLines(await runScript(context, readingJob('find-replaced.sh', variables)));
  const states = new Map(matching(messages, stateSchema).map(({ journal, state }) => [journal, state]));
  const sizes = new Map(matching(messages, sizeSchema).map(({ path, kilobytes }) => [path, kilobytes * 1024]));
  const labelled = replaced.map((volume) => ({
    ...replacedLabelOf(volume),
    location: volume.Name,
    path: directoryOf(volume),
  }));
  const restores = new Map(
    [...labelled, ...journals].map(({ service, mark }) => [replacedKeyOf({ service, mark }), { service, mark }]),
  );
  // Such a return has emptied the move's volumes, but the controller has not deleted them, and may repeat it.
  const unseenReturns = journals.filter(
    ({ undoes = '', path, areas }) =>
      isMoveMark(undoes) &&
      states.get(path) === 'done' &&
      areas.some(({ staged }) => labelled.some(({ location }) => location === staged.volume)),
  );
  return [
    ...[...restores].flatMap(([key, { service, mark }]): readonly ReplacedEntry[] => {
      const belongsToRestore = (candidate: Pick<Journal, 'service' | 'mark'>): boolean =>
        candidate.service === service && candidate.mark === mark;
      const journal = journals.find(belongsToRestore);
      const origin = isMoveMark(mark) ? 'move' : originOf(journal && states.get(journal.path));
      // What an undo stages is listed under the restore that replaced it.
      const unused = origin === 'staged' && !journal?.undoes ? (journal?.areas ?? []) : [];
      const locations = [
        ...labelled.filter(belongsToRestore),
        ...unused.map(({ source, staged: { volume, path } }) => ({ source, location: volume ?? path, path })),
      ];
      if (locations.length === 0) return [];
      const bytes = locations.reduce((sum, { path }) => sum + (sizes.get(path) ?? 0), 0);
      const copies = locations.map(({ source, location }) => ({ source, location, directory: '' }));
      const names = locations.map(({ location }) => location).filter((location) => !location.startsWith('/'));
      const replacedReturns = unseenReturns.filter(
        (earlier) =>
          origin !== 'staged' &&
          (timeOfMark(earlier.mark) ?? 0) < (timeOfMark(mark) ?? 0) &&
          earlier.areas.some((area) => copies.some(({ source }) => source === area.source)),
      );
      // Without its journal, a repeated return would swap the emptied volumes in.
      const obsolete = journal && !unseenReturns.includes(journal) ? journal : undefined;
      return [
        {
          item: { key, origin, service, at: timeOfMark(mark), bytes, copies },
          paths: locations.map(({ path }) => path),
          volumes: obsolete ? [...names, obsolete.volume] : names,
          ...(obsolete && { journal: obsolete.path }),
          returnVolumes: replacedReturns.flatMap(volumesOfReturn),
        },
      ];
    }),
    ...matching(messages, folderSchema).map((folder) => folderIn(roots.get(folder.root) ?? folder.root, folder)),
  ];
}

/** skep 0.6 kept data in directories inside the service's own volume, and moves receive their copy there. */
function folderIn(
  source: string,
  { root, folder, kilobytes, isInterrupted }: z.output<typeof folderSchema>,
): ReplacedEntry {
  const origin = folder.startsWith('.skep_before_')
    ? 'restore'
    : /^\.skep_(coming|trash)/.test(folder)
      ? 'staged'
      : 'move';
  const item: ReplacedData = {
    key: `${source}/${folder}`,
    origin: isInterrupted ? 'interrupted' : origin,
    service: null,
    at: timeOfMark(folder),
    bytes: kilobytes * 1024,
    copies: [{ source, location: source, directory: folder }],
  };
  return { item, paths: [`${root}/${folder}`], volumes: [] };
}

/** @param state of the restore's journal. Undefined: the journal has been removed */
function originOf(state: string | undefined): ReplacedData['origin'] {
  if (state === undefined || state === 'done' || state === 'unreadable') return 'restore';
  return state === '' || state === 'staged' ? 'staged' : 'interrupted';
}

const directoryOf = ({ Mountpoint, Options }: Volume): string => boundDirectoryOf(Options) ?? Mountpoint;
