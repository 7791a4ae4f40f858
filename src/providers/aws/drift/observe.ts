import { commandStep, type NextStep } from '../../../model/diagnosis.ts';
import type { InfrastructureView } from '../../../model/observed.ts';
import { type createTargetHealthReader, hasTargetNode } from '../balancer/target-health.ts';
import { balancerOf, desiredBalancer, isOwnedBy, viewPorts } from '../balancer/view.ts';
import { retagCommand } from '../cloudformation/retag.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { TAG, tagsOf } from '../names.ts';
import { isUntagged } from '../stacks/cluster-stacks.ts';
import type { ComparedCluster, Finding } from './comparison.ts';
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
): Promise<Pick<InfrastructureView, 'ports' | 'drift' | 'additions' | 'notCompared'>> {
  const { ref, sweep, machines } = cluster;
  const ports = viewPorts(ref, sweep, owner, hasTargetNode(ref, sweep, machines));
  // New target groups have no targets until skep has attached the pools.
  const isSettled = ports && ports.at !== null && !ports.difference && !ports.underWay && !ref.isGoing;
  const unhealthy = (isSettled && (await portsWithoutTarget?.(ref, sweep, signal))) || [];
  const stack = balancerOf(ref, sweep);
  const desired = drift && stack ? desiredBalancer(ref, sweep, ports?.open ?? [], owner) : null;
  const isCurrent = desired?.tags[TAG.template] === stack?.tags[TAG.template];
  const balancer = stack && isOwnedBy(stack, ref, owner) ? { stack, desired: isCurrent ? desired : null } : null;
  const { findings: read = [], gaps = [] } =
    (await drift?.read({ ...cluster, balancer, withoutTarget: unhealthy }, signal)) ?? {};
  const findings =
    stack && machines.length > 0 && isUntagged(stack) ? [...read, lostTagsOf(stack, tagsOf(ref, owner))] : read;
  // The advice for a port without a target blames its service.
  const withoutTarget = unhealthy.filter((port) => !findings.some(({ outage }) => outage?.ports.includes(port)));
  const isDeleted = findings.some(({ outage }) => outage?.isDeleted);
  const reported = findings.map(({ outage: _, ...finding }) => ({
    ...finding,
    nextSteps: finding.nextSteps.map((step) => inRegion(step, ref.spec.spec.aws?.region)),
  }));
  const drifted = reported.filter(({ addition }) => !addition);
  const additions = reported.flatMap(({ addition, ...finding }) => (addition ? { ...finding, addition } : []));
  return {
    ...(ports && {
      ports: { ...ports, ...(withoutTarget.length > 0 && { withoutTarget }), ...(isDeleted && { isDeleted }) },
    }),
    ...(drifted.length > 0 && { drift: drifted }),
    ...(additions.length > 0 && { additions }),
    ...(gaps.length > 0 && { notCompared: gaps }),
  };
}

/** The stack's template is unknown, so the restored tags have it sent again. */
const lostTagsOf = (stack: DescribedStack, tags: DescribedStack['tags']): Finding => ({
  stack: stack.name,
  what: `CloudFormation stack ${stack.name}`,
  difference: "it lacks skep's tags, so skep neither changes nor compares its load balancer",
  nextSteps: [
    commandStep(
      "if it is this cluster's stack, restore them: ",
      retagCommand(stack, { ...tags, [TAG.template]: 'edited' }),
    ),
  ],
});

/** The operator's default region may be another one, which may have a cluster with the same name. */
function inRegion(step: NextStep, region: string | undefined): NextStep {
  if (!step.command || !region || step.command.endsWith(` --region ${region}`)) return step;
  const command = step.command.replace(/(?= && aws )|$/g, ` --region ${region}`);
  return { ...step, command, text: step.text.replace(step.command, () => command) };
}
