import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { parseJson } from '../../base/parse-json.ts';
import { writeAtomic } from '../../base/write-atomic.ts';
import { diskEntries } from '../../compose/project/entries.ts';
import { syncDirectory } from '../../controller/store/file-sets.ts';
import { ignoreState } from '../../controller/store/ignore-in-git.ts';
import { releaseDirectoryOf, releaseFileOf } from '../../controller/store/release-files.ts';
import type { Files } from '../../model/installed/file-set.ts';
import type { Paths } from '../../model/paths.ts';
import { type StackSource, stackSourceSchema } from '../../model/stack-source.ts';
import { readSpecDirectory, specsNamed } from '../spec-files.ts';
import { decodeFile, encodeFile } from './cluster-files.ts';
import type { ReleaseStore } from './release-store.ts';
import {
  entryIn,
  isReleasePath,
  parseRelease,
  purgedText,
  releaseFromCopy,
  releasePath,
  releaseText,
} from './releases.ts';

/** A holder needs the lock for one comparison and one rename. */
const LOCK_TIMEOUT_MS = 5_000;

/** The text of each release of a local controller, by stack. */
function readLocalReleases(paths: Paths, cluster: string): ReadonlyMap<string, string> {
  const directory = releaseDirectoryOf(paths, cluster);
  const orNone = <T>(read: () => readonly T[]): readonly T[] => {
    try {
      return read();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw error;
    }
  };
  const stacks = orNone(() => readdirSync(directory)).flatMap((name) => /^([^.].*)\.json$/.exec(name)?.[1] ?? []);
  return new Map(
    stacks.flatMap((stack) => orNone(() => [[stack, readFileSync(join(directory, `${stack}.json`), 'utf8')] as const])),
  );
}

/**
 * Replaces a release, or deletes it with a null text, if `isExpected` accepts the stored one. The lock is SQLite's, because the kernel releases it when
 * its holder is killed.
 */
async function writeLocalRelease(
  paths: Paths,
  { cluster, stack, text }: { readonly cluster: string; readonly stack: string; readonly text: string | null },
  isExpected: (stored: string | undefined) => boolean = () => true,
): Promise<boolean> {
  const directory = releaseDirectoryOf(paths, cluster);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  ignoreState(paths);
  // The state directory may have a .gitignore from before there were releases.
  await writeAtomic(join(directory, '.gitignore'), '*\n');
  const staged = join(directory, `.${stack}.${randomUUID()}.tmp`);
  if (text !== null) await writeAtomic(staged, text, 0o600);
  // Loaded lazily, because most commands that import this module never write a release.
  const { default: Database } = await import('better-sqlite3');
  const lock = new Database(join(directory, '.lock'), { timeout: LOCK_TIMEOUT_MS });
  try {
    lock.exec('PRAGMA journal_mode = OFF; BEGIN EXCLUSIVE');
    if (!isExpected(readLocalReleases(paths, cluster).get(stack))) return false;
    const file = releaseFileOf(paths, cluster, stack);
    if (text === null) rmSync(file, { force: true });
    else renameSync(staged, file);
  } finally {
    lock.close();
    await rm(staged, { force: true });
  }
  await syncDirectory(directory);
  return true;
}

/** The releases of a local controller, as the files of a pushed layer. */
export const localReleaseFiles = (paths: Paths, cluster: string): Files =>
  Object.fromEntries(
    [...readLocalReleases(paths, cluster)].map(([stack, text]) => [releasePath(stack), encodeFile(text)]),
  );

/** Gives a local controller the releases of a pushed layer, unless it has later ones: a manager may have been unreachable for long. */
export async function importReleases(files: Files, cluster: string, paths: Paths): Promise<void> {
  const timeOf = (text = ''): number => parseJson(stackSourceSchema, text)?.releasedAt ?? 0;
  for (const path of Object.keys(files).filter(isReleasePath)) {
    const release = { cluster, stack: basename(path, '.json'), text: decodeFile(files[path]) };
    await writeLocalRelease(paths, release, (stored) => stored === undefined || timeOf(stored) < timeOf(release.text));
  }
}

/** Deletes the local releases that a pushed layer now has. A later `skep run` would deploy them, however old they are. */
export async function removeMovedReleases(files: Files, cluster: string, paths: Paths): Promise<void> {
  for (const [stack, text] of readLocalReleases(paths, cluster))
    if (files[releasePath(stack)] === encodeFile(text)) await writeLocalRelease(paths, { cluster, stack, text: null });
}

/** The store of `skep run` on this computer. Its spec is the specs directory, so a publication never has one. */
export function localReleaseStore(cluster: string, paths: Paths): ReleaseStore {
  const findSpec = async () => specsNamed(await readSpecDirectory(paths.specs), cluster)[0] ?? null;
  return {
    name: releaseDirectoryOf(paths, cluster),
    async read() {
      const texts = readLocalReleases(paths, cluster);
      const located = await findSpec();
      const read = diskEntries(paths.specs);
      function releaseOf(stack: string): StackSource | null {
        const entry = entryIn(located, stack);
        const text = texts.get(stack);
        if (text !== undefined && (!entry || entry.released)) return parseRelease(stack, text, entry);
        // An operator adds the field in this very directory, so the entry may have it while only the copy exists.
        return located && entry ? releaseFromCopy(located, entry, read, { by: 'an earlier run', at: 0 }) : null;
      }
      return { located, read, git: null, specOrigin: null, set: null, releases: texts, releaseOf };
    },
    async publish(base, { stack, source, deployments }) {
      const expected = base.releases.get(stack);
      // A first release replaces the secrets of the stack's copy.
      const earlier = expected ?? JSON.stringify(base.releaseOf(stack));
      const text = releaseText(source, entryIn(base.located, stack), earlier, deployments);
      const isStored = await writeLocalRelease(paths, { cluster, stack, text }, (stored) => stored === expected);
      return isStored ? 'published' : 'conflict';
    },
    async purge(base, { stack, scope }) {
      const expected = base.releases.get(stack);
      const text = purgedText(expected, scope);
      const isStored = await writeLocalRelease(paths, { cluster, stack, text }, (stored) => stored === expected);
      return isStored ? 'purged' : 'conflict';
    },
  };
}
