import { mapLimit } from '../../base/concurrency.ts';
import { lastLine } from '../../base/tail.ts';
import type { ClusterName } from '../../model/ids.ts';
import { isOneShot } from '../../model/jobs/one-shot.ts';
import { isScheduled } from '../../model/jobs/schedule.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import { type RouteAddress, routeServing } from '../../model/sites/route.ts';
import { readStatus } from '../../report/status-files.ts';
import { type ExpectedListener, findMissedPorts, type MissedPort } from '../containers/check-listeners.ts';
import { findTask } from '../containers/find-task.ts';
import { engineOf } from '../containers/task-containers.ts';
import type { DeployContext } from './deploy-context.ts';
import type { DeployPlan } from './deploy-plan.ts';

const MAX_PARALLEL_SERVICES = 8;

/**
 * Warns about each published, routed or exposed TCP port on which a task does not listen. It is no failure, because projects also
 * publish the ports of features that are turned off. After a failure, it checks only the routes whose check fails.
 */
export async function reportPorts(
  { request, paths, spec, stack, rendered, loaded }: DeployPlan,
  isDeployed: boolean,
  context: DeployContext,
): Promise<void> {
  const { httpChecks = [] } = (await readStatus(paths.status, request.cluster))?.status ?? {};
  const hasCheck = (route: RouteAddress, wanted: 'Passing' | 'Failing'): boolean =>
    httpChecks.some(({ url, state }) => routeServing(url, stack.routes ?? []) === route && state === wanted);
  const routes = (stack.routes ?? []).filter((route) => isDeployed || hasCheck(route, 'Failing'));
  const services = Object.entries(rendered.file.services).flatMap(([key, { ports = [], deploy = {} }]) => {
    const published = ports.flatMap(({ target = 0, protocol = 'tcp' }) =>
      protocol === 'tcp' && isDeployed ? target : [],
    );
    const routed = routes.flatMap(({ service, port }) => (service === key ? port : []));
    // A vendor's image exposes the ports of all its features.
    const exposed = isDeployed && stack.built?.[key] ? exposedPortsOf(loaded.services.get(key)?.value.expose) : [];
    const answering = routes.flatMap((route) =>
      isDeployed && route.service === key && hasCheck(route, 'Passing') ? route.port : [],
    );
    // A published port leads to another address of the task than a route does.
    const unproven = [...routed, ...exposed].filter((port) => !answering.includes(port));
    const expected = [...new Set([...published, ...unproven])].map(
      (port): ExpectedListener => ({
        port,
        kind: routed.includes(port) ? 'routed' : published.includes(port) ? 'published' : 'exposed',
      }),
    );
    const runs = deploy.replicas !== 0 && !isOneShot(deploy) && !isScheduled(deploy.labels ?? {});
    const hasResponded = answering.length > 0;
    return runs && expected.length > 0 ? { name: `${stack.name}_${key}`, expected, hasResponded } : [];
  });
  if (services.length === 0 || context.signal.aborted || isSimulated(spec.spec.provider)) return;
  async function check(name: string, expected: readonly ExpectedListener[]): Promise<readonly string[]> {
    const cluster = await context.nodes();
    const { machine, container } = await findTask({ task: name }, cluster, context);
    const engine = engineOf(cluster.provider, request.cluster as ClusterName, machine, context.clock);
    const missed = await findMissedPorts(engine, container, expected, context).finally(engine.close);
    if (missed === null) throw new Error('cat did not run in its container');
    return missed.map((port) => describeMissedPort(name, port));
  }
  const reports = await mapLimit(services, MAX_PARALLEL_SERVICES, ({ name, expected, hasResponded }) =>
    check(name, expected).catch((error: Error) =>
      hasResponded ? [] : [`Whether ${name} listens on its ports is unknown: ${lastLine(error.message)}`],
    ),
  );
  if (!context.signal.aborted) context.warn(reports.flat());
}

/** The loader accepts any value of `expose`. A range is usually a pool, whose ports are opened on demand. */
const exposedPortsOf = (expose: unknown): readonly number[] =>
  (Array.isArray(expose) ? expose : []).flatMap((item) =>
    /^\d+(\/tcp)?$/.test(String(item)) ? Number.parseInt(item, 10) : [],
  );

function describeMissedPort(service: string, { port, kind, addresses }: MissedPort): string {
  const subject = `its ${kind} port ${port}`;
  return addresses.length === 0
    ? `Warning: ${service} does not listen on ${subject}. Unless it is still starting, correct the port.`
    : `Warning: ${service} listens on ${subject} only at ${addresses.join(' and ')}, which clients cannot reach. Make it listen on 0.0.0.0, as HOSTNAME=0.0.0.0 does for Next.js.`;
}
