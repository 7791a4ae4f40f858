import { minCountOf } from '../../../model/cluster-spec/pool-count.ts';
import { sha256 } from '../../../model/hash.ts';
import { MANAGERS } from '../../../model/ids.ts';
import type { PortsView } from '../../../model/observed.ts';
import type { ClusterRef } from '../../refs.ts';
import type { Group } from '../autoscaling/groups.ts';
import { type DesiredStack, differencesFrom } from '../cloudformation/desired-stack.ts';
import { actionForStatus, currentOutputsOf, describeWait, isCreateFailed } from '../cloudformation/stack-status.ts';
import type { DescribedStack, Outputs } from '../cloudformation/stacks.ts';
import { balancerStack, baseStack, poolOf, poolStack, TAG, tagsOf, targetsPrefix } from '../names.ts';
import type { Sweep } from '../sweeps.ts';
import {
  balancerTemplate,
  type DeclaredListener,
  FIRST_RECORD,
  ingressRulesOf,
  LISTENER_RULES,
  listenersOf,
  recordName,
} from './template.ts';

/** Pure functions for the observed and desired state of a cluster's load balancer. */

/** Null if the stack does not exist or is still in review. */
export function balancerOf({ cluster }: ClusterRef, { stacks }: Sweep): DescribedStack | null {
  const stack = stacks.get(balancerStack(cluster));
  return stack && actionForStatus(stack.status) !== 'make' ? stack : null;
}

export const isOwnedBy = ({ tags }: DescribedStack, { cluster }: ClusterRef, owner: string): boolean =>
  tags[TAG.owner] === owner && tags[TAG.cluster] === cluster;

/** The load balancer's target groups, keyed by logical ID. */
export const targetsIn = (outputs: Outputs): ReadonlyMap<string, string> =>
  new Map(Object.entries(outputs).filter(([key]) => key.startsWith('Targets')));

/** The listener's port in a target group's logical ID, such as `Targets443TCPTo8443`. */
export const portOf = (name: string): number => Number(/\d+/.exec(name));

/** Those of the group's target groups that belong to the cluster's load balancer, judging by their names. */
export const attachedTargetGroups = ({ cluster }: ClusterRef, { targetGroups }: Group): readonly string[] =>
  targetGroups.filter((arn) => arn.includes(`:targetgroup/${targetsPrefix(cluster)}`));

/**
 * The cluster's target groups that the group is still attached to, although they are deleted or their stack is being
 * deleted manually. These block all launches. Empty while it is unknown which target groups exist.
 */
export function deletedTargetGroups(ref: ClusterRef, sweep: Sweep, group: Group): readonly string[] {
  const stack = balancerOf(ref, sweep);
  const attached = attachedTargetGroups(ref, group);
  if (!stack || stack.status.startsWith('DELETE_') || isCreateFailed(stack.status)) return attached;
  const outputs = currentOutputsOf(stack);
  return outputs
    ? attached.filter((arn) => !Object.values(outputs).includes(arn) || sweep.deletedTargets?.includes(arn))
    : [];
}

/**
 * Whether the spec asks for a load balancer. Only this decides about its deletion. None is created without ports, but
 * an existing one is retained, so that its address survives removing and redeploying a Docker stack.
 */
export function isBalancerWanted(ref: ClusterRef, sweep: Sweep, publishedPorts: readonly string[]): boolean {
  const declared = ref.spec.spec.aws?.balancer;
  if (!declared) return false;
  return listenersOf(declared, publishedPorts).length > 0 || (declared.follow && balancerOf(ref, sweep) !== null);
}

/** A failed update deletes no subnet or security group, and must not keep a port of the load balancer open. */
const networkOutputsOf = (base: DescribedStack | undefined): Outputs | null =>
  base && /^UPDATE_.*FAILED$/.test(base.status) ? base.outputs : currentOutputsOf(base);

/** The stack whose operation or outputs skep awaits before it changes the load balancer, or null. */
export function awaitedStackOf(ref: ClusterRef, sweep: Sweep): DescribedStack | null {
  const stack = balancerOf(ref, sweep);
  const base = sweep.stacks.get(baseStack(ref.cluster));
  const action = stack && actionForStatus(stack.status);
  if (action === 'wait') return stack;
  if (!ref.spec.spec.aws?.balancer) return null;
  if (action === 'change' && stack?.outputs === null) return stack;
  return base && networkOutputsOf(base) === null ? base : null;
}

export interface DesiredBalancer extends DesiredStack {
  readonly listeners: readonly DeclaredListener[];
  readonly ingress: ReturnType<typeof ingressRulesOf>;
  /**
   * The same stack with a new logical ID for the DNS record, for use if the first record would be replaced. Null if
   * there is no such record.
   */
  readonly moved: DesiredStack | null;
}

/**
 * Returns null if the cluster needs no load balancer, or while the base stack's subnets are unknown.
 * @param publishedPorts the published service ports, as in `PortsView.open`
 */
export function desiredBalancer(
  ref: ClusterRef,
  sweep: Sweep,
  publishedPorts: readonly string[],
  owner: string,
): DesiredBalancer | null {
  const declared = ref.spec.spec.aws?.balancer;
  const base = sweep.stacks.get(baseStack(ref.cluster));
  const { Subnets, WorkerSecurityGroups } = networkOutputsOf(base) ?? {};
  if (!declared || !Subnets || !WorkerSecurityGroups || !isBalancerWanted(ref, sweep, publishedPorts)) return null;
  const listeners = listenersOf(declared, publishedPorts);
  const [nodes = ''] = WorkerSecurityGroups.split(',');
  const subnets = declared.subnetIds.length > 0 ? declared.subnetIds : Subnets.split(',');
  const hasRoutes = ref.spec.spec.stacks?.some(({ routes }) => routes?.length) ?? false;
  const stack = balancerOf(ref, sweep);
  // An existing load balancer keeps its rules, because a new one could collide with a rule that was added manually.
  const isNew = !stack || /^(CREATE_(IN_PROGRESS|FAILED)|ROLLBACK_)/.test(stack.status);
  const hasListenerRules = isNew || stack.outputs?.[LISTENER_RULES] !== undefined;
  const ports = { listeners, ingress: ingressRulesOf(declared.from, listeners, hasListenerRules) };
  const withRecord = (record: string): DesiredStack => {
    const template = balancerTemplate(ref.cluster, declared, listeners, { subnets, nodes }, record, {
      hasRoutes,
      hasListenerRules,
    });
    return {
      name: balancerStack(ref.cluster),
      template,
      // Resend the template when its hash changes.
      customTemplate: { url: null, stored: null },
      parameters: {},
      tags: { ...tagsOf(ref, owner), [TAG.template]: sha256(template).slice(0, 20) },
    };
  };
  const moved = declared.dns && withRecord(recordName(declared.dns));
  const isMoved = stack?.outputs?.Record !== undefined;
  return moved && isMoved ? { ...moved, ...ports, moved: null } : { ...withRecord(FIRST_RECORD), ...ports, moved };
}

/** The Auto Scaling groups of the cluster's pools, and whether the load balancer should forward to each. */
export function groupsOf(
  ref: ClusterRef,
  { groups, stacks }: Sweep,
): readonly { readonly group: Group; readonly isTarget: boolean }[] {
  const { aws, workers } = ref.spec.spec;
  const mayHaveNoWorker = workers.every(({ count }) => minCountOf(count) === 0);
  const defaultPools = [...workers.map(({ name }) => name), ...(mayHaveNoWorker ? [MANAGERS] : [])];
  const pools = aws?.balancer?.pools.length ? aws.balancer.pools : defaultPools;
  const targetNames = pools.map((pool) => poolStack(ref.cluster, pool));
  return [...groups.values()]
    .filter(({ name }) => poolOf(ref.cluster, name) !== null && stacks.get(name)?.status !== 'DELETE_IN_PROGRESS')
    .map((group) => ({ group, isTarget: targetNames.includes(group.name) }));
}

/**
 * Undefined if the cluster has no load balancer and declares none.
 * @param mayDetach false while no node of the target pools can take over from the pools that are no longer targets
 */
export function viewPorts(ref: ClusterRef, sweep: Sweep, owner: string, mayDetach = true): PortsView | undefined {
  const { balancer } = ref.spec.spec.aws ?? {};
  const stack = balancerOf(ref, sweep);
  if (!stack && !balancer) return undefined;
  const exists = stack !== null && !isCreateFailed(stack.status);
  const outputs = Object.entries((exists && stack.outputs) || {});
  const open = outputs.flatMap(([key, value]) => (key.startsWith('Follows') ? value.split(' ') : [])).sort();
  const declared = (balancer?.listeners ?? [])
    .filter(({ port }) => outputs.some(([key]) => key.startsWith(`Targets${port}TCP`)))
    .map(({ port, to }) => `${port} -> ${to}`);
  const awaited = awaitedStackOf(ref, sweep);
  const difference = awaited && awaited.outputs === null ? null : differenceOf(ref, sweep, open, owner, mayDetach);
  return {
    at: exists ? (stack.outputs?.Address ?? null) : null,
    open,
    closed: [],
    ...(declared.length > 0 && { declared }),
    ...(difference && { difference }),
    ...(awaited && { underWay: describeWait(awaited) }),
  };
}

function differenceOf(
  ref: ClusterRef,
  sweep: Sweep,
  open: readonly string[],
  owner: string,
  mayDetach: boolean,
): string | null {
  const stack = balancerOf(ref, sweep);
  const desired = desiredBalancer(ref, sweep, open, owner);
  if (!desired) return stack && !isBalancerWanted(ref, sweep, open) ? `${stack.name} is no longer declared` : null;
  if (!stack) return `${desired.name}: the stack does not exist yet`;
  const [difference] = differencesFrom(stack, desired);
  if (difference)
    return stack.tags[TAG.template] === desired.tags[TAG.template] ? difference : `${stack.name} differs from the spec`;
  const managed = [...targetsIn(currentOutputsOf(stack) ?? {}).values()].filter(
    (arn) => !sweep.deletedTargets?.includes(arn),
  );
  const misattached = groupsOf(ref, sweep).find(
    ({ group, isTarget }) =>
      (isTarget || mayDetach) && managed.some((arn) => group.targetGroups.includes(arn) !== isTarget),
  );
  return misattached ? `${stack.name} does not forward to the declared pools` : null;
}
