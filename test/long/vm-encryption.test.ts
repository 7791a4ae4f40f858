import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { buildOnce } from '../support/engine/build-once.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { CADDY } from '../support/real-cluster/routed-cluster.ts';
import { log } from '../support/vm-lab/load.ts';
import { type ManagedLab, manageLab } from '../support/vm-lab/managed-lab.ts';
import { addressOf, isLabRunning, LAB_DOCKER, on, stopLabUnlessKept, vmLab } from '../support/vm-lab/vm-lab.ts';

/**
 * Applies the encryption of docs/guides/more-servers.md to a running stack on two guests. Each request enters at vm1's
 * proxy, and crosses to `web` on vm2 and back to `db` on vm1. Each test continues the one before.
 */

const GUESTS = ['vm1', 'vm2'] as const;
const HOST = 'shop.test';
const IMAGE = '127.0.0.1:1/service:1';
/** Only the hop from the proxy to `web` carries the cookie, and only the hop to `db` carries the query. */
const SECRETS = ['made-up-cookie', 'made-up-query'] as const;
const PAGE = `#!/bin/sh\\nrow=$$(busybox timeout 8 wget -qO- http://db:8080/?${SECRETS[1]}) && echo && echo $$row`;

const placedOn = (guest: string) => ({ placement: { constraints: [`node.hostname==${guest}`] } });
const COMPOSE = stringify({
  name: 'shop',
  services: {
    db: { image: IMAGE, command: ['serve', '8080', 'rows'], volumes: ['db:/data'], deploy: placedOn('vm1') },
    web: {
      image: IMAGE,

      command: [
        'sh',
        '-c',
        `mkdir -p /www/cgi-bin; printf '${PAGE}' >/www/cgi-bin/row; busybox chmod +x /www/cgi-bin/row; serve`,
      ],
      deploy: placedOn('vm2'),
    },
  },
  volumes: { db: null },
});

let lab: ManagedLab;
let project: string;

const deploy = async () => log(await lab.skep('deploy', 'lab', project, '--yes', '--timeout', '15m'));

function isServed(): Promise<boolean> {
  const tls = ['--cacert', join(lab.workspace.specs, 'shop.pem'), '--resolve', `${HOST}:443:${addressOf('vm1')}`];
  const curl = ['curl', '-fsS', '--noproxy', '*', '-m', '10', '-b', `session=${SECRETS[0]}`, ...tls];
  return vmLab(['exec', ...curl, `https://${HOST}/cgi-bin/row`]).then(
    (body) => body === 'rows',
    () => false,
  );
}

/** Captures all traffic between the guests during five requests. */
async function capture() {
  await eventually('the site responds', 300_000, isServed);
  await on(
    'vm2',
  )(`systemd-run --collect --unit capture tcpdump -Z root -i eth0 --immediate-mode -w /run/capture host vm1
    until journalctl -I -u capture | grep -q listening; do sleep 1; done`);
  for (let request = 0; request < 5; request++) expect(await isServed()).toBe(true);
  await on('vm2')('systemctl stop capture');
  const packets = await on('vm2')('cat /run/capture');
  const espPackets = Number(await on('vm2')('tcpdump -nr /run/capture esp 2>/dev/null | wc -l'));
  log(`${espPackets} ESP packets`);
  return { readable: SECRETS.filter((secret) => packets.includes(secret)), isEncrypted: espPackets > 0 };
}

/** Logs the longest time between two good responses, until the site responds after `work`. */
async function logOutageOf(what: string, work: () => Promise<unknown>): Promise<void> {
  let [isDone, lastAt, longestMs] = [false, Date.now(), 0];
  const client = (async () => {
    for (; !isDone; await sleep(1_000))
      if (await isServed()) [longestMs, lastAt] = [Math.max(longestMs, Date.now() - lastAt), Date.now()];
  })();
  try {
    await work();
    const endedAt = Date.now();
    await expect.poll(() => lastAt).toBeGreaterThan(endedAt);
  } finally {
    isDone = true;
    await client;
  }
  log(`${what}: no response for ${Math.round(longestMs / 1_000)} s`);
}

beforeAll(async () => {
  if (!(await isLabRunning())) {
    await vmLab(['up', `${GUESTS.length}`]);
    if (LAB_DOCKER) await vmLab(['docker', LAB_DOCKER]);
    await on('vm1')('docker swarm init --advertise-addr eth0 --dispatcher-heartbeat 20s');
    await on('vm2')(await on('vm1')("docker swarm join-token worker | grep -o 'docker swarm join .*'"));
  }
  const service = readFileSync(await buildOnce('service-image', '--tar'));
  const proxy = readFileSync(join(await buildOnce('https-tools.sh'), 'proxy.tar'));
  await Promise.all(
    GUESTS.map(async (guest) => {
      await vmLab(['ssh', guest, `docker import --change 'ENTRYPOINT ["/entry"]' - ${IMAGE}`], service);
      await vmLab(['ssh', guest, `docker import - ${CADDY}`], proxy);
    }),
  );
  lab = await manageLab();
  await lab.until('Ready', ({ phase }) => phase === 'Ready');
  project = join(lab.workspace.state, 'shop');
  mkdirSync(project);
  writeFileSync(join(project, 'compose.yaml'), COMPOSE);
  await deploy();
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=${HOST} -addext subjectAltName=DNS:${HOST}`;
  await lab.workspace.commit('shop.pem', String(execFileSync('openssl', request.split(' '), { stdio: 'pipe' })));
  await lab.set('https', { image: CADDY });
  await lab.set('stacks.0.routes', [{ host: HOST, service: 'web', port: 8080, certificate: 'shop.pem' }]);
  await deploy();
}, 3_600_000);
afterAll(async () => {
  await lab?.close();
  await stopLabUnlessKept();
}, 300_000);

it('sends requests and queries in cleartext by default', async () => {
  expect(await capture()).toEqual({ readable: SECRETS, isEncrypted: false });
});

it("sends no cleartext after the guide's edit, and keeps the data", async () => {
  const inDatabase = (command: string) => on('vm1')(`docker exec $(docker ps -qf name=shop_db) sh -c '${command}'`);
  await inDatabase('echo stored >/data/row');
  const guide = readFileSync(new URL('../../docs/guides/more-servers.md', import.meta.url), 'utf8');
  const [, networks] = /```yaml\n(networks:.*?)```/s.exec(guide) ?? [];
  writeFileSync(join(project, 'compose.yaml'), `${COMPOSE}${networks}`);
  await logOutageOf('The change of the network', deploy);
  expect(await capture()).toEqual({ readable: [], isEncrypted: true });
  expect(await inDatabase('cat /data/row')).toBe('stored');
  await lab.skep('wait', 'lab', '--for', 'Deployed');
  await logOutageOf('A restart of db, for comparison', () => lab.skep('restart', 'lab', 'db'));
}, 3_600_000);
