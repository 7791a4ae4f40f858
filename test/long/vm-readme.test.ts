import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { type Document, parseDocument, stringify } from 'yaml';
import { shellQuote } from '../../src/base/shell-quote.ts';
import { ON_SERVER } from '../../src/model/commands.ts';
import { isTestedVersion } from '../../src/model/swarm/engine-releases.ts';
import { importServer } from '../support/databases/servers.ts';
import { readDocker29Remedies } from '../support/docs/docker-29-remedies.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { runAdvice } from '../support/run-advice.ts';
import { type BareServer, DOMAIN, PUBLIC_ADDRESS, startBareServer } from '../support/vm-lab/bare-server.ts';
import { log } from '../support/vm-lab/load.ts';
import { untilSucceeds } from '../support/vm-lab/managed-lab.ts';
import { recordIfAsked } from '../support/vm-lab/recordings.ts';
import { addressOf, dockerVersionOn, on, plant, responds, vmLab } from '../support/vm-lab/vm-lab.ts';

/**
 * The README's two commands on the server that users get: a real kernel, the default Docker, virtual IPs and the routing mesh.
 * The project has no `dnsrr`, no port in host mode and no `restart:`, and its health checks have Docker's default timing.
 * Each test continues from the one before.
 * With VM_KEEP=1 the guest stays, and a rerun with `-t 'step [4-9]'` continues there.
 */

const MINUTE = 60_000;
/** Nothing listens there, so the server uses the images that it has. */
const REGISTRY = '127.0.0.1:1';
/** Without a start interval, Docker first probes a task after this time. */
const DEFAULT_INTERVAL_MS = 30_000;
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
      healthcheck: { test: 'wget -qO- http://api:8080/' },
    },
    migrate: { image, command: 'wget -qO- http://api:8080/', depends_on: { api: { condition: 'service_healthy' } } },
    web: { ...CLIENT, build: 'web', ulimits, depends_on: { migrate: { condition: 'service_completed_successfully' } } },
    static: { ...CLIENT, image, command: ['serve', '80'], ports: ['8080:80'] },
  },
  volumes: { data: null },
};

const dockerfileOf = (command: readonly string[]): string => `FROM scratch
ADD service.tar /
HEALTHCHECK CMD wget -qO- http://127.0.0.1:8080/
ENTRYPOINT ["/entry"]
CMD ${JSON.stringify(command)}
`;

let site: BareServer;
let isEmulated: boolean;
let controller: Promise<unknown> | undefined;
const cleanUps: (() => unknown)[] = [];
const onServer = on('vm1');
const at = (file: string): string => join(site.project, file);
const inTask = (service: string, command: string) =>
  onServer(`docker exec $(docker ps -qf label=com.docker.swarm.service.name=shop_${service}) ${command}`);
const sql = (query: string) => inTask('db', `psql -U postgres -qAtc ${shellQuote(query)}`);

const importImage = (tar: string, name: string, changes: readonly string[] = []) =>
  site.sendImage(tar, `${REGISTRY}/${name}`, changes);

const readSpec = () => parseDocument(readFileSync(at('clusters/prod.yaml'), 'utf8'));

function editSpec(edit: (spec: Document) => unknown): void {
  const spec = readSpec();
  edit(spec);
  writeFileSync(at('clusters/prod.yaml'), `${spec}`);
}

async function commitWeb(...command: string[]): Promise<void> {
  writeFileSync(at('web/Dockerfile'), dockerfileOf(command));
  await site.type('git add .');
  await site.type('git -c user.name=Ada -c user.email=ada@shop.test commit --allow-empty -qm release');
}

/** Under emulation, the installed controller is too slow to keep its lease. */
async function moveControllerToLaptop(): Promise<void> {
  if (readSpec().hasIn(['spec', 'controller'])) {
    editSpec((spec) => spec.deleteIn(['spec', 'controller']));
    for (const directory of ['.skep', 'status']) rmSync(at(directory), { recursive: true, force: true });
  }
  if (!controller) controller = site.attempt('skep run');
  // The new controller pauses the cluster when it finds the record, which may be after the first request to resume.
  await eventually('the controller takes over', 10 * MINUTE, async () => {
    await site.attempt('skep resume prod');
    return site.type('skep wait prod --timeout 2m');
  });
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

/** A task counts as running, and joins its virtual IP, once it is healthy. */
async function expectEarlyProbe(service: string): Promise<void> {
  const times = await onServer(`set -e
    container=$(docker ps -qf label=com.docker.swarm.service.name=shop_${service} -f health=healthy | head -n 1)
    docker inspect -f '{{json .State.StartedAt}}' $container
    docker inspect -f '{{json .Status.Timestamp}}' $(docker inspect -f '{{index .Config.Labels "com.docker.swarm.task.id"}}' $container)`);
  const [startedAt = Number.NaN, runningAt = Number.NaN] = times
    .split('\n')
    .map((time) => Date.parse(JSON.parse(time)));
  log(`${service} ran ${runningAt - startedAt} ms after its container had started`);
  expect(runningAt - startedAt, service).toBeLessThan(DEFAULT_INTERVAL_MS);
}

async function expectTraffic(): Promise<void> {
  for (const origin of [SITE, `http://${addressOf('vm1')}:8080`])
    expect((await site.get(`${origin}/cgi-bin/names`)).split('\n'), origin).toEqual(
      NAMES.map((name) => `${name} rows`),
    );
}

/** The path leads to the virtual IP of `api`. */
async function expectRedirectAndPath(): Promise<void> {
  expect([await site.get(`https://www.${DOMAIN}/`, '--location'), await site.get(`${SITE}/index.html`)]).toEqual([
    'v3',
    'rows',
  ]);
}

async function expectHealthy(): Promise<void> {
  await site.type('skep wait prod --timeout 10m');
  await site.type('skep wait prod --for Deployed --timeout 10m');
  expect(await site.type('skep doctor prod')).not.toMatch(
    /a process on vm1|iptables rules|swarm\.rules|size of container logs/,
  );
}

beforeAll(async () => {
  process.env.VM_MEMORY ??= '3072';
  site = await startBareServer((cleanUp) => cleanUps.unshift(cleanUp));
  isEmulated = (await vmLab(['accelerator'])) !== 'kvm';
  for (const directory of ['web', 'cgi-bin']) mkdirSync(at(directory), { recursive: true });
  copyFileSync(await buildOnce('service-image', '--tar'), at('web/service.tar'));
  writeFileSync(at('compose.yaml'), stringify(COMPOSE, { aliasDuplicateObjects: false }));
  const requests = NAMES.map((name) => `echo "${name} $(wget -qO- http://${name}:8080/)"`);
  writeFileSync(at('cgi-bin/names'), ['#!/bin/sh', 'echo', ...requests, ''].join('\n'), { mode: 0o755 });
  await site.type('git init -q');
  const hasMovedController = existsSync(at('clusters/prod.yaml')) && readSpec().hasIn(['spec', 'https']);
  if (isEmulated && hasMovedController) {
    controller = site.attempt('skep run');
    // Until its first reconciliation, the status is that of the earlier run.
    await sleep(MINUTE);
  }
}, 60 * MINUTE);

afterAll(async () => {
  for (const cleanUp of cleanUps) await cleanUp();
});

describe("the README's commands on a bare server", { timeout: 40 * MINUTE }, () => {
  it("step 1: install the default Docker, and print the command that closes the swarm's ports", async () => {
    const init = () => site.type(`skep init root@${addressOf('vm1')} --yes-i-know prod --public-network --timeout 20m`);
    // An emulated guest can exceed a step's time limit. skep then says to run the same command again.
    const summary = await (isEmulated ? init().catch(init) : init());
    expect(await dockerVersionOn('vm1')).toSatisfy(isTestedVersion);
    const address = await onServer("docker info --format '{{.Swarm.NodeAddr}}'");
    await runAdvice(summary, ON_SERVER.limitSwarmPorts([address], 4789), onServer);
  });

  it('step 2: get images and a certificate authority in place of the internet', async () => {
    if (isEmulated) await onServer('systemctl disable --now skep-controller');
    await importImage(at('web/service.tar'), 'service:1', ['ENTRYPOINT ["/entry"]']);
    await importImage(site.proxyTar, 'caddy:2.11.9');
    await importServer({ importImage }, 'postgres-17');
    editSpec((spec) => spec.setIn(['spec', 'https'], { image: `${REGISTRY}/caddy:2.11.9`, acme: site.acme }));
    if (isEmulated) await moveControllerToLaptop();
  });

  it('step 3: build and serve the project, with virtual IPs and the routing mesh', async () => {
    await commitWeb('serve', '8080', 'v1');
    await site.type(`${DEPLOY} --route ${DOMAIN}=web:8080 --acme-email you@${DOMAIN}`);
    const modes = await onServer("docker service inspect -f '{{.Spec.EndpointSpec.Mode}}' shop_db shop_api shop_web");
    expect(modes).toBe('vip\nvip\nvip');
    await expectTraffic();
    await expectEarlyProbe('api');
    expect(await responds('vm1', '/', 9000), 'the loopback port').toBe(false);
  });

  // The network checks ignore new tasks, and confirm a fault only after several rounds.
  it('step 4: leave a cluster that is healthy five minutes later', async () => {
    await sleep(5 * MINUTE);
    await expectHealthy();
    await recordIfAsked('healthy-one-server');
  });

  it("step 5: leave a server on which the manual's remedies for Docker 29 work", async () => {
    const limitOf = async (service: string) =>
      Number(/open files +(\d+)/.exec(await inTask(service, 'cat /proc/1/limits'))?.[1]);
    expect([await limitOf('static'), await limitOf('web')]).toEqual([1024, ulimits.nofile.soft]);
    const respondsOverIpv6 = () => responds('vm1', '/', 8080, `[${PUBLIC_ADDRESS.ipv6}]`);
    expect(await respondsOverIpv6()).toBe(true);
    await plant('vm1', closeIpv6Port, closeIpv6Port.replace(' -I ', ' -D '));
    expect([await respondsOverIpv6(), await responds('vm1')]).toEqual([false, true]);
  });

  it('step 6: release a good version, and withdraw a crashing one, without a failed request', async () => {
    expect(await releaseUnderLoad('serve', '8080', 'v2')).toMatchObject({ code: 0 });
    await expectEarlyProbe('web');
    expect(await releaseUnderLoad('false')).toMatchObject({ code: 1 });
    expect(await onServer("docker service ps --no-trunc --format '{{.Error}}' shop_web")).toContain(
      'non-zero exit (1)',
    );
    expect(await site.get(SITE)).toBe('v2');
    expect(await releaseUnderLoad('serve', '8080', 'v3')).toMatchObject({ code: 0 });
  });

  it('step 7: add a redirect and a path with a reload, which later boots must repeat', async () => {
    const proxyTask = () => onServer('docker service ps -q -f desired-state=running skep-edge');
    const before = await proxyTask();
    const output = await site.type(`${DEPLOY} --route www.${DOMAIN}=${DOMAIN} --route ${DOMAIN}/index.html=api:8080`);
    expect([output, await proxyTask()]).toEqual([expect.stringContaining('skep-edge reloads'), before]);
    await expectRedirectAndPath();
  });

  it.each([
    [8, 'a reboot', () => onServer('systemd-run --on-active=2 --timer-property=AccuracySec=1s systemctl reboot')],
    [9, 'a power cut', () => vmLab(['off', 'vm1']).then(() => vmLab(['on', 'vm1']))],
  ])('step %i: leave a server that returns by itself after %s', async (_, event, restart) => {
    const bootId = await onServer('cat /proc/sys/kernel/random/boot_id');
    await sql(`create table if not exists events (name text); insert into events values ('${event}')`);
    await restart();
    await untilSucceeds('vm1', `! grep -q ${bootId} /proc/sys/kernel/random/boot_id`);
    // An overloaded dockerd can miss its own heartbeat, and replace every task again, so all of this must hold at once.
    await vi.waitFor(
      async () => {
        await expectTraffic();
        await expectHealthy();
        expect(await sql('select name from events')).toContain(event);
        expect(await site.get(SITE)).toBe('v3');
        await expectRedirectAndPath();
      },
      { timeout: 25 * MINUTE, interval: 20_000 },
    );
    await expect(site.get(`http://${addressOf('vm1')}:2377/`)).rejects.toThrow('curl: (28)');
  });
});
