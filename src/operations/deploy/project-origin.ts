import { relative } from 'node:path';
import type { Caller } from '../../base/caller.ts';
import { sha256 } from '../../model/hash.ts';
import { askGit, realPathOf, repositoryOf } from '../../spec-files/ask-git.ts';

/** Identifies the project from which a copy was made. It is committed, so it has digests instead of addresses. */
export interface ProjectOrigin {
  /** Of the git remote and the directory in the repository. Equal in every clone. Undefined without a remote. */
  readonly repository?: string | undefined;
  /** Of the path from the specs directory to the project. */
  readonly directory?: string | undefined;
  /** The name that the project's files declared, if any. */
  readonly name?: string | undefined;
}

const digest = (...parts: readonly string[]): string => sha256(parts.join('\n')).slice(0, 16);

export async function originOf(source: string, specs: string, caller: Caller): Promise<ProjectOrigin> {
  const directory = digest(relative(realPathOf(specs), source));
  const root = repositoryOf(source);
  const settings = root === null ? [] : await askGit(root, ['config', '--local', '--list', '-z'], caller);
  const remotes = settings.filter((setting) => /^remote\..*\.url\n/.test(setting)).sort();
  const url = (remotes.find((setting) => setting.startsWith('remote.origin.')) ?? remotes[0])?.split('\n')[1];
  return { directory, repository: url && root ? digest(addressOf(url), relative(root, source)) : undefined };
}

/** `https://user:token@host:443/team/shop.git` and `git@host:team/shop` both become `host/team/shop`. */
const addressOf = (url: string): string =>
  url
    .replace(/^[a-z+]+:\/\/(?:[^/]*@)?([^/]*?)(?::\d+)?\/|^(?:[^/]*@)?([^/:]+):\/?/i, '$1$2/')
    .replace(/(\.git)?\/*$/, '')
    .toLowerCase();

/** Undefined if that cannot be known: a clone without a remote may be anywhere. */
export function isSameProject(a: ProjectOrigin, b: ProjectOrigin): boolean | undefined {
  if (a.repository && b.repository) return a.repository === b.repository;
  return a.directory === b.directory ? true : undefined;
}
