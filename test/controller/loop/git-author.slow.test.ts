import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { realFiles } from '../../../src/controller/loop/file-access.ts';
import { gitAuthor } from '../../../src/controller/loop/git-author.ts';
import { readCheckout } from '../../../src/controller/loop/git-commit.ts';
import { put, temporaryDirectory } from './support/specs.ts';

/** A repository with a document by ada, and a later commit by bob of something else. */
async function repository() {
  const directory = temporaryDirectory();
  const git = (...args: readonly string[]): string =>
    execFileSync('git', ['-C', directory, ...args], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim();
  const commit = async (author: string, path: string, text: string, subject: string): Promise<string> => {
    await put(join(directory, path), text);
    git('add', '--all');
    git('-c', `user.name=${author}`, '-c', `user.email=${author}@example.org`, 'commit', '-q', '-m', subject);
    return git('rev-parse', 'HEAD');
  };
  git('init', '-q', '-b', 'main');
  const first = await commit('ada', 'clusters/shop.yaml', 'kind: a\n', 'More room: 2 → 5 workers\n\nFor the sale.');
  await commit('bob', 'readme', 'other', 'Legacy goes');
  const document = join(directory, 'clusters/shop.yaml');
  const author = async (path = document) => {
    const checkout = await readCheckout(realFiles, join(directory, 'clusters'));
    return checkout && gitAuthor(realFiles, checkout, path);
  };
  return { directory, document, first, author };
}

describe('the author of a spec', () => {
  it('is the last person to change the file, not the author of the checked-out commit', async () => {
    const { first, author } = await repository();
    expect(await author()).toEqual({ commit: first, author: 'ada', subject: 'More room: 2 → 5 workers' });
  });

  it('is the same in a checkout with CRLF line endings', async () => {
    const { document, author } = await repository();
    await put(document, 'kind: a\r\n');
    expect(await author()).toMatchObject({ author: 'ada' });
  });

  it('is absent for a locally modified or untracked file', async () => {
    const { directory, document, author } = await repository();
    await put(document, 'kind: b\n');
    expect(await author()).toBe('by hand');
    await put(join(directory, 'clusters/new.yaml'), 'kind: a\n');
    expect(await author(join(directory, 'clusters/new.yaml'))).toBe('by hand');
  });

  it('is unknown for a file that is outside the repository or missing', async () => {
    const { directory, author } = await repository();
    const outside = join(temporaryDirectory(), 'other.yaml');
    await put(outside, 'kind: a\n');
    expect(await author(outside)).toBeNull();
    expect(await author(join(directory, 'clusters/none.yaml'))).toBeNull();
  });
});
