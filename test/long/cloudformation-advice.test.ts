import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ON_CONTROLLER_HOST, SKEP } from '../../src/model/commands.ts';
import { openAwsTerminal } from '../support/aws/aws-terminal.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { createWorkspace, type Workspace } from '../support/real-cluster/controller-process.ts';
import { openTerminal, type Terminal } from '../support/real-cluster/terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

/** What `skep cloudformation` tells people to type is typed there. */

const instance = (name: string, script: string): string => `
  ${name}:
    Type: AWS::EC2::Instance
    CreationPolicy: {ResourceSignal: {Timeout: PT2M}}
    Properties:
      ImageId: instance:engine
      SubnetId: !Ref Subnet
      UserData:
        Fn::Base64: !Sub |
          #!/bin/sh -ex
          ${script}`;
/** It boots for so long that skep says where to look, is no swarm, and has something that needs looking after. */
const TEMPLATE = `Resources:
  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}
  Subnet: {Type: AWS::EC2::Subnet, Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.0.0/24}}
  Table:
    Type: AWS::DynamoDB::Table
    Properties:
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]${instance('One', 'sleep 35; cfn-signal --stack $' + '{AWS::StackName} --resource One')}
`;

let engine: RealEngine;
let workspace: Workspace;
let type: Terminal;
beforeAll(async () => {
  const images = buildOnce('instance-image');
  [engine, workspace] = await Promise.all([startEngine('cfnadv', []), createWorkspace()]);
  const tar = join(await images, 'engine.tar');
  await engine.docker('import', '--change', 'CMD ["/sbin/init"]', tar, 'instance:engine');
  type = await openTerminal(workspace, engine.dockerHost);
});
afterAll(async () => {
  await engine?.down();
  await workspace?.remove();
});

it("the advised commands show an instance's log, serve the stacks, and delete a failed stack", async () => {
  const template = join(workspace.state, 'one.yaml');
  await writeFile(template, TEMPLATE);
  const up = await type(`skep cloudformation up ${template}`);
  const [, id = ''] = /docker exec (i-\w+) cat/.exec(up) ?? [];
  expect(await runAdvice(up, ON_CONTROLLER_HOST.showBoot(id), type)).toContain('sleep 35');
  expect(await runAdvice(up, ON_CONTROLLER_HOST.tailBootLog(), (line) => type(line.replace('ID', id)))).toContain(
    'cfn-signal',
  );

  const serving = await runAdvice(up, SKEP.serveStacks(), type.keep);
  await expect.poll(serving.said, { timeout: 30_000 }).toContain('Run these lines');
  const [, url = ''] = /AWS_ENDPOINT_URL=(\S+)/.exec(serving.said()) ?? [];
  const aws = await openAwsTerminal(url);
  const exports = serving.said().match(/^export .*/gm) ?? [];
  const ending = [...exports, `aws ec2 terminate-instances --instance-ids ${id}`];
  const refusal = await aws(ending.join('\n')).catch(String);
  await runAdvice(refusal, ON_CONTROLLER_HOST.stop(id), type);
  expect(await engine.docker('inspect', '-f', '{{.State.Running}}', id)).toBe('false');
  await serving.end();

  await writeFile(template, `${TEMPLATE}${instance('Two', 'false')}\n`);
  const failed = await type.said(`skep cloudformation up ${template} --keep-on-failure`);
  await runAdvice(failed, SKEP.removeStack('one'), (line) => type(line, 'yes'));
  expect(await engine.docker('ps', '-aq')).toBe('');
}, 600_000);
