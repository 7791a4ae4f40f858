import { join } from 'node:path';
import type { FileAccess } from './file-access.ts';
import { readCheckout } from './git-commit.ts';

/** Identifies the version of the specs directory that a listing read. */
export interface ListedVersion {
  /** The real path of the directory. A file set and git-sync deliver a version by switching a link. */
  readonly root: string;
  /** The checked-out commit, or null. */
  readonly commit: string | null;
  /** The stamp of each file, by its relative path. */
  readonly stamps: ReadonlyMap<string, string>;
}

/**
 * Whether the directory still has that version of a spec. Files that were read between the listing and this call then
 * belong to the spec. Never rejects.
 * @param specPath relative to `directory`
 */
export async function isListedVersion(
  files: FileAccess,
  directory: string,
  listed: ListedVersion,
  specPath: string,
): Promise<boolean> {
  const checkout = await readCheckout(files, listed.root);
  if (checkout?.isLocked || (checkout?.commit ?? null) !== listed.commit) return false;
  const spec = await files.stat(join(directory, specPath)).catch(() => null);
  const root = await files.realpath(directory).catch(() => null);
  return root === listed.root && spec?.stamp === listed.stamps.get(specPath);
}
