import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect } from 'vitest';
import { ON_CONTROLLER_HOST, SKEP } from '../../src/model/commands.ts';
import { openLaunchAccount } from '../support/aws/launched.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { gitCases } from '../support/git-cases.ts';
import { makeKey } from '../support/hosts/sshd.ts';
import { runAdvice } from '../support/run-advice.ts';

const LIMIT_MS = 900_000;
const PORT = 2222;
/** Each start of the container creates a new host key. */
const gitServer = (address: string, key: string): string => `rm -f /key* && ssh-keygen -q -t ed25519 -N '' -f /key
  echo '${key}' >/authorized && mkdir -p /run/sshd && git init --quiet --bare --initial-branch main /srv/clusters.git
  exec /usr/sbin/sshd -D -e -f /dev/null -h /key -o ListenAddress=${address}:${PORT} -o AuthorizedKeysFile=/authorized`;

describe('file delivery to a controller on its own instance', () => {
  let aws: Awaited<ReturnType<typeof openLaunchAccount>>;
  let url: string;
  let env: Readonly<Record<string, string>>;

  async function inClone(script: string): Promise<string> {
    const { code, text } = await aws.type(script, env);
    expect(code, `${script}\n${text}`).toBe(0);
    return text.trim();
  }
  const installOptions = () => `--archive ${aws.archive} --yes-i-know prod`;
  const untilGitServes = () =>
    eventually('git serves', 30_000, () => inClone('git ls-remote origin; echo $?').then((text) => text.endsWith('0')));

  beforeAll(async () => {
    aws = await openLaunchAccount('aws-git');
    const key = join(aws.directory, 'deploy-key');
    makeKey(key);
    const serve = gitServer(aws.host, (await readFile(`${key}.pub`, 'utf8')).trim());
    await aws.engine.docker('run', '-d', '--name', 'git', '--network', 'host', 'debian:13', 'sh', '-c', serve);
    url = `ssh://root@${aws.host}:${PORT}/srv/clusters.git`;
    // The operator accepts each of the git server's keys.
    const ssh = `ssh -F none -i ${key} -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR`;
    env = { GIT_SSH_COMMAND: ssh, NO_COLOR: '1', COLUMNS: '4000' };
    await inClone(`git init --quiet --initial-branch main && git remote add origin ${url}`);
    await inClone('git config user.name Ada && git config user.email ada@example.com');
    await untilGitServes();
    await inClone(`skep create prod --provider aws --size 1 --set spec.rollout.settle=1s --sync ${installOptions()}`);
    await inClone('git add clusters && git commit --quiet --message initial && git push --quiet origin main');
    await inClone(`skep install prod --git ${url} --git-key-file ${key} ${installOptions()}`);
  }, LIMIT_MS);
  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    const [controller] = await aws.account.groups(['skep-prod-Controller']);
    const journal = ['journalctl', '--identifier', 'skep', '--lines', '30', '--output', 'cat', '--no-pager'];
    console.log(await aws.engine.docker('exec', controller?.instances[0] ?? '', ...journal));
  });
  afterAll(() => aws?.close(), LIMIT_MS);

  gitCases({
    inClone,
    onOrigin: (args) => aws.engine.docker('exec', 'git', 'sh', '-c', `git -C /srv/clusters.git ${args}`),
    status: async () => (await aws.type('skep status prod', env)).text,
    async inspect(service) {
      const [managers] = await aws.account.groups(['skep-prod-Pool-managers']);
      return aws.engine.inNode(managers?.instances[0] ?? '', 'service', 'inspect', service);
    },
    deliverIgnoredFile: () => inClone('skep push'),
    changeHostKey: () => aws.engine.docker('restart', '-t', '0', 'git').then(untilGitServes),
    async acceptHostKey(status) {
      const knownHosts = join(aws.directory, 'known_hosts');
      await writeFile(knownHosts, '');
      const forget = ON_CONTROLLER_HOST.forgetGitHostKey(`[${aws.host}]:${PORT}`);
      await runAdvice(status, forget, (line) => inClone(`${line} -f ${knownHosts}`));
      await runAdvice(status, SKEP.install('prod', { url, branch: 'main' }), (line) =>
        inClone(`${line} ${installOptions()}`),
      );
    },
  });
});
