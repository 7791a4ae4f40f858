import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Document, parseDocument, stringify } from 'yaml';
import { shellQuote } from '../../src/base/shell-quote.ts';
import { ON_SERVER } from '../../src/model/commands.ts';
import { isDefaultVersion } from '../../src/model/swarm/engine-releases.ts';
import { importServer } from '../support/databases/servers.ts';
import { readDocker29Remedies } from '../support/docs/docker-29-remedies.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { runAdvice } from '../support/run-advice.ts';
import { type BareServer, DOMAIN, PUBLIC_ADDRESS, startBareServer } from '../support/vm-lab/bare-server.ts';
import { untilSucceeds } from '../support/vm-lab/managed-lab.ts';
import { record } from '../support/vm-lab/recordings.ts';
import { addressOf, on, plant, responds, vmLab } from '../support/vm-lab/vm-lab.ts';

/**
 * The README's two commands on the server that users get: a real kernel, the default Docker, virtual IPs and the routing mesh.
 * The project has no `dnsrr`, no port in host mode and no `restart:`. Each test continues from the one before.
 */

const MINUTE = 60_000;
/** Nothing listens there, so the server uses the images that it has. */
const REGISTRY = '127.0.0.1:1';
const NAMES = ['api', 'shop-backend', 'backend'];
const DEPLOY = 'skep deploy --yes --timeout 20m';
const SITE = `https://${DOMAIN}`;
const { ulimits, closeIpv6Port } = readDocker29Remedies();

const image = `${REGISTRY}/service:1`;
const CLIENT = { links: ['api:backend'], volumes: ['./cgi-bin:/www/cgi-bin:ro'] };
const COMPOSE = {
  services: {
    db: {
      image: `${REGISTRY}/postgres:17`,
      environment: { POSTGRES_PASSWORD: 'shop' },
      volumes: ['data:/var/lib/postgresql/data'],
    },
    api: {
      image,
      container_name: 'shop-backend',
      ports: ['127.0.0.1:9000:8080'],
      command: ['serve', '8080', 'rows'],
      // Swarm adds a task to its virtual IP only once it is healthy.
      healthcheck: { test: 'wget -qO- http://api:8080/', interval: '5s', timeout: '30s', start_period: '3m' },
    },
    migrate: { image, command: 'wget -qO- http://api:8080/', depends_on: { api: { condition: 'service_healthy' } } },
    web: { ...CLIENT, build: 'web', ulimits, depends_on: { migrate: { condition: 'service_completed_successfully' } } },
    static: { ...CLIENT, image, command: ['serve', '80'], ports: ['8080:80'] },
  },
  volumes: { data: null },
};

const dockerfileOf = (command: readonly string[]): string => `FROM scratch
ADD service.tar /
HEALTHCHECK --interval=5s --timeout=30s --start-period=3m CMD wget -qO- http://127.0.0.1:8080/
ENTRYPOINT ["/entry"]
CMD ${JSON.stringify(command)}
`;

let site: BareServer;
const cleanUps: (() => unknown)[] = [];
const onServer = on('vm1');
const at = (file: string): string => join(site.project, file);
const inTask = (service: string, command: string) =>
  onServer(`docker exec $(docker ps -qf label=com.docker.swarm.service.name=shop_${service}) ${command}`);
const sql = (query: string) => inTask('db', `psql -U postgres -qAtc ${shellQuote(query)}`);

async function importImage(tar: string, name: string, changes: readonly string[] = []): Promise<void> {
  const flags = changes.flatMap((change) => ['--change', shellQuote(change)]);
  await vmLab(['ssh', 'vm1', 'docker', 'import', ...flags, '-', `${REGISTRY}/${name}`], readFileSync(tar));
}

function editSpec(edit: (spec: Document) => unknown): void {
  const spec = parseDocument(readFileSync(at('clusters/prod.yaml'), 'utf8'));
  edit(spec);
  writeFileSync(at('clusters/prod.yaml'), `${spec}`);
}

async function commitWeb(...command: string[]): Promise<void> {
  writeFileSync(at('web/Dockerfile'), dockerfileOf(command));
  await site.type('git add .');
  await site.type('git -c user.name=Ada -c user.email=ada@shop.test commit -qm release');
}

/** Under emulation, the installed controller is too slow to keep its lease. */
async function moveControllerToLaptop(): Promise<void> {
  await onServer('systemctl disable --now skep-controller');
  editSpec((spec) => spec.deleteIn(['spec', 'controller']));
  for (const directory of ['.skep', 'status']) rmSync(at(directory), { recursive: true, force: true });
  void site.attempt('skep run');
  await eventually('the controller takes over', 5 * MINUTE, () => site.type('skep resume prod'));
  await eventually('the cluster is Ready', 10 * MINUTE, () => site.type('skep wait prod'));
}

/** Releases while a client uses the route, and expects none of its requests to fail. */
async function releaseUnderLoad(...command: string[]) {
  await commitWeb(...command);
  let isReleasing = true;
  const release = site.attempt(DEPLOY).finally(() => (isReleasing = false));
  const responses: string[] = [];
  while (isReleasing) responses.push(await sleep(500).then(() => site.get(SITE).catch(String)));
  expect(responses.filter((response) => !/^v\d$/.test(response))).toEqual([]);
  return release;
}

async function expectTraffic(): Promise<void> {
  for (const origin of [SITE, `http://${addressOf('vm1')}:8080`])
    expect((await site.get(`${origin}/cgi-bin/names`)).split('\n'), origin).toEqual(
      NAMES.map((name) => `${name} rows`),
    );
}

async function expectHealthy(): Promise<void> {
  await site.type('skep wait prod --for Deployed --timeout 10m');
  expect(await site.type('skep doctor prod')).not.toMatch(
    /a process on vm1|iptables rules|swarm\.rules|container logs/,
  );
}

beforeAll(async () => {
  process.env.VM_MEMORY ??= '3072';
  site = await startBareServer((cleanUp) => cleanUps.unshift(cleanUp));
  for (const directory of ['web', 'cgi-bin']) mkdirSync(at(directory));
  copyFileSync(await buildOnce('service-image', '--tar'), at('web/service.tar'));
  writeFileSync(at('compose.yaml'), stringify(COMPOSE, { aliasDuplicateObjects: false }));
  const requests = NAMES.map((name) => `echo "${name} $(wget -qO- http://${name}:8080/)"`);
  writeFileSync(at('cgi-bin/names'), ['#!/bin/sh', 'echo', ...requests, ''].join('\n'), { mode: 0o755 });
  await site.type('git init -q');
}, 60 * MINUTE);

afterAll(async () => {
  for (const cleanUp of cleanUps) await cleanUp();
});

describe("the README's commands on a bare server", { timeout: 40 * MINUTE }, () => {
  it("install the default Docker, and print the command that closes the swarm's ports", async () => {
    const summary = await site.type(
      `skep init root@${addressOf('vm1')} --yes-i-know prod --public-network --timeout 20m`,
    );
    expect(await onServer("docker version --format '{{.Server.Version}}'")).toSatisfy(isDefaultVersion);
    const address = await onServer("docker info --format '{{.Swarm.NodeAddr}}'");
    await runAdvice(summary, ON_SERVER.limitSwarmPorts([address], 4789), onServer);
  });

  it('build and serve the project, with virtual IPs and the routing mesh', async () => {
    await importImage(at('web/service.tar'), 'service:1', ['ENTRYPOINT ["/entry"]']);
    await importImage(site.proxyTar, 'caddy:test');
    await importServer({ importImage }, 'postgres-17');
    editSpec((spec) => spec.setIn(['spec', 'https'], { image: `${REGISTRY}/caddy:test`, acme: site.acme }));
    if ((await vmLab(['accelerator'])) !== 'kvm') await moveControllerToLaptop();
    await commitWeb('serve', '8080', 'v1');
    await site.type(`${DEPLOY} --route ${DOMAIN}=web:8080 --acme-email you@${DOMAIN}`);
    const modes = await onServer("docker service inspect -f '{{.Spec.EndpointSpec.Mode}}' shop_db shop_api shop_web");
    expect(modes).toBe('vip\nvip\nvip');
    await expectTraffic();
    expect(await responds('vm1', '/', 9000), 'the loopback port').toBe(false);
  });

  // The network checks ignore new tasks, and confirm a fault only after several rounds.
  it('leave a cluster that is healthy five minutes later', async () => {
    await sleep(5 * MINUTE);
    await expectHealthy();
    if (process.env.SKEP_TEST_RECORD) await record('one-server');
  });

  it("leave a server on which the manual's remedies for Docker 29 work", async () => {
    const limitOf = async (service: string) => Number(await inTask(service, "sh -c 'ulimit -n'"));
    expect([await limitOf('static'), await limitOf('web')]).toEqual([1024, ulimits.nofile.soft]);
    const respondsOverIpv6 = () => responds('vm1', '/', 8080, `[${PUBLIC_ADDRESS.ipv6}]`);
    expect(await respondsOverIpv6()).toBe(true);
    await plant('vm1', closeIpv6Port, closeIpv6Port.replace(' -I ', ' -D '));
    expect([await respondsOverIpv6(), await responds('vm1')]).toEqual([false, true]);
  });

  it('release a good version, and withdraw a crashing one, without a failed request', async () => {
    expect(await releaseUnderLoad('serve', '8080', 'v2')).toMatchObject({ code: 0 });
    expect(await releaseUnderLoad('false')).toMatchObject({ code: 1 });
    expect(await site.get(SITE)).toBe('v2');
    expect(await releaseUnderLoad('serve', '8080', 'v3')).toMatchObject({ code: 0 });
  });

  it.each([
    ['a reboot', () => onServer('systemd-run --on-active=2 systemctl reboot')],
    ['a power cut', () => vmLab(['off', 'vm1']).then(() => vmLab(['on', 'vm1']))],
  ])('leave a server that returns by itself after %s', async (event, restart) => {
    const bootId = await onServer('cat /proc/sys/kernel/random/boot_id');
    await sql(`create table if not exists events (name text); insert into events values ('${event}')`);
    await restart();
    await untilSucceeds('vm1', `! grep -q ${bootId} /proc/sys/kernel/random/boot_id`);
    await eventually('the services respond', 20 * MINUTE, () => sleep(15_000).then(expectTraffic));
    expect(await eventually('the database responds', 10 * MINUTE, () => sql('select name from events'))).toContain(
      event,
    );
    expect(await site.get(SITE)).toBe('v3');
    await eventually('skep reports a healthy cluster', 10 * MINUTE, expectHealthy);
    await expect(site.get(`http://${addressOf('vm1')}:2377/`)).rejects.toThrow('curl: (28)');
  });
});
