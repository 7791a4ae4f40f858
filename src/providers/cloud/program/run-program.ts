import { spawn } from 'node:child_process';
import { started } from '../../../base/assert-spawned.ts';
import type { Clock } from '../../../base/clock.ts';
import { SLEEP_CANCELLED } from '../../../base/clock.ts';
import { withOutboundSettings } from '../../../base/http/trust.ts';
import { type Asker, type ProgramAnswer, parseAnswer, type Request, requestText, unclear } from './protocol.ts';
import { failureReasonOf, withoutSecrets } from './without-secrets.ts';

/** A cloud query takes seconds, but creating or deleting a machine may take minutes. */
const QUERY_TIMEOUT_MS = 60_000;
const MUTATION_TIMEOUT_MS = 15 * 60_000;
/** Grace period for a plugin to exit cleanly. */
const GRACE_MS = 30_000;
/** A plugin's child processes may hold its output open after it exits. Its own response has arrived by this time. */
const OUTPUT_DRAIN_MS = 1_000;
const MAX_OUTPUT = 16 * 1024 * 1024;
const MAX_STDERR = 64 * 1024;
/** How many characters of a non-JSON response are quoted, to show its source. */
const EXCERPT_LENGTH = 60;

/** The command line of a plugin. */
export interface ProgramFile {
  readonly command: string;
  readonly args: readonly string[];
}

interface RunOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  /** Called with all of the plugin's output. */
  readonly hear?: (text: string) => void;
  /** The timeout in ms. Defaults to the one in docs/guides/clouds.md. */
  readonly limitMs?: number | undefined;
  /** The time between SIGTERM and SIGKILL. */
  readonly graceMs?: number | undefined;
}

/**
 * Sends one request to a plugin and waits for it to exit. Never rejects: failures are returned as error responses. On a
 * timeout or abort, the plugin has 30 s to exit before it is killed.
 */
export const runProgram = (...how: Parameters<typeof run>): Promise<ProgramAnswer> =>
  // Node throws some spawn errors synchronously, and emits others later.
  run(...how).catch((error: Error) => unclear(spawnErrorMessage(error)));

const spawnErrorMessage = ({ message }: Error): string => `the plugin could not be started: ${message}`;

async function run(
  { command, args }: ProgramFile,
  asker: Asker,
  request: Request,
  { env, clock, hear = () => {}, graceMs = GRACE_MS, ...options }: RunOptions,
  signal: AbortSignal,
): Promise<ProgramAnswer> {
  // Use a separate process group, so that Ctrl-C reaches only skep, which then terminates the plugin.
  const child = started(
    spawn(command, args, { env: withOutboundSettings(env), cwd: '/', detached: true, stdio: ['pipe', 'pipe', 'pipe'] }),
  );
  const over = new AbortController();
  const ended = new Promise<string | null>((resolve) => {
    child.once('error', (error: Error) => resolve(spawnErrorMessage(error)));
    child.once('close', (code, by) => resolve(code === 0 ? null : `it exited with ${code ?? by}`));
  }).finally(() => over.abort(SLEEP_CANCELLED));
  const closeOutput = (): void => [child.stdout, child.stderr].forEach((stream) => void stream.destroy());
  child.once('exit', (code) => {
    if (code === 0) clock.sleep(OUTPUT_DRAIN_MS, over.signal).then(closeOutput, () => {}); // the output closed by itself
  });
  const kill = (how: NodeJS.Signals): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, how);
    } catch {
      // already exited
    }
  };
  let out = '';
  let said = '';
  let isTooLong = false;
  child.stdout.setEncoding('utf8').on('data', (more: string) => {
    hear(more);
    out += more;
    if (out.length <= MAX_OUTPUT) return;
    isTooLong = true;
    out = '';
    kill('SIGKILL');
  });
  child.stderr.setEncoding('utf8').on('data', (more: string) => {
    hear(more);
    said = (said + more).slice(-MAX_STDERR);
  });
  child.stdin.on('error', () => {}); // the plugin exited before reading all input; its response reports why
  child.stdin.end(requestText(asker, request));

  const limitMs =
    options.limitMs ?? (request.do === 'list' || request.do === 'about' ? QUERY_TIMEOUT_MS : MUTATION_TIMEOUT_MS);
  let isLate = false;
  const stop = async (): Promise<void> => {
    kill('SIGTERM');
    await clock.sleep(graceMs, over.signal);
    kill('SIGKILL');
    closeOutput();
  };
  clock
    .sleep(limitMs, AbortSignal.any([signal, over.signal]))
    .then(() => {
      isLate = true;
      return stop();
    })
    .catch(() => (over.signal.aborted ? undefined : stop()))
    .catch(() => {}); // the plugin exited in time

  const failure = await ended;
  if (isTooLong) return unclear('the response is too long');
  if (isLate) return unclear(`the plugin did not respond within ${limitMs / 1_000} s`);
  const reason = failureReasonOf(said, env);
  if (failure !== null) return unclear(reason === null ? failure : `${failure}: ${reason}`);
  const answer = parseAnswer(request.do, out, () => withoutSecrets(out, env).slice(0, EXCERPT_LENGTH));
  if (!('error' in answer)) return answer;
  return { error: { ...answer.error, message: withoutSecrets(answer.error.message, env) } };
}
