import { randomBytes } from 'node:crypto';
import type { Context, Hono } from 'hono';
import { blamedTaskOf, lastKnownDetails, type ServiceDetails } from '../../operations/services/details.ts';
import type { FailureOutput } from '../../operations/services/logs.ts';
import { printable, printableDeep } from '../../report/printable.ts';
import { serviceRowsOf } from '../../report/services.ts';
import { authorizeForm } from '../access.ts';
import type { WebDependencies, WebEnv } from '../dependencies.ts';
import { htmlOf, NoSuchPage } from '../parts.tsx';
import { REQUEST_ID } from '../submit-request.ts';
import type { KnownService, LiveServices } from './live-services.ts';
import { createRecentValues } from './recent-values.ts';
import { RestartRefusedPage } from './restart-form.tsx';
import { ServicePage } from './service-page.tsx';

type RequestContext = Context<WebEnv>;

const PATH = '/clusters/:name/services/:service';

/** The page of a service, and its restart form. */
export function addServicePages(app: Hono<WebEnv>, { clock, fleet }: WebDependencies, services: LiveServices): void {
  const recentOutput = createRecentValues<FailureOutput | null>(clock, {
    reuseMs: 10_000,
    waitMs: 1_500,
    maxAgeMs: 60_000,
  });

  const find = (c: RequestContext) => services.find(c.req.param('name') ?? '', c.req.param('service') ?? '');

  function notFound(c: RequestContext) {
    const why = printable(`Cluster ${c.req.param('name')} has no service named ${c.req.param('service')}.`);
    return c.html(htmlOf(<NoSuchPage path={c.req.path} why={why} />, fleet), 404);
  }

  app.get(PATH, async (c) => {
    const service = await find(c);
    if (service === null) return notFound(c);
    const { key, name, file } = service;
    const { mayAct, byToken, formKey } = c.get('asker');
    const live = await services.details(service);
    const details = live ?? whileLoading(service);
    const { tasks } = details;
    const failingTask = blamedTaskOf(details);
    const usage = await services.usage(service, tasks);
    const output =
      mayAct && failingTask
        ? await recentOutput(`${key}/${failingTask.id}`, () => services.failureOutput(service, failingTask))
        : null;
    const restart = services.restarts.latest(file.metadata.name, name);
    const page = (
      <ServicePage
        {...printableDeep({ file, details, restart })}
        isLoading={live === undefined}
        usage={usage}
        output={output ?? null}
        form={{ key: formKey, id: randomBytes(12).toString('hex') }}
        viewer={{ mayAct, byToken, now: clock.now() }}
      />
    );
    // The page may contain log lines, which must not reach the browser's disk cache.
    return c.html(htmlOf(page, fleet), 200, { 'Cache-Control': 'no-store' });
  });

  app.post(`${PATH}/restart`, async (c) => {
    const service = await find(c);
    if (service === null) return notFound(c);
    const { key, request: id } = await c.req.parseBody();
    const refuse = (reason: string, status: 400 | 403 | 409 | 503) => {
      const props = printableDeep({ cluster: service.file.metadata.name, service: service.name, reason });
      return c.html(htmlOf(<RestartRefusedPage {...props} />, fleet), status);
    };
    const user = authorizeForm(c.get('asker'), key);
    if (!user.ok) return refuse(user.problem, 403);
    if (typeof id !== 'string' || !REQUEST_ID.test(id)) return refuse('the form was incomplete', 400);
    if (!service.access.ok) return refuse(service.access.problem, 503);
    const started = await services.restarts.start(service.access.value, service.name, { id, by: user.value });
    if (!started.ok) return refuse(started.problem, 409);
    services.invalidate(service);
    return c.redirect(`../${encodeURIComponent(service.name)}`, 303);
  });
}

/** What the cluster's page showed, until the swarm responds. */
function whileLoading({ name, file: { status } }: KnownService): ServiceDetails {
  const health = serviceRowsOf(status).find((row) => row.name === name)?.health ?? 'Unknown';
  return { ...lastKnownDetails(name, status, 'the swarm has not responded yet'), health };
}
