import { randomBytes } from 'node:crypto';
import type { Context, Hono } from 'hono';
import { HTTPException } from 'hono/http-exception';
import { z } from 'zod';
import { describeError } from '../../base/events.ts';
import { withTimeout } from '../../base/limit.ts';
import { describeProblem } from '../../model/problem.ts';
import type { ServiceAccess } from '../../operations/services/access.ts';
import { type LogRequest, readLogs } from '../../operations/services/logs.ts';
import { FORM } from '../api.ts';
import type { WebDependencies, WebEnv } from '../dependencies.ts';
import {
  logsQuerySchema,
  restartRequestSchema,
  toLogsResponse,
  toRestartResponse,
  toServiceResponse,
} from './api-schema.ts';
import { type KnownService, type LiveServices, READ_TIMEOUT_MS } from './live-services.ts';
import { streamLogs } from './log-stream.ts';

type RequestContext = Context<WebEnv>;

/** Each reader holds a connection for every task, and uses CPU time of the controller's process. */
export const MAX_LOG_READERS = 8;
const PATH = '/api/clusters/:name/services/:service';

const refusal = (status: 400 | 401 | 403 | 404 | 415 | 429 | 503, message: string) =>
  new HTTPException(status, { message });

/** The JSON API for one service: details, logs and restarts. */
export function addServiceApi(app: Hono<WebEnv>, { clock }: WebDependencies, services: LiveServices): void {
  let logReaders = 0;

  async function requestedService(c: RequestContext): Promise<KnownService> {
    const [cluster = '', name = ''] = [c.req.param('name'), c.req.param('service')];
    const service = await services.find(cluster, name);
    if (service === null) throw refusal(404, `cluster ${cluster} has no service ${name}`);
    c.header('Cache-Control', 'no-store');
    return service;
  }

  /** Checks the request, and takes one of the reader slots. The caller must release it. */
  async function openLogs(c: RequestContext) {
    // Logs may contain secrets, so neither a view token nor a local connection is enough.
    actorOf(c);
    const query = logsQuerySchema.safeParse(c.req.query());
    if (!query.success) throw refusal(400, z.prettifyError(query.error));
    const service = await requestedService(c);
    const access = accessOf(service);
    if (logReaders >= MAX_LOG_READERS)
      throw refusal(429, `${MAX_LOG_READERS} clients are already reading logs: close another tab and try again`);
    logReaders += 1;
    const request: LogRequest = { tail: query.data.tail, filter: query.data.filter, taskId: query.data.task };
    return { access, service: service.name, request, release: () => void logReaders-- };
  }

  app.get(PATH, async (c) => {
    const service = await requestedService(c);
    const details = await services.details(service, { waitForLoad: true });
    if (details === undefined) throw refusal(503, 'the swarm has not responded');
    const usage = (await services.usage(service, details.tasks, { waitForLoad: true })) ?? {};
    return c.json(toServiceResponse(details, usage, services.restarts.latest(c.req.param('name'), service.name)));
  });

  app.get(`${PATH}/logs`, async (c) => {
    const { access, service, request, release } = await openLogs(c);
    const stop = AbortSignal.any([services.closed, c.req.raw.signal]);
    const read = await withTimeout(clock, READ_TIMEOUT_MS, stop, (signal) => readLogs(access, service, request, signal))
      .catch((error) => Promise.reject(refusal(503, `the logs cannot be read: ${describeError(error)}`)))
      .finally(release);
    if (!read.ok) throw refusal(read.problem.kind === 'gone' ? 404 : 503, describeProblem(read.problem));
    return c.json(toLogsResponse(read.value));
  });

  app.get(`${PATH}/logs/stream`, async (c) => streamLogs(c, await openLogs(c), services.closed));

  app.post(`${PATH}/restart`, async (c) => {
    const by = actorOf(c);
    if (FORM.test(c.req.header('content-type') ?? ''))
      throw refusal(415, "the content type must be JSON: with curl, add -H 'Content-Type: application/json' -d '{}'");
    const body = restartRequestSchema.safeParse(await c.req.json().catch(() => null));
    if (!body.success) throw refusal(400, z.prettifyError(body.error));
    const service = await requestedService(c);
    const { id = randomBytes(12).toString('hex') } = body.data;
    const started = await services.restarts.start(accessOf(service), service.name, { id, by });
    if (started.ok) services.invalidate(service);
    return started.ok ? c.json(toRestartResponse(started.value), 202) : c.json({ error: started.problem }, 409);
  });
}

/** The name of a user with the `act` permission. Refuses all others. */
function actorOf(c: RequestContext): string {
  const { name, mayAct, byToken } = c.get('asker');
  if (!byToken) c.header('WWW-Authenticate', 'Bearer');
  if (!mayAct || name === null) throw refusal(byToken ? 403 : 401, 'a token with the act permission is required');
  return name;
}

function accessOf({ access }: KnownService): ServiceAccess {
  if (!access.ok) throw refusal(503, access.problem);
  return access.value;
}
