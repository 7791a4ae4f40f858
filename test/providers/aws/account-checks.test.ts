import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SKEP } from '../../../src/model/commands.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { SUSPENDED } from '../../../src/providers/aws/autoscaling/processes.ts';
import { type AccountCheckOptions, checkAccount } from '../../../src/providers/aws/self-test/account-checks.ts';
import type { Sweep } from '../../../src/providers/aws/sweeps.ts';
import { signal } from '../../conformance/subject.ts';
import { anInstanceDocument } from '../../support/aws/an-instance-spec.ts';
import { serve } from '../../support/engine/serve.ts';

const POOL = 'skep-prod-Pool-managers';

/** Runs the checks against an account in which everything is right, or everything is wrong. */
async function check(
  isRight: boolean,
  options: Partial<AccountCheckOptions> = {},
  status = isRight ? 403 : 200,
  lostPool = '',
) {
  const authorizations: (string | null)[] = [];
  const s3 = await serve({
    fetch(request: Request) {
      authorizations.push(request.headers.get('authorization'));
      return new Response(null, { status });
    },
  } as never);
  onTestFinished(() => s3.close());
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('AWS_ENDPOINT_URL_S3', s3.endpoint)
    .stubEnv('AWS_ACCESS_KEY_ID', 'test')
    .stubEnv('AWS_SECRET_ACCESS_KEY', 'test');
  const denial =
    'User: arn:aws:sts::1:assumed-role/skep-stacks is not authorized to perform: ec2:CreateTags on resource';
  const send = async () => ({
    StackEvents: [{ ResourceStatusReason: isRight ? 'User Initiated' : denial }],
    StackResources: [{ ResourceType: 'AWS::IAM::Role', PhysicalResourceId: 'ManagerRole' }],
    LifecycleHooks: isRight
      ? [{ LifecycleHookName: 'skep-terminate', LifecycleTransition: 'autoscaling:EC2_INSTANCE_TERMINATING' }]
      : [],
  });
  const awsCli = async () => ({
    Volumes: [{ Encrypted: isRight, Attachments: [{ InstanceId: 'i-1', DeleteOnTermination: true }] }],
    Role: isRight ? { PermissionsBoundary: { PermissionsBoundaryArn: 'arn' } } : {},
  });
  const group = {
    name: POOL,
    suspended: isRight ? SUSPENDED : [],
    instances: [{ id: 'i-1', isInService: true, isHealthy: true }],
  };
  const sweep = {
    stacks: new Map<string, object>([
      [POOL, {}],
      ['skep-other-Base', {}],
      ...(lostPool ? [[lostPool, { status: 'CREATE_COMPLETE', outputs: {} }] as const] : []),
    ]),
    groups: new Map([[POOL, group]]),
  } as unknown as Sweep;
  const clients = { cloudformation: { send }, autoscaling: { send }, awsCli, endpoint: undefined, ...options };
  const results = await checkAccount(
    { ...anInstanceDocument(), cluster: 'prod' as ClusterName },
    sweep,
    clients,
    signal,
  );
  return { results, authorizations };
}

describe("the self-test's checks of the account", () => {
  it('pass in an account as the templates create it, and ask for the release with and without credentials', async () => {
    const { results, authorizations } = await check(true);
    expect(results.map(({ outcome }) => outcome)).toEqual(Array(6).fill('passed'));
    expect(authorizations).toEqual([expect.any(String), null]);
  });

  it('fail the check of the hooks for a pool whose group is deleted', async () => {
    const { results } = await check(true, {}, 403, 'skep-prod-Pool-web');
    expect(results.filter(({ outcome }) => outcome !== 'passed')).toMatchObject([
      { id: 'termination-hook', outcome: 'failed' },
    ]);
  });

  it('name what is wrong', async () => {
    const { results } = await check(false);
    expect(results.map(({ outcome, detail }) => `${outcome}: ${detail}`)).toEqual([
      `failed: ${POOL}: not authorized to perform: ec2:CreateTags`,
      `failed: ${POOL} has no termination hook skep-terminate`,
      `failed: ${POOL}: ${SUSPENDED.join(', ')} not suspended`,
      'failed: the volume of i-1 is not encrypted',
      'failed: the role ManagerRole has none',
      'failed: an unsigned request from this computer was allowed',
    ]);
  });

  it('fail if the release was deleted, and advise the command that uploads it', async () => {
    const { results } = await check(true, {}, 404);
    expect(results.filter(({ outcome }) => outcome !== 'passed')).toEqual([
      { id: 'private-release', outcome: 'failed', detail: expect.stringContaining(SKEP.install('prod')) },
    ]);
  });

  it('say what they could not check, and why', async () => {
    const { results } = await check(true, { awsCli: () => Promise.reject(new Error('the AWS CLI is not installed')) });
    expect(results.filter(({ outcome }) => outcome !== 'passed')).toEqual(
      ['encrypted-volumes', 'permissions-boundary'].map((id) => ({
        id,
        outcome: 'not-checked',
        detail: 'the AWS CLI is not installed',
      })),
    );
  });
});
