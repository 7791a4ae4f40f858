import { fail, ok, type Result } from '../../../base/result.ts';
import { tryEngineCall } from '../../../docker/problems.ts';
import type { AwsCaller } from '../../protocol/service.ts';
import type { HandlerOperation, ResourceHandler, ResourceHandlers } from '../../template/handler.ts';
import { listAt, textAt } from '../../template/json.ts';
import type { StackResource } from '../../template/stack.ts';
import { imageProblemOf } from '../ec2/images.ts';
import { withProblemMessage } from '../ec2/instances.ts';
import { type BalancerContext, find, vpcOf } from './balancer-config.ts';
import { type BalancerContainerRef, candidateHostPorts, type Forwarders } from './forwarders.ts';
import { BALANCER, CLASSIC, isUdp, LISTENER, type Listener, listenersOf } from './listeners.ts';
import { RULE, unsupportedActions, unsupportedConditions } from './rules.ts';

/** The container name of a load balancer or listener. */
export const nameOf = ({ type, key }: StackResource): string =>
  `${type === LISTENER ? 'listener' : 'balancer'}-${key.slice(0, 17)}`;

/** A load balancer outside any VPC uses Docker's default bridge network. */
const containerOf = (balancer: StackResource, context: BalancerContext): BalancerContainerRef => ({
  name: nameOf(balancer),
  network: vpcOf(balancer, context) || 'bridge',
});

/**
 * Each load balancer gets a container on its VPC's network. An internet-facing listener also gets a port on 127.0.0.1.
 *
 * @param onStarted called for each load balancer that may have no configuration yet
 */
export function balancerHandlers(
  forwarders: Forwarders,
  contextOf: (owner: AwsCaller) => BalancerContext,
  onStarted: (balancer: string) => void,
): ResourceHandlers {
  const run: ResourceHandler['create'] = async (resource, signal, context) => {
    const address = await forwarders.run(containerOf(resource, contextOf(context)), signal);
    onStarted(nameOf(resource));
    // Use the IP address as the DNS name, so that instances and this host can connect without a DNS server.
    return ok({ attributes: { DNSName: address, CanonicalHostedZoneName: address } });
  };

  /** @returns remarks for the user */
  async function publishListener(
    publisher: string,
    { port, protocol }: Pick<Listener, 'port' | 'protocol'>,
    balancer: StackResource,
    context: BalancerContext,
    signal: AbortSignal,
  ): Promise<Result<readonly string[], string>> {
    const limitations = isUdp(protocol) ? [`UDP is not forwarded locally (port ${port})`] : [];
    if (protocol === 'UDP' || textAt(balancer.definition.properties, 'Scheme') === 'internal') return ok(limitations);
    const hostPort = await forwarders.publish(publisher, port, containerOf(balancer, context), signal);
    if (hostPort === null)
      return fail(`none of these ports of 127.0.0.1 is free: ${candidateHostPorts(port, publisher).join(', ')}`);
    return ok([`port ${port} is 127.0.0.1:${hostPort} on this machine`, ...limitations]);
  }

  /** Creates or updates a classic load balancer, whose listeners are among its properties. */
  const applyClassic: ResourceHandler['create'] = async (resource, signal, context) => {
    const running = await run(resource, signal, context);
    if (!running.ok) return running;
    const { name } = containerOf(resource, contextOf(context));
    const publishers = new Map(listenersOf(resource, []).map((listener) => [`${name}-${listener.port}`, listener]));
    for (const publisher of await forwarders.publishersOf(name, signal))
      if (!publishers.has(publisher)) await forwarders.remove(publisher, signal);
    const remarks: string[] = [];
    for (const [publisher, listener] of publishers) {
      const published = await publishListener(publisher, listener, resource, contextOf(context), signal);
      if (!published.ok) return published;
      remarks.push(...published.value);
    }
    return ok({ ...running.value, remark: remarks.join('; ') });
  };

  /** Creates or updates a listener resource. */
  const applyListener: ResourceHandler['create'] = async (resource, signal, context) => {
    const { properties } = resource.definition;
    const arn = textAt(properties, 'LoadBalancerArn');
    const balancerContext = contextOf(context);
    const balancer = find(balancerContext, arn);
    if (!balancer) return fail(`load balancer ${arn} does not exist`);
    const listener = { port: Number(textAt(properties, 'Port')), protocol: textAt(properties, 'Protocol') };
    const published = await publishListener(nameOf(resource), listener, balancer, balancerContext, signal);
    if (!published.ok) return published;
    const unsupported = unsupportedActions(listAt(properties, 'DefaultActions')).map(
      (type) => `${type} is not emulated`,
    );
    return ok({ remark: [...published.value, ...unsupported].join('; ') });
  };

  /** Only reports unsupported features. Rules are applied through the load balancer's configuration. */
  const checkRule: ResourceHandler['create'] = async ({ definition: { properties } }) => {
    const conditions = unsupportedConditions(properties);
    const rewrites = listAt(properties, 'Transforms').map((transform) => textAt(transform, 'Type'));
    const unsupported = [...unsupportedActions(listAt(properties, 'Actions')), ...rewrites];
    const remarks = [
      ...(conditions.length > 0
        ? [`it matches no request, because ${conditions.join(' and ')} is not evaluated locally`]
        : []),
      ...unsupported.map((feature) => `${feature} is not emulated`),
    ];
    return ok({ remark: remarks.join('; ') });
  };

  const remove: ResourceHandler['delete'] = async (resource, signal) => {
    const name = nameOf(resource);
    for (const container of [...(await forwarders.publishersOf(name, signal)), name])
      await forwarders.remove(container, signal);
    return ok({});
  };

  return {
    [CLASSIC]: withEngineErrors({ create: applyClassic, update: applyClassic, delete: remove }),
    [BALANCER]: withEngineErrors({ create: run, update: run, delete: remove }),
    [LISTENER]: withEngineErrors({ create: applyListener, update: applyListener, delete: remove }),
    [RULE]: { create: checkRule, update: checkRule, delete: async () => ok({}) },
  };
}

/** Converts Docker engine errors into failure messages. */
function withEngineErrors(handler: ResourceHandler): ResourceHandler {
  const guarded =
    (operation: HandlerOperation): ResourceHandler['create'] =>
    async (resource, signal, context) => {
      const result = withProblemMessage(
        await tryEngineCall(
          nameOf(resource),
          signal,
          () => handler[operation](resource, signal, context),
          imageProblemOf,
        ),
      );
      return result.ok ? result.value : result;
    };
  return { create: guarded('create'), update: guarded('update'), delete: guarded('delete') };
}
