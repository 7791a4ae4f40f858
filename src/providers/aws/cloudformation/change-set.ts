import {
  type CloudFormationClient,
  CreateChangeSetCommand,
  DeleteChangeSetCommand,
  type DescribeChangeSetCommandOutput,
  DescribeEventsCommand,
  type DescribeEventsCommandOutput,
  ExecuteChangeSetCommand,
  type OperationEvent,
  type Parameter,
} from '@aws-sdk/client-cloudformation';
import { ok } from '../../../base/result.ts';
import { sha256 } from '../../../model/hash.ts';
import type { AsyncResult } from '../../../model/problem.ts';
import { callAws } from '../problems.ts';
import { hasTemplateChanged, parametersForNewTemplate, templateInput } from './changed-template.ts';
import { changeName, type DesiredStack, isAsDesired } from './desired-stack.ts';
import { describeChangeSet } from './held.ts';
import type { DescribedStack } from './stacks.ts';

/** CloudFormation has no error code for an empty change, only these fixed messages. Its emulators use them too. */
export const NO_CHANGES = /No updates are to be performed|didn't contain changes/;

export interface ChangeSetOptions {
  readonly client: CloudFormationClient;
  /** ARN of the CloudFormation service role. */
  readonly role: string;
  readonly term: number;
  /** Appended to the change set name. Empty for a change set that will be executed. */
  readonly suffix: string;
}

/** A change set that brings a stack to its desired state. Repeated calls reuse the existing change set. */
export interface ChangeSet {
  /** Describes the stack in messages. */
  readonly description: string;
  /** Returns `same` if there is nothing to change. */
  create(): AsyncResult<'made' | 'same'>;
  /** Returns the change set with all its changes. */
  describe(): AsyncResult<DescribeChangeSetCommandOutput>;
  /**
   * @param described the change set that was reviewed
   * @param disableRollback disables rollback, which preserves failed resources
   */
  execute(described: DescribeChangeSetCommandOutput, disableRollback: boolean): AsyncResult;
  /** Explains why creating the change set failed. Call before `drop`. */
  reasons(described: DescribeChangeSetCommandOutput): Promise<string>;
  drop(): AsyncResult;
}

export function changeSetFor(
  desired: DesiredStack,
  stack: DescribedStack | null,
  { client, role, term, suffix }: ChangeSetOptions,
  signal: AbortSignal,
): ChangeSet {
  const isNew = stack === null || stack.status === 'REVIEW_IN_PROGRESS';
  const ChangeSetName = `${changeName(desired, isNew ? null : stack)}${suffix}`;
  const identifier = { StackName: desired.name, ChangeSetName };
  const token = `${ChangeSetName}-${term}`;
  const description = `the stack ${desired.name}`;

  return {
    description,

    async create() {
      const { name: StackName, parameters, tags } = desired;
      const isNewTemplate = !isNew && hasTemplateChanged(stack, desired);
      const stackParameters = isNewTemplate
        ? await callAws(description, signal, () => parametersForNewTemplate(client, stack, desired, signal))
        : ok(isNew ? asParameters(parameters) : changedParameters(stack, desired));
      if (!stackParameters.ok) return stackParameters;
      const command = new CreateChangeSetCommand({
        StackName,
        ChangeSetName,
        ChangeSetType: isNew ? 'CREATE' : 'UPDATE',
        ...(isNew || isNewTemplate ? templateInput(desired) : { UsePreviousTemplate: true }),
        Parameters: [...stackParameters.value],
        Tags: Object.entries(tags).map(([Key, Value]) => ({ Key, Value })),
        Capabilities: ['CAPABILITY_IAM', ...(desired.customTemplate ? (['CAPABILITY_NAMED_IAM'] as const) : [])],
        RoleARN: role,
      });
      return callAws(description, signal, async () => {
        try {
          await client.send(command, { abortSignal: signal });
        } catch (error) {
          if (!(error instanceof Error)) throw error;
          if (NO_CHANGES.test(error.message)) return 'same' as const;
          // The change set already exists, possibly from an attempt whose response was lost.
          if (error.name !== 'AlreadyExistsException') throw error;
        }
        return 'made' as const;
      });
    },

    describe: () =>
      callAws(description, signal, () =>
        describeChangeSet(client, { name: ChangeSetName, stack: desired.name }, signal),
      ),

    execute: ({ ChangeSetId = '' }, disableRollback) =>
      callAws(description, signal, async () => {
        // A change can be repeated under the same name, but a stack rejects a reused token (TokenAlreadyExists).
        const ClientRequestToken = `${token}-${sha256(ChangeSetId).slice(0, 12)}`;
        // Always sent, since AWS documents true as the default.
        const executeOptions = { ClientRequestToken, DisableRollback: disableRollback };
        await client.send(new ExecuteChangeSetCommand({ ...identifier, ...executeOptions }), { abortSignal: signal });
      }),

    reasons: ({ ChangeSetId = '', StatusReason = 'CloudFormation gave no reason' }) =>
      reasonsOf(client, ChangeSetId, StatusReason, signal),

    drop: () =>
      callAws(description, signal, async () => {
        await client.send(new DeleteChangeSetCommand(identifier), { abortSignal: signal });
      }),
  };
}

const asParameters = (parameters: DesiredStack['parameters']): Parameter[] =>
  Object.entries(parameters).map(([ParameterKey, ParameterValue]) => ({ ParameterKey, ParameterValue }));

/** Lists every parameter of the stack's current template, so that none reverts to its default. */
const changedParameters = (stack: DescribedStack, desired: DesiredStack): Parameter[] =>
  Object.keys(stack.parameters).map((ParameterKey) => {
    const ParameterValue = desired.parameters[ParameterKey];
    return ParameterValue === undefined || isAsDesired(stack, desired, ParameterKey)
      ? { ParameterKey, UsePreviousValue: true }
      : { ParameterKey, ParameterValue };
  });

/** Limits on the number of failure reasons, the length of each, and the event pages to search. */
const MAX_REASONS = 3;
const MAX_REASON_LENGTH = 300;
const MAX_EVENT_PAGES = 5;

/**
 * Explains why creating a change set failed. Early validation errors, such as a name that is in use, appear only in the
 * events. Falls back to the change set's status reason if there are no events or skep cannot read them.
 * @param changeSet the ARN, because CloudFormation cannot look up events by change set name
 */
async function reasonsOf(
  client: CloudFormationClient,
  changeSet: string,
  statusReason: string,
  signal: AbortSignal,
): Promise<string> {
  const reasons = new Set<string>();
  const result = await callAws('the events', signal, async () => {
    let NextToken: string | undefined;
    for (let page = 0; page < MAX_EVENT_PAGES && reasons.size < MAX_REASONS; page++) {
      const input = { ChangeSetName: changeSet, Filters: { FailedEvents: true }, ...(NextToken ? { NextToken } : {}) };
      const response: DescribeEventsCommandOutput = await client.send(new DescribeEventsCommand(input), {
        abortSignal: signal,
      });
      for (const reason of (response.OperationEvents ?? []).flatMap((event) => reasonIn(event) ?? []))
        reasons.add(reason);
      NextToken = response.NextToken;
      if (!NextToken) break;
    }
  });
  return result.ok && reasons.size > 0 ? [...reasons].slice(0, MAX_REASONS).join('; ') : statusReason;
}

/** Null if the event is only a warning or has no reason. */
function reasonIn(event: OperationEvent): string | null {
  const { LogicalResourceId, ResourceType, ValidationFailureMode, HookFailureMode } = event;
  const reason = event.ValidationStatusReason ?? event.HookStatusReason ?? event.ResourceStatusReason;
  if (!reason || ValidationFailureMode === 'WARN' || HookFailureMode === 'WARN') return null;
  const message = reason.replace(/\s+/g, ' ').slice(0, MAX_REASON_LENGTH);
  return LogicalResourceId ? `${LogicalResourceId} (${ResourceType}): ${message}` : message;
}
