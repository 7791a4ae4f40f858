import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Duplex } from 'node:stream';
import { assertSpawned } from '../../../base/assert-spawned.ts';
import type { Clock } from '../../../base/clock.ts';
import { RequestTimeoutError, withTimeout } from '../../../base/limit.ts';
import { lastLine, tailOf } from '../../../base/tail.ts';
import { NotReached } from '../../../docker/not-reached.ts';
import { ON_SERVER } from '../../../model/commands.ts';
import type { PortRef } from '../../refs.ts';
import type { Spawn } from './engine-by-ssh.ts';
import { createEngineStreams, type EngineStreams } from './engine-streams.ts';
import type { OpenLogin } from './login-cache.ts';
import { createPortStreams } from './port-by-ssh.ts';
import {
  type Greeting,
  greetingArgs,
  multiplexedGreetingArgs,
  parseGreeting,
  type SshSession,
  type SshTarget,
} from './ssh-args.ts';
import { loginTimeoutError, parseSshError } from './ssh-errors.ts';

/** Timeout for connecting, logging in and receiving the greeting. ssh's own 5 s timeout ends at the server's banner. */
const LOGIN_TIMEOUT_MS = 15_000;
/** Timeout for a later greeting over the open connection. */
const GREETING_TIMEOUT_MS = 3_000;

/** An SSH master connection to a host, which carries streams to its engine. */
export interface Tunnel extends OpenLogin, EngineStreams {
  /** Opens a TCP connection from the host. If the host cannot connect, the stream fails. */
  connectTo(destination: PortRef): Promise<Duplex>;
  /** The ControlPath through which other ssh processes share this connection. */
  readonly control: string;
  /** The host's own address on this connection. */
  readonly address: string;
  /** Whether the user could access a running engine at the login. */
  readonly hasEngine: boolean;
  /** Asks the host for a new greeting. */
  greet(signal: AbortSignal, limitMs?: number): Promise<Greeting>;
}

const NO_ENGINE_MESSAGES = {
  bare: () => 'Docker is not installed',
  none: () =>
    `its Docker is not running: ${ON_SERVER.startEngine()} on the host starts it, and ${ON_SERVER.showEngineLog()} shows why it stopped`,
  no: (user: string) =>
    `${user} has no permission to use the Docker socket on the host: ${ON_SERVER.allowDocker(user)}`,
} as const;

/** The login succeeded, but there is no Docker that the user can access. */
export class NoEngine extends NotReached {
  readonly engine: keyof typeof NO_ENGINE_MESSAGES;
  constructor(engine: keyof typeof NO_ENGINE_MESSAGES, user: string) {
    super(NO_ENGINE_MESSAGES[engine](user), { kind: 'docker-silent' });
    this.engine = engine;
  }
}

export interface TunnelOptions {
  readonly target: SshTarget;
  /** The absolute path of the socket that ssh creates. */
  readonly socket: string;
  readonly session: SshSession;
  /** ssh options that take precedence over all others. */
  readonly priorityOptions?: readonly string[];
  /** The ControlPath of an open connection to the host, which the tunnel uses instead of logging in. */
  readonly master?: string;
}

const withoutNewKeyWarning = (stderr: string): string => stderr.replace(/^Warning: Permanently added .*/gm, '');

/** A forced command often explains itself, as cloud-init's does with `Please login as the user "ubuntu"`. */
function noShellError(output: string): NotReached {
  const said = lastLine(output)
    .replace(/\p{Cc}/gu, ' ')
    .slice(0, 200);
  const reason = said === '' ? 'skep needs a shell on the host' : `the server said: ${said}`;
  return new NotReached(`the login succeeded, but no command ran: ${reason}`, { kind: 'login-refused' });
}

/** Rejects with a user-facing message if the login fails or there is no engine. */
export async function openTunnel(
  { target, socket, session, priorityOptions = [], master }: TunnelOptions,
  clock: Clock,
  signal: AbortSignal,
  run: Spawn = spawn,
): Promise<Tunnel> {
  const control = master ?? `${socket}.ssh`;
  // When an option is given twice, ssh takes the first.
  const options = [...priorityOptions, 'ControlMaster=yes', `ControlPath=${control}`];
  const args = master
    ? [...multiplexedGreetingArgs(master)]
    : [...options.flatMap((option) => ['-o', option]), ...greetingArgs(target, session)];
  const child = assertSpawned(run('ssh', args, { stdio: ['pipe', 'pipe', 'pipe'] }));
  const { stdin, stdout, stderr } = child;
  if (!stdin || !stdout || !stderr) throw new Error('ssh was started without pipes');
  const stderrTail = tailOf(stderr);
  const stdoutTail = tailOf(stdout);
  stdin.on('error', () => {}); // reported when ssh exits
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  const failed = new Promise<never>((_, reject) => {
    child.once('error', (error: NodeJS.ErrnoException) =>
      reject(
        new NotReached(error.code === 'ENOENT' ? 'ssh was not found in PATH' : error.message, {
          kind: 'ssh-not-started',
        }),
      ),
    );
    // ssh exits with 255 for its own errors. Any other code is the remote command's.
    child.once('close', (code) => {
      const isSshError = code === 255 || code === null;
      reject(
        isSshError
          ? parseSshError(stderrTail(), target)
          : noShellError(stdoutTail().trim() || withoutNewKeyWarning(stderrTail())),
      );
    });
  });
  failed.catch(() => {}); // reported below, or the tunnel simply ended
  const greetings = greetingsIn(stdout);
  const next = async (): Promise<Greeting> => {
    const { value } = await Promise.race([greetings.next(), failed]);
    return value ?? failed;
  };
  try {
    const greeting = await withTimeout(clock, LOGIN_TIMEOUT_MS, signal, next);
    const { engine, user } = greeting;
    if (engine !== 'yes' && engine !== 'off' && !target.mayUseClient) throw new NoEngine(engine, user);
    const greet = (innerSignal: AbortSignal, limitMs = GREETING_TIMEOUT_MS): Promise<Greeting> => {
      stdin.write('\n');
      return withTimeout(clock, limitMs, innerSignal, next);
    };
    const isListening = async (): Promise<boolean> => (await greet(signal)).engine === 'yes';
    const canAccessSocket = engine === 'yes' || engine === 'off';
    const streams = { canAccessSocket, socket, control, isListening, clock, signal, run };
    return {
      ...createEngineStreams(streams),
      connectTo: createPortStreams({ socket, control }, { clock, signal, run }),
      control,
      address: greeting.address,
      hasEngine: engine === 'yes',
      greet,
      ended,
      close: () => void child.kill(),
    };
  } catch (error) {
    child.kill();
    signal.throwIfAborted();
    if (!(error instanceof RequestTimeoutError)) throw error;
    const errors = withoutNewKeyWarning(stderrTail());
    throw errors.trim() === '' ? loginTimeoutError(error.message) : parseSshError(errors, target);
  }
}

async function* greetingsIn(stdout: NonNullable<ChildProcess['stdout']>): AsyncGenerator<Greeting, undefined> {
  for await (const line of createInterface({ input: stdout })) {
    const greeting = parseGreeting(line);
    if (greeting) yield greeting;
  }
  return undefined;
}
