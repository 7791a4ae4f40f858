import { Hono, type MiddlewareHandler } from 'hono';
import { bodyLimit } from 'hono/body-limit';
import { HTTPException } from 'hono/http-exception';
import { secureHeaders } from 'hono/secure-headers';
import { getPath } from 'hono/utils/url';
import { describeError } from '../base/events.ts';
import { addAssets } from './assets.ts';
import { type AuthenticationOptions, addAuthentication } from './authentication.tsx';
import type { WebEnv } from './dependencies.ts';
import type { PageCache } from './page-cache.ts';
import { withoutPrivatePath } from './private-path.ts';

const SELF = ["'self'"];
const HEADERS = secureHeaders({
  contentSecurityPolicy: {
    defaultSrc: ["'none'"],
    baseUri: SELF,
    connectSrc: SELF,
    formAction: SELF,
    frameAncestors: ["'none'"],
    imgSrc: SELF,
    scriptSrc: SELF,
    styleSrc: SELF,
  },
  // A referrer would reveal the private path.
  referrerPolicy: 'no-referrer',
  // HSTS is up to the proxy.
  strictTransportSecurity: false,
  // Browsers warn about these two over plain HTTP, and the UI opens no windows.
  crossOriginOpenerPolicy: false,
  originAgentCluster: false,
});
/** A typical request has a few hundred bytes. */
const MAX_BODY_BYTES = 16_384;

/**
 * `bodyLimit` copies a request of unknown length, but the global `Request` cannot copy the server's own request class.
 */
const asPlainRequest: MiddlewareHandler<WebEnv> = async (c, next) => {
  const { url, method, headers, body } = c.req.raw;
  const hasKnownLength = headers.has('content-length') && !headers.has('transfer-encoding');
  if (body && !hasKnownLength)
    c.req.raw = new Request(url, { method, headers: [...headers], body, duplex: 'half' } as RequestInit);
  return next();
};

interface ShellOptions extends AuthenticationOptions {
  readonly cache: PageCache;
  /** The paths whose requests may exceed the usual limit. */
  readonly largeBodies?: { readonly prefix: string; readonly maxBytes: number };
}

/** An app with security headers, a body limit and the assets. Every route that is added to it is authenticated. */
export function createShell(options: ShellOptions): Hono<WebEnv> {
  const { sink, cache, fleet, largeBodies } = options;
  const app = new Hono<WebEnv>({ getPath: (request) => withoutPrivatePath(getPath(request)) });
  app.use(HEADERS, asPlainRequest, (c, next) => {
    const maxSize = largeBodies && c.req.path.startsWith(largeBodies.prefix) ? largeBodies.maxBytes : MAX_BODY_BYTES;
    return bodyLimit({ maxSize })(c, next);
  });
  app.onError((error, c) => {
    if (error instanceof HTTPException) return c.json({ error: error.message || 'refused' }, error.status);
    sink.emit('SKP504', { what: `${c.req.method} ${c.req.path}: ${describeError(error)}` });
    return c.json({ error: 'skep could not handle the request: see its log' }, 500);
  });
  app.get('/healthz', (c) => c.text('ok\n'));
  addAssets(app, cache, fleet?.name);
  addAuthentication(app, options);
  return app;
}
