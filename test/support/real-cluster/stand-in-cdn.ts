import { once } from 'node:events';
import { createServer, type RequestListener, request } from 'node:http';
import { createServer as createTlsServer, request as requestOverTls } from 'node:https';
import { generatePlaceholder } from '../../../src/controller/sites/certificates.ts';

/**
 * A CDN on ports 80 and 443 of a loopback address. In the mode `redirect`, it sends HTTP clients to HTTPS, and forwards
 * over TLS without verifying the origin. In the mode `plain`, it forwards everything to the origin's port 80.
 */
export async function startCdn(address: string, origin: string, mode: 'redirect' | 'plain') {
  const forward =
    (protocol: string): RequestListener =>
    (incoming, outgoing) => {
      const { method, url: path, headers, socket } = incoming;
      const chain = [headers['x-forwarded-for'] ?? [], socket.remoteAddress].flat().join(', ');
      const options = {
        ...{ host: origin, method, path, agent: false, servername: headers.host, rejectUnauthorized: false },
        ...(origin.startsWith('127.') && { localAddress: address }),
        headers: { ...headers, 'x-forwarded-for': chain, 'x-forwarded-proto': protocol },
      };
      const sent = (mode === 'plain' ? request : requestOverTls)(options, (response) =>
        response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers)),
      );
      incoming.pipe(
        sent.on('error', () => (outgoing.headersSent ? outgoing.destroy() : outgoing.writeHead(521).end())),
      );
    };
  const redirect: RequestListener = ({ headers, url }, response) =>
    response.writeHead(301, { location: `https://${headers.host?.replace(/:80$/, '')}${url}` }).end();
  const blocked = { userAgent: null as string | null, requests: 0 };
  const guarded =
    (listener: RequestListener): RequestListener =>
    (incoming, outgoing) => {
      if (incoming.headers['user-agent'] !== blocked.userAgent) return listener(incoming, outgoing);
      blocked.requests += 1;
      outgoing.writeHead(403).end();
    };
  const pem = generatePlaceholder('cdn.test');
  const servers = [
    createServer(guarded(mode === 'plain' ? forward('http') : redirect)).listen(80, address),
    createTlsServer({ cert: pem, key: pem }, guarded(forward('https'))).listen(443, address),
  ];
  await Promise.all(servers.map((server) => once(server, 'listening')));
  return {
    /** Set `userAgent` to answer its requests with 403, like a rule against bots. */
    blocked,
    stop(): void {
      for (const server of servers) server.close().closeAllConnections();
    },
  };
}
