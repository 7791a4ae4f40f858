// web: what the web page costs with 1,000 clusters: one drawing of the fleet, and 200 open pages that ask every 2 s.
//
// Usage: npm run bench -- web
import { fork } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import autocannon from 'autocannon';
import { systemClock } from '../dist/base/clock.js';
import { FleetPage } from '../dist/web/fleet-page.js';
import { openWeb } from '../dist/web/open-web.js';
import { htmlOf } from '../dist/web/parts.js';
import { readFleet } from '../dist/web/read-fleet.js';

const CLUSTERS = 1_000;
const PAGES = 200;
const SECONDS = 20;
const EVERY_S = 2;

const held = (name) => ({
  apiVersion: 'skep/v1alpha1',
  kind: 'ClusterStatus',
  metadata: { name, generation: 1 },
  status: {
    ...{
      phase: 'Held',
      because: '',
      conditions: [],
      warnings: [],
      complaints: [],
      pools: [],
      nodes: [],
      managers: null,
    },
    ...{
      endpoints: [],
      swarm: null,
      drift: [],
      strangers: [],
      servicesBelowStrength: [],
      pendingTasks: [],
      plan: null,
    },
    ...{ history: [], infrastructure: { state: 'ready', differences: [] }, observedGeneration: 1, provider: 'local' },
    holds: [
      {
        reason: 'OutsideWindow',
        what: `replace outdated nodes of web-${name}`,
        why: 'no maintenance window is open; the next opens at 2027-01-05 02:00:00 UTC',
        release: `a window opens, or skep rollout ${name} --now`,
        ask: 'rollout',
        since: '2026-12-21T03:14:07Z',
      },
    ],
  },
});

/** 19 of 1,000 clusters are in trouble. */
function writeFleet(directory) {
  const clusters = Array.from({ length: CLUSTERS }, (_, i) => {
    const isHeld = i % 53 === 0;
    const because = isHeld
      ? `held: replace outdated nodes of web, because no maintenance window is open; the next opens at 2027-01-05 02:00:00 UTC`
      : 'everything is as declared.';
    const phase = isHeld ? 'Held' : 'Ready';
    if (isHeld) writeFileSync(join(directory, `c${i}.json`), JSON.stringify(held(`c${i}`)));
    return { name: `c${i}`, phase, provider: 'local', simulated: false, declared: 10, ready: 10, because };
  });
  writeFileSync(
    join(directory, 'index.json'),
    JSON.stringify({ apiVersion: 'skep/v1alpha1', kind: 'FleetIndex', clusters }),
  );
}

if (process.send) {
  const [directory] = process.argv.slice(2);
  const none = async () => [];
  const needs = {
    paths: { status: directory, state: directory },
    clock: systemClock,
    version: '0',
    events: none,
    sink: { emit() {} },
  };
  const { url } = await openWeb({ host: '127.0.0.1', port: 0 }, needs, 'bench');
  process.send({ url });
  process.on('message', () => process.send({ ...process.cpuUsage(), memory: process.memoryUsage().rss }));
} else {
  const directory = mkdtempSync(join(tmpdir(), 'skep-web-'));
  mkdirSync(directory, { recursive: true });
  writeFleet(directory);
  const draw = async () => {
    const snapshot = await readFleet(directory);
    const query = { filter: '', phase: null, all: false };
    return htmlOf(FleetPage({ snapshot, hits: null, query, viewer: { mayAct: true, now: Date.now() } }));
  };
  for (let i = 0; i < 20; i++) await draw();
  const began = process.cpuUsage();
  for (let i = 0; i < 50; i++) await draw();
  const { user, system } = process.cpuUsage(began);
  console.log(`the fleet page, from the files: ${((user + system) / 1_000 / 50).toFixed(1)} ms of a core`);

  const server = fork(import.meta.filename, [directory]);
  const told = () => new Promise((resolve) => server.once('message', resolve));
  const { url } = await told();
  const first = await fetch(url, { headers: { 'accept-encoding': 'gzip' } });
  console.log(`packed: ${(Number(first.headers.get('content-length')) / 1_000).toFixed(1)} kB`);
  const usage = () => {
    server.send('usage');
    return told();
  };
  const headers = { 'if-none-match': first.headers.get('etag'), 'accept-encoding': 'gzip' };
  await autocannon({ url, connections: 10, amount: 3_000, headers }); // until the code is compiled
  const before = await usage();
  const run = { url, connections: PAGES, overallRate: PAGES / EVERY_S, duration: SECONDS, headers };
  const { latency, requests, errors, non2xx } = await autocannon(run);
  const after = await usage();
  const busy = (after.user + after.system - before.user - before.system) / 1e6 / SECONDS;
  console.log(`${PAGES} open pages: ${(busy * 100).toFixed(1)} % of a core, p99 ${latency.p99} ms`);
  console.log(
    `${requests.total} requests, ${non2xx} of them "not changed", ${errors} errors; ${((after.memory - before.memory) / 1e6).toFixed(0)} MB more`,
  );
  server.kill();
  rmSync(directory, { recursive: true, force: true });
}
