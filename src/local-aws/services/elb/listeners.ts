import { type Json, type JsonMap, listAt, textAt } from '../../template/json.ts';
import type { StackResource } from '../../template/stack.ts';
import { type FixedResponse, fixedResponseIn, type RuleCondition, rulesOf } from './rules.ts';

/** The model shared by classic and v2 load balancers. */

/** A load balancer port. */
export interface Listener extends Routing {
  readonly port: number;
  readonly protocol: string;
  /** In evaluation order. */
  readonly rules: readonly (RuleCondition & Routing)[];
}

/** How connections or requests are routed. */
export interface Routing {
  readonly pools: readonly Pool[];
  /** A fixed response. Undefined if the pools respond. */
  readonly reply?: FixedResponse | undefined;
}

/** The instances that a listener forwards to. */
export interface Pool {
  /**
   * The name under which Auto Scaling groups register instances: a classic load balancer's name, or a target group's
   * ARN.
   */
  readonly ref: string;
  readonly port: number;
  readonly protocol: string;
  readonly check: TargetHealthCheck;
  /** Targets that the template registers directly, by instance ID or IP address. */
  readonly staticTargets: readonly { readonly id: string; readonly port: number }[];
}

/** A target health check. */
interface TargetHealthCheck {
  /** Null to check the traffic port. */
  readonly port: number | null;
  readonly isTls: boolean;
  /** Null if the target only has to accept a connection. */
  readonly path: string | null;
  /** Ranges of status codes that count as healthy. */
  readonly codes: readonly (readonly [first: number, last: number])[];
  readonly seconds: number;
}

export const CLASSIC = 'AWS::ElasticLoadBalancing::LoadBalancer';
export const BALANCER = 'AWS::ElasticLoadBalancingV2::LoadBalancer';
export const LISTENER = 'AWS::ElasticLoadBalancingV2::Listener';
export const TARGET_GROUP = 'AWS::ElasticLoadBalancingV2::TargetGroup';

export const isBalancer = ({ type }: StackResource): boolean => type === CLASSIC || type === BALANCER;

export const isTls = (protocol: string): boolean => /^(HTTPS|SSL|TLS)$/.test(protocol);
export const isUdp = (protocol: string): boolean => /UDP|QUIC/.test(protocol);

/** @param resources the resources of all stacks in the account */
export function listenersOf(
  { type, returnValues, definition }: StackResource,
  resources: readonly StackResource[],
): readonly Listener[] {
  if (type === CLASSIC) return classicListeners(returnValues.ref, definition.properties);
  const routingOf = (actions: readonly Json[]): Routing => ({
    pools: targetGroupsIn(actions).flatMap((arn) => {
      const group = resources.find((resource) => resource.type === TARGET_GROUP && resource.returnValues.ref === arn);
      return group ? [poolOf(group)] : [];
    }),
    reply: fixedResponseIn(actions),
  });
  return resources
    .filter((resource) => resource.type === LISTENER && resource.stage !== 'deleting')
    .filter((resource) => textAt(resource.definition.properties, 'LoadBalancerArn') === returnValues.ref)
    .map(({ returnValues: { ref }, definition: { properties } }) => ({
      port: Number(textAt(properties, 'Port')),
      protocol: textAt(properties, 'Protocol'),
      ...routingOf(listAt(properties, 'DefaultActions')),
      rules: rulesOf(ref, resources).map(({ actions, ...condition }) => ({ ...condition, ...routingOf(actions) })),
    }));
}

/** All pools that a listener can forward to. */
export const poolsIn = ({ pools, rules }: Listener): readonly Pool[] => [
  ...pools,
  ...rules.flatMap((rule) => rule.pools),
];

function classicListeners(ref: string, properties: JsonMap): readonly Listener[] {
  const listeners = listAt(properties, 'Listeners');
  // The default health check is a TCP connection to the first instance port.
  const target = textAt(properties, 'HealthCheck', 'Target') || `TCP:${textAt(listeners, '0', 'InstancePort')}`;
  const [, kind = '', checkPort = '', path = null] = /^(\w+):(\d+)(\/.*)?$/.exec(target) ?? [];
  const check: TargetHealthCheck = {
    port: Number(checkPort),
    isTls: isTls(kind.toUpperCase()),
    path,
    codes: [[200, 200]],
    seconds: Number(textAt(properties, 'HealthCheck', 'Timeout') || 5),
  };
  return listeners.map((listener) => {
    const protocol = textAt(listener, 'Protocol').toUpperCase();
    const port = Number(textAt(listener, 'InstancePort'));
    const instanceProtocol =
      textAt(listener, 'InstanceProtocol').toUpperCase() || (protocol.startsWith('HTTP') ? 'HTTP' : 'TCP');
    const staticTargets = listAt(properties, 'Instances').map((id) => ({ id: String(id), port }));
    return {
      port: Number(textAt(listener, 'LoadBalancerPort')),
      protocol,
      pools: [{ ref, port, protocol: instanceProtocol, check, staticTargets }],
      rules: [],
    };
  });
}

/** ARNs of the target groups that the actions forward to. Weights are ignored. */
const targetGroupsIn = (actions: readonly Json[]): readonly string[] =>
  actions.flatMap((action) => {
    const weighted = listAt(action, 'ForwardConfig', 'TargetGroups').map((targetGroup) =>
      textAt(targetGroup, 'TargetGroupArn'),
    );
    return weighted.length > 0 ? weighted : [textAt(action, 'TargetGroupArn')];
  });

export function poolOf({ returnValues: { ref }, definition: { properties } }: StackResource): Pool {
  const port = Number(textAt(properties, 'Port'));
  const protocol = textAt(properties, 'Protocol');
  const isHttp = protocol.startsWith('HTTP');
  const kind = textAt(properties, 'HealthCheckProtocol') || (isHttp ? 'HTTP' : 'TCP');
  const checkPort = Number(textAt(properties, 'HealthCheckPort'));
  const codes = textAt(properties, 'Matcher', 'HttpCode') || (isHttp ? '200' : '200-399');
  return {
    ref,
    port,
    protocol,
    check: {
      // A non-numeric value is `traffic-port`.
      port: checkPort > 0 ? checkPort : null,
      isTls: isTls(kind),
      path: kind.startsWith('HTTP') ? textAt(properties, 'HealthCheckPath') || '/' : null,
      codes: codes.split(',').map((range) => {
        const [first = 0, last = first] = range.split('-').map(Number);
        return [first, last];
      }),
      seconds: Number(textAt(properties, 'HealthCheckTimeoutSeconds') || 5),
    },
    staticTargets: listAt(properties, 'Targets').map((target) => ({
      id: textAt(target, 'Id'),
      port: Number(textAt(target, 'Port') || port),
    })),
  };
}
