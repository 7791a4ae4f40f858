// Shared by the benchmarks: an engine like that of the tests, a running controller with its own directories, and statistics.
import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, tmpdir, totalmem } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

export const root = fileURLToPath(new URL('..', import.meta.url));
export const image = process.env.BENCH_IMAGE ?? 'skep-node:28.5';
/** `BENCH_SKEP` names another built checkout to measure. */
export const measured = resolve(process.env.BENCH_SKEP ?? root);
export const program = join(measured, 'bin/skep.js');
const script = `${root}/test/env/engine`;

/**
 * Needs root. `through` may put a proxy between controller and engine: it gets the engine's socket and answers another one.
 * `images`: what the engine holds; see test/env/engine. `env`: more variables for the controller.
 * `skep`: the program of another built checkout. `logLevel`: with `debug`, `steps` can read the controller's log.
 */
export async function openPlace(
  name,
  { through = async (host) => host, images = image.split(':')[1], env = {}, logLevel = 'warn', skep = program } = {},
) {
  const up = execFileSync(script, ['up', name, '--images', images], { encoding: 'utf8' });
  const host = /DOCKER_HOST=(\S+)/.exec(up)[1];
  const net = /SUBNETS=(\d+\.\d+)\./.exec(execFileSync(script, ['env', name], { encoding: 'utf8' }))[1];
  const base = mkdtempSync(join(tmpdir(), 'skep-bench-'));
  const [specs, status, state] = ['clusters', 'status', 'state'].map((folder) => join(base, folder));
  mkdirSync(specs);
  const paths = ['--specs', specs, '--status', status, '--state', state];
  const more = ['--deletion-grace', '1s', '--max-deletions', '1000', '--log-level', logLevel];
  const log = join(base, 'log');
  const controller = spawn(process.execPath, [skep, 'run', ...paths, ...more], {
    cwd: root,
    env: { ...process.env, ...env, DOCKER_HOST: await through(host) },
    stdio: ['ignore', 'ignore', openSync(log, 'w')],
  });
  await sleep(2_000);
  const statusOf = (cluster) => {
    try {
      return JSON.parse(readFileSync(join(status, `${cluster}.json`), 'utf8')).status;
    } catch {
      return null;
    }
  };
  // Reading a status takes CPU time too, so a status that takes a minute to change is read more rarely.
  const until = async (cluster, what, check, everyMs = 5) => {
    const end = Date.now() + 400_000;
    while (!check(statusOf(cluster) ?? {})) {
      if (Date.now() > end) throw new Error(`${cluster} is not ${what}: ${statusOf(cluster)?.because}`);
      await sleep(everyMs);
    }
  };
  return {
    env: { ...process.env, DOCKER_HOST: host, SKEP_SPECS: specs, SKEP_STATUS: status, SKEP_STATE: state },
    specs,
    pid: controller.pid,
    paths,
    docker: (...args) => execFileSync(script, ['docker', name, ...args], { encoding: 'utf8' }).trim(),
    /** The n-th network that only this engine uses. */
    subnet: (n) => `${net}.${130 + n}.0/24`,
    /** Puts the file in place with one rename, and answers the time of that by performance.now(). */
    commit(cluster, text) {
      writeFileSync(join(specs, `.${cluster}`), text);
      const began = performance.now();
      renameSync(join(specs, `.${cluster}`), join(specs, `${cluster}.yaml`));
      return began;
    },
    statusOf,
    /** The steps that the controller started since then, in ms since the epoch, each as `[time, kind]`. */
    steps: (since) =>
      readFileSync(log, 'utf8')
        .split('\n')
        .slice(0, -1)
        .flatMap((line) => (line.startsWith('{') ? JSON.parse(line) : []))
        .filter(
          ({ code, durationMs, time }) => code === 'SKP301' && durationMs === undefined && Date.parse(time) >= since,
        )
        .map(({ time, what }) => [Date.parse(time), what]),
    until,
    untilPhase: (cluster, phase) => until(cluster, phase, (seen) => seen.phase === phase),
    async remove(cluster) {
      rmSync(join(specs, `${cluster}.yaml`));
      await until(cluster, 'Deleted', (seen) => seen.phase === 'Deleted');
    },
    async close() {
      controller.kill('SIGTERM');
      await new Promise((resolve) => controller.once('close', resolve));
      execFileSync(script, ['down', name]);
      rmSync(base, { recursive: true, force: true });
    },
  };
}

/** `more`: lines of `spec`, and of `spec.local`. A node needs SYS_PTRACE to exec into a task that runs as another user. */
export function document(name, subnet, managers, workers, { nodeImage = image, spec = '', local = '' } = {}) {
  return `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: ${name}}
spec:
  provider: local
  managers: {count: ${managers}}
  workers: [{name: web, count: ${workers}}]
${spec}  local:
    image: "${nodeImage}"
    privileged: false
    capAdd: [SYS_ADMIN, NET_ADMIN, SYS_PTRACE]
    securityOpt: [seccomp=unconfined, systempaths=unconfined]
    binds: ["/sys/fs/cgroup:/sys/fs/cgroup:rw"]
    subnet: ${subnet}
${local}`;
}

/** Converts a reading of `/proc/uptime`, which containers share with this machine, to ms since the epoch. */
export const timeOfUptime = (seconds) =>
  Date.now() - 1_000 * (Number.parseFloat(readFileSync('/proc/uptime', 'utf8')) - seconds);

/** Prints `[time, label]` pairs in order, in seconds after `began`. */
export function printTimeline(title, began, events) {
  const phases = events
    .toSorted(([a], [b]) => a - b)
    .map(([at, label]) => `${((at - began) / 1_000).toFixed(2)} ${label}`);
  console.log(`  ${title}: ${phases.join(', ')}`);
}

export const percentile = (values, share) =>
  [...values].sort((a, b) => a - b)[Math.min(values.length - 1, Math.ceil(share * values.length) - 1)];

/** The host, on which the figures of benchmarks without an engine depend. */
export const host = () => `${cpus().length} cores, ${Math.round(totalmem() / 2 ** 30)} GiB, node ${process.version}`;

export const machine = () => `${host()}, ${image}`;

/** Runs `skep` and `script` in alternating order, after a pair to warm up; prints each pair, median and p90. */
export async function comparePairs(pairs, skep, script, { warmUps = 1, unit = 'ms' } = {}) {
  console.log(machine());
  const rows = [];
  for (let i = 1 - warmUps; i <= pairs; i++) {
    const first = i % 2 === 0 ? await skep(i) : null;
    const b = await script(i);
    const s = first ?? (await skep(i));
    if (i === 0) continue;
    rows.push({ s, b });
    console.log(`pair ${i}: skep ${s.toFixed(0)} ${unit}, script ${b.toFixed(0)} ${unit}, ratio ${(s / b).toFixed(3)}`);
  }
  const line = (label, values, digits) =>
    console.log(
      `${label}: median ${percentile(values, 0.5).toFixed(digits)}, p90 ${percentile(values, 0.9).toFixed(digits)}`,
    );
  line(
    `skep ${unit}`,
    rows.map((r) => r.s),
    0,
  );
  line(
    `script ${unit}`,
    rows.map((r) => r.b),
    0,
  );
  line(
    'ratio',
    rows.map((r) => r.s / r.b),
    3,
  );
}
