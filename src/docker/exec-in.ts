import type { Duplex } from 'node:stream';
import type { Engine } from './engine.ts';

/** Starts a command in a running container. Returns its input and output as a stream in Docker's multiplexed format. */
export async function execIn(
  engine: Engine,
  container: string,
  command: readonly string[],
  signal: AbortSignal,
): Promise<Duplex> {
  const { Id } = await engine.call<{ Id: string }>(
    {
      method: 'POST',
      path: `/containers/${container}/exec`,
      body: { AttachStdin: true, AttachStdout: true, AttachStderr: true, Tty: false, Cmd: command },
    },
    signal,
  );
  return engine.hijack({ method: 'POST', path: `/exec/${Id}/start`, body: { Detach: false, Tty: false } }, signal);
}
