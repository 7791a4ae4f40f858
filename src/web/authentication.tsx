import { join } from 'node:path';
import type { Context, Hono } from 'hono';
import { getCookie } from 'hono/cookie';
import { serialize } from 'hono/utils/cookie';
import { authenticateRequest, createGrants, isLocalRequest, type WebUser } from './access.ts';
import type { WebDependencies, WebEnv } from './dependencies.ts';
import { htmlOf } from './parts.tsx';
import type { FindPeerProcess } from './peer-process.ts';
import { privatePathOf, withoutPrivatePath } from './private-path.ts';
import { TokenPage } from './token-page.tsx';

/** The token file. Anyone who can read it could write requests to the same directory anyway. */
export const tokenFile = (stateDir: string): string => join(stateDir, 'web-token');

export interface AuthenticationOptions {
  readonly tokenFile: string;
  /** Tells users where to find a token, if it is not the controller's. */
  readonly tokenHint?: string;
  readonly sink: WebDependencies['sink'];
  readonly fleet?: WebDependencies['fleet'];
  /** Null if clients on this host need a token too. */
  readonly findPeerProcess: FindPeerProcess | null;
  /** Signs every browser in below `privatePathOf` their token. Such an app has no links to share, and no proxy prefix. */
  readonly usesPrivatePath?: boolean;
}

/** Authentication middleware. Rejects unauthorized requests, and passes the user to later handlers. */
export function addAuthentication(
  app: Hono<WebEnv>,
  { tokenFile: file, tokenHint, sink, fleet, findPeerProcess, usesPrivatePath }: AuthenticationOptions,
): void {
  const grants = createGrants(file, sink);
  const refused = new Set<string>();

  async function authenticate(c: Context<WebEnv>, ...tokens: readonly (string | undefined)[]): Promise<WebUser | null> {
    const { socket } = c.env.incoming;
    const user = authenticateRequest(await grants(), {
      ...originOf(c),
      tokens: tokens.filter((token) => token !== undefined),
    });
    if (user === null || user.byToken) return user;
    if (findPeerProcess === null) return null;
    const { description, mayBeProxy } = await findPeerProcess(socket);
    if (!mayBeProxy) return user;
    // Warn once per process, since a proxy may forward requests from the whole internet.
    if (!refused.has(description)) {
      const advice = `"Authorization: Bearer TOKEN" to requests from scripts, with a token from ${file}`;
      sink.emit('SKP506', { what: `${description} may be a proxy. Users must enter their token; add ${advice}` });
    }
    refused.add(description);
    return null;
  }

  /** Stores the token in a cookie and redirects to `next`, which is relative to the home page. */
  async function signIn(c: Context<WebEnv>, token: string, next: string): Promise<Response> {
    const user = await authenticate(c, token);
    if (!user?.byToken) return c.html(htmlOf(<TokenPage hint={tokenHint} depth={0} next={next} isWrong />, fleet), 401);
    const isPrintedLink = c.req.method === 'GET' && new URL(c.req.url).pathname === '/' && isLocalRequest(originOf(c));
    if (isPrintedLink && !usesPrivatePath) {
      // Other ports of this host must not get the cookie. A proxy may still add a prefix, so the private path sets it itself.
      c.header('Set-Cookie', cookie(c, '', 0));
      return c.redirect(`.${privatePathOf(token)}/?${new URLSearchParams({ token, next })}`, 303);
    }
    // Without a Path, the cookie is scoped to the UI's directory, and is not sent to other apps behind the same proxy.
    const path = usesPrivatePath ? privatePathOf(token) : undefined;
    c.header('Set-Cookie', cookie(c, token, COOKIE_MAX_AGE_S, path));
    return c.redirect(`${path ?? '.'}${safeRedirectTarget(next)}`, 303);
  }

  // Handles the link that skep prints. Proxies log URLs, so the form sends the token in its body instead.
  app.get('*', async (c, next) => {
    // Tokens contain no spaces, so this was a decoded `+`.
    const token = c.req.query('token')?.replaceAll(' ', '+');
    if (token === undefined || isApiPath(c.req.path)) return next();
    const { pathname, searchParams } = urlOf(c);
    const target = searchParams.get('next');
    for (const parameter of ['token', 'next']) searchParams.delete(parameter);
    const rest = `${pathname.slice(1)}${searchParams.size > 0 ? `?${searchParams}` : ''}`;
    if (pathname === '/') return signIn(c, token, target ?? rest);
    // The cookie is scoped to the path that sets it, so set it from the home page.
    const up = '../'.repeat(pathname.split('/').length - 2) || './';
    return c.redirect(`${up}?${new URLSearchParams({ token, next: rest })}`, 303);
  });
  app.post('/token', async (c) => {
    const { token, next = '' } = await c.req.parseBody();
    if (typeof token === 'string') return signIn(c, token.trim(), String(next));
    // The logout form sends no token.
    c.header('Set-Cookie', cookie(c, '', 0));
    return c.redirect('./', 303);
  });

  app.use(async (c, next) => {
    const [, bearer] = /^Bearer (\S+)$/i.exec(c.req.header('authorization') ?? '') ?? [];
    // A server on another port of this host may have received the cookie, and could derive the form key from it.
    const isForeignForm = c.req.method === 'POST' && c.req.header('sec-fetch-site') === 'same-site';
    const tokens = [bearer, isForeignForm ? undefined : getCookie(c, cookieName(c))];
    const user = await authenticate(c, ...tokens);
    if (user) {
      c.set('asker', user);
      c.set('reauthenticate', () => authenticate(c, ...tokens));
      return next();
    }
    c.header('WWW-Authenticate', 'Bearer');
    if (isApiPath(c.req.path)) {
      return c.json({ error: 'a token is required: see web-token in the state directory of skep' }, 401);
    }
    const depth = c.req.path.split('/').length - 2;
    return c.html(htmlOf(<TokenPage hint={tokenHint} depth={depth} next={requestedPageOf(c)} />, fleet), 401);
  });

  app.get('/token', (c) => {
    const hasCookie = getCookie(c, cookieName(c)) !== undefined;
    return c.html(
      htmlOf(
        <TokenPage hint={tokenHint} depth={0} next={requestedPageOf(c)} user={c.get('asker')} hasCookie={hasCookie} />,
        fleet,
      ),
    );
  });
}

/** API clients get no HTML, and send their token in a header. */
const isApiPath = (path: string): boolean => path.startsWith('/api/') || path === '/metrics';

const originOf = ({ env: { incoming }, req }: Context<WebEnv>) => ({
  remote: incoming.socket.remoteAddress,
  httpVersion: incoming.httpVersion,
  header: (name: string) => req.header(name),
});

function urlOf(c: Context<WebEnv>): URL {
  const url = new URL(c.req.url);
  url.pathname = withoutPrivatePath(url.pathname);
  return url;
}

/** The page that was requested before the token page was shown. */
function requestedPageOf(c: Context<WebEnv>): string {
  const { pathname, search } = urlOf(c);
  return pathname === '/token' ? (c.req.query('next') ?? '') : `${pathname.slice(1)}${search}`;
}

/** Converts `next` to a path below the home page, which prevents open redirects. */
function safeRedirectTarget(next: string): string {
  const base = 'http://skep/';
  const url = URL.canParse(next, base) ? new URL(next, base) : new URL(base);
  return url.origin === 'http://skep' ? `${url.pathname}${url.search}` : '/';
}

/** The cookie's lifetime, in seconds. */
const COOKIE_MAX_AGE_S = 30 * 24 * 3_600;

/** Cookies are not scoped by port, and a host may run several controllers. */
const cookieName = (c: Context<WebEnv>): string => `skep-${c.env.incoming?.socket.localPort ?? 0}`;

/** SameSite=Lax lets links from chat open the page. Cross-site forms are rejected anyway. */
function cookie(c: Context<WebEnv>, token: string, maxAge: number, path?: string): string {
  const secure = c.req.header('x-forwarded-proto') === 'https';
  return serialize(cookieName(c), token, { httpOnly: true, sameSite: 'Lax', maxAge, secure, ...(path && { path }) });
}
