import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import { ON_SERVER, SKEP } from '../../src/model/commands.ts';
import { createReach } from '../support/aws/reach.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { leaderAmong, reportOn, UNIT } from '../support/hosts/installed.ts';
import { type NewcomerSite, startNewcomerSite } from '../support/hosts/newcomer.ts';
import { logConnections, refusedByUfwLimit } from '../support/hosts/ssh-connections.ts';
import { runAdvice } from '../support/run-advice.ts';

const SERVERS = ['s1', 's2', 's3', 'w1'];
const WITH_SUDO = ['s3', 'w1'];

/** Replaces the server's certificate authorities with a package that apt offers, as on a minimal image. */
const UNINSTALL_CA_CERTIFICATES = `set -e
mkdir -p /srv/ca/tree/DEBIAN /srv/ca/tree/usr/share/ca-certificates/mozilla && cd /srv/ca
cp /usr/local/share/ca-certificates/ca.crt tree/usr/share/ca-certificates/mozilla
printf 'Package: ca-certificates\\nVersion: 99999999\\nArchitecture: all\\nMaintainer: tests\\nDescription: tests\\n' >tree/DEBIAN/control
dpkg-deb --build tree ca.deb
{ cat tree/DEBIAN/control; echo Filename: ./ca.deb; echo Size: $(wc -c <ca.deb); echo SHA256: $(sha256sum ca.deb | cut -c-64); } >Packages
echo 'deb [trusted=yes] file:/srv/ca ./' >/etc/apt/sources.list.d/ca.list
mv /etc/ssl/certs /etc/ssl/certs.off`;
const RESTORE_CA_CERTIFICATES = 'rm /etc/apt/sources.list.d/ca.list && mv /etc/ssl/certs.off /etc/ssl/certs';

describe('a cluster that begins with Docker 28.5, when apt offers only Docker 29', () => {
  const FILE = 'clusters/prod.yaml';
  let site: NewcomerSite;
  const on = (server: string, script: string) => site.hosts.on(server, 'sh', '-c', script);
  const destinationOf = (server: string) =>
    `${WITH_SUDO.includes(server) ? 'deploy' : 'root'}@${site.hosts.addressOf(server)}`;
  const init = (...servers: string[]) => `skep init ${servers.map(destinationOf).join(' ')}`;
  const nodes = async () =>
    (await on('s1', "docker node ls --format '{{.Hostname}} {{.Availability}} {{.EngineVersion}}'")).split('\n').sort();
  const declared = () => parse(site.read(FILE));

  beforeAll(async () => {
    site = await startNewcomerSite('docker-29', SERVERS, ['s2'], '29');
    for (const server of WITH_SUDO) await on(server, "echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy");
    await logConnections(site.hosts);
    await on('s3', 'docker volume create old && echo kept >/var/lib/docker/volumes/old/_data/file');
    await on(
      's3',
      'systemctl stop docker.socket docker containerd && dpkg --remove docker-ce docker-ce-cli containerd.io',
    );
  });
  afterAll(() => site?.down());

  it("refuses before any change to add a server that cannot get the cluster's version", async () => {
    const { code, text } = await site.attempt(init('s1', 's2'));
    expect([code, text]).toEqual([
      1,
      expect.stringContaining('s2: apt does not offer Docker 28.5.2 (available: 29.8.1'),
    ]);
    expect(text).not.toContain('Type yes');
    expect(await on('s2', 'ls /var/tmp /etc/apt/sources.list.d | grep -c -e skep -e docker || true')).toBe('0');
  });

  it("also lists the versions in Docker's own repository, without adding it to the server", async () => {
    const gateway = site.hosts.addressOf('s2').replace(/\d+$/, '1');
    const instances = await buildOnce('instance-image');
    const reach = createReach(gateway);
    onTestFinished(() => reach.close());
    await reach.asDocker(join(instances, 'apt'), { key: join(instances, 'tls.key'), cert: join(instances, 'tls.crt') });
    const refusal = async () => (await site.attempt(`${init('s2')} --docker-version 27.1`)).text;
    const offers = '(available: 29.8.1, 20.10.24). Choose a version with --docker-version';
    expect(await refusal()).toContain(offers);
    await on('s2', UNINSTALL_CA_CERTIFICATES);
    expect(await refusal().finally(() => on('s2', RESTORE_CA_CERTIFICATES))).toContain(offers);
    expect(await on('s2', 'apt-cache policy')).not.toContain('download.docker.com');
  });

  it('declares no version for engines that skep did not install', async () => {
    const since = Date.now();
    await site.type(init('s1', 'w1'));
    expect(declared().spec.engine).toBeUndefined();
    expect(await refusedByUfwLimit(site.hosts, since)).toEqual([]);
  });

  it('stays Ready after apt upgrade, with the version that skep 0.9 declared, and the advice upgrades the rest', async () => {
    site.write(FILE, `${site.read(FILE)}  engine: {version: "28.5.2"}\n`);
    await site.type('skep push');
    await site.type(SKEP.waitUntilReady('prod'));
    await on('s1', 'apt-get -qq update && apt-get -qq -y upgrade');
    const status = async () => (await site.attempt('skep status prod')).text.replace(/\s+/g, ' ');
    const advice = SKEP.update('prod', 'engine.version', '29.8.1');
    await expect.poll(status, { timeout: 180_000, interval: 10_000 }).toContain(advice);
    await site.type(SKEP.waitUntilReady('prod'));
    await runAdvice(await status(), advice, site.type);
    await expect.poll(nodes, { timeout: 400_000, interval: 10_000 }).toEqual(['s1 Active 29.8.1', 'w1 Active 29.8.1']);
  });

  it("gives its version to a bare server, and to one that has a removed Docker's data", async () => {
    const since = Date.now();
    const text = await site.type(init('s2', 's3'));
    expect(text).toContain('s3: /var/lib/docker has the data of a removed Docker, with 0 containers and 1 volume');
    expect(await nodes()).toEqual(SERVERS.map((name) => `${name} Active 29.8.1`));
    expect(await on('s3', "cat $(docker volume inspect -f '{{.Mountpoint}}' old)/file")).toBe('kept');
    expect(await refusedByUfwLimit(site.hosts, since)).toEqual([]);
  });

  it('loses the server that leads when its entry is deleted, and then needs new firewall rules', async () => {
    await on('s3', 'docker volume rm old');
    await on('s1', `systemctl stop ${UNIT}`);
    const leader = await leaderAmong(site, ['s2', 's3'], 120_000);
    await on('s1', `systemctl start ${UNIT}`);
    await expect.poll(() => reportOn(site, 's1')).toMatchObject({ role: 'standby', leader });
    const document = declared();
    const { spec } = document;
    spec.managers.count = 1;
    spec.hosts.machines = spec.hosts.machines.filter(({ name }: { name: string }) => ['s1', 'w1'].includes(name));
    site.write(FILE, stringify(document));
    expect(await leaderAmong(site, ['s1', 's2', 's3'])).toBe(leader);
    const pushed = await site.type('skep push');
    await runAdvice(pushed, SKEP.waitUntilReady('prod'), site.type);
    expect(await nodes()).toEqual(['s1 Active 29.8.1', 'w1 Active 29.8.1']);
    expect(await leaderAmong(site, ['s1'], 120_000)).toBe('s1');
    const firewall = ON_SERVER.limitSwarmPorts(['s1', 'w1'].map(site.hosts.addressOf), 4789);
    expect.soft(await site.type(SKEP.events('prod'))).toContain(firewall);
    for (const server of ['s1', 'w1']) await runAdvice(pushed, firewall, (line) => on(server, line));
    await site.type(SKEP.waitUntilReady('prod'));
  });

  it("removes the controller and the managers' keys from the removed servers", async () => {
    const leftovers =
      'ls -d /opt/skep-controller; grep -l skep:prod: /root/.ssh/authorized_keys /home/*/.ssh/authorized_keys';
    for (const server of ['s2', 's3'])
      await expect
        .poll(() => on(server, `{ ${leftovers}; } 2>/dev/null || true`), { interval: 2_000, timeout: 100_000 })
        .toBe('');
  });
});
