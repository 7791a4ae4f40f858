import { readFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { MANAGERS_SERVICE_IMAGE, type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { releaseJobSteps } from '../support/release-job.ts';
import { createTeam } from '../support/team.ts';

/** The steps of the release workflow, against a server that `skep init -i KEY` has set up. Each test continues the one before. */

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const ENTRY = '{name: shop, format: Compose, released: true, compose: [stacks/shop/compose.yaml]}';
/** ssh takes its home directory from the user database, and not from HOME. */
const SSH_CONFIG = `UserKnownHostsFile \${HOME}/known_hosts\nIdentityFile \${HOME}/.ssh/id_ed25519\n`;

let site: ManagersSite;
let team: Awaited<ReturnType<typeof createTeam>>;
let key: string;

beforeAll(async () => {
  site = await startManagersSite('release-job', ['s1'], { managers: 0 });
  key = readFileSync(join(dirname(site.hosts.sshConfig), 'key'), 'utf8');
  const home = dirname(site.laptop);
  team = await createTeam(site.laptop, { HOME: home, PATH: join(home, 'bin') + delimiter + process.env.PATH });
  const ssh = (await team.ana.type('command -v ssh')).trim();
  team.ana.write('../bin/ssh', `#!/bin/sh\nexec ${ssh} -F "$0.conf" "$@"\n`);
  team.ana.write('../bin/ssh.conf', SSH_CONFIG);
  team.ana.write('../server-key', key);
  await team.ana.type(`chmod 700 ~/bin/ssh ~/server-key; ln -s ${ROOT} ~/skep`);
});
afterAll(() => site?.down());

/** @param edit a sed script for the job's spec */
async function job(edit = '') {
  const [, installKey, release] = releaseJobSteps();
  const runner = await team.clone('ci', '--depth=1');
  return runner.attempt(`sed -i -E '${edit}' clusters/prod.yaml; (${installKey}); ${release}`, {
    HOME: `${runner.directory}.home`,
    RUNNER_TEMP: dirname(site.laptop),
    SKEP_SSH_KEY: key,
    // The job does not build SQLite.
    NODE_OPTIONS: '--no-addons',
  });
}

it('releases with its own key file, and with the host key that known_hosts already had', async () => {
  const { ana } = team;
  const address = site.hosts.addressOf('s1');
  await ana.type(`ssh -i ~/server-key -o StrictHostKeyChecking=accept-new root@${address} true`);
  await ana.type(`skep init root@${address} -i ~/server-key --archive ${await site.archive()} --yes-i-know prod`);
  expect(await ana.type('cat clusters/prod.yaml')).toMatch(/identityFile: \/.*hostKey: "?ssh-ed25519 /s);
  await team.pushProject();
  const web = { image: MANAGERS_SERVICE_IMAGE, command: ['serve', '8080', 'hello'], ports: ['8080:8080'] };
  const deploy = { endpoint_mode: 'dnsrr', update_config: { monitor: '1s' } };
  ana.write('compose.yaml', JSON.stringify({ name: 'shop', services: { web: { ...web, deploy } } }));
  await ana.type(
    `echo '  stacks: [${ENTRY}]' >>clusters/prod.yaml; rm ~/server-key; git commit -qam Shop; git push -q`,
  );
  expect(await job()).toMatchObject({ code: 0, text: expect.not.stringContaining('hostKey') });
  expect(await (await fetch(`http://${address}:8080/`)).text()).toBe('hello\n');
});

it('refuses a server with another host key, and warns if the spec has none', async () => {
  const other = await job(`s|ssh-ed25519 [A-Za-z0-9+/]+|ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}|`);
  expect(other).toMatchObject({ code: 1, text: expect.stringContaining('skep trust prod s1') });
  const none = await job('s|"?ssh-ed25519 [A-Za-z0-9+/]+"?|null|');
  expect(none).toMatchObject({ code: 0, text: expect.stringContaining('no hostKey for s1') });
});
