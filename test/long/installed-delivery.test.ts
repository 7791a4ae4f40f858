import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ON_CONTROLLER_HOST, SKEP } from '../../src/model/commands.ts';
import { gitCases } from '../support/git-cases.ts';
import { type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { makeKey } from '../support/hosts/sshd.ts';
import { runAdvice } from '../support/run-advice.ts';

/** The manager also hosts the git repository, behind a second SSH server with its own host key. */
const START_GIT_SERVER = [
  'systemctl stop git-server 2>/dev/null; rm -f /srv/key*',
  "ssh-keygen -q -t ed25519 -N '' -f /srv/key && sed s,/host/key,/srv/key, /host/config >/srv/config",
  'systemd-run --quiet --collect --unit git-server --setenv LD_LIBRARY_PATH=/ssh/lib /ssh/sshd -D -e -p 2222 -f /srv/config',
  'sleep 2',
].join('\n');

describe('file delivery to skep on a manager', () => {
  let site: ManagersSite;
  let url: string;
  let env: Readonly<Record<string, string>>;

  const onServer = (script: string) => site.hosts.on('m1', 'sh', '-c', script);
  const inClone = async (script: string): Promise<string> =>
    (
      await promisify(execFile)('sh', ['-ec', script], { cwd: site.laptop, env: { ...process.env, ...env } })
    ).stdout.trim();
  async function succeed(...args: readonly string[]): Promise<string> {
    const { code, text } = await site.start(args, env).result;
    expect(code, text).toBe(0);
    return text;
  }
  const installOptions = async () => ['--archive', await site.archive(), '--yes-i-know', 'prod'];

  beforeAll(async () => {
    site = await startManagersSite('inst-files', ['m1'], { managers: 1 });
    url = `ssh://root@${site.hosts.addressOf('m1')}:2222/srv/clusters.git`;
    // The operator accepts each of the git server's keys.
    env = {
      GIT_SSH_COMMAND: `ssh -F ${site.hosts.sshConfig} -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null`,
    };
    makeKey(join(site.laptop, 'deploy-key'));
    await onServer(`echo '${site.read('deploy-key.pub').trim()}' >>/host/authorized`);
    await onServer(`git init --quiet --bare --initial-branch main /srv/clusters.git\n${START_GIT_SERVER}`);
    await site.adopt();
    await inClone(`git init --quiet --initial-branch main && git remote add origin ${url}`);
    await inClone('git config user.name Ada && git config user.email ada@example.com');
    await inClone('git add clusters && git commit --quiet --message initial && git push --quiet origin main');
    await succeed('install', 'prod', '--git', url, '--git-key-file', 'deploy-key', ...(await installOptions()));
  });
  afterAll(() => site?.down());

  gitCases({
    inClone,
    onOrigin: (args) => onServer(`git -C /srv/clusters.git ${args}`),
    status: async () => (await site.skep('status', 'prod')).text,
    inspect: (service) => site.hosts.docker('m1', 'service', 'inspect', service),
    deliverIgnoredFile: () => succeed('push'),
    changeHostKey: () => onServer(START_GIT_SERVER),
    async acceptHostKey(status) {
      const knownHosts = join(dirname(site.hosts.sshConfig), 'known_hosts');
      const host = `[${site.hosts.addressOf('m1')}]:2222`;
      await runAdvice(status, ON_CONTROLLER_HOST.forgetGitHostKey(host), (line) => inClone(`${line} -f ${knownHosts}`));
      const options = await installOptions();
      await runAdvice(status, SKEP.install('prod', { url, branch: 'main' }), (line) =>
        succeed(...line.split(' ').slice(1), ...options),
      );
    },
  });

  it('waits for a secret that was pushed from a clone which cannot render the stack', async () => {
    site.write('clusters/gitcases.yaml', site.read('clusters/gitcases.yaml').replace('pw.env', 'a.env, b.env'));
    await inClone("cd clusters && echo '[ab].env' >.gitignore && echo A=1 >a.env && echo B=1 >b.env");
    await succeed('push');
    await inClone('rm clusters/b.env');
    const wait = ['wait', 'prod', '--for', 'Deployed', '--timeout', '2m'];
    expect(await site.skep(...wait)).toMatchObject({
      code: 2,
      text: expect.stringContaining('gitcases.yaml are not committed'),
    });
    await inClone('git add clusters && git commit --quiet --message secrets && git push --quiet origin main');
    await succeed(...wait);
    site.write('clusters/a.env', 'A=2\n');
    expect((await site.skep(...wait)).code).toBe(2);
    await succeed('push');
    await succeed(...wait);
    expect(await site.hosts.docker('m1', 'service', 'inspect', 'gitcases_web')).toContain('A=2');
  });
});
