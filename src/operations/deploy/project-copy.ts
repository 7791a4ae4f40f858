import { existsSync, mkdirSync, renameSync, rmdirSync, rmSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { z } from 'zod';
import { parseJson } from '../../base/parse-json.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { writeAtomic } from '../../base/write-atomic.ts';
import { digestOf } from '../../compose/content-digest.ts';
import { diskEntries, type FileEntry, isWithin, type ReadEntry } from '../../compose/project/entries.ts';
import type { ProjectOrigin } from './project-origin.ts';

/** The copy of a project in the specs directory. All paths are absolute, and name files of the copy. */

/** Lists what was copied, so that a later run can tell an operator's edit of the copy from a change of the project. */
export const MANIFEST = '.skep-copied.json';
/** Has the digests of private files, and stays out of git, because a digest lets its reader guess a short secret. */
export const PRIVATE_MANIFEST = '.skep-copied.private.json';
/** Has the new files until they are moved into place. Its own `.gitignore` hides what a killed run leaves there. */
const STAGING = '.skep-staging';
const PRIVATE = 'private';
/** Starts the manifest's keys for the fields of `ProjectOrigin`. skep 0.8 skips them as paths outside the copy. */
const ORIGIN = '/';

/** Path → the digest of the content that skep wrote. */
export type Manifest = ReadonlyMap<string, string>;

export interface CopiedFile {
  readonly path: string;
  readonly bytes: Buffer;
  /** True if it must stay out of git. */
  readonly isPrivate: boolean;
}

export interface CopyPlan {
  readonly write: readonly CopiedFile[];
  readonly remove: readonly string[];
  /** Those of both lists that have changed since skep wrote them. */
  readonly edited: readonly string[];
  /** The content of every file of the old and the new copy when the plan was made. Null if it did not exist. */
  readonly seen: ReadonlyMap<string, Buffer | null>;
  readonly manifest: Manifest;
  readonly origin: ProjectOrigin;
  readonly privatePaths: readonly string[];
}

export async function readManifest(
  copy: string,
): Promise<{ readonly manifest: Manifest; readonly origin: ProjectOrigin }> {
  async function entriesOf(name: string) {
    const text = await readFile(join(copy, name), 'utf8').catch(() => '');
    return Object.entries(parseJson(z.record(z.string(), z.string()), text) ?? {});
  }
  const digests = new Map(await entriesOf(PRIVATE_MANIFEST));
  const entries = (await entriesOf(MANIFEST)).map(
    ([name, digest]) => [name, digest === PRIVATE ? (digests.get(name) ?? digest) : digest] as const,
  );
  const manifest = new Map(
    entries.map(([name, digest]) => [resolve(copy, name), digest] as const).filter(([path]) => isWithin(copy, path)),
  );
  const origin = entries.flatMap(([key, value]) => (key.startsWith(ORIGIN) ? [[key.slice(1), value]] : []));
  return { manifest, origin: Object.fromEntries(origin) };
}

/** Reads the copy as it will be: the project's files, and those that an operator added to the copy or next to it. */
export function entriesAfterCopy(
  project: string,
  copy: string,
  manifest: Manifest,
  listed: readonly string[],
  specs: string,
): ReadEntry {
  const readProject = diskEntries(project);
  const readSpecs = diskEntries(specs);
  return function read(path): FileEntry {
    if (!isWithin(copy, path) && listed.includes(path)) return readSpecs(path);
    const entry = isWithin(copy, path) ? readProject(join(project, relative(copy, path))) : null;
    if (entry === null)
      return {
        kind: 'refused',
        reason:
          'is outside of the project directory: copy it into the project, or deploy a parent directory, with --file',
        isOutsideProject: true,
      };
    const inCopy = entry.kind === 'directory' ? readSpecs(path) : null;
    if (entry.kind === 'directory' && inCopy?.kind === 'directory') {
      const more = inCopy.names.filter(
        (name) => !entry.names.includes(name) && read(join(path, name)).kind !== 'missing',
      );
      return { kind: 'directory', names: [...entry.names, ...more].sort() };
    }
    const added = entry.kind === 'missing' && !manifest.has(path) ? readSpecs(path) : entry;
    // A directory of the copy that skep filled is a leftover, not an addition.
    return added.kind === 'directory' && [...manifest.keys()].some((file) => isWithin(path, file)) ? entry : added;
  };
}

export async function planCopy(
  files: readonly CopiedFile[],
  previous: Manifest,
  origin: ProjectOrigin,
): Promise<CopyPlan> {
  const write = [] as CopiedFile[];
  const remove = [] as string[];
  const edited = [] as string[];
  const manifest = new Map<string, string>();
  const seen = new Map<string, Buffer | null>();
  for (const path of [...files.map((file) => file.path), ...previous.keys()])
    seen.set(path, await readFile(path).catch(() => null));
  const isEdited = async (path: string, bytes: Buffer): Promise<boolean> =>
    previous.get(path) !== (await digestOf(bytes, false)) && previous.get(path) !== (await digestOf(bytes, true));
  for (const file of files) {
    manifest.set(file.path, await digestOf(file.bytes, file.isPrivate));
    const bytes = seen.get(file.path);
    if (bytes?.equals(file.bytes)) continue;
    write.push(file);
    if (bytes && (await isEdited(file.path, bytes))) edited.push(file.path);
  }
  for (const path of previous.keys()) {
    const bytes = manifest.has(path) ? null : seen.get(path);
    if (bytes) remove.push(path);
    if (bytes && (await isEdited(path, bytes))) edited.push(path);
  }
  const privatePaths = files.flatMap(({ path, isPrivate }) => (isPrivate ? path : []));
  return { write, remove, edited, seen, manifest, origin, privatePaths };
}

/**
 * A controller reads the files at any time, and this process may be killed. So the files are prepared aside, and the
 * keystones are missing until all the others and the spec are in place. A controller leaves a stack that it cannot load
 * as it is, and a second run completes the copy.
 * @param keystones files without which the stack does not load, with either its old or its new entry
 * @param writeSpec null if the spec stays the same
 */
export async function writeCopy(
  copy: string,
  plan: CopyPlan,
  keystones: readonly string[],
  writeSpec: (() => Promise<unknown>) | null,
): Promise<void> {
  const { write, remove, seen, manifest, privatePaths } = plan;
  const isAtomic = write.length + remove.length + (writeSpec ? 1 : 0) <= 1;
  const withheld = isAtomic ? [] : keystones.filter((path) => seen.has(path));
  const contents = new Map([
    ...withheld.flatMap((path) => (manifest.has(path) ? [[path, seen.get(path) ?? Buffer.alloc(0)] as const] : [])),
    ...write.map(({ path, bytes }) => [path, bytes] as const),
  ]);
  const staging = join(copy, STAGING);
  const staged = [...contents].map(([path, bytes], index) => ({ path, bytes, from: join(staging, String(index)) }));
  // These calls are synchronous, so that a running controller rarely notices the gap.
  function place(files: typeof staged): void {
    for (const { from, path } of files) {
      mkdirSync(dirname(path), { recursive: true });
      renameSync(from, path);
    }
  }
  await rm(staging, { recursive: true, force: true });
  await mkdir(staging, { recursive: true });
  try {
    await writeFile(join(staging, '.gitignore'), '*\n');
    for (const { from, path, bytes } of staged)
      await writeAtomic(from, bytes, privatePaths.includes(path) ? 0o600 : 0o644);
    for (const path of [...withheld, ...remove]) rmSync(path, { force: true });
    for (const path of remove) removeEmptyParents(copy, path);
    place(staged.filter(({ path }) => !withheld.includes(path)));
    // An entry whose directory has no manifest is not skep's copy.
    if (!existsSync(join(copy, MANIFEST))) await writeManifests(copy, plan);
    await writeSpec?.();
    place(staged.filter(({ path }) => withheld.includes(path)));
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
  await writeManifests(copy, plan);
}

function removeEmptyParents(copy: string, path: string): void {
  try {
    for (let parent = dirname(path); parent !== copy; parent = dirname(parent)) rmdirSync(parent);
  } catch {
    // The directory has other files.
  }
}

async function writeManifests(copy: string, { manifest, origin, privatePaths }: CopyPlan): Promise<void> {
  function textOf(
    digests: readonly (readonly [path: string, digest: string])[],
    more: readonly unknown[][] = [],
  ): string {
    const entries = digests.map(([path, digest]) => [relative(copy, path).split(sep).join('/'), digest]).sort();
    return `${JSON.stringify(Object.fromEntries([...more, ...entries]), null, 2)}\n`;
  }
  const hidden = [...manifest].filter(([path]) => privatePaths.includes(path));
  if (hidden.length > 0) await writeAtomic(join(copy, PRIVATE_MANIFEST), textOf(hidden), 0o600);
  await replaceFile(
    join(copy, MANIFEST),
    textOf(
      [...manifest].map(([path, digest]) => [path, privatePaths.includes(path) ? PRIVATE : digest]),
      Object.entries(origin).map(([field, value]) => [ORIGIN + field, value]),
    ),
  );
}
