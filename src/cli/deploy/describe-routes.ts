import { renewalTimeOf } from '../../controller/sites/order-schedule.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { composeKeyOf } from '../../model/compose-key.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import { formatUtcTime, fromIsoTime } from '../../model/iso-time.ts';
import { proxyEffectOf, proxyReloads } from '../../model/sites/proxy-effect.ts';
import { routesOf, routeUrlOf } from '../../model/sites/route.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { observedServices } from '../../operations/deploy/observed-stack.ts';
import { controllerSpecBefore, routeWarningsOf } from '../../operations/deploy/route-checks.ts';
import { describeProxyChange, PROXY_RESTARTS, RESTART_EFFECT } from '../describe-proxy.ts';

/** What `skep deploy` says about routes and their certificates. Pure. */

/** The URLs of the routes whose certificates only a controller on this computer renews. */
function locallyRenewedUrls(spec: ClusterSpec): readonly string[] {
  if (runsOnManagers(spec) || runsOnInstance(spec)) return [];
  return routesOf(spec).flatMap((route) => (route.certificate === undefined ? routeUrlOf(route) : []));
}

/** The Docker names of a service's networks. Undefined if the files do not declare it. */
function networksIn(version: DeployPlan['previous'], stack: string, key: string): readonly string[] | undefined {
  const service = version?.file.services[key];
  const nameOf = (network: string): string => version?.file.networks?.[network]?.name ?? `${stack}_${network}`;
  return (
    service &&
    Object.keys(service.networks ?? { default: null })
      .map(nameOf)
      .sort()
  );
}

const leavesNetwork = ({ stack, previous, rendered }: DeployPlan): boolean =>
  (stack.routes ?? []).some(({ service }) =>
    networksIn(previous, stack.name, service)?.some(
      (network) => !networksIn(rendered, stack.name, service)?.includes(network),
    ),
  );

/** The ports that the stack has published so far, and that a route replaces. */
const describeClosedPorts = ({ stack, previous }: DeployPlan): readonly string[] => [
  ...new Set(
    (stack.routes ?? []).flatMap(({ service, port }) =>
      (previous?.file.services[service]?.ports ?? []).flatMap(({ protocol = 'tcp', target, published }) =>
        protocol === 'tcp' && target === port && published
          ? `Warning: port ${published} of ${service} closes now, so the service is unreachable until its route works.`
          : [],
      ),
    ),
  ),
];

/** The ports that a route has replaced so far, and that the stack publishes again. */
const describeReopenedPorts = ({ stack, rendered }: DeployPlan, before: ClusterSpec): readonly string[] => [
  ...new Set(
    (before.spec.stacks?.find(({ name }) => name === stack.name)?.routes ?? []).flatMap(({ service, port }) =>
      (rendered.file.services[service]?.ports ?? []).flatMap(({ protocol = 'tcp', target, published }) =>
        protocol === 'tcp' && target === port && published
          ? `Warning: port ${published} of ${service} opens now, because no route leads to it any more. Clients then reach ${service} directly, without HTTPS or a password. To keep it closed, replace its "ports" with "expose".`
          : [],
      ),
    ),
  ),
];

/** For the plan. */
export function describeRouteChanges(plan: DeployPlan): readonly string[] {
  const { request, spec, status, stack, rendered, previous } = plan;
  const before = controllerSpecBefore(plan);
  function networksOf(service: string): string | undefined {
    const key = composeKeyOf(service, stack.name);
    if (key === service) return undefined;
    // The proxy follows a new route before the release has moved its service to other networks.
    const versions = [previous, rendered].flatMap((version) => networksIn(version, stack.name, key)?.join() ?? []);
    return [...new Set(versions)].join(' → ') || undefined;
  }
  const facts = { services: observedServices(status), networksOf };
  const lines = describeProxyChange(spec, before, facts);
  if (leavesNetwork(plan) && !proxyEffectOf(spec, before, facts)?.restarts)
    lines.push(`${PROXY_RESTARTS} if it is on a network that a routed service leaves. ${RESTART_EFFECT}`);
  lines.push(...describeClosedPorts(plan), ...describeReopenedPorts(plan, before), ...routeWarningsOf(plan));
  if (!request.routes?.length || locallyRenewedUrls(spec).length === 0) return lines;
  return [
    ...lines,
    'Warning: the controller runs on this computer. While it is stopped, nothing renews certificates or warns that they expire.',
  ];
}

/** For the result. Before a renewal is due, running the controller does not help. */
export function describeRenewal(
  { spec }: Pick<DeployPlan, 'spec'>,
  status: Partial<ClusterStatus> = {},
): readonly string[] {
  const { httpChecks = [] } = status;
  const urls = locallyRenewedUrls(spec);
  const [first] = httpChecks
    .flatMap(({ url, certificateValidFrom: from, certificateExpiresAt: to }) =>
      from && to && urls.includes(url) ? { url, validFrom: fromIsoTime(from), validTo: fromIsoTime(to) } : [],
    )
    .sort((a, b) => a.validTo - b.validTo);
  if (!first) return [];
  // A renewal that restarts the proxy waits for a maintenance window, during which the controller may not run.
  const stage =
    spec.spec.maintenance.windows.length > 0 && !proxyReloads(observedServices({ status })) ? 'urgent' : 'due';
  const [due, expiry] = [renewalTimeOf(first, stage), first.validTo].map(formatUtcTime);
  return [
    `The controller on this computer must run between ${due} and ${expiry}, or the certificate of ${first.url} expires.`,
  ];
}
