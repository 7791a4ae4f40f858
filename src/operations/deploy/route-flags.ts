import { domainToASCII } from 'node:url';
import { badInput } from '../../base/exit.ts';
import { isChallengePath } from '../../model/cluster-spec/cross-field-routes.ts';
import { hostSchema, routeSchema } from '../../model/cluster-spec/routes-schema.ts';
import type { StackDeclaration } from '../../model/cluster-spec/stacks-schema.ts';
import { isSameRoute, type RouteAddress, routeNameOf, stackRoutesOf } from '../../model/sites/route.ts';
import type { DeployRequest } from './deploy-plan.ts';

/** Applies `--route` and `--remove-route` to a stack's routes. The spec's validation would point at a line that was never written. */

export type DeclaredRoutes = NonNullable<StackDeclaration['routes']>;

const refusal = (flag: string, problem: string) => badInput(`${flag}: ${problem}. Nothing was written.`);

/** A `--route` for a name that the stack has replaces its target. Redirects come last, so the order of the flags is free. */
export function routesWith(
  existing: DeclaredRoutes = [],
  request: Pick<DeployRequest, 'routes' | 'removedRoutes'> = {},
): DeclaredRoutes {
  const { routes: requested = [], removedRoutes: removed = [] } = request;
  const names = stackRoutesOf({ name: '', routes: existing }).map(routeNameOf);
  let routes = existing;
  for (const text of removed) {
    const address = parseAddress(text);
    if (!names.includes(routeNameOf(address)))
      throw refusal(`--remove-route ${text}`, `the stack has no such route (routes: ${names.join(', ') || 'none'})`);
    routes = withoutRedirect(routes, address.host).filter((route) => !isSameRoute(route, address));
  }
  const flags = requested.map(parseFlag);
  for (const { flag, address, service, port } of flags)
    if (service !== undefined) routes = withTarget(routes, { ...address, service, port }, flag);
  for (const { flag, address, redirectTo } of flags)
    if (redirectTo !== undefined) routes = withRedirect(routes, address, redirectTo, flag);
  return routes;
}

function parseFlag(text: string) {
  const flag = `--route ${text}`;
  const [, name = '', service, port, other] = /^([^=]+)=(?:([^:]+):(\d+)|([^:/]+\.[^:/]+))$/.exec(text) ?? [];
  if (name === '')
    throw badInput(
      `${flag} is not HOST=SERVICE:PORT, such as shop.example.com=web:8080. The other forms are HOST/PATH=SERVICE:PORT, and HOST=OTHER_HOST for a redirect. Nothing was written.`,
    );
  const address = parseAddress(name);
  if (address.host.startsWith('*.'))
    throw refusal(
      flag,
      'skep orders no wildcard certificates. Pass --route once for each name, or serve the domain with your own proxy: see docs/reference/routes.md',
    );
  const [issue] = hostSchema.safeParse(address.host).error?.issues ?? [];
  if (issue) throw refusal(flag, `the host must be ${issue.message}`);
  return { flag, address, service, port: Number(port), redirectTo: other && asciiHostOf(other) };
}

function parseAddress(text: string): RouteAddress {
  const slash = text.indexOf('/');
  const path = slash < 0 ? '/' : text.slice(slash);
  return { host: asciiHostOf(slash < 0 ? text : text.slice(0, slash)), ...(path !== '/' && { path }) };
}

/**
 * In lower case and Punycode, without a final dot. `domainToASCII` drops a query, decodes escapes and passes braces, so it
 * gets no ASCII punctuation, and the caller validates its result.
 */
const asciiHostOf = (text: string): string =>
  (/^[a-zA-Z\d.\-\P{ASCII}]+$/u.test(text) && domainToASCII(text).replace(/\.$/, '')) || text;

function withTarget(routes: DeclaredRoutes, target: DeclaredRoutes[number], flag: string): DeclaredRoutes {
  const { host, path } = target;
  const [issue] = routeSchema.safeParse(target).error?.issues ?? [];
  if (issue) {
    const field = String(issue.path[0]);
    const limit = field === 'port' ? 'between 1 and 65535' : 'shorter';
    throw refusal(flag, `the ${field} must be ${issue.code === 'invalid_format' ? issue.message : limit}`);
  }
  if (path && isChallengePath(path))
    throw refusal(flag, 'the proxy answers the challenges of the certificate authority at this path. Choose another');
  if (path && routes.some(({ redirectFrom }) => redirectFrom?.includes(host)))
    throw refusal(flag, `${host} is a redirect, which has no paths. To end the redirect, add --remove-route ${host}`);
  const others = withoutRedirect(routes, host);
  // The proxy ignores the case of a path.
  const replaced = others.find((route) => routeNameOf(route).toLowerCase() === routeNameOf(target).toLowerCase());
  if (replaced) return others.map((route) => (route === replaced ? { ...route, ...target } : route));
  const { certificate } = routes.find((route) => route.host === host || route.redirectFrom?.includes(host)) ?? {};
  return [...others, { ...target, ...(certificate && { certificate }) }];
}

/** A name that would redirect to another redirect, now or after this flag, leads to that one's target. */
function withRedirect(routes: DeclaredRoutes, { host, path }: RouteAddress, to: string, flag: string): DeclaredRoutes {
  if (path) throw refusal(flag, 'only a whole host can redirect. To redirect a path, see docs/guides/nginx.md');
  if (host === to) throw refusal(flag, 'a host cannot redirect to itself');
  const target = routes.find(
    (route) => route.host !== host && (routeNameOf(route) === to || route.redirectFrom?.includes(to)),
  );
  if (!target)
    throw refusal(
      flag,
      `the stack has no route for ${to} to redirect to. Add --route ${to}=SERVICE:PORT, or if ${to} is a service, add its port`,
    );
  if (target.redirectFrom?.includes(host)) return routes;
  const withPath = routes.find((route) => route.host === host && route.path);
  if (withPath)
    throw refusal(
      flag,
      `a host that redirects has no paths. To remove one, add --remove-route ${routeNameOf(withPath)}`,
    );
  const inherited = routes.find((route) => route.host === host)?.redirectFrom ?? [];
  const redirectFrom = [...(target.redirectFrom ?? []), host, ...inherited];
  return withoutRedirect(routes, host)
    .filter((route) => route.host !== host)
    .map((route) => (isSameRoute(route, target) ? { ...route, redirectFrom } : route));
}

const withoutRedirect = (routes: DeclaredRoutes, host: string): DeclaredRoutes =>
  routes.map((route) => {
    const { redirectFrom = [], ...rest } = route;
    if (!redirectFrom.includes(host)) return route;
    const others = redirectFrom.filter((other) => other !== host);
    return others.length > 0 ? { ...route, redirectFrom: others } : rest;
  });
