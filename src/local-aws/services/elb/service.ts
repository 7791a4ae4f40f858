import { type Caller, type OutputMap, type Service, ServiceError } from '../../protocol/service.ts';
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
export function loadBalancing(forwarders: Forwarders, contextOf: (owner: Caller) => BalancerContext): Service {
  async function healthIn(pool: Pool, context: BalancerContext, signal: AbortSignal) {
    const { resources } = context;
    const leads = (one: StackResource): boolean =>
      listenersOf(one, resources)
        .flatMap(poolsIn)
        .some(({ ref }) => ref === pool.ref);
    const balancers = resources.filter((one) => isBalancer(one) && leads(one));
    const healthy = await Promise.all(balancers.map((one) => forwarders.healthy(nameOf(one), signal)));
    const healthOf = (context: string) => (healthy.flat().includes(context) ? 'healthy' : 'unhealthy');
    return targetsOf(pool, context).map(({ id, port, place: context }) => ({
      id,
      port,
      health: balancers.length > 0 ? healthOf(context) : 'unused',
    }));
  }

  return {
    /** The classic and v2 APIs share this action name. Their clients read different fields of the response. */
    DescribeLoadBalancers(input, caller) {
      const context = contextOf(caller);
      const found = selectRequested(input, context.resources.filter(isBalancer), 'LoadBalancer');
      return {
        LoadBalancers: found.filter(({ type }) => type === BALANCER).map((one) => describe(one, context)),
        LoadBalancerDescriptions: found
          .filter(({ type }) => type === CLASSIC)
          .map((one) => describeClassic(one, context)),
      };
    },
    DescribeListeners(input, caller) {
      const balancer = textAt(input, 'LoadBalancerArn');
      const all = contextOf(caller)
        .resources.filter(({ type }) => type === LISTENER)
        .filter(({ definition }) => balancer === '' || textAt(definition.properties, 'LoadBalancerArn') === balancer);
      const found = selectRequested(input, all, 'Listener');
      return {
        Listeners: found.map(({ returnValues, definition }) => ({
          ...definition.properties,
          ListenerArn: returnValues.ref,
        })),
      };
    },
    DescribeTargetGroups(input, caller) {
      const all = contextOf(caller).resources.filter(({ type }) => type === TARGET_GROUP);
      const found = selectRequested(input, all, 'TargetGroup');
      return {
        TargetGroups: found.map(({ returnValues, definition }) => ({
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
      const [one] = selectRequested(
        { LoadBalancerNames: [textAt(input, 'LoadBalancerName')] },
        context.resources,
        'LoadBalancer',
      );
      const [pool] = one ? poolsOf(one) : [];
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
function selectRequested(input: JsonMap, all: readonly StackResource[], what: string): readonly StackResource[] {
  const names = [`${what}Arns`, `${what}Names`, 'Names'].flatMap((key) => listAt(input, key)).map(String);
  const find = (name: string): StackResource => {
    const found = all.find(({ returnValues }) =>
      [returnValues.ref, textAt(returnValues.attributes, `${what}Name`)].includes(name),
    );
    if (!found) throw new ServiceError(`${what}NotFound`, `${name} does not exist.`);
    return found;
  };
  return names.length > 0 ? names.map(find) : all;
}

/** All listeners of a classic load balancer forward to the same instances. */
const poolsOf = (classic: StackResource): readonly Pool[] => listenersOf(classic, [])[0]?.pools ?? [];

const describe = (one: StackResource, context: BalancerContext): OutputMap => ({
  Scheme: 'internet-facing',
  Type: 'application',
  ...one.definition.properties,
  ...one.returnValues.attributes,
  VpcId: vpcOf(one, context),
  State: { Code: one.stage === 'ready' ? 'active' : 'provisioning' },
});

const describeClassic = (one: StackResource, context: BalancerContext): OutputMap => ({
  Scheme: 'internet-facing',
  ...one.definition.properties,
  ...one.returnValues.attributes,
  LoadBalancerName: one.returnValues.ref,
  VPCId: vpcOf(one, context),
  ListenerDescriptions: listAt(one.definition.properties, 'Listeners').map((Listener) => ({ Listener })),
  Instances: poolsOf(one)
    .flatMap((pool) => targetsOf(pool, context))
    .map(({ id }) => ({ InstanceId: id })),
});
