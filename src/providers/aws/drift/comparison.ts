import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import type { Machine, PortsView } from '../../../model/observed.ts';
import type { ResourceAddition, ResourceDrift } from '../../../model/resource-drift.ts';
import type { ClusterRef } from '../../refs.ts';
import type { DesiredBalancer } from '../balancer/view.ts';
import { currentOutputsOf } from '../cloudformation/stack-status.ts';
import type { DescribedStack } from '../cloudformation/stacks.ts';
import type { SignedCalls } from '../launcher/signed-call.ts';
import type { CloudFormationPlan } from '../stacks/stack-plan.ts';
import type { Sweep } from '../sweeps.ts';

/** What an observation already knows about a cluster. */
export interface ComparedCluster {
  readonly ref: ClusterRef;
  readonly sweep: Sweep;
  readonly plans: readonly CloudFormationPlan[];
  readonly machines: readonly Machine[];
  /** Null if the cluster has no load balancer's stack. `desired` is null while that stack is not up to date. */
  readonly balancer: { readonly stack: DescribedStack; readonly desired: DesiredBalancer | null } | null;
  readonly withoutTarget: PortsView['withoutTarget'];
}

export interface DriftClients {
  readonly calls: SignedCalls;
  readonly autoscaling: AutoScalingClient;
  readonly cloudformation: CloudFormationClient;
  /** Rejects if the stack does not list the resource. */
  physicalId(stack: DescribedStack, logicalId: string, signal: AbortSignal): Promise<string>;
}

export interface Finding extends ResourceDrift, Partial<Pick<ResourceAddition, 'addition'>> {
  /** For a load balancer: the ports that cannot work, the ARNs of deleted target groups, and whether it is gone itself. */
  readonly outage?: {
    readonly ports: readonly number[];
    readonly deletedTargets: readonly string[];
    readonly isDeleted: boolean;
  };
}

/**
 * One read of some resources, compared with what their stack specifies. The spec is compared with the stack elsewhere,
 * so a change that is still pending is no drift.
 */
export interface Comparison {
  /** Names the resources if they cannot be read. Unique for a stack. */
  readonly what: string;
  readonly stack: DescribedStack;
  /** False while CloudFormation may be changing the resources. The previous findings then remain. */
  readonly isStable: boolean;
  /** Besides the stack, the values whose change makes the previous read obsolete. */
  readonly inputs?: unknown;
  /** True if the resources change only with their stack, so that one read of each version is enough. */
  readonly isFixed?: true;
  /** Rejects like the SDK, also if a response is incomplete. */
  compare(clients: DriftClients, signal: AbortSignal): Promise<readonly Finding[]>;
}

export const isStable = (stack: DescribedStack): boolean => currentOutputsOf(stack) !== null;

export const sortedList = (items: readonly string[]): string => [...new Set(items)].sort().join(', ');
