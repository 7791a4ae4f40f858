import type { ClusterRef } from '../../refs.ts';
import type { ClusterStack } from '../stacks/cluster-stacks.ts';
import { type CloudFormationPlan, planStack } from '../stacks/stack-plan.ts';
import { type BoundPool, boundPools, desiredCustomStack } from './own-stack.ts';
import type { ParameterValues } from './parameter-values.ts';

/**
 * Plans the single stack of a cluster with a custom template.
 * @param existing undefined if the stack does not exist yet
 * @param hasAgent whether any machine has reported. If not, skep cannot drain machines
 */
export function planCustomStack(
  ref: ClusterRef,
  existing: ClusterStack | undefined,
  { values, hasAgent }: { readonly values: ParameterValues; readonly hasAgent: boolean },
  options: Parameters<typeof desiredCustomStack>[3],
): CloudFormationPlan {
  const pools = boundPools(ref);
  const counts = new Map(pools.map((pool) => [pool.pool, countOf(pool, existing, hasAgent)]));
  const plan = planStack(desiredCustomStack(ref, counts, values, options), existing, ref, hasAgent);
  if (plan.action !== 'change') return plan;
  const missing = pools.filter(({ pool }) => !plan.groups.some((poolGroup) => poolGroup.pool === pool));
  const differences = missing.map(({ group }) => `${plan.name}: the stack has no Auto Scaling group ${group}`);
  return { ...plan, differences: [...differences, ...plan.differences] };
}

/**
 * The desired value of a pool's count parameter, normally the declared count. While agents can drain surplus machines,
 * the current value is retained so that Auto Scaling does not choose which to terminate.
 */
function countOf(
  { pool, count, countParameter }: BoundPool,
  existing: ClusterStack | undefined,
  hasAgent: boolean,
): number {
  const machines = existing?.groups.find((poolGroup) => poolGroup.pool === pool)?.group.instances.length ?? 0;
  return hasAgent && machines > count ? Number(existing?.stack.parameters[countParameter] ?? count) : count;
}
