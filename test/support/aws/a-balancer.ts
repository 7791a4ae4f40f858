import { awsBalancerSchema } from '../../../src/model/cluster-spec/aws-balancer.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { balancerTemplate, FIRST_RECORD, listenersOf } from '../../../src/providers/aws/balancer/template.ts';

/** The template of a balancer that follows these ports and has a name. */
export function aBalancer(ports: readonly string[], more: object = {}, hasListenerRules = true): string {
  const dns = { name: 'shop.example.org', zoneId: 'Z0123456789ABCDEFGHIJ' };
  const balancer = awsBalancerSchema.parse({ follow: true, dns, ...more });
  const around = { subnets: ['subnet-0a1b2c3d', 'subnet-0a1b2c3e'], nodes: 'sg-0a1b2c3d' };
  return balancerTemplate('one' as ClusterName, balancer, listenersOf(balancer, ports), around, FIRST_RECORD, {
    hasListenerRules,
  });
}
