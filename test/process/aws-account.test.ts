import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { fileSetObject } from '../../src/install/aws/bucket-files.ts';
import { watchReleases } from '../../src/install/aws/watch-releases.ts';
import { SKEP } from '../../src/model/commands.ts';
import { builtInTemplate } from '../../src/providers/aws/shipped/desired-stacks.ts';
import { clock, openEmptyAccount } from '../install/aws/empty-account.ts';
import { runAdvice } from '../support/run-advice.ts';

type Aws = Awaited<ReturnType<typeof openEmptyAccount>>;
const CONTROLLER = 'skep-prod-Controller';
const RM = 'rm prod --yes-i-know prod';

const specFile = (aws: Aws): string => join(aws.dir, 'clusters/prod.yaml');
const specOf = (aws: Aws): string => readFileSync(specFile(aws), 'utf8');
const create = (aws: Aws, more = '') => aws.create('prod', `--archive ${aws.release('0.8.0')}${more && ` ${more}`}`);
const install = (aws: Aws, version = '0.8.0') =>
  aws.run(`install prod --archive ${aws.release(version)} --yes-i-know prod`);
const bucketOf = async (aws: Aws) => aws.account.bucket((await aws.outputs())?.Bucket ?? '');

const ec2 = (action: string, inner: string): Response =>
  new Response(
    `<?xml version="1.0" encoding="UTF-8"?>\n<${action}Response xmlns="http://ec2.amazonaws.com/doc/2016-11-15/">\n  ${inner}\n</${action}Response>`,
  );
const ec2Error = (code: string, message: string): Response =>
  new Response(
    `<Response><Errors><Error><Code>${code}</Code><Message>${message}</Message></Error></Errors></Response>`,
    {
      status: 403,
    },
  );
const items = (field: string, values: readonly string[]): string =>
  values.map((value) => `<item><${field}>${value}</${field}></item>`).join('\n');
const offerIn = (aws: Aws, ...zones: readonly string[]) =>
  aws.responses.set('DescribeInstanceTypeOfferings', () =>
    ec2(
      'DescribeInstanceTypeOfferings',
      `<instanceTypeOfferingSet>${items('location', zones)}</instanceTypeOfferingSet>`,
    ),
  );

describe('skep create asks the account first', () => {
  it('refuses a cluster on the Free plan with five vCPUs, and names one that fits', async () => {
    const aws = await openEmptyAccount();
    aws.responses.set('GetAccountPlanState', () => Response.json({ accountPlanType: 'FREE' }));
    aws.responses.set('GetServiceQuota', () => Response.json({ Quota: { Value: 5 } }));
    const types = items('instanceType', ['t3.micro', 't3.small', 't4g.small', 'c7i-flex.large']);
    aws.responses.set('DescribeInstanceTypes', () =>
      ec2('DescribeInstanceTypes', `<instanceTypeSet>${types}</instanceTypeSet>`),
    );
    const { code, text } = await create(aws, '--managers 3');
    expect([code, text, await aws.stackNames()]).toEqual([
      1,
      expect.stringMatching(/not allow t3.medium.*needs 12 vCPUs/s),
      [],
    ]);

    const options = '--managers 1 --size 0 --instance-type c7i-flex.large';
    const smaller = await runAdvice(text, options, (more) => create(aws, more));
    expect(smaller).toEqual({ code: 0, text: expect.stringContaining('no room for a replacement') });
  });

  it('counts the vCPUs of the instances that already run', async () => {
    const aws = await openEmptyAccount();
    await aws.create('other');
    aws.responses.set('GetServiceQuota', () => Response.json({ Quota: { Value: 8 } }));
    expect((await create(aws)).text).toContain('quota is 8, of which 2 are in use');
  });

  it('refuses an account that awaits its verification, and a type that no zone offers', async () => {
    const aws = await openEmptyAccount();
    aws.responses.set('RunInstances', () =>
      ec2Error('PendingVerification', 'Your account is currently being verified.'),
    );
    offerIn(aws);
    expect((await create(aws)).text).toMatch(/being verified.*No zone of eu-west-3 offers/s);
    expect(await aws.stackNames()).toEqual([]);
  });

  it('reports what it could not ask as unknown, and continues', async () => {
    const aws = await openEmptyAccount();
    for (const action of ['RunInstances', 'DescribeInstances', 'DescribeSubnets'])
      aws.responses.set(action, () => ec2Error('UnauthorizedOperation', 'You are not authorized.'));
    aws.responses.set('DescribeInstanceTypeOfferings', () => ec2('DescribeInstanceTypeOfferings', ''));
    aws.responses.set('GetAccountPlanState', () => new Response('Bad Gateway', { status: 502 }));
    aws.responses.set('GetServiceQuota', () => Response.json({ Quota: {} }));
    const { code, text } = await create(aws);
    expect([code, text.match(/^Unknown: /gm)?.length], text).toEqual([0, 5]);
  });

  it('chooses the zones that offer the type, with one subnet in each, and keeps them in an upgrade', async () => {
    const aws = await openEmptyAccount();
    offerIn(aws, 'eu-west-3c', 'eu-west-3-par-1a', 'eu-west-3b');
    expect(await create(aws)).toEqual({ code: 0, text: expect.stringContaining('a VPC in eu-west-3b, eu-west-3c,') });
    const subnets = specOf(aws).match(/subnet-\w+/g) ?? [];
    offerIn(aws, 'eu-west-3a');
    expect(await install(aws, '0.8.1')).toMatchObject({ code: 0 });
    expect(await aws.account.limits.zonesOfSubnets(subnets)).toEqual(['eu-west-3b', 'eu-west-3c']);
  });

  it('fixes the zones of an older cluster at its next upgrade, and replaces no subnet', async () => {
    const aws = await openEmptyAccount();
    for (const action of ['DescribeInstanceTypeOfferings', 'DescribeSubnets'])
      aws.responses.set(action, () => ec2Error('UnauthorizedOperation', 'no'));
    await create(aws);
    const before = await aws.account.stack(CONTROLLER);
    aws.responses.clear();
    await install(aws, '0.8.1');
    const after = await aws.account.stack(CONTROLLER);
    expect([before?.parameters.Zones, after?.parameters.Zones]).toEqual(['', 'eu-west-3a,eu-west-3b,eu-west-3c']);
    expect(after?.outputs).toEqual(before?.outputs);
  });
});

it("skep create puts tags and a load balancer into the spec, and the tags onto the controller's stack", async () => {
  const aws = await openEmptyAccount();
  expect(await create(aws, '--tag aws:team=shop')).toMatchObject({ code: 2 });
  vi.stubEnv('AWS_REGION', undefined);
  vi.stubEnv('AWS_DEFAULT_REGION', 'eu-west-3');
  expect(await create(aws, '--tag team=shop --tag id=007 --load-balancer')).toMatchObject({ code: 0 });
  expect(specOf(aws)).toMatch(/balancer:\s+follow: true\s+tags:\s+team: shop\s+id: "007"/);
  expect((await aws.account.stack(CONTROLLER))?.tags).toEqual({ team: 'shop', id: '007' });
  expect(await create(aws, '--tag team=other')).toMatchObject({
    code: 2,
    text: expect.stringContaining('already declared'),
  });
});

describe("another account's cluster of the same name", () => {
  it.each([
    ['names its account', '0.8.0', /belongs to the account \d{12} .* for the account \d{12}/],
    ['is older', '0.7.0', /belongs to another cluster named prod/],
  ])('is refused by every command if the spec %s', async (_, version, refusal) => {
    const aws = await openEmptyAccount();
    await aws.create('prod', `--archive ${aws.release(version)}`);
    // What a checkout of the other account's cluster has.
    const other = specOf(aws)
      .replace(/vpc-\w+/, 'vpc-12345678')
      .replace(/accountId: .*/, 'accountId: "210987654321"');
    writeFileSync(specFile(aws), other);
    const failpoint = vi.fn();
    const lines = [
      'status prod',
      'ls',
      'pause prod',
      'wait prod',
      'events prod',
      'confirm prod',
      'docker prod -- ps',
      'web',
      'push',
      'up prod',
      'install prod',
      RM,
    ];
    for (const line of lines) {
      const { code, text } = await aws.run(line, { failpoint });
      expect([code > 0, text], line).toEqual([true, expect.stringMatching(refusal)]);
    }
    expect([failpoint.mock.calls, (await aws.items()).filter((key) => key.includes('intents'))]).toEqual([[], []]);
  });
});

it("a computer whose clock is two minutes fast still sees the controller's heartbeat", async () => {
  const aws = await openEmptyAccount();
  const options = { clock: { ...clock, now: () => clock.now() + 120_000 } };
  expect(await aws.create('prod', '', options)).toMatchObject({ code: 0 });
  expect((await aws.run('status prod', options)).text).not.toContain('is not running');
});

it('a command outlasts throttling that the SDK gives up on', async () => {
  const aws = await openEmptyAccount();
  let calls = 0;
  const throttled =
    '<ErrorResponse><Error><Code>Throttling</Code><Message>Rate exceeded</Message></Error></ErrorResponse>';
  aws.responses.set('DescribeInstanceTypeOfferings', () =>
    ++calls <= 2 ? new Response(throttled, { status: 400 }) : undefined,
  );
  expect(await create(aws)).toEqual({ code: 0, text: expect.not.stringContaining('Unknown') });
});

describe('skep install repairs', () => {
  it('a deleted release, which the controller reports as an error', async () => {
    const aws = await openEmptyAccount();
    await create(aws);
    const [bucket, name] = [await bucketOf(aws), (await aws.outputs())?.Bucket ?? ''];
    async function notices() {
      const done = new AbortController();
      const once = { ...clock, sleep: async () => done.abort() };
      const watch = watchReleases({ account: aws.account, cluster: 'prod', bucket: name, table: 'skep', clock: once });
      await watch.run(done.signal);
      return watch.notices();
    }
    const release = (await bucket.keys()).find((key) => key.startsWith('releases/')) ?? '';
    await bucket.remove(release);
    const reported = await notices();
    expect(reported.map(({ kind }) => kind)).toEqual(['BucketObjectMissing', 'BucketObjectMissing']);
    const groups = await aws.account.groups([CONTROLLER]);
    expect(await runAdvice(reported[0]?.cure ?? '', SKEP.install('prod'), () => install(aws))).toMatchObject({
      code: 0,
    });
    expect([await notices(), await aws.account.groups([CONTROLLER])]).toEqual([[], groups]);

    await bucket.remove(release);
    const { code, text } = await install(aws, '0.8.1');
    const [, source = '', sha256 = ''] = /source=(\S+) .*sha256=(\S+)/.exec(text) ?? [];
    expect(code).toBe(1);
    await runAdvice(text, SKEP.updateAgent('prod', { source, sha256 }), (line) => aws.run(`${line} --timeout 1s`));
    await expect.poll(notices).toEqual([]);
  });

  it('a deleted file set only after it has said what is lost', async () => {
    const aws = await openEmptyAccount();
    await create(aws);
    const bucket = await bucketOf(aws);
    await bucket.remove('files/set.json');
    const asked = await aws.run(`install prod --archive ${aws.release('0.8.0')}`);
    expect([asked, await fileSetObject(bucket).get()]).toEqual([
      { code: 1, text: expect.stringContaining('notify file') },
      null,
    ]);
    expect(await install(aws)).toMatchObject({ code: 0 });
  });

  it("the controller's deleted Auto Scaling group", async () => {
    const aws = await openEmptyAccount();
    await create(aws);
    await aws.account.deleteGroup(CONTROLLER);
    await expect.poll(() => aws.account.groups([CONTROLLER])).toEqual([]);
    expect(await install(aws)).toEqual({ code: 0, text: expect.stringContaining('launch the controller') });
    expect((await aws.account.groups([CONTROLLER]))[0]?.instances).toHaveLength(1);
  });
});

describe('skep rm without a controller', () => {
  /** A cluster with a base stack and one protected instance, whose controller no longer runs. */
  async function withNodes(owner = CONTROLLER, more = '') {
    const aws = await openEmptyAccount();
    await create(aws, more);
    const { VpcId = '', SubnetIds = '' } = (await aws.outputs()) ?? {};
    const tags = { 'skep:owner': owner, 'skep:cluster': 'prod' };
    const names = {
      ClusterName: 'prod',
      TableName: 'skep',
      Cidr: '172.20.0.0/16',
      SubnetBits: '14',
      DataPathPort: '4789',
      EnableCloudWatchLogs: 'false',
    };
    await aws.account.createStack('skep-prod-Base', builtInTemplate(2, 'base'), { ...names, VpcId, SubnetIds }, tags);
    const group = {
      ...{
        AutoScalingGroupName: 'skep-prod-Pool-managers',
        MinSize: '1',
        MaxSize: '1',
        VPCZoneIdentifier: SubnetIds.split(','),
      },
      ...{ NewInstancesProtectedFromScaleIn: true, LaunchConfigurationName: { Ref: 'Launch' } },
    };
    const Resources = {
      Launch: {
        Type: 'AWS::AutoScaling::LaunchConfiguration',
        Properties: { ImageId: 'ami-12345678', InstanceType: 't3.small' },
      },
      Group: { Type: 'AWS::AutoScaling::AutoScalingGroup', Properties: group },
    };
    const template = JSON.stringify({ Resources, Outputs: { MachineHash: { Value: 'v1' } } });
    await aws.account.createStack('skep-prod-Pool-managers', template, {}, tags);
    await expect.poll(async () => (await aws.account.stack('skep-prod-Pool-managers'))?.status).toBe('CREATE_COMPLETE');
    aws.instances.areBooting = true;
    await aws.account.deleteGroup(CONTROLLER);
    await expect.poll(() => aws.account.groups([CONTROLLER])).toEqual([]);
    await aws.account.table('skep').writeFile(CONTROLLER, 'status/_controller.json', null);
    return aws;
  }
  async function deleteControllerStack(aws: Aws, becomes: string | undefined): Promise<void> {
    const [bucket, stack] = [await bucketOf(aws), await aws.account.stack(CONTROLLER)];
    if (becomes === undefined) for (const key of await bucket.keys()) await bucket.remove(key);
    if (stack) await aws.account.deleteStack(stack);
    await expect.poll(async () => (await aws.account.stack(CONTROLLER))?.status).toBe(becomes);
  }
  async function expectEmpty(aws: Aws): Promise<void> {
    const left = [await aws.stackNames(), await aws.account.limits.runningInstances(), await aws.items()];
    expect(left).toEqual([['skep-account'], [], []]);
  }

  it('deletes the nodes itself, also with an edited file set, and keeps the spec until they are gone', async () => {
    const aws = await withNodes();
    const bucket = await bucketOf(aws);
    await bucket.write('files/set.json', 'edited', (await fileSetObject(bucket).get())?.etag ?? null);
    aws.responses.set('DeleteAutoScalingGroup', (body) =>
      body.includes('Pool') ? ec2Error('AccessDenied', 'no') : undefined,
    );
    expect([(await aws.run(RM)).code, existsSync(specFile(aws))]).toEqual([1, true]);
    aws.responses.clear();
    expect(await aws.run(RM)).toMatchObject({ code: 0 });
    await expectEmpty(aws);
  });

  it("is what skep install advises once the controller's stack was deleted in the console", async () => {
    const aws = await withNodes();
    await deleteControllerStack(aws, undefined);
    const { text } = await install(aws);
    expect(await aws.run('rm prod')).toMatchObject({ code: 1, text: expect.stringContaining('You did not type prod') });
    expect(await runAdvice(text, SKEP.rm('prod'), (line) => aws.run(line, { ask: async () => 'prod' }))).toMatchObject({
      code: 0,
    });
    await expectEmpty(aws);
  });

  it('deletes nothing under Retain, even without the spec', async () => {
    const aws = await withNodes(CONTROLLER, '--set spec.deletionPolicy=Retain');
    await deleteControllerStack(aws, undefined);
    const [cwd, failpoint] = [join(aws.dir, 'elsewhere'), vi.fn()];
    mkdirSync(cwd);
    const { code, text } = await aws.run(`${RM} --region eu-west-3`, { cwd, failpoint });
    expect([code, text, failpoint.mock.calls]).toEqual([1, expect.stringContaining('is Retain'), []]);
  });

  it("fails, and deletes nothing, if the nodes' stacks belong to another controller", async () => {
    const [aws, failpoint] = [await withNodes('ops'), vi.fn()];
    const { code, text } = await aws.run(RM, { failpoint });
    expect([code, text, failpoint.mock.calls]).toEqual([
      1,
      expect.stringContaining('belongs to the controller ops'),
      [],
    ]);
  });
});
