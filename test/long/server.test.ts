import { execFile } from 'node:child_process';
import { mkdtemp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ON_CONTROLLER_HOST } from '../../src/model/commands.ts';
import { typedIn } from '../support/docs/typed-in.ts';
import { IMAGES, NODE_FLAGS, NODE_IMAGES, type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { gitCases } from '../support/git-cases.ts';
import { type Hosts, startHosts } from '../support/hosts/hosts.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { runAdvice } from '../support/run-advice.ts';

/**
 * docs/guides/server.md, typed line by line: from a swarm that was adopted on a laptop to a controller that follows a repository.
 * Laptop and server are containers with systemd. The laptop is the git host, too.
 */
const run = promisify(execFile);
const path = (relative: string): string => fileURLToPath(new URL(`../../${relative}`, import.meta.url));
const LIMIT_MS = 120_000;
const PASSWORD = 'correct horse battery';

let engine: RealEngine;
let hosts: Hosts;
let workspace: string;
let typed: ReturnType<typeof typedIn>;

const on = (name: string, script: string, user = 'root'): Promise<string> =>
  engine.docker(
    'exec',
    '--user',
    user,
    '--workdir',
    user === 'root' ? '/root' : `/home/${user}`,
    name,
    'bash',
    '-euc',
    script,
  );
const statusThere = async (): Promise<string> => on('server', 'skep status prod -o json').catch(String);
const nodes = () => hosts.docker('m1', 'node', 'ls', '--format', '{{.ID}} {{.Hostname}} {{.Availability}}');

beforeAll(async () => {
  typed = typedIn(await readFile(path('docs/guides/server.md'), 'utf8'));
  workspace = await mkdtemp(join(tmpdir(), 'skep-server-'));
  engine = await startEngine('server', ['--images', IMAGES]);
  const [image] = await Promise.all([
    run(path('test/env/server-image')),
    run(process.execPath, [path('build/release.mjs'), join(workspace, 'release'), 'linux-x64']),
  ]);
  await engine.docker('import', '--change', 'CMD ["/sbin/init"]', image.stdout.trim(), 'server');
  await run('sh', ['-c', `cp "$(command -v docker)" ${workspace}`]);
  hosts = await startHosts(engine, ['m1', 'w1'], { image: NODE_IMAGES.newest, subnet: 1 });
  await hosts.makeSwarm(1);
  const flags = [
    ...NODE_FLAGS.capAdd.map((cap) => `--cap-add=${cap}`),
    ...NODE_FLAGS.securityOpt.map((option) => `--security-opt=${option}`),
    ...NODE_FLAGS.binds.map((bind) => `--volume=${bind}`),
    ...['--cgroupns=host', '--tmpfs=/run', '--tmpfs=/tmp', '--env=container=docker', '--network=hosts-1'],
    ...[`--volume=${workspace}:/srv/place:ro`, `--volume=${hosts.key}:/srv/key:ro`],
  ];
  for (const [name, alias] of [
    ['laptop', 'git.example.com'],
    ['server', 'skep.example.com'],
  ] as const)
    await engine.docker('run', '-d', '--name', name, `--network-alias=${alias}`, ...flags, 'server');
  // A person at a terminal says yes to a host key that is new.
  const setUp = [
    'until [ -S /run/systemd/private ]; do sleep 0.1; done',
    'systemctl is-system-running --wait || true',
    'cp /srv/place/docker /usr/local/bin',
    "printf 'StrictHostKeyChecking accept-new\\n' >/etc/ssh/ssh_config.d/yes.conf",
    'ssh-keygen -A >/dev/null && systemctl reset-failed ssh && systemctl restart ssh',
  ].join('\n');
  await Promise.all(['laptop', 'server'].map((name) => on(name, setUp)));
  await on(
    'laptop',
    [
      'sh /srv/place/release/install.sh',
      'useradd --create-home --shell /bin/bash git && useradd --create-home --shell /bin/bash ada',
      'runuser -u git -- git init --quiet --bare --initial-branch main /home/git/clusters.git',
      'install -d -m 700 -o ada /home/ada/.ssh && install -m 600 -o ada /srv/key /home/ada/.ssh/id_ed25519',
      'install -d -m 700 -o git /home/git/.ssh && ssh-keygen -y -f /srv/key >/home/git/.ssh/authorized_keys && chown git /home/git/.ssh/authorized_keys',
      'runuser -u ada -- git config --global user.name ada && runuser -u ada -- git config --global user.email ada@example.com',
    ].join('\n'),
  );
}, 600_000);
afterAll(async () => {
  await hosts?.remove();
  await engine?.down();
  await removeFolder(workspace);
});

it('a controller on a server takes over the clusters from a laptop without changing them', async () => {
  const adopt = `skep adopt deploy@${hosts.addressOf('m1')} --name prod --yes-i-know prod`;
  await on('laptop', `${adopt} && timeout 120 skep run --once --web off`, 'ada');
  const before = await nodes();
  const pushed = { 'skep trust prod': 'skep trust prod --yes-i-know prod' };
  await on('laptop', typed('On the laptop', 0, pushed), 'ada');
  const owner = await on('laptop', typed('On the laptop', 1), 'ada');
  expect(owner).toMatch(/^SKEP_OWNER=[0-9a-f]{12}$/);

  await on('server', 'cp -r /srv/place/release .');
  const key = (await on('server', typed('On the server', 0))).split('\n').at(-1) ?? '';
  await on('laptop', `echo '${key}' >>/home/git/.ssh/authorized_keys`);
  for (const name of hosts.names) await hosts.on(name, 'sh', '-c', `echo '${key}' >>/host/authorized`);
  await on('server', typed('On the server', 1, { 'SKEP_OWNER=4b0f5563f4fe': owner }));
  await expect.poll(statusThere, { timeout: LIMIT_MS }).toContain('"phase": "Ready"');
  expect(await nodes()).toBe(before);
});

it("the skep command on the server uses the service's settings and key, for root and for the group", async () => {
  expect(await on('server', 'skep docker prod -- node ls')).toContain('Leader');
  await on('server', `useradd --create-home ada\n${typed('On the server', 2)}`);
  expect(await on('server', 'skep docker prod -- node ls', 'ada')).toContain('Leader');
  await on('server', 'skep pause prod', 'ada');
  await expect.poll(statusThere, { timeout: LIMIT_MS }).toMatch(/"phase": "Paused"[\s\S]*\bada\b/);
  await on('server', 'skep resume prod');
  await expect.poll(statusThere, { timeout: LIMIT_MS }).toContain('"phase": "Ready"');
});

it('an upgraded skep continues with the same nodes', async () => {
  const before = await nodes();
  await on('server', typed('Upgrade the controller', 0));
  await on('server', 'skep wait prod --for Ready --timeout 60s');
  expect(await on('server', 'readlink /usr/local/bin/skep')).toContain('as-service');
  expect(await nodes()).toBe(before);
});

it('the controller follows the git repository', async () => {
  const change = "sed -i 's/name: prod/&\\n  labels: {team: shop}/' clusters/prod.yaml";
  await on('laptop', `${change} && skep validate clusters && git commit -qam Labels && git push -q`, 'ada');
  const seen = () => on('server', 'grep -c team /var/lib/skep/repository/clusters/prod.yaml').catch(String);
  await expect.poll(seen, { timeout: LIMIT_MS }).toBe('1');
});

gitCases({
  inClone: (script) => on('laptop', script, 'ada'),
  onOrigin: (args) => on('laptop', `git -C clusters.git ${args}`, 'git'),
  status: () => on('server', 'COLUMNS=4000 skep status prod').catch(String),
  inspect: (service) => hosts.docker('m1', 'service', 'inspect', service),
  deliverIgnoredFile: () => on('server', 'echo PW=ignored >/var/lib/skep/repository/clusters/pw.env'),
  changeHostKey: () =>
    on('laptop', 'rm /etc/ssh/ssh_host_* && ssh-keygen -A && systemctl restart ssh && rm /home/ada/.ssh/known_hosts'),
  acceptHostKey: (status) =>
    runAdvice(
      status,
      ON_CONTROLLER_HOST.forgetGitHostKey('git.example.com', '/var/lib/skep/.ssh/known_hosts'),
      (line) => on('server', `runuser -u skep -- ${line}`),
    ),
});

it('pipelines read cluster statuses from a branch with one commit', async () => {
  await on('laptop', typed('Publish status files for CI', 0), 'ada');
  const show = 'git fetch -q && git show origin/skep-status:prod.json && git rev-list --count origin/skep-status';
  await expect
    .poll(() => on('laptop', show, 'ada').catch(String), { timeout: LIMIT_MS })
    .toMatch(/"phase": "Ready"[\s\S]*\n1$/);
});

it('users log in to the web page, and skep identifies them by name', async () => {
  await on(
    'server',
    typed('Serve the web UI with HTTPS and a login', 0, {
      'caddy hash-password': `caddy hash-password --plaintext '${PASSWORD}' >/root/hash`,
    }),
  );
  // localhost gets a certificate that Caddy makes itself.
  await on(
    'server',
    'sed -i "s/skep.example.com/localhost/; s|HASH|$(cat /root/hash)|" /etc/caddy/Caddyfile && systemctl restart caddy',
  );
  const ask = (who: string) =>
    on('server', `curl -sk ${who} -o /dev/null -w '%{http_code}' https://localhost/`).catch(String);
  await expect.poll(() => ask(`-u 'ada:${PASSWORD}'`), { timeout: LIMIT_MS }).toBe('200');
  expect(await ask('')).toBe('401');
  const pause = `-H 'Content-Type: application/json' -d '{"kind": "pause", "reason": "moving disks"}' https://localhost/api/clusters/prod/intents`;
  await on('server', `curl -skf -u 'ada:${PASSWORD}' ${pause}`);
  await expect.poll(statusThere, { timeout: LIMIT_MS }).toContain('ada');
});
