import type { Hono } from 'hono';
import { addApi } from './api.ts';
import { tokenFile } from './authentication.tsx';
import { addCloudFormationPages } from './cloudformation/routes.tsx';
import type { WebDependencies, WebEnv } from './dependencies.ts';
import { addHistory } from './history.tsx';
import { createPageCache } from './page-cache.ts';
import { addPages } from './pages.tsx';
import { htmlOf, NoSuchPage } from './parts.tsx';
import { createFindPeerProcess } from './peer-process.ts';
import { addServiceApi } from './service/api.ts';
import { createLiveServices } from './service/live-services.ts';
import { addServicePages } from './service/routes.tsx';
import { createShell } from './shell.ts';

/**
 * All routes. Links are relative, so the UI works under any proxy path prefix.
 * @param closed stops the work that outlives a request
 */
export function createApp(
  dependencies: WebDependencies,
  findPeerProcess = createFindPeerProcess(),
  closed = new AbortController().signal,
): Hono<WebEnv> {
  const { clock, sink, fleet, paths } = dependencies;
  const cache = createPageCache(clock);
  const app = createShell({ sink, fleet, cache, findPeerProcess, tokenFile: tokenFile(paths.state) });
  app.notFound((c) => {
    const { path } = c.req;
    const allowed = /^\/api\/.*\/(intents|restart)$/.test(path) ? ['POST'] : ['GET', 'HEAD'];
    // Pages also accept form posts.
    const isAllowed = allowed.includes(c.req.method) || (c.req.method === 'POST' && !path.startsWith('/api/'));
    if (!isAllowed)
      return c.json({ error: `${path} accepts only ${allowed.join(' and ')}` }, 405, { Allow: allowed.join(', ') });
    if (path.startsWith('/api/'))
      return c.json({ error: `${path} does not exist: /api/openapi.json lists the available endpoints` }, 404);
    // Relative, like all links, because only the proxy knows the path prefix.
    const [, last] = /([^/]+)\/$/.exec(path) ?? [];
    if (c.req.method === 'GET' && last !== undefined) return c.redirect(`../${last}`, 308);
    return c.html(htmlOf(NoSuchPage({ path, why: 'Perhaps the address was mistyped.' }), fleet), 404);
  });
  addPages(app, dependencies, cache);
  addHistory(app, dependencies, cache);
  addApi(app, dependencies, cache);
  const services = createLiveServices(dependencies, closed);
  addServicePages(app, dependencies, services);
  addServiceApi(app, dependencies, services);
  addCloudFormationPages(app, dependencies, closed);
  app.get('/metrics', async (c) => {
    const { contentType, text } = await dependencies.metrics.read();
    return c.body(text, 200, { 'Content-Type': contentType });
  });
  return app;
}
