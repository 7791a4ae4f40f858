import { once } from 'node:events';
import { chmod, chown, rm, stat } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import process from 'node:process';
import { serveJsonLines } from '../../base/json-lines.ts';
import { shellQuote } from '../../base/shell-quote.ts';
import { writeAtomic } from '../../base/write-atomic.ts';
import type { InstalledCopy } from '../../install/copy/copy.ts';
import type { InstalledLayout } from '../../model/installed/layout.ts';
import { copyRequestSchema, MAX_MESSAGE_BYTES } from '../../model/installed/protocol.ts';

/** Connects stdin and stdout to a Unix socket. */
const RELAY =
  'const s = net.connect(process.argv[1]); process.stdin.pipe(s).pipe(process.stdout); ' +
  's.on("error", () => process.exit(1)).on("close", () => process.stdin.destroy())';

/**
 * Serves the copy's API on its socket. Only this user and the group that owns Docker's socket may connect. That group
 * is root on the server anyway, and includes the user that the other copies log in as.
 */
export async function serveCopy(
  copy: InstalledCopy,
  { socket, relay }: InstalledLayout,
  dockerSocket: string,
): Promise<{ close(): Promise<void> }> {
  const connections = new Set<Socket>();
  const server = createServer((connection) => {
    connections.add(connection);
    void serveJsonLines(connection, MAX_MESSAGE_BYTES, (request, signal) => {
      const parsed = copyRequestSchema.safeParse(request);
      if (parsed.success) return copy.handle(parsed.data, signal);
      const [issue] = parsed.error.issues;
      throw new Error(`invalid request: ${issue?.path.join('.')}: ${issue?.message}`);
    }).then(() => connections.delete(connection));
  });
  await rm(socket, { force: true });
  // The socket is created synchronously, so it is never accessible to others.
  const mask = process.umask(0o177);
  server.listen(socket);
  process.umask(mask);
  await once(server, 'listening');

  async function shareWithDockerGroup(): Promise<void> {
    await chown(socket, -1, (await stat(dockerSocket)).gid);
    await chmod(socket, 0o660);
    clearInterval(retrying);
  }
  // Docker's socket may not exist yet. Until it does, only root can connect.
  const retrying = setInterval(() => void shareWithDockerGroup().catch(() => {}), 5_000).unref();
  await shareWithDockerGroup().catch(() => {});

  const path = shellQuote(socket);
  const node = shellQuote(process.execPath);
  const script = `#!/bin/sh\n[ -S ${path} ] && exec ${node} -e ${shellQuote(RELAY)} ${path}\n`;
  // Only needed if sshd forbids forwarding. A full disk must not keep the copy from starting.
  await writeAtomic(relay, script, 0o755).catch(() => {});
  return {
    async close() {
      clearInterval(retrying);
      for (const connection of connections) connection.destroy();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}
