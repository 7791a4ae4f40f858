import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createAdaptorServer } from '@hono/node-server';
import type { Hono } from 'hono';
import type { WebAddress } from '../model/web-address.ts';
import type { WebEnv } from './dependencies.ts';

/** More than users keep open, but few enough that a runaway client cannot exhaust the controller's file descriptors. */
const MAX_CONNECTIONS = 1_000;

/** Serves an app. Rejects if the address is in use or not permitted, and reports later errors to `onError`. */
export async function listen(
  { fetch }: Hono<WebEnv>,
  address: WebAddress,
  onError: (error: Error) => void,
): Promise<{ readonly url: string; close(): Promise<void> }> {
  const server = createAdaptorServer({ fetch, overrideGlobalObjects: false }) as Server;
  server.maxConnections = MAX_CONNECTIONS;
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(address.port, address.host, resolve);
  });
  server.on('error', onError);
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://${address.host.includes(':') ? `[${address.host}]` : address.host}:${port}/`,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

/** The link that signs a browser in. Null without a token. */
export const linkWithToken = (url: string, token: string | null): string | null =>
  token && `${url}?token=${encodeURIComponent(token)}`;
