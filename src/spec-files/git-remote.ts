import { execFile } from 'node:child_process';
import { relative } from 'node:path';
import { promisify } from 'node:util';
import { askGit, realPathOf, repositoryOf } from '../base/ask-git.ts';
import type { Caller } from '../base/caller.ts';
import { sha256 } from '../model/hash.ts';

/** Identifies a git repository by the address of its remote. */

export const placeDigestOf = (...parts: readonly string[]): string => sha256(parts.join('\n')).slice(0, 16);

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

export const repositoryDigestOf = ({ url, directory }: Remote): string => placeDigestOf(addressOf(url), directory);

/** Replaces the host of an SSH address with its `HostName` in ssh's configuration. Returns any other URL unchanged. */
export async function resolveSshAlias(url: string, { env, signal }: Caller): Promise<string> {
  if (!/^(ssh:\/\/|[^/]+:(?!\/\/))/.test(url)) return url;
  const [, alias = ''] = /^(?:ssh:\/\/)?(?:[^/]*@)?([^/:]+)/.exec(url) ?? [];
  const options = { env, signal, timeout: SSH_CONFIG_TIMEOUT_MS };
  const { stdout } = await promisify(execFile)('ssh', ['-G', '--', alias], options).catch(() => ({ stdout: '' }));
  const host = /^hostname (\S+)/m.exec(stdout)?.[1];
  return host ? `ssh://${host}${addressOf(url).slice(alias.length)}` : url;
}

/** `https://user:token@host:443/team/shop.git` and `git@host:team/shop` both become `host/team/shop`. */
const addressOf = (url: string): string =>
  url
    .replace(/^[a-z+]+:\/\/(?:[^/]*@)?([^/]*?)(?::\d+)?\/|^(?:[^/]*@)?([^/:]+):\/?/i, '$1$2/')
    .replace(/(\.git)?\/*$/, '')
    .toLowerCase();

/** The digests of the remote of the repository that has `directory`: as written, and behind an SSH alias. Empty without one, or without git. */
export async function repositoryDigestsOf(directory: string, caller: Caller): Promise<string[]> {
  const remote = await remoteOf(realPathOf(directory), caller).catch(() => null);
  if (remote === null) return [];
  const urls = [remote.url, await resolveSshAlias(remote.url, caller)];
  return [...new Set(urls.map((url) => repositoryDigestOf({ ...remote, url, directory: '' })))];
}
