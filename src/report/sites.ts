import { problemsOf } from '../model/problems/collect.ts';
import type { HttpCheck } from '../model/sites/http-check.ts';
import { routeUrlOf } from '../model/sites/route.ts';
import type { ClusterStatus } from '../model/status/status.ts';
import { type Branch, branch } from './branch.ts';
import { SEVERITY_STYLE } from './headline.ts';
import type { Tone } from './paint.ts';

export interface ShownSite extends Pick<HttpCheck, 'stack' | 'url' | 'responseMs' | 'certificateExpiresAt'> {
  readonly state: string;
  readonly because: string;
  readonly sign: string;
  readonly tone: Tone;
}

/** The HTTP checks, and the routes that have none yet, as the terminal and the web UI show them, each in the style of its worst problem. */
export function shownSitesOf(status: ClusterStatus): readonly ShownSite[] {
  const { httpChecks = [], routes = [] } = status;
  const unchecked = routes.flatMap((route) =>
    route.state === 'Configured' ? [] : { ...route, url: routeUrlOf(route) },
  );
  if (httpChecks.length + unchecked.length === 0) return [];
  const problems = problemsOf(status).filter(({ source, reason }) => source === 'site' || reason === 'SiteStopped');
  return [...httpChecks, ...unchecked].map((check) => {
    const problem = problems.find(({ subject }) => check.url === subject?.name || hasHost(check, subject?.name));
    const calm = check.state === 'Passing' ? ({ sign: '✓', tone: 'good' } as const) : SEVERITY_STYLE.progress;
    const { sign, tone } = problem ? SEVERITY_STYLE[problem.severity] : calm;
    const state = problem?.reason === 'SiteStopped' ? 'Stopped' : check.state;
    return { ...check, state, because: problem?.cause ?? check.because, sign, tone };
  });
}

const hasHost = ({ url }: Pick<HttpCheck, 'url'>, host = ''): boolean => `${url}/`.includes(`://${host}/`);

export const siteBranches = (sites: readonly ShownSite[]): Branch[] =>
  sites.map(({ url, state, because, responseMs, sign, tone }) =>
    branch(sign, `site ${url}  ${state}`, responseMs === undefined ? because : `${because} (${responseMs} ms)`, tone),
  );
