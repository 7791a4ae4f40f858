// failover: the time from the end of a worker until all tasks of a service run elsewhere. For comparison the swarm alone, on the same
// nodes, while the controller is suspended.
//
// Usage: npm run bench -- failover [-- PAIRS [cloud]]   default 5 pairs; needs root (it brings up an engine of the tests' own)
//        `docker rm -f` ends a local node. With `cloud`, the power of a machine of a cloud fails, and no packet tells anybody.
import { execFileSync } from 'node:child_process';
import { openCloud } from './cloud-place.mjs';
import { comparePairs, document, image, openPlace, root } from './place.mjs';

const REPLICAS = 6;
const NAME = 'fail';
const [pairs = '5', where = 'local'] = process.argv.slice(2);
/** Each machine of a cloud runs systemd and more. */
const WORKERS = where === 'cloud' ? 3 : 4;
const place = where === 'cloud' ? await openCloud(NAME, WORKERS) : await openLocal();
try {
  await place.untilPhase(NAME, 'Ready');
  const service = ['--name', 'web', '--replicas', REPLICAS, '--constraint', 'node.labels.skep.pool==web'];
  await inManager('service', 'create', '--no-resolve-image', ...service, 'skep-test-service:1', 'sleep', '100000');
  await comparePairs(Number(pairs), skep, alone);
} finally {
  process.kill(place.pid, 'SIGCONT');
  await place.close();
}

async function openLocal() {
  const opened = await openPlace('bench-fail', { images: `${image.split(':')[1]},service` });
  const local = '    preloadImages: ["skep-test-service:1"]\n';
  opened.commit(NAME, document(NAME, opened.subnet(1), 1, WORKERS, { local }));
  return opened;
}

async function names() {
  const all = await place.docker('ps', '--filter', `label=skep.cluster=${NAME}`, '--format', '{{.Names}}');
  return all.split('\n');
}

function managerIn(all) {
  return all.find((name) => name.includes('-managers-'));
}

async function inManager(...args) {
  return place.docker('exec', managerIn(await names()), 'docker', ...args.map(String));
}

/** Ends the worker with the most tasks, so that no other has to be told apart. */
async function skep() {
  await place.untilPhase(NAME, 'Ready');
  const running = ['service', 'ps', 'web', '--filter', 'desired-state=running', '--format', '{{.Node}}'];
  const nodes = (await inManager(...running)).split('\n');
  const tasksOn = (name) => nodes.filter((node) => node === name).length;
  const all = await names();
  const [victim] = all.filter((name) => name.includes('-web-')).sort((a, b) => tasksOn(b) - tasksOn(a));
  const args = [managerIn(all), victim, String(REPLICAS), ...(where === 'cloud' ? ['off'] : [])];
  return Number(execFileSync(`${root}/bench/failover-watch.sh`, args, { env: place.env, encoding: 'utf8' }));
}

async function alone() {
  await place.untilPhase(NAME, 'Ready');
  process.kill(place.pid, 'SIGSTOP');
  const took = await skep();
  process.kill(place.pid, 'SIGCONT');
  await place.until(NAME, 'repaired', ({ phase }) => phase !== 'Ready');
  return took;
}
