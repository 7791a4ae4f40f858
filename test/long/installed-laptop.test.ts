import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { SKEP } from '../../src/model/commands.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { printLogs } from '../support/hosts/failures.ts';
import {
  footprintOf,
  leaderAmong,
  reportOn,
  shopEnvOn,
  typeOnLaptop,
  UNIT,
  writeShop,
} from '../support/hosts/installed.ts';
import { MANAGERS_SERVICE_IMAGE, type ManagersSite, startManagersSite } from '../support/hosts/managers.ts';
import { runAdvice } from '../support/run-advice.ts';

const MANAGERS = ['m1', 'm2', 'm3'];
const SERVERS = [...MANAGERS, 'w1'];
/** A service that has a log. */
const CLOCK = {
  image: MANAGERS_SERVICE_IMAGE,
  entrypoint: ['sh', '-c', 'while :; do echo tick; sleep 1; done'],
  stop_grace_period: '1s',
  deploy: { update_config: { monitor: '1s' }, placement: { constraints: ['node.role==manager'] } },
};

describe('the laptop, with skep on the managers', () => {
  let site: ManagersSite;
  let before: readonly string[];
  let install: readonly string[];
  const footprints = () => Promise.all(SERVERS.map((name) => footprintOf(site, name)));
  const succeed = (...args: string[]) => typeOnLaptop(site, ...args)('skep');
  const declare = (version: string) => writeShop(site, version, { services: { clock: CLOCK } });

  beforeAll(async () => {
    site = await startManagersSite('inst-laptop', SERVERS);
    await site.adopt('deploy');
    declare('one');
    site.write('clusters/staging/secrets.env', 'PASSWORD=only-for-staging\n');
    await site.hosts.on(
      'w1',
      'sh',
      '-c',
      'mkdir -m 700 /home/deploy/.ssh; echo "ssh-ed25519 AAAA ada" >/home/deploy/.ssh/authorized_keys; chown -R deploy /home/deploy',
    );
    before = await footprints();
    install = ['install', 'prod', '--archive', await site.archive(), '--yes-i-know', 'prod'];
  });
  afterEach(({ task }) => (task.result?.state === 'fail' ? printLogs(site, SERVERS) : undefined));
  afterAll(() => site?.down());

  it('names each missing prerequisite and its server, and changes nothing', async () => {
    await site.hosts.on('m2', 'mv', '/usr/bin/ssh-keygen', '/usr/bin/ssh-keygen.moved');
    const missing = await site.skep(...install);
    await site.hosts.on('m2', 'mv', '/usr/bin/ssh-keygen.moved', '/usr/bin/ssh-keygen');
    expect(missing).toMatchObject({ code: 1, text: expect.stringContaining('m2: ssh-keygen is missing') });

    const rule = ['blackhole', `${site.hosts.addressOf('w1')}/32`];
    await site.hosts.on('m3', 'ip', 'route', 'add', ...rule);
    const blocked = await site.skep(...install);
    await site.hosts.on('m3', 'ip', 'route', 'del', ...rule);
    expect(blocked).toMatchObject({ code: 1, text: expect.stringContaining('m3: cannot reach the SSH server of w1') });
    expect(await footprints()).toEqual(before);
  });

  it('refuses to install while a controller runs on the laptop', async () => {
    const controller = site.start(['run', '--web', 'off']);
    await succeed('wait', 'prod', '--for', 'Deployed', '--timeout', '2m');
    const refused = await site.skep(...install);
    controller.child.kill();
    await controller.result;
    expect(refused).toMatchObject({ code: 1, text: expect.stringContaining('Another controller manages prod') });
    expect(await footprints()).toEqual(before);
  });

  it('finishes an installation that was killed in each of its steps', async () => {
    const steps = ['Copying', 'Creating users', 'Authorizing', 'Starting', 'Sending', 'Waiting for the leader'];
    for (const step of steps) {
      const running = site.start(install);
      // The delay lets the step's scripts start on the servers.
      const timer = setInterval(() => running.text().includes(step) && running.child.kill('SIGKILL'), 400);
      const { code, text } = await running.result.finally(() => clearInterval(timer));
      expect([step, code === 0 ? 'SIGKILL' : code, text]).toEqual([step, 'SIGKILL', text]);
    }
    expect((await site.install()).text).toContain('manages prod from');
    const keys = (await site.hosts.on('w1', 'cat', '/home/deploy/.ssh/authorized_keys')).split('\n');
    expect(keys).toEqual([
      'ssh-ed25519 AAAA ada',
      ...MANAGERS.map((name) =>
        expect.stringMatching(`^from="${site.hosts.addressOf(name)}",restrict,port-forwarding .* skep:prod:${name}$`),
      ),
    ]);
  });

  it("sends only this cluster's files, which other users cannot read", async () => {
    const list = 'cd /var/lib/skep-controller/files/current/project && find . -type f -printf "%p %m\\n" | sort';
    for (const name of MANAGERS)
      expect(await site.hosts.on(name, 'sh', '-c', list)).toBe('./prod.yaml 600\n./shop.yaml 600');
  });

  it('runs the usual commands', async () => {
    rmSync(join(site.laptop, 'status'), { recursive: true });
    rmSync(join(site.laptop, '.skep/hosts'), { recursive: true, force: true });
    await succeed('wait', '--file', 'clusters/prod.yaml', '--for', 'Deployed', '--timeout', '2m');
    const status = (await succeed('status')).text;
    expect(status).toContain('4 of 4 nodes ready');
    expect(status).not.toMatch(/no controller/i);
    expect(JSON.parse(site.read('status/prod.json')).status.phase).toBe('Ready');
    expect((await succeed('plan', '--detailed-exitcode')).text).toContain('No changes');
    expect((await succeed('docker', 'prod', '--', 'node', 'ls')).stdout).toContain('w1');
    expect((await succeed('exec', 'prod', 'shop_web', 'env')).stdout).toContain('VERSION=one');
    expect((await succeed('ps', 'prod')).stdout).toContain('shop_web');
    expect((await succeed('explain', 'prod', 'shop_web')).stdout).toContain('shop_web');
    await succeed('restart', 'prod', 'shop_web');
    expect((await site.skep('confirm', 'prod')).code).toBe(2);

    const reason = `it's "$HOME" & \`more\``;
    await succeed('pause', 'prod', '--reason', reason, '--state', 'elsewhere');
    await eventually('the pause is reported', 20_000, async () =>
      (await succeed('explain', 'prod')).text.includes(reason),
    );
    await succeed('resume', 'prod');
    expect((await succeed('events')).stdout).toContain('ada');
  });

  it('downloads a swarm backup, and leaves its key on no manager', async () => {
    await eventually('it is Ready', 30_000, async () => (await site.skep('wait', 'prod')).code === 0);
    site.write('backup.key', randomBytes(32).toString('hex'));
    const { stdout } = await succeed('backup', 'prod', '--key-file', 'backup.key');
    expect(statSync(stdout.trim()).size).toBeGreaterThan(1_000);
    for (const name of MANAGERS)
      expect(await site.hosts.on(name, 'ls', '/run', '/var/lib/skep-controller')).not.toContain('skep-command');
  });

  it("refuses to overwrite a colleague's push", async () => {
    declare('colleague');
    await succeed('push', '--force', '--state', 'colleague');
    declare('two');
    const refused = await site.skep('push');
    expect(refused).toMatchObject({ code: 1, text: expect.stringContaining('changed shop.yaml') });
    await runAdvice(refused.text, SKEP.push('prod', { force: true }), typeOnLaptop(site));
    await eventually('it is deployed', 60_000, async () => (await shopEnvOn(site, 'm1')).includes('VERSION=two'));
  });

  describe('in the web UI', () => {
    const PATIENT = { timeout: 90_000, interval: 1_000 };
    const SERVICE = 'clusters/prod/services/shop_clock';
    let web: ReturnType<ManagersSite['start']>;
    let link: URL;

    const request = (origin: string, path: string, init: RequestInit = {}) => {
      const headers = { authorization: `Bearer ${link.searchParams.get('token')}`, 'content-type': 'application/json' };
      return fetch(`${origin}/${path}`, { ...init, headers });
    };
    const textAt = async (origin: string, path: string): Promise<string> => (await request(origin, path)).text();

    beforeAll(async () => {
      await succeed('wait', 'prod', '--for', 'Deployed', '--timeout', '2m');
      web = site.start(['web', '--port', '0']);
      link = new URL(await eventually('it prints a link', 60_000, async () => /http\S+/.exec(web.text())?.[0] ?? null));
    });
    afterAll(async () => {
      web?.child.kill('SIGINT');
      await web?.result;
    });

    it("shows a service's tasks and follows its logs through the laptop's tunnel to the leader", async () => {
      await expect.poll(() => textAt(link.origin, SERVICE), PATIENT).toMatch(/shop_clock\.1.* MiB/);
      expect(await textAt(link.origin, '')).toContain('Succeeded');
      let events = '';
      for await (const chunk of (await request(link.origin, `api/${SERVICE}/logs/stream?tail=0`)).body ?? []) {
        events += Buffer.from(chunk).toString();
        if (events.includes('"tick"')) break;
      }
      expect(events).toContain('"tick"');
    });

    it('reads logs and restarts a service on a standby, and the leader has that in its history', async () => {
      const leader = await leaderAmong(site, MANAGERS);
      const standby = MANAGERS.find((name) => name !== leader) ?? '';
      const probe = createServer().listen(0, '127.0.0.1');
      await once(probe, 'listening');
      const { port } = probe.address() as AddressInfo;
      await once(probe.close(), 'close');
      const forward = [
        '-o',
        'BatchMode=yes',
        '-o',
        'StrictHostKeyChecking=accept-new',
        '-N',
        '-L',
        `127.0.0.1:${port}:127.0.0.1:7537`,
      ];
      const tunnel = spawn('ssh', ['-F', site.hosts.sshConfig, ...forward, site.hosts.addressOf(standby)], {
        stdio: 'inherit',
      });
      onTestFinished(() => void tunnel.kill());
      const origin = `http://127.0.0.1:${port}`;
      await expect.poll(() => textAt(origin, `api/${SERVICE}/logs`), PATIENT).toContain('"tick"');
      expect((await request(origin, `api/${SERVICE}/restart`, { method: 'POST', body: '{}' })).status).toBe(202);
      await expect.poll(() => textAt(link.origin, 'history'), PATIENT).toContain('service restarted: shop_clock');
    });
  });

  it('keeps the web UI on one local port across a failover', async () => {
    const web = site.start(['web', '--port', '0']);
    const link = await eventually('it prints a link', 20_000, async () => /http\S+/.exec(web.text())?.[0] ?? null);
    const { origin, searchParams } = new URL(link);
    const headers = { authorization: `Bearer ${searchParams.get('token')}`, connection: 'close' };
    const page = async () => (await fetch(origin, { headers })).text();
    expect(await page()).toContain('prod');

    const old = await leaderAmong(site, MANAGERS);
    await site.hosts.on(old, 'systemctl', 'stop', UNIT);
    const leader = await leaderAmong(site, MANAGERS);
    await eventually('the tunnel follows', 20_000, async () => web.text().includes(`Connected to ${leader}`));
    expect(await page()).toContain('prod');
    await site.hosts.on(old, 'systemctl', 'start', UNIT);
    web.child.kill('SIGINT');
    expect((await web.result).code).toBe(0);
  });

  it('gives a new manager a copy, and removes it from the demoted one', async () => {
    const spec = site.read('clusters/prod.yaml');
    const pool = /name: w1\b[\s\S]*?pool: (\w+)/.exec(spec)?.[1];
    const inPool = (text: string, server: string, to: string | undefined) =>
      text.replace(new RegExp(`(name: ${server}\\b[\\s\\S]*?pool: )\\w+`), `$1${to}`);
    site.write('clusters/prod.yaml', inPool(inPool(spec, 'w1', 'managers'), 'm3', pool));
    await succeed('push');
    await eventually('w1 has a copy', 180_000, async () => (await reportOn(site, 'w1'))?.problem === null);
    await eventually('m3 has none', 180_000, async () => !(await footprintOf(site, 'm3')).includes('skep-controller'));
    await eventually("m3's key is revoked", 60_000, async () => {
      const keys = await site.hosts.on('m1', 'cat', '/home/deploy/.ssh/authorized_keys');
      return keys.includes('skep:prod:w1') && !keys.includes('skep:prod:m3');
    });
    await succeed('wait', 'prod', '--timeout', '3m');
  });

  it('refuses to uninstall while a manager is unreachable', async () => {
    await site.hosts.on('m2', 'systemctl', 'stop', 'ssh');
    const refused = await site.skep('uninstall', 'prod', '--yes-i-know', 'prod');
    await site.hosts.on('m2', 'systemctl', 'start', 'ssh');
    expect(refused).toMatchObject({ code: 1, text: expect.stringContaining('--skip-unreachable') });
    expect(await reportOn(site, 'm1')).not.toBeNull();
  });

  it('lets the laptop manage the cluster again after an uninstallation', async () => {
    const { text } = await succeed('uninstall', 'prod', '--yes-i-know', 'prod');
    expect(readdirSync(join(site.laptop, '.skep')).join()).toContain('uninstalled-prod-');
    expect((await footprints()).join('\n')).not.toMatch(/skep-controller|skep:prod|skep-lease/);
    expect(await site.hosts.on('w1', 'cat', '/home/deploy/.ssh/authorized_keys')).toBe('ssh-ed25519 AAAA ada');
    declare('three');
    await runAdvice(text, SKEP.run(), typeOnLaptop(site, '--once'));
    expect(await shopEnvOn(site, 'm1')).toContain('VERSION=three');
  });

  it('uninstalls skep when the swarm is released', async () => {
    await site.install();
    await succeed('release', 'prod', '--yes-i-know', 'prod');
    // The swarm backup, not the installation, left these two files in /run.
    expect((await footprints()).join('\n').match(/.*skep.*/g)).toEqual(['skep-containers', 'skep-start-containers']);
    expect(existsSync(join(site.laptop, 'clusters/prod.yaml'))).toBe(false);
    expect(await shopEnvOn(site, 'm1')).toContain('VERSION=three');
  });
});
