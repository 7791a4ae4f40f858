import { isNewerMinor } from '../../base/versions.ts';
import type { Desired } from '../../model/desired.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { Observed } from '../../model/observed.ts';
import type { Plan } from '../../model/plan.ts';
import { describeProblem } from '../../model/problem.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import { withdrawnVersionsOf, withRestoredRoutes } from '../../model/sites/restored-routes.ts';
import {
  isBehindPendingRoute,
  isSameRoute,
  lacksCertificate,
  PROXY_SERVICE,
  type Route,
  type RouteStatus,
  routeNameOf,
  routesOf,
  routeUrlOf,
} from '../../model/sites/route.ts';
import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';
import type { Member } from '../../model/swarm/swarm-view.ts';
import type { Provider } from '../../providers/provider.ts';
import type { ClusterRef } from '../../providers/refs.ts';
import { nodesOf } from '../plan/nodes.ts';
import type { Reconciliation } from '../reconcile-context.ts';
import { type CheckTarget, declaredChecksOf } from './http-checks.ts';
import { type Probe, probeThrough } from './probe.ts';
import type { Topology } from './proxy-service.ts';
import { proxyNodesOf } from './swarm-facts.ts';

/** Connects HTTP checks and routes, which run in the background, to a reconciliation. */

/** Starts and stops the cluster's HTTP checks as its spec says, and returns the latest results. */
export function observeSites(
  observed: Observed,
  declared: ClusterRef | null,
  provider: Provider | null,
  previous: StatusFile | null,
  { httpChecks, routes: routing, simulatedProbe, simulatedRouteProbe, signal }: Reconciliation,
): Pick<Observed, 'httpChecks' | 'routes'> {
  const { cluster, record } = observed;
  const stacks = record.ok ? record.value?.deployments : undefined;
  const ref = declared && { ...declared, spec: withRestoredRoutes(declared.spec, stacks) };
  // A simulated cluster serves no site, so the names in its spec belong to other sites.
  const isReal = ref !== null && !isSimulated(ref.spec.spec.provider);
  const swarm = observed.swarm.ok ? observed.swarm.value : null;
  const routes = isReal && !ref.isGoing ? (routing?.observe(ref, previous?.status.routes ?? [], swarm) ?? []) : [];
  const targets = [
    ...(ref && !ref.isGoing && (isReal || simulatedProbe) ? declaredChecksOf(ref.spec, simulatedProbe) : []),
    ...(ref ? routesOf(ref.spec) : []).flatMap((route) =>
      provider && routes.some((status) => isSameRoute(status, route) && isChecked(status, previous?.status))
        ? routeCheck(route, proxyProbe(cluster, route, proxyMachinesOf(observed, previous), provider))
        : [],
    ),
    ...(ref && !ref.isGoing ? routesOf(ref.spec) : []).flatMap((route) => {
      const probe = route.redirectTo ? null : simulatedRouteProbe?.(cluster, route);
      return probe ? routeCheck(route, probe) : [];
    }),
  ].map((target) => ({ ...target, isProvisional: isBehindPendingRoute(target, routes) }));
  const results = httpChecks?.observe(cluster, targets, previous?.status.httpChecks ?? [], signal) ?? [];
  return { ...(results.length > 0 && { httpChecks: results }), ...(routes.length > 0 && { routes }) };
}

/**
 * A route is checked once the proxy has it, and also when its service or the proxy breaks later: a check that disappeared
 * would read as a recovery.
 */
export function isChecked(route: RouteStatus, previous: Pick<ClusterStatus, 'httpChecks'> = {}): boolean {
  if (route.state === 'Configured') return true;
  const wasChecked = previous.httpChecks?.some((check) => check.route && check.url === routeUrlOf(route));
  return wasChecked === true && !lacksCertificate(route.problem);
}

/** The application may well refuse a request for `/` without a login. */
const routeCheck = (route: Route, probe: Probe): CheckTarget => ({
  stack: route.stack,
  url: routeUrlOf(route),
  route: true,
  key: `route ${route.stack} ${routeNameOf(route)}`,
  probe,
  upstream: `${route.service}:${route.port}`,
  rejects: (status) => (status < 500 ? null : ''),
});

/** Without a view of the swarm, the proxy runs where it ran before. */
function proxyMachinesOf({ infrastructure, swarm }: Observed, previous: StatusFile | null): readonly MachineId[] {
  if (!infrastructure.ok || !swarm.ok || !swarm.value)
    return (previous?.status.nodes ?? []).flatMap(({ name, services }) =>
      services?.[PROXY_SERVICE] ? (name as MachineId) : [],
    );
  const running = proxyNodesOf(swarm.value);
  // A task that Docker is stopping or starting does not count as running, and may still answer.
  const isAsked = ({ id, state }: Member): boolean => (running.length > 0 ? running.includes(id) : state === 'ready');
  return nodesOf(infrastructure.value, swarm.value).flatMap(({ machine, member }) =>
    member && isAsked(member) ? machine.id : [],
  );
}

/** The machines on which Docker schedules the proxy. */
function activeMachinesOf({ infrastructure, swarm }: Observed): readonly MachineId[] {
  if (!infrastructure.ok || !swarm.ok) return [];
  return nodesOf(infrastructure.value, swarm.value).flatMap(({ machine, member }) =>
    member?.state === 'ready' && member.availability === 'active' ? machine.id : [],
  );
}

/** Asks the nodes in turn. One whose proxy is restarting is no outage, so the next one is asked. */
function proxyProbe(cluster: ClusterName, route: Route, machines: readonly MachineId[], provider: Provider): Probe {
  let turn = 0;
  return async (signal) => {
    let failure: unknown = new Error('skep sees no node on which the proxy runs');
    for (const _ of machines) {
      const machine = machines[turn++ % machines.length] as MachineId;
      const socket = await provider.reach(
        cluster,
        machine,
        { address: '127.0.0.1', port: 443, isPolled: true },
        signal,
      );
      try {
        if (socket.ok) return await probeThrough(socket.value, route, signal);
        failure = new Error(describeProblem(socket.problem));
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  };
}

/** Lets the proxy and the certificates follow the spec, if the plan allows changes. */
export function syncSites(
  {
    plan,
    observed,
    desired,
    provider,
  }: { plan: Plan; observed: Observed; desired: Desired | null; provider: Provider | null },
  { routes, mayStart, sink, signal, writer }: Reconciliation,
): void {
  const { cluster, swarm, record, stacks = [] } = observed;
  if (!plan.mayChangeRoutes || !desired || !provider || !swarm.ok || !swarm.value || !record.ok) return;
  if (isSimulated(desired.spec.spec.provider)) return;
  const ref = { cluster, spec: withRestoredRoutes(desired.spec, record.value?.deployments), path: desired.source.path };
  const intents = record.value?.intents ?? [];
  const restarts = { topology: topologyOf(desired), maintenance: desired.maintenance };
  const withdrawn = withdrawnVersionsOf(record.value?.deployments);
  const machines = proxyMachinesOf(observed, null);
  const waitingMachines = activeMachinesOf(observed).filter((id) => !machines.includes(id));
  routes?.sync(
    {
      ref,
      provider,
      machines,
      waitingMachines,
      swarm: swarm.value,
      intents,
      stacks,
      withdrawn,
      deploying: (plan.stacks ?? []).flatMap(({ name, state }) => (state === 'Deploying' ? name : [])),
      mayAddLoader: !isNewerMinor('0.13', writer),
      ...restarts,
      sink,
      mayWrite: mayStart,
    },
    signal,
  );
}

/** From the spec, so that neither a lost node nor autoscaling restarts the proxy. */
function topologyOf({ pools, spec }: Desired): Topology {
  if (pools.reduce((sum, { count, range }) => sum + (range?.max ?? count), 0) <= 1) return 'oneNode';
  return spec.spec.aws?.balancer ? 'awsBalancer' : 'severalNodes';
}
