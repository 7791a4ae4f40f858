import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import { type CloudFormationClient, DescribeStackResourcesCommand } from '@aws-sdk/client-cloudformation';
import type { Clock } from '../../../base/clock.ts';
import { fail, ok, type Result } from '../../../base/result.ts';
import { BALANCER_REMEDY, BALANCERS_UNSUPPORTED } from '../../../model/aws-controller.ts';
import { AWS_CLI } from '../../../model/commands.ts';
import { describeSteps } from '../../../model/diagnosis.ts';
import type { AsyncResult, Problem } from '../../../model/problem.ts';
import type { ClusterRef } from '../../refs.ts';
import { setTargets } from '../autoscaling/targets.ts';
import { changeStack } from '../cloudformation/change.ts';
import { changeName, type DesiredStack, differencesFrom } from '../cloudformation/desired-stack.ts';
import { lastFailure, oldAccountRemediation } from '../cloudformation/failure.ts';
import { removeStack } from '../cloudformation/remove.ts';
import { actionForStatus, isCreateFailed, stackRemediation } from '../cloudformation/stack-status.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import { baseStack } from '../names.ts';
import { callAws } from '../problems.ts';
import { termOf } from '../swarm/swarm-options.ts';
import type { Sweep } from '../sweeps.ts';
import {
  attachedTargetGroups,
  awaitedStackOf,
  balancerOf,
  type DesiredBalancer,
  desiredBalancer,
  groupsOf,
  isBalancerWanted,
  isOwnedBy,
  targetsIn,
} from './view.ts';

/** Elastic Load Balancing's quota for one network load balancer. */
const MAX_LISTENERS = 50;
/** Delay before retrying a failed change. A different change is attempted immediately. */
const RETRY_DELAY_MS = 600_000;

export interface BalancerOptions {
  readonly owner: string;
  readonly cloudformation: CloudFormationClient;
  readonly autoscaling: AutoScalingClient;
  readonly clock: Clock;
}

/**
 * Manages a cluster's network load balancer in its own CloudFormation stack. Auto Scaling cannot launch instances for a
 * group that is attached to a deleted target group, so groups are detached before a target group is deleted, and
 * attached after it is created.
 */
export function createBalancer({ owner, cloudformation, autoscaling, clock }: BalancerOptions) {
  /** Attaches the Auto Scaling groups to the target groups that exist and will be retained. */
  async function attach(
    ref: ClusterRef,
    sweep: Sweep,
    isRetained: (name: string) => boolean,
    signal: AbortSignal,
  ): AsyncResult {
    const existing = targetsIn(balancerOf(ref, sweep)?.outputs ?? {});
    const retained = [...existing].flatMap(([name, arn]) =>
      isRetained(name) && !sweep.deletedTargets?.includes(arn) ? [arn] : [],
    );
    for (const { group, isTarget } of groupsOf(ref, sweep)) {
      const managed = [...existing.values(), ...attachedTargetGroups(ref, group)];
      const result = await setTargets(autoscaling, group, { managed, desired: isTarget ? retained : [] }, signal);
      if (!result.ok) return result;
    }
    return ok(undefined);
  }

  /** Deletes the load balancer. Succeeds once the deletion is accepted, or if there is none. */
  async function close(ref: ClusterRef, sweep: Sweep, signal: AbortSignal): AsyncResult {
    const stack = balancerOf(ref, sweep);
    if (!stack || !isOwnedBy(stack, ref, owner) || actionForStatus(stack.status) === 'wait') return ok(undefined);
    const detached = await attach(ref, sweep, () => false, signal);
    return detached.ok ? removeStack(cloudformation, stack, signal) : detached;
  }

  /** Returns the cause if the same change failed recently, otherwise null. */
  async function failureOf(
    desired: DesiredBalancer,
    stack: DescribedStack,
    signal: AbortSignal,
  ): Promise<string | null> {
    if (!isCreateFailed(stack.status) && stack.status !== 'UPDATE_ROLLBACK_COMPLETE') return null;
    const failure = await lastFailure(cloudformation, stack.id, signal);
    const { parameters } = stack;
    const isSame = variantsOf(desired)
      .map((variant) =>
        isCreateFailed(stack.status) ? changeName({ ...variant, parameters }, null) : changeName(variant, stack),
      )
      .some((name) => failure?.token?.startsWith(name));
    return failure && isSame && clock.now() - failure.at < RETRY_DELAY_MS ? failure.cause : null;
  }

  /** A cluster's VPC never changes, so an existing stack reuses its previous value. */
  async function networkOf({ cluster, spec }: ClusterRef, signal: AbortSignal): Promise<string> {
    const vpcId = spec.spec.aws?.network.vpcId;
    if (vpcId) return vpcId;
    const command = new DescribeStackResourcesCommand({ StackName: baseStack(cluster), LogicalResourceId: 'Vpc' });
    const { StackResources = [] } = await cloudformation.send(command, { abortSignal: signal });
    return StackResources[0]?.PhysicalResourceId ?? '';
  }

  return {
    close,

    /** Takes the next step toward forwarding `ports` to the nodes. */
    async follow(
      ref: ClusterRef,
      ports: readonly string[],
      { sweep, role }: { readonly sweep: Sweep; readonly role: string },
      signal: AbortSignal,
    ): AsyncResult {
      const stack = balancerOf(ref, sweep);
      if (!isBalancerWanted(ref, sweep, ports)) return close(ref, sweep, signal);
      const desired = desiredBalancer(ref, sweep, ports, owner);
      if (desired === null) return ok(undefined);
      const { name, listeners } = desired;
      if (stack && !isOwnedBy(stack, ref, owner))
        return refused(`the stack ${name} already exists and has a different owner`);
      if (listeners.length > MAX_LISTENERS)
        return refused(
          `a load balancer supports at most ${MAX_LISTENERS} ports, but ${listeners.length} are published`,
        );
      const action = stack ? actionForStatus(stack.status) : 'make';
      if (awaitedStackOf(ref, sweep)) return ok(undefined);
      if (stack && action === 'person')
        return refused(`the stack is ${stack.status}: ${describeSteps(stackRemediation(stack))}`);
      const failed = stack ? await callAws(name, signal, () => failureOf(desired, stack, signal)) : ok(null);
      if (!failed.ok) return failed;
      if (failed.value) {
        const parts = [
          failed.value,
          oldAccountRemediation(ref.cluster, failed.value)?.text ?? [],
          BALANCERS_UNSUPPORTED.test(failed.value) ? BALANCER_REMEDY : [],
          'skep retries this change after ten minutes',
        ];
        return refused(parts.flat().join('; '));
      }
      if (stack && action === 'recreate') return removeStack(cloudformation, stack, signal);

      const template: { Resources: object } = JSON.parse(desired.template);
      const attached = await attach(ref, sweep, (logicalId) => logicalId in template.Resources, signal);
      if (!attached.ok || (stack && differencesFrom(stack, desired).length === 0)) return attached;
      const network = stack ? ok(undefined) : await callAws(name, signal, () => networkOf(ref, signal));
      if (!network.ok) return network;
      const changeOptions = { client: cloudformation, clock, role, term: termOf(ref), confirmed: [] };
      for (const variant of variantsOf(desired)) {
        const withNetwork = { ...variant, ...(network.value && { parameters: { VpcId: network.value } }) };
        const changed = await changeStack(withNetwork, stack, changeOptions, signal);
        if (!changed.ok) return changed;
        if (changed.value !== 'held') return ok(undefined);
      }
      const remedy = stack ? `. To allow it, run: ${AWS_CLI.deleteStack(stack.id)}` : '';
      return refused(`this would change the load balancer's address${remedy}`);
    },
  };
}

/** The variants of the stack, in the order to try them. */
const variantsOf = (desired: DesiredBalancer): readonly DesiredStack[] =>
  desired.moved ? [desired, desired.moved] : [desired];

const refused = (detail: string): Result<never, Problem> =>
  fail({ kind: 'refused', field: 'spec.aws.balancer', detail });
