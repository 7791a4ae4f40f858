import { createHash } from 'node:crypto';
import { dirname, resolve } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { mapLimit } from '../../base/concurrency.ts';
import { describeError } from '../../base/events.ts';
import type { Authorship } from '../../model/authorship.ts';
import { MAX_FILE_BYTES, tooLarge } from '../../model/cluster-spec/text.ts';
import type { FileAccess } from './file-access.ts';
import type { Ancestry, AncestryOf } from './git-ancestry.ts';
import type { AuthorOf } from './git-author.ts';
import { type Checkout, readCheckout } from './git-commit.ts';
import { isListedVersion, type ListedVersion } from './listed-version.ts';
import { abortedParse, type ParseResult } from './parse-worker.ts';
import { foldListing, type ListedFile, type SourceView } from './source-view.ts';
import { type Walk, type WalkedFile, walkTree } from './walk-tree.ts';

export interface Parser {
  /** Rejects only when the parser itself is broken. */
  parse(path: string, content: Uint8Array): Promise<ParseResult>;
}

export interface SpecSource {
  /** Reads the whole directory. Never rejects because of its contents. */
  list(): Promise<SourceView>;
  /**
   * The paths to watch for changes to the last listing: symlinks leading to the directory, and every directory that was
   * walked.
   */
  watchPaths(): Promise<readonly string[]>;
  /** See `isListedVersion`. Omitted if stacks have no files of their own. */
  isListed?(version: ListedVersion, specPath: string): Promise<boolean>;
  /** The ancestry of `commit` relative to `other` in the last listed checkout. Never rejects. */
  ancestryOf(commit: string, other: string): Promise<Ancestry>;
  /** The author of a spec, by its relative path. Null if git cannot tell. Never rejects. */
  authorOf(path: string, related?: readonly string[]): Promise<Authorship | null>;
}

export interface SourceOptions {
  /** An absolute path. */
  readonly directory: string;
  readonly files: FileAccess;
  readonly parser: Parser;
  readonly ancestryOf: AncestryOf;
  /** Omitted if authorship is not needed. */
  readonly authorOf?: AuthorOf;
  /** Returns the commit of files that are not a git checkout. */
  readonly commit?: () => string | null;
  /** True if stacks have no files of their own, as in a simulation. */
  readonly hasInlineStacks?: boolean;
  /** Returns more directories to watch. */
  readonly extraPaths?: () => Promise<readonly string[]>;
  readonly clock: Clock;
}

/**
 * Maximum attempts to read a changing directory. A swap is brief; a directory that keeps changing is listed as
 * incomplete.
 */
const MAX_LIST_ATTEMPTS = 4;
/** Maximum attempts while git holds its lock. Checking out a large repository takes about 2 s. */
const MAX_LOCKED_LIST_ATTEMPTS = 120;
const LIST_RETRY_MS = 15;
const MAX_PARALLEL_PARSES = 4;
/**
 * Backoff before retrying a file whose parse was aborted. Starts at the listing interval and grows with each failure.
 */
const PARSE_BACKOFF_MS = { initial: 10_000, max: 300_000 } as const;

/** While git holds its lock, the files may be from either commit, so none is used. */
const LOCKED = {
  files: [],
  readErrors: new Map([
    [
      '.',
      'git has its index locked: a git operation is in progress; if no git process is running, remove .git/index.lock',
    ],
  ]),
  steady: false,
} satisfies Partial<Walk>;

interface CachedFile {
  /** The hash of the file's content. */
  readonly hash: string;
  readonly parsed: ParseResult;
  readonly stamp: string;
  /** The number of consecutive listings that read the file with this stamp. */
  readonly readCount: number;
  /**
   * The number of consecutive aborted parses, and the monotonic time of the next retry. Null if the parse completed.
   */
  readonly parseFailure: { readonly times: number; readonly until: number } | null;
}

/**
 * A file that was read twice with the same stamp need not be read again. Once is not enough: it may be rewritten right
 * after the first read, within one tick of the file system's clock (a few milliseconds).
 */
const isSettled = (known: CachedFile, stamp: string): boolean => known.stamp === stamp && known.readCount >= 2;

export function createSource(options: SourceOptions): SpecSource {
  const { directory, files, parser, ancestryOf, authorOf, clock } = options;
  /** The files of the last listing, by path. */
  let cache = new Map<string, CachedFile>();
  let directories: readonly string[] = [];
  let checkout: Checkout | null = null;

  async function list(): Promise<SourceView> {
    const timestamps = { listedAt: clock.now(), listedMono: clock.monotonic() };
    // Read before the files, so that old files never appear under a new commit.
    const givenCommit = options.commit?.() ?? null;
    const walk = await walkUntilStable();
    if (walk.kind === 'vanished') {
      directories = [];
      const empty = { files: [], readErrors: new Map(), folders: new Map() };
      return foldListing({ ...timestamps, ...empty, steady: true, vanished: true, commit: null });
    }
    const { folders, readErrors, steady } = walk;
    directories = [...folders.values()].map(({ real }) => real);
    const files = await parseAll(walk.files);
    const commit = options.commit ? givenCommit : (checkout?.commit ?? null);
    const stamps = new Map(walk.files.map(({ path, stamp }) => [path, stamp]));
    const version = { root: walk.root, commit: checkout?.commit ?? null, stamps };
    return foldListing({ ...timestamps, files, readErrors, folders, steady, vanished: false, commit, version });
  }

  async function walkUntilStable(): Promise<Walk> {
    for (let attempts = 1; ; attempts += 1) {
      const walk = await walkTree(files, directory, (path, stamp) => isCached(cache.get(path), stamp));
      if (walk.kind === 'vanished') return walk;
      checkout = await readCheckout(files, walk.root);
      const isLocked = checkout?.isLocked === true;
      if (walk.steady && !walk.hasDanglingLink && !isLocked) return walk;
      if (attempts >= (isLocked ? MAX_LOCKED_LIST_ATTEMPTS : MAX_LIST_ATTEMPTS))
        return isLocked ? { ...walk, ...LOCKED } : walk;
      await clock.sleep(LIST_RETRY_MS);
    }
  }

  const isDue = ({ parseFailure }: CachedFile): boolean =>
    parseFailure !== null && clock.monotonic() >= parseFailure.until;
  const isCached = (known: CachedFile | undefined, stamp: string): boolean =>
    known !== undefined && isSettled(known, stamp) && !isDue(known);

  async function parseAll(walked: readonly WalkedFile[]): Promise<readonly ListedFile[]> {
    const next: typeof cache = new Map();
    const files = await mapLimit(
      walked,
      MAX_PARALLEL_PARSES,
      async ({ path, size, stamp, bytes }): Promise<ListedFile> => {
        const known = cache.get(path);
        if (!bytes) {
          // The file was not read, because it is too large or already cached.
          if (!known || size > MAX_FILE_BYTES)
            return { path, parsed: { documents: [], errors: [tooLarge(path, size)] } };
          next.set(path, known);
          return { path, parsed: known.parsed };
        }
        const hash = createHash('sha256').update(bytes).digest('hex');
        const isSame = known?.hash === hash;
        if (isSame && !isDue(known)) {
          next.set(path, { ...known, stamp, readCount: known.stamp === stamp ? known.readCount + 1 : 1 });
          return { path, parsed: known.parsed };
        }
        const parsed = await parser
          .parse(path, bytes)
          .catch((error) => abortedParse(path, `crashed the parser: ${describeError(error)}`));
        const parseFailure = parsed.isRefused ? nextParseFailure(isSame ? known : undefined) : null;
        next.set(path, { hash, parsed, stamp, readCount: 1, parseFailure });
        return { path, parsed };
      },
    );
    cache = next;
    return files;
  }

  function nextParseFailure(known: CachedFile | undefined): CachedFile['parseFailure'] {
    const times = (known?.parseFailure?.times ?? 0) + 1;
    const pauseMs = Math.min(PARSE_BACKOFF_MS.initial * 2 ** (times - 1), PARSE_BACKOFF_MS.max);
    return { times, until: clock.monotonic() + pauseMs };
  }

  async function watchPaths(): Promise<readonly string[]> {
    const links: string[] = [];
    for (let path = directory; path !== dirname(path); path = dirname(path)) {
      const realPath = await files.realpath(path).catch(() => null);
      if (realPath !== path) links.push(path);
    }
    return [...new Set([directory, ...links, ...directories, ...((await options.extraPaths?.()) ?? [])])].sort();
  }

  const isListed: SpecSource['isListed'] = (version, specPath) => isListedVersion(files, directory, version, specPath);

  return {
    list,
    watchPaths,
    ...(!options.hasInlineStacks && { isListed }),
    ancestryOf: async (commit, other) =>
      checkout
        ? ancestryOf(checkout.gitDir, commit, other)
        : { kind: 'unknown', hasFullHistory: false, because: 'the specs directory is not in a git work tree' },
    authorOf: async (path, related = []) => {
      const others = related.map((other) => resolve(directory, other));
      return (checkout && (await authorOf?.(files, checkout, resolve(directory, path), others))) ?? null;
    },
  };
}
