// stacks: the time from a changed compose file to ten services at strength. For comparison a script runs `docker stack deploy` on the
// same swarm with a stack of its own, in alternating pairs. Both are timed by the same loop, which asks the swarm itself.
//
// Usage: npm run bench -- stacks [-- PAIRS]          default 5 pairs; needs root (it brings up an engine of the tests' own)
import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { comparePairs, document, image, openPlace } from './place.mjs';

const SERVICES = 10;
const place = await openPlace('bench-st', { images: `${image.split(':')[1]},service` });
const { specs } = place;

/** A file with ten services; another version restarts the tasks of all. */
function compose(version) {
  const service = {
    image: 'skep-test-service:1',
    command: ['sleep', '100000'],
    environment: { VERSION: `${version}` },
    deploy: { update_config: { parallelism: 0, monitor: '1s' } },
  };
  return JSON.stringify({
    services: Object.fromEntries(Array.from({ length: SERVICES }, (_, i) => [`s${i}`, service])),
  });
}

const manager = () =>
  place.docker('ps', '--filter', 'label=skep.cluster=st', '--filter', 'name=-managers-', '--format', '{{.Names}}');
const inSwarm = (node, input, ...args) =>
  execFileSync('docker', ['exec', '-i', node, 'docker', ...args], {
    env: place.env,
    encoding: 'utf8',
    input,
    stdio: 'pipe',
  });

/** Until each service of the stack runs one task of this version. */
function untilUp(node, stack, version) {
  const format = '{{range .Spec.ContainerSpec.Env}}{{.}}{{end}} {{.Status.State}}';
  for (;;) {
    try {
      const ids = inSwarm(node, '', 'stack', 'ps', '-q', '--no-trunc', '-f', 'desired-state=running', stack);
      const tasks = ids.split('\n').filter(Boolean);
      if (tasks.length < SERVICES) continue;
      const seen = inSwarm(node, '', 'inspect', '--type', 'task', '-f', format, ...tasks).split('\n');
      if (seen.filter((line) => line === `VERSION=${version} running`).length === SERVICES) return;
    } catch {} // no task is there, or one went between the two questions
  }
}

let version = 0;
async function timed(stack, begin) {
  version += 1;
  const node = manager();
  const began = performance.now();
  begin(node, compose(version));
  untilUp(node, stack, version);
  return performance.now() - began;
}

function write(text) {
  writeFileSync(join(specs, 'stacks', 'ours.new'), text);
  renameSync(join(specs, 'stacks', 'ours.new'), join(specs, 'stacks', 'ours.yaml'));
}
async function rest() {
  await place.until(
    'st',
    'healthy',
    ({ stacks = [] }) => stacks.length > 0 && stacks.every(({ state }) => state === 'Healthy'),
  );
}

const skep = async () => {
  const took = await timed('ours', (_, text) => write(text));
  await rest();
  return took;
};
const script = () =>
  timed('theirs', (node, text) =>
    inSwarm(node, text, 'stack', 'deploy', '--detach=true', '--resolve-image=changed', '-c', '-', 'theirs'),
  );

try {
  mkdirSync(join(specs, 'stacks'), { recursive: true });
  write(compose(0));
  const spec = '  stacks: [{name: ours, compose: [stacks/ours.yaml]}]\n';
  const local = '    preloadImages: ["skep-test-service:1"]\n';
  place.commit('st', document('st', place.subnet(1), 1, 2, { spec, local }));
  await place.untilPhase('st', 'Ready');
  await rest();
  await script();
  await comparePairs(Number(process.argv[2] ?? 5), skep, script);
} finally {
  await place.close();
}
