import { badInput } from '../../../base/exit.ts';
import { parseJson } from '../../../base/parse-json.ts';
import type { Files } from '../../../model/installed/file-set.ts';
import { type GitSource, gitSourceSchema, PUSHED_PATHS } from '../../../model/installed/routes.ts';
import { decodeFile } from '../cluster-files.ts';

/** The repository that a pushed layer tells the controller to follow. Null if there is none. */
export const gitSourceIn = (files: Files): GitSource | null =>
  parseJson(gitSourceSchema, decodeFile(files[PUSHED_PATHS.git]));

/** The server of an SSH URL, as known_hosts names it. Null for other URLs. */
export function sshHostOf(url: string): string | null {
  if (!url.includes('://')) return /^(?:[^@/]+@)?([^:/]+):/.exec(url)?.[1] ?? null;
  const { protocol, hostname, port } = new URL(url);
  if (protocol !== 'ssh:') return null;
  return port === '' || port === '22' ? hostname : `[${hostname}]:${port}`;
}

/** The step of an installation that sends the git server's host key. Null if the URL does not use SSH. */
export function hostKeyStep({ url, knownHosts }: GitSource): string | null {
  const host = sshHostOf(url);
  if (host === null) return null;
  return /^[^#\n]/m.test(knownHosts)
    ? `trust the host key of ${host} that this computer has in known_hosts`
    : `trust the first host key that ${host} presents, because this computer knows none. To verify it instead, run git fetch in a terminal first`;
}

/** The messages do not quote the URL, which may contain a token. */
export function assertGitUrl(url: string, alternative = 'Use an SSH URL with --git-key-file.'): void {
  const parsed = url.includes('://') && URL.canParse(url) ? new URL(url) : null;
  const isScpLike = !url.includes('://') && /^(\w[\w.-]*@)?\w[\w.-]*:[^:\s]\S*$/.test(url);
  if (!isScpLike && !/^(ssh|https?|git):$/.test(parsed?.protocol ?? ''))
    throw badInput('--git: expected an SSH or HTTPS URL, such as git@github.com:acme/clusters.git');
  if (parsed?.password || (parsed?.username && parsed.protocol !== 'ssh:'))
    throw badInput(
      `--git: the URL contains credentials, which every user of the controller's server could read. ${alternative}`,
    );
}
