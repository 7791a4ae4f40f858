import { constants } from 'node:os';
import type { Duplex, Readable } from 'node:stream';
import { CliError, EXIT, Interrupted } from '../../base/exit.ts';
import type { Result } from '../../base/result.ts';
import { dockerEnvFor } from '../../docker/client-env.ts';
import { openManagerSocket } from '../../docker/manager-socket.ts';
import type { Problem } from '../../model/problem.ts';
import { attachedExecOf, verifyExecExited } from '../../operations/containers/verify-exec.ts';
import type { CliContext } from '../context.ts';

export interface DockerTarget {
  /** The node or cluster, for messages. */
  readonly name: string;
  readonly dial: (signal: AbortSignal) => Promise<Result<Duplex, Problem>>;
  /** See `SocketOptions`. */
  readonly errorPrefix?: string;
}

/**
 * Ctrl-C signals the whole process group, and skep may see the client and ssh exit before its own signal arrives. A cut stream is
 * reported only after this time without a signal.
 */
const SIGNAL_DELAY_MS = 500;

/**
 * Runs the docker client against an engine and returns its exit code. The client exits with 0 when a stream is cut or when it is
 * signalled, so this rejects with a `CliError` in those cases.
 * @param prefix is written before each line of output. Without it, the client inherits skep's stdio
 */
export async function runDocker(
  target: DockerTarget,
  args: readonly string[],
  context: CliContext,
  prefix?: string,
): Promise<number> {
  const { clock, signal } = context;
  const connectionErrors: Error[] = [];
  const execs: string[] = [];
  // Never aborted: on a signal, the client is stopped before its connections are closed.
  const socket = await openManagerSocket(target.dial, new AbortController().signal, {
    ...(target.errorPrefix !== undefined && { errorPrefix: target.errorPrefix }),
    onLost: (error) => connectionErrors.push(error),
    onRequest: (head) => execs.push(...attachedExecOf(head)),
  });
  async function verifyStreams(code: number): Promise<void> {
    if (connectionErrors[0])
      throw new CliError(
        `Lost the connection to ${target.name}: ${connectionErrors[0].message}. The output is incomplete, and the command may still be running there.`,
        code || EXIT.failure,
      );
    if (code === 0) for (const id of execs) await verifyExecExited(id, target, context);
  }
  try {
    const code = signal.aborted ? EXIT.failure : await spawnClient(socket.path, args, context, prefix);
    if (signal.aborted) throw interruptionError(signal.reason);
    await verifyStreams(code).catch(async (error: unknown) => {
      await clock.sleep(SIGNAL_DELAY_MS, signal).catch(() => {});
      throw signal.aborted ? interruptionError(signal.reason) : error;
    });
    return code;
  } finally {
    await socket.close();
  }
}

export function interruptionError(reason: unknown): CliError {
  const { message, exitCode } = reason instanceof Interrupted ? reason : new Interrupted('SIGINT');
  return new CliError(`${message}. The output may be incomplete.`, exitCode);
}

/** Returns the client's exit code, or 128 plus the number of the signal that killed it. */
function spawnClient(
  socket: string,
  args: readonly string[],
  { spawn, env, signal, stdout, stderr }: CliContext,
  prefix: string | undefined,
): Promise<number> {
  const stdio = prefix === undefined ? 'inherit' : 'pipe';
  const child = spawn('docker', [...args], { stdio, env: dockerEnvFor(socket, env) });
  if (prefix !== undefined) {
    copyLines(child.stdout, prefix, stdout.write);
    copyLines(child.stderr, prefix, stderr.write);
  }
  const stopSignal = AbortSignal.any([signal, stdout.closed]);
  const stop = () => void child.kill('SIGTERM');
  stopSignal.addEventListener('abort', stop, { once: true });
  return new Promise<number>((resolve, reject) => {
    child.on('error', (error: NodeJS.ErrnoException) => reject(explainSpawnError(error)));
    child.on('close', (code, killedBy) => resolve(code ?? 128 + (killedBy === null ? 0 : constants.signals[killedBy])));
  }).finally(() => stopSignal.removeEventListener('abort', stop));
}

/** Writes whole lines only, so that the lines of concurrent clients do not mix. */
function copyLines(stream: Readable | null, prefix: string, write: (text: string) => void): void {
  let rest = '';
  stream?.setEncoding('utf8').on('data', (text: string) => {
    const lines = text.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    if (lines.length > 0) write(lines.map((line) => `${prefix}${line}\n`).join(''));
  });
  stream?.on('end', () => rest !== '' && write(`${prefix}${rest}\n`));
}

export function explainSpawnError(error: NodeJS.ErrnoException): Error {
  return error.code === 'ENOENT' ? new CliError('The docker client is not in PATH: install docker-cli.') : error;
}
