// @ts-check
// commands: the CPU time of everyday commands, against another built checkout on the same Node.js.
//
// Usage: BENCH_SKEP=CHECKOUT npm run bench -- commands [PAIRS]      default 7
// Each side has a running controller and a simulated cluster. `deploy` repeats an unchanged project of two services.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { host, root } from './place.mjs';

const baseline = process.env.BENCH_SKEP && resolve(process.env.BENCH_SKEP);
const pairs = Number(process.argv[2] ?? 7);
if (!baseline) {
  console.error('Usage: BENCH_SKEP=CHECKOUT npm run bench -- commands [PAIRS]');
  process.exit(2);
}
const DEPLOY = ['deploy', 'one', 'shop', '--yes'];
const COMMANDS = [['status'], ['validate'], ['plan'], DEPLOY];
const COMPOSE = 'services: {web: {image: "nginx:1.29", ports: ["8080:80"]}, cache: {image: "memcached:1"}}\n';

/** @param {string} checkout */
function openSide(checkout) {
  const cwd = mkdtempSync(join(tmpdir(), 'skep-bench-commands-'));
  const program = resolve(checkout, 'bin/skep.js');
  const env = {
    ...process.env,
    BENCH_SKEP: baseline,
    XDG_CACHE_HOME: cwd,
    SKEP_WEB: 'off',
    DOCKER_HOST: `unix://${cwd}/none.sock`,
  };
  mkdirSync(join(cwd, 'shop'));
  writeFileSync(join(cwd, 'shop/compose.yaml'), COMPOSE);

  /**
   * Runs a command, and returns its CPU time in ms, with that of its children.
   * @param {string[]} args
   */
  function run(args) {
    const timed = ['-c', 'TIMEFORMAT="%U %S"; time "$@" 2>&1', 'bash', process.execPath, program, ...args];
    const { status, stdout, stderr } = spawnSync('bash', timed, { cwd, env, encoding: 'utf8' });
    if (status !== 0) throw new Error(`skep ${args.join(' ')} failed: ${stdout}`);
    return stderr.split(' ').reduce((sum, seconds) => sum + 1_000 * Number(seconds), 0);
  }
  run(['create', 'one', '--provider', 'simulated', '--set', 'spec.simulated.bootTime=100ms']);
  const controller = spawn(process.execPath, [program, 'run'], { cwd, env, stdio: 'ignore' });
  const exited = once(controller, 'exit');
  async function close() {
    controller.kill();
    await exited;
    rmSync(cwd, { recursive: true });
  }
  return { run, close };
}

/** @param {number[]} values */
const median = (values) => values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];

const sides = [root, baseline].map(openSide);
try {
  // This also fills the compile cache.
  for (const { run } of sides) for (const args of [['wait', 'one'], DEPLOY, ...COMMANDS]) run(args);
  console.log(host());
  for (const args of COMMANDS) {
    const times = Array.from({ length: pairs }, () => sides.map(({ run }) => run(args)));
    const [own, other] = [0, 1].map((side) => Math.round(median(times.map((pair) => pair[side]))));
    const ratio = median(times.map(([a, b]) => a / b)).toFixed(2);
    console.log(`skep ${args[0]}: ${own} ms of CPU time, baseline ${other} ms, ratio ${ratio}`);
  }
} finally {
  for (const { close } of sides) await close();
}
