import type { InfrastructureView } from '../../../model/observed.ts';
import { type createTargetHealthReader, hasTargetNode } from '../balancer/target-health.ts';
import { balancerOf, desiredBalancer, isOwnedBy, viewPorts } from '../balancer/view.ts';
import { TAG } from '../names.ts';
import type { ComparedCluster } from './comparison.ts';
import type { DriftReader } from './reader.ts';

export interface ResourceOptions {
  readonly owner: string;
  /** If omitted, the health of the load balancer's targets is not observed. */
  readonly portsWithoutTarget?: ReturnType<typeof createTargetHealthReader>;
  /** If omitted, only stacks and the settings of groups are compared. */
  readonly drift?: DriftReader;
}

/** Observes the resources inside a cluster's stacks, and what their state means for the load balancer's ports. */
export async function observeResources(
  cluster: Omit<ComparedCluster, 'balancer' | 'withoutTarget'>,
  { owner, portsWithoutTarget, drift }: ResourceOptions,
  signal: AbortSignal,
): Promise<Pick<InfrastructureView, 'ports' | 'drift' | 'notCompared'>> {
  const { ref, sweep, machines } = cluster;
  const ports = viewPorts(ref, sweep, owner, hasTargetNode(ref, sweep, machines));
  // New target groups have no targets until skep has attached the pools.
  const isSettled = ports && ports.at !== null && !ports.difference && !ports.underWay && !ref.isGoing;
  const unhealthy = (isSettled && (await portsWithoutTarget?.(ref, sweep, signal))) || [];
  const stack = balancerOf(ref, sweep);
  const desired = drift && stack ? desiredBalancer(ref, sweep, ports?.open ?? [], owner) : null;
  const isCurrent = desired?.tags[TAG.template] === stack?.tags[TAG.template];
  const balancer = stack && isOwnedBy(stack, ref, owner) ? { stack, desired: isCurrent ? desired : null } : null;
  const { findings = [], gaps = [] } =
    (await drift?.read({ ...cluster, balancer, withoutTarget: unhealthy }, signal)) ?? {};
  // The advice for a port without a target blames its service.
  const withoutTarget = unhealthy.filter((port) => !findings.some(({ outage }) => outage?.ports.includes(port)));
  const isDeleted = findings.some(({ outage }) => outage?.isDeleted);
  return {
    ...(ports && {
      ports: { ...ports, ...(withoutTarget.length > 0 && { withoutTarget }), ...(isDeleted && { isDeleted }) },
    }),
    ...(findings.length > 0 && { drift: findings.map(({ outage: _, ...finding }) => finding) }),
    ...(gaps.length > 0 && { notCompared: gaps }),
  };
}
