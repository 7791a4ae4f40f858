import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { MAX_INGRESS } from '../../../src/model/cluster-spec/aws-network.ts';
import { USER_DATA_BUDGET_BYTES } from '../../../src/model/cluster-spec/aws-schema.ts';
import { readTemplate, templateText } from '../../support/aws/cloudformation-template.ts';

const NAMES = ['account', 'base', 'pool'] as const;
const [account, base, pool] = [readTemplate('account'), readTemplate('base'), readTemplate('pool')];
const policy = (role: string): unknown =>
  JSON.parse(readFileSync(new URL(`../../../manifests/cloudformation/policies/${role}.json`, import.meta.url), 'utf8'));
const withType = (type: string) =>
  [account, base, pool].flatMap(({ Resources }) => Object.values(Resources).filter(({ Type }) => Type === type));

/** What a node's machine is made of: `LaunchTemplateData`. */
const data = pool.Resources.LaunchTemplate?.Properties.LaunchTemplateData as Readonly<Record<string, unknown>>;

describe('the shipped templates', () => {
  it.each(NAMES)('%s fits into one request', (name) => {
    // Amazon's limit of TemplateBody; larger ones need a bucket.
    expect(Buffer.byteLength(templateText(name))).toBeLessThan(51_200);
  });

  it.each(NAMES)('%s uses all of its parameters, and exports nothing', (name) => {
    const { Parameters, ...rest } = readTemplate(name);
    const text = JSON.stringify(rest);
    const unused = Object.keys(Parameters).filter(
      (key) => !text.includes(`"Ref":"${key}"`) && !text.includes(`\${${key}}`),
    );
    expect(unused).toEqual([]);
    expect(text).not.toContain('"Export"');
  });

  it.each(NAMES)(
    '%s takes only plain parameter types, because CloudFormation needs extra permissions to look up the others',
    (name) => {
      const types = Object.values(readTemplate(name).Parameters).map(({ Type }) => Type);
      expect(types.filter((type) => type !== 'String' && type !== 'Number')).toEqual([]);
    },
  );

  it('contain the policies that the policy tests evaluate', () => {
    expect(account.Resources.ControllerPolicy?.Properties.PolicyDocument).toEqual(policy('controller'));
    for (const role of ['manager', 'worker']) {
      const name = role === 'manager' ? 'ManagerRole' : 'WorkerRole';
      expect(base.Resources[name]?.Properties.Policies).toEqual([{ PolicyName: role, PolicyDocument: policy(role) }]);
    }
    const boundary = account.Resources.NodeBoundary?.Properties.PolicyDocument as {
      readonly Statement: readonly object[];
    };
    // The last one is there only when the account's parameter lists more.
    expect({ ...boundary, Statement: boundary.Statement.slice(0, -1) }).toEqual(policy('nodes'));
    // The quota of a managed policy, white space aside (IAM and AWS STS quotas).
    for (const role of ['controller', 'nodes']) expect(JSON.stringify(policy(role)).length).toBeLessThan(6_144);
    // And of all that stands in a role itself, each `Fn::Sub` counted longer than what becomes of it.
    expect(JSON.stringify(account.Resources.StackRole?.Properties.Policies).length).toBeLessThan(10_240);
  });

  it('leave the number of machines and their replacement to skep', () => {
    const [group] = withType('AWS::AutoScaling::AutoScalingGroup');
    expect(group).not.toHaveProperty('UpdatePolicy');
    expect(group?.Properties).not.toHaveProperty('DesiredCapacity');
    expect(group?.Properties).toMatchObject({
      MinSize: '0',
      HealthCheckType: 'EC2',
      NewInstancesProtectedFromScaleIn: true,
      LaunchTemplate: { Version: { 'Fn::GetAtt': ['LaunchTemplate', 'LatestVersionNumber'] } },
    });
  });

  it('delay the termination of an instance until its agent completes the hook', () => {
    expect(withType('AWS::AutoScaling::LifecycleHook').map(({ Properties }) => Properties)).toMatchObject([
      {
        LifecycleHookName: 'skep-terminate',
        LifecycleTransition: 'autoscaling:EC2_INSTANCE_TERMINATING',
        HeartbeatTimeout: 300,
        DefaultResult: 'CONTINUE',
      },
    ]);
  });

  it('describe every ingress and egress rule', () => {
    const listed = withType('AWS::EC2::SecurityGroup').flatMap(({ Properties }) => [
      ...((Properties.SecurityGroupIngress ?? []) as readonly unknown[]),
      ...((Properties.SecurityGroupEgress ?? []) as readonly unknown[]),
    ]);
    const rules = [...listed, ...withType('AWS::EC2::SecurityGroupIngress').map(({ Properties }) => Properties)];
    const inner = rules.map((rule) => (rule as { 'Fn::If'?: readonly unknown[] })['Fn::If']?.[1] ?? rule);
    expect(inner.length).toBeGreaterThan(MAX_INGRESS);
    expect(inner.filter((rule) => !(rule as { Description?: string }).Description)).toEqual([]);
  });

  it('hide node credentials from containers, encrypt disks, and expose tags to the node', () => {
    expect(data.MetadataOptions).toEqual({
      HttpEndpoint: 'enabled',
      HttpTokens: 'required',
      HttpPutResponseHopLimit: 1,
      InstanceMetadataTags: 'enabled',
    });
    expect(data.BlockDeviceMappings).toMatchObject([{ Ebs: { Encrypted: true, DeleteOnTermination: true } }]);
  });

  it('define a machine only by values that its hash covers', () => {
    const refs = [...JSON.stringify(data).matchAll(/"Ref":"(\w+)"|\$\{(\w+)\}/g)].map((m) => m[1] ?? m[2] ?? '');
    const covered = [
      ...['ImageId', 'RootDevice', 'InstanceType', 'DiskSize', 'DiskType', 'Spot', 'KeyName', 'EngineConfig'],
      ...['EngineVersion', 'UserDataBefore', 'UserDataAfter', 'AgentSource', 'AgentSha256', 'MachineHash'],
    ];
    const fixed = ['ClusterName', 'PoolName', 'TableName', 'SecurityGroups', 'InstanceProfile'];
    const conditions = ['Spot']; // by IsSpot
    expect([...new Set([...refs, ...conditions])].sort()).toEqual([...covered, ...fixed].sort());
  });

  it('open the swarm ports only to cluster nodes, and allow only the external ingress that the parameters list', () => {
    const rules = withType('AWS::EC2::SecurityGroupIngress').map(({ Properties }) => Properties);
    expect(rules).toHaveLength(5);
    for (const rule of rules) expect(rule.SourceSecurityGroupId).toEqual({ 'Fn::GetAtt': ['Nodes', 'GroupId'] });
    const groups = Object.entries(base.Resources).filter(([, { Type }]) => Type === 'AWS::EC2::SecurityGroup');
    const open = groups.flatMap(([name, { Properties }]) =>
      ((Properties.SecurityGroupIngress ?? []) as readonly unknown[]).map((rule) => [name, rule]),
    );
    const part = (i: number, at: number) => ({ 'Fn::Select': [at, { 'Fn::Split': [',', { Ref: `Allow${i}` }] }] });
    expect(open).toEqual(
      Array.from({ length: MAX_INGRESS }, (_, n) => n + 1).map((i) => {
        const port = { IpProtocol: part(i, 0), FromPort: part(i, 1), ToPort: part(i, 1) };
        const rule = { ...port, CidrIp: part(i, 2), Description: 'network.allow or access.ssh' };
        return ['Outside', { 'Fn::If': [`HasAllow${i}`, rule, { Ref: 'AWS::NoValue' }] }];
      }),
    );
    for (let i = 1; i <= MAX_INGRESS; i++)
      expect(base.Conditions?.[`HasAllow${i}`]).toEqual({ 'Fn::Not': [{ 'Fn::Equals': [{ Ref: `Allow${i}` }, ''] }] });
  });

  it('let CloudFormation assume the stack role, with or without a source account', () => {
    const Condition = { StringEqualsIfExists: { 'aws:SourceAccount': { Ref: 'AWS::AccountId' } } };
    expect(account.Resources.StackRole?.Properties.AssumeRolePolicyDocument).toMatchObject({
      Statement: [{ Principal: { Service: 'cloudformation.amazonaws.com' }, Condition }],
    });
  });

  it('give nodes a role with a permissions boundary that EC2 can assume, also in China', () => {
    const roles = withType('AWS::IAM::Role').filter(({ Properties }) => Properties.Path === '/skep/');
    expect(roles).toHaveLength(2);
    const Service = { 'Fn::If': ['IsChina', 'ec2.amazonaws.com.cn', 'ec2.amazonaws.com'] };
    for (const { Properties } of roles)
      expect(Properties).toMatchObject({
        AssumeRolePolicyDocument: { Statement: [{ Principal: { Service } }] },
        PermissionsBoundary: { 'Fn::If': ['HasBoundary', { Ref: 'NodeBoundary' }, { Ref: 'AWS::NoValue' }] },
      });
  });

  it('retain the table when its stack is deleted', () => {
    const [table] = withType('AWS::DynamoDB::Table');
    expect(table).toMatchObject({ DeletionPolicy: 'Retain', UpdateReplacePolicy: 'Retain' });
    expect(table?.Properties).toMatchObject({
      KeySchema: [
        { AttributeName: 'pk', KeyType: 'HASH' },
        { AttributeName: 'sk', KeyType: 'RANGE' },
      ],
      TimeToLiveSpecification: { AttributeName: 'expires', Enabled: true },
    });
  });

  const script = (data.UserData as { 'Fn::Base64': { 'Fn::Sub': string } })['Fn::Base64']['Fn::Sub'];

  it('have a valid boot script that fits into the user data with the longest parameters', () => {
    expect(script).toMatch(/^#!\/bin\/sh\n/);
    execFileSync('sh', ['-n'], { input: script.replaceAll(/\$\{(\w+)\}/g, 'x') });
    const longest: Readonly<Record<string, number>> = {
      ...{ EngineConfig: USER_DATA_BUDGET_BYTES, UserDataBefore: 0, UserDataAfter: 0, AgentSource: 0 },
      ...{ ClusterName: 36, TableName: 255, AgentSha256: 64, EngineVersion: 20, RootDevice: 20 },
    };
    const filled = script.replaceAll(/\$\{(\w+)\}/g, (_, name: string) => 'x'.repeat(longest[name] ?? 16_384));
    expect(Buffer.byteLength(filled)).toBeLessThan(16_384);
  });

  it.each([
    ['/dev/sda1', '/dev/sda1', 0],
    ['/dev/sda1', 'sda1', 0],
    ['/dev/xvda', '/dev/xvda', 0],
    ['/dev/xvda', '/dev/xvda1', 0],
    ['/dev/xvda', '', 0],
    ['/dev/xvda', '/dev/sda1', 1],
  ])('abort the boot if the root device is not the mapped one: %s, EC2 reports %j', (mapped, said, code) => {
    const step = /^step=disk\n.*?^esac\n/ms.exec(script)?.[0] ?? '';
    const input = `set -eu\ntoken= metadata=\ncurl() { echo '${said}'; }\n${step.replaceAll(`\${RootDevice}`, mapped)}`;
    const { status, stdout } = spawnSync('sh', { input, encoding: 'utf8' });
    expect([status, stdout]).toEqual([
      code,
      code === 0 ? '' : 'the image boots from /dev/sda1: write that as spec.aws.image.rootDevice\n',
    ]);
  });

  it('let Docker 28 and later join older managers from the first start', () => {
    const order = [
      "printf '[Service]\\nEnvironment=GRPC_ENFORCE_ALPN_ENABLED=false\\n' >/etc/systemd/system/docker.service.d/skep.conf",
      'systemctl daemon-reload',
      'systemctl enable docker',
      'systemctl restart docker',
    ];
    expect(script).toContain(order.join('\n'));
  });

  it('install the engine while another process holds the apt lock, and time out after a few minutes', () => {
    const apt = /^ *apt\(\) .*$/m.exec(script)?.[0]?.replace('apt-get', 'get') ?? '';
    const install = (busy: number) => {
      const stub = `get() { [ $((tries+=1)) -gt ${busy} ]; }\nsleep() { slept=$((slept+$1)); }`;
      const input = `set -eu\ntries=0 slept=0\ntrap 'echo $tries $slept' EXIT\n${stub}\n${apt}\napt install x\n`;
      const { status, stdout } = spawnSync('sh', { input, encoding: 'utf8' });
      return [status, stdout];
    };
    expect([install(0), install(3), install(99)]).toEqual([
      [0, '1 0\n'],
      [0, '4 90\n'],
      [1, '9 270\n'],
    ]);
    expect(script.match(/apt-get/g)).toHaveLength(1);
  });

  it('run user scripts before and after their own steps, and abort without joining if one fails', () => {
    const own = /^own\(\) \{\n.*?^\}\n/ms.exec(script)?.[0] ?? '';
    const folder = mkdtempSync(join(tmpdir(), 'skep-own-'));
    const run = (text: string) => {
      const input = `set -eu\n${own.replaceAll('/opt', folder)}own before '${Buffer.from(text).toString('base64')}'\necho after`;
      const { status, stdout } = spawnSync('sh', { input, encoding: 'utf8' });
      return [status, stdout];
    };
    try {
      expect(run('#!/bin/sh\necho "it\'s $((1 + 1))"\n')).toEqual([0, "it's 2\nafter\n"]);
      expect(run('')).toEqual([0, 'after\n']);
      expect(run('#!/bin/sh\nexit 7')).toEqual([7, '']);
    } finally {
      rmSync(folder, { recursive: true });
    }
    const order = [
      `own before '\${UserDataBefore}'`,
      'systemctl restart docker',
      `own after '\${UserDataAfter}'`,
      'systemctl enable --now skep-agent',
    ];
    expect(script.split('\n').filter((line) => order.includes(line))).toEqual(order);
  });
});
