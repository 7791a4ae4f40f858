/** A client for the locally emulated AWS region. */
export interface RegionClient {
  /**
   * The endpoint, such as `http://127.0.0.1:7538/k3v9x2m4p8qa`. It is a secret that grants full access to the region.
   */
  readonly url: string;
  /** The access key that commands use. A different key sees different stacks. */
  readonly accessKey: string;
  /** Whether this process serves the region. If so, the region stops when the command exits. */
  readonly isInProcess: boolean;
  /** Calls CloudFormation or Auto Scaling. Rejects with a `Refusal` whose name is the AWS error code. */
  call<A extends keyof Actions>(action: A, input: Actions[A]['input']): Promise<Actions[A]['output']>;
  close(): Promise<void>;
}

/** Whether `call` rejected with this AWS error code. */
export const isRefusal = (error: unknown, code: string): error is Error =>
  error instanceof Error && error.name === code;

export interface OpenRegionOptions {
  /** The region's state directory. */
  readonly directory: string;
  /** The AWS region name, such as `us-east-1`. */
  readonly name: string;
  /** The port on 127.0.0.1, or 0 for any free port. */
  readonly port: number;
}

/** The subset of the CloudFormation and Auto Scaling APIs that commands use. */
interface Actions {
  GetTemplateSummary: {
    input: { TemplateURL: string };
    output: { Description?: string; Parameters: readonly TemplateParameter[]; ResourceTypes: readonly string[] };
  };
  ListStacks: { input: Page; output: Page & { StackSummaries: readonly { StackId: string }[] } };
  ListChangeSets: { input: StackNameInput; output: { Summaries: readonly ChangeSetSummary[] } };
  DescribeStacks: { input: Partial<StackNameInput> & Page; output: Page & { Stacks: readonly ApiStack[] } };
  DescribeStackEvents: { input: StackNameInput & Page; output: Page & { StackEvents: readonly ApiStackEvent[] } };
  DescribeStackResources: { input: StackNameInput; output: { StackResources: readonly ApiStackResource[] } };
  CreateChangeSet: { input: ChangeSetInput; output: { Id: string; StackId: string } };
  DescribeChangeSet: { input: ChangeSetNameInput & Page; output: ChangeSet };
  ExecuteChangeSet: { input: ChangeSetNameInput & { DisableRollback: string }; output: unknown };
  DeleteChangeSet: { input: ChangeSetNameInput; output: unknown };
  DeleteStack: { input: StackNameInput & { readonly RetainResources?: readonly string[] }; output: unknown };
  ContinueUpdateRollback: { input: StackNameInput; output: unknown };
  DescribeAutoScalingGroups: {
    input: { AutoScalingGroupNames: readonly string[] };
    output: { AutoScalingGroups: readonly { Instances: readonly { InstanceId: string; LifecycleState: string }[] }[] };
  };
}

/** A paginated request or response. */
interface Page {
  readonly NextToken?: string;
}
interface StackNameInput {
  readonly StackName: string;
}
interface ChangeSetNameInput {
  readonly ChangeSetName: string;
}

export interface TemplateParameter {
  readonly ParameterKey: string;
  readonly ParameterType?: string;
  readonly NoEcho?: boolean;
  readonly ParameterConstraints?: { readonly AllowedValues: readonly string[] };
  /** Present even for a `NoEcho` parameter. */
  readonly DefaultValue?: string;
  readonly Description?: string;
}

export interface ApiStack {
  readonly StackName: string;
  readonly StackId: string;
  readonly StackStatus: string;
  readonly Description?: string;
  /** Set for a nested stack. */
  readonly ParentId?: string;
  /** ISO 8601, like the next two. */
  readonly CreationTime: string;
  readonly LastUpdatedTime?: string;
  readonly DeletionTime?: string;
  readonly Parameters?: readonly { readonly ParameterKey: string; readonly ParameterValue: string }[];
  readonly Tags?: readonly Tag[];
  readonly Outputs?: readonly {
    readonly OutputKey: string;
    readonly OutputValue: string;
    readonly ExportName?: string;
    readonly Description?: string;
  }[];
}

interface Tag {
  readonly Key: string;
  readonly Value: string;
}

export interface ApiStackEvent {
  readonly EventId: string;
  readonly StackId: string;
  readonly LogicalResourceId: string;
  readonly PhysicalResourceId?: string;
  readonly ResourceStatus: string;
  readonly ResourceStatusReason?: string;
  /** ISO 8601. */
  readonly Timestamp: string;
}

export interface ApiStackResource {
  readonly LogicalResourceId: string;
  readonly ResourceStatus: string;
  readonly PhysicalResourceId: string;
  readonly ResourceType: string;
}

export interface ChangeSetInput {
  readonly StackName: string;
  readonly ChangeSetName: string;
  readonly ChangeSetType: 'CREATE' | 'UPDATE';
  readonly TemplateURL: string;
  readonly Description?: string;
  readonly Parameters: readonly ParameterInput[];
  /** If omitted, the stack keeps its current tags. */
  readonly Tags?: readonly Tag[];
  readonly Capabilities: readonly string[];
}

export type ParameterInput =
  | { readonly ParameterKey: string; readonly ParameterValue: string }
  | { readonly ParameterKey: string; readonly UsePreviousValue: 'true' };

interface ChangeSetSummary {
  readonly ChangeSetId: string;
  readonly ChangeSetName: string;
  readonly ExecutionStatus: string;
  readonly CreationTime: string;
  readonly Description?: string;
}

export interface ChangeSet extends ChangeSetSummary, Page, Pick<ApiStack, 'Parameters' | 'Tags'> {
  readonly Status: string;
  readonly StatusReason?: string;
  readonly Changes?: readonly { readonly ResourceChange: ResourceChange }[];
}

export interface ResourceChange {
  readonly Action: string;
  readonly LogicalResourceId: string;
  readonly ResourceType: string;
  readonly PhysicalResourceId?: string;
  /** `True` if the resource is replaced, or `Conditional` if only the update will show that. */
  readonly Replacement?: string;
  readonly PolicyAction?: string;
  readonly Details?: readonly {
    readonly Target: { readonly Attribute: string; readonly Name?: string; readonly RequiresRecreation?: string };
  }[];
}
