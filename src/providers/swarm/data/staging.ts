import { posix } from 'node:path';
import { isStatus } from '../../../docker/problems.ts';
import { isPlainVolume } from '../../../model/data/admission.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { deleteRequested } from './deletion.ts';
import { renamingJob } from './host-access.ts';
import { type InspectedSource, inspectSources, volumesDirectoryOf } from './inspect-sources.ts';
import { asLines, type ContainerMount, type JobContext, type ScriptJob } from './job.ts';
import {
  type Area,
  areaTable,
  createJournal,
  createVolume,
  type Journal,
  listJournals,
  pathsOf,
  replacedDirectory,
  VOLUME_KIND,
} from './journal.ts';
import { runScript } from './script-container.ts';
import { readDataMounts, volumeSpecOf } from './service-mounts.ts';
import { sharedNamesOf } from './shared-storage.ts';
import { isBind } from './sources.ts';

/** Staging space: where a restore builds the new data of each source, without touching the live data. */

/** In the data container, area N is the directory `${STAGED}/N`. */
export const STAGED = '/skep-staged';
const JOURNAL = '/skep-journal';

interface StagingArea {
  readonly source: string;
  /** An empty directory. Add a `Target` to mount it. For a file, the staged file is `fileName` in that directory. */
  readonly mount: Pick<ContainerMount, 'Type' | 'Source'>;
  /** Null: the source is a directory. */
  readonly fileName: string | null;
  /** The source exists on this node. Mounting a volume that does not exist would create it. */
  readonly exists: boolean;
}

export interface Staging {
  readonly areas: readonly StagingArea[];
  /** The requested sources that the admission check has left out, as sentences. */
  readonly caveat: string;
  /** For the job that fills the areas: see programs/data/staging.sh. */
  readonly mounts: readonly ContainerMount[];
  readonly variables: Readonly<Record<string, string>>;
}

export interface StagingRequest {
  /** Named volumes and bind mounts in the service's spec. */
  readonly sources: readonly string[];
  readonly mark: string;
  /** The bind mounts that are single files, if known. */
  readonly files?: readonly string[];
}

/**
 * Creates empty staging space for the sources that a restore may replace. Removes what earlier restores of the service
 * have staged and not swapped in.
 */
export async function createStaging(context: JobContext, request: StagingRequest): Promise<Staging> {
  const { engine, service, signal } = context;
  const { mark } = request;
  const template = request.sources.find((source) => source.includes('{{'));
  if (template)
    throw new Error(
      `cannot restore into ${template}: volume names with templates are not supported. Use "restic restore"`,
    );
  await discardEarlier(context, mark);
  const inspected = await inspectSources(context, request.sources);
  const refusals = inspected.flatMap(({ admission }) => (admission.kind === 'system' ? [admission.reason] : []));
  const admitted = inspected.filter(({ admission }) => admission.kind !== 'system');
  if (admitted.length === 0 && refusals.length > 0)
    throw new Error(`${refusals[0]}, so skep does not replace it. Use "restic restore" for single files`);
  for (const source of admitted) expectReplaceable(source, admitted, request.files);
  const areas: Area[] = [];
  for (const [index, source] of admitted.entries()) areas.push(await createArea(context, source, index, request));
  const journal = await createJournal(engine, { service, mark, areas }, signal);
  const Labels = { [LABEL.kind]: VOLUME_KIND.staged, [LABEL.data]: 'discard' };
  for (const { staged } of areas)
    if (staged.volume) await createVolume(engine, { Name: staged.volume, Labels }, signal);
  const staging = areas.map(({ source, type, live, isNew, staged }, index) => ({
    source,
    mount: staged.volume ? { Type: 'volume', Source: staged.volume } : { Type: 'bind', Source: staged.path },
    fileName: type === 'file' ? posix.basename(live ?? source) : null,
    exists: !isNew && (live === null || admitted[index]?.location?.type !== 'missing'),
  }));
  return {
    areas: staging,
    caveat: refusals.map((reason) => `${reason}, so it is not restored.`).join(' '),
    mounts: [
      { Type: 'volume', Source: journal.volume, Target: JOURNAL },
      ...staging.map(({ mount }, index) => ({ ...mount, Target: `${STAGED}/${index}` })),
    ],
    variables: { SKEP_STAGED: STAGED, SKEP_JOURNAL: JOURNAL },
  };
}

function expectReplaceable(
  { source, location }: InspectedSource,
  all: readonly InspectedSource[],
  files: StagingRequest['files'],
): void {
  const parent = all.find((other) => isInside(source, other.source));
  if (parent) throw new Error(`cannot restore into ${source}, because it is inside the bind mount ${parent.source}`);
  if (!location || location.type === 'missing') return;
  if (location.type === 'other') throw new Error(`${source} is neither a directory nor a regular file`);
  if (location.hasMountsBelow)
    throw new Error(
      `another file system is mounted inside ${source}, so its contents cannot be replaced. Unmount that file system, and mount it into the service separately`,
    );
  const expected = files && (files.includes(source) ? 'file' : 'directory');
  if (expected && expected !== location.type)
    throw new Error(`${source} is a ${location.type} on the node, but a ${expected} in the backup`);
}

/** Chooses where the source's data is staged and kept. Creates a staging directory, but no staging volume yet. */
async function createArea(
  context: JobContext,
  inspected: InspectedSource,
  index: number,
  { mark, files }: StagingRequest,
): Promise<Area> {
  const { service } = context;
  const { source, volume, location, isMissing } = inspected;
  const isPlain = volume !== undefined && isPlainVolume(volume);
  if (isMissing) {
    const mount = (await readDataMounts(context))?.find(({ Source }) => Source === source);
    if (!mount) throw new Error(`the service ${service} does not mount the volume ${source}`);
    // A network volume has its data even on a node that has never mounted it, and the restore must examine that data.
    if (!isPlain) await createVolume(context.engine, volumeSpecOf(mount), context.signal);
  }
  const live = location && (isPlain || !volume) ? location.path : null;
  const isFile = files?.includes(source) ?? location?.type === 'file';
  const sibling =
    location && !volume && !isFile && !location.isMountPoint
      ? await createSibling(context, location, `.skep_staged_${service}${mark}.`)
      : null;
  const name = `skep-staged-${service}${mark}-${index}`;
  const path = `${await volumesDirectoryOf(context)}/${name}/_data`;
  const isSibling = sibling !== null;
  return {
    source,
    type: isFile ? 'file' : 'directory',
    live,
    isNew: isMissing && isPlain,
    sharedAs: sharedNamesOf(inspected),
    staged: { path: sibling ?? path, volume: isSibling ? null : name, isSibling },
    replaced: replacedDirectory({ service, mark }, index, { path: (isSibling && live) || path, isSibling }),
  };
}

/**
 * Has Docker create a directory next to a bind mount, from which the swap can rename. Returns its path. Null: Docker
 * could not, as in a read-only parent, and the swap will copy from a volume.
 */
async function createSibling(
  context: JobContext,
  { path, owner = '', mode = '' }: NonNullable<InspectedSource['location']>,
  prefix: string,
): Promise<string | null> {
  const Source = posix.join(path, '..', prefix + posix.basename(path));
  const Target = '/directory';
  // The syntax of `Binds` cannot express a colon, and `CreateMountpoint` requires Docker 23.
  const needsMount = Source.includes(':');
  const job: ScriptJob = {
    script: 'set-owner.sh',
    isOffline: true,
    variables: { SKEP_OWNER: owner, SKEP_MODE: mode },
    mounts: needsMount ? [{ Type: 'bind', Source, Target, BindOptions: { CreateMountpoint: true } }] : [],
    hostConfig: { UsernsMode: 'host', Binds: needsMount ? [] : [`${Source}:${Target}`] },
  };
  return runScript(context, job).then(
    () => Source,
    (error) => {
      if (isStatus(error, 400, 403, 500)) return null;
      throw error;
    },
  );
}

/** The job for the `discard` action. */
export async function discardJob({ mark }: { readonly mark: string }, context: JobContext): Promise<ScriptJob> {
  const journals = (await journalsOf(context)).filter((journal) => journal.mark === mark);
  return discardScript(context, journals, mark);
}

const journalsOf = async ({ engine, service, signal }: JobContext): Promise<readonly Journal[]> =>
  (await listJournals(engine, signal)).filter((journal) => journal.service === service);

async function discardScript(context: JobContext, journals: readonly Journal[], mark: string): Promise<ScriptJob> {
  const created = journals.flatMap(({ areas }) => areas.filter(({ isNew }) => isNew));
  const job = await renamingJob(
    context,
    'discard.sh',
    { paths: pathsOf(journals) },
    {
      SKEP_AREAS: areaTable(journals),
      SKEP_JOURNALS: asLines(journals.map(({ path }) => path)),
      SKEP_STRICT: journals.find((journal) => journal.mark === mark)?.path ?? '',
      SKEP_UNDOS: asLines(journals.filter(({ undoes }) => undoes).map(({ path }) => path)),
      SKEP_CREATED: asLines(created.map(({ source }) => source)),
    },
  );
  return { ...job, isOffline: true };
}

async function discardEarlier(context: JobContext, mark: string): Promise<void> {
  const journals = await journalsOf(context);
  if (journals.length === 0) return;
  const requests = await runScript(context, await discardScript(context, journals, mark));
  await deleteRequested(context, requests).catch((error) => {
    // What other restores have left must not prevent this one.
    if (journals.some((journal) => journal.mark === mark)) throw error;
  });
  if ((await journalsOf(context)).some((journal) => journal.mark === mark))
    throw new Error('this restore has already been swapped in, or a container still uses its staged data');
}

export const isInside = (source: string, parent: string): boolean =>
  source !== parent && isBind(parent) && source.startsWith(parent.replace(/\/*$/, '/'));
