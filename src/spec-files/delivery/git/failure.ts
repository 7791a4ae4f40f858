import { ON_CONTROLLER_HOST } from '../../../model/commands.ts';
import { commandStep, type NextStep } from '../../../model/diagnosis.ts';
import type { GitSource } from '../../../model/installed/routes.ts';
import { sshHostOf } from './source.ts';

/** A reason why a commit was not applied, with the action that resolves it. */
export class GitProblem extends Error {
  readonly remedy: string;
  /** Occurs in `remedy`. */
  readonly command: string | undefined;

  constructor(message: string, remedy: string, command?: string) {
    super(message);
    this.name = 'GitProblem';
    this.remedy = remedy;
    this.command = command;
  }
}

/** A problem with the content of a commit, which another attempt does not resolve. */
export class UnusableCommit extends GitProblem {}

/** The remedies that depend on where the controller runs. */
export interface Remedies {
  /** How to make the controller accept the git server's new host key. `file` has the old one. */
  acceptHostKey(host: string, file: string | undefined): NextStep;
  readonly grantAccess: string;
  readonly changeBranch: string;
}

const DISK_ERROR = /No space left on device|Read-only file system|Disk quota exceeded|ENOSPC|EROFS|EDQUOT/i;
const ACCESS_DENIED =
  /Permission denied \(|Authentication failed|could not read Username|not found|does not appear to be a git repository|error: 40[13]/i;
const UNREACHABLE =
  /Could not resolve|Connection (refused|reset|closed)|timed out|No route|unreachable|unable to access/i;
/** The lines that git and ssh print around a cause. */
const NOISE = /^(@|Warning: Permanently|hint:|fatal: Could not read from remote|Please make sure|and the repository)/;

/** git's or ssh's own statement of why it failed, on one line. */
export function causeIn(stderr: string): string {
  if (stderr.includes('REMOTE HOST IDENTIFICATION HAS CHANGED'))
    return `the git server's SSH host key has changed to ${/SHA256:[\w+/]+/.exec(stderr)?.[0] ?? 'another key'}`;
  const lines = stderr.split('\n').flatMap((line) => (NOISE.test(line) ? [] : line.trim() || []));
  const cause = lines.find((line) => DISK_ERROR.test(line)) ?? lines.slice(0, 2).join('; ');
  return cause.slice(0, 400) || 'git failed without a message';
}

/** Explains the output of a failed git command, or the message of a failed file operation. */
export function diagnose(stderr: string, { url, branch }: GitSource, remedies: Remedies): GitProblem {
  const cause = causeIn(stderr);
  if (cause.includes('host key has changed')) {
    const file = /Offending \S+ key in (.+):\d+/.exec(stderr)?.[1];
    const accept = remedies.acceptHostKey(sshHostOf(url) ?? url, file);
    return new GitProblem(
      cause,
      `compare that fingerprint with the one that the git host publishes. If they match, ${accept.text}`,
      accept.command,
    );
  }
  if (DISK_ERROR.test(cause)) return new GitProblem(cause, "free space on the controller's disk, or make it writable");
  if (cause.includes('cannot run git')) return new GitProblem(cause, "install git on the controller's server");
  if (cause.includes("couldn't find remote ref"))
    return new GitProblem(`${url} has no branch ${branch}`, `push that branch again, or ${remedies.changeBranch}`);
  if (ACCESS_DENIED.test(cause)) return new GitProblem(cause, `check the URL ${url}, and ${remedies.grantAccess}`);
  if (UNREACHABLE.test(cause))
    return new GitProblem(cause, `check that the server of ${url} is running, and that the controller can reach it`);
  return new GitProblem(cause, 'resolve that error');
}

/** For a controller whose repository, key and host keys were sent by `skep install`. */
export const installedRemedies = (install: string): Remedies => ({
  acceptHostKey: (host) =>
    commandStep('run in your clone: ', `${ON_CONTROLLER_HOST.forgetGitHostKey(host)}; ${install}`),
  grantAccess: 'add the deploy key to the repository, or install again with another key in --git-key-file',
  changeBranch: 'install again with another --branch',
});
