import { relative, sep } from 'node:path';
import { fileAt, gitLines, isAncestor, realPathOf, repositoryOf } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import { decodeText } from '../../../base/text-file.ts';
import type { LocatedSpec } from '../../spec-files.ts';
import { type Parts, partsIn } from './spec-parts.ts';

/** What the commits of HEAD say about one file. Outside of a work tree, or without git, there are none. Times are in ms since the epoch. */
export interface FileHistory<T> {
  /** Null if the clone lacks the commit, or the commit lacks the file. */
  at(commit: string): Promise<T | null>;
  /** Whether the file had such a version at or after that time. An earlier one proves nothing: sending it may have been a rollback. */
  hadSince(time: number, matches: (content: T) => boolean): Promise<boolean>;
  /** As `hadSince`, but the version that the file already had at that time does not count. */
  committedSince(time: number, matches: (content: T) => boolean): Promise<boolean>;
  /** Whether a later commit has changed this aspect of the file. The file's first commit is no change. */
  changedSince(time: number, aspectOf: (content: T) => string): Promise<boolean>;
}

/** Reading a version takes a process. */
const MAX_VERSIONS = 100;
/** A commit's date has whole seconds. */
const DATE_PRECISION_MS = 1_000;
const FULL_HASH = /^([0-9a-f]{40}|[0-9a-f]{64})$/;

export function historyOf<T>(path: string, parse: (bytes: Buffer) => T | null, caller: Caller): FileHistory<T> {
  const real = realPathOf(path);
  const root = repositoryOf(real);
  const never = async () => false;
  if (root === null) return { at: async () => null, hadSince: never, committedSince: never, changedSince: never };
  const name = relative(root, real).split(sep).join('/');
  const at = onceForEach(async (commit) => {
    const content = await fileAt(root, commit, name, caller);
    return content && parse(content);
  });
  const commitsOf = onceForEach(async (tip) => {
    const args = ['rev-list', `--max-count=${MAX_VERSIONS}`, '--timestamp', '--parents', tip, '--', name];
    return ((await gitLines(root, ['--literal-pathspecs', ...args], caller)) ?? []).map((line) => {
      const [seconds, hash = '', ...parents] = line.split(' ');
      return { hash, parents, date: Number(seconds) * 1_000 };
    });
  });
  async function findSince(time: number, matches: (content: T) => boolean, includesPrevious: boolean) {
    for (const { hash, date } of await commitsOf('HEAD')) {
      const isPrevious = date < time - DATE_PRECISION_MS;
      const content = isPrevious && !includesPrevious ? null : await at(hash);
      if (content !== null && matches(content)) return true;
      if (isPrevious) break;
    }
    return false;
  }
  return {
    at,
    hadSince: (time, matches) => findSince(time, matches, true),
    committedSince: (time, matches) => findSince(time, matches, false),
    async changedSince(time, aspectOf) {
      for (const { hash, parents, date } of await commitsOf('HEAD')) {
        if (date <= time) break;
        const content = await at(hash);
        const before = (await Promise.all(parents.map(at))).flatMap((one) => (one === null ? [] : aspectOf(one)));
        if (content !== null && before.length > 0 && !before.includes(aspectOf(content))) return true;
      }
      return false;
    },
  };
}

export const specHistoryOf = ({ file, document }: LocatedSpec, caller: Caller): FileHistory<Parts> =>
  historyOf(file.path, (bytes) => partsIn(decodeText(bytes), document.name ?? ''), caller);

/**
 * Returns whether `tip` contains a commit.
 * @param unlikely commits that are probably those of other repositories. One process finds all that the clone lacks
 */
export function ancestryOf(directory: string, caller: Caller, unlikely: readonly string[] = [], tip = 'HEAD') {
  const batch = [...new Set(unlikely)].filter((commit) => FULL_HASH.test(commit));
  let present: Promise<readonly string[] | null> | undefined;
  return onceForEach(async (commit) => {
    if (batch.length > 1 && batch.includes(commit)) {
      present ??= gitLines(directory, ['rev-list', '--no-walk', '--ignore-missing', ...batch, '--'], caller);
      if ((await present)?.includes(commit) === false) return false;
    }
    return isAncestor(directory, commit, tip, caller);
  });
}

function onceForEach<T>(read: (key: string) => Promise<T>): (key: string) => Promise<T> {
  const results = new Map<string, Promise<T>>();
  return (key) => {
    const result = results.get(key) ?? read(key);
    results.set(key, result);
    return result;
  };
}
