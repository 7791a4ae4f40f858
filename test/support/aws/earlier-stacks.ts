import { readFileSync } from 'node:fs';
import type { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import type { ClusterName } from '../../../src/model/ids.ts';
import { changeName } from '../../../src/providers/aws/cloudformation/desired-stack.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { planStacks } from '../../../src/providers/aws/shipped/plan-stacks.ts';
import { viewStacks } from '../../../src/providers/aws/stacks/view.ts';
import { anAwsSpec } from './an-aws-spec.ts';

/** Stacks as the first release made them, from its own templates, which they keep. */
export const MADE = JSON.parse(
  readFileSync(new URL('../../fixtures/v0.3/aws-stacks.json', import.meta.url), 'utf8'),
) as Pick<DescribedStack, 'name' | 'parameters' | 'outputs' | 'tags'>[];

const AT = { id: 'arn', status: 'CREATE_COMPLETE', isProtected: true } as const;
/** The account's own, set up by today's account.yaml. */
export const accountWith = (boundary: string): DescribedStack => ({
  ...AT,
  name: 'skep-account',
  parameters: {},
  outputs: { NodeBoundary: boundary },
  tags: {},
});

export function plans(
  pools: readonly string[],
  account: readonly DescribedStack[] = [],
  made: readonly Partial<DescribedStack>[] = MADE,
  aws = {},
) {
  const workers = pools.map((name) => ({ name, count: 2 }));
  const spec = anAwsSpec({ enableCloudWatchLogs: true, ...aws }, { workers });
  const all = [...account, ...made.map((stack) => ({ ...AT, ...stack }) as DescribedStack)];
  const stacks = new Map(all.map((stack) => [stack.name, stack]));
  const options = { owner: 'me', table: 'skep', image: { id: 'ami-0123456789abcdef0', fault: null } };
  return planStacks({ cluster: 'one' as ClusterName, spec, path: 'one.yaml' }, { stacks, groups: new Map() }, options);
}

/** What skep advises when AWS refuses to give rights to this role, which an early template made without a boundary. */
export async function releaseWithoutBoundary(role: string, boundary: string): Promise<string> {
  const [base, ...pools] = MADE;
  if (!base) throw new Error('no stack');
  const without = { ...base, parameters: { ...base.parameters, EnableCloudWatchLogs: 'false' } };
  const all = plans(['web'], [accountWith(boundary)], [{ ...without, status: 'UPDATE_ROLLBACK_COMPLETE' }, ...pools]);
  const [{ desired, stack } = { desired: null, stack: null }] = all;
  if (!desired) throw new Error('no desired');
  const why = 'User: arn:aws:sts::1:assumed-role/skep-stacks-eu-west-3/AWSCloudFormation is not authorized to perform:';
  const event = {
    ...{ LogicalResourceId: 'LogsPolicy', ResourceType: 'AWS::IAM::Policy', ResourceStatus: 'CREATE_FAILED' },
    ResourceStatusReason: `${why} iam:PutRolePolicy on resource: role ${role} because no policy allows it`,
    ClientRequestToken: changeName(desired, stack),
    Timestamp: new Date(0),
  };
  const client = { send: async () => ({ StackEvents: [event] }) } as unknown as CloudFormationClient;
  const { stuck } = await viewStacks(
    all,
    { cluster: 'one', client, now: 0, images: {}, refusals: new Map() },
    new AbortController().signal,
  );
  return stuck?.release ?? '';
}
