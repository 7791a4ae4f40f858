import { isDeepStrictEqual } from 'node:util';
import { badInput } from '../../base/exit.ts';
import type { ExposedPort } from '../../model/exposure/port-reach.ts';
import { appendTo } from '../../spec-files/change-spec.ts';
import type { DeployDraft } from './deploy-plan.ts';
import { proxyPortsOf } from './exposure.ts';

/** What `skep deploy` changes in an AWS cluster's spec, so that clients reach the stack's ports and its routes. */

/** Adds the ports of `--open`, and those that the routes of `--route` need. */
export function withOpenPorts(text: string, draft: DeployDraft, published: readonly ExposedPort[]): string {
  const { cluster, open, routes = [] } = draft.request;
  const { aws } = draft.current.spec;
  if (aws?.template !== null) {
    if (open.length === 0) return text;
    throw badInput(
      "--open applies only to an AWS cluster with skep's own template. Omit it, and open the port in your firewall. Nothing was written.",
    );
  }
  const proxyPorts = proxyPortsOf(draft.entry.routes ?? draft.project.existing?.routes);
  const ports = [...published, ...proxyPorts];
  const unknown = open.filter((number) => !ports.some(({ port }) => port === number));
  if (unknown.length > 0)
    throw badInput(
      `--open: the stack does not publish port ${unknown.join(', ')}. Add it to the ports of a service, or correct the number. Nothing was written.`,
    );
  const wanted = [...open, ...portsOpenedByPrompt(draft)];
  const rules = ports
    .filter(({ port }) => wanted.includes(port))
    .map(({ port, protocol }) => ({ port, protocol, from: ['0.0.0.0/0'] }))
    .filter((rule) => !aws.network.allow.some((other) => isDeepStrictEqual(other, rule)));
  const { balancer } = aws;
  // With `follow`, the controller adds the listeners once the proxy publishes its ports.
  const listeners = (routes.length > 0 && balancer && !balancer.follow ? proxyPorts : [])
    .filter(({ port }) => balancer?.listeners.every((listener) => listener.port !== port))
    .map(({ port }) => ({ port, to: port }));
  const withRules = rules.length === 0 ? text : appendTo(text, cluster, 'spec.aws.network.allow', rules);
  return listeners.length === 0 ? withRules : appendTo(withRules, cluster, 'spec.aws.balancer.listeners', listeners);
}

/**
 * The proxy's ports that `--route` opens on the nodes of a cluster without a load balancer, if the operator agrees to a
 * question that names them. A port that already has a rule is left as it is, because that rule may be narrower on purpose.
 */
export function portsOpenedByPrompt({ request, current, entry }: DeployDraft): readonly number[] {
  const { aws } = current.spec;
  if (aws?.template !== null || aws.balancer || !request.routes?.length || !request.isPrompted) return [];
  return proxyPortsOf(entry.routes)
    .map(({ port }) => port)
    .filter((port) => !aws.network.allow.some((rule) => rule.port === port && rule.protocol === 'tcp'));
}
