// exec: the time until the first byte that a command in a task prints, and what 100 MB take through its pipes. For comparison docker itself on
// the same container, told by hand where that is.
//
// Usage: npm run bench -- exec [-- PAIRS]          default 10 pairs; needs root (it brings up an engine of the tests' own)
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { comparePairs, document, image, openPlace, root } from './place.mjs';

const BYTES = 100_000_000;
const place = await openPlace('bench-exec', { images: `${image.split(':')[1]},service` });
try {
  const local = '    preloadImages: ["skep-test-service:1"]\n';
  place.commit('exec', document('exec', place.subnet(1), 1, 1, { local }));
  await place.untilPhase('exec', 'Ready');
  const names = place.docker('ps', '--filter', 'label=skep.cluster=exec', '--format', '{{.Names}}').split('\n');
  const [manager, worker] = ['managers', 'web'].map((pool) => names.find((name) => name.includes(`-${pool}-`)));
  const where = ['--name', 'web', '--constraint', 'node.labels.skep.pool==web'];
  const create = ['service', 'create', '--no-resolve-image', ...where, 'skep-test-service:1'];
  place.docker('exec', manager, 'docker', ...create);
  await place.until('exec', 'seen with its task', ({ nodes = [] }) => nodes.some(({ services }) => services?.web));
  await sleep(1_000);
  const container = place.docker('exec', worker, 'docker', 'ps', '-q');
  const skep = [process.execPath, `${root}/bin/skep.js`, 'exec', ...place.paths, 'exec', 'web', '--'];
  const docker = ['docker', 'exec', '-i', worker, 'docker', 'exec', '-i', container];
  console.log('until the first byte');
  await comparePairs(
    Number(process.argv[2] ?? 10),
    () => firstByte(skep),
    () => firstByte(docker),
  );
  console.log('100 MB there and back');
  await comparePairs(
    3,
    () => pipe(skep),
    () => pipe(docker),
  );
} finally {
  await place.close();
}

function start([program, ...args], ...command) {
  return spawn(program, [...args, ...command], { env: place.env, stdio: ['pipe', 'pipe', 'inherit'] });
}

async function firstByte(how) {
  const began = performance.now();
  const child = start(how, 'echo', 'x');
  const ended = once(child, 'close');
  await once(child.stdout, 'data');
  const took = performance.now() - began;
  child.stdin.end();
  await ended;
  return took;
}

async function pipe(how) {
  const sent = Buffer.alloc(BYTES, 'skep');
  const began = performance.now();
  const child = start(how, 'cat');
  const heard = createHash('sha256');
  child.stdout.on('data', (chunk) => heard.update(chunk));
  child.stdin.end(sent);
  await once(child, 'close');
  const took = performance.now() - began;
  if (heard.digest('hex') !== createHash('sha256').update(sent).digest('hex')) throw new Error('other bytes came back');
  return took;
}
