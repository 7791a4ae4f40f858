import { existsSync } from 'node:fs';
import { mkdir, readFile, realpath, rm } from 'node:fs/promises';
import { basename, join, relative } from 'node:path';
import { z } from 'zod';
import { isIgnored } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import { runGit } from '../../../base/git.ts';
import { parseJson } from '../../../base/parse-json.ts';
import type { GitSource } from '../../../model/installed/routes.ts';
import { PUBLISHERS_FILE, publishersSchema } from '../../../model/status/status-branch.ts';
import { encodeFile } from '../cluster-files.ts';
import { causeIn, diagnose, GitProblem, type Remedies } from './failure.ts';
import { assertUnfiltered, CHECK_FILTERS, parseFilters } from './filters.ts';
import { nextStatusTree } from './status-tree.ts';

/** Pipelines without access to the controller read the status files from this branch, if the repository has it. */
const STATUS_BRANCH = 'refs/heads/skep-status';
const GIT_TIMEOUT_MS = 120_000;
/** After these, the next poll tries again. */
const MAX_PUBLISH_ATTEMPTS = 4;
const SOURCE_REF = 'refs/skep/source';
const STATUS_REF = 'refs/skep/status';

export interface GitCloneOptions extends Caller {
  /** Belongs to the clone. It is only a cache. */
  readonly directory: string;
  /** An existing repository that receives the branch's full history. By default, the cache has the latest commit. */
  readonly gitDir?: string;
  readonly source: GitSource;
  readonly remedies: Remedies;
}

export interface Commit {
  readonly hash: string;
  readonly author: string;
}

/** A controller's clone. It unpacks each commit in a directory that the controller does not read, for inspection. */
export interface GitClone {
  readonly source: GitSource;
  readonly remedies: Remedies;
  /** The specs directory of the fetched commit. */
  readonly specs: string;
  /** Fetches and unpacks the branch's latest commit, whether or not it descends from the previous one. */
  fetch(): Promise<Commit>;
  /** Rejects if one of these files, by absolute path, needs a git filter that did not run. Ignores missing files. */
  assertUsable(paths: readonly string[]): Promise<void>;
  /** Those of these paths, relative to the repository's root, that the fetched commit ignores and does not track. */
  ignored(paths: readonly string[]): Promise<readonly string[]>;
  /** Removes the cache, which a killed git or a full disk may have damaged. */
  discard(): Promise<void>;
  /**
   * Replaces this controller's files on the status branch with these, and retains those of other controllers.
   * @param id identifies the controller: see `publishersSchema`
   */
  publishStatus(files: readonly string[], id: string): Promise<void>;
}

const deletedStatusSchema = z.object({ status: z.object({ phase: z.literal('Deleted') }) });

/** The names of those status files whose cluster is deleted. */
async function deletedAmong(files: readonly string[]): Promise<readonly string[]> {
  const names: string[] = [];
  for (const file of files)
    if (parseJson(deletedStatusSchema, await readFile(file, 'utf8').catch(() => ''))) names.push(basename(file));
  return names;
}

export function createGitClone(options: GitCloneOptions): GitClone {
  const { directory, source, remedies, env, signal } = options;
  const tree = join(directory, 'tree');
  const index = join(directory, 'index');
  const gitDir = options.gitDir ?? join(tree, '.git');
  const specs = join(tree, source.path);
  const extraEnv = {
    GIT_DIR: gitDir,
    GIT_WORK_TREE: tree,
    GIT_INDEX_FILE: index,
    GIT_AUTHOR_NAME: 'skep',
    GIT_AUTHOR_EMAIL: 'skep@localhost',
    GIT_COMMITTER_NAME: 'skep',
    GIT_COMMITTER_EMAIL: 'skep@localhost',
  };
  const gitOptions = { env, extraEnv, limitMs: GIT_TIMEOUT_MS, signal };
  const run = (args: readonly string[], input = '') => runGit(tree, args, { ...gitOptions, input });

  async function git(args: readonly string[], input = ''): Promise<string> {
    const { code, stdout, stderr } = await run(args, input);
    signal.throwIfAborted();
    if (code !== 0) throw diagnose(stderr, source, remedies);
    return stdout.toString().trim();
  }
  const depth = options.gitDir ? [] : ['--depth=1'];
  const fetchRef = (ref: string, local: string) =>
    git(['fetch', '--quiet', '--no-tags', '--no-recurse-submodules', ...depth, '--', source.url, `+${ref}:${local}`]);

  /** The files at the root of a commit, with their blobs. */
  async function filesOf(ref: string): Promise<ReadonlyMap<string, string>> {
    const entries = (await git(['ls-tree', '-z', ref])).matchAll(/\d+ blob (\w+)\t([^\0]+)/g);
    return new Map([...entries].map(([, blob = '', name = '']) => [name, blob]));
  }

  /** False if another controller has pushed first. */
  async function tryToPublish(existing: readonly string[], id: string): Promise<boolean> {
    await fetchRef(STATUS_BRANCH, STATUS_REF);
    const blobs = await git(['hash-object', '-w', '--no-filters', '--stdin-paths'], existing.join('\n'));
    const own = new Map(blobs.split('\n').map((blob, i) => [basename(existing[i] ?? ''), blob]));
    const published = await filesOf(STATUS_REF);
    const blob = published.get(PUBLISHERS_FILE);
    const next = nextStatusTree({
      own,
      deleted: await deletedAmong(existing),
      publisher: { id, specs: source.path },
      published,
      publishers: (blob && parseJson(publishersSchema, await git(['cat-file', 'blob', blob]))) || {},
      sourceFiles: [...(await filesOf(SOURCE_REF)).keys()],
    });
    const publishers = await git(['hash-object', '-w', '--stdin'], `${JSON.stringify(next.publishers, null, 2)}\n`);
    const entries = [...next.files, [PUBLISHERS_FILE, publishers]].map(
      ([name, hash]) => `100644 blob ${hash}\t${name}\n`,
    );
    const root = await git(['mktree'], entries.join(''));
    const [previous, previousRoot] = (await git(['rev-parse', STATUS_REF, `${STATUS_REF}^{tree}`])).split('\n');
    if (root === previousRoot) return true;
    // One commit without a parent, so that the branch does not grow.
    const commit = await git(['commit-tree', '-m', 'Status of the clusters', root]);
    const lease = `--force-with-lease=${STATUS_BRANCH}:${previous}`;
    const { code, stderr } = await run(['push', '--quiet', lease, '--', source.url, `${commit}:${STATUS_BRANCH}`]);
    if (code === 0) return true;
    // The remote reports a push that arrives during another one as a lock failure.
    if (/stale info|cannot lock ref|incorrect old value/.test(stderr)) return false;
    throw new GitProblem(
      causeIn(stderr),
      "give the controller's key write access to that branch, or delete the branch",
    );
  }

  async function discard(): Promise<void> {
    for (const path of [index, `${index}.lock`, tree]) await rm(path, { recursive: true, force: true });
  }

  return {
    source,
    remedies,
    specs,
    discard,

    async fetch() {
      // Without the index, git would not remove the files of an earlier commit.
      if (!existsSync(index)) await discard();
      await mkdir(tree, { recursive: true, mode: 0o700 });
      if (!existsSync(gitDir)) await git(['init', '--quiet']);
      await fetchRef(`refs/heads/${source.branch}`, SOURCE_REF);
      await git(['read-tree', '--reset', '-u', SOURCE_REF]);
      const [hash = '', author = ''] = (await git(['log', '-1', '--format=%H%n%an', SOURCE_REF])).split('\n');
      return { hash, author: author.slice(0, 200) };
    },

    async assertUsable(paths) {
      const root = await realpath(tree);
      const resolved = await Promise.all(paths.map((path) => realpath(path).catch(() => '')));
      const inside = resolved.filter((path) => path.startsWith(`${root}/`));
      const input = inside.map((path) => `${relative(root, path)}\0`).join('');
      const attributes = parseFilters(await git(CHECK_FILTERS, input));
      const [files, filters]: [Record<string, string>, Record<string, string>] = [{}, {}];
      for (const [i, path] of inside.entries()) {
        const name = relative(root, path);
        const filter = attributes[i];
        files[name] = encodeFile(await readFile(path).catch(() => ''));
        if (filter && (await run(['config', '--get-regexp', `^filter[.]${filter}[.]`])).code !== 0)
          filters[name] = filter;
      }
      assertUnfiltered(files, filters);
    },

    async ignored(paths) {
      const found: string[] = [];
      // One at a time, because git fails for a path below a symbolic link.
      for (const path of paths) if (await isIgnored(tree, path, gitOptions)) found.push(path);
      signal.throwIfAborted();
      return found;
    },

    async publishStatus(files, id) {
      const existing = files.filter((file) => existsSync(file));
      if (existing.length === 0 || (await git(['ls-remote', '--', source.url, STATUS_BRANCH])) === '') return;
      // Controllers that started together also poll together, so the same one could lose the race at every poll.
      for (let attempt = 0; attempt < MAX_PUBLISH_ATTEMPTS; attempt++) if (await tryToPublish(existing, id)) return;
    },
  };
}
