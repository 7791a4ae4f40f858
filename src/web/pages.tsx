import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import type { Context, Hono } from 'hono';
import { durationMs } from '../model/cluster-spec/duration.ts';
import type { StatusFile } from '../model/status/status.ts';
import { printable, printableDeep } from '../report/printable.ts';
import { shownStacksOf } from '../report/stacks.ts';
import { isAlive, readController, readStatus } from '../report/status-files.ts';
import { authorizeForm } from './access.ts';
import { ActionPage } from './action-page.tsx';
import {
  type ActionKind,
  cautionsOf,
  isActionApplicable,
  isActionKind,
  retrySubjectOf,
  stackToRollBack,
} from './actions.ts';
import { CLUSTER_NAME } from './api-schema.ts';
import { ClusterPage, type ClusterProps } from './cluster/cluster-page.tsx';
import { StackPage } from './cluster/stack-page.tsx';
import { STATES } from './counts.tsx';
import type { WebDependencies, WebEnv } from './dependencies.ts';
import { FleetPage, FleetProblems } from './fleet-page.tsx';
import { CHANGES } from './history.tsx';
import { type PageCache, sendPage, stampOf } from './page-cache.ts';
import { htmlOf, NoSuchPage } from './parts.tsx';
import { readFleet } from './read-fleet.ts';
import { createSearch } from './search.ts';
import { formStateDigest, REQUEST_ID, submitRequest } from './submit-request.ts';

type RequestContext = Context<WebEnv>;

/** The maximum staleness of ages and events while no status changes. */
const REFRESH_MS = 10_000;
const MAX_SHOWN_EVENTS = 6;
/** The timeline shows deployments. */
const SHOWN_EVENTS = CHANGES.filter((code) => code !== 'SKP211');
const PAUSES = ['1h', '4h', '24h'];

export function addPages(app: Hono<WebEnv>, dependencies: WebDependencies, cache: PageCache): void {
  const { clock, paths, fleet } = dependencies;
  const { status: dir } = paths;
  const search = createSearch(dir);
  /** Changes when one of the files changes, a controller starts or stops, or `REFRESH_MS` elapses. */
  async function stamp(...names: readonly string[]): Promise<string> {
    const files = await stampOf(...names.map((name) => join(dir, name)));
    const alive = isAlive(await readController(dir), clock.now());
    return `${files} ${alive} ${Math.floor(clock.now() / REFRESH_MS)}`;
  }

  /** The only cluster, if there is just one. Its page is then the home page. */
  let onlyCluster: string | null = null;

  const filterOf = (c: RequestContext): string => printable(c.req.query('q')?.trim().slice(0, 100) ?? '');

  app.get('/', async (c) => {
    const { mayAct, byToken } = c.get('asker');
    const query = {
      filter: filterOf(c),
      phase: STATES.find((phase) => phase === c.req.query('phase')) ?? null,
      all: c.req.query('all') !== undefined,
    };
    const page = await cache(
      JSON.stringify(['/', mayAct, byToken, query]),
      () => stamp('index.json', '_source.json', ...(onlyCluster === null ? [] : [`${onlyCluster}.json`])),
      async () => {
        const snapshot = await readFleet(dir);
        onlyCluster = snapshot.rows.length === 1 ? (snapshot.rows[0]?.name ?? null) : null;
        const hits = query.filter === '' ? null : await search([...snapshot.rows, ...snapshot.deleted], query.filter);
        // The filter applies to the only cluster's services and nodes, unless it matches something else.
        const isFirst = hits === null || hits.get(onlyCluster ?? '')?.some(({ kind }) => kind !== 'label');
        if (onlyCluster !== null && isFirst && query.phase === null && !query.all) {
          const above = <FleetProblems snapshot={snapshot} now={clock.now()} />;
          const page = await clusterPage(c, onlyCluster, { filter: query.filter, first: { above } });
          if (page !== '') return page;
        }
        return htmlOf(
          <FleetPage snapshot={snapshot} hits={hits} query={query} viewer={{ mayAct, byToken, now: clock.now() }} />,
          fleet,
        );
      },
    );
    return sendPage(c, page, 'text/html');
  });

  app.get('/clusters', (c) => c.redirect('./', 302));

  app.get('/clusters/:name', async (c) => {
    const { mayAct, byToken } = c.get('asker');
    const name = c.req.param('name');
    const requestId = c.req.query('asked') ?? '';
    const filter = filterOf(c);
    const isRequestPending = REQUEST_ID.test(requestId) && (await dependencies.isWaiting(requestId));
    const showsAllServices = c.req.query('services') === 'all';
    const page = await cache(
      JSON.stringify(['cluster', name, mayAct, byToken, filter, isRequestPending, showsAllServices]),
      () => stamp(`${name}.json`),
      () => clusterPage(c, name, { filter, isRequestPending, showsAllServices }),
    );
    return page.text === '' ? notFound(c, name) : sendPage(c, page, 'text/html');
  });

  app.get('/clusters/:name/stacks/:stack', async (c) => {
    const { mayAct, byToken } = c.get('asker');
    const { name, stack: stackName } = c.req.param();
    const page = await cache(
      JSON.stringify(['stack', name, stackName, mayAct, byToken]),
      () => stamp(`${name}.json`),
      async () => {
        const file = await statusOf(name);
        const stack = file && shownStacksOf(file.status).find((candidate) => candidate.name === stackName);
        if (!stack) return '';
        const viewer = { mayAct, byToken, now: clock.now() };
        const alive = isAlive(await readController(dir), viewer.now);
        return htmlOf(<StackPage {...{ file, stack, viewer, alive }} />, fleet);
      },
    );
    if (page.text !== '') return sendPage(c, page, 'text/html');
    return notFound(c, name, printable(`There is no stack named ${stackName} in ${name}.`));
  });

  app.get('/clusters/:name/do/:kind', async (c) => {
    const name = c.req.param('name');
    const kind = c.req.param('kind');
    const file = isActionKind(kind) ? await statusOf(name) : null;
    if (!isActionKind(kind) || file === null) return notFound(c, name);
    return c.html(await renderActionPage(c, file, kind, c.req.query('change'), null));
  });

  app.post('/clusters/:name/do/:kind', async (c) => {
    const kind = c.req.param('kind');
    const file = isActionKind(kind) ? await statusOf(c.req.param('name')) : null;
    if (!isActionKind(kind) || file === null) return notFound(c, c.req.param('name'));
    const form = await c.req.parseBody();
    const text = (field: string): string => (typeof form[field] === 'string' ? form[field].trim() : '');
    const change = text('change') || undefined;
    const refuse = async (message: string, status: 400 | 403 | 409 | 503) =>
      c.html(await renderActionPage(c, file, kind, change, message, text('reason')), status);
    const user = authorizeForm(c.get('asker'), form.key);
    if (!user.ok) return refuse(`Because ${user.problem}, nothing was done.`, 403);
    const by = user.value;
    if (text('seen') !== formStateDigest(file, kind, change) || !isActionApplicable(kind, file.status, change)) {
      return refuse(
        'The state has changed since you loaded this page, so nothing was done. The current state is shown below.',
        409,
      );
    }
    const { name } = file.metadata;
    if (kind === 'confirm' && text('typed') !== name) {
      return refuse(`Nothing was done: the name you entered does not match ${name}.`, 400);
    }
    const cautions = cautionsOf(kind, file, change);
    if (cautions.refusal) return refuse('Nothing was done.', 409);
    if (cautions.risks.length > 0 && !text('accepted')) return refuse('Nothing was done: accept the risks first.', 400);
    const id = text('id');
    if (!REQUEST_ID.test(id)) return refuse('This form was incomplete, so nothing was done. Try again.', 400);
    const until = PAUSES.includes(text('for')) ? clock.now() + durationMs(text('for')) : null;
    const subject = kind === 'retry' && retrySubjectOf(file.status, change);
    try {
      await submitRequest(
        file,
        { kind, id, by, change, until, reason: text('reason').slice(0, 200) || null, ...(subject && { subject }) },
        dependencies,
      );
    } catch (error) {
      const reason = (error as Error).message;
      return refuse(`skep could not save the request: ${reason}. The command below is equivalent.`, 503);
    }
    return c.redirect(`../../${name}?asked=${id}`, 303);
  });

  /** Returns an empty string if the cluster does not exist. */
  async function clusterPage(
    c: RequestContext,
    name: string,
    overrides: Partial<Pick<ClusterProps, 'filter' | 'isRequestPending' | 'showsAllServices' | 'first'>>,
  ): Promise<string> {
    const { mayAct, byToken } = c.get('asker');
    const file = await statusOf(name);
    if (file === null) return '';
    // Show the current state even if the history is unavailable.
    const eventsQuery = {
      cluster: name,
      level: 'info',
      after: 0,
      limit: MAX_SHOWN_EVENTS,
      codes: SHOWN_EVENTS,
    } as const;
    const events = printableDeep(await dependencies.events(eventsQuery).catch(() => []));
    const controller = await readController(dir);
    const viewer = { mayAct, byToken, now: clock.now() };
    const alive = isAlive(controller, viewer.now);
    const page = {
      filter: '',
      isRequestPending: false,
      showsAllServices: false,
      ...overrides,
      file,
      viewer,
      alive,
      observedUntil: alive ? viewer.now : Date.parse(controller?.beatAt ?? '') || 0,
      events: [...events].reverse(),
    };
    return htmlOf(<ClusterPage {...page} />, fleet);
  }

  /** Null if the cluster does not exist. */
  async function statusOf(name: string): Promise<StatusFile | null> {
    return CLUSTER_NAME.test(name) ? printableDeep(await readStatus(dir, name)) : null;
  }

  async function commitsUndoneBy(file: StatusFile, change: string | undefined, signal: AbortSignal) {
    const stack = stackToRollBack(file.status, change);
    const { commitsToRevert } = await import('../spec-files/stack-commits.ts');
    return stack ? commitsToRevert(paths.specs, file, stack, { env: dependencies.gitEnv ?? {}, signal }) : null;
  }

  const renderActionPage = async (
    c: RequestContext,
    file: StatusFile,
    kind: ActionKind,
    change: string | undefined,
    refusal: string | null,
    reason = '',
  ) => {
    const { mayAct, formKey } = c.get('asker');
    const form = { formKey, id: randomBytes(12).toString('hex'), seen: formStateDigest(file, kind, change) };
    const commits = kind === 'rollback' ? await commitsUndoneBy(file, change, c.req.raw.signal) : null;
    return htmlOf(<ActionPage {...{ file, kind, change, commits, mayAct, refusal, reason, ...form }} />, fleet);
  };

  const notFound = (
    c: RequestContext,
    name: string,
    why = `There is no cluster named ${name}, or the action is unknown.`,
  ) =>
    c.html(
      htmlOf(<NoSuchPage path={c.req.path} why={why} {...(CLUSTER_NAME.test(name) && { cluster: name })} />, fleet),
      404,
    );
}
