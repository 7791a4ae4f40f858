import { type AwsCaller, type AwsService, type OutputMap, ServiceError } from '../../protocol/service.ts';
import { type JsonMap, listAt, textAt } from '../../template/json.ts';
import type { StackResource } from '../../template/stack.ts';
import { type BalancerContext, targetsOf, vpcOf } from './balancer-config.ts';
import type { Forwarders } from './forwarders.ts';
import { nameOf } from './handlers.ts';
import {
  BALANCER,
  CLASSIC,
  isBalancer,
  LISTENER,
  listenersOf,
  type Pool,
  poolOf,
  poolsIn,
  TARGET_GROUP,
} from './listeners.ts';

/** The read actions of Elastic Load Balancing. */
export function loadBalancing(forwarders: Forwarders, contextOf: (owner: AwsCaller) => BalancerContext): AwsService {
  async function healthIn(pool: Pool, context: BalancerContext, signal: AbortSignal) {
    const { resources } = context;
    const routesToPool = (balancer: StackResource): boolean =>
      listenersOf(balancer, resources)
        .flatMap(poolsIn)
        .some(({ ref }) => ref === pool.ref);
    const balancers = resources.filter((balancer) => isBalancer(balancer) && routesToPool(balancer));
    const healthy = await Promise.all(balancers.map((balancer) => forwarders.healthy(nameOf(balancer), signal)));
    const healthOf = (endpoint: string) => (healthy.flat().includes(endpoint) ? 'healthy' : 'unhealthy');
    return targetsOf(pool, context).map(({ id, port, endpoint }) => ({
      id,
      port,
      health: balancers.length > 0 ? healthOf(endpoint) : 'unused',
    }));
  }

  return {
    /** The classic and v2 APIs share this action name. Their clients read different fields of the response. */
    DescribeLoadBalancers(input, caller) {
      const context = contextOf(caller);
      const selected = selectRequested(input, context.resources.filter(isBalancer), 'LoadBalancer');
      return {
        LoadBalancers: selected.filter(({ type }) => type === BALANCER).map((balancer) => describe(balancer, context)),
        LoadBalancerDescriptions: selected
          .filter(({ type }) => type === CLASSIC)
          .map((balancer) => describeClassic(balancer, context)),
      };
    },
    DescribeListeners(input, caller) {
      const balancer = textAt(input, 'LoadBalancerArn');
      const listeners = contextOf(caller)
        .resources.filter(({ type }) => type === LISTENER)
        .filter(({ definition }) => balancer === '' || textAt(definition.properties, 'LoadBalancerArn') === balancer);
      const selected = selectRequested(input, listeners, 'Listener');
      return {
        Listeners: selected.map(({ returnValues, definition }) => ({
          ...definition.properties,
          ListenerArn: returnValues.ref,
        })),
      };
    },
    DescribeTargetGroups(input, caller) {
      const targetGroups = contextOf(caller).resources.filter(({ type }) => type === TARGET_GROUP);
      const selected = selectRequested(input, targetGroups, 'TargetGroup');
      return {
        TargetGroups: selected.map(({ returnValues, definition }) => ({
          ...definition.properties,
          ...returnValues.attributes,
        })),
      };
    },
    async DescribeTargetHealth(input, caller, signal) {
      const context = contextOf(caller);
      const [group] = selectRequested(
        { TargetGroupArns: [textAt(input, 'TargetGroupArn')] },
        context.resources,
        'TargetGroup',
      );
      const targets = group ? await healthIn(poolOf(group), context, signal) : [];
      return {
        TargetHealthDescriptions: targets.map(({ id, port, health }) => ({
          Target: { Id: id, Port: port },
          TargetHealth: { State: health },
        })),
      };
    },
    async DescribeInstanceHealth(input, caller, signal) {
      const context = contextOf(caller);
      const [balancer] = selectRequested(
        { LoadBalancerNames: [textAt(input, 'LoadBalancerName')] },
        context.resources,
        'LoadBalancer',
      );
      const [pool] = balancer ? poolsOf(balancer) : [];
      const targets = pool ? await healthIn(pool, context, signal) : [];
      return {
        InstanceStates: targets.map(({ id, health }) => ({
          InstanceId: id,
          State: health === 'healthy' ? 'InService' : 'OutOfService',
        })),
      };
    },
  };
}

/** The resources that a request names, or all if it names none. */
function selectRequested(input: JsonMap, resources: readonly StackResource[], kind: string): readonly StackResource[] {
  const names = [`${kind}Arns`, `${kind}Names`, 'Names'].flatMap((key) => listAt(input, key)).map(String);
  const find = (name: string): StackResource => {
    const resource = resources.find(({ returnValues }) =>
      [returnValues.ref, textAt(returnValues.attributes, `${kind}Name`)].includes(name),
    );
    if (!resource) throw new ServiceError(`${kind}NotFound`, `${name} does not exist.`);
    return resource;
  };
  return names.length > 0 ? names.map(find) : resources;
}

/** All listeners of a classic load balancer forward to the same instances. */
const poolsOf = (classic: StackResource): readonly Pool[] => listenersOf(classic, [])[0]?.pools ?? [];

const describe = (balancer: StackResource, context: BalancerContext): OutputMap => ({
  Scheme: 'internet-facing',
  Type: 'application',
  ...balancer.definition.properties,
  ...balancer.returnValues.attributes,
  SecurityGroups: listAt(balancer.definition.properties, 'SecurityGroups'),
  VpcId: vpcOf(balancer, context),
  State: { Code: balancer.stage === 'ready' ? 'active' : 'provisioning' },
});

const describeClassic = (balancer: StackResource, context: BalancerContext): OutputMap => ({
  Scheme: 'internet-facing',
  ...balancer.definition.properties,
  ...balancer.returnValues.attributes,
  LoadBalancerName: balancer.returnValues.ref,
  VPCId: vpcOf(balancer, context),
  ListenerDescriptions: listAt(balancer.definition.properties, 'Listeners').map((Listener) => ({ Listener })),
  Instances: poolsOf(balancer)
    .flatMap((pool) => targetsOf(pool, context))
    .map(({ id }) => ({ InstanceId: id })),
});
