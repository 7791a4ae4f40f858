import { basename, join, relative, resolve } from 'node:path';
import { gitStatesOf, realPathOf } from '../../base/ask-git.ts';
import type { Caller } from '../../base/caller.ts';
import { isWithin, type ReadEntry } from '../../compose/project/entries.ts';
import type { Project } from '../../compose/project/load-project.ts';
import { filesUnder, isSqliteDatabase, projectPathOf } from '../../compose/translate/content.ts';
import { databaseImageOf, isOtherDatabaseImage, isReplicatingImage } from '../../model/data/database-image.ts';
import { nameList } from '../../report/words.ts';
import { type LocatedProject, sourcePathOf } from './locate-project.ts';
import { ignoredInProject } from './project-ignores.ts';

/** Tells the directories in which a project stores data from those that hold its configuration. */

/** All paths are as the Compose file writes them. */
export interface DataPlan {
  /** The entry's `data`. */
  readonly paths: readonly string[];
  /** The directories that become volumes with this run. */
  readonly added: readonly string[];
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

/** @param absent the private files of the last deployment that the project lacks */
export async function planData(
  request: { readonly data: readonly string[]; readonly isEmptyAccepted: boolean; readonly isForced: boolean },
  project: LocatedProject,
  loaded: Project,
  absent: readonly string[],
  caller: Caller,
): Promise<DataPlan> {
  const { source, home, manifest, existing, read } = project;
  const absolute = (list: readonly string[] = []) => list.map((path) => resolve(loaded.directory, path));
  const show = (path: string): string => projectPathOf(path, { project: loaded });
  const earlier = absolute(existing?.data);
  const declared = [...earlier, ...absolute(request.data)];
  const sources = relativeBindsOf(loaded).map((bind) => bind.source);
  const ignored = await ignoredInProject(
    project,
    sources.flatMap((path) => [path, ...(read(path).kind === 'directory' ? (filesIn(path, read) ?? []) : [])]),
    caller,
  );
  const fixtures = await trackedDirectoriesOf(project, loaded, caller);
  const databaseIn = (path: string) => filesIn(path, read)?.find((file) => isDatabaseFile(file, read));
  const delivered = fixtures.filter((path) => databaseIn(path) === undefined);
  const candidates = proposeData(loaded, declared, ignored, read)
    .filter((path) => !delivered.includes(path))
    .filter(
      // The loader reports a path that it may not read because it is outside the project.
      (path) => !absent.some((file) => isWithin(path, file)) && (isWithin(home, path) || read(path).kind !== 'refused'),
    );
  const hasFiles = (path: string): boolean => filesIn(path, read)?.length !== 0;
  // A project in the specs directory has no manifest, so any directory that is empty now may have had files.
  const hasDelivered = (path: string): boolean =>
    source === home
      ? existing !== undefined && !hasFiles(path)
      : [...manifest.keys()].some((file) => file !== path && isWithin(path, file));
  const paths = [...new Set([...declared, ...candidates.filter((path) => !hasDelivered(path))])];
  const added = paths.filter((path) => !earlier.includes(path));
  const isData = (path: string): boolean => paths.some((directory) => isWithin(directory, path));
  const vanished = [...new Set(source === home ? candidates : sources)].filter(
    (path) => !request.isForced && !isData(path) && hasDelivered(path) && !hasFiles(path),
  );
  const filled = request.isEmptyAccepted
    ? []
    : added.filter((path) => hasFiles(path) && !hasOnlyPlaceholders(path, read));
  const isWritable = relativeBindsOf(loaded).some(
    (bind) => !bind.isReadOnly && filled.some((path) => isWithin(path, bind.source)),
  );
  // A database that an earlier run has delivered does not hold a release.
  const databases = fixtures
    .flatMap((path) => (isData(path) && !filled.includes(path) ? [] : (databaseIn(path) ?? [])))
    .filter((file) => !manifest.has(file) && (source !== home || !existing));
  const undelivered = earlier.filter(hasFiles).map((path) => {
    const names = filesIn(path, read)?.map((file) => relative(path, file));
    return `${show(path)} is a volume, so the services do not see its local files${names ? ` (${nameList(names, 3)})` : ''}. To deliver them, mount it with :ro, and remove it from data in the stack's entry`;
  });
  return {
    paths: paths.map(show),
    added: added.filter((path) => sources.some((bind) => isWithin(path, bind))).map(show),
    errors: [
      ...vanished.map(
        (path) =>
          `${show(path)} has no files, and is not a volume of the deployed stack. Restore its files, or to make it an empty volume, add --data ${show(path)}.`,
      ),
      ...databases.map(
        (file) =>
          `${show(file)} is a database, which its service could not write as a delivered file. Move it to a volume, or if the service only reads it, mount its directory with :ro.`,
      ),
      ...(filled.length > 0
        ? [
            `These data directories have files, which skep does not copy: ${filled.map(show).join(', ')}.`,
            `To keep the data, follow docs/guides/from-compose.md. If a service only reads a directory, ${isWritable ? 'mount it with :ro, or with more than 100 files or one above 1 MiB, ' : ''}copy it into the image. To start with empty volumes, add --empty.`,
          ]
        : []),
    ],
    warnings: undelivered,
  };
}

/** Where images keep their state. A project without a `.gitignore` offers no other hint. */
const SERVER_STATE_TARGET = /^\/(var\/lib|var\/log|bitnami)(\/|$)/;
/** Applications keep their state here, but also their fixtures. */
const DATA_TARGET = /\/(data|db|storage|uploads)$/;
/** A missing `./cert.pem` is a file that the operator has yet to add. */
const FILE_NAME = /.\.(?!d$)\w{1,5}$/;

/** The sources of the relative binds, with their mount points. */
const relativeBindsOf = ({ services }: Project) =>
  [...services.values()]
    .flatMap(({ value: { image = '', volumes = [] } }) => volumes.map((mount) => ({ ...mount, image })))
    .flatMap(({ source = '', target, isRelative, read_only: isReadOnly, image }) =>
      isRelative ? { source, target, isReadOnly, image } : [],
    );

const DATABASE_FILE = /\.(db|sqlite3?|rdb|aof|duckdb|ibd|wt)$|^(PG_VERSION|ibdata1)$/;

function isDatabaseFile(path: string, read: ReadEntry): boolean {
  const entry = read(path);
  return DATABASE_FILE.test(basename(path)) || (entry.kind === 'file' && isSqliteDatabase(entry.bytes));
}

/**
 * The writable directories that only their mount point suggests as data, although git tracks all their files, and would
 * track a new one. They have fixtures. A directory that a database server writes is data in any case.
 */
async function trackedDirectoriesOf(
  project: LocatedProject,
  loaded: Project,
  caller: Caller,
): Promise<readonly string[]> {
  const writable = relativeBindsOf(loaded).filter(({ isReadOnly }) => !isReadOnly);
  const ofServers = writable.filter(({ target, image }) => SERVER_STATE_TARGET.test(target) || isStoreImage(image));
  const directories = writable.flatMap(({ source, target }) => {
    const isOwn = isWithin(project.home, source) && !ofServers.some((bind) => isWithin(source, bind.source));
    const files =
      isOwn && DATA_TARGET.test(target) && project.read(source).kind === 'directory'
        ? filesIn(source, project.read)
        : null;
    return files?.length ? { source, files: files.map((file) => realPathOf(sourcePathOf(project, file))) } : [];
  });
  const newFileIn = (directory: string): string => join(directory, 'new-file');
  const { tracked } = await gitStatesOf(
    directories.flatMap(({ files }) => files),
    caller,
  );
  const ignored = await ignoredInProject(
    project,
    directories.map(({ source }) => newFileIn(source)),
    caller,
  );
  const fixtures = directories.filter(
    ({ source, files }) => files.every((file) => tracked.has(file)) && !ignored.has(newFileIn(source)),
  );
  return [...new Set(fixtures.map(({ source }) => source))];
}

/** Files that exist only because git cannot track an empty directory. `filesIn` already omits `.gitkeep`. */
function hasOnlyPlaceholders(path: string, read: ReadEntry): boolean {
  return filesIn(path, read)?.every((file) => /^\.(keep|placeholder|empty)$/.test(basename(file))) ?? false;
}

const isStoreImage = (image: string): boolean =>
  databaseImageOf(image) !== null || isOtherDatabaseImage(image) || isReplicatingImage(image);

/** Null if there are too many, or some cannot be listed, like those of a database. */
function filesIn(path: string, read: ReadEntry): readonly string[] | null {
  const { kind } = read(path);
  if (kind === 'missing') return [];
  const files = filesUnder(path, read);
  return files === null || (kind === 'refused' && !FILE_NAME.test(basename(path))) ? null : files;
}

/**
 * Proposes entries for the stack's `data`.
 * @param declared the absolute paths that are data already
 * @param ignored the sources, and the files in them, that the project ignores
 */
function proposeData(
  project: Project,
  declared: readonly string[],
  ignored: ReadonlySet<string>,
  read: ReadEntry,
): readonly string[] {
  const proposed = relativeBindsOf(project).filter(({ source, target, isReadOnly }) => {
    if (isReadOnly) return false;
    const { kind } = read(source);
    // The project's own directory is its source code.
    if (kind === 'file' || isWithin(source, project.directory) || declared.some((path) => isWithin(path, source)))
      return false;
    if (kind !== 'directory') return !FILE_NAME.test(basename(source));
    const files = filesIn(source, read);
    return (
      files === null ||
      ignored.has(source) ||
      files.every((file) => ignored.has(file)) ||
      SERVER_STATE_TARGET.test(target) ||
      DATA_TARGET.test(target)
    );
  });
  return [...new Set(proposed.map(({ source }) => source))].sort();
}
