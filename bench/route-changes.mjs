// @ts-check
// route-changes: what the clients of one site see while another site's route changes, a route's throughput, and the idle cost on
// a node, beside another version of skep. Each version has its own node. The certificates are self-signed, so nothing contacts an authority.
//
// One client sends 100 POST requests a second over HTTP/1.1, a third of them on new connections. Chromium sends ten a second.
//
// Usage: npm run bench -- route-changes BASELINE [ROUNDS [PAIRS [IDLE_SECONDS]]]     default 3 rounds of four changes, 9 pairs, 180 s
//        BASELINE is a built checkout of skep 0.12. Needs root (it starts two test engines) and Chromium.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { chromium } from 'playwright-core';
import { comparePairs, machine, measured, root } from './place.mjs';
import { generateLoad } from './route-client.mjs';
import { CLUSTER, openSingleNode } from './single-node.mjs';

const [baseline, ...numbers] = process.argv.slice(2);
if (!baseline) {
  console.error('Usage: npm run bench -- route-changes BASELINE [ROUNDS [PAIRS [IDLE_SECONDS]]]');
  process.exit(2);
}
const [ROUNDS = 3, PAIRS = 9, IDLE_SECONDS = 180] = numbers.map(Number);
const REQUEST_INTERVAL_MS = 10;
const HOST = 'shop.test';
const BODY = 'hello from the shop';
/** No registry listens there, so the node uses the image that it has. */
const CADDY = 'localhost:1/caddy:2.11.9';
const to = (host, certificate, service = 'web') => ({ host, service, port: 8080, certificate });
const CHANGES = [
  ['add a domain', [to('new.test', 'first.pem')]],
  ['replace its certificate', [to('new.test', 'second.pem')]],
  ['change its target', [to('new.test', 'second.pem', 'api')]],
  ['remove it', []],
];
/** The CPU ticks and the proportional memory in kB of the node's processes. The ticks include those of exited children. */
const READ_USAGE = `cat /proc/[0-9]*/stat 2>/dev/null | sed 's/.*) //' | awk '{ sum += $12 + $13 + $14 + $15 } END { print sum }'
cat /proc/[0-9]*/smaps_rollup 2>/dev/null | awk '$1 == "Pss_Anon:" { sum += $2 } END { print sum }'`;

const tools = execFileSync(`${root}/test/env/https-tools.sh`, { encoding: 'utf8' }).trim();

function createCertificate(host) {
  const args = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 -keyout - -subj /CN=${host}`;
  return execFileSync('openssl', [...args.split(' '), '-addext', `subjectAltName=DNS:${host}`], { stdio: 'pipe' });
}
const FILES = {
  'shop.pem': createCertificate(HOST),
  'first.pem': createCertificate('new.test'),
  'second.pem': createCertificate('new.test'),
};

/** Returns once every node has these routes. */
async function declare(place, others) {
  const routes = [to(HOST, 'shop.pem'), ...others];
  const before = place.statusOf(CLUSTER)?.observedSpecHash;
  place.declare({ https: { image: CADDY }, stacks: [{ name: 'shop', compose: ['shop.json'], routes }] });
  const isServed = (status) =>
    status.observedSpecHash !== before &&
    status.routes?.length === routes.length &&
    status.routes.every(({ state, isUpdating }) => state === 'Configured' && !isUpdating);
  await place.until(CLUSTER, 'serving', isServed, 200);
  // A new certificate file changes no state until the next pass has read it.
  await sleep(3_000);
  await place.until(CLUSTER, 'serving', isServed, 200);
}

async function prepare(place) {
  await place.copyToNode(join(tools, 'proxy.tar'), '/proxy.tar');
  await place.onNode('docker import /proxy.tar "$0"', CADDY);
  const web = {
    image: CADDY,
    command: ['caddy', 'respond', '--listen', ':8080', '--body', BODY],
    environment: { HOME: '/tmp' },
    deploy: { endpoint_mode: 'dnsrr' },
  };
  const files = { ...FILES, 'shop.json': JSON.stringify({ services: { web, api: web } }) };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(place.specs, name), content, { mode: 0o600 });
  await declare(place, []);
}

/** Sends requests at a fixed rate until the result is called, which returns whether each succeeded. */
function startClient({ address }) {
  const agent = new Agent({ keepAlive: true });
  const options = {
    host: address,
    servername: HOST,
    headers: { host: HOST },
    method: 'POST',
    rejectUnauthorized: false,
  };
  const results = [];
  async function send(index) {
    const sent = request({ ...options, agent: index % 3 === 0 ? false : agent, signal: AbortSignal.timeout(30_000) });
    const [response] = await once(sent.end('a=1'), 'response');
    return (await text(response)) === BODY;
  }
  const startedAt = performance.now();
  const timer = setInterval(() => {
    while (results.length < (performance.now() - startedAt) / REQUEST_INTERVAL_MS)
      results.push(send(results.length).catch(() => false));
  }, REQUEST_INTERVAL_MS);
  return () => {
    clearInterval(timer);
    return Promise.all(results).finally(() => agent.destroy());
  };
}

async function countFailures(name, place) {
  const args = ['--no-sandbox', '--ignore-certificate-errors', `--host-resolver-rules=MAP ${HOST} ${place.address}`];
  const browser = await chromium.launch({ executablePath: '/usr/bin/chromium-headless-shell', args });
  const describe = (results) => `${results.filter((hasSucceeded) => !hasSucceeded).length} of ${results.length}`;
  try {
    const page = await browser.newPage();
    await page.goto(`https://${HOST}/`);
    await page.evaluate(`results = [];
      setInterval(() => results.push(fetch('/', { method: 'POST', body: 'a=1' }).then(({ ok }) => ok, () => false)), 100)`);
    for (const [change, routes] of Array(ROUNDS).fill(CHANGES).flat()) {
      const stop = startClient(place);
      await declare(place, routes);
      const [results, inBrowser] = await Promise.all([stop(), page.evaluate('Promise.all(results.splice(0))')]);
      console.log(`${name}, ${change}: ${describe(results)} requests failed, and ${describe(inBrowser)} in Chromium`);
    }
  } finally {
    await browser.close();
  }
}

/** The share of a core in percent, and the anonymous memory in MB. */
async function idleUsageOf(place) {
  const read = async () => (await place.onNode(READ_USAGE)).split('\n').map(Number);
  const [before] = await read();
  await sleep(1_000 * IDLE_SECONDS);
  const [after, memoryKb] = await read();
  return [(after - before) / IDLE_SECONDS, memoryKb / 1_024];
}

const places = [];
try {
  for (const [name, checkout] of Object.entries({ 'bench-rc': measured, 'bench-rb': resolve(baseline) })) {
    // The variable gives that checkout the SQLite of this Node.js.
    places.push(await openSingleNode(name, { skep: join(checkout, 'bin/skep.js'), env: { BENCH_SKEP: checkout } }));
    await prepare(places.at(-1));
  }
  const [current, old] = places;
  console.log(machine());
  const [[cpu, memory], [oldCpu, oldMemory]] = await Promise.all(places.map(idleUsageOf));
  console.log(
    `An idle node: ${cpu.toFixed(2)}% of a core and ${memory.toFixed(0)} MB, against ${oldCpu.toFixed(2)}% and ${oldMemory.toFixed(0)} MB`,
  );
  await countFailures('skep', current);
  await countFailures('baseline', old);
  console.log('GET requests, where "script" is the baseline');
  const throughputOf =
    ({ address }) =>
    async () =>
      (await generateLoad({ address, port: 443, host: HOST, ca: FILES['shop.pem'], body: BODY }, 16, 2_000)).perSecond;
  await comparePairs(PAIRS, throughputOf(current), throughputOf(old), { unit: 'requests/s' });
} finally {
  for (const place of places) await place.close();
}
