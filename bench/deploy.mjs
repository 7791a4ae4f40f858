// deploy: the time from `skep deploy` to the first answer of a new project, and from `docker compose up` on the same node, in
// alternating pairs. The project has a database with a health check, a migration and a web server, which start in that order.
// A second series shortens the database's `update_config.monitor`, for which skep waits before it starts the migration.
//
// Usage: npm run bench -- deploy [PAIRS]     default 3 pairs; needs root (it starts a test engine) and micromamba
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { comparePairs, printTimeline, program, root, timeOfUptime } from './place.mjs';
import { CLUSTER, openSingleNode, SERVICE_IMAGE } from './single-node.mjs';

const PAIRS = Number(process.argv[2] ?? 3);
const TIMEOUT_MS = 60_000;
const POLL_MS = 25;
const PLUGINS = '/usr/local/lib/docker/cli-plugins';
const EVENT_LABELS = { create: 'submitted', start: 'started', 'health_status: healthy': 'healthy', die: 'exited' };

const compose = execFileSync(`${root}/test/env/compose-5`, { encoding: 'utf8' }).trim();
const place = await openSingleNode('bench-de');
const projects = mkdtempSync(join(tmpdir(), 'skep-bench-projects-'));

function projectText({ name, port }, monitor) {
  // The test engines' kernel has no IPVS, which virtual IPs need.
  const common = { image: SERVICE_IMAGE, deploy: { endpoint_mode: 'dnsrr' } };
  const query = (host) => ['wget', '-q', '-O', '/dev/null', `http://${host}:8080/`];
  const db = {
    ...common,
    healthcheck: { test: ['CMD', ...query('127.0.0.1')], interval: '1s' },
    deploy: { ...common.deploy, ...(monitor && { update_config: { monitor } }) },
  };
  const migrate = { ...common, command: query('db'), depends_on: { db: { condition: 'service_healthy' } } };
  const web = {
    ...common,
    command: ['serve', '8080', name],
    ports: [`${port}:8080`],
    depends_on: { migrate: { condition: 'service_completed_successfully' } },
  };
  return JSON.stringify({ services: { db, migrate, web } });
}

let runs = 0;
function nextProject() {
  runs += 1;
  return { name: `shop${runs}`, port: 18_000 + runs };
}

/** Returns null if the server does not answer. */
const request = (port) =>
  new Promise((resolve) => {
    get({ host: place.address, port, agent: false, signal: AbortSignal.timeout(250) }, (response) =>
      response.toArray().then(
        (chunks) => resolve(chunks.join('').trim()),
        () => resolve(null),
      ),
    ).on('error', () => resolve(null));
  });

async function firstAnswer({ name, port }) {
  for (const end = Date.now() + TIMEOUT_MS; Date.now() < end; await sleep(POLL_MS))
    if ((await request(port)) === name) return Date.now();
  throw new Error(`${name} did not answer on port ${port}`);
}

/** The node's events about the project's services and containers, each as `[time, label]`. */
async function eventsOf({ name }, began, ended) {
  const range = [began, ended].map((ms) => (ms / 1_000).toFixed(3));
  const lines = await place.onNode('docker events --since "$0" --until "$1" --format "{{json .}}"', ...range);
  return lines
    .split('\n')
    .flatMap((line) => (line ? JSON.parse(line) : []))
    .flatMap(({ Type, Action, Actor, timeNano }) => {
      const service = new RegExp(`^${name}[-_]([a-z]+)`).exec(Actor.Attributes?.name ?? '')?.[1];
      const isPhase = Type === (Action === 'create' ? 'service' : 'container') && Action in EVENT_LABELS;
      return service && isPhase ? [[timeNano / 1e6, `${service} ${EVENT_LABELS[Action]}`]] : [];
    });
}

async function withSkep(monitor) {
  const project = nextProject();
  const directory = join(projects, project.name);
  mkdirSync(directory);
  writeFileSync(join(directory, 'compose.yaml'), projectText(project, monitor));
  const args = [program, 'deploy', CLUSTER, directory, '--yes', '--timeout', '1m', ...place.paths];
  const began = Date.now();
  const command = promisify(execFile)(process.execPath, args, { env: place.env });
  const printed = [];
  command.child.stdout.on('data', (text) => {
    if (String(text).includes('skep commits nothing')) printed.push([Date.now(), 'files written']);
  });
  const [answered, exited] = await Promise.all([firstAnswer(project), command.then(() => Date.now())]);
  printTimeline('skep', began, [
    ...printed,
    ...place.steps(began).flatMap(([at, kind]) => (kind === 'deploy' ? [[at, 'wave']] : [])),
    ...(await eventsOf(project, began, answered)),
    [answered, 'first answer'],
    [exited, 'command exits'],
  ]);
  place.declare();
  await place.until(CLUSTER, 'without stacks', ({ stacks = [] }) => stacks.length === 0, 100);
  await place.onNode('timeout 30 sh -c "$0"', 'while [ -n "$(docker ps -aq)" ]; do sleep 0.2; done');
  return answered - began;
}

async function withCompose() {
  const project = nextProject();
  const run = 'docker compose --project-name "$0" --file "/$0.yaml"';
  await place.onNode('printf %s "$1" >"/$0.yaml"', project.name, projectText(project));
  // The clock starts on the node, so that `docker exec` does not count.
  const command = place.onNode(`cat /proc/uptime; ${run} up --detach --pull never`, project.name);
  const [answered, uptime] = await Promise.all([firstAnswer(project), command]);
  const began = timeOfUptime(Number.parseFloat(uptime));
  printTimeline('compose', began, [...(await eventsOf(project, began, answered)), [answered, 'first answer']]);
  await place.onNode(`${run} down --timeout 1`, project.name);
  return answered - began;
}

try {
  await place.onNode('mkdir -p "$0"', PLUGINS);
  await place.copyToNode(compose, `${PLUGINS}/docker-compose`);
  console.log(await place.onNode('docker compose version'));
  await comparePairs(PAIRS, () => withSkep(), withCompose);
  console.log('with update_config.monitor: 1ms on the database');
  await comparePairs(PAIRS, () => withSkep('1ms'), withCompose, { warmUps: 0 });
} finally {
  await place.close();
  rmSync(projects, { recursive: true });
}
