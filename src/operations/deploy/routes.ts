import { badInput } from '../../base/exit.ts';
import type { StackFile } from '../../compose/stack-file.ts';
import { MAX_HOSTS, MAX_ROUTES } from '../../model/cluster-spec/cross-field-routes.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { proxyPortConflictOf } from '../../model/sites/proxy-ports.ts';
import { routeNameOf, routesOf, stackRoutesOf } from '../../model/sites/route.ts';
import { changeText } from '../../spec-files/change-spec.ts';
import type { DeclaredRoutes as Routes } from './route-flags.ts';

/** What `skep deploy` requires of a stack's routes, and its option `--acme-email`. */

/** Compares the routes with those of the other stacks. The spec's validation would point at a line that was never written. */
export function assertRoutesFit(stack: string, routes: Routes, spec: ClusterSpec): void {
  const own = stackRoutesOf({ name: stack, routes });
  const others = routesOf(spec).filter((route) => route.stack !== stack);
  for (const { host } of own) {
    const taken = others.filter((route) => route.host === host);
    const flags = taken.map((route) => `--remove-route ${routeNameOf(route)}`).join(' ');
    if (taken[0])
      throw badInput(
        `--route ${host}: stack ${taken[0].stack} already has this domain. To move it, first deploy that stack with ${flags}. Nothing was written.`,
      );
  }
  const all = [...others, ...own];
  const excess =
    (all.filter(({ redirectTo }) => !redirectTo).length > MAX_ROUTES && `${MAX_ROUTES} routes`) ||
    (new Set(all.map(({ host }) => host)).size > MAX_HOSTS && `${MAX_HOSTS} hosts, including redirects`);
  if (excess)
    throw badInput(`A cluster can have at most ${excess}. Remove one with --remove-route. Nothing was written.`);
}

/** skep never names an account by itself, because that accepts the authority's terms. */
export function withAcmeAccount(text: string, { metadata, spec }: ClusterSpec, routes: Routes, email?: string): string {
  if (email !== undefined)
    return changeText(text, metadata.name, [{ path: 'spec.https.acme.email', value: email }]).text;
  if (spec.https?.acme || routes.every(({ certificate }) => certificate)) return text;
  throw badInput(
    "A route needs a certificate. To order it from Let's Encrypt, and accept its terms of service, add --acme-email ADDRESS. Nothing was written.",
  );
}

/** The controller would refuse the stack too, but only after its files are written. */
export function assertRoutable(routes: Routes, { services }: StackFile): void {
  const missing = routes.find(({ service }) => !Object.hasOwn(services, service));
  if (missing)
    throw badInput(
      `The route ${routeNameOf(missing)} leads to ${missing.service}, which is not a service of the project (services: ${Object.keys(services).join(', ')}). Correct it with --route, or add --remove-route ${routeNameOf(missing)}. Nothing was written.`,
    );
  if (routes.length === 0) return;
  const conflict = proxyPortConflictOf(
    Object.entries(services).map(([name, { ports = [] }]) => ({
      name,
      ports: ports.map(({ published, protocol = 'tcp' }) => `${published}/${protocol}`),
    })),
  );
  if (!conflict) return;
  // A route speaks plain HTTP, so it cannot lead to the port that serves the project's own HTTPS.
  const isRoutedToHttps = routes.some(({ service, port }) => service === conflict.publisher.name && port === 443);
  if (isRoutedToHttps || conflict.publisher.ports.includes('443/tcp'))
    throw badInput(
      `${conflict.because}. To keep the project's own HTTPS, leave out --route, and remove the stack's earlier routes with --remove-route. To let skep serve HTTPS instead, remove the TLS settings of ${conflict.publisher.name} and any certbot service, route the host to its HTTP port, and list only its other ports under "ports: !override" in compose.skep.yaml: see docs/guides/nginx.md. Nothing was written.`,
    );
  const { name } = conflict.publisher;
  const target = services[name]?.ports?.find(({ published }) => `${published}/tcp` === conflict.port)?.target;
  throw badInput(
    `${conflict.because}. Route a host to that port's target with --route HOST=${name}:${target}, or list the service's other ports under "ports: !override" in compose.skep.yaml. Nothing was written.`,
  );
}
