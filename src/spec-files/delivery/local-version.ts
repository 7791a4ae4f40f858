import { readFileSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Caller } from '../../base/caller.ts';
import { describeError } from '../../base/events.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import { decodeText } from '../../base/text-file.ts';
import { diskEntries } from '../../compose/project/entries.ts';
import { realFiles } from '../../controller/loop/file-access.ts';
import { readCheckout } from '../../controller/loop/git-commit.ts';
import type { Files } from '../../model/installed/file-set.ts';
import type { Paths } from '../../model/paths.ts';
import { referencedFilesOf } from '../secret-files.ts';
import type { LocatedSpec } from '../spec-files.ts';
import { encodeFile, projectPath, specsPath } from './cluster-files.ts';
import { filesAt, ignoredPaths } from './git/work-tree.ts';
import { digestOf, readLastPush } from './last-push.ts';

/** What a status must name for the controller to have the files of this directory. */
export interface LocalVersion {
  /** The checked-out commit, if it has all files that git does not ignore. */
  readonly commit?: string;
  /** The last push from this directory, if it delivered any of the files. */
  readonly push?: {
    readonly digest: string;
    /** In ms since the epoch. */
    readonly at: number;
    /** It delivered all of them, so the commit does not matter. */
    readonly isComplete: boolean;
  };
  /** What could not be compared, for the operator. */
  readonly caveat?: string;
}

/** Null if the spec file is not in a git work tree. */
export async function checkedOutCommit(specFile: string): Promise<string | null> {
  const path = await realpath(specFile).catch(() => null); // a spec can also come from a pipe
  return path && ((await readCheckout(realFiles, dirname(path)))?.commit ?? null);
}

/** Identifies a cluster's stack files without rendering them. Fails with the reason if no controller can have them. */
export async function localVersionOf(
  located: LocatedSpec,
  paths: Paths,
  caller: Caller,
): Promise<Result<LocalVersion, string>> {
  const files = referencedFiles(located, paths.specs);
  const all = Object.keys(files);
  const { name, spec } = located.document;
  const last = name && spec?.spec.controller ? await readLastPush(name, paths) : null;
  const pushed = all.filter((path) => last?.own[path] === digestOf(files[path] ?? ''));
  const isComplete = pushed.length === all.length;
  const push = last && pushed.length > 0 ? { push: { digest: last.layer, at: last.at, isComplete } } : {};
  const commit = await checkedOutCommit(located.file.path);
  if (!commit) return push.push?.isComplete ? ok(push) : fail('its files are neither committed nor pushed');

  let ignored: readonly string[];
  let committed: Files;
  try {
    ignored = await ignoredPaths(paths.specs, all, caller);
    committed = await filesAt(paths.specs, commit, all, caller);
  } catch (error) {
    return ok({ commit, ...push, caveat: `uncommitted changes were not checked: ${describeError(error)}` });
  }
  const uncommitted = all.filter((path) => !ignored.includes(path) && committed[path] !== files[path]);
  if (uncommitted.length > 0 && isComplete) return ok(push);
  const list = (some: readonly string[]): string => some.map(specsPath).join(', ');
  const unknown = ignored.filter((path) => !pushed.includes(path));
  const undelivered = [...uncommitted, ...unknown.filter((path) => last?.own[path] !== undefined)];
  if (undelivered.length > 0) return fail(`the changes to ${list(undelivered)} are not committed, or not pushed`);
  const caveat = `not compared with the controller's version, because git ignores them: ${list(unknown)}`;
  return ok({ commit, ...push, ...(unknown.length > 0 && { caveat }) });
}

/** Those that exist here. The spec itself is compared by its hash. */
function referencedFiles(located: LocatedSpec, specs: string): Files {
  const read = (path: string): Buffer | null => {
    try {
      return readFileSync(path);
    } catch {
      return null;
    }
  };
  const paths = referencedFilesOf(located, (path) => decodeText(read(path) ?? Buffer.alloc(0)), diskEntries(specs));
  return Object.fromEntries(
    paths.flatMap((path) => {
      const bytes = read(path);
      return bytes ? [[projectPath(specs, path), encodeFile(bytes)]] : [];
    }),
  );
}
