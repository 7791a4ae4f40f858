import { existsSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import type { Caller } from '../../base/caller.ts';
import { badInput } from '../../base/exit.ts';
import { diskEntries, isWithin, type ReadEntry } from '../../compose/project/entries.ts';
import { type StackDeclaration, stacksSchema } from '../../model/cluster-spec/stacks-schema.ts';
import {
  defaultEnvOf,
  type FileChoice,
  findFiles,
  isDefaultOverride,
  MAIN_FILES,
  renamedFileOf,
  SWARM_OVERRIDE_FILE,
  takeoverFileOf,
} from '../../spec-files/default-files.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { type CopiedStack, chooseName, declaredNameOf, onlyNameOf, projectNameOf } from './choose-name.ts';
import { entriesAfterCopy, MANIFEST, type Manifest, readManifest } from './project-copy.ts';
import { isSameProject, type Origin, originOf } from './project-origin.ts';

/** Finds a project's files and name as Compose does, unless an earlier run has chosen them, and its place in the specs directory. */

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

export interface LocatedProject {
  readonly name: string;
  /** The directory that the operator named. */
  readonly source: string;
  /** Where the stack's files are: `source` if that is in the specs directory, and otherwise its copy. */
  readonly home: string;
  readonly manifest: Manifest;
  /** To record with the copy. */
  readonly origin: Origin;
  /** The existing copy came from another directory, and no git remote shows that it is this project's. */
  readonly isFromElsewhere: boolean;
  /** The existing copy records its origin, which one of skep 0.8 does not. */
  readonly hasOrigin: boolean;
  /** What Compose would read, under `home`. */
  readonly found: FileChoice;
  /** The stack's entry from an earlier run. */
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

/** @param others the specs of all other clusters */
export async function locateProject(
  request: ProjectRequest,
  located: LocatedSpec,
  others: readonly LocatedSpec[],
  specs: string,
  caller: Caller,
): Promise<LocatedProject> {
  if (!existsSync(request.directory)) throw badInput(`${request.directory} does not exist`);
  if (!statSync(request.directory).isDirectory())
    throw badInput(
      `${request.directory} is a file. Name its directory, and add --file ${basename(request.directory)}.`,
    );
  const [real, realSpecs] = [realpathSync(request.directory), realpathSync(specs)];
  const isInPlace = isWithin(realSpecs, real);
  const source = isInPlace ? join(specs, relative(realSpecs, real)) : real;
  const readSource = diskEntries(isInPlace ? specs : source);
  const named = {
    ...(request.files.length > 0 && { compose: request.files.map((file) => resolve(source, file)) }),
    ...(request.envFile && { env: resolve(source, request.envFile) }),
  };
  const found = findFiles(source, named, readSource);
  const stacks = located.document.spec?.spec.stacks ?? [];
  const origin = isInPlace ? {} : await originOf(source, specs, caller);
  const copies = isInPlace ? [] : await copiedStacksOf(located, source);
  const name =
    request.name ??
    (isInPlace
      ? (inPlaceNameOf(located, source, found) ?? projectNameOf(found, readSource))
      : chooseName({ found, named, origin, copies, read: readSource }));
  const existing = stacks.find((stack) => stack.name === name);
  const missingFiles = badInput(`${source} has none of ${MAIN_FILES.join(', ')}. Name the file with --file.`);
  if (!existing && found.compose.length === 0) throw missingFiles;
  const [problem] = stacksSchema.element.shape.name.safeParse(name).error?.issues ?? [];
  if (problem) throw badInput(`"${name}" cannot be a stack's name (${problem.message}). Choose one with --name.`);

  const listed = existing ? listedFilesOf(located, existing) : { compose: [], env: null };
  const home = isInPlace ? source : copyDirectoryOf(name, listed.compose[0], located, others);
  const isOwn = isWithin(home, listed.compose[0] ?? '') && (isInPlace || existsSync(join(home, MANIFEST)));
  if (existing && !(isOwn && existing.format === 'Compose'))
    throw badInput(
      isOwn
        ? `Stack ${name} has format Stack. To switch it, set format: Compose in its entry in ${located.file.shown}.`
        : `${located.file.shown} already has a stack ${name}, with other files (${existing.compose.join(', ')}). Choose another name with --name.`,
    );
  const earlier = copies.find((copy) => copy.name === name)?.origin;
  const isSame = earlier && isSameProject(origin, earlier);
  if (isSame === false && !request.isForced)
    throw badInput(
      `Stack ${name} was deployed from another git repository, or from another directory of this one. Choose another name with --name. If this is the same project, and it has moved, add --force. Nothing was written.`,
    );

  const { manifest } = isInPlace ? { manifest: new Map() } : await readManifest(home);
  const takeoverPath = join(home, takeoverFileOf(request.cluster, name));
  const readFiles = isInPlace
    ? readSource
    : entriesAfterCopy(source, home, manifest, [...listed.compose, listed.env ?? ''], specs);
  const read: ReadEntry = (path) =>
    path === takeoverPath && request.takeover
      ? { kind: 'file', bytes: Buffer.from(request.takeover.text) }
      : readFiles(path);
  const foundInHome = moved(found, source, home);
  const isKept = existing !== undefined && !named.compose;
  const chosen = isKept ? keptFilesOf(listed.compose, { source, home, read }, request.isForced) : foundInHome.compose;
  if (chosen[0] === undefined) throw missingFiles;
  const overrides = [join(dirname(chosen[0]), SWARM_OVERRIDE_FILE), takeoverPath];
  const compose = [
    ...new Set([
      ...chosen.filter((path) => !overrides.includes(path) || path === chosen[0]),
      ...overrides.filter((path) => read(path).kind === 'file'),
    ]),
  ];
  const nextToFiles = defaultEnvOf(compose, read);
  if (!existing && !named.env && foundInHome.env && nextToFiles && nextToFiles !== foundInHome.env)
    throw badInput(
      `The project has two variables files: .env, which sets COMPOSE_FILE, and ${relative(home, nextToFiles)}. Choose one with --env. Nothing was written.`,
    );
  const env = named.env || !existing ? (foundInHome.env ?? nextToFiles) : (listed.env ?? nextToFiles);
  // Clones in different places must not change the manifest in turn.
  const known = isSame && origin.repository && earlier?.repository ? earlier : origin;
  return {
    ...{ name, source, home, manifest, existing, compose, env, takeoverPath, read, found: foundInHome },
    origin: {
      repository: origin.repository ?? earlier?.repository,
      directory: known.directory,
      name: declaredNameOf(moved({ compose, env }, home, source), readSource),
    },
    hasOrigin: earlier?.directory !== undefined,
    isFromElsewhere: isSame === undefined && earlier?.directory !== undefined,
  };
}

export const listedFilesOf = ({ file }: LocatedSpec, { compose, env }: StackDeclaration): FileChoice => ({
  compose: compose.map((path) => resolve(dirname(file.path), path)),
  env: env === null ? null : resolve(dirname(file.path), env),
});

const moved = ({ compose, env }: FileChoice, from: string, to: string): FileChoice => ({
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

function inPlaceNameOf(located: LocatedSpec, source: string, found: FileChoice): string | undefined {
  const stacks = (located.document.spec?.spec.stacks ?? []).filter((stack) => {
    const [first = ''] = listedFilesOf(located, stack).compose;
    return dirname(first) === source || (found.compose[0] ? first === found.compose[0] : isWithin(source, first));
  });
  return onlyNameOf(stacks);
}

async function copiedStacksOf(located: LocatedSpec, source: string): Promise<readonly CopiedStack[]> {
  const copies = (located.document.spec?.spec.stacks ?? []).flatMap((stack) => {
    const listed = listedFilesOf(located, stack);
    const home = copyDirectoriesOf(stack.name, located).find((path) => isWithin(path, listed.compose[0] ?? ''));
    return home && existsSync(join(home, MANIFEST)) ? { name: stack.name, home, ...moved(listed, home, source) } : [];
  });
  return Promise.all(copies.map(async (copy) => ({ ...copy, origin: (await readManifest(copy.home)).origin })));
}

const copyDirectoriesOf = (name: string, { file, document }: LocatedSpec): readonly string[] =>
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
