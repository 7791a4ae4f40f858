import { execFileSync } from 'node:child_process';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { SKEP } from '../../src/model/commands.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { nextLeader, printFigure, printLogs } from '../support/hosts/failures.ts';
import { reportOn, shopEnvOn, typeOnLaptop, UNIT } from '../support/hosts/installed.ts';
import { MANAGERS_SERVICE_IMAGE, type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { makeKey } from '../support/hosts/sshd.ts';
import { buildRelease } from '../support/released-source.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { runAdvice } from '../support/run-advice.ts';

const SERVERS = ['s1', 's2', 's3'];
const SPEC = 'clusters/prod.yaml';
const DATA = '/var/lib/skep-controller';
/** 0.12.0, the last release without a handover. */
const RELEASE = 'db9d187a';

/** The cases build on each other. Only the controller has the secret file, so each deployment shows that it was handed over. */
describe('the exchange of the only manager', () => {
  let site: ManagersSite;
  let released = '';
  let entries: readonly { readonly name: string }[] = [];
  let url = '';
  let env: Readonly<Record<string, string>> = {};

  const on = (server: string, script: string) => site.hosts.on(server, 'sh', '-ec', script);
  async function succeed(args: readonly string[], program?: string): Promise<string> {
    const { code, text } = await site.start(args, env, program).result;
    expect(code, text).toBe(0);
    return text;
  }
  const installFlags = async () => ['--archive', await site.archive(), '--min-ready', '2s', '--yes-i-know', 'prod'];
  const status = async () => (await site.skep('status', 'prod')).text;
  const managersOn = (server: string) =>
    site.hosts.docker(server, 'node', 'ls', '--filter', 'role=manager', '--format', '{{.Hostname}}');
  const git = (...args: string[]) =>
    execFileSync('git', ['-c', 'user.name=Ada', '-c', 'user.email=ada@example.com', ...args], {
      cwd: site.laptop,
      env: { ...process.env, ...env },
      stdio: 'pipe',
    });
  function commit(message: string): void {
    git('add', 'clusters', '.gitignore');
    git('commit', '--quiet', '--message', message);
    git('push', '--quiet', url, 'main');
  }

  function declare(manager: string, workers: readonly string[]): void {
    const spec = parseDocument(site.read(SPEC));
    const poolOf = (name: string) => (name === manager ? 'managers' : workers.includes(name) ? 'workers' : null);
    const machines = entries.flatMap((entry) => (poolOf(entry.name) ? { ...entry, pool: poolOf(entry.name) } : []));
    spec.setIn(['spec', 'hosts', 'machines'], machines);
    spec.setIn(['spec', 'workers'], workers.length > 0 ? [{ name: 'workers', count: workers.length }] : []);
    spec.setIn(['spec', 'stacks'], [{ name: 'shop', compose: ['shop.yaml'] }]);
    site.write(SPEC, spec.toString());
  }
  function writeShop(version: string): void {
    const web = {
      ...{ image: MANAGERS_SERVICE_IMAGE, command: ['sleep', '100000'], init: true },
      ...{ environment: { VERSION: version }, env_file: ['secrets.env'], deploy: { update_config: { monitor: '1s' } } },
    };
    site.write('clusters/shop.yaml', JSON.stringify({ services: { web } }));
  }
  const expectDeployed = (manager: string, version: string) =>
    eventually(`version ${version} is deployed with the secret`, 120_000, async () =>
      (await shopEnvOn(site, manager)).includes(`TOKEN=only-copy VERSION=${version}`),
    );

  /** Ready must mean that the successor leads. */
  async function expectHandedOver(from: string, to: string): Promise<void> {
    await succeed(['wait', 'prod', '--timeout', '6m']);
    expect([(await reportOn(site, to))?.role, await managersOn(to)]).toEqual(['leader', to]);
    await eventually(`${from} has no copy`, 150_000, async () => !(await on(from, 'ls /opt')).includes('skep'));
  }

  beforeAll(async () => {
    const old = buildRelease(RELEASE);
    released = old.directory;
    site = await startManagersSite('handover', SERVERS, { managers: 1 });
    const program = join(released, 'bin/skep.js');
    const first = site.hosts.addressOf('s1');
    await succeed(['adopt', first, '-F', site.hosts.sshConfig, '--name', 'prod', '--yes-i-know', 'prod'], program);
    entries = parseDocument(site.read(SPEC)).toJS().spec.hosts.machines;
    declare('s1', ['s2', 's3']);
    writeShop('one');
    site.write('clusters/secrets.env', 'TOKEN=only-copy\n');
    await succeed(['install', 'prod', '--archive', old.archive, '--yes-i-know', 'prod'], program);
    await expectDeployed('s1', 'one');
    rmSync(join(site.laptop, 'clusters/secrets.env'));
    // As in a directory that was created before the managers joined.
    rmSync(join(site.laptop, '.skep/hosts'), { recursive: true, force: true });
  });
  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    process.stderr.write(await status());
    await printLogs(site, SERVERS);
  });
  afterAll(async () => {
    await site?.down();
    await removeFolder(released);
  });

  it('advises restoring the entry to a directory that has not reached the controller', async () => {
    declare('s2', ['s3']);
    const [pushed, installed] = [
      await site.skep('push'),
      await site.skep('install', 'prod', ...(await installFlags())),
    ];
    for (const result of [pushed, installed])
      expect(result).toMatchObject({ code: 1, text: expect.stringContaining('restore it') });
    declare('s1', ['s2', 's3']);
    await runAdvice(pushed.text, SKEP.status('prod'), (line) => site.skep(...line.split(' ').slice(1)));
  });

  it('is refused while the controller is 0.12, which skep install upgrades with the edited spec', async () => {
    declare('s2', ['s3']);
    const refused = await site.skep('push');
    expect(refused).toMatchObject({ code: 1, text: expect.stringContaining('keeps none of the present managers') });
    await runAdvice(refused.text, SKEP.install('prod'), typeOnLaptop(site, ...(await installFlags())));
    expect((await reportOn(site, 's1'))?.version).not.toMatch(/^0\.12\./);
    expect(await on('s1', `cat ${DATA}/files/current/project/prod.yaml`)).toContain('name: s1');
    const { text } = await site.skep('plan', 'prod');
    expect(text).toMatch(/promotes s2.*demotes s1/s);
  });

  it('is held if the successor cannot get a controller, until the edit is reverted', async () => {
    await on('s2', 'mv /usr/bin/setpriv /usr/bin/setpriv.off');
    expect.soft(await succeed(['push'])).toMatch(/Warning: .*\n.*s2: setpriv is missing/);
    await expect.poll(status, { timeout: 180_000, interval: 3_000 }).toMatch(/installation failed: setpriv is missing/);
    const held = await status();
    expect.soft(held).toContain('both servers must stay on');
    expect([await managersOn('s1'), (await reportOn(site, 's1'))?.role]).toEqual(['s1\ns2', 'leader']);
    declare('s1', ['s2', 's3']);
    await runAdvice(held, SKEP.push('prod'), typeOnLaptop(site));
    await succeed(['wait', 'prod', '--timeout', '3m']);
    expect(await managersOn('s1')).toBe('s1');
    await on('s2', 'mv /usr/bin/setpriv.off /usr/bin/setpriv');
  });

  it('finishes although the leader is killed after the promotion', async () => {
    declare('s2', ['s3']);
    const since = Date.now();
    expect.soft(await succeed(['push'])).not.toContain('Warning');
    await eventually('s2 is promoted', 60_000, async () => (await managersOn('s1')).includes('s2'));
    const killedAt = Date.now();
    await on('s1', `systemctl kill --signal KILL ${UNIT}`);
    await nextLeader(site, ['s1', 's2'], killedAt);
    await expectHandedOver('s1', 's2');
    printFigure('from the push until the old manager has no copy', Date.now() - since);
    writeShop('two');
    await succeed(['push']);
    await expectDeployed('s2', 'two');
  });

  it('follows a commit that exchanges the pools of two servers', async () => {
    await on('s1', 'git init --quiet --bare --initial-branch main /srv/clusters.git');
    url = `root@${site.hosts.addressOf('s1')}:/srv/clusters.git`;
    env = { GIT_SSH_COMMAND: `ssh -F ${site.hosts.sshConfig} -o StrictHostKeyChecking=accept-new` };
    makeKey(join(site.laptop, 'deploy-key'));
    await on('s1', `echo '${site.read('deploy-key.pub').trim()}' >>/host/authorized`);
    site.write('.gitignore', '*.env\n');
    git('init', '--quiet', '--initial-branch', 'main');
    commit('initial');
    await succeed(['install', 'prod', '--git', url, '--git-key-file', 'deploy-key', ...(await installFlags())]);
    declare('s3', ['s2']);
    commit('exchange the pools');
    await expectHandedOver('s2', 's3');
  });

  it("follows a commit that deletes the manager's entry, with skep install as the hold advises", async () => {
    await on('s2', 'mv /usr/bin/setpriv /usr/bin/setpriv.off');
    declare('s2', []);
    commit('retire s3');
    await expect.poll(status, { timeout: 180_000, interval: 3_000 }).toMatch(/installation failed: setpriv is missing/);
    const held = await status();

    // The successor has no copy, and the retiring manager has the only one.
    await on('s3', 'systemctl stop ssh');
    const refused = await site.skep('uninstall', 'prod', '--yes-i-know', 'prod');
    const unreachable = await status();
    await on('s3', 'systemctl start ssh');
    expect.soft(refused).toMatchObject({ code: 1, text: expect.stringContaining('cannot save them') });
    expect.soft(unreachable).toContain('The controller last ran on s3');

    await on('s2', 'mv /usr/bin/setpriv.off /usr/bin/setpriv');
    await runAdvice(held, SKEP.install('prod'), typeOnLaptop(site, ...(await installFlags())));
    await expectHandedOver('s3', 's2');
    writeShop('three');
    commit('three');
    await expectDeployed('s2', 'three');
  });

  it('has advice that ends if the only manager has lost its files', async () => {
    await on(
      's2',
      `systemctl stop ${UNIT}; rm -r ${DATA}/files; rm -f ${DATA}/status/_copy.json; systemctl start ${UNIT}`,
    );
    await eventually('skep has started on s2', 120_000, () => reportOn(site, 's2'));
    site.write('clusters/secrets.env', 'TOKEN=only-copy\n');
    writeShop('four');
    const pushed = await site.skep('push');
    const flags = await installFlags();
    const installed = await runAdvice(pushed.text, SKEP.install('prod'), () => site.skep('install', 'prod', ...flags));
    await runAdvice(installed.text, SKEP.push('prod', { force: true }), typeOnLaptop(site));
    await expectDeployed('s2', 'four');
  });

  it('saves the secret when skep is uninstalled', async () => {
    await succeed(['uninstall', 'prod', '--yes-i-know', 'prod']);
    const [archive = ''] = readdirSync(join(site.laptop, '.skep')).filter((name) => name.startsWith('uninstalled-'));
    const saved = execFileSync('tar', ['-xzOf', join(site.laptop, '.skep', archive), 'clusters/secrets.env']);
    expect(String(saved)).toBe('TOKEN=only-copy\n');
  });
});
