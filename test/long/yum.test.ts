import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { createWorkspace, startProgram, type Workspace } from '../support/real-cluster/controller-process.ts';

const file = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));

/** Two machines, as templates for Amazon Linux have them: the image has no engine. */
const TEMPLATE = `
Resources:
  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}
  Subnet: {Type: AWS::EC2::Subnet, Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.0.0/24}}
  Manager:
    Type: AWS::EC2::Instance
    CreationPolicy: {ResourceSignal: {Timeout: PT3M}}
    Properties:
      ImageId: ami-0a1b2c3d
      SubnetId: !Ref Subnet
      UserData:
        Fn::Base64: !Sub |
          #!/bin/bash -ex
          yum update -y
          yum install -y docker
          service docker start
          usermod -a -G docker ec2-user
          docker swarm init
          cfn-signal --stack \${AWS::StackName} --resource Manager
  Other:
    Type: AWS::EC2::Instance
    CreationPolicy: {ResourceSignal: {Timeout: PT3M}}
    Properties:
      ImageId: ami-0a1b2c3d
      SubnetId: !Ref Subnet
      UserData:
        Fn::Base64: !Sub |
          #cloud-config
          packages: [docker]
          runcmd:
            - systemctl enable --now docker
            - docker version
            - cfn-signal --stack \${AWS::StackName} --resource Other
`;

describe('user data for Amazon Linux', () => {
  let engine: RealEngine;
  let workspace: Workspace;

  beforeAll(async () => {
    const image = promisify(execFile)(file('test/env/dnf-image'));
    [engine, workspace] = await Promise.all([startEngine('yum', []), createWorkspace()]);
    const tar = join((await image).stdout.trim(), 'dnf.tar');
    await engine.docker('import', '--change', 'CMD ["/sbin/init"]', tar, 'with-dnf');
  });
  afterAll(async () => {
    await engine?.down();
    await workspace?.remove();
  });

  it('installs Docker with yum on the substitute image, from a script and from cloud-config', async () => {
    const template = join(workspace.specs, 'web.yaml');
    await writeFile(template, TEMPLATE);
    const env = { DOCKER_HOST: engine.dockerHost, SKEP_STATE: workspace.state };
    const args = ['cloudformation', 'up', template, '--image', 'with-dnf'];
    const up = startProgram(file('bin/skep.js'), workspace, args, env, []);
    expect(await up.ended, up.log()).toBe(0);
    const [, manager = ''] = /docker exec (\S+) docker node ls/.exec(up.log()) ?? [];
    expect(await engine.inNode(manager, 'node', 'ls', '--format', '{{.Status}}')).toBe('Ready');
  });
});
