import { listAt, textAt } from '../../template/json.ts';
import type { StackResource } from '../../template/stack.ts';
import { CLASSIC, isTls, listenersOf, type Pool, poolsIn, type Routing } from './listeners.ts';
import type { FixedResponse, RuleCondition } from './rules.ts';

/** The account state that load balancers depend on. */
export interface BalancerContext {
  /** The resources of all stacks in the account. */
  readonly resources: readonly StackResource[];
  /**
   * The in-service instances that Auto Scaling groups have registered with a classic load balancer (by name) or a
   * target group (by ARN).
   */
  membersOf(ref: string): readonly BackendServer[];
}

export interface BackendServer {
  /** For example `i-0a1b…`. */
  readonly id: string;
  readonly address: string;
}

/** An instance in a pool. */
interface Target {
  readonly id: string;
  readonly port: number;
  /** For example `10.0.0.3:80`. */
  readonly endpoint: string;
}

/** How a connection or request is routed. */
interface ListenerRoute {
  readonly targets: readonly string[];
  /** A fixed response. Undefined if a target responds. */
  readonly reply?: FixedResponse | undefined;
}

interface ListenerConfig extends ListenerRoute {
  readonly isTls: boolean;
  readonly asksAll: boolean;
  /** Omitted if connections are forwarded without inspecting their content. */
  readonly rules?: readonly (RuleCondition & ListenerRoute)[];
}

/** The configuration that manifests/instances/balancer.py reads. */
export interface BalancerConfig {
  readonly listeners: Readonly<Record<string, ListenerConfig>>;
  readonly targets: Readonly<Record<string, { isTls: boolean; check: Pool['check'] | null }>>;
}

export const find = ({ resources }: BalancerContext, ref: string): StackResource | undefined =>
  resources.find(({ returnValues }) => returnValues.ref === ref);

export function targetsOf({ ref, port, staticTargets }: Pool, context: BalancerContext): readonly Target[] {
  // A target group may list IP addresses instead of instances.
  const addressOf = (id: string): string => textAt(find(context, id)?.returnValues.attributes, 'PrivateIp') || id;
  const targets = [
    ...context.membersOf(ref).map(({ id, address }) => ({ id, port, address })),
    ...staticTargets.map((target) => ({ ...target, address: addressOf(target.id) })),
  ];
  return targets.map(({ address, ...target }) => ({ ...target, endpoint: `${address}:${target.port}` }));
}

export function configOf(balancer: StackResource, context: BalancerContext): BalancerConfig {
  const listeners = listenersOf(balancer, context.resources).filter(({ protocol }) => protocol !== 'UDP');
  const endpointsOf = (pool: Pool): readonly string[] => targetsOf(pool, context).map(({ endpoint }) => endpoint);
  // Classic balancers refuse connections when no target is healthy.
  const asksAll = balancer.type !== CLASSIC;
  const routeOf = ({ pools, reply }: Routing): ListenerRoute => ({ targets: pools.flatMap(endpointsOf), reply });
  return {
    listeners: Object.fromEntries(
      listeners.map((listener) => {
        const { port, protocol, reply } = listener;
        const rules = listener.rules.map((rule) => ({ hosts: rule.hosts, paths: rule.paths, ...routeOf(rule) }));
        const needsHttpRouting = rules.length > 0 || reply !== undefined;
        return [port, { isTls: isTls(protocol), asksAll, ...routeOf(listener), ...(needsHttpRouting && { rules }) }];
      }),
    ),
    targets: Object.fromEntries(
      listeners
        .flatMap(poolsIn)
        .flatMap((pool) =>
          endpointsOf(pool).map((endpoint) => [endpoint, { isTls: isTls(pool.protocol), check: pool.check }]),
        ),
    ),
  };
}

/** `Ref` of a load balancer's VPC. Empty if no template defines that VPC. */
export function vpcOf({ definition: { properties } }: StackResource, context: BalancerContext): string {
  const subnet = listAt(properties, 'Subnets')[0] ?? textAt(properties, 'SubnetMappings', '0', 'SubnetId');
  return textAt(find(context, String(subnet))?.definition.properties, 'VpcId');
}
