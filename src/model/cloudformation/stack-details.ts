import { firstFailureIn } from './first-failure.ts';

/** What every observation of a cluster knows about one of its CloudFormation stacks. */
export interface StackSummary extends Pick<StackDetails, 'status' | 'changedAt'> {
  readonly name: string;
  /** How the stack differs from the spec. */
  readonly differences: readonly string[];
}

/** What the page of a CloudFormation stack shows. It contains no secret. */
export interface StackDetails {
  /** The ARN of a cluster's stack. Omitted for a local one, which AWS's console does not have. */
  readonly arn?: string;
  readonly status: string;
  /** When the last operation started, in ms since the epoch. */
  readonly changedAt: number;
  /** The first failure of the last operation. */
  readonly failure: ResourceState | null;
  /** Set if the rollback of that operation failed too. */
  readonly rollbackFailure: ResourceState | null;
  readonly parameters: readonly StackParameter[];
  readonly outputs: readonly StackOutput[];
  readonly resources: readonly ResourceState[];
  /** Newest first. */
  readonly events: readonly ResourceState[];
}

/** A secret's values are null. */
export interface StackParameter {
  readonly name: string;
  /** Undefined if the stack does not have the parameter. */
  readonly observed: string | null | undefined;
  /** Undefined if no value is declared. */
  readonly declared?: string | null | undefined;
  readonly differs?: boolean;
}

interface StackOutput {
  readonly name: string;
  readonly value: string;
  readonly description?: string | undefined;
  readonly exportName?: string | undefined;
}

/** A resource, or the stack itself, at one time. */
export interface ResourceState {
  /** Unique within its list. */
  readonly key: string;
  readonly name: string;
  readonly type: string;
  readonly physicalId: string;
  readonly status: string;
  readonly reason: string;
  /** ISO 8601. */
  readonly at: string | null;
}

/** An event or a resource in a response of CloudFormation. */
interface ApiResourceState {
  readonly EventId?: string | undefined;
  readonly LogicalResourceId?: string | undefined;
  readonly PhysicalResourceId?: string | undefined;
  readonly ResourceType?: string | undefined;
  readonly ResourceStatus?: string | undefined;
  readonly ResourceStatusReason?: string | undefined;
  readonly Timestamp?: { toISOString(): string } | string | undefined;
}

export const MAX_SHOWN_EVENTS = 100;

/** Whether a stack or a resource with this status did not reach the state that was last requested. */
export const hasFailed = (status: string): boolean => status.endsWith('_FAILED') || status.includes('ROLLBACK');

export const resourceStateOf = (state: ApiResourceState): ResourceState => ({
  key: state.EventId ?? state.LogicalResourceId ?? '',
  name: state.LogicalResourceId ?? '',
  type: state.ResourceType ?? '',
  physicalId: state.PhysicalResourceId ?? '',
  status: state.ResourceStatus ?? '',
  reason: state.ResourceStatusReason ?? '',
  at: typeof state.Timestamp === 'string' ? state.Timestamp : (state.Timestamp?.toISOString() ?? null),
});

/**
 * The details that come from a stack's events.
 *
 * @param events newest first
 * @param redact removes the secrets from one event
 */
export function stackHistoryOf(
  { id, status }: { readonly id: string; readonly status: string },
  events: readonly ApiResourceState[],
  redact: (state: ResourceState) => ResourceState,
): Pick<StackDetails, 'failure' | 'rollbackFailure' | 'events'> {
  const shown = (event: ApiResourceState): ResourceState => redact(resourceStateOf(event));
  // A deletion that succeeded at the second attempt has nothing left to explain.
  const failure = status === 'DELETE_COMPLETE' ? null : firstFailureIn(events, id).event;
  const rollbackFailure = status.endsWith('ROLLBACK_FAILED') ? firstFailureIn(events, id, 'rollback').event : null;
  return {
    failure: failure && shown(failure),
    rollbackFailure: rollbackFailure && shown(rollbackFailure),
    events: events.slice(0, MAX_SHOWN_EVENTS).map(shown),
  };
}
