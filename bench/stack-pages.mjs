// @ts-check
// stack-pages: how long the pages of skep cloudformation serve take for 200 templates, and for a stack of 500 resources.
// The resources are only names, so it needs no engine.
//
// Usage: npm run bench -- stack-pages [REQUESTS]
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { systemClock as clock } from '../dist/base/clock.js';
import { systemRandom as random } from '../dist/base/random.js';
import { requireStack, uuidOf } from '../dist/local-aws/client/find-stack.js';
import { proposeChangeSet } from '../dist/local-aws/client/propose.js';
import { openRegion } from '../dist/local-aws/region.js';
import { openStore } from '../dist/local-aws/store.js';
import { cloudFormationCaller } from '../dist/main/call-region.js';
import { openLocalStackPages } from '../dist/web/local-stacks/open-pages.js';

const TEMPLATES = 200;
const RESOURCES = 500;
const REQUESTS = Number(process.argv[2] ?? 30);

const directory = mkdtempSync(join(tmpdir(), 'skep-stack-pages-'));
const example = readFileSync(new URL('../manifests/templates/swarm.yaml', import.meta.url), 'utf8');
for (let i = 1; i < TEMPLATES; i++) writeFileSync(join(directory, `swarm-${i}.yaml`), `# ${i}\n${example}`);
const topics = Array.from({ length: RESOURCES }, (_, i) => `  Topic${i}: {Type: AWS::SNS::Topic}\n`);
const large = join(directory, 'large.yaml');
writeFileSync(large, `Resources:\n${topics.join('')}`);

const store = openStore(join(directory, 'store.sqlite'));
if (!store) throw new Error('the store is in use');
const unused = () => Promise.reject(new Error('this benchmark has no engine'));
const { app, close } = openRegion({
  ...{ engine: { call: unused, hijack: unused, stream: unused, close() {} }, hostConfig: {}, imageOf: String },
  ...{ store, clock, random, logs: directory, notify() {}, report: console.error },
});
const call = cloudFormationCaller(async (request) => app.request('/', request), 'us-east-1');
const region = { url: '', accessKey: 'skep', isInProcess: true, call, close };
const runtime = { clock, random, signal: new AbortController().signal };
const pages = await openLocalStackPages({
  ...{ ...runtime, region, regionName: 'us-east-1', address: { host: '127.0.0.1', port: 0 } },
  ...{ directory, templates: directory, user: 'bench', log: console.error },
});
const headers = { authorization: `Bearer ${new URL(pages.link ?? '').searchParams.get('token')}` };

/** The first request parses the templates, and is reported separately. */
async function measure(title, path, expected) {
  const times = [];
  let html = '';
  for (let i = 0; i <= REQUESTS; i++) {
    const start = performance.now();
    html = await (await fetch(pages.url + path, { headers })).text();
    times.push(Math.round(performance.now() - start));
    if (!html.includes(expected)) throw new Error(`${title}: the page lacks "${expected}"`);
  }
  const first = times.shift();
  times.sort((a, b) => a - b);
  const size = Math.round(Buffer.byteLength(html) / 1_000);
  console.log(
    `${title}: median ${times[REQUESTS >> 1]} ms, slowest ${times.at(-1)} ms, ${size} kB; first request ${first} ms`,
  );
}

try {
  const proposal = await proposeChangeSet(
    { StackName: 'large', ChangeSetType: 'CREATE', TemplateURL: pathToFileURL(large).href, Parameters: [] },
    region,
    runtime,
  );
  if (!proposal) throw new Error('the change set is empty');
  await call('ExecuteChangeSet', { ChangeSetName: proposal.id, DisableRollback: 'false' });
  while ((await requireStack('large', region)).StackStatus.endsWith('_IN_PROGRESS')) await sleep(200);
  const stack = `stacks/${uuidOf(proposal.stackId)}`;
  await measure(`${TEMPLATES} templates`, '', `swarm-${TEMPLATES - 1}.yaml`);
  await measure(`${RESOURCES} resources, the first 100`, stack, `Show all ${RESOURCES} resources`);
  await measure(`${RESOURCES} resources, all`, `${stack}?resources=all`, `resource-Topic${RESOURCES - 1}`);
} finally {
  await pages.close();
  await close();
  store.close();
  rmSync(directory, { recursive: true });
}
