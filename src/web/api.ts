import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Context, Hono } from 'hono';
import { z } from 'zod';
import { describeError } from '../base/events.ts';
import { readStatus } from '../report/status-files.ts';
import { cautionsOf, isActionApplicable } from './actions.ts';
import { CLUSTER_NAME, eventsQuerySchema, intentSchema } from './api-schema.ts';
import type { WebDependencies, WebEnv } from './dependencies.ts';
import { openApiDocument } from './openapi.ts';
import { type PageCache, sendPage, stampOf } from './page-cache.ts';
import { submitRequest } from './submit-request.ts';

/** Content types that a browser sends cross-site without a CORS preflight. */
export const FORM = /^\s*($|(application\/x-www-form-urlencoded|multipart\/form-data|text\/plain)\b)/i;

/** The JSON API: raw status files, events and intents. */
export function addApi(app: Hono<WebEnv>, dependencies: WebDependencies, cache: PageCache): void {
  const { paths } = dependencies;

  async function sendStatusFile(
    c: Context<WebEnv>,
    name: string,
    notFound = { error: `${name} does not exist` },
  ): Promise<Response> {
    const path = join(paths.status, name);
    const read = () => readFile(path, 'utf8').catch(() => '');
    const page = await cache(path, () => stampOf(path), read);
    return page.text === '' ? c.json(notFound, 404) : sendPage(c, page, 'application/json');
  }

  app.get('/api/clusters', (c) => sendStatusFile(c, 'index.json'));
  app.get('/api/source', (c) => sendStatusFile(c, '_source.json'));
  app.get('/api/controller', (c) => sendStatusFile(c, '_controller.json'));
  app.get('/api/clusters/:name', (c) => {
    const name = c.req.param('name');
    return CLUSTER_NAME.test(name) && name !== 'index'
      ? sendStatusFile(c, `${name}.json`, unknownClusterError(name))
      : c.json(unknownClusterError(name), 404);
  });

  app.get('/api/events', async (c) => {
    const query = eventsQuerySchema.safeParse(c.req.query());
    if (!query.success) return c.json({ error: z.prettifyError(query.error) }, 400);
    const { cluster = null, ...rest } = query.data;
    const events = await dependencies.events({ cluster, ...rest }).catch((error) => describeError(error));
    if (typeof events === 'string') return c.json({ error: `events cannot be read: ${events}` }, 503);
    return c.json({
      events: events.map(({ id, at, level, code, cluster, text }) => ({
        id,
        at: new Date(at).toISOString(),
        level,
        code,
        cluster,
        text,
      })),
    });
  });

  app.post('/api/clusters/:name/intents', async (c) => {
    const { name: by, mayAct } = c.get('asker');
    if (!mayAct || by === null) return c.json({ error: 'a token with the act permission is required' }, 403);
    if (FORM.test(c.req.header('content-type') ?? '')) {
      return c.json(
        { error: "the content type must be JSON: with curl, add -H 'Content-Type: application/json'" },
        415,
      );
    }
    const body = intentSchema.safeParse(await c.req.json().catch(() => null));
    if (!body.success) return c.json({ error: z.prettifyError(body.error) }, 400);
    const name = c.req.param('name');
    const status = CLUSTER_NAME.test(name) ? await readStatus(paths.status, name) : null;
    if (status === null) return c.json(unknownClusterError(name), 404);
    const { kind, change, reason = null, until, id = randomBytes(12).toString('hex') } = body.data;
    if (!isActionApplicable(kind, status.status, change)) {
      const lacking = kind === 'rollback' ? 'such stack that can be rolled back' : `hold that ${kind} releases`;
      return c.json({ error: `${name} has no ${lacking}` }, 409);
    }
    const { refusal } = cautionsOf(kind, status, change);
    if (refusal) return c.json({ error: refusal }, 409);
    const request = { kind, id, by, reason, change, until: until === undefined ? null : Date.parse(until) };
    if (request.until !== null && request.until <= dependencies.clock.now()) {
      return c.json({ error: `until: ${until} is in the past` }, 409);
    }
    try {
      await submitRequest(status, request, dependencies);
    } catch (error) {
      return c.json({ error: `could not save the request: ${describeError(error)}` }, 503);
    }
    return c.json({ id }, 202);
  });

  app.get('/api/openapi.json', async (c) => {
    const text = async () => JSON.stringify(openApiDocument(dependencies.version));
    return sendPage(c, await cache('openapi', async () => '', text), 'application/json');
  });
}

const unknownClusterError = (name: string) => ({ error: `cluster ${name} does not exist` });
