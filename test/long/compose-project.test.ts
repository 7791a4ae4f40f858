// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { textOf } from '../compose/support/project.ts';
import { SERVICE_IMAGE as image } from '../support/engine/real-engine.ts';
import { startSkep } from '../support/real-cluster/controller-process.ts';
import { type RealCluster, startRealCluster } from '../support/real-cluster/real-cluster.ts';
import { removeFolder } from '../support/remove-folder.ts';

/**
 * One project runs under `docker compose up` on a node, follows docs/guides/from-compose.md, and must look the same to its
 * processes under skep. `SKEP_TEST_NODES=20.10` runs this on the oldest Docker. `user` is not
 * compared, because a node container without CAP_SYS_PTRACE cannot start a container as another user.
 */

const path = (name: string): string => fileURLToPath(new URL(`../../${name}`, import.meta.url));

/** Prints what the process sees. */
const PROBE = `#!/bin/sh
{
  for argument; do echo "argument [$argument]"; done
  env | grep ^APP_ | busybox sort
  busybox id; pwd; ulimit -n; grep CapBnd /proc/self/status; cat /proc/sys/net/core/somaxconn
  grep legacy /etc/hosts | busybox cut -f1
  for file in /app.conf /www/* /www/sub/* /run/secrets/* /settings; do [ -f $file ] && echo "$file: $(cat $file)"; done
  busybox df -k /dev/shm /scratch | busybox awk '{ print $2, $6 }'
  cp() { cat $1 >$2; }; cp /www/sub/run.sh /scratch/run.sh; busybox chmod +x /scratch/run.sh; /scratch/run.sh; /www/sub/run.sh
  busybox touch /root-is-writable 2>/dev/null && echo writable
  for name in db shop-database mysql cache-host; do echo "$name: $(wget -qO- http://$name:8080/)"; done
  echo "migrated: $(cat /uploads/migrated)"
  echo done
} >/scratch/seen 2>&1
exec sleep 100000
`;

const COMPOSE = {
  services: {
    db: {
      ...{
        image,
        container_name: 'shop-database',
        ports: ['127.0.0.1:5432:8080'],
        volumes: ['./data:/data', '/cache'],
      },
      // Swarm would kill this task after two seconds.
      command: ['sh', '-c', 'sleep 8; serve 8080 rows'],
      healthcheck: { test: 'wget -qO- http://db:8080/', interval: '1s', retries: 2, start_period: '${START:-0s}' },
    },
    cache: { image, hostname: 'cache-host' },
    migrate: {
      ...{ image, volumes: ['uploads:/uploads'], depends_on: { db: { condition: 'service_healthy' } } },
      command: ['sh', '-c', 'wget -qO /uploads/migrated http://db:8080/ && echo run >>/uploads/runs'],
    },
    web: {
      ...{ image, entrypoint: [], command: '/probe.sh "two words" $$HOME', working_dir: '/tmp' },
      environment: {
        APP_NESTED: '${NONE:-${TOKEN}}',
        APP_TEMPLATE: '{{.Task.Slot}}',
        APP_DOLLAR: 'a$$b',
        APP_UNSET: null,
      },
      ...{ env_file: 'web.env', read_only: true, cap_drop: ['NET_RAW'], ulimits: { nofile: 1234 }, shm_size: '8m' },
      ...{ sysctls: { 'net.core.somaxconn': 777 }, extra_hosts: ['legacy=192.0.2.1'], links: ['db:mysql'] },
      ...{ tmpfs: ['/scratch:exec,size=2m,mode=1777'], secrets: ['token'], configs: ['settings'] },
      volumes: ['./probe.sh:/probe.sh:ro', './app.conf:/app.conf:ro', './site:/www:ro', 'uploads:/uploads'],
      depends_on: { cache: { condition: 'service_started' }, migrate: { condition: 'service_completed_successfully' } },
    },
  },
  volumes: { uploads: null },
  secrets: { token: { file: './token' } },
  configs: { settings: { file: './settings' } },
};
const FILES = {
  ...{ 'compose.yaml': COMPOSE, 'probe.sh': PROBE, 'app.conf': 'one', token: 'hunter2', settings: 'set' },
  ...{ 'site/a.html': 'a', 'site/empty': '', 'site/sub/run.sh': '#!/bin/sh\necho executed\n' },
  ...{ '.env': 'TOKEN=t', 'web.env': 'APP_QUOTED="two words" # comment\n' },
};
/** The test engines' kernel has no IPVS, which virtual IPs need. */
const DNSRR = { deploy: { endpoint_mode: 'dnsrr' } };

let cluster: RealCluster;
let [node, parent, project] = ['', '', ''];
const onNode = (script: string) => cluster.engine.docker('exec', '--workdir', '/srv/shop', node, 'sh', '-c', script);

async function put(files: Readonly<Record<string, string | object>>): Promise<void> {
  for (const [name, content] of Object.entries(files)) {
    await mkdir(dirname(join(project, name)), { recursive: true });
    await writeFile(join(project, name), textOf(content), { mode: name.endsWith('.sh') ? 0o755 : 0o644 });
  }
}
const override = (web: object = {}) =>
  put({
    'compose.skep.yaml': {
      services: { db: DNSRR, cache: DNSRR, migrate: DNSRR, web: { ...DNSRR, ...web } },
    },
  });

async function skep(...args: string[]) {
  const process = startSkep(cluster.workspace, args, { DOCKER_HOST: cluster.engine.dockerHost });
  return { code: await process.ended, output: process.log() };
}
const deploy = () => skep('deploy', 'app', project, '--yes', '--timeout', '4m');
const inContainer = (name: string, command: string) =>
  onNode(`docker exec $(docker ps --quiet --latest --filter name=${name}) ${command}`);
async function seenBy(name: string): Promise<string> {
  await expect.poll(() => inContainer(name, 'cat /scratch/seen').catch(String)).toMatch(/done$/);
  return inContainer(name, 'cat /scratch/seen');
}
const untilHeld = (reason: RegExp) =>
  cluster.until(
    `held: ${reason}`,
    ({ status }) => status.stacks?.[0]?.state === 'Held' && reason.test(status.stacks[0].because),
  );

beforeAll(async () => {
  parent = await mkdtemp(join(tmpdir(), 'skep-project-'));
  project = join(parent, 'shop');
  await put(FILES);
  const program = execFileSync(path('test/env/compose-5')).toString().trim();
  cluster = await startRealCluster('app', 9, { managers: 1, workers: { web: 1 } });
  node = await cluster.node('managers');
  await cluster.engine.docker('exec', node, 'mkdir', '-p', '/srv', '/usr/local/lib/docker/cli-plugins');
  await cluster.engine.docker(
    'cp',
    '--follow-link',
    program,
    `${node}:/usr/local/lib/docker/cli-plugins/docker-compose`,
  );
  await cluster.engine.docker('cp', project, `${node}:/srv/shop`);
});
afterAll(async () => {
  await cluster?.down();
  await removeFolder(parent);
});

it('a running project keeps its data, and its processes see the same under skep', async () => {
  await onNode('START=5m docker compose up --detach --pull never');
  await inContainer('shop-database', `sh -c 'echo row >/data/rows; echo cached >/cache/entry'`);
  const underCompose = await seenBy('shop-web');
  expect(underCompose).toContain('mysql: rows');

  await override();
  expect((await skep('deploy', 'app', project, '--yes', '--empty')).code).toBe(1);
  await untilHeld(/without the data.*\/srv\/shop\/data/);
  expect(await deploy()).toMatchObject({ code: 1, output: expect.stringContaining('docker compose down') });
  const { db } = parse(readFileSync(join(project, 'compose.skep.app.shop.yaml'), 'utf8')).services;
  expect(db.volumes).toContain('/srv/shop/data:/data');
  expect(await cluster.swarm('service', 'ls', '--quiet')).toBe('');

  await onNode('docker compose down --timeout 1');
  const first = await deploy();
  expect(first, first.output).toMatchObject({ code: 0 });
  expect(await seenBy('shop_web')).toBe(underCompose);
  expect(await inContainer('shop_db', 'cat /data/rows /cache/entry')).toBe('row\ncached');
  expect(await cluster.swarm('service', 'inspect', '--format', '{{len .Endpoint.Ports}}', 'shop_db')).toBe('0');
  expect((await cluster.swarm('service', 'ps', '--quiet', 'shop_db')).split('\n'), 'the slow start').toHaveLength(1);

  expect((await deploy()).output).toMatch(/None of them changes.*Nothing changed.*not resolved again/s);

  await put({ 'app.conf': 'two' });
  expect(await deploy()).toMatchObject({
    code: 0,
    output: expect.stringMatching(/Changes:\n +restart web: .*app\.conf\n/),
  });
  expect(await seenBy('shop_web')).toBe(underCompose.replace('/app.conf: one', '/app.conf: two'));
  expect(await inContainer('shop_web', 'cat /uploads/runs'), 'once under Compose, once under skep').toBe('run\nrun');

  const tasks = await cluster.swarm('service', 'ps', '--quiet', 'shop_web');
  await override({ volumes: ['/srv/absent:/absent:ro'] });
  expect(await deploy()).toMatchObject({ code: 1, output: expect.stringContaining('has no /srv/absent') });
  expect(await cluster.swarm('service', 'ps', '--quiet', 'shop_web')).toBe(tasks);
});
