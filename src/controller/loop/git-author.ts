import { createHash } from 'node:crypto';
import { relative } from 'node:path';
import type { Authorship } from '../../model/authorship.ts';
import { MAX_FILE_BYTES } from '../../model/cluster-spec/text.ts';
import type { FileAccess } from './file-access.ts';
import { askRepository } from './git-ancestry.ts';
import type { Checkout } from './git-commit.ts';

/**
 * Returns the author of the file at the absolute `path`, or null if git cannot tell. Never rejects.
 * @param related other files and directories whose commits also count
 */
export type AuthorOf = (
  files: FileAccess,
  checkout: Checkout,
  path: string,
  related?: readonly string[],
) => Promise<Authorship | null>;

export const gitAuthor: AuthorOf = async (files, { gitDir, root }, path, related = []) => {
  const realPath = await files.realpath(path).catch(() => null);
  const bytes = realPath && (await files.readFile(realPath, MAX_FILE_BYTES).catch(() => null))?.bytes;
  if (!realPath || !bytes) return null;
  const inTree = relative(root, realPath);
  if (inTree.startsWith('..')) return null;
  const answer = await askRepository(gitDir, 'rev-parse', '--verify', '--quiet', `HEAD:${inTree}`);
  if (!answer.ok && answer.problem.code === null) return null;
  const committed = answer.ok ? answer.value : '';
  // git stores text without the carriage returns of a Windows checkout.
  const text = Buffer.from(bytes).toString('latin1').replaceAll('\r\n', '\n');
  const isCommitted = [bytes, Buffer.from(text, 'latin1')].some(
    (content) => blobOf(content, committed.length) === committed,
  );
  if (!isCommitted) return 'by hand';
  const others = await Promise.all(related.map((other) => files.realpath(other).catch(() => realPath)));
  const paths = [
    inTree,
    ...others.map((other) => relative(root, other) || '.').filter((other) => !other.startsWith('..')),
  ];
  const last = await askRepository(gitDir, 'log', '-1', '--format=%H%x00%an%x00%s', 'HEAD', '--', ...paths);
  const [commit, author, subject] = last.ok ? last.value.split('\0') : [];
  return commit && author ? { commit, author, subject: subject ?? '' } : null;
};

/** The git blob ID of this content. `length` selects the repository's hash algorithm. */
const blobOf = (bytes: Uint8Array, length: number): string =>
  createHash(length === 64 ? 'sha256' : 'sha1')
    .update(`blob ${bytes.length}\0`)
    .update(bytes)
    .digest('hex');
