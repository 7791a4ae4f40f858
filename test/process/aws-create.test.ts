import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { fileSetObject } from '../../src/install/aws/bucket-files.ts';
import { templateOf } from '../../src/install/aws/stacks.ts';
import { AWS_CLI, SKEP } from '../../src/model/commands.ts';
import type { AwsAccount, AwsStack } from '../../src/providers/aws-account.ts';
import { clock, openEmptyAccount, wasKilled } from '../install/aws/empty-account.ts';
import { runAdvice } from '../support/run-advice.ts';

const BOTH = ['skep-account', 'skep-prod-Controller'];

/** Auto Scaling reports this reason for every launch of the groups whose names match. */
const refusing = (groups: RegExp, message: string) => ({
  patch: (account: AwsAccount): Partial<AwsAccount> => ({
    groups: async (names) =>
      (await account.groups(names)).map((group) =>
        groups.test(group.name) ? { ...group, launchFailure: { message, at: Date.now() } } : group,
      ),
  }),
});

/** CloudFormation reports the controller's stack in this status, and without its outputs. */
const withoutOutputs = (status: AwsStack['status']) => ({
  patch: (account: AwsAccount): Partial<AwsAccount> => ({
    async stack(name) {
      const stack = await account.stack(name);
      return stack?.name === 'skep-prod-Controller' ? { ...stack, status, outputs: null } : stack;
    },
  }),
});

describe('skep create --provider aws', () => {
  it('lists what it would create with an estimate, and creates nothing without a typed yes', async () => {
    const aws = await openEmptyAccount();
    const line = `create prod --provider aws --managers 3 --size 2 --archive ${aws.release()}`;
    for (const ask of [async () => null, async () => 'y']) expect((await aws.run(line, { ask })).code).toBe(1);
    expect((await aws.run(line, { env: { PATH: aws.dir } })).text).toMatchInlineSnapshot(`
      "In account 401372584012, region eu-west-3:
        1. create the stack skep-account, which all clusters share: the DynamoDB table skep and IAM policies
        2. create the stack skep-prod-Controller: a VPC in eu-west-3a, eu-west-3b, eu-west-3c, a private bucket and an SSH key
        3. write the spec to prod.yaml
        4. launch the controller, skep 0.7.0, on 1 × t3.small
        5. launch the nodes, 5 × t3.medium, with Debian 13 and Docker 29.10
      About $198 a month at the us-east-1 list prices of December 2026, without traffic. Sustained load on a burstable type adds up to $0.05 per vCPU-hour. Needs an EC2 quota of 14 vCPUs, including one instance that is being replaced.
      Docker 29.10 is untested: skep was tested with Docker 29.8.
      An upgrade can replace a node with data only once you have set up backups: see docs/guides/aws.md#back-up-service-data
      Deployments, logs and shells need AWS CLI 2.12 or later, but this computer has no aws in its PATH.
      You did not answer yes. Nothing was done. In a script, pass --yes-i-know prod.
      "
    `);
    expect([await aws.stackNames(), existsSync(join(aws.dir, 'clusters/prod.yaml'))]).toEqual([[], false]);
  });

  it('is also started by skep up, with the same prompt', async () => {
    const aws = await openEmptyAccount();
    const line = `up prod --provider aws --size 2 --archive ${aws.release()}`;
    expect(await aws.run(line)).toEqual({ code: 1, text: expect.stringMatching(/a month.*Nothing was done/s) });
    expect(await aws.stackNames()).toEqual([]);
    expect(await aws.run(line, { ask: async () => 'yes' })).toMatchObject({ code: 0 });
    expect(await aws.stackNames()).toEqual(BOTH);
  });

  it('writes a short spec, and uploads a release in which the nodes find their agent', async () => {
    const aws = await openEmptyAccount();
    expect(await aws.create('prod', '--instance-type m7g.large')).toMatchObject({ code: 0 });
    const spec = readFileSync(join(aws.dir, 'clusters/prod.yaml'), 'utf8');
    expect(spec.replace(/[0-9a-fA-F]{12,}/g, 'ID')).toMatchInlineSnapshot(`
      "# yaml-language-server: $schema=../.skep/clusterspec.json
      apiVersion: skep/v1alpha1
      kind: ClusterSpec
      metadata:
        name: prod
      spec:
        provider: aws
        managers:
          count: 1 # 1, 3, 5 or 7
          machine:
            instanceType: m7g.large
        workers:
          - name: default
            count: 2
            machine:
              instanceType: m7g.large
        engine:
          version: "29.10"
          config:
            log-opts:
              max-size: 20m
              max-file: "5"
        rollout:
          moveData: true
        controller:
          runsOn: Instance
        aws:
          region: eu-west-3
          templateVersion: 2
          image:
            ssm: /aws/service/debian/release/13/latest/arm64
          keyName: skep-prod-Controller
          access:
            ssh:
              user: admin
          network:
            vpcId: vpc-ID
            subnetIds:
              - subnet-ID
              - subnet-ID
              - subnet-ID
            securityGroupIds:
              - sg-ID
          agent:
            source: https://skep-prod-Controller-Bucket-ID.s3.eu-west-3.amazonaws.com/releases/0.7.0-ID.tgz
            sha256: ID
      "
    `);
    expect((await aws.account.stacks()).get('skep-prod-Controller')?.parameters.InstanceType).toBe('t4g.small');
    const [, bucket, key] = /source: https:\/\/([^.]+)\.[^/]+\/(.+)/.exec(spec) ?? [];
    const input = Buffer.from(await (await fetch(`${process.env.AWS_ENDPOINT_URL}/${bucket}/${key}`)).arrayBuffer());
    expect(spec).toContain(String(execFileSync('sha256sum', { input })).slice(0, 64));
    execFileSync('tar', ['-xzC', aws.dir], { input });
    expect(readFileSync(join(aws.dir, 'skep-agent/package.json'), 'utf8')).toContain('0.7.0');
  });

  it('keeps a rollout.moveData that the operator has set', async () => {
    const aws = await openEmptyAccount();
    expect(await aws.create('prod', '--set spec.rollout.moveData=false')).toMatchObject({ code: 0 });
    expect(readFileSync(join(aws.dir, 'clusters/prod.yaml'), 'utf8')).toContain('moveData: false');
  });

  it('finishes when it is repeated after a kill at any step, and creates nothing twice', async () => {
    for (let n = 1; ; n++) {
      const aws = await openEmptyAccount();
      if (!(await wasKilled(n, (options) => aws.create('prod', '', options)))) return expect(n).toBeGreaterThan(10);
      expect(await aws.create(), `killed at ${n}`).toMatchObject({ code: 0 });
      const bucket = aws.account.bucket((await aws.outputs())?.Bucket ?? '');
      expect([await aws.stackNames(), (await bucket.keys()).length]).toEqual([BOTH, 2]);
      expect((await fileSetObject(bucket).get())?.set.sequence).toBe(1);
      expect((await aws.account.groups(BOTH))[0]?.instances).toHaveLength(1);
      appendFileSync(join(aws.dir, 'clusters/prod.yaml'), '# edited\n');
      expect(await aws.run('push'), `killed at ${n}`).toMatchObject({ code: 0 });
      await aws.close();
    }
  });

  it('can be undone by skep rm after a kill at any step', async () => {
    for (let n = 2; ; n += 2) {
      const aws = await openEmptyAccount();
      if (!(await wasKilled(n, (options) => aws.create('prod', '', options)))) return;
      const removed = await aws.run('rm prod --yes-i-know prod --delete-account-stack');
      expect(removed, `killed at ${n}: ${removed.text}`).toMatchObject({ code: 0 });
      expect([await aws.stackNames(), await aws.account.table('skep').exists()], `killed at ${n}`).toEqual([[], false]);
      await aws.close();
    }
  });

  it('asks nothing and changes nothing when it is repeated, but refuses other options and another directory', async () => {
    const aws = await openEmptyAccount();
    await aws.create();
    const failpoint = vi.fn();
    for (const command of ['create', 'up'])
      expect(await aws.run(`${command} prod --provider aws`, { failpoint })).toMatchObject({ code: 0 });
    expect(await aws.create('prod', '--size 5')).toMatchObject({ code: 2, text: expect.stringContaining('declared') });
    expect((await aws.create('prod', '--specs other', { failpoint })).text).toContain('already exists in account');
    expect(failpoint).not.toHaveBeenCalled();
  });

  it('continues with a spec of skep 0.11, which has no rollout.moveData', async () => {
    const aws = await openEmptyAccount();
    await aws.create();
    const path = join(aws.dir, 'clusters/prod.yaml');
    const older = readFileSync(path, 'utf8').replace(/ *rollout:\n *moveData: true\n/, '');
    expect(older).not.toContain('moveData');
    writeFileSync(path, older);
    expect(await aws.create()).toMatchObject({ code: 0 });
    expect(readFileSync(path, 'utf8')).toBe(older);
    expect(await aws.create('prod', '--set spec.rollout.moveData=true')).toMatchObject({ code: 2 });
  });

  it('keeps the Docker version that an earlier default gave the cluster when it is repeated', async () => {
    const aws = await openEmptyAccount();
    await aws.create('prod', '--set spec.engine.version="28.5"');
    const failpoint = vi.fn();
    expect(await aws.run('create prod --provider aws', { failpoint })).toMatchObject({ code: 0 });
    expect(failpoint).not.toHaveBeenCalled();
    expect(await aws.create('prod', '--set spec.engine.version="29.8"')).toMatchObject({ code: 2 });
  });

  it.each([
    ['--managers 2', 'spec.managers.count'],
    ['--instance-type huge', 'an instance type such as'],
    ['--set spec.managers.machine.instanceType=t4g.medium', 'mix Arm and x86'],
    ['--instance-type t3.mediun', 't3.mediun is not an instance type'],
    ['--set spec.stacks=[{name:\tshop,compose:\t[shop.yaml]}]', 'shop.yaml'],
  ])('refuses %s before it creates anything', async (flags, message) => {
    const aws = await openEmptyAccount();
    expect(await aws.create('prod', flags)).toMatchObject({ code: 2, text: expect.stringContaining(message) });
    expect(await aws.stackNames()).toEqual([]);
  });

  it('says how to provide missing credentials and a missing region', async () => {
    const aws = await openEmptyAccount();
    for (const name of ['AWS_CONFIG_FILE', 'AWS_SHARED_CREDENTIALS_FILE']) vi.stubEnv(name, join(aws.dir, 'none'));
    for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_PROFILE', 'AWS_REGION']) vi.stubEnv(name, undefined);
    expect(await aws.create()).toMatchObject({ code: 2, text: expect.stringContaining('Pass --region') });
    expect((await aws.create('prod', '--region eu-west-3')).text).toMatch(/^No usable AWS credentials.*AWS_PROFILE/);
  });

  it('explains a profile that needs an MFA code', async () => {
    const aws = await openEmptyAccount();
    const file = join(aws.dir, 'config');
    const role = 'role_arn = arn:aws:iam::123456789012:role/admin\nmfa_serial = arn:aws:iam::123456789012:mfa/me';
    const keys = 'aws_access_key_id = test\naws_secret_access_key = test';
    writeFileSync(file, `[profile admin]\n${role}\nsource_profile = me\n[profile me]\n${keys}\n`);
    vi.stubEnv('AWS_CONFIG_FILE', file).stubEnv('AWS_SHARED_CREDENTIALS_FILE', join(aws.dir, 'none'));
    vi.stubEnv('AWS_ACCESS_KEY_ID', undefined).stubEnv('AWS_PROFILE', 'admin');
    expect(await aws.create()).toEqual({ code: 1, text: expect.stringContaining('MFA code') });
  });

  it('stops at a vCPU quota with its remedy, and succeeds once the quota is raised', async () => {
    const aws = await openEmptyAccount();
    const message = 'You have requested more vCPU capacity than your current vCPU limit of 1 allows.';
    aws.instances.areBooting = true;
    const { code, text } = await aws.create('prod', '', refusing(/Controller/, message));
    aws.instances.areBooting = false;
    expect([code, text]).toEqual([1, expect.stringMatching(/vCPU limit of 1.*L-1216C47A.*No instance is running/s)]);
    expect(await aws.create()).toMatchObject({ code: 0 });
  });

  it('with --sync, stops at an instance type that the Free plan refuses, and says what is billed', async () => {
    const aws = await openEmptyAccount();
    await aws.create();
    const message = 'The specified instance type is not eligible for Free Tier.';
    const { text } = await aws.create('prod', '--sync', refusing(/./, message));
    expect(text).toMatch(/Free plan.*AWS is billing 1 instance of prod/s);
    await runAdvice(text, SKEP.rm('prod'), (line) => aws.run(line, { ask: async () => 'prod' }));
    expect(await aws.stackNames()).toEqual(['skep-account']);
  });

  it('advises a push for another instance type, which the controller then gets', async () => {
    const aws = await openEmptyAccount();
    await aws.create('prod', '--instance-type m7i.large');
    const { text } = await aws.create('prod', '--instance-type t3.small');
    const file = join(aws.dir, 'clusters/prod.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll('m7i.large', 't3.small'));
    expect(await runAdvice(text, SKEP.push('prod'), aws.run)).toMatchObject({ code: 0 });
    await expect.poll(async () => (await aws.account.table('skep').record('prod'))?.text).toContain('t3.small');
  });

  it('upgrades an older account stack with its parameters, and leaves a newer one alone', async () => {
    for (const [outputs, version] of [
      ['Old:', '5'],
      ['Version: {Value: "9"}\n  Old:', '9'],
    ] as const) {
      const aws = await openEmptyAccount();
      const template = templateOf('account').replace('Version:\n', `${outputs}\n`);
      await aws.account.createStack('skep-account', template, { NodeActions: 'sqs:SendMessage' });
      await expect.poll(async () => (await aws.account.stacks()).get('skep-account')?.status).toBe('CREATE_COMPLETE');
      expect((await aws.create()).text.includes('update the IAM policies')).toBe(version === '5');
      const stack = (await aws.account.stacks()).get('skep-account');
      expect([stack?.outputs?.Version, stack?.parameters.NodeActions]).toEqual([version, 'sqs:SendMessage']);
    }
  });
});

describe('skep install on AWS', () => {
  const install = (aws: Awaited<ReturnType<typeof openEmptyAccount>>, version: string) =>
    aws.run(`install prod --archive ${aws.release(version)} --yes-i-know prod`);

  it('replaces only the controller, keeps the old release, and refuses a downgrade or a jump', async () => {
    const aws = await openEmptyAccount();
    await aws.create();
    const specOf = () => readFileSync(join(aws.dir, 'clusters/prod.yaml'), 'utf8');
    const [spec, before] = [specOf(), await aws.account.groups(BOTH)];
    expect((await install(aws, '0.7.0')).text).not.toContain('replace');
    expect((await install(aws, '0.9.0')).text).toContain('Install skep 0.8 first');
    expect(await aws.account.groups(BOTH)).toEqual(before);

    const { code, text } = await install(aws, '0.8.0');
    expect([code, specOf()], text).toEqual([0, spec]);
    expect(await aws.account.groups(BOTH)).not.toEqual(before);
    expect(await aws.account.bucket((await aws.outputs())?.Bucket ?? '').keys()).toHaveLength(3);
    expect((await install(aws, '0.7.0')).text).toContain('Use skep 0.8 or later');

    const [, source = '', sha256 = ''] = /source=(\S+) .*sha256=(\S+)/.exec(text) ?? [];
    await runAdvice(text, SKEP.updateAgent('prod', { source, sha256 }), (line) => aws.run(`${line} --timeout 1s`));
    expect((await install(aws, '0.9.10')).text).not.toContain('downgrade');
    expect(await install(aws, '0.9.2')).toMatchObject({
      code: 0,
      text: expect.stringContaining('which is a downgrade'),
    });
  });

  it('skips a minor version while the agent is supported, and leaves the spec alone', async () => {
    const aws = await openEmptyAccount();
    await aws.run(`create prod --provider aws --archive ${aws.release('0.10.0')} --yes-i-know prod`);
    const spec = readFileSync(join(aws.dir, 'clusters/prod.yaml'), 'utf8');
    const line = `install prod --archive ${aws.release('0.12.0')} --yes-i-know prod`;
    const { code, text } = await aws.run(line, { version: '0.12.0' });
    expect([code, readFileSync(join(aws.dir, 'clusters/prod.yaml'), 'utf8')], text).toEqual([0, spec]);
  });

  it("reports the new instance's log and the rollback if it fails to start", async () => {
    const aws = await openEmptyAccount();
    await aws.create();
    const { code, text } = await install(aws, '0.7.13');
    expect([code, text]).toEqual([
      1,
      expect.stringMatching(/skep: cannot start\n.*rolled the controller back to skep 0.7.0/),
    ]);
  });

  it('fails if the new release leads but never reconciles, and its advice installs another one', async () => {
    const aws = await openEmptyAccount();
    await aws.create();
    const hurried = { ...clock, monotonic: () => 100 * clock.monotonic() };
    const line = `install prod --archive ${aws.release('0.7.14')} --yes-i-know prod`;
    const { code, text } = await aws.run(line, { clock: hurried });
    expect([code, text]).toEqual([1, expect.stringContaining('does not roll it back')]);
    expect(await runAdvice(text, SKEP.install('prod'), () => install(aws, '0.7.0'))).toMatchObject({ code: 0 });
  });
});

describe("while the controller's stack reports no outputs,", () => {
  it('skep push finds the bucket, and skep rm obeys Retain', async () => {
    const aws = await openEmptyAccount();
    await aws.create('prod', '--set spec.deletionPolicy=Retain');
    const [cwd, failpoint] = [join(aws.dir, 'elsewhere'), vi.fn()];
    mkdirSync(cwd);
    for (const status of ['UPDATE_IN_PROGRESS', 'UPDATE_ROLLBACK_FAILED'] as const) {
      appendFileSync(join(aws.dir, 'clusters/prod.yaml'), `# ${status}\n`);
      expect(await aws.run('push', withoutOutputs(status))).toMatchObject({ code: 0 });
      const options = { ...withoutOutputs(status), cwd, failpoint };
      const { code, text } = await aws.run('rm prod --region eu-west-3 --yes-i-know prod', options);
      expect([code, text, failpoint.mock.calls]).toEqual([1, expect.stringContaining('is Retain'), []]);
    }
  });

  it('skep install names the command that continues a failed rollback, and succeeds afterwards', async () => {
    const aws = await openEmptyAccount();
    await aws.create();
    const line = `install prod --archive ${aws.release('0.7.1')} --yes-i-know prod`;
    expect(await aws.run(line, withoutOutputs('UPDATE_ROLLBACK_FAILED'))).toEqual({
      code: 1,
      text: expect.stringContaining(AWS_CLI.continueRollback('skep-prod-Controller')),
    });
    expect(await aws.run(line)).toMatchObject({ code: 0 });
  });
});

describe('skep rm on AWS', () => {
  const RM = 'rm prod --yes-i-know prod';

  it('leaves nothing behind when it is repeated after a kill at any step', async () => {
    for (let n = 2; ; n += 2) {
      const aws = await openEmptyAccount();
      await aws.create();
      const bucket = aws.account.bucket((await aws.outputs())?.Bucket ?? '');
      const isKilled = await wasKilled(n, (options) => aws.run(`${RM} --delete-account-stack`, options));
      if (isKilled) expect(await aws.run(`${RM} --delete-account-stack`), `killed at ${n}`).toMatchObject({ code: 0 });
      const left = [await aws.stackNames(), await bucket.keys(), await aws.account.table('skep').exists()];
      expect([...left, existsSync(join(aws.dir, 'clusters/prod.yaml'))]).toEqual([[], [], false, false]);
      if (!isKilled) return expect(n).toBeGreaterThan(16);
      await aws.close();
    }
  });

  it('continues after the spec is gone, although another command had copied the status', async () => {
    const aws = await openEmptyAccount();
    await aws.create();
    const status = join(aws.dir, 'status/prod.json');
    await aws.run('status prod');
    expect(existsSync(status)).toBe(true);
    await wasKilled(6, (options) => aws.run(RM, options));
    expect([existsSync(join(aws.dir, 'clusters/prod.yaml')), existsSync(status)]).toEqual([false, false]);
    expect(await aws.run(RM)).toMatchObject({ code: 0 });
    expect(await aws.stackNames()).toEqual(['skep-account']);
  });

  it('is advised with --region if the spec was removed manually', async () => {
    const aws = await openEmptyAccount();
    await aws.create();
    await aws.run('status prod');
    rmSync(join(aws.dir, 'clusters/prod.yaml'));
    for (const line of ['status', 'status prod', 'ls'])
      expect((await aws.run(line)).text).toContain('may still run on AWS');
    await runAdvice((await aws.run(RM)).text, SKEP.rmInRegion('prod', 'REGION'), (line) =>
      aws.run(line.replace('REGION', 'eu-west-3'), { ask: async () => 'prod' }),
    );
    expect(await aws.stackNames()).toEqual(['skep-account']);
  });

  it("works from the stack's name alone, and spares another cluster whose name starts the same", async () => {
    const aws = await openEmptyAccount();
    await aws.create();
    await aws.create('prod-eu');
    const others = (await aws.items()).filter((key) => key.includes('prod-eu'));
    const cwd = join(aws.dir, 'elsewhere');
    mkdirSync(cwd);
    const { text } = await aws.run(`${RM} --region eu-west-3 --delete-account-stack`, { cwd });
    expect(text).toContain('still used by skep-prod-eu-Controller');
    expect([await aws.stackNames(), await aws.items()]).toEqual([['skep-account', 'skep-prod-eu-Controller'], others]);

    const last = await aws.run('rm prod-eu --yes-i-know prod-eu');
    expect(await aws.items()).toEqual([]);
    await runAdvice(last.text, SKEP.rmAccountStack('prod-eu', 'eu-west-3'), aws.run);
    expect(await aws.stackNames()).toEqual([]);
  });

  it('deletes nothing without the typed name, under Retain, with foreign objects, or in another account', async () => {
    const aws = await openEmptyAccount();
    await aws.create();
    const failpoint = vi.fn();
    const refusal = async (line: string) => (await aws.run(line, { failpoint })).text;
    expect(await refusal('rm prod')).toContain('In a script, pass --yes-i-know prod');

    const file = join(aws.dir, 'clusters/prod.yaml');
    const spec = readFileSync(file, 'utf8');
    writeFileSync(file, `${spec}  deletionPolicy: Retain\n`);
    expect(await refusal(RM)).toContain('is Retain, so nothing was deleted');
    await aws.run('push');
    writeFileSync(file, spec);
    await expect.poll(async () => (await aws.account.table('skep').record('prod'))?.text).toContain('Retain');
    expect(await refusal(RM)).toContain('is Retain, so nothing was deleted');
    await aws.run('push');
    await expect.poll(async () => (await aws.account.table('skep').record('prod'))?.text).not.toContain('Retain');

    await aws.account.bucket((await aws.outputs())?.Bucket ?? '').write('restic/config', 'backup', null);
    expect(await refusal(RM)).toContain('such as restic/config');
    vi.stubEnv('AWS_ACCESS_KEY_ID', 'other');
    expect(await refusal(RM)).toContain("credentials of the cluster's account");
    expect([failpoint.mock.calls, existsSync(file)]).toEqual([[], true]);
  });
});
