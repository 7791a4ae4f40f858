import {
  type CloudFormationClient,
  DescribeStacksCommand,
  type Stack as SdkStack,
  type StackStatus,
} from '@aws-sdk/client-cloudformation';

export type Outputs = Readonly<Record<string, string>>;

/** A stack as CloudFormation describes it. */
export interface DescribedStack {
  readonly name: string;
  /** The stack's ARN, which is unique even if the name is reused. */
  readonly id: string;
  readonly status: StackStatus;
  readonly parameters: Readonly<Record<string, string>>;
  /**
   * Null if CloudFormation did not report any, which says nothing about the stack's resources. It omits them during a
   * rollback, and may during any other operation. Unless the stack is complete, they may describe its previous state.
   */
  readonly outputs: Outputs | null;
  /** The export name of each output that has one. */
  readonly exportNames?: Readonly<Record<string, string>>;
  readonly tags: Readonly<Record<string, string>>;
  /** Whether termination protection is enabled. Null if CloudFormation did not report it. */
  readonly isProtected: boolean | null;
  /** When the latest operation started, in ms since the epoch. */
  readonly changedAt?: number;
}

/** Lists the stacks of the account and region, keyed by name. CloudFormation returns up to 100 per page. */
export async function listStacks(
  client: CloudFormationClient,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, DescribedStack>> {
  const stacks = new Map<string, DescribedStack>();
  let NextToken: string | undefined;
  do {
    const page = await client.send(new DescribeStacksCommand(NextToken ? { NextToken } : {}), { abortSignal: signal });
    for (const sdkStack of page.Stacks ?? []) {
      const stack = stackOf(sdkStack);
      if (stack.status !== 'DELETE_COMPLETE') stacks.set(stack.name, stack);
    }
    NextToken = page.NextToken;
  } while (NextToken);
  return stacks;
}

/** Reads one stack by its name or ARN. Null if CloudFormation says that it does not exist. Rejects with SDK errors. */
export async function readStack(
  client: CloudFormationClient,
  StackName: string,
  abortSignal: AbortSignal,
): Promise<DescribedStack | null> {
  const response = await client
    .send(new DescribeStacksCommand({ StackName }), { abortSignal })
    .catch((error: Error) => {
      if (error.name === 'ValidationError' && /does not exist/.test(error.message)) return null;
      throw error;
    });
  if (response === null) return null;
  const [described] = response.Stacks ?? [];
  if (!described) throw new Error(`CloudFormation neither described the stack ${StackName} nor denied that it exists`);
  const stack = stackOf(described);
  return stack.status === 'DELETE_COMPLETE' ? null : stack;
}

export function stackOf(stack: SdkStack): DescribedStack {
  const pairs = (list: readonly (readonly [string | undefined, string | undefined])[]) =>
    Object.fromEntries(list.flatMap(([key, value]) => (key === undefined ? [] : [[key, value ?? '']])));
  const { StackName: name, StackId: id, StackStatus: status } = stack;
  if (!name || !id || !status) throw new Error('CloudFormation described a stack without its name, ID or status');
  const times = [stack.CreationTime, stack.LastUpdatedTime, stack.DeletionTime];
  const exported = (stack.Outputs ?? []).filter(({ ExportName }) => ExportName);
  return {
    name,
    id,
    status,
    parameters: pairs((stack.Parameters ?? []).map((p) => [p.ParameterKey, p.ParameterValue])),
    outputs: stack.Outputs?.length ? pairs(stack.Outputs.map((o) => [o.OutputKey, o.OutputValue])) : null,
    ...(exported.length > 0 && { exportNames: pairs(exported.map((o) => [o.OutputKey, o.ExportName])) }),
    tags: pairs((stack.Tags ?? []).map((t) => [t.Key, t.Value])),
    isProtected: stack.EnableTerminationProtection ?? null,
    changedAt: Math.max(...times.map((time) => time?.getTime() ?? 0)),
  };
}
