import { execFile } from 'node:child_process';
import { mkdtemp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { systemRandom } from '../../src/base/random.ts';
import { readScope } from '../../src/local-aws/protocol/caller.ts';
import { toXml } from '../../src/local-aws/protocol/xml.ts';
import { openRegion, type Region } from '../../src/local-aws/region.ts';
import { INSTANCE_IMAGE } from '../../src/local-aws/services/ec2/images.ts';
import type { InstanceSpec } from '../../src/local-aws/services/ec2/instance-spec.ts';
import { createInstances, type Instances } from '../../src/local-aws/services/ec2/instances.ts';
import { signalAddressOf } from '../../src/local-aws/services/ec2/signals.ts';
import { openStore } from '../../src/local-aws/store.ts';
import { createHostEngine } from '../../src/providers/local/host.ts';
import { dindHostConfig } from '../../src/providers/local/machine-options.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { NODE_FLAGS, type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { BUSY } from '../support/real-cluster/busy.ts';
import { removeFolder } from '../support/remove-folder.ts';

const run = promisify(execFile);
const context = { account: '123456789012', region: 'eu-west-1' };
const WAIT_MS = BUSY * 60_000;

/** What `cfn-init` finds in the template. */
const INIT = {
  configSets: { default: ['first', { ConfigSet: 'rest' }], rest: ['second'] },
  first: {
    groups: { bees: { gid: '700' } },
    users: { bee: { uid: '701', groups: ['bees'], homeDir: '/srv' } },
    files: {
      '/etc/hive/greeting': { content: 'hello {{name}}', context: { name: 'bee' }, mode: '000600', owner: 'bee' },
      '/etc/hive/size.json': { content: { size: '3' } },
    },
  },
  second: {
    commands: {
      '1': { command: 'cat greeting size.json >/greeted', cwd: '/etc/hive' },
      '2': { command: 'exit 1', ignoreErrors: 'true' },
      '3': { command: 'echo never >>/greeted', test: 'false' },
      '4': { command: ['sh', '-c', 'stat -c " %U %a" greeting >>/greeted'], cwd: '/etc/hive' },
    },
    services: { sysvinit: { docker: { enabled: 'true', ensureRunning: 'true' }, sshd: { ensureRunning: 'true' } } },
  },
};

let engine: RealEngine;
let directory: string;
const said: string[] = [];
/** Who asked AWS's API for what. */
const asked: string[] = [];

beforeAll(async () => {
  const images = buildOnce('instance-image');
  [engine, directory] = await Promise.all([startEngine('inst', []), mkdtemp(join(tmpdir(), 'skep-inst-'))]);
  const tar = join(await images, 'engine.tar');
  // What the Dockerfile builds on. It has an engine already, so that nothing is fetched.
  await engine.docker('import', tar, 'debian:trixie-slim');
});
afterAll(async () => {
  await engine?.down();
  await removeFolder(directory);
});

async function answer(request: Request): Promise<Response> {
  const { account, region } = readScope(request.headers.get('authorization') ?? '')?.caller ?? {};
  asked.push(`${account} ${region} ${await request.text()}`);
  const Metadata = JSON.stringify({ 'AWS::CloudFormation::Init': INIT });
  return new Response(`<Answer>${toXml({ StackResourceDetail: { Metadata } }, 'member')}</Answer>`);
}

/** As one process of skep has them. */
async function withInstances<T>(use: (instances: Instances, signal: AbortSignal) => Promise<T>): Promise<T> {
  const closing = new AbortController();
  const host = createHostEngine(engine.dockerHost, systemClock);
  const instances = createInstances({
    ...{ engine: host, clock: systemClock, owner: 'test', closed: closing.signal, logs: directory, answer },
    ...{ hostConfig: await dindHostConfig(NODE_FLAGS), imageOf: () => INSTANCE_IMAGE },
    notify: (text) => void said.push(text),
  });
  try {
    return await use(instances, closing.signal);
  } finally {
    closing.abort();
    host.close();
  }
}

const overrides = (userData: string): InstanceSpec => ({
  ...{
    account: context.account,
    image: 'ami-1',
    type: 't3.micro',
    vpc: '',
    subnet: '',
    zone: 'eu-west-1a',
    tags: {},
    disks: {},
    volumes: [],
    userData,
  },
});

it('an instance runs its user data, calls AWS, and is found again after a restart', async () => {
  const userData = `#!/bin/bash -e
    cfn-init --region eu-west-1 --stack shop --resource Manager
    docker swarm init
    cfn-signal -e $? --region eu-west-1 --stack shop --resource Manager`;
  const waiting = { to: [signalAddressOf(context, 'shop/Manager')], from: () => ['i-1'], count: 1, limitMs: WAIT_MS };
  await withInstances(async (instances, signal) => {
    await instances.start('i-1', { group: 'g', launch: 'l' }, overrides(userData), signal);
    expect(await instances.signals.wait(waiting, signal)).toMatchObject({ ok: true });
  });
  expect(said.splice(0)).toEqual([expect.stringMatching(/^Building the image for instances/)]);
  expect(asked).toEqual([
    '123456789012 eu-west-1 Action=DescribeStackResource&StackName=shop&LogicalResourceId=Manager',
  ]);
  expect(await engine.docker('exec', 'i-1', 'cat', '/greeted')).toBe('hello bee{"size": "3"} bee 600');
  expect(await engine.inNode('i-1', 'node', 'ls', '--format', '{{.Status}}')).toBe('Ready');

  const late = engine.docker('exec', 'i-1', 'curl', '-fsS', 'http://169.254.169.254/bucket/key');
  await withInstances(async (instances, signal) => {
    expect(await instances.signals.wait(waiting, signal)).toMatchObject({ ok: true });
    expect(await late).toContain('<Answer>');
    const member = { id: 'i-1', launch: 'l', isRunning: true };
    expect(await instances.list('g', signal)).toEqual({ ok: true, value: [member] });
    await instances.updateMetadata('i-1', { 'meta-data/autoscaling/target-lifecycle-state': 'Terminated' });
    const url = 'http://169.254.169.254/latest/meta-data/autoscaling/';
    expect(await engine.docker('exec', 'i-1', 'curl', '-fsS', url)).toBe('target-lifecycle-state');
    await instances.remove('i-1', signal);
  });
  expect(await engine.docker('ps', '-aq')).toBe('');
  expect(await engine.docker('volume', 'ls', '-q')).toBe('');
});

it('failed user data reports the failing command, and its log is retained', async () => {
  const userData =
    '#!/bin/bash -e\necho begins\ncurl -fsS http://docker.invalid/ | cat\ncurl -fsS http://docker.invalid/\n';
  const waiting = { to: [signalAddressOf(context, 'shop/Workers')], from: () => ['i-2'], count: 1, limitMs: WAIT_MS };
  const result = await withInstances(async (instances, signal) => {
    await instances.start('i-2', null, overrides(userData), signal);
    return instances.signals.wait(waiting, signal);
  });
  // The next process hears it again, and does not say it again.
  await withInstances(async (instances, signal) => {
    expect(await instances.signals.wait(waiting, signal)).toEqual(result);
    await instances.remove('i-2', signal);
  });
  const log = join(directory, 'i-2.log');
  const command =
    'exit code 6: line 4: curl -fsS http://docker.invalid/: curl: (6) Could not resolve host: docker.invalid';
  expect(result).toEqual({ ok: false, problem: `i-2 failed: ${command} (its log: ${log})` });
  expect(said.filter((text) => text.includes('i-2'))).toEqual([
    `The user data of i-2 failed: ${command} (its log: ${log})`,
  ]);
  expect(await readFile(log, 'utf8')).toMatch(/^begins\n/);
});

/** One manager, and a group that joins it. */
const TEMPLATE = `
Resources:
  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}
  Subnet: {Type: AWS::EC2::Subnet, Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.0.0/24}}
  Manager:
    Type: AWS::EC2::Instance
    Properties:
      ImageId: ami-1
      SubnetId: !Ref Subnet
      UserData:
        Fn::Base64: |
          #!/bin/sh -ex
          docker swarm init
          mkdir /tokens
          cd /tokens
          docker swarm join-token -q worker >new
          mv new worker
          setsid python3 -m http.server 8000 >/dev/null 2>&1 &
  Launch:
    Type: AWS::AutoScaling::LaunchConfiguration
    Properties:
      ImageId: ami-1
      InstanceType: t3.small
      UserData:
        Fn::Base64: !Sub |
          #!/bin/bash -e
          until token=$(curl -fsS http://\${Manager.PrivateIp}:8000/worker); do sleep 0.2; done
          docker swarm join --token "$token" \${Manager.PrivateIp}:2377
          cfn-signal --stack \${AWS::StackName} --resource Workers
  Workers:
    Type: AWS::AutoScaling::AutoScalingGroup
    CreationPolicy: {ResourceSignal: {Count: 2, Timeout: PT6M}}
    UpdatePolicy:
      AutoScalingRollingUpdate: {MinInstancesInService: 2, PauseTime: PT6M, WaitOnResourceSignals: true}
    Properties: {MinSize: 2, MaxSize: 3, LaunchConfigurationName: !Ref Launch, VPCZoneIdentifier: [!Ref Subnet]}
Outputs:
  Manager: {Value: !Ref Manager}
`;

/** A machine with a disk of its own, and a volume that outlives it. Another one brings its volume, and wants it from its first moment. */
const withDisks = (image: string, attachment: string): string => `
Resources:
  Volume: {Type: AWS::EC2::Volume, Properties: {AvailabilityZone: eu-west-1a, Size: 1}}
  Machine:
    Type: AWS::EC2::Instance
    Properties: {ImageId: ${image}, BlockDeviceMappings: [{DeviceName: /dev/sdl, Ebs: {VolumeSize: 2}}]}
${attachment}
  Brought: {Type: AWS::EC2::Volume, Properties: {AvailabilityZone: eu-west-1a, Size: 1}}
  Other:
    Type: AWS::EC2::Instance
    CreationPolicy: {ResourceSignal: {Timeout: PT6M}}
    Properties:
      ImageId: ami-1
      Volumes: [{Device: /dev/sdk, VolumeId: !Ref Brought}]
      UserData:
        Fn::Base64: !Sub |
          #!/bin/sh -ex
          [ -b /dev/xvdk ]
          cfn-signal --stack \${AWS::StackName} --resource Other
Outputs: {Machine: {Value: !Ref Machine}}
`;
const ATTACHMENT = `
  Attachment:
    Type: AWS::EC2::VolumeAttachment
    Properties: {Device: /dev/sdf, InstanceId: !Ref Machine, VolumeId: !Ref Volume}
`;

/** Nothing is behind it. */
const A_DISK = { PathOnHost: '/dev/loop0', PathInContainer: '/dev/sdz', CgroupPermissions: 'm' };

describe('a stack of instances', () => {
  let region: Region;
  let close = async (): Promise<void> => {};

  async function open(): Promise<void> {
    const store = openStore(join(directory, 'store'));
    if (!store) throw new Error('somebody has it');
    const host = createHostEngine(engine.dockerHost, systemClock);
    region = openRegion({
      ...{ store, engine: host, clock: systemClock, random: systemRandom, logs: directory, report: console.error },
      // A privileged container has all disks of its machine.
      hostConfig: { ...(await dindHostConfig(NODE_FLAGS)), Devices: [A_DISK] },
      imageOf: () => INSTANCE_IMAGE,
      notify: (text) => void said.push(text),
    });
    close = async () => {
      await region.close();
      host.close();
      store.close();
    };
  }
  async function ask(Action: string, input: Readonly<Record<string, string>> = {}): Promise<string> {
    const headers = { authorization: 'Credential=me/20260101/eu-west-1/cloudformation/aws4_request' };
    const body = new URLSearchParams({ Action, StackName: 'shop', ...input }).toString();
    return (await region.app.request('/', { method: 'POST', headers, body })).text();
  }
  async function settled(): Promise<string> {
    const status = async () => /<StackStatus>(\w+)</.exec(await ask('DescribeStacks'))?.[1] ?? 'gone';
    await expect.poll(status, { timeout: BUSY * 150_000, interval: 200 }).not.toMatch(/IN_PROGRESS$/);
    return status();
  }
  const workers = async (): Promise<readonly string[]> =>
    (await engine.docker('ps', '--filter', 'label=skep.group', '--format', '{{.Names}}')).split('\n').sort();

  beforeAll(open);
  afterAll(() => close());

  it('has instance disks, and a volume that keeps its files when instances are replaced', {
    timeout: 1_200_000,
  }, async () => {
    const loops = async (): Promise<string> => (await run('losetup', ['--all'])).stdout;
    const before = await loops();
    const inMachine = async (script: string): Promise<string> => {
      const machine = /<OutputValue>(i-\w+)</.exec(await ask('DescribeStacks'))?.[1] ?? '';
      // The tests' image has no program that formats.
      await engine.docker('cp', (await run('which', ['busybox'])).stdout.trim(), `${machine}:/usr/sbin/mke2fs`);
      return engine.docker('exec', machine, 'sh', '-ec', script);
    };
    await ask('CreateStack', { TemplateBody: withDisks('ami-1', ATTACHMENT) });
    expect(await settled(), await ask('DescribeStackEvents')).toBe('CREATE_COMPLETE');
    await inMachine('mke2fs /dev/sdl; mount /dev/xvdl /srv; echo own >/srv/file');
    await inMachine('mke2fs /dev/xvdf; mount /dev/sdf /mnt; echo honey >/mnt/jar');
    expect(await inMachine('blockdev --getsize64 /dev/sdl /dev/sdf')).toBe('2147483648\n1073741824');

    await ask('UpdateStack', { TemplateBody: withDisks('ami-2', ATTACHMENT) });
    expect(await settled()).toBe('UPDATE_ROLLBACK_COMPLETE');
    expect(await ask('DescribeStackEvents')).toContain('the volume is still attached to an instance');
    expect(await inMachine('cat /srv/file /mnt/jar')).toBe('own\nhoney');

    await ask('UpdateStack', { TemplateBody: withDisks('ami-2', '') });
    expect(await settled(), await ask('DescribeStackEvents')).toBe('UPDATE_COMPLETE');
    await ask('UpdateStack', { TemplateBody: withDisks('ami-2', ATTACHMENT) });
    expect(await settled(), await ask('DescribeStackEvents')).toBe('UPDATE_COMPLETE');
    expect(await inMachine('mount /dev/xvdf /mnt; cat /mnt/jar')).toBe('honey');
    expect(await inMachine('find /dev -name "sd*" | sort')).toBe('/dev/sdf\n/dev/sdl');

    await inMachine('mke2fs /dev/sdl; mount /dev/sdl /srv; echo own >/srv/file');
    await inMachine('echo "/dev/sdl /srv ext2" >>/etc/fstab; echo "/dev/xvdf /mnt ext2" >>/etc/fstab');
    await close();
    await engine.restart();
    await open();
    const files = (): Promise<string> => inMachine('cat /srv/file /mnt/jar').catch(String);
    await expect.poll(files, { timeout: WAIT_MS, interval: 500 }).toBe('own\nhoney');

    const lost = /<OutputValue>(i-\w+)</.exec(await ask('DescribeStacks'))?.[1] ?? '';
    await engine.docker('rm', '-fv', lost);
    await ask('UpdateStack', { TemplateBody: withDisks('ami-2', ATTACHMENT) });
    expect(await settled(), await ask('DescribeStackEvents')).toBe('UPDATE_COMPLETE');
    expect(await ask('DescribeStacks')).not.toContain(lost);
    expect(await inMachine('mount /dev/xvdf /mnt; cat /mnt/jar')).toBe('honey');

    await ask('DeleteStack');
    expect(await settled()).toBe('gone');
    expect(await engine.docker('ps', '-aq')).toBe('');
    expect(await engine.docker('volume', 'ls', '-q')).toBe('');
    expect(await loops()).toBe(before);
  });

  it('has its group replaced one instance at a time, and a failed update is rolled back', {
    timeout: 1_200_000,
  }, async () => {
    await ask('CreateStack', { TemplateBody: TEMPLATE });
    expect(await settled(), await ask('DescribeStackEvents')).toBe('CREATE_COMPLETE');
    const first = await workers();
    await ask('UpdateStack', { TemplateBody: TEMPLATE.replace('sleep 0.2', 'sleep 0.1') });
    expect(await settled(), await ask('DescribeStackEvents')).toBe('UPDATE_COMPLETE');
    // The last one of the old is on its way out.
    await expect.poll(workers, { timeout: WAIT_MS }).toHaveLength(first.length);
    expect((await workers()).filter((name) => first.includes(name))).toEqual([]);
    await ask('UpdateStack', { TemplateBody: TEMPLATE.replace('join --token', 'leave --token') });
    expect(await settled()).toBe('UPDATE_ROLLBACK_COMPLETE');
    expect(await ask('DescribeStackEvents')).toMatch(/i-\w+ failed: exit code 125: line 3: docker swarm leave /);
    await expect.poll(workers, { timeout: WAIT_MS }).toHaveLength(first.length);
  });

  it('is a swarm again after a host restart, and leaves nothing behind', { timeout: 1_200_000 }, async () => {
    const manager = /<OutputValue>(i-\w+)</.exec(await ask('DescribeStacks'))?.[1] ?? '';
    const ready = async (): Promise<readonly string[]> => {
      const nodes = await engine.inNode(manager, 'node', 'ls', '--format', '{{.ID}} {{.Status}}').catch(String);
      return nodes.split('\n').filter((node) => node.endsWith(' Ready'));
    };
    // Those that were replaced are seen as Down after some seconds.
    await expect.poll(ready, { timeout: WAIT_MS, interval: 500 }).toHaveLength(3);
    const before = await ready();
    await close();
    await engine.restart();
    expect(await ready()).toEqual([]);
    await open();
    await expect.poll(ready, { timeout: WAIT_MS, interval: 500 }).toEqual(before);
    await ask('DeleteStack');
    expect(await settled()).toBe('gone');
    expect(await engine.docker('ps', '-aq')).toBe('');
    expect(await engine.docker('volume', 'ls', '-q')).toBe('');
    expect(await engine.docker('network', 'ls', '-q', '--filter', 'type=custom')).toBe('');
  });
});
