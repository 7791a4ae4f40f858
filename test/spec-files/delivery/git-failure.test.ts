import { expect, it } from 'vitest';
import { diagnose, installedRemedies } from '../../../src/spec-files/delivery/git/failure.ts';

const SOURCE = { url: 'ssh://git@git.example.com:2222/clusters.git', branch: 'main', path: '.', knownHosts: '' };
const END =
  '\nfatal: Could not read from remote repository.\n\nPlease make sure you have the correct access rights\nand the repository exists.';
const CHANGED_KEY = `@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@
@    WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!     @
@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@
IT IS POSSIBLE THAT SOMEONE IS DOING SOMETHING NASTY!
The fingerprint for the ED25519 key sent by the remote host is
SHA256:abc+d/e.
Offending ED25519 key in /git/known_hosts:1
Host key verification failed.`;

it.each([
  [CHANGED_KEY + END, 'host key has changed to SHA256:abc+d/e', "ssh-keygen -R '[git.example.com]:2222'; INSTALL"],
  [`git@git.example.com: Permission denied (publickey).${END}`, 'Permission denied (publickey).', 'deploy key'],
  [`ssh: connect to host git.example.com port 2222: Connection refused${END}`, 'Connection refused', 'can reach it'],
  ['git timed out after 120 s', 'timed out after 120 s', 'can reach it'],
  ['error: a\nerror: b\nfatal: write error: No space left on device', 'No space left on device', 'free space'],
  ['cannot run git (ENOENT)', 'cannot run git (ENOENT)', 'install git'],
])('names the cause and the remedy of a failed fetch (%#)', (stderr, cause, remedy) => {
  const problem = diagnose(stderr, SOURCE, installedRemedies('INSTALL'));
  expect(problem.message.slice(-cause.length)).toBe(cause);
  expect(problem.remedy).toContain(remedy);
});

it('the remedy for a changed host key has its command', () => {
  const { command } = diagnose('REMOTE HOST IDENTIFICATION HAS CHANGED', SOURCE, installedRemedies('INSTALL'));
  expect(command).toMatch(/^ssh-keygen -R .+; INSTALL$/);
});
