import type { Server as HttpServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createAdaptorServer } from '@hono/node-server';
import { Hono } from 'hono';

export interface Server {
  /** Such as `http://127.0.0.1:7538/k3v9x2m4p8qa`. */
  readonly url: string;
  close(): Promise<void>;
}

/**
 * Serves the AWS API on loopback under a secret path. A region can do anything that Docker can, and other local users
 * and web pages can also reach the port.
 *
 * @param port 0 for any free port
 */
export async function serveOnLoopback(app: Hono, secret: string, port: number): Promise<Server> {
  const { fetch } = new Hono({ strict: false })
    .route(`/${secret}`, app)
    .notFound((c) => c.text('This URL is incomplete. Use the one that skep cloudformation serve prints.\n', 404));
  const server = createAdaptorServer({ fetch, overrideGlobalObjects: false }) as HttpServer;
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, '127.0.0.1', resolve);
  });
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/${secret}`,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}
