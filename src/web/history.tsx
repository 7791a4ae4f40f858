import type { Hono } from 'hono';
import type { EventCode } from '../base/events.ts';
import { printableDeep } from '../report/printable.ts';
import { CLUSTER_NAME } from './api-schema.ts';
import type { WebDependencies, WebEnv } from './dependencies.ts';
import { HistoryPage } from './history-page.tsx';
import { type PageCache, sendPage } from './page-cache.ts';
import { htmlOf } from './parts.tsx';

/** Events for requests, commits and their outcomes. All others are intermediate steps or observations. */
export const CHANGES: readonly EventCode[] = [
  ...(['SKP105', 'SKP205', 'SKP206', 'SKP207', 'SKP210', 'SKP211', 'SKP212', 'SKP216', 'SKP221'] as const),
  ...(['SKP306', 'SKP307', 'SKP309', 'SKP507', 'SKP508', 'SKP509'] as const),
];
/** Events per page. */
const PAGE_SIZE = 100;

/** The maximum age of a cached page. */
const REFRESH_MS = 5_000;

export function addHistory(app: Hono<WebEnv>, { clock, events, fleet }: WebDependencies, cache: PageCache): void {
  app.get('/history', async (c) => {
    const cluster = c.req.query('cluster') ?? '';
    const before = Number(c.req.query('before'));
    const query = {
      cluster: CLUSTER_NAME.test(cluster) ? cluster : null,
      all: c.req.query('all') !== undefined,
      before: Number.isSafeInteger(before) && before > 0 ? before : null,
    };
    const { byToken } = c.get('asker');
    const render = async (): Promise<string> => {
      const loaded = await events({
        cluster: query.cluster,
        level: 'info',
        after: 0,
        limit: PAGE_SIZE + 1,
        ...(query.before !== null && { before: query.before }),
        ...(!query.all && { codes: CHANGES }),
      }).catch(() => null);
      const latest = loaded && printableDeep([...loaded].reverse());
      const page = {
        query,
        events: latest?.slice(0, PAGE_SIZE) ?? null,
        isMore: (latest?.length ?? 0) > PAGE_SIZE,
        byToken,
      };
      return htmlOf(<HistoryPage {...page} />, fleet);
    };
    const stamp = async (): Promise<string> => String(Math.floor(clock.now() / REFRESH_MS));
    return sendPage(c, await cache(JSON.stringify(['history', byToken, query]), stamp, render), 'text/html');
  });
}
