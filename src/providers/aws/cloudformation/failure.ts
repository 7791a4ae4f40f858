import { type CloudFormationClient, DescribeStackEventsCommand, type StackEvent } from '@aws-sdk/client-cloudformation';
import { type FailureScope, firstFailureIn } from '../../../model/cloudformation/first-failure.ts';
import { SKEP } from '../../../model/commands.ts';
import { commandStep, type NextStep } from '../../../model/diagnosis.ts';
import { ACCOUNT_STACK } from '../names.ts';
import type { DescribedStack } from './stacks.ts';

/** How the last operation on a stack failed. */
export interface Failure {
  /** CloudFormation's message for the first failure. Later failures result from cancellation or rollback. */
  readonly cause: string;
  /** The resource's logical ID. Null if the stack itself failed. */
  readonly resource: string | null;
  /** Time of the failure, in ms since the epoch. */
  readonly at: number;
  /** The operation's client request token, if any. */
  readonly token: string | null;
}

/** A page has 100 events. An operation started by skep produces fewer than 60. */
const MAX_EVENT_PAGES = 5;

/**
 * Returns the first failure of the last operation, or null if nothing failed. While a deletion is being retried,
 * returns the previous attempt's failure until a new one occurs. Rejects with SDK errors.
 */
export async function lastFailure(
  client: CloudFormationClient,
  stackId: string,
  signal: AbortSignal,
  scope: FailureScope = 'operation',
): Promise<Failure | null> {
  const { event } = firstFailureIn(await recentEvents(client, stackId, signal, scope), stackId, scope);
  return event && failureOf(event, stackId);
}

/** A stack's events, newest first: one page, or as many as the last operation has. Rejects with SDK errors. */
export async function recentEvents(
  client: CloudFormationClient,
  stackId: string,
  signal: AbortSignal,
  scope: FailureScope = 'operation',
): Promise<readonly StackEvent[]> {
  const events: StackEvent[] = [];
  let NextToken: string | undefined;
  for (let page = 0; page < MAX_EVENT_PAGES; page++) {
    const input = { StackName: stackId, ...(NextToken ? { NextToken } : {}) };
    const response = await client.send(new DescribeStackEventsCommand(input), { abortSignal: signal });
    events.push(...(response.StackEvents ?? []));
    NextToken = response.NextToken;
    if (!NextToken || firstFailureIn(events, stackId, scope).isFinal) break;
  }
  return events;
}

/**
 * Returns the failure that blocks a stack which needs manual repair. After a failed rollback, this is the rollback's
 * failure, not the one that triggered it. Rejects with SDK errors.
 */
export const blockingFailure = (
  client: CloudFormationClient,
  { id, status }: DescribedStack,
  signal: AbortSignal,
): Promise<Failure | null> =>
  lastFailure(client, id, signal, status === 'UPDATE_ROLLBACK_FAILED' ? 'rollback' : 'operation');

/** @param failure the result of `blockingFailure` */
export const describeFailed = ({ status }: DescribedStack, failure: Failure | null): string =>
  failure ? `the stack is ${status}: ${failure.cause}` : `the stack is ${status}`;

/** Null unless the stack role was denied a read that the current account template allows. */
export const oldAccountRemediation = (cluster: string, cause: string): NextStep | null =>
  /iam:Get(Role|InstanceProfile)\b|ec2:(GetSecurityGroupsForVpc|ValidateSecurityGroupQuotasForInterface)/.test(cause)
    ? commandStep(
        `the stack ${ACCOUNT_STACK} is outdated: `,
        SKEP.install(cluster),
        ' updates it, or, for a controller that you run yourself, deploy it again as in docs/guides/aws-manual.md',
      )
    : null;

const failureOf = (
  {
    LogicalResourceId,
    PhysicalResourceId,
    ResourceType,
    ResourceStatusReason,
    Timestamp,
    ClientRequestToken,
  }: StackEvent,
  stackId: string,
): Failure => ({
  cause: `${LogicalResourceId} (${ResourceType}): ${(ResourceStatusReason ?? 'no reason given').replace(/\s+/g, ' ').slice(0, 300)}`,
  resource: PhysicalResourceId === stackId ? null : (LogicalResourceId ?? null),
  at: Timestamp?.getTime() ?? 0,
  token: ClientRequestToken ?? null,
});
