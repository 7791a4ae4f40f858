import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CloudFormationClient, GetTemplateCommand } from '@aws-sdk/client-cloudformation';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { CliError } from '../../src/base/exit.ts';
import { ok } from '../../src/base/result.ts';
import { comparisonNotices } from '../../src/controller/status/comparison-notices.ts';
import { fileSetObject } from '../../src/install/aws/bucket-files.ts';
import { templateOf } from '../../src/install/aws/stacks.ts';
import { watchReleases } from '../../src/install/aws/watch-releases.ts';
import { SKEP } from '../../src/model/commands.ts';
import { expand } from '../../src/model/desired.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { clock, openEmptyAccount } from '../install/aws/empty-account.ts';
import { anAwsSpec } from '../support/aws/an-aws-spec.ts';
import { anInstanceDocument } from '../support/aws/an-instance-spec.ts';
import { anInfrastructure, anObserved } from '../support/planner/builders.ts';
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
  for (const tag of ['aws:team=shop', 'cost/center=42', 'team='])
    expect(await create(aws, `--tag ${tag}`)).toEqual({ code: 2, text: expect.stringContaining('--tag: ') });
  vi.stubEnv('AWS_REGION', undefined);
  vi.stubEnv('AWS_DEFAULT_REGION', 'eu-west-3');
  expect(await create(aws, '--tag team=shop --tag id=007 --load-balancer')).toMatchObject({ code: 0 });
  expect(specOf(aws)).toMatch(/balancer:\s+follow: true\s+crossZone: true\s+tags:\s+team: shop\s+id: "007"/);
  expect((await aws.account.stack(CONTROLLER))?.tags).toEqual({ team: 'shop', id: '007' });
  expect(await create(aws, '--tag team=other')).toMatchObject({
    code: 2,
    text: expect.stringContaining('already declared'),
  });
});

it('skep create names its options if an AWS setting is given without the rest of spec.aws', async () => {
  const aws = await openEmptyAccount();
  const { code, text } = await aws.run('create prod --provider aws --set spec.aws.tags.team=shop');
  expect([code, text]).toEqual([2, expect.stringContaining('--tag')]);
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
      'deploy prod shop --yes',
      'push',
      'up prod',
      'install prod',
      RM,
    ];
    for (const line of lines) {
      const { code, text } = await aws.run(line, { failpoint });
      expect.soft([code, text], line).toEqual([2, expect.stringMatching(refusal)]);
    }
    expect([failpoint.mock.calls, (await aws.items()).filter((key) => key.includes('intents'))]).toEqual([[], []]);
  });
});

it('skep push refuses a redirect until the controller runs skep 0.13', async () => {
  const aws = await openEmptyAccount();
  await aws.create('prod', `--archive ${aws.release('0.12.0')}`);
  writeFileSync(join(aws.dir, 'clusters/shop.yml'), 'services: {web: {image: nginx}}');
  const route = '{host: shop.test, service: web, port: 80, redirectFrom: [www.shop.test]}';
  const fields = `  https: {acme: {email: ops@shop.test}}\n  stacks: [{name: shop, compose: [shop.yml], routes: [${route}]}]\n`;
  writeFileSync(specFile(aws), specOf(aws).replace(/^spec:\n/m, `spec:\n${fields}`));
  const refused = await aws.run('push');
  expect(refused).toEqual({ code: 2, text: expect.stringContaining('needs skep 0.13') });
  await runAdvice(refused.text, SKEP.install('prod'), () => install(aws, '0.13.0'));
  expect(await aws.run('push')).toMatchObject({ code: 0 });
});

it('a spec without an account ID names the account of credentials that lead to no cluster', async () => {
  const own = await openEmptyAccount();
  await own.create('prod', `--archive ${own.release('0.7.0')}`);
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'ASIA210987654321SKEP');
  for (const line of ['status prod', 'wait prod --timeout 1s', 'pause prod']) {
    const { code, text } = await own.run(line);
    expect([code > 0, text], line).toEqual([true, expect.stringMatching(/account 210987654321.*credentials/)]);
  }
});

describe('with a controller that its operator runs, a namesake', () => {
  const role = (account: string) => ({ roleArn: `arn:aws:iam::${account}:role/skep` });
  const vpc = (vpcId: string) => ({ network: { vpcId, subnetIds: ['subnet-12345678'] } });

  /** The table has a cluster `one` with these settings. `declare` writes a spec to the operator's checkout. */
  async function withRecord(settings: object) {
    const aws = await openEmptyAccount();
    await aws.account.createStack('skep-account', templateOf('account'), {});
    await expect.poll(() => aws.account.table('skep').exists()).toBe(true);
    await aws.putRecord('ops', anAwsSpec(settings));
    const controller = { owner: 'ops', id: 'a', term: 1 };
    const write = (name: string, content: object) =>
      aws.account.table('skep').writeFile('ops', `status/${name}.json`, JSON.stringify(content));
    await write('one', aStatus('one', { provider: 'aws', controller }));
    await write('_controller', { ...controller, role: 'leading', beatAt: new Date(Date.now() + 60_000).toISOString() });
    function declare(own: object, name = 'one'): void {
      const { agent, image, region } = anAwsSpec({}).spec.aws ?? {};
      const spec = {
        provider: 'aws',
        managers: { count: 1 },
        aws: { region, image: { id: image?.id }, agent, ...own },
      };
      const document = { apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name }, spec };
      mkdirSync(join(aws.dir, 'clusters'), { recursive: true });
      writeFileSync(join(aws.dir, `clusters/${name}.yaml`), JSON.stringify(document));
    }
    const env = { SKEP_STATE: 'dynamodb://skep', SKEP_OWNER: 'ops' };
    return { ...aws, declare, run: (line: string, more = {}) => aws.run(line, { env, ...more }) };
  }

  it.each([
    ['accountId', {}, { accountId: '210987654321' }, /belongs to the account 210987654321/],
    ['roleArn', role('111111111111'), role('222222222222'), /account 222222222222 .* account 111111111111/],
    ["roleArn, in the controller's own account", {}, role('222222222222'), /account 222222222222 \(spec.aws.roleArn/],
    ['VPC', vpc('vpc-11111111'), vpc('vpc-22222222'), /belongs to another cluster named one/],
  ])('is refused by every command, by its %s', async (_, recorded, declared, refusal) => {
    const aws = await withRecord(recorded);
    aws.declare(recorded);
    expect(await aws.run('status one')).toMatchObject({ code: 0 });
    aws.declare(declared);
    for (const line of ['status one', 'ls', 'pause one', 'wait one', 'events one', 'rm one --yes-i-know one'])
      expect(await aws.run(line), line).toEqual({ code: 2, text: expect.stringMatching(refusal) });
    // The status is now in the local directory, so only the commands that open the provider contact AWS.
    const local = { env: { SKEP_OWNER: 'ops' } };
    for (const line of ['logs one web', 'docker one -- ps', 'exec one web -- ls', 'doctor one'])
      expect((await aws.run(line, local)).text, line).toMatch(refusal);
    expect((await aws.run('status one', local)).text).not.toMatch(refusal);
    expect((await aws.items()).filter((key) => key.includes('intents'))).toEqual([]);
  });

  it('is told apart by its record if AWS does not name the account of the credentials', async () => {
    const aws = await withRecord({ accountId: '111111111111' });
    const options = { patch: () => ({ id: () => Promise.reject(new CliError('unreachable')) }) };
    aws.declare({ accountId: '111111111111' });
    expect(await aws.run('status one', options)).toMatchObject({ code: 0 });
    aws.declare({ accountId: '222222222222' });
    expect(await aws.run('status one', options)).toMatchObject({ code: 2 });
  });

  it('does not hide the other clusters behind one mistyped account', async () => {
    const aws = await withRecord({});
    aws.declare({ accountId: '210987654321' }, 'another');
    aws.declare({ accountId: await aws.account.id() });
    expect((await aws.run('ls')).text).toMatch(/^one /m);
    expect(await aws.run('pause another')).toMatchObject({ code: 2, text: expect.stringContaining('210987654321') });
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
    expect((await notices()).map(({ cure }) => cure)).toEqual([
      expect.stringContaining(SKEP.updateAgent('prod', { source, sha256 })),
    ]);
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
    expect(await install(aws)).toEqual({ code: 0, text: expect.stringMatching(/Warning: .*--notify-file/) });
    expect((await install(aws)).text).not.toContain('Warning');
  });

  it('an edited file set once that is deleted, as the error advises', async () => {
    const aws = await openEmptyAccount();
    await create(aws);
    const bucket = await bucketOf(aws);
    aws.instances.areBooting = true;
    await bucket.write('files/set.json', 'edited', (await fileSetObject(bucket).get())?.etag ?? null);
    for (const { code, text } of [await aws.run('push --force'), await install(aws)])
      expect([code, text]).toEqual([1, expect.stringContaining('delete that object')]);
    await bucket.remove('files/set.json');
    aws.instances.areBooting = false;
    await runAdvice((await aws.run('push')).text, SKEP.install('prod'), () => install(aws));
    expect(await aws.run('push')).toMatchObject({ code: 0 });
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

it('the command in the notice NotCompared adds the read permissions, and replaces no instance', async () => {
  const aws = await openEmptyAccount();
  await create(aws);
  const action = 'ec2:DescribeSecurityGroups';
  const accountStack = async () => (await aws.account.stack('skep-account')) ?? expect.unreachable();
  const older = templateOf('account')
    .replace(`- "${action}"`, '')
    .replace(/(Version:\s+Value: )"\d+"/, '$1"4"');
  await aws.account.updateStack(await accountStack(), older, {});
  await expect.poll(async () => (await accountStack()).outputs?.Version).toBe('4');
  const groups = await aws.account.groups([CONTROLLER]);

  const infrastructure = ok({ ...anInfrastructure([]), notCompared: [{ what: 'rules', error: null }] });
  const desired = expand(anInstanceDocument().spec, { path: 'prod.yaml', line: 1, commit: null });
  const [notice] = comparisonNotices(anObserved({ cluster: desired.cluster, infrastructure }), desired);
  expect(await runAdvice(notice?.nextSteps ?? [], SKEP.install('prod'), () => install(aws))).toMatchObject({ code: 0 });
  const client = new CloudFormationClient({});
  onTestFinished(() => client.destroy());
  expect((await client.send(new GetTemplateCommand({ StackName: 'skep-account' }))).TemplateBody).toContain(action);
  expect(await aws.account.groups([CONTROLLER])).toEqual(groups);
});
