import { existsSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { badInput } from '../../base/exit.ts';
import { diskEntries, isWithin, type ReadEntry } from '../../compose/project/entries.ts';
import { type StackDeclaration, stacksSchema } from '../../model/cluster-spec/stacks-schema.ts';
import { SKEP } from '../../model/commands.ts';
import type { StackSource } from '../../model/stack-source.ts';
import {
  defaultEnvOf,
  type FileChoice,
  isDefaultOverride,
  MAIN_FILES,
  renamedFileOf,
  SWARM_OVERRIDE_FILE,
  takeoverFileOf,
} from '../../spec-files/default-files.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { declaredNameOf } from './choose-name.ts';
import { entriesAfterCopy, MANIFEST, type Manifest, readManifest } from './project-copy.ts';
import { isSameProject, type ProjectOrigin, withAlias } from './project-origin.ts';
import { withResultsOf } from './release/result-fields.ts';

/** A project's place in the specs directory, and its files there. A released stack has these paths without a copy. */

export interface ProjectRequest {
  readonly cluster: string;
  /** Absolute. */
  readonly directory: string;
  readonly name?: string | undefined;
  /** Relative to `directory`, like `envFile`. */
  readonly files: readonly string[];
  readonly envFile?: string | undefined;
  /** Accept a project that has moved, or that lacks files of the last deployment. */
  readonly isForced: boolean;
  /** The stack's takeover file is written only after all checks. Until then, it is read as if it had this text. */
  readonly takeover?: { readonly text: string; readonly before: Buffer | null };
}

/** Paths are under `source`. */
export interface FoundProject {
  readonly name: string;
  readonly source: string;
  /** The project is in the specs directory. */
  readonly isInPlace: boolean;
  readonly read: ReadEntry;
  /** The files that flags have named. */
  readonly named: Partial<FileChoice>;
  /** The files that Compose would read. */
  readonly found: FileChoice;
  readonly origin: ProjectOrigin;
  /** The stack does not know the address of this checkout's remote, and was recognized by its name and history. */
  readonly isRenamed: boolean;
  /** The cluster has another stack of this project. */
  readonly hasOtherStack: boolean;
  /** Of the stack's copy or release. */
  readonly earlierOrigin: ProjectOrigin | undefined;
  /** The local entry of this name, or else the controller's released one. */
  readonly entry: StackDeclaration | undefined;
}

export interface ProjectPlace extends Pick<LocatedProject, 'source' | 'home' | 'manifest' | 'existing' | 'read'> {
  /** The files that the entry names. */
  readonly listed: FileChoice;
}

export interface LocatedProject extends Pick<FoundProject, 'isRenamed'> {
  readonly name: string;
  /** The directory that the operator named. */
  readonly source: string;
  /** Where the stack's files are: `source` if that is in the specs directory, and otherwise its copy. */
  readonly home: string;
  readonly manifest: Manifest;
  /** To record with the copy. */
  readonly origin: ProjectOrigin;
  /** The existing copy came from another directory, and no git remote shows that it is this project's. */
  readonly isFromElsewhere: boolean;
  /** The existing copy records its origin, which one of skep 0.8 does not. */
  readonly hasOrigin: boolean;
  /** What Compose would read, under `home`. */
  readonly found: FileChoice;
  /** The stack's entry from an earlier run, with the images of its release if it has one. */
  readonly existing: StackDeclaration | undefined;
  /** Absolute paths under `home`, like `env`. */
  readonly compose: readonly string[];
  readonly env: string | null;
  /** Under `home`. The file need not exist. */
  readonly takeoverPath: string;
  /** Reads `home` as it will be after the copy. */
  readonly read: ReadEntry;
}

/** Where the project has a file of `home`. */
export const sourcePathOf = ({ source, home }: Pick<LocatedProject, 'source' | 'home'>, path: string): string =>
  join(source, relative(home, path));

/** False for a file that an operator added to the copy. */
export const isFromSource = (project: LocatedProject, path: string): boolean =>
  isWithin(project.home, path) &&
  (path === project.takeoverPath || diskEntries(project.source)(sourcePathOf(project, path)).kind !== 'missing');

/** With `/` on every system, as a spec writes it. */
export const relativePath = (directory: string, path: string): string => relative(directory, path).split(sep).join('/');

/** The entry's `compose` and `env`, for a spec in `directory`. */
export const pathsFrom = (directory: string, { compose, env }: Pick<LocatedProject, 'compose' | 'env'>) => ({
  compose: compose.map((path) => relativePath(directory, path)),
  env: env === null ? null : relativePath(directory, env),
});

export interface PlaceInputs {
  readonly located: LocatedSpec;
  /** The specs of all other clusters. */
  readonly others: readonly LocatedSpec[];
  readonly specs: string;
  /** The release that the controller keeps for the stack, if any. */
  readonly release: StackSource | null;
}

/** Throws if the stack's name belongs to another project. */
export async function placeProject(
  request: ProjectRequest,
  { name, source, isInPlace, read, found, origin, earlierOrigin, entry: known }: FoundProject,
  { located, others, specs, release }: PlaceInputs,
): Promise<ProjectPlace> {
  const entry = located.document.spec?.spec.stacks?.find((stack) => stack.name === name);
  const existing = entry && release ? withResultsOf(entry, release.entry) : entry;
  if (!existing && found.compose.length === 0) throw missingFiles(source);
  const [problem] = stacksSchema.element.shape.name.safeParse(name).error?.issues ?? [];
  if (problem) throw badInput(`"${name}" cannot be a stack's name (${problem.message}). Choose one with --name.`);

  // The release of a removed entry still says which files production uses.
  const earlier = existing ?? release?.entry;
  const listed = earlier ? listedFilesOf(located, earlier) : { compose: [], env: null };
  const home = isInPlace ? source : copyDirectoryOf(name, listed.compose[0], located, others);
  const hasCopy = !isInPlace && existsSync(join(home, MANIFEST));
  const isOwn = isWithin(home, listed.compose[0] ?? '') && (isInPlace || hasCopy || known?.released !== undefined);
  if (existing && !(isOwn && existing.format === 'Compose'))
    throw badInput(
      isOwn
        ? `Stack ${name} has format Stack. To switch it, set format: Compose in its entry in ${located.file.shown}.`
        : `${located.file.shown} already has a stack ${name}, with other files (${existing.compose.join(', ')}). Choose another name with --name.`,
    );
  if (!existing && release && !isWithin(home, listed.compose[0] ?? ''))
    throw badInput(
      `The controller still has the secrets of a removed stack ${name}, with other files (${release.entry.compose.join(', ')}). Choose another name with --name, or delete them: ${SKEP.purgeSecrets(request.cluster, name)}`,
    );
  if (!known && release && isSameProject(origin, release.origin) === undefined && !request.isForced)
    throw badInput(
      `The controller still has the secrets of a removed stack ${name}, which may belong to another project. To use them, add --force. Otherwise choose another name with --name, or delete them: ${SKEP.purgeSecrets(request.cluster, name)}`,
    );
  if (earlierOrigin && isSameProject(origin, earlierOrigin) === false && !request.isForced)
    throw badInput(
      `Stack ${name} was deployed from another git repository, or from another directory of this one. Choose another name with --name. If this is the same project, and it has moved, add --force. Nothing was written.`,
    );
  const place = { source, home, existing, listed };
  if (isInPlace) return { ...place, manifest: new Map(), read };
  const manifest = new Map((await readManifest(home)).manifest);
  // The files of a release count as copied, except those that an operator added to a copy which is still there.
  for (const path of Object.keys(release?.files ?? {}).map((file) => resolve(dirname(located.file.path), file)))
    if (isWithin(home, path) && !manifest.has(path) && !(hasCopy && existsSync(path))) manifest.set(path, '');
  return {
    ...place,
    manifest,
    read: entriesAfterCopy(source, home, manifest, [...listed.compose, listed.env ?? ''], specs),
  };
}

const missingFiles = (source: string) =>
  badInput(`${source} has none of ${MAIN_FILES.join(', ')}. Name the file with --file.`);

/** Chooses the Compose files and the variables file. */
export function chooseFiles(
  request: ProjectRequest,
  { name, named, found, origin, isRenamed, earlierOrigin: earlier }: FoundProject,
  { source, home, existing, listed, manifest, read: readFiles }: ProjectPlace,
): LocatedProject {
  const takeoverPath = join(home, takeoverFileOf(request.cluster, name));
  const read: ReadEntry = (path) =>
    path === takeoverPath && request.takeover
      ? { kind: 'file', bytes: Buffer.from(request.takeover.text) }
      : readFiles(path);
  const foundInHome = moved(found, source, home);
  const isFirst = listed.compose.length === 0;
  const isKept = !isFirst && !named.compose;
  const chosen = isKept ? keptFilesOf(listed.compose, { source, home, read }, request.isForced) : foundInHome.compose;
  if (chosen[0] === undefined) throw missingFiles(source);
  const overrides = [join(dirname(chosen[0]), SWARM_OVERRIDE_FILE), takeoverPath];
  const compose = [
    ...new Set([
      ...chosen.filter((path) => !overrides.includes(path) || path === chosen[0]),
      ...overrides.filter((path) => read(path).kind === 'file'),
    ]),
  ];
  const nextToFiles = defaultEnvOf(compose, read);
  if (isFirst && !named.env && foundInHome.env && nextToFiles && nextToFiles !== foundInHome.env)
    throw badInput(
      `The project has two variables files: .env, which sets COMPOSE_FILE, and ${relative(home, nextToFiles)}. Choose one with --env. Nothing was written.`,
    );
  const env = named.env || isFirst ? (foundInHome.env ?? nextToFiles) : (listed.env ?? nextToFiles);
  const isSame = earlier && isSameProject(origin, earlier);
  // Clones in different places must not change the manifest in turn.
  const known = isSame && origin.repository && earlier?.repository ? earlier : origin;
  const { repository, aliases } = earlier && isSame !== false ? withAlias(origin, earlier) : origin;
  return {
    name,
    source,
    home,
    manifest,
    existing,
    compose,
    env,
    takeoverPath,
    read,
    found: foundInHome,
    origin: {
      repository,
      aliases,
      directory: known.directory,
      name: declaredNameOf({ compose, env }, read),
    },
    isRenamed,
    hasOrigin: earlier?.directory !== undefined,
    isFromElsewhere: isSame === undefined && earlier?.directory !== undefined,
  };
}

export const listedFilesOf = (
  { file }: LocatedSpec,
  { compose, env }: Pick<StackDeclaration, 'compose' | 'env'>,
): FileChoice => ({
  compose: compose.map((path) => resolve(dirname(file.path), path)),
  env: env === null ? null : resolve(dirname(file.path), env),
});

export const moved = ({ compose, env }: FileChoice, from: string, to: string): FileChoice => ({
  compose: compose.map((path) => join(to, relative(from, path))),
  env: env === null ? null : join(to, relative(from, env)),
});

/** The earlier choice of files stays. A default override is optional under Compose too, so it may be gone. */
function keptFilesOf(
  listed: readonly string[],
  { source, home, read }: Pick<LocatedProject, 'source' | 'home' | 'read'>,
  isForced: boolean,
): readonly string[] {
  return listed.flatMap((path, index) => {
    if (read(path).kind !== 'missing') return path;
    const renamed = renamedFileOf(path, read);
    if (renamed) return renamed;
    if (index > 0 && (isForced || isDefaultOverride(path) || basename(path) === SWARM_OVERRIDE_FILE)) return [];
    throw badInput(
      `The last deployment used ${relative(home, path)}, which ${source} lacks. Add it, or name the Compose files with --file. Nothing was written.`,
    );
  });
}

export const copyDirectoriesOf = (name: string, { file, document }: LocatedSpec): readonly string[] =>
  [name, `${document.name}-${name}`].map((directory) => join(dirname(file.path), 'stacks', directory));

/** Each cluster has a copy of its own, so that deploying to one changes no other. */
function copyDirectoryOf(
  name: string,
  current: string | undefined,
  located: LocatedSpec,
  others: readonly LocatedSpec[],
): string {
  const candidates = copyDirectoriesOf(name, located);
  const usersOf = (directory: string) =>
    [located, ...others].flatMap((place) =>
      (place.document.spec?.spec.stacks ?? []).flatMap((stack) => {
        const isUser = stack.compose.some((path) => isWithin(directory, resolve(dirname(place.file.path), path)));
        return isUser && !(place === located && stack.name === name)
          ? `stack ${stack.name} of ${place.document.name}`
          : [];
      }),
    );
  const directory =
    candidates.find((candidate) => isWithin(candidate, current ?? '')) ??
    candidates.find((candidate) => usersOf(candidate).length === 0) ??
    candidates[0] ??
    '';
  const users = usersOf(directory);
  if (users.length > 0)
    throw badInput(
      `${directory} is also used by ${users.join(', ')}, which a new copy would change. Choose another name with --name.`,
    );
  return directory;
}
