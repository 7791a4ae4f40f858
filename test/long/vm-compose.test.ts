import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { generatePlaceholder } from '../../src/controller/sites/certificates.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { log } from '../support/vm-lab/load.ts';
import { type ManagedLab, manageLab } from '../support/vm-lab/managed-lab.ts';
import { addressOf, type Guest, on, responds, vmLab } from '../support/vm-lab/vm-lab.ts';

/** A Compose project without any override, on kernels that have virtual IPs and the routing mesh. Attaches to a running lab. */

/** Nothing listens there, so a node uses the image that it has. */
const image = '127.0.0.1:1/service:1';
const NAMES = ['db', 'shop-database', 'mysql'];

const COMPOSE = {
  services: {
    db: {
      ...{ image, container_name: 'shop-database', ports: ['127.0.0.1:5432:8080'], volumes: ['data:/data'] },
      command: ['serve', '8080', 'rows'],
      // Swarm adds a task to its virtual IP only once it is healthy.
      healthcheck: { test: 'wget -qO- http://db:8080/', interval: '5s', timeout: '30s' },
    },
    migrate: {
      ...{ image, command: 'wget -qO- http://db:8080/' },
      depends_on: { db: { condition: 'service_healthy' } },
    },
    web: {
      ...{ image, ports: ['8090:8080'], links: ['db:mysql'], volumes: ['./cgi-bin:/www/cgi-bin:ro'] },
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
    },
  },
  volumes: { data: null },
};

let lab: ManagedLab;
let parent = '';
let guests: readonly Guest[] = [];

beforeAll(async () => {
  parent = await mkdtemp(join(tmpdir(), 'skep-project-'));
  await mkdir(join(parent, 'shop/cgi-bin'), { recursive: true });
  await writeFile(join(parent, 'shop/compose.yaml'), stringify(COMPOSE));
  const requests = NAMES.map((name) => `echo "${name} $(wget -qO- http://${name}:8080/)"`);
  await writeFile(join(parent, 'shop/cgi-bin/names'), ['#!/bin/sh', 'echo', ...requests, ''].join('\n'));
  lab = await manageLab();
  guests = (await on('vm1')("docker node ls --format '{{.Hostname}}'")).split('\n') as Guest[];
  await Promise.all(guests.map((guest) => on(guest)(`docker tag skep-test/service:lab ${image}`)));
  await lab.until('Ready', ({ phase }) => phase === 'Ready');
}, 1_800_000);

afterAll(async () => {
  await lab?.close();
  await removeFolder(parent);
}, 300_000);

it('a project runs unedited, with virtual IPs and the routing mesh', { timeout: 1_800_000 }, async () => {
  log(await lab.skep('deploy', 'lab', join(parent, 'shop'), '--yes', '--timeout', '15m'));
  expect(await on('vm1')("docker service inspect -f '{{.Spec.EndpointSpec.Mode}}' shop_db shop_web")).toBe('vip\nvip');
  for (const guest of guests) {
    const url = `http://${addressOf(guest)}:8090/cgi-bin/names`;
    const answer = await vmLab(['exec', 'curl', '-fsS', '--noproxy', '*', '-m', '60', url]);
    expect(answer.split('\n'), guest).toEqual(NAMES.map((name) => `${name} rows`));
    expect(await responds(guest, '/', 5432), `the loopback port on ${guest}`).toBe(false);
  }
});

it('a route leads to a virtual IP', { timeout: 1_800_000 }, async () => {
  const caddy = '127.0.0.1:1/caddy:test';
  const tools = execFileSync(new URL('../env/https-tools.sh', import.meta.url).pathname, { encoding: 'utf8' }).trim();
  const tar = await readFile(join(tools, 'proxy.tar'));
  await Promise.all(guests.map((guest) => vmLab(['ssh', guest, 'docker', 'import', '-', caddy], tar)));
  await lab.workspace.commit('shop.pem', generatePlaceholder('shop.test'));
  await lab.set('https', { image: caddy });
  await lab.set('stacks.0.routes', [{ host: 'shop.test', service: 'web', port: 8080, certificate: 'shop.pem' }]);
  log(await lab.skep('wait', 'lab', '--for', 'Deployed', '--timeout', '15m'));
  expect(await on('vm1')("docker service inspect -f '{{.Spec.EndpointSpec.Mode}}' shop_web")).toBe('vip');
  const curl = [
    'exec',
    'curl',
    '-fsS',
    '--noproxy',
    '*',
    '-m',
    '60',
    '--cacert',
    join(lab.workspace.specs, 'shop.pem'),
  ];
  for (const guest of guests) {
    const address = `shop.test:443:${addressOf(guest)}`;
    const answer = await vmLab([...curl, '--resolve', address, 'https://shop.test/cgi-bin/names']);
    expect(answer.split('\n'), guest).toEqual(NAMES.map((name) => `${name} rows`));
  }
});
