import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, expect, it } from 'vitest';
import { removeFolder } from '../support/remove-folder.ts';

/** Runs the commands of docs/guides/many-clusters.md with the built program, git and kustomize. The clusters are simulated. */

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const KUSTOMIZE = join(process.env.SKEP_TEST_CACHE ?? join(homedir(), '.cache/skep-test'), 'kustomize');
const PAGE = readFileSync(join(ROOT, 'docs/guides/many-clusters.md'), 'utf8');
const blocksOf = (language: string): string[] =>
  [...PAGE.matchAll(/```(\w+)\n(.*?)```/gs)].flatMap(([, type, text = '']) => (type === language ? text : []));
const commandWith = (text: string): string =>
  blocksOf('sh').find((block) => block.includes(text)) ?? expect.unreachable(`the guide has no ${text}`);

const root = mkdtempSync(join(tmpdir(), 'skep-many-'));
const env = {
  PATH: [join(root, 'bin'), join(KUSTOMIZE, 'bin'), process.env.PATH].join(delimiter),
  HOME: root,
  // The test runner's Node.js needs its own build of SQLite.
  NODE_OPTIONS: process.env.NODE_OPTIONS,
  SKEP_TEST_SQLITE: process.env.SKEP_TEST_SQLITE,
  SKEP_WEB: 'off',
  SKEP_STATUS: join(root, 'server/status'),
  // The guide sets a region, although no cluster here uses AWS.
  AWS_ENDPOINT_URL: 'http://127.0.0.1:9',
  AWS_ACCESS_KEY_ID: 'none',
  AWS_SECRET_ACCESS_KEY: 'none',
};
const type = async (script: string, directory = 'laptop'): Promise<string> =>
  (await promisify(execFile)('sh', ['-ec', script], { cwd: join(root, directory), env })).stdout;
function write(path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text, { mode: 0o755 });
}
const enginesOf = (cluster: string): string[] =>
  Object.keys(JSON.parse(readFileSync(join(env.SKEP_STATUS, `${cluster}.json`), 'utf8')).status.swarm.engineVersions);

let controller: ChildProcess | undefined;
afterAll(async () => {
  if (controller?.kill()) await once(controller, 'exit');
  await removeFolder(root);
});

it('builds the specs, upgrades them in waves, plans from the status branch, and reverts', async () => {
  const install = `[ -x "$0/bin/kustomize" ] || micromamba create --quiet --yes --prefix "$0" --channel conda-forge kustomize`;
  await promisify(execFile)('sh', ['-c', install, KUSTOMIZE]);
  write('bin/skep', `#!/bin/sh\nexec "${process.execPath}" "${join(ROOT, 'bin/skep.js')}" "$@"\n`);
  write('.gitconfig', '[user]\nname = dev\nemail = dev@example.test\n[init]\ndefaultBranch = main\n');
  await type('git init --bare fleet.git; git clone fleet.git laptop; mkdir server', '.');
  for (const block of blocksOf('yaml')) write(`laptop/${/^# (\S+)/.exec(block)?.[1]}`, block);
  await type(
    'mkdir fleet/staging; sed s/prod/staging/ fleet/prod/kustomization.yaml >fleet/staging/kustomization.yaml',
  );
  await type(commandWith('skep validate'));
  await type('git add .; git commit -m Start; git push --set-upstream origin main; git push origin main:skep-status');
  const run = commandWith('skep run').replace(/git@\S+/, `file://${root}/fleet.git`);
  controller = spawn('sh', ['-c', `exec env ${run}`], { cwd: join(root, 'server'), env, stdio: 'ignore' });
  await expect.poll(() => ['staging', 'prod'].flatMap(enginesOf)).toEqual(['28.5.1', '28.5.1']);

  await type('sed -i s/28.5.1/28.5.2/ fleet/base/cluster.yaml');
  const waves = commandWith('for wave').replace('30m', '1s');
  await type(waves.replace('\ndone', '\n  break\ndone'));
  expect([enginesOf('staging'), enginesOf('prod')]).toEqual([['28.5.2'], ['28.5.1']]);
  await type(waves);
  expect([enginesOf('prod'), await type('git log --format=%s')]).toEqual([
    ['28.5.2'],
    'Upgrade clusters/eu/wave-2\nUpgrade clusters/eu/wave-1\nStart\n',
  ]);

  const plan = `rm -rf status; git clone --branch skep-status ../fleet.git status; ${commandWith('skep plan')}`;
  await expect.poll(() => type(plan), { interval: 5_000 }).toMatch(/As declared: `staging`.*`prod`/);
  await type(commandWith('git revert'));
  await expect.poll(() => enginesOf('prod')).toContain('28.5.1');
});
