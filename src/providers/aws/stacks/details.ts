import { type CloudFormationClient, DescribeStackResourcesCommand } from '@aws-sdk/client-cloudformation';
import type { Clock } from '../../../base/clock.ts';
import { fail, ok } from '../../../base/result.ts';
import {
  resourceStateOf,
  type StackDetails,
  type StackSummary,
  stackHistoryOf,
} from '../../../model/cloudformation/stack-details.ts';
import type { ClusterName } from '../../../model/ids.ts';
import type { PortsView } from '../../../model/observed.ts';
import type { AsyncResult } from '../../../model/problem.ts';
import type { ClusterRef, SwarmRef } from '../../refs.ts';
import { balancerOf, isOwnedBy } from '../balancer/view.ts';
import { recentEvents } from '../cloudformation/failure.ts';
import { readStack } from '../cloudformation/stacks.ts';
import { TAG } from '../names.ts';
import { callAws } from '../problems.ts';
import type { Sweep } from '../sweeps.ts';
import { comparedParametersOf, stackRedactorOf } from './redacted-details.ts';
import type { CloudFormationPlan } from './stack-plan.ts';

interface StackDetailsOptions {
  readonly cloudformation: CloudFormationClient;
  readonly owner: string;
  readonly clock: Clock;
}

/** A controller that has not observed a cluster for this long no longer leads, so it does not know what is declared. */
const MAX_PLAN_AGE_MS = 900_000;

/** Summarizes a cluster's stacks for its status, and reads one of them for its page. */
export function createStackDetails({ cloudformation, owner, clock }: StackDetailsOptions) {
  /** Declared values may be secrets, so they cannot reach the page through the status. */
  const lastPlans = new Map<ClusterName, { readonly plans: readonly CloudFormationPlan[]; readonly at: number }>();

  function forgetOldPlans(): void {
    for (const [cluster, { at }] of lastPlans) if (clock.monotonic() - at > MAX_PLAN_AGE_MS) lastPlans.delete(cluster);
  }

  return {
    /** Remembers the plans for `describe`. Sends no request. */
    observe(
      ref: ClusterRef,
      sweep: Sweep,
      plans: readonly CloudFormationPlan[],
      ports: PortsView | undefined,
    ): readonly StackSummary[] {
      forgetOldPlans();
      lastPlans.set(ref.cluster, { plans, at: clock.monotonic() });
      const balancer = balancerOf(ref, sweep);
      const ownBalancer = balancer && isOwnedBy(balancer, ref, owner) ? balancer : null;
      return [...plans, { stack: ownBalancer, differences: ports?.difference ? [ports.difference] : [] }].flatMap(
        ({ stack, differences }) => {
          if (stack === null) return [];
          const { name, status, changedAt = 0 } = stack;
          return { name, status, changedAt, differences: ref.isGoing ? [] : differences };
        },
      );
    },

    async describe({ cluster }: SwarmRef, name: string, signal: AbortSignal): AsyncResult<StackDetails> {
      const what = `the stack ${name}`;
      const read = await callAws(what, signal, async () => {
        const stack = await readStack(cloudformation, name, signal);
        if (stack?.tags[TAG.owner] !== owner || stack.tags[TAG.cluster] !== cluster) return null;
        const [events, { StackResources = [] }] = await Promise.all([
          recentEvents(cloudformation, stack.id, signal),
          // The controller's role does not allow ListStackResources.
          cloudformation.send(new DescribeStackResourcesCommand({ StackName: stack.id }), { abortSignal: signal }),
        ]);
        return { stack, events, resources: StackResources };
      });
      if (!read.ok) return read;
      if (read.value === null) return fail({ kind: 'gone', what });
      const { stack, events, resources } = read.value;
      forgetOldPlans();
      const desired = lastPlans.get(cluster)?.plans.find((plan) => plan.name === name)?.desired ?? null;
      const redact = stackRedactorOf(stack, desired, events);
      return ok({
        ...stackHistoryOf(stack, events, redact.state),
        arn: stack.id,
        status: stack.status,
        changedAt: stack.changedAt ?? 0,
        parameters: comparedParametersOf(stack, desired),
        outputs: Object.entries(stack.outputs ?? {}).map(([key, value]) => ({
          name: key,
          value: redact.value(value),
          exportName: redact.value(stack.exportNames?.[key] ?? '') || undefined,
        })),
        resources: resources.map(resourceStateOf).map(redact.state),
      });
    },
  };
}
