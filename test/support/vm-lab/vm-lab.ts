import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';
import type { Workspace } from '../real-cluster/controller-process.ts';

const SCRIPT = fileURLToPath(new URL('../../env/vm-lab.sh', import.meta.url));
/** The unchanged program, with the timeouts that users have. */
const SKEP = fileURLToPath(new URL('../../../bin/skep.js', import.meta.url));

/** vm1 is the manager. */
export const GUESTS = ['vm1', 'vm2', 'vm3'] as const;
export type Guest = (typeof GUESTS)[number];

export const addressOf = (guest: Guest): string => `10.77.0.1${guest.slice(2)}`;

/** Runs `test/env/vm-lab.sh`, and returns its output. Rejects if it fails. */
export const vmLab = (args: readonly string[], input: string | Buffer = ''): Promise<string> =>
  new Promise((resolve, reject) => {
    const child = execFile(SCRIPT, args, { maxBuffer: 2 ** 26 }, (error, stdout) =>
      error ? reject(error) : resolve(stdout.trim()),
    );
    child.stdin?.on('error', () => {}).end(input);
  });

/** Returns a function that runs a shell script as root in the guest. */
export const on =
  (guest: Guest) =>
  (script: string): Promise<string> =>
    vmLab(['ssh', guest, 'sh'], script);

/** Runs a script in a guest, and the second one when the test ends, so that a failure leaves the lab healthy. */
export async function plant(guest: Guest, script: string, undo: string): Promise<void> {
  onTestFinished(async () => void (await on(guest)(`${undo}\ntrue`)), 360_000);
  await on(guest)(`set -e\n${script}`);
}

export const PORT_RULE = '-o docker_gwbridge -p tcp -m tcp --dport 8080 -j DROP';
export const plantPortRule = (guest: Guest) =>
  plant(guest, `iptables -I DOCKER-USER ${PORT_RULE}`, `iptables -D DOCKER-USER ${PORT_RULE}`);

/** Whether an HTTP request from outside the swarm succeeds. */
export const responds = (
  guest: Guest,
  path = '/',
  port = 8080,
  address = addressOf(guest),
  source?: string,
): Promise<boolean> =>
  vmLab([
    'exec',
    'curl',
    '-fsS',
    ...(source ? ['--interface', source] : []),
    '--noproxy',
    '*',
    '-m',
    '10',
    '-o',
    '/dev/null',
    `http://${address}:${port}${path}`,
  ]).then(
    () => true,
    () => false,
  );

/** The series that replaces the guests' Docker 26 in a new lab: `28` or `29`. */
export const LAB_DOCKER = process.env.VM_DOCKER;
/** The guests outlive the test, for inspection and for a rerun of single cases. */
export const KEEPS_LAB = process.env.VM_KEEP === '1';

export const isLabRunning = (): Promise<boolean> =>
  vmLab(['exec', 'true']).then(
    () => true,
    () => false,
  );

export async function stopLabUnlessKept(): Promise<void> {
  if (!KEEPS_LAB) await vmLab(['down']);
}

export const dockerVersionOn = (guest: Guest) => on(guest)("docker version --format '{{.Server.Version}}'");

/**
 * Attaches to a running lab, or starts one with the sample swarm.
 * @returns a function that stops the lab if this call started it
 */
export async function openLab(): Promise<() => Promise<void>> {
  if (await isLabRunning()) {
    if (LAB_DOCKER && !(await dockerVersionOn('vm1')).startsWith(`${LAB_DOCKER}.`))
      throw new Error(`the running lab does not have Docker ${LAB_DOCKER}: run test/env/vm-lab.sh down`);
    return async () => {};
  }
  await vmLab(['up', `${GUESTS.length}`]);
  if (LAB_DOCKER) await vmLab(['docker', LAB_DOCKER]);
  await vmLab(['swarm']);
  return stopLabUnlessKept;
}

/** Starts a process on the lab's network. */
export const startInLab = (...command: readonly string[]) => spawn(SCRIPT, ['exec', ...command]);

/** Starts a skep command on the lab's network. `output` has both streams. */
export function startSkepInLab(workspace: Workspace, command: string, ...args: readonly string[]) {
  const paths = ['--specs', workspace.specs, '--status', workspace.status, '--state', workspace.state];
  const child = spawn(SCRIPT, ['exec', process.execPath, SKEP, command, ...paths, ...args], {
    env: { ...process.env, NO_COLOR: '1' },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  workspace.host(child);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', (text) => (output += text));
  const result = once(child, 'close').then(([code]) => ({ code: code as number | null, output }));
  return { child, result, output: () => output };
}
