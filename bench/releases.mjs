// releases: what a client sees of a release, with skep and with `docker stack deploy` on the same swarm, in alternating pairs.
// First the outage of one replica whose new image takes 20 s to pull. Then the time until ten services all answer with a new version.
//
// Usage: npm run bench -- releases [-- PAIRS [OUTAGE_PAIRS]]     default 5 and 3 pairs; needs root (it brings up an engine of the tests' own)
import { execFile, execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { comparePairs, document, image, openPlace, printTimeline, root, timeOfUptime } from './place.mjs';

const [PAIRS = 5, OUTAGE_PAIRS = 3] = process.argv.slice(2).map(Number);
const BYTES_PER_SECOND = 2 ** 20;
const LARGE_LAYER_MIB = 20;
const BASE = 'skep-test-service:1';
/** Calls the services in turn until all answer with the version. Prints the uptime and the result of each round. */
const CLIENT = `version=$0
while :; do
  result=new
  for service; do
    answer=$(busybox timeout 1 busybox wget -q -O - http://$service:8080/ 2>/dev/null) || { result=down; break; }
    [ "$answer" = "$version" ] || { result=old; break; }
  done
  read now rest </proc/uptime; echo $now $result
  [ $result = new ] && exit; sleep 0.05
done`;

const place = await openPlace('bench-re', { images: `${image.split(':')[1]},service`, logLevel: 'debug' });
const host = `${place.subnet(0).split('.', 2).join('.')}.255.1`;
const [direct, throttled] = [`${host}:5443`, `${host}:5444`];
const folder = mkdtempSync(join(tmpdir(), 'skep-bench-registry-'));
const config = { version: 0.1, storage: { filesystem: { rootdirectory: folder } }, http: { addr: direct } };
writeFileSync(join(folder, 'config.yml'), JSON.stringify(config));
const program = execFileSync(`${root}/test/env/registry`, { encoding: 'utf8' }).trim();
const registry = spawn(program, ['serve', join(folder, 'config.yml')], { stdio: 'ignore' });
/** Limits each connection, as a distant registry does. */
const proxy = createServer(async (client) => {
  const upstream = connect(5443, host);
  client.on('error', () => upstream.destroy()).pipe(upstream);
  try {
    for await (const chunk of upstream) {
      client.write(chunk);
      await sleep((1_000 * chunk.length) / BYTES_PER_SECOND);
    }
    client.end();
  } catch {
    client.destroy();
  }
}).listen(5444, host);

let manager;
/** Asynchronous, because the proxy runs in this process. */
async function onManager(script, ...args) {
  manager ??= place.docker('ps', '--filter', 'label=skep.cluster=re', '--filter', 'name=-managers-', '-q');
  return (await promisify(execFile)('docker', ['exec', manager, 'sh', '-ec', script, ...args], { env: place.env }))
    .stdout;
}

let lastVersion = 0;
/** Pushes a new version with a layer of random data. Only the worker runs tasks, and it has none of these layers. */
async function push(mebibytes) {
  const version = String(++lastVersion);
  await onManager(
    `docker run --name next --network none ${BASE} busybox dd if=/dev/urandom of=/data bs=1024 count=$((1024 * $2 + 1))
    docker commit --change "CMD [\\"serve\\", \\"8080\\", \\"$1\\"]" next $0; docker rm next; docker push -q $0; docker rmi $0`,
    `${direct}/web:${version}`,
    version,
    String(mebibytes),
  );
  return version;
}

const namesOf = (count) => Array.from({ length: count }, (_, i) => `s${i}`);

function compose(version, count) {
  const deploy = { endpoint_mode: 'dnsrr', placement: { constraints: ['node.role==worker'] } };
  const services = namesOf(count).map((name) => [name, { image: `${throttled}/web:${version}`, deploy }]);
  return JSON.stringify({ services: Object.fromEntries(services), networks: { default: { attachable: true } } });
}

/** Each returns the uptime in seconds at which it started. Containers share that clock with this machine. */
const DEPLOY = {
  async ours(text) {
    writeFileSync(join(place.specs, 'stacks/ours.new'), text);
    const uptime = readFileSync('/proc/uptime', 'utf8');
    renameSync(join(place.specs, 'stacks/ours.new'), join(place.specs, 'stacks/ours.yaml'));
    return Number.parseFloat(uptime);
  },
  theirs: (text) =>
    onManager('cat /proc/uptime; echo "$0" | docker stack deploy --detach=true -c - theirs', text).then(
      Number.parseFloat,
    ),
};

async function settle() {
  await sleep(5_000); // Docker's monitor period
  await place.until('re', 'healthy', ({ stacks = [] }) => stacks[0]?.state === 'Healthy', 200);
}

/** Starts a client. The result waits until all services answer with the version, and returns the client's rounds. */
async function watch(stack, version, count) {
  const run = `docker run -d --name client --network ${stack}_default ${BASE} sh -c "$0" "$@"`;
  await onManager(run, CLIENT, String(version), ...namesOf(count));
  return async () => {
    const log = await onManager(
      'timeout 120 docker wait client >/dev/null; docker logs client; docker rm client >/dev/null',
    );
    return log
      .trim()
      .split('\n')
      .map((line) => line.split(' '));
  };
}

async function printPhases(stack, count, began, ended) {
  const names = namesOf(count).map((name) => `${stack}_${name}`);
  const services = JSON.parse(await onManager('docker service inspect "$0" "$@"', ...names));
  const updates = services.map(({ UpdateStatus }) => Date.parse(UpdateStatus?.StartedAt));
  const steps = place.steps(began).filter(([at, kind]) => at < ended && kind !== 'write-record');
  printTimeline(stack === 'ours' ? 'skep' : 'script', began, [
    ...steps,
    [Math.min(...updates), 'first update'],
    [Math.max(...updates), 'last update'],
    [ended, 'all answer'],
  ]);
}

/** Returns the time for which a service did not answer, and the time until all answered with the new version, in ms. */
async function release(stack, count, mebibytes) {
  const version = await push(mebibytes);
  const finish = await watch(stack, version, count);
  const began = await DEPLOY[stack](compose(version, count));
  const rounds = await finish();
  const gaps = rounds.map(([at, result], i) => (result === 'down' && i > 0 ? at - rounds[i - 1][0] : 0));
  await settle();
  await printPhases(stack, count, timeOfUptime(began), timeOfUptime(rounds.at(-1)[0]));
  return { outageMs: 1_000 * gaps.reduce((sum, gap) => sum + gap, 0), totalMs: 1_000 * (rounds.at(-1)[0] - began) };
}

try {
  mkdirSync(join(place.specs, 'stacks'));
  const engine = '  engine: {config: {insecure-registries: [10.0.0.0/8]}}\n';
  const declare = (more) =>
    place.commit(
      're',
      document('re', place.subnet(1), 1, 1, { spec: engine + more, local: `    preloadImages: ["${BASE}"]\n` }),
    );
  declare('');
  await place.untilPhase('re', 'Ready');
  for (const [figure, count, mebibytes, pairs] of [
    ['outageMs', 1, LARGE_LAYER_MIB, OUTAGE_PAIRS],
    ['totalMs', 10, 0, PAIRS],
  ]) {
    if (pairs === 0) continue;
    const first = compose(await push(0), count);
    await Promise.all([DEPLOY.ours(first), DEPLOY.theirs(first)]);
    declare('  stacks: [{name: ours, compose: [stacks/ours.yaml]}]\n');
    await settle();
    // The first versions must answer everywhere before any is replaced.
    for (const stack of Object.keys(DEPLOY)) await watch(stack, lastVersion, count).then((finish) => finish());
    console.log(`${figure}, ${count} service(s)`);
    const measure = (stack) => async () => (await release(stack, count, mebibytes))[figure];
    await comparePairs(pairs, measure('ours'), measure('theirs'), { warmUps: 0 });
  }
} finally {
  proxy.close();
  registry.kill();
  rmSync(folder, { recursive: true, force: true });
  await place.close();
}
