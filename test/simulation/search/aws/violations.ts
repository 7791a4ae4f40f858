import { type ClusterName, MANAGERS } from '../../../../src/model/ids.ts';
import { balancerStack, baseStack, poolStack } from '../../../../src/providers/aws/names.ts';
import type { WorldStore } from '../../../../src/providers/simulated/world-store.ts';
import type { Violation } from '../../../../src/simulation/trace.ts';
import type { Stacks } from './stacks.ts';

export const AWS_INVARIANTS = {
  A1: 'nothing that the spec declares is deleted or detached',
  A2: 'a rebuilt record names the swarm that exists',
} as const;

interface Request {
  readonly StackName?: string;
  readonly AutoScalingGroupName?: string;
  readonly TargetGroupARNs?: readonly string[];
}

/** Compares a request of skep's with the spec in the cluster's record, and with the stacks as they really are. */
export function violationsOf(
  action: string,
  { StackName, AutoScalingGroupName: group, TargetGroupARNs = [] }: Request,
  { stacks, nature, at }: { readonly stacks: Stacks; readonly nature: WorldStore; readonly at: number },
): readonly Violation[] {
  if (action !== 'DeleteStack' && action !== 'DetachLoadBalancerTargetGroups') return [];
  const name = group ?? StackName?.split('/')[1] ?? '';
  const cluster = /^skep-(.+?)-[A-Z]/.exec(name)?.[1] as ClusterName;
  const record = nature.read(cluster)?.record;
  if (!record || record.deletion) return [];
  const { workers, aws } = record.spec.spec;
  const workerStacks = workers.map((pool) => poolStack(cluster, pool.name));
  const listeners = aws?.balancer?.listeners ?? [];
  const violation = (why: string): Violation => ({ invariant: 'A1', at, why: `${cluster}: ${why}` });

  if (action === 'DeleteStack') {
    const shared = [baseStack(cluster), ...(listeners.length > 0 ? [balancerStack(cluster)] : [])];
    const isDeclared = [...shared, poolStack(cluster, MANAGERS), ...workerStacks].includes(name);
    return isDeclared ? [violation(`skep deletes the declared stack ${name}`)] : [];
  }
  const isTarget = (workers.length > 0 ? workerStacks : [poolStack(cluster, MANAGERS)]).includes(name);
  const outputs = stacks.list().find((stack) => stack.name === balancerStack(cluster))?.outputs ?? {};
  return listeners.flatMap(({ port, to }) =>
    isTarget && TargetGroupARNs.includes(outputs[`Targets${port}TCPTo${to}`] ?? '')
      ? violation(`skep detaches ${name} from the declared listener ${port}`)
      : [],
  );
}
