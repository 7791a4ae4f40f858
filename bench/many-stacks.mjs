// many-stacks: the first deployment of many stacks with ten services each on one node, with its phases, the CPU time of each
// program, and a profile of the controller.
//
// Usage: npm run bench -- many-stacks [STACKS [REPLICAS]]     default 30 stacks and 1 replica; needs root (it starts a test engine)
//        BENCH_PROFILE=folder retains the profile
import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { machine, printTimeline } from './place.mjs';
import { sumUp } from './profile.mjs';
import { CLUSTER, openSingleNode, SERVICE_IMAGE } from './single-node.mjs';

const [STACKS = 30, REPLICAS = 1] = process.argv.slice(2).map(Number);
const SERVICES = 10;
const ENGINE = 'bench-many';
const TIMEOUT_MS = 180_000;
const TICKS_PER_SECOND = 100;

const profiles = mkdtempSync(join(process.env.BENCH_PROFILE ?? tmpdir(), 'skep-bench-profile-'));
const place = await openSingleNode(ENGINE, { nodeFlags: ['--cpu-prof', '--cpu-prof-dir', profiles] });

/** Program → CPU seconds so far, for the controller and for all that runs in the test engine. */
function cpuTimes() {
  const times = new Map();
  const add = (name, ticks) => times.set(name, (times.get(name) ?? 0) + ticks / TICKS_PER_SECOND);
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
    try {
      const isController = Number(pid) === place.pid;
      if (!isController && !readFileSync(`/proc/${pid}/cgroup`, 'utf8').includes(`/skep-${ENGINE}`)) continue;
      const [, name, rest] = /\((.*)\) (.*)/.exec(readFileSync(`/proc/${pid}/stat`, 'utf8'));
      const [user, system, childUser, childSystem] = rest.split(' ').slice(11, 15).map(Number);
      add(isController ? 'skep' : name, user + system);
      add(`exited children of ${isController ? 'skep' : name}`, childUser + childSystem);
    } catch {} // the process has exited
  }
  return times;
}

/** Returns when the first and the last stack became healthy, and how many did before the timeout. */
async function untilHealthy(began) {
  let [healthy, firstAt] = [0, null];
  while (healthy < STACKS && Date.now() - began < TIMEOUT_MS) {
    await sleep(500);
    healthy = (place.statusOf(CLUSTER)?.stacks ?? []).filter(({ state }) => state === 'Healthy').length;
    if (healthy > 0) firstAt ??= Date.now();
  }
  return [...(firstAt ? [[firstAt, 'first stack healthy']] : []), [Date.now(), `${healthy} of ${STACKS} healthy`]];
}

// Each connection to the node is an exec in its container.
const execs = spawn('docker', ['events', '--filter', 'event=exec_start', '--format', 'x'], { env: place.env });
let connections = 0;
execs.stdout.on('data', (text) => {
  connections += String(text).split('x').length - 1;
});

try {
  const deploy = { replicas: REPLICAS, endpoint_mode: 'dnsrr' };
  const service = { image: SERVICE_IMAGE, command: ['sleep', '100000'], deploy };
  const services = Object.fromEntries(Array.from({ length: SERVICES }, (_, i) => [`s${i}`, service]));
  mkdirSync(join(place.specs, 'stacks'));
  writeFileSync(join(place.specs, 'stacks/ten.yaml'), JSON.stringify({ services }));
  const before = cpuTimes();
  const began = Date.now();
  place.declare({
    stacks: Array.from({ length: STACKS }, (_, i) => ({ name: `t${i}`, compose: ['stacks/ten.yaml'] })),
  });
  const health = await untilHealthy(began);
  const used = [...cpuTimes()].map(([name, seconds]) => [name, seconds - (before.get(name) ?? 0)]);
  console.log(`${machine()}; ${STACKS} stacks of ${SERVICES} services with ${REPLICAS} replica(s)`);
  console.log(`  ${connections} connections to the node`);
  const largest = used.filter(([, seconds]) => seconds >= 0.5).sort(([, a], [, b]) => b - a);
  console.log(`  CPU seconds: ${largest.map(([name, seconds]) => `${name} ${seconds.toFixed(1)}`).join(', ')}`);
  const creations = await place.onNode('docker service inspect -f "{{json .CreatedAt}}" $(docker service ls -q)');
  const created = creations.split('\n').map((line) => Date.parse(JSON.parse(line)));
  const deployments = place.steps(began).filter(([, kind]) => kind === 'deploy');
  printTimeline('seconds', began, [
    ...deployments.slice(0, 1).map(([at]) => [at, `first of ${deployments.length} deploy steps`]),
    [Math.min(...created), 'first service created'],
    [Math.max(...created), 'last service created'],
    ...health,
  ]);
} finally {
  execs.kill();
  await place.close();
}
// The main thread has the ID 0.
const main = readdirSync(profiles).find((name) => /\.0\.\d+\.cpuprofile$/.test(name));
console.log(
  sumUp(JSON.parse(readFileSync(join(profiles, main), 'utf8')), 1, "the controller's main thread, in wall time"),
);
if (!process.env.BENCH_PROFILE) rmSync(profiles, { recursive: true });
