import { badInput } from '../../base/exit.ts';
import type { ProjectService } from '../../compose/project/schema.ts';
import { isTraefik, traefikMiddlewaresOf } from '../../compose/traefik.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { SKEP } from '../../model/commands.ts';
import { databaseImageOf, isOtherDatabaseImage } from '../../model/data/database-image.ts';
import { routeNameOf, routesOf } from '../../model/sites/route.ts';
import type { DeployPlan } from './deploy-plan.ts';

/** Compares each route with the service to which it leads. A mistake refuses a new route, and only warns about an existing one. Pure. */

const NGINX_GUIDE = 'docs/guides/nginx.md';
const SQL_PORTS = { PostgreSQL: 5432, MySQL: 3306, MariaDB: 3306 } as const;
/** Redis and MongoDB. */
const OTHER_DATABASE_PORTS = [6379, 27_017];
/** With `api.insecure`, Traefik serves its dashboard here, and applies no middleware. */
const TRAEFIK_DASHBOARD_PORT = 8080;

/** The spec before this run. `current` already has the routes that were edited in the local file. */
export const controllerSpecBefore = ({ controller, current }: DeployPlan): ClusterSpec =>
  (controller.git ? null : controller.located?.document.spec) ?? current;

export function assertNewRoutesMatch(plan: DeployPlan): void {
  const refusals = findingsOf(plan).flatMap(({ isNew, mistakes }) => (isNew ? mistakes : []));
  if (refusals.length > 0) throw badInput(`${refusals.join('\n')}\nNothing was written.`);
}

export const routeWarningsOf = (plan: DeployPlan): readonly string[] =>
  findingsOf(plan).flatMap(({ isNew, mistakes, doubts }) =>
    (isNew ? doubts : mistakes).map((sentence) => `Warning: ${sentence}`),
  );

function findingsOf(plan: DeployPlan) {
  const { stack, loaded, request } = plan;
  const known = routesOf(controllerSpecBefore(plan)).filter(({ redirectTo }) => redirectTo === undefined);
  return (stack.routes ?? []).flatMap((route) => {
    const service = loaded.services.get(route.service)?.value;
    if (!service) return [];
    const name = routeNameOf(route);
    const dockerName = `${stack.name}_${route.service}`;
    const isNew = !known.some(
      (one) => routeNameOf(one) === name && one.service === dockerName && one.port === route.port,
    );
    // Behind a route, the project's Traefik still applies its middlewares.
    const isApplied = isTraefik(route.service, service) && route.port !== TRAEFIK_DASHBOARD_PORT;
    const { restrictions = [], external = [] } = isApplied ? {} : traefikMiddlewaresOf(service);
    const port = containerPortOf(route.port, service);
    const mistakes = [
      ...restrictions.map(
        (label) =>
          `The route ${name} opens ${route.service} to everyone, because skep's proxy does not apply the label ${label}. To keep the restriction, route to an nginx that enforces it: see ${NGINX_GUIDE}. To serve ${route.service} without it, remove that label.`,
      ),
      ...(isDatabasePort(port, service)
        ? [
            `The route ${name} leads to port ${route.port} of the database ${route.service}, but a route carries only HTTP. Route to your application instead. To reach the database from this computer, run ${SKEP.forward(request.cluster, dockerName, String(port))}`,
          ]
        : port === route.port
          ? []
          : [
              `The route ${name} names ${route.port}, which is the published port of ${route.service}, but a route needs the container's port. Pass --route ${name}=${route.service}:${port}. If the container also listens on ${route.port}, list that port under "expose".`,
            ]),
    ];
    const doubts = external.map(
      (middleware) =>
        `The route ${name} does not apply the Traefik middleware ${middleware}, which the labels of ${route.service} name. If that middleware restricts access, see ${NGINX_GUIDE}.`,
    );
    return { isNew, mistakes, doubts };
  });
}

/** @param range a port or `FIRST-LAST`, with an optional protocol */
function includesPort(range: unknown, port: number): boolean {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?(?:\/tcp)?$/.exec(String(range)) ?? [];
  return port >= Number(first) && port <= Number(last);
}

/** The target behind `port` if the service only publishes that, and otherwise `port` itself. */
function containerPortOf(port: number, { ports = [], expose }: ProjectService): number {
  const tcp = ports.filter(({ protocol = 'tcp' }) => protocol === 'tcp');
  const isContainerPort =
    tcp.some(({ target, count = 1 }) => port >= target && port < target + count) ||
    (Array.isArray(expose) && expose.some((range) => includesPort(range, port)));
  const mapping = tcp.find(({ published }) => includesPort(published, port));
  if (!mapping || isContainerPort) return port;
  return mapping.target + (mapping.count ? port - Number.parseInt(mapping.published ?? '', 10) : 0);
}

function isDatabasePort(port: number, { image = '' }: ProjectService): boolean {
  const product = databaseImageOf(image)?.product;
  return product ? SQL_PORTS[product] === port : isOtherDatabaseImage(image) && OTHER_DATABASE_PORTS.includes(port);
}
