import { mkdir, open, readdir, readFile, readlink, rename, rm, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { mapLimit } from '../../base/concurrency.ts';
import { writeAtomic } from '../../base/write-atomic.ts';
import {
  type FileSet,
  type FileSetHead,
  fileSetId,
  fileSetSchema,
  filesOf,
  headOf,
  isIntact,
} from '../../model/installed/file-set.ts';

/** The file sets on one manager. */
export interface FileSetStore {
  /** The set that is in effect. Null if there is none. */
  active(): FileSetHead | null;
  /** Null if the set is missing or damaged. */
  get(id: string): Promise<FileSet | null>;
  /** Returns once the set is durable. Rejects a set that cannot be unpacked. */
  put(set: FileSet): Promise<void>;
  /** Puts a stored set into effect atomically, and removes old sets. Calls must not overlap. */
  activate(set: FileSet): Promise<void>;
}

const CURRENT = 'current';
/** Each release unpacks the files of all stacks. The file system commits concurrent writes together. */
const MAX_PARALLEL_WRITES = 8;

/** Stores each set as `ID.json`. The symlink `current` points to the directory `ID`, into which a set is unpacked. */
export async function openFileSets(directory: string): Promise<FileSetStore> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const pathOf = (name: string): string => join(directory, name);

  async function get(id: string): Promise<FileSet | null> {
    try {
      const set = fileSetSchema.parse(JSON.parse(await readFile(pathOf(`${id}.json`), 'utf8')));
      return fileSetId(set) === id && isIntact(set) ? set : null;
    } catch {
      return null;
    }
  }

  const linked = await readlink(pathOf(CURRENT)).then(get, () => null);
  let active = linked && headOf(linked);
  // skep 0.7.0 unpacked the pushed version of a file that both layers have.
  for (const [path, content] of Object.entries(linked?.git?.files ?? {})) {
    if ((linked?.pushed?.files[path] ?? content) === content) continue;
    const target = join(pathOf(CURRENT), path);
    const bytes = Buffer.from(content, 'base64');
    if (!bytes.equals(await readFile(target).catch(() => Buffer.alloc(0)))) await writeDurably(target, bytes);
  }

  /** Retains the previous set, which a reconciliation may still be reading, and newer ones, which may become current. */
  async function removeOld({ sequence }: FileSetHead): Promise<void> {
    // The temporary file of a killed writer has a dot before the set's name.
    for (const name of await readdir(directory))
      if (Number.parseInt(name.replace(/^\./, ''), 10) < sequence - 1)
        await rm(pathOf(name), { recursive: true, force: true });
  }

  return {
    active: () => active,
    get,
    async put(set) {
      assertUnpackable(Object.keys(filesOf(set)));
      await writeAtomic(pathOf(`${fileSetId(set)}.json`), JSON.stringify(set), 0o600);
      await syncDirectory(directory);
    },
    async activate(set) {
      const id = fileSetId(set);
      if (active && fileSetId(active) === id) return;
      await rm(pathOf(id), { recursive: true, force: true });
      await mkdir(pathOf(id), { mode: 0o700 });
      await mapLimit(Object.entries(filesOf(set)), MAX_PARALLEL_WRITES, async ([path, content]) => {
        const target = join(pathOf(id), path);
        await mkdir(dirname(target), { recursive: true, mode: 0o700 });
        await writeDurably(target, Buffer.from(content, 'base64'));
      });
      const link = pathOf(`${CURRENT}.tmp`);
      await rm(link, { force: true });
      await symlink(id, link);
      await rename(link, pathOf(CURRENT));
      active = headOf(set);
      await syncDirectory(directory);
      await removeOld(active);
    },
  };
}

/** The longest file name that Linux file systems allow. */
const MAX_NAME_BYTES = 255;

/** A set that no copy can unpack must not become current, because no copy could then acquire the lease. */
function assertUnpackable(paths: readonly string[]): void {
  const files = new Set(paths);
  for (const path of paths) {
    if (path.split('/').some((name) => Buffer.byteLength(name) > MAX_NAME_BYTES))
      throw new Error(`${path}: the name is too long`);
    for (let parent = dirname(path); parent !== '.'; parent = dirname(parent))
      if (files.has(parent)) throw new Error(`${parent} is both a file and a directory`);
  }
}

async function writeDurably(path: string, content: string | Buffer): Promise<void> {
  const file = await open(path, 'w', 0o600);
  try {
    await file.writeFile(content);
    await file.sync();
  } finally {
    await file.close();
  }
}

export async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, 'r');
  await directory.sync().finally(() => directory.close());
}
