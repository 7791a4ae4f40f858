import type { Swap } from '../../../model/data/data-work.ts';
import { inspectSources } from './inspect-sources.ts';
import { type JobContext, JobError } from './job.ts';
import {
  type Area,
  createJournal,
  type Journal,
  localVolumePath,
  replacedDirectory,
  replacedLabelOf,
  VOLUME_KIND,
  volumesOfKind,
} from './journal.ts';

/**
 * Creates the journal of a swap that brings back the files which a move has set aside. A move has no journal, so the areas
 * come from the labels of those volumes. Undefined if the node has none.
 */
export async function createReturnJournal(
  { sources, mark, undoes = '' }: Swap,
  context: JobContext,
): Promise<Journal | undefined> {
  const { engine, service, signal } = context;
  // The label names the first service of the move, which may be another one that shares the volumes.
  const setAside = (await volumesOfKind(engine, VOLUME_KIND.replaced, signal))
    .map((volume) => ({ ...replacedLabelOf(volume), volume: volume.Name }))
    .filter((files) => files.mark === undoes && sources.includes(files.source));
  if (setAside.length === 0) return undefined;
  const inspected = await inspectSources(
    context,
    setAside.map(({ source }) => source),
  );
  const areas = inspected.map(({ source, location, isMissing, admission }, index): Area => {
    const volume = setAside[index]?.volume;
    if (!volume || !location || admission.kind !== 'own')
      throw new JobError(`${source} is no longer an ordinary local volume on this node`, { isUnchanged: true });
    return {
      ...{ source, type: 'directory', live: location.path, isNew: isMissing, sharedAs: [] },
      staged: { path: localVolumePath(location.path, volume), volume, isSibling: false },
      replaced: replacedDirectory({ service, mark }, index, { path: location.path, isSibling: false }),
    };
  });
  return createJournal(engine, { service, mark, undoes, areas }, signal);
}

/** What is left of a complete return: the volumes of the move that it has emptied, and then its journal. */
export const volumesOfReturn = ({ areas, volume }: Journal): readonly string[] => [
  ...areas.flatMap(({ staged }) => staged.volume ?? []),
  volume,
];
