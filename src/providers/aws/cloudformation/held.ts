import {
  type CloudFormationClient,
  DescribeChangeSetCommand,
  type DescribeChangeSetCommandOutput,
  type ResourceChange,
} from '@aws-sdk/client-cloudformation';
import { canonicalJson, sha256 } from '../../../model/hash.ts';
import type { HeldChange } from '../../../model/observed.ts';
import { changeName, type DesiredStack, differencesFrom } from './desired-stack.ts';
import type { StackAction } from './stack-status.ts';
import type { DescribedStack } from './stacks.ts';

/**
 * A held change is a change set that would destroy something irreplaceable. It stays in CloudFormation, unexecuted,
 * until an operator confirms it.
 */

/** Resource types with state that a template cannot recreate, and a description of what is lost. */
const LOSSES: readonly (readonly [RegExp, string])[] = [
  [/^AWS::AutoScaling::AutoScalingGroup$/, 'its machines, which are not drained'],
  [/^AWS::EC2::(VPC|Subnet)$/, 'the machines in it'],
  [/^AWS::EC2::Instance$/, 'the machine and its disks'],
  [/^AWS::(EC2::Volume|EFS::FileSystem|FSx::|DynamoDB::|RDS::|S3::Bucket)/, 'the data in it'],
  [/^AWS::(SQS::Queue|Kinesis::Stream)$/, 'the messages in it'],
  [/^AWS::Logs::LogGroup$/, 'the logs in it'],
  [/^AWS::(EC2::EIP|ElasticLoadBalancing(V2)?::LoadBalancer)$/, 'its address'],
];

/** Resource types that a template recreates completely. Removing any other type is held. */
const STATELESS: readonly RegExp[] = [
  /^AWS::IAM::(Role|Policy|ManagedPolicy|RolePolicy|InstanceProfile)$/,
  /^AWS::EC2::(SecurityGroup(Ingress|Egress)?|Route|RouteTable|SubnetRouteTableAssociation)$/,
  /^AWS::ElasticLoadBalancingV2::(Listener(Rule|Certificate)?|TargetGroup)$/,
  /^AWS::AutoScaling::(LifecycleHook|ScalingPolicy|ScheduledAction)$/,
  /^AWS::(Route53::RecordSet(Group)?|CloudWatch::(Alarm|Dashboard)|Events::Rule|Lambda::(Function|Permission))$/,
  /^AWS::CloudFormation::WaitCondition(Handle)?$/,
];
const NESTED_STACK = 'AWS::CloudFormation::Stack';

const lossOf = ({ ResourceType = '' }: ResourceChange): string | null =>
  LOSSES.find(([type]) => type.test(ResourceType))?.[1] ?? null;
const isStateless = ({ ResourceType = '' }: ResourceChange): boolean =>
  STATELESS.some((type) => type.test(ResourceType));

/** CloudFormation also reports `Conditional` for resources that only reference a resource which is updated in place. */
const REFERRING: readonly (string | undefined)[] = ['ResourceReference', 'ResourceAttribute'];

/** The properties that force replacement. For a conditional replacement, only the properties that change directly. */
const replacementPropertiesOf = ({ Replacement, Details = [] }: ResourceChange): readonly string[] =>
  Details.flatMap(({ Target: { RequiresRecreation, Name } = {}, ChangeSource }) => {
    const forcesReplacement =
      Replacement === 'Conditional'
        ? (RequiresRecreation ?? 'Never') !== 'Never' && !REFERRING.includes(ChangeSource)
        : RequiresRecreation === 'Always';
    return forcesReplacement && Name ? Name : [];
  });

/**
 * Whether the change replaces the resource. A conditional replacement counts only for custom templates: in the built-in
 * ones, changing a group's subnets is known to preserve the group and its instances. Without details, it may replace.
 */
const isReplaced = (change: ResourceChange, { customTemplate }: DesiredStack): boolean =>
  change.Replacement === 'True' ||
  (customTemplate !== undefined &&
    change.Replacement === 'Conditional' &&
    (!change.Details?.length || replacementPropertiesOf(change).length > 0));

const LAUNCH_RESOURCE_TYPES = ['AWS::AutoScaling::LaunchConfiguration', 'AWS::EC2::LaunchTemplate'];

/**
 * Whether the change affects a launch template or launch configuration. A group's update policy would then replace
 * instances without draining them. Tag-only changes do not count.
 */
export const isLaunchChange = ({ Action, ResourceType = '', Scope = ['Properties'] }: ResourceChange): boolean =>
  Action !== 'Add' && LAUNCH_RESOURCE_TYPES.includes(ResourceType) && Scope.includes('Properties');

/**
 * Describes the destructive effects of a change, one clause per resource. For a custom template, this includes removed
 * resources and launch template changes.
 */
export function destructiveEffectsOf(
  { Changes }: DescribeChangeSetCommandOutput,
  desired: DesiredStack,
): readonly string[] {
  return (Changes ?? []).flatMap(({ ResourceChange: change }) => {
    if (!change) return [];
    const name = `${change.LogicalResourceId} (${change.ResourceType})`;
    const loss = lossOf(change);
    if (desired.customTemplate && isLaunchChange(change))
      return [`change the launch settings in ${name}: an UpdatePolicy replaces the machines without draining them`];
    if (isReplaced(change, desired)) {
      const verb = change.Replacement === 'True' ? 'replace' : 'possibly replace';
      return [`${verb} ${name}${causeOf(change)}: this loses ${describeLoss(change, loss)}`];
    }
    if (desired.customTemplate && change.Action === 'Remove' && !isStateless(change))
      return [`remove ${name}: this loses ${describeLoss(change, loss)}`];
    if (change.ResourceType === NESTED_STACK && change.Action !== 'Add')
      return [`update ${name}: the change set does not show what that replaces or removes in the nested stack`];
    return [];
  });
}

function causeOf(change: ResourceChange): string {
  const names = replacementPropertiesOf(change);
  return names.length > 0 ? `, due to a change in ${[...new Set(names)].sort().join(', ')}` : '';
}

const describeLoss = ({ PolicyAction }: ResourceChange, loss: string | null): string =>
  PolicyAction?.endsWith('Retain')
    ? 'nothing (the old resource is retained but no longer used)'
    : (loss ?? 'its contents');

/**
 * Whether the change replaces any resource. CloudFormation does not replace resources while rollback is disabled
 * ("Stack failure options": no immutable updates).
 */
export const replaces = ({ Changes }: DescribeChangeSetCommandOutput, desired: DesiredStack): boolean =>
  (Changes ?? []).some(({ ResourceChange }) => ResourceChange !== undefined && isReplaced(ResourceChange, desired));

/** Digest of this change set and all its changes, independent of their order. */
function digestOf({ ChangeSetId, Changes }: DescribeChangeSetCommandOutput): string {
  const changes = (Changes ?? []).map(({ ResourceChange: { Details, Scope, ...change } = {} }) =>
    canonicalJson({ ...change, Scope: [...(Scope ?? [])].sort(), Details: (Details ?? []).map(canonicalJson).sort() }),
  );
  return sha256(canonicalJson({ ChangeSetId, all: changes.sort() })).slice(0, 12);
}

/** Null if the change is not destructive. */
export function heldChangeOf(
  described: DescribeChangeSetCommandOutput,
  desired: DesiredStack,
  stack: DescribedStack | null,
): HeldChange | null {
  const effects = stack === null ? [] : destructiveEffectsOf(described, desired);
  if (stack === null || effects.length === 0) return null;
  return {
    digest: digestOf(described),
    what: `change the stack ${desired.name}`,
    why: `it would ${effects.join('; ')}`,
    differences: differencesFrom(stack, desired),
  };
}

/** A stack, its desired state, and the differences. */
interface StackDiff {
  readonly desired: DesiredStack | null;
  readonly stack: DescribedStack | null;
  readonly action: StackAction;
  /** The differences that a stack update would correct now. */
  readonly changes: readonly string[];
}

/** Fetches the stack's held change from CloudFormation, or null if there is none. Rejects with SDK errors. */
export async function findHeld(
  client: CloudFormationClient,
  { desired, stack, action, changes }: StackDiff,
  signal: AbortSignal,
): Promise<HeldChange | null> {
  if (!desired || desired.fault || !stack || action !== 'change' || changes.length === 0) return null;
  try {
    const described = await describeChangeSet(
      client,
      { name: changeName(desired, stack), stack: desired.name },
      signal,
    );
    const { Status, ExecutionStatus } = described;
    return Status === 'CREATE_COMPLETE' && ExecutionStatus === 'AVAILABLE'
      ? heldChangeOf(described, desired, stack)
      : null;
  } catch (error) {
    if (error instanceof Error && error.name === 'ChangeSetNotFoundException') return null;
    throw error;
  }
}

/** Reads the change set, including all pages of changes. `Changes` is undefined if no page has that field. Rejects with SDK errors. */
export async function describeChangeSet(
  client: CloudFormationClient,
  { name: ChangeSetName, stack: StackName }: { readonly name: string; readonly stack: string },
  signal: AbortSignal,
): Promise<DescribeChangeSetCommandOutput> {
  let Changes: DescribeChangeSetCommandOutput['Changes'];
  let NextToken: string | undefined;
  for (;;) {
    const command = new DescribeChangeSetCommand({ StackName, ChangeSetName, ...(NextToken ? { NextToken } : {}) });
    const page = await client.send(command, { abortSignal: signal });
    if (page.Changes) Changes = [...(Changes ?? []), ...page.Changes];
    if (!page.NextToken) return { ...page, Changes };
    NextToken = page.NextToken;
  }
}
