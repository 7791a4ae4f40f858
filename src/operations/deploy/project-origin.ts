import { execFile } from 'node:child_process';
import { relative } from 'node:path';
import { promisify } from 'node:util';
import type { Caller } from '../../base/caller.ts';
import { sha256 } from '../../model/hash.ts';
import { askGit, realPathOf, repositoryOf } from '../../spec-files/ask-git.ts';

/** Identifies the project from which a copy was made. It is committed, so it has digests instead of addresses. */
export interface ProjectOrigin {
  /** Of the git remote and the directory in the repository. Equal in every clone. Undefined without a remote. */
  readonly repository?: string | undefined;
  /** The values of `repository` for other addresses of that remote, separated by spaces, since a manifest has only strings. */
  readonly aliases?: string | undefined;
  /** Of the path from the specs directory to the project. */
  readonly directory?: string | undefined;
  /** The name that the project's files declared, if any. */
  readonly name?: string | undefined;
}

const digest = (...parts: readonly string[]): string => sha256(parts.join('\n')).slice(0, 16);

/** `ssh -G` connects to nothing, but runs the commands of `Match exec`. */
const SSH_CONFIG_TIMEOUT_MS = 5_000;

export interface Remote {
  readonly url: string;
  /** Of the work tree. */
  readonly root: string;
  /** The project's, relative to `root`. */
  readonly directory: string;
}

/** Null outside of a repository, and in one without a remote. */
export async function remoteOf(source: string, caller: Caller): Promise<Remote | null> {
  const root = repositoryOf(source);
  if (root === null) return null;
  const settings = await askGit(root, ['config', '--local', '--list', '-z'], caller).catch(async (error) => {
    // Unlike git config, this command says why git rejects the repository, as when another user owns it.
    await askGit(root, ['rev-parse', '--git-dir'], caller);
    throw error;
  });
  const remotes = settings.filter((setting) => /^remote\..*\.url\n/.test(setting)).sort();
  const url = (remotes.find((setting) => setting.startsWith('remote.origin.')) ?? remotes[0])?.split('\n')[1];
  return url ? { url, root, directory: relative(root, source) } : null;
}

export const repositoryDigestOf = ({ url, directory }: Remote): string => digest(addressOf(url), directory);

export const originOf = (source: string, specs: string, remote: Remote | null): ProjectOrigin => ({
  directory: digest(relative(realPathOf(specs), source)),
  repository: remote ? repositoryDigestOf(remote) : undefined,
});

/** Replaces the host of an SSH address with its `HostName` in ssh's configuration. Returns any other URL unchanged. */
export async function resolveSshAlias(url: string, { env, signal }: Caller): Promise<string> {
  if (!/^(ssh:\/\/|[^/]+:(?!\/\/))/.test(url)) return url;
  const [, alias = ''] = /^(?:ssh:\/\/)?(?:[^/]*@)?([^/:]+)/.exec(url) ?? [];
  const options = { env, signal, timeout: SSH_CONFIG_TIMEOUT_MS };
  const { stdout } = await promisify(execFile)('ssh', ['-G', '--', alias], options).catch(() => ({ stdout: '' }));
  const host = /^hostname (\S+)/m.exec(stdout)?.[1];
  return host ? `ssh://${host}${addressOf(url).slice(alias.length)}` : url;
}

/** The digests of all addresses under which the project is known. */
export const digestsOf = ({ repository, aliases }: ProjectOrigin): readonly string[] => [
  ...(repository ? [repository] : []),
  ...(aliases?.split(' ') ?? []),
];

/** `origin` as another address of `known`, whose first address stays the identity that all stacks of the project share. */
export function withAlias(origin: ProjectOrigin, known: ProjectOrigin): ProjectOrigin {
  const [repository, ...aliases] = new Set([...digestsOf(known), ...digestsOf(origin)]);
  return { ...origin, repository, aliases: aliases.join(' ') || undefined };
}

/** `https://user:token@host:443/team/shop.git` and `git@host:team/shop` both become `host/team/shop`. */
const addressOf = (url: string): string =>
  url
    .replace(/^[a-z+]+:\/\/(?:[^/]*@)?([^/]*?)(?::\d+)?\/|^(?:[^/]*@)?([^/:]+):\/?/i, '$1$2/')
    .replace(/(\.git)?\/*$/, '')
    .toLowerCase();

/** Undefined if that cannot be known: a clone without a remote may be anywhere. */
export function isSameProject(a: ProjectOrigin, b: ProjectOrigin): boolean | undefined {
  if (a.repository && b.repository) return digestsOf(a).some((one) => digestsOf(b).includes(one));
  return a.directory === b.directory ? true : undefined;
}
