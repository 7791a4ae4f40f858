import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { DEFAULT_RESTIC_IMAGE } from '../../src/model/cluster-spec/backups-schema.ts';
import { ON_SERVER, SKEP } from '../../src/model/commands.ts';
import { PROXY_SERVICE } from '../../src/model/sites/route.ts';
import { importServer } from '../support/databases/servers.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { imitateNextDocker, NEXT_ENGINE } from '../support/engine/next-docker.ts';
import { reportOn } from '../support/hosts/installed.ts';
import { MANAGERS_SERVICE_IMAGE as image } from '../support/hosts/managers.ts';
import { type NewcomerSite, startNewcomerSite } from '../support/hosts/newcomer.ts';
import { relayDockerOf } from '../support/hosts/relayed-docker.ts';
import type { Typist } from '../support/hosts/terminal.ts';
import { startAcmeLab } from '../support/real-cluster/acme-lab.ts';
import { CADDY } from '../support/real-cluster/routed-cluster.ts';
import { runAdvice } from '../support/run-advice.ts';

/**
 * Types the commands of docs/guides/first-server.md and from-compose.md, as a user who is not root. The tests add only
 * what replaces the internet: local images, a package repository, a restic server and Pebble.
 */

// The kernel of the tests has no IPVS.
const OVERRIDE = stringify({ services: { web: { deploy: { endpoint_mode: 'dnsrr' } } } });
const BACKED_UP = { deploy: { labels: { 'skep.backup': 'files' } } };

let site: NewcomerSite;
let lab: Awaited<ReturnType<typeof startAcmeLab>>;
const onServer = (script: string, server = 's1') => site.hosts.on(server, 'sh', '-c', script);
const neighbor = (host: number): string => site.hosts.addressOf('s1').replace(/\d+$/, String(host));
/** An address that is reserved for documentation, on an interface that leads nowhere. */
const addPublicAddress = () => onServer('ip link add public type bridge && ip address add 203.0.113.11/32 dev public');

async function commitProject(): Promise<void> {
  for (const line of ['git init -q', 'git add .', 'git commit -qm project']) await site.type(line);
}

/** Runs the firewall command that skep printed on each of these servers. */
async function limitPorts(printed: string, ...servers: string[]): Promise<void> {
  const command = ON_SERVER.limitSwarmPorts(servers.map(site.hosts.addressOf), 4789);
  for (const server of servers) await runAdvice(printed, command, (line) => onServer(line, server));
}

/** Kills each run as soon as it has finished a step, until a run has no step left. Returns that run's output. */
async function initWithKills(servers: readonly string[], typist: Typist = {}): Promise<string> {
  const line = `skep init ${servers.map((server) => `root@${site.hosts.addressOf(server)}`).join(' ')}`;
  const killAt = /^Step 2 of|^Step 1 of 1[\s\S]*^\d\d:\d\d:\d\dZ prod/m;
  for (let kills = 0; kills < 12; kills++) {
    const { code, text } = await site.attempt(line, { ...typist, killAt });
    if (code === 'killed') continue;
    expect(code, text).toBe(0);
    expect(kills).toBeGreaterThan(1);
    return text;
  }
  throw new Error('skep init repeats a step that it has finished');
}

/** Follows the summary of `skep init`, and returns the files of the latest snapshot, which the generated password opens. */
async function takeFirstBackup(summary: string): Promise<string> {
  const { engine, hosts } = site;
  const [tar, store] = [await buildOnce('data-image', 'restic'), neighbor(200)];
  const entrypoint = ['--change', 'ENTRYPOINT ["/entry"]'];
  await engine.docker('import', ...entrypoint, tar, 'store');
  const serve = ['store', 'rclone', 'serve', 'restic', '--addr', ':8000', '/data'];
  await engine.docker('run', '-d', '--name', 'store', '--network', 'hosts-1', '--ip', store, ...serve);
  await engine.docker('cp', tar, 's1:/restic.tar');
  await hosts.docker('s1', 'import', ...entrypoint, '/restic.tar', DEFAULT_RESTIC_IMAGE);
  const type = (line: string) => site.type(line.replace('REPOSITORY', `rest:http://${store}:8000/`));
  await runAdvice(summary, SKEP.firstBackup('prod', 'REPOSITORY'), type);
  await site.type('git check-ignore clusters/prod-backup.env');
  const password = site.read('clusters/prod-backup.env').trim().replaceAll("'", '');
  const restic = ['restic', '--no-cache', '--no-lock', '-r', 'rest:http://127.0.0.1:8000/', 'ls', 'latest'];
  return engine.docker('exec', '-e', password, 'store', ...restic);
}

async function startAuthority(): Promise<void> {
  lab = await startAcmeLab([site.hosts.addressOf('s1')], neighbor(1));
  await Promise.all([lab.startPebble(90 * 24 * 3_600), lab.addRecord('shop.test'), addPublicAddress()]);
  await site.engine.docker('cp', lab.controllerEnv.NODE_EXTRA_CA_CERTS, 's1:/pebble.crt');
  await onServer('mkdir -p /etc/ssl/certs && cat /pebble.crt >>/etc/ssl/certs/ca-certificates.crt');
}

async function deployWithRoute(): Promise<void> {
  await site.loadImage('s1');
  await site.engine.docker('cp', lab.proxyTar, 's1:/proxy.tar');
  await site.hosts.docker('s1', 'import', '/proxy.tar', CADDY);
  const https = JSON.stringify({ image: CADDY, acme: lab.acme });
  site.write('clusters/prod.yaml', `${site.read('clusters/prod.yaml')}  https: ${https}\n`);
  await site.type('skep deploy --route shop.test=web:8080 --acme-email you@shop.test');
}

async function visit(): Promise<string> {
  const options = { host: lab.entrance, servername: 'shop.test', headers: { host: 'shop.test' }, ca: lab.roots };
  return textOf((await once(get({ ...options, agent: false }), 'response'))[0]);
}

describe('a bare server', () => {
  let summary = '';
  function writeProject(version: string, more = {}): void {
    const command = ['sh', '-c', `echo >/uploads/${version}; echo started ${version}; exec serve 8080 ${version}`];
    const web = { image, command, volumes: ['uploads:/uploads'], ...more };
    site.write('compose.yaml', stringify({ name: 'shop', services: { web }, volumes: { uploads: null } }));
  }

  beforeAll(async () => {
    site = await startNewcomerSite('bare-server', ['s1'], ['s1']);
    await startAuthority();
    writeProject('v1');
    site.write('compose.skep.yaml', OVERRIDE);
    await commitProject();
  });
  afterAll(() => {
    lab?.stop();
    return site?.down();
  });

  it('becomes a cluster although skep init is killed after each step', async () => {
    summary = await initWithKills(['s1']);
    expect(summary).toContain('prod is ready: 1 server, 1 manager');
    expect(await site.type('git status --porcelain')).toBe('?? .dockerignore\n?? .gitignore\n?? clusters/\n');
  });

  it("closes the swarm's ports with the printed command, which skep doctor repeats until then", async () => {
    const { text } = await site.attempt('skep doctor prod');
    await limitPorts(summary, 's1');
    const request = fetch(`http://${site.hosts.addressOf('s1')}:2377/`, { signal: AbortSignal.timeout(2_000) });
    await expect(request).rejects.toMatchObject({ name: 'TimeoutError' });
    await limitPorts(text, 's1');
    expect((await site.attempt('skep doctor prod')).text).not.toContain('/etc/swarm.rules');
  });

  it('serves the project over HTTPS', async () => {
    await deployWithRoute();
    expect(await visit()).toBe('v1\n');
  });

  it('takes the first backup', async () => {
    writeProject('v1', BACKED_UP);
    await site.type('skep deploy');
    expect(await takeFirstBackup(summary)).toMatch(/\/v1$/m);
  });

  it('keeps the route in a second release', async () => {
    writeProject('v2', BACKED_UP);
    await site.type('skep deploy');
    expect(await visit()).toBe('v2\n');
    expect(await site.type('skep status')).toContain('Healthy');
    expect(await site.type('skep logs prod shop_web')).toContain('started v2');
  });
});

describe('a server whose Docker is newer than skep', () => {
  const POSTGRES = '127.0.0.1:1/postgres:17';
  const { manner, updates } = imitateNextDocker();
  let relay: { end(): void } | undefined;
  let summary = '';
  function writeProject(version: string): void {
    const web = { image, command: ['serve', '8080', version] };
    const db = {
      image: POSTGRES,
      environment: { POSTGRES_PASSWORD: 'shop' },
      volumes: ['db:/var/lib/postgresql/data'],
    };
    site.write('compose.yaml', stringify({ name: 'shop', services: { web, db }, volumes: { db: null } }));
  }
  const query = (sql: string) => site.type(`skep exec db -- psql -h 127.0.0.1 -U postgres -P pager=off -Atc "${sql}"`);
  async function importImage(tar: string, _: string, changes: readonly string[]): Promise<void> {
    await site.engine.docker('cp', tar, 's1:/image.tar');
    await site.hosts.docker('s1', 'import', ...changes.map((one) => `--change=${one}`), '/image.tar', POSTGRES);
  }

  beforeAll(async () => {
    site = await startNewcomerSite('next-server', ['s1'], ['s1']);
    // skep verifies the version that it installs, which the relay would misreport.
    await onServer('apt-get -qq update && apt-get -qqy install docker-ce && systemctl enable --now docker');
    await Promise.all([startAuthority(), importServer({ importImage }, 'postgres-17')]);
    relay = await relayDockerOf(site.hosts, 's1', manner);
    writeProject('v1');
    const override = { deploy: { endpoint_mode: 'dnsrr' } };
    site.write('compose.skep.yaml', stringify({ services: { web: override, db: override } }));
    await commitProject();
  });
  afterAll(async () => {
    lab?.stop();
    await site?.down();
    relay?.end();
  });

  it('becomes a cluster, and serves the project over HTTPS', async () => {
    summary = await site.type(`skep init root@${site.hosts.addressOf('s1')}`);
    expect(summary).toContain(NEXT_ENGINE);
    await limitPorts(summary, 's1');
    await deployWithRoute();
    expect(await visit()).toBe('v1\n');
  });

  it('takes a backup and a second release', async () => {
    await eventually('PostgreSQL responds', 60_000, () => query("create table notes as select 'saved' as note"));
    await takeFirstBackup(summary);
    writeProject('v2');
    await site.type('skep deploy');
    expect(await visit()).toBe('v2\n');
  });

  it('restores the database with updates that keep the unknown fields', async () => {
    await query('drop table notes');
    await site.type('skep restore prod db');
    expect(await query('select note from notes')).toContain('saved');
    expect(await site.type('skep status')).toContain('Healthy');
    expect(updates).toContainEqual({ service: 'shop_db', keepsField: true });
    // skep declares its own proxy whole, as `docker stack deploy` declares a stack's services.
    expect(updates.filter(({ service, keepsField }) => !keepsField && !service.startsWith(PROXY_SERVICE))).toEqual([]);
  });
});

describe('a server that runs a Compose project', () => {
  /** Appends the query to a bind, a named volume and an anonymous volume, and only then responds. */
  const WRITE = `#!/bin/sh
for directory in /data /uploads /cache; do echo "$QUERY_STRING" >>$directory/rows || exit 1; done
printf 'Content-Type: text/plain\\r\\n\\r\\nstored\\n'
`;
  const web = {
    image,
    command: ['httpd', '-f', '-p', '8080', '-h', '/site'],
    ports: [{ target: 8080, published: 8080, mode: 'host' }],
    volumes: ['./data:/data', 'uploads:/uploads', '/cache', './write:/site/cgi-bin/write:ro'],
    ...BACKED_UP,
  };
  let summary = '';
  const acknowledged: string[] = [];
  let failed = 0;
  const stop = new AbortController();
  const processes = () => onServer('systemctl show -p MainPID docker; docker ps -qf name=shop');

  async function write(): Promise<void> {
    for (let row = 0; !stop.signal.aborted; row++) {
      const url = `http://${site.hosts.addressOf('s1')}:8080/cgi-bin/write?${row}`;
      const answer = await fetch(url, { signal: AbortSignal.timeout(30_000) })
        .then((response) => response.text())
        .catch(String);
      if (answer === 'stored\n') acknowledged.push(String(row));
      else failed += 1;
      await setTimeout(500);
    }
  }
  async function expectAllRows(): Promise<void> {
    const count = acknowledged.length;
    await expect.poll(() => acknowledged.length, { timeout: 120_000 }).toBeGreaterThan(count);
    const expected = [...acknowledged];
    for (const directory of ['/data', '/uploads', '/cache']) {
      const rows = await onServer(`docker exec $(docker ps -qf name=shop) cat ${directory}/rows`);
      expect(rows.split('\n')).toEqual(expect.arrayContaining(expected));
    }
  }

  beforeAll(async () => {
    site = await startNewcomerSite('first-server', ['s1', 's2', 's3'], ['s2']);
    const { engine, laptop } = site;
    site.write('compose.yaml', stringify({ name: 'shop', services: { web }, volumes: { uploads: null } }));
    site.write('write', WRITE);
    chmodSync(join(laptop, 'write'), 0o755);
    const plugins = '/usr/local/lib/docker/cli-plugins';
    await Promise.all([onServer(`mkdir -p /srv ${plugins}`), addPublicAddress()]);
    await engine.docker('cp', '--follow-link', await buildOnce('compose-5'), `s1:${plugins}/docker-compose`);
    await engine.docker('cp', laptop, 's1:/srv/shop');
    await onServer('cd /srv/shop && docker compose up --detach --pull never');
    site.write('compose.skep.yaml', OVERRIDE);
    await commitProject();
    await eventually('the project responds', 60_000, () => fetch(`http://${site.hosts.addressOf('s1')}:8080/`));
    write().catch(() => {}); // it handles every failure
  });
  afterAll(() => {
    stop.abort();
    return site?.down();
  });

  it('becomes a cluster although skep init is killed after each step, and no request fails', async () => {
    const before = await processes();
    summary = await initWithKills(['s1']);
    await limitPorts(summary, 's1');
    expect([await processes(), failed]).toEqual([before, 0]);
    expect(parse(site.read('clusters/prod.yaml')).spec.engine).toBeUndefined();
  });

  it('keeps every acknowledged write when the project becomes a stack', async () => {
    const held = await site.attempt('skep deploy');
    expect(held, held.text).toMatchObject({ code: 1, text: expect.stringContaining('docker compose down') });
    expect(failed).toBe(0);
    await runAdvice(held.text, ON_SERVER.stopComposeProject(), (line) => onServer(`cd /srv/shop && ${line}`));
    await site.type('skep deploy');
    await expectAllRows();
  });

  it('takes the first backup with the command that skep init suggested', async () => {
    expect((await takeFirstBackup(summary)).match(/\/rows$/gm)).toHaveLength(3);
  });

  it('gets a bare server and a busy one as managers, with a kill after each step', async () => {
    const agent = await site.hosts.docker('s3', 'run', '-d', image, 'sleep', '100000');
    const [before, failedBefore] = [await processes(), failed];
    // The firewall of s1 admits no other server until then.
    const beforeAnswer = async (text: string) =>
      text.includes('once you have run that command') && limitPorts(text, 's1', 's2', 's3');
    expect(await initWithKills(['s2', 's3'], { beforeAnswer })).toContain('3 servers, 3 managers');
    const nodes = await onServer("docker node ls --format '{{.Status}} {{.Availability}} {{.ManagerStatus}}'");
    expect(nodes.match(/^Ready Active (Leader|Reachable)$/gm)).toHaveLength(3);
    const roles = await Promise.all(['s1', 's2', 's3'].map(async (name) => (await reportOn(site, name))?.role));
    expect(roles.sort()).toEqual(['leader', 'standby', 'standby']);
    expect(await site.hosts.docker('s3', 'ps', '-q', '--no-trunc')).toContain(agent);
    expect([await processes(), failed]).toEqual([before, failedBefore]);
    await expectAllRows();
  });
});
