import { spawn } from 'node:child_process';
import { assertSpawned } from '../../../base/assert-spawned.ts';
import type { Clock } from '../../../base/clock.ts';
import { SLEEP_CANCELLED } from '../../../base/clock.ts';
import { withOutboundSettings } from '../../../base/http/trust.ts';
import {
  type PluginRequest,
  type PluginResponse,
  parseResponse,
  type Requester,
  requestText,
  unclear,
} from './protocol.ts';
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
export interface PluginCommand {
  readonly command: string;
  readonly args: readonly string[];
}

interface RunOptions {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  /** Called with all of the plugin's output. */
  readonly hear?: (text: string) => void;
  /** The timeout in ms. Defaults to the one in docs/reference/cloud-plugins.md. */
  readonly limitMs?: number | undefined;
  /** The time between SIGTERM and SIGKILL. */
  readonly graceMs?: number | undefined;
}

/**
 * Sends one request to a plugin and waits for it to exit. Never rejects: failures are returned as error responses. On a
 * timeout or abort, the plugin has 30 s to exit before it is killed.
 */
export const runProgram = (...args: Parameters<typeof run>): Promise<PluginResponse> =>
  // Node throws some spawn errors synchronously, and emits others later.
  run(...args).catch((error: Error) => unclear(spawnErrorMessage(error)));

const spawnErrorMessage = ({ message }: Error): string => `the plugin could not be started: ${message}`;

async function run(
  { command, args }: PluginCommand,
  requester: Requester,
  request: PluginRequest,
  { env, clock, hear = () => {}, graceMs = GRACE_MS, ...options }: RunOptions,
  signal: AbortSignal,
): Promise<PluginResponse> {
  // Use a separate process group, so that Ctrl-C reaches only skep, which then terminates the plugin.
  const child = assertSpawned(
    spawn(command, args, { env: withOutboundSettings(env), cwd: '/', detached: true, stdio: ['pipe', 'pipe', 'pipe'] }),
  );
  const exited = new AbortController();
  const exit = new Promise<string | null>((resolve) => {
    child.once('error', (error: Error) => resolve(spawnErrorMessage(error)));
    child.once('close', (code, exitSignal) => resolve(code === 0 ? null : `it exited with ${code ?? exitSignal}`));
  }).finally(() => exited.abort(SLEEP_CANCELLED));
  const closeOutput = (): void => [child.stdout, child.stderr].forEach((stream) => void stream.destroy());
  child.once('exit', (code) => {
    if (code === 0) clock.sleep(OUTPUT_DRAIN_MS, exited.signal).then(closeOutput, () => {}); // the output closed by itself
  });
  const kill = (killSignal: NodeJS.Signals): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, killSignal);
    } catch {
      // already exited
    }
  };
  let stdout = '';
  let stderr = '';
  let isTooLong = false;
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    hear(chunk);
    stdout += chunk;
    if (stdout.length <= MAX_OUTPUT) return;
    isTooLong = true;
    stdout = '';
    kill('SIGKILL');
  });
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
    hear(chunk);
    stderr = (stderr + chunk).slice(-MAX_STDERR);
  });
  child.stdin.on('error', () => {}); // the plugin exited before reading all input; its response reports why
  child.stdin.end(requestText(requester, request));

  const limitMs =
    options.limitMs ?? (request.do === 'list' || request.do === 'about' ? QUERY_TIMEOUT_MS : MUTATION_TIMEOUT_MS);
  let hasTimedOut = false;
  const stop = async (): Promise<void> => {
    kill('SIGTERM');
    await clock.sleep(graceMs, exited.signal);
    kill('SIGKILL');
    closeOutput();
  };
  clock
    .sleep(limitMs, AbortSignal.any([signal, exited.signal]))
    .then(() => {
      hasTimedOut = true;
      return stop();
    })
    .catch(() => (exited.signal.aborted ? undefined : stop()))
    .catch(() => {}); // the plugin exited in time

  const failure = await exit;
  if (isTooLong) return unclear('the response is too long');
  if (hasTimedOut) return unclear(`the plugin did not respond within ${limitMs / 1_000} s`);
  const reason = failureReasonOf(stderr, env);
  if (failure !== null) return unclear(reason === null ? failure : `${failure}: ${reason}`);
  const response = parseResponse(request.do, stdout, () => withoutSecrets(stdout, env).slice(0, EXCERPT_LENGTH));
  if (!('error' in response)) return response;
  return { error: { ...response.error, message: withoutSecrets(response.error.message, env) } };
}
