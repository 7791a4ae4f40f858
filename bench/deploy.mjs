// deploy: the time from `skep deploy` to the first answer of a new project, and from `docker compose up` on the same node, in
// alternating pairs. The project has a database with a health check, a migration and a web server, which start in that order.
//
// Usage: npm run bench -- deploy [PAIRS]     default 3 pairs; needs root (it starts a test engine) and micromamba
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { comparePairs, printTimeline, program, root, timeOfUptime } from './place.mjs';
import { CLUSTER, openSingleNode, SERVICE_IMAGE } from './single-node.mjs';

const PAIRS = Number(process.argv[2] ?? 3);

const compose = execFileSync(`${root}/test/env/compose-5`, { encoding: 'utf8' }).trim();
const place = await openSingleNode('bench-de');
const projects = mkdtempSync(join(tmpdir(), 'skep-bench-projects-'));

function projectText({ name, port }) {
  // The test engines' kernel has no IPVS, which virtual IPs need.
  const common = { image: SERVICE_IMAGE, deploy: { endpoint_mode: 'dnsrr' } };
  const query = (host) => ['wget', '-q', '-O', '/dev/null', `http://${host}:8080/`];
  const db = {
    ...common,
    healthcheck: { test: ['CMD', ...query('127.0.0.1')], interval: '1s' },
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

const firstAnswer = ({ name, port }) => place.firstAnswer(port, name);

async function withSkep() {
  const project = nextProject();
  const directory = join(projects, project.name);
  mkdirSync(directory);
  writeFileSync(join(directory, 'compose.yaml'), projectText(project));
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
    ...(await place.eventsOf(project.name, began, answered)),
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
  printTimeline('compose', began, [
    ...(await place.eventsOf(project.name, began, answered)),
    [answered, 'first answer'],
  ]);
  await place.onNode(`${run} down --timeout 1`, project.name);
  return answered - began;
}

try {
  await place.installPlugin('compose', compose);
  console.log(await place.onNode('docker compose version'));
  await comparePairs(PAIRS, withSkep, withCompose);
} finally {
  await place.close();
  rmSync(projects, { recursive: true });
}
