// @ts-check
// large-image: how long a one-line change to a large image takes to reach the node. The image has a layer of random bytes, which
// do not compress. A size of 0 gives the time without that layer.
//
// Usage: npm run bench -- large-image [MB [RUNS]] [classic]     default 1000 MB and 3 runs; needs root and micromamba
//   classic: the builder has the classic image store, instead of containerd's.
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { startBuilder } from './builder.mjs';
import { machine, printTimeline, program } from './place.mjs';
import { CLUSTER, openSingleNode, SERVICE_IMAGE } from './single-node.mjs';

const words = process.argv.slice(2);
const [MEGABYTES = 1_000, RUNS = 3] = words.map(Number).filter((number) => !Number.isNaN(number));
const STORE = words.includes('classic') ? 'classic' : 'containerd';
const PORT = 18_001;
/** The test engines' kernel has no IPVS, which virtual IPs need. */
const deploy = { endpoint_mode: 'dnsrr' };
const FILES = {
  'compose.yaml': JSON.stringify({
    services: { web: { build: '.', ports: [`${PORT}:8080`], deploy }, worker: { build: '.', deploy } },
  }),
  Dockerfile: `FROM ${SERVICE_IMAGE}\nCOPY large /\nCOPY version /\nCMD ["sh", "-c", "exec serve 8080 $(cat /version)"]\n`,
  large: '',
};

const place = await openSingleNode('bench-large');
const base = mkdtempSync(join(tmpdir(), 'skep-bench-large-'));
const project = join(base, 'shop');

/**
 * Returns the seconds until the node had the image.
 * @param {string} version
 * @param {NodeJS.ProcessEnv} env
 */
async function release(version, env) {
  writeFileSync(join(project, 'version'), version);
  const began = Date.now();
  const args = [program, 'deploy', CLUSTER, project, '--yes', ...place.paths];
  const command = promisify(execFile)(process.execPath, args, { env });
  let [built, sent] = [Number.NaN, Number.NaN];
  command.child.stderr?.on('data', (text) => {
    if (/^#\d+ /m.test(text)) built = Date.now();
  });
  command.child.stdout?.on('data', (text) => {
    if (/^Sent /m.test(text)) sent = Date.now();
  });
  await command;
  const exited = Date.now();
  await place.firstAnswer(PORT, version);
  const events = ['events', `--since=${began / 1_000}`, `--until=${exited / 1_000}`, '--filter=event=save'];
  const { stdout: saves } = await promisify(execFile)('docker', events, { env });
  printTimeline(`${version}, ${saves ? 'whole' : 'partial'} export`, began, [
    [built, 'built'],
    [sent, 'sent'],
    [exited, 'command exits'],
  ]);
  return (sent - began) / 1_000;
}

try {
  mkdirSync(project);
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(project, name), text);
  for (let i = 0; i < MEGABYTES; i++) appendFileSync(join(project, 'large'), randomBytes(1_000_000));
  const env = await startBuilder(place, base, [`--feature=containerd-snapshotter=${STORE === 'containerd'}`]);
  console.log(`${machine()}, ${MEGABYTES} MB, ${STORE} image store`);
  await release('first', env);
  const seconds = [];
  for (let run = 1; run <= RUNS; run++) seconds.push(await release(`v${run}`, env));
  console.log(`until sent: median ${seconds.sort((a, b) => a - b)[Math.floor(RUNS / 2)]?.toFixed(2)} s`);
} finally {
  await place.close();
  rmSync(base, { recursive: true });
}
