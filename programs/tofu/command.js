import { spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';

/** An error of the protocol. */
export class PluginError extends Error {
  constructor(kind, message) {
    super(message);
    this.kind = kind;
  }
  get answer() {
    return { error: { kind: this.kind, message: this.message } };
  }
}

/** What providers say, in the words of the protocol. The first that fits counts. */
const KINDS = [
  [
    'denied',
    /unauthori[sz]ed|unable to authenticate|invalid token|\b40[13]\b|forbidden|credentials|permission denied/i,
  ],
  [
    'busy',
    /rate.?limit|too many requests|\b429\b|\b50[234]\b|state lock|timed? ?out|connection re|cannot connect|no such host|deadline/i,
  ],
  [
    'full',
    /resource_unavailable|placement|capacity|sold out|currently unavailable|no available|unsupported location|not available in/i,
  ],
];

export const pluginErrorOf = (message) =>
  new PluginError(KINDS.find(([, pattern]) => pattern.test(message))?.[0] ?? 'refused', message);

const COMMANDS = ['tofu', 'terraform'];
/** A second signal makes OpenTofu forget what it is making. */
let running = null;
let isStopped = false;
process.on('SIGTERM', () => {
  if (!isStopped) running?.kill('SIGTERM');
  isStopped = true;
});

/**
 * Runs OpenTofu in the working directory. It has a group of its own, so that no signal for this program reaches the
 * providers, and writes to files, so that it goes on to its end when this program is killed.
 */
export async function tofu(folder, ...args) {
  const files = [join(folder, 'stdout'), join(folder, 'stderr')];
  for (const command of COMMANDS) {
    if (isStopped) throw new PluginError('busy', 'the command was interrupted');
    const outputs = files.map((file) => openSync(file, 'w'));
    const env = { ...process.env, TF_IN_AUTOMATION: '1', TF_INPUT: '0', CHECKPOINT_DISABLE: '1' };
    running = spawn(command, args, { stdio: ['ignore', ...outputs], env, detached: true });
    const ended = await new Promise((resolve) => {
      running.once('error', (error) => resolve({ error }));
      running.once('exit', (code, signal) => resolve({ code, signal }));
    });
    running = null;
    outputs.forEach(closeSync);
    if (ended.error?.code === 'ENOENT') continue;
    if (ended.error) throw ended.error;
    const [out, said] = files.map((file) => readFileSync(file, 'utf8'));
    if (ended.signal) throw new Error(`${command} ${args[0]} was killed by ${ended.signal}`);
    return { out, errors: ended.code === 0 ? [] : errorsIn(out, said) };
  }
  throw new PluginError('refused', `neither ${COMMANDS.join(' nor ')} is in skep's PATH`);
}

/** What it wrote to standard output. Throws why it failed. */
export async function outputOf(...command) {
  const { out, errors } = await tofu(...command);
  const [first] = errors;
  if (first) throw pluginErrorOf(first.message);
  return out;
}

/** Why a run failed: lines of JSON, or a text in a frame. */
function errorsIn(out, said) {
  const lines = out.split('\n').filter((line) => line.startsWith('{"@level":"error"'));
  const found = lines.map((line) => JSON.parse(line).diagnostic).filter(Boolean);
  if (found.length === 0)
    return [{ message: said.replace(/[╷│╵]/g, '').trim() || 'the command failed without an error message' }];
  return found.map(({ summary, detail, address }) => ({
    message: [summary, detail].filter(Boolean).join(': '),
    address,
  }));
}

const RUNS = '.skep';

/** Works in a folder of its own, which has secrets. What killed processes left of theirs is removed. */
export async function inFolder(work) {
  for (const name of readdirSync(RUNS))
    if (/^\d+$/.test(name) && !isAlive(Number(name))) rmSync(join(RUNS, name), { recursive: true, force: true });
  const folder = join(RUNS, `${process.pid}`);
  mkdirSync(folder, { recursive: true });
  try {
    return await work(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function isAlive(pid) {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return error.code === 'EPERM';
  }
}
