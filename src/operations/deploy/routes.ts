import { badInput } from '../../base/exit.ts';
import type { StackFile } from '../../compose/stack-file.ts';
import { routeSchema } from '../../model/cluster-spec/routes-schema.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { StackDeclaration } from '../../model/cluster-spec/stacks-schema.ts';
import { proxyPortConflictOf } from '../../model/sites/proxy-ports.ts';
import { changeText } from '../../spec-files/change-spec.ts';
import type { DeployRequest } from './deploy-plan.ts';

/** The options `--route`, `--remove-route` and `--acme-email` of `skep deploy`. */

type Routes = NonNullable<StackDeclaration['routes']>;

/** The stack's routes with those of `--route`, and without those of `--remove-route`. One for a host that the stack has replaces its target. */
export function routesWith(
  existing: Routes = [],
  request: Pick<DeployRequest, 'routes' | 'removedRoutes'> = {},
): Routes {
  const { routes: requested = [], removedRoutes: removed = [] } = request;
  const routes = new Map(existing.map((route) => [route.host, route]));
  for (const host of removed) {
    if (!existing.some((route) => route.host === host))
      throw badInput(
        `--remove-route ${host}: the stack has no such route (routes: ${existing.map((route) => route.host).join(', ') || 'none'}). Nothing was written.`,
      );
    routes.delete(host);
  }
  for (const text of requested) {
    const [, host, service, port] = /^([^=]+)=([^:]+):(\d+)$/.exec(text) ?? [];
    if (!host || !service)
      throw badInput(
        `--route ${text} is not HOST=SERVICE:PORT, such as shop.example.com=web:8080. Nothing was written.`,
      );
    const route = { ...routes.get(host), host, service, port: Number(port) };
    assertValidRoute(route, text);
    routes.set(host, route);
  }
  return [...routes.values()];
}

/** The spec's validation would point at a line that was never written. */
function assertValidRoute(route: Routes[number], text: string): void {
  if (/^[^/:]+\/./.test(route.host))
    throw badInput(
      `--route ${text}: a route serves a whole host. To send a path to another service, see docs/guides/nginx.md. Nothing was written.`,
    );
  const [issue] = routeSchema.safeParse(route).error?.issues ?? [];
  if (!issue) return;
  const field = String(issue.path[0]);
  const expected = field === 'port' ? 'between 1 and 65535' : issue.message;
  throw badInput(`--route ${text}: the ${field} must be ${expected}. Nothing was written.`);
}

/** The spec's validation would point at a line that was never written. */
export function assertDomainsFree(stack: string, routes: Routes, { spec }: ClusterSpec): void {
  for (const { host } of routes) {
    const other = spec.stacks?.find((one) => one.name !== stack && one.routes?.some((route) => route.host === host));
    if (other)
      throw badInput(
        `--route ${host}: stack ${other.name} already has this domain. To move it, first deploy that stack with --remove-route ${host}. Nothing was written.`,
      );
  }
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
      `The route ${missing.host} leads to ${missing.service}, which is not a service of the project (services: ${Object.keys(services).join(', ')}). Correct it with --route, or add --remove-route ${missing.host}. Nothing was written.`,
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
  throw badInput(
    `${conflict.because}. Route a host to that port's target with --route, or list the service's other ports under "ports: !override" in compose.skep.yaml. Nothing was written.`,
  );
}
