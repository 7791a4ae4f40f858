import type { ClusterRef } from '../../refs.ts';
import type { DesiredStack } from '../cloudformation/desired-stack.ts';
import { actionForStatus, currentOutputsOf, isCreateFailed } from '../cloudformation/stack-status.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { ACCOUNT_STACK } from '../names.ts';
import { type ClusterStack, stacksOf } from '../stacks/cluster-stacks.ts';
import { type CloudFormationPlan, planStack } from '../stacks/stack-plan.ts';
import type { Sweep } from '../sweeps.ts';
import { desiredBase, desiredPools, type PoolOptions } from './desired-stacks.ts';
import { isLegacyBase, withAlpnWorkaround } from './legacy-pools.ts';

/**
 * Plans the stacks of a cluster with the built-in templates: the base stack and one per pool. Pool stacks need the base
 * stack's outputs, so they are planned once it exists.
 * @param hashes the known machine hashes, by machine ID
 */
export function planStacks(
  ref: ClusterRef,
  sweep: Sweep,
  options: PoolOptions,
  hashes: ReadonlyMap<string, string> = new Map(),
): readonly CloudFormationPlan[] {
  const existing = new Map(
    stacksOf(ref, sweep, options.owner).map((clusterStack) => [clusterStack.stack.name, clusterStack]),
  );
  const planFor = (desired: DesiredStack): CloudFormationPlan => planStack(desired, existing.get(desired.name), ref);
  const nodeBoundary = sweep.stacks.get(ACCOUNT_STACK)?.outputs?.NodeBoundary;
  const baseStackSpec = desiredBase(ref, { ...options, nodeBoundary });
  const base = planFor({
    ...baseStackSpec,
    fault: policiesError(baseStackSpec, existing.get(baseStackSpec.name)?.stack),
  });
  const outputs = currentOutputsOf(base.stack);
  const declared = outputs ? desiredPools(ref, outputs, options) : [];
  const isLegacy = base.stack !== null && isLegacyBase(base.stack);
  const pools = declared.map((desired) =>
    planFor(isLegacy ? withAlpnWorkaround(desired, existing.get(desired.name)?.stack) : desired),
  );
  const known = new Set([base, ...pools].map(({ name }) => name));
  const surplus = [...existing.values()]
    .filter(({ stack }) => !known.has(stack.name))
    .map((clusterStack) => planSurplus(clusterStack, outputs !== null));
  const desired =
    base.stack && base.desired && retainFeaturesInUse(base.desired, base.stack, [...pools, ...surplus], hashes);
  return [desired ? planFor(desired) : base, ...pools, ...surplus];
}

/**
 * Plans the stack of an undeclared pool.
 * @param mayDelete false while the base stack's outputs are unavailable. Every pool then appears undeclared, so none may be
 *   deleted
 */
function planSurplus({ stack, groups }: ClusterStack, mayDelete: boolean): CloudFormationPlan {
  const { name, status } = stack;
  // A terminating instance may still await its drain, which needs the stack's lifecycle hook.
  const isEmpty = mayDelete && groups.every(({ group }) => group.instances.length + group.terminating.length === 0);
  const differences = isEmpty ? [`${name}: its pool is not declared, and it is empty`] : [];
  return {
    name,
    desired: null,
    stack,
    groups,
    hasAgent: true,
    action: actionForStatus(status),
    changes: [],
    differences,
  };
}

/** A stack retains its template, and version 1 does not support additional node policies. */
const policiesError = ({ parameters }: DesiredStack, stack: DescribedStack | undefined): string | null =>
  parameters.NodePolicies && stack && !isCreateFailed(stack.status) && !('NodePolicies' in stack.parameters)
    ? 'its template is version 1, which does not attach nodePolicies: see docs/reference/aws-reference.md to attach them manually'
    : null;

/** Base stack parameters that provide a resource to the machines, and remove it when `false`. */
const FEATURE_PARAMETERS: readonly string[] = ['EnableCloudWatchLogs'];

/**
 * Keeps features enabled in the base stack until the last machine that uses them is replaced. A stack update takes
 * seconds and a rollout takes hours. Without the log group, for example, no container would start on the old machines.
 * @param hashes machine hashes by machine ID. A machine without one may be outdated
 */
function retainFeaturesInUse(
  desired: DesiredStack,
  stack: DescribedStack,
  pools: readonly CloudFormationPlan[],
  hashes: ReadonlyMap<string, string>,
): DesiredStack {
  const used = FEATURE_PARAMETERS.filter(
    (key) => desired.parameters[key] === 'false' && stack.parameters[key] === 'true',
  );
  if (used.length === 0 || !pools.some((pool) => hasOutdatedMachines(pool, hashes))) return desired;
  return { ...desired, parameters: { ...desired.parameters, ...Object.fromEntries(used.map((key) => [key, 'true'])) } };
}

/** Whether any machine in the pool is, or may be, outdated. */
const hasOutdatedMachines = ({ desired, groups }: CloudFormationPlan, hashes: ReadonlyMap<string, string>): boolean =>
  groups
    .flatMap(({ group }) => [...group.instances, ...group.terminating])
    .some(({ id }) => desired === null || hashes.get(id) !== desired.parameters.MachineHash);
