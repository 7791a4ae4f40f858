// deploy-build: the time from a one-line change of the source to the new version's first answer, in alternating pairs. skep builds
// on another engine, as an operator's computer would, and sends the image. The baseline builds on the node, with buildx followed by
// `docker compose up`, because Compose refuses the unversioned buildx of conda-forge.
//
// Usage: npm run bench -- deploy-build [PAIRS [SECONDS]] [health] [installed]     default 5 pairs, and a build of 20 s; needs root and micromamba
//   health: the service has a health check, and a relay has its port, so skep starts the new task first. installed: the controller runs on the node.
import { execFile, execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { startBuilder } from './builder.mjs';
import { comparePairs, printTimeline, program, root, timeOfUptime } from './place.mjs';
import { CLUSTER, openInstalledNode, openSingleNode, SERVICE_IMAGE } from './single-node.mjs';

const words = process.argv.slice(2);
const [PAIRS = 5, BUILD_SECONDS = 20] = words.map(Number).filter((number) => !Number.isNaN(number));
const HEALTH_CHECK = { test: ['CMD', 'wget', '-qO', '/dev/null', 'http://127.0.0.1:8080/'], interval: '1s' };
const PORTS = { skep: 18_001, compose: 18_002 };

const run = promisify(execFile);
const [compose, buildx] = ['compose-5', 'buildx'].map((name) =>
  execFileSync(`${root}/test/env/${name}`, { encoding: 'utf8' }).trim(),
);
const place = await (words.includes('installed') ? openInstalledNode : openSingleNode)('bench-db');
const base = mkdtempSync(join(tmpdir(), 'skep-bench-build-'));
const project = join(base, 'shop');

/** The test engines' kernel has no IPVS, which virtual IPs need. So ports are in host mode, and two tasks cannot share one. */
function servicesOf(port) {
  const deploy = { endpoint_mode: 'dnsrr' };
  const ports = [`${port}:8080`];
  if (!words.includes('health')) return { web: { build: '.', ports, deploy } };
  const relay = ['nc', '-ll', '-p', '8080', '-e', 'nc', 'web', '8080'];
  return {
    web: { build: '.', healthcheck: HEALTH_CHECK, deploy },
    relay: { image: SERVICE_IMAGE, command: relay, depends_on: ['web'], ports, deploy },
  };
}

const filesOf = (port, version) => ({
  'compose.yaml': JSON.stringify({ services: servicesOf(port) }),
  Dockerfile: [
    `FROM ${SERVICE_IMAGE}`,
    'COPY version /version',
    `RUN ["sleep", "${BUILD_SECONDS}"]`,
    'CMD ["sh", "-c", "exec serve 8080 $(cat /version)"]',
  ].join('\n'),
  version,
});

let versions = 0;

async function withSkep(env) {
  const version = `v${++versions}`;
  for (const [name, text] of Object.entries(filesOf(PORTS.skep, version))) writeFileSync(join(project, name), text);
  const began = Date.now();
  const command = run(process.execPath, [program, 'deploy', CLUSTER, project, '--yes', ...place.paths], { env });
  const phases = [];
  command.child.stdout.on('data', (text) => {
    for (const [line, label] of Object.entries({
      'Building ': 'build starts',
      'Changes:': 'planned',
      'Sent ': 'sent',
    }))
      if (String(text).includes(line)) phases.push([Date.now(), label]);
  });
  const [answered, exited] = await Promise.all([
    place.firstAnswer(PORTS.skep, version),
    command.then(() => Date.now()),
  ]);
  phases.push(...(await place.eventsOf('shop', began, answered)));
  printTimeline('skep', began, [...phases, [answered, 'first answer'], [exited, 'command exits']]);
  return answered - began;
}

async function withCompose() {
  const version = `v${++versions}`;
  for (const [name, text] of Object.entries(filesOf(PORTS.compose, version)))
    await place.onNode('mkdir -p /baseline; printf %s "$1" >"/baseline/$0"', name, text);
  const build = 'docker buildx build --load --provenance=false --tag baseline-web .';
  // The clock starts on the node, so that `docker exec` does not count.
  const command = place.onNode(`cat /proc/uptime; cd /baseline; ${build}; docker compose up --detach --no-build`);
  const [answered, uptime] = await Promise.all([place.firstAnswer(PORTS.compose, version), command]);
  const began = timeOfUptime(Number.parseFloat(uptime));
  printTimeline('compose', began, [[answered, 'first answer']]);
  return answered - began;
}

try {
  await place.installPlugin('compose', compose);
  await place.installPlugin('buildx', join(buildx, 'cli-plugins/docker-buildx'));
  mkdirSync(project);
  const env = await startBuilder(place, base);
  // The warm-up pair deploys the first version, which the measured ones replace.
  await comparePairs(PAIRS, () => withSkep(env), withCompose);
} finally {
  await place.close();
  rmSync(base, { recursive: true });
}
