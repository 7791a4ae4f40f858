// lint: checks formatting, import rules, unused code and shell scripts. `npm run check` and `.ci/run` both use it.
import { spawn } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));

/** Directories at the top of the repository that hold dependencies or generated files. */
const GENERATED = ['node_modules', 'dist', 'release', 'clusters', 'status'];

/** Scripts that predate the ShellCheck rule and still have findings. Do not add to this list. */
const SHELLCHECK_EXEMPT = [
  'bench/hosts-baseline.sh',
  'manifests/cloudformation/agent-user-data.sh',
  'manifests/instances/boot.sh',
  'manifests/instances/disks.sh',
  'manifests/instances/failed-command.sh',
];

const TSC = 'node_modules/typescript-7/bin/tsc';

export const TYPE_CHECK = { name: 'types', program: 'node', args: [TSC, '--noEmit'] };

/** Each linter as a program and its arguments. The benchmarks import dist/, so it must be built first. */
export const linters = () => [
  { program: 'biome', args: ['ci', '--error-on-warnings', '.'] },
  { program: 'depcruise', args: ['--config', '.dependency-cruiser.cjs', 'src'] },
  { program: 'knip', args: [] },
  { name: 'types of scripts', program: 'node', args: [TSC, '-p', 'tsconfig.scripts.json'] },
  { program: 'shellcheck', args: shellScripts() },
  { name: 'embedded shell', program: 'node', args: ['test/env/embedded-shell.mjs'], needs: 'shellcheck' },
];

/** Runs a check, prints its duration and, if it fails, its output. Resolves to true if it passed. */
export function runCheck({ program, name = program, args }) {
  const started = performance.now();
  const env = { ...process.env, PATH: `${root}node_modules/.bin:${process.env.PATH}` };
  return new Promise((resolve) => {
    const child = spawn(program, args, { cwd: root, env });
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
    child.on('error', (error) => {
      output += error.code === 'ENOENT' ? `${program} is not installed. Run npm ci and test/env/setup.` : error.message;
    });
    child.on('close', (code) => {
      const seconds = String(Math.round((performance.now() - started) / 1_000)).padStart(5);
      console.log(code === 0 ? `ok     ${seconds} s  ${name}` : `FAILED ${seconds} s  ${name}\n${output}`);
      resolve(code === 0);
    });
  });
}

function shellScripts() {
  return readdirSync(root, { withFileTypes: true })
    .filter(({ name }) => !GENERATED.includes(name) && (!name.startsWith('.') || name === '.ci'))
    .flatMap((entry) =>
      entry.isDirectory()
        ? readdirSync(`${root}${entry.name}`, { recursive: true }).map((path) => `${entry.name}/${path}`)
        : [entry.name],
    )
    .filter((path) => path.endsWith('.sh') && !path.includes('/node_modules/') && !SHELLCHECK_EXEMPT.includes(path));
}
