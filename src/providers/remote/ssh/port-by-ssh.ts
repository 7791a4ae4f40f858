import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { assertSpawned } from '../../../base/assert-spawned.ts';
import type { PortRef } from '../../refs.ts';
import type { Spawn, SshOptions } from './engine-by-ssh.ts';
import { runSsh } from './run-ssh.ts';
import { multiplexArgs } from './ssh-args.ts';

/**
 * Opens a TCP connection from a host to an address, with `ssh -W` over the master connection at `control`. The stream
 * fails if the host cannot connect or its SSH server forbids port forwarding.
 */
export const portBySsh = (control: string, destination: PortRef, run: Spawn = spawn): Duplex =>
  streamBySsh(['-W', hostAndPort(destination), ...multiplexArgs(control)], describeFailure(destination), run);

const hostAndPort = ({ address, port }: PortRef): string =>
  `${address.includes(':') ? `[${address}]` : address}:${port}`;

/** Over a master connection, ssh reports the same error for both causes. */
const describeFailure = (destination: PortRef): string =>
  `nothing responds at ${hostAndPort(destination)}, or the ssh server does not allow port forwarding (AllowTcpForwarding)`;

/** The master creates the socket without contacting the host. */
const FORWARD_TIMEOUT_MS = 5_000;

/**
 * Opens TCP connections over the master connection at `control`. A polled port is forwarded once, to a local socket whose
 * path starts with `socket`, so that its connections start no process.
 */
export function createPortStreams(
  { socket, control }: { readonly socket: string; readonly control: string },
  options: SshOptions,
): (destination: PortRef) => Promise<Duplex> {
  const forwardings = new Map<string, Promise<string>>();
  let count = 0;

  async function forward(target: string): Promise<string> {
    const path = `${socket}.p${count++}`;
    const { code } = await runSsh(
      ['-O', 'forward', '-L', `${path}:${target}`, ...multiplexArgs(control)],
      FORWARD_TIMEOUT_MS,
      options,
    );
    if (code !== 0) throw new Error(`ssh could not forward ${target}`);
    return path;
  }

  return async (destination) => {
    if (!destination.isPolled) return portBySsh(control, destination, options.run);
    const target = hostAndPort(destination);
    const forwarding = forwardings.get(target) ?? forward(target);
    forwardings.set(target, forwarding);
    try {
      const connection = connect(await forwarding);
      await once(connection, 'connect');
      return failingWithoutResponse(connection, describeFailure(destination));
    } catch {
      // A local problem, such as a deleted socket, must not make the port look closed.
      if (forwardings.get(target) === forwarding) forwardings.delete(target);
      return portBySsh(control, destination, options.run);
    }
  };
}

/** ssh accepts each connection to a forwarded socket, and closes it if the host cannot connect. */
function failingWithoutResponse(connection: Socket, failure: string): Duplex {
  const stream = new Duplex({
    read: () => void connection.resume(),
    write: (chunk, encoding, done) => void connection.write(chunk, encoding, () => done()),
    final: (done) => void connection.end(() => done()),
    destroy(error, done) {
      connection.destroy();
      done(error);
    },
  });
  connection.on('data', (chunk) => stream.push(chunk) || connection.pause());
  connection.on('error', () => {}); // handled by the close event
  connection.once('close', () => (connection.bytesRead > 0 ? stream.push(null) : stream.destroy(new Error(failure))));
  return stream.on('error', () => {}); // the caller may have given up meanwhile
}

/** The stdin and stdout of ssh as one stream, which fails with `failure` if ssh does. */
export function streamBySsh(args: readonly string[], failure: string, run: Spawn = spawn): Duplex {
  const child = assertSpawned(run('ssh', [...args], { stdio: ['pipe', 'pipe', 'pipe'] }));
  const { stdin, stdout, stderr } = child;
  if (!stdin || !stdout || !stderr) throw new Error('ssh was started without pipes');
  stderr.resume();
  stdin.on('error', () => {}); // reported when ssh exits
  const stream: Duplex = new Duplex({
    read: () => void stdout.resume(),
    // Ignore write errors: if ssh has exited, its exit code reports why.
    write: (chunk, encoding, done) => void stdin.write(chunk, encoding, () => done()),
    final: (done) => void stdin.end(() => done()),
    destroy(error, done) {
      child.kill();
      done(error);
    },
  });
  stdout.on('data', (chunk) => {
    if (!stream.push(chunk)) stdout.pause();
  });
  child.once('error', (error) => stream.destroy(error));
  child.once('close', (code) => {
    if (code === 0) stream.push(null);
    else stream.destroy(new Error(failure));
  });
  return stream;
}
