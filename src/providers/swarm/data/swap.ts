import { z } from 'zod';
import type { Swap } from '../../../model/data/data-work.ts';
import { isMoveMark, timeOfMark } from '../../../model/data/replaced-data.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { deleteVolume } from './deletion.ts';
import { readingJob, renamingJob } from './host-access.ts';
import { asLines, type ContainerMount, type JobContext, JobError, type ScriptJob } from './job.ts';
import {
  areaTable,
  createJournal,
  createVolume,
  inspectVolume,
  type Journal,
  listJournals,
  pathsOf,
  replacedDirectory,
  replacedLabelOf,
  VOLUME_KIND,
  volumesOfKind,
} from './journal.ts';
import { jsonLines, matching } from './result.ts';
import { createReturnJournal, volumesOfReturn } from './return-journal.ts';
import { runScript } from './script-container.ts';
import { readDataMounts, volumeSpecOf } from './service-mounts.ts';
import { expectSharedUnused } from './shared-storage.ts';
import { isBind } from './sources.ts';

/**
 * Prepares programs/data/swap.sh, which exchanges a service's live data for staged data.
 *
 * A restore is identified by its service and its mark, and has a journal on the node with one area for each volume or
 * bind mount (journal.ts). An undo is a swap too: its staged data is what an earlier swap replaced, or what a move has set
 * aside.
 */

const NOT_STAGED = 'no staged data was found on the node. Run the restore again';
const NOT_RESTORED = 'the data that the restore replaced is not on this node, so the restore cannot be undone';
const NOT_MOVED = 'the files that the move set aside are no longer on this node';

/** For the node's GNU cp: see programs/data/copy-files.sh. */
const NODE_PROGRAMS: ContainerMount = {
  Type: 'bind',
  Source: '/usr',
  Target: '/node-usr',
  ReadOnly: true,
  BindOptions: { NonRecursive: true },
};

/** The journals that one swap works with. */
interface SwapJournals {
  /** Undefined: the node has nothing to swap in. The script reports that after it has completed `interrupted`. */
  readonly own: Journal | undefined;
  /** In an undo: the restore that is undone. */
  readonly undone: Journal | undefined;
  /** Other restores of the same sources whose swap was interrupted. They are completed first. */
  readonly interrupted: readonly Journal[];
}

export async function swapJob(action: Swap, context: JobContext): Promise<ScriptJob> {
  const { own, undone, interrupted } = await findJournals(action, context);
  const isReturn = isMoveMark(action.undoes ?? '');
  const swapped = own ? [...interrupted, own] : interrupted;
  const areas = swapped.flatMap((journal) => journal.areas);
  // skep 0.7 did not record which areas are shared.
  const sharedNames = areas.flatMap(({ sharedAs, live, source }) => sharedAs ?? (live === null ? [source] : []));
  await expectSharedUnused(context, sharedNames);
  if (own) {
    await createMissingLiveVolumes(own, context);
    await createReplacedVolumes(own, context);
  }
  const scope = {
    paths: [...pathsOf(swapped), ...(undone ? [undone.path] : [])],
    volumes: await existingVolumes(context, ...areas.filter(({ live }) => live === null).map(({ source }) => source)),
  };
  const job = await renamingJob(context, 'swap.sh', scope, {
    SKEP_AREAS: areaTable(swapped),
    SKEP_JOURNAL: own?.path ?? '',
    SKEP_MISSING: isReturn ? NOT_MOVED : action.undoes ? NOT_RESTORED : NOT_STAGED,
    SKEP_IS_RETURN: isReturn ? '1' : '',
    SKEP_EARLIER: asLines(interrupted.map(({ path }) => path)),
    SKEP_UNDOES: undone?.path ?? '',
    SKEP_NODE_USR: NODE_PROGRAMS.Target,
  });
  const exclusive = { sources: sourcesOf(action, own) };
  return { ...job, mounts: [...(job.mounts ?? []), NODE_PROGRAMS], isOffline: true, exclusive };
}

/** A database's restore may have staged more sources than the action names. */
const sourcesOf = (action: Swap, own: Journal | undefined): readonly string[] => [
  ...new Set([...action.sources, ...(own?.areas.map(({ source }) => source) ?? [])]),
];

/** Creates the journal of an undo on its first attempt. */
async function findJournals(action: Swap, context: JobContext): Promise<SwapJournals> {
  const all = await listJournals(context.engine, context.signal);
  const journalMarked = (mark: string | undefined) =>
    all.find((journal) => journal.service === context.service && journal.mark === mark);
  const undone = journalMarked(action.undoes);
  const own =
    journalMarked(action.mark) ??
    (isMoveMark(action.undoes ?? '')
      ? ((await startedReturn(action, all, context)) ?? (await createReturnJournal(action, context)))
      : undone && (await createUndoJournal(undone, action.mark, context)));
  const sources = sourcesOf(action, own);
  const others = all.filter(
    (journal) => journal !== own && journal.areas.some(({ source }) => sources.includes(source)),
  );
  const progress = await readProgress(others, context);
  const interrupted = others.filter((journal) => ['saving', 'placing', 'placed'].includes(progress(journal).state));
  return { own, undone, interrupted };
}

/** An earlier return to the same files that has already moved some of them. Repeating the request completes it. */
async function startedReturn(
  { undoes, sources }: Swap,
  all: readonly Journal[],
  context: JobContext,
): Promise<Journal | undefined> {
  const returns = all.filter(
    (journal) => journal.undoes === undoes && journal.areas.some(({ source }) => sources.includes(source)),
  );
  const progress = await readProgress(returns, context);
  const started = returns.find((journal) => ['saving', 'placing', 'placed', 'done'].includes(progress(journal).state));
  if (started && progress(started).state !== 'saving') await expectStillPlaced(started, progress(started), context);
  return started;
}

/**
 * Rejects if a restore or a move has since taken the files that the return had placed out of the live volumes. What is
 * left of a complete return is then deleted, so that skep stops advising a return that can no longer work.
 */
async function expectStillPlaced(journal: Journal, { state }: Progress, context: JobContext): Promise<void> {
  const { mark, areas } = journal;
  const later = (await volumesOfKind(context.engine, VOLUME_KIND.replaced, context.signal)).filter((volume) => {
    const label = replacedLabelOf(volume);
    const isLater = (timeOfMark(label.mark) ?? 0) > (timeOfMark(mark) ?? 0);
    return isLater && areas.some(({ source }) => source === label.source);
  });
  if (later.length === 0) return;
  if (state === 'done') for (const volume of volumesOfReturn(journal)) await deleteVolume(context, volume);
  throw new JobError(
    `an interrupted return had already swapped files of the move in, and a restore or move has since replaced them. Look for them in ${later.map(({ Name }) => Name).join(', ')}`,
    { isUnchanged: true },
  );
}

function createUndoJournal(undone: Journal, mark: string, { engine, service, signal }: JobContext): Promise<Journal> {
  const areas = undone.areas.map((area, index) => {
    const { isSibling, path } = area.replaced;
    const near = { path: isSibling ? (area.live ?? path) : path, isSibling };
    return {
      ...area,
      isNew: false,
      staged: area.replaced,
      replaced: replacedDirectory({ service, mark }, index, near),
    };
  });
  return createJournal(engine, { service, mark, undoes: undone.mark, areas }, signal);
}

interface Progress {
  /** See programs/data/areas.sh. Empty: staging has not finished. */
  readonly state: string;
  /** The sources in which the swap exchanges anything. */
  readonly changedSources: readonly string[];
}

async function readProgress(journals: readonly Journal[], context: JobContext): Promise<(of: Journal) => Progress> {
  const variables = { SKEP_AREAS: areaTable(journals), SKEP_JOURNALS: asLines(journals.map(({ path }) => path)) };
  const output = journals.length > 0 ? await runScript(context, readingJob('journal-state.sh', variables)) : '';
  const states = matching(jsonLines(output), z.object({ journal: z.string(), state: z.string() }));
  const changes = matching(jsonLines(output), z.object({ journal: z.string(), source: z.string() }));
  return ({ path }) => ({
    state: states.find(({ journal }) => journal === path)?.state ?? 'unreadable',
    changedSources: changes.filter(({ journal }) => journal === path).map(({ source }) => source),
  });
}

async function existingVolumes({ engine, signal }: JobContext, ...names: string[]): Promise<readonly string[]> {
  const existing: string[] = [];
  for (const name of names) if (await inspectVolume(engine, name, signal)) existing.push(name);
  return existing;
}

/** Creates volumes as Docker would for the service, but only once there is complete data to put into them. */
async function createMissingLiveVolumes(journal: Journal, context: JobContext): Promise<void> {
  const volumes = journal.areas.map(({ source }) => source).filter((source) => !isBind(source));
  const existing = await existingVolumes(context, ...volumes);
  const missing = volumes.filter((name) => !existing.includes(name));
  if (missing.length === 0) return;
  const { state, changedSources } = (await readProgress([journal], context))(journal);
  // An undo has no state until its swap starts.
  const hasDataToPlace = state === '' ? journal.undoes !== undefined : state !== 'done' && state !== 'unreadable';
  if (!hasDataToPlace) return;
  const hasStarted = state !== '' && state !== 'staged';
  const mounts = await readDataMounts(context);
  for (const name of missing.filter((source) => changedSources.includes(source))) {
    const mount = mounts?.find(({ Source }) => Source === name);
    await createVolume(context.engine, mount ? volumeSpecOf(mount) : { Name: name }, context.signal).catch(
      (error: Error) => {
        const flags = hasStarted ? {} : ({ isUnchanged: true } as const);
        throw new JobError(`could not create the volume ${name}: ${error.message}`, flags);
      },
    );
  }
}

/**
 * These volumes have no `skep.data=discard`, so they block the removal of their node like any volume that no service
 * names. A directory next to a bind mount gets a volume too, which refers to it.
 */
async function createReplacedVolumes({ service, mark, areas }: Journal, context: JobContext): Promise<void> {
  for (const { source, replaced } of areas) {
    const Labels = { [LABEL.kind]: VOLUME_KIND.replaced, [LABEL.restore]: JSON.stringify({ service, mark, source }) };
    const DriverOpts = replaced.isSibling ? { type: 'none', o: 'bind', device: replaced.path } : {};
    await createVolume(context.engine, { Name: replaced.volume, Labels, DriverOpts }, context.signal);
  }
}
