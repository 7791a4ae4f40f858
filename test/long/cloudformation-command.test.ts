import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { FUNCTION_IMAGE } from '../../src/local-aws/services/ec2/images.ts';
import { ON_CONTROLLER_HOST, SKEP } from '../../src/model/commands.ts';
import { openAwsTerminal } from '../support/aws/aws-terminal.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startProgram,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';
import { openTerminal } from '../support/real-cluster/terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

const file = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));

/** One more machine, which fails once a function has told the networks that it sees. */
const BROKEN = `
  Broken:
    Type: AWS::EC2::Instance
    CreationPolicy: {ResourceSignal: {Timeout: PT1M}}
    Properties: {ImageId: !Ref Image, SubnetId: !Ref Subnet, UserData: !Base64 {"Fn::Sub": "#!/bin/sh -e\\necho \${Nets.Seen}\\nfalse"}}
  Nets: {Type: Custom::Nets, Properties: {ServiceToken: !GetAtt Look.Arn}}
  Look:
    Type: AWS::Lambda::Function
    Properties:
      Handler: index.handler
      Role: arn:any
      Runtime: python3.13
      Timeout: 60
      Code:
        ZipFile: |
          import cfnresponse, os
          def handler(event, context):
              cfnresponse.send(event, context, "SUCCESS", {"Seen": f"nets {os.listdir('/sys/class/net')} of {os.getuid()}"})
Outputs:`;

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
const SLOW_TEMPLATE = `Resources:
  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}
  Subnet: {Type: AWS::EC2::Subnet, Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.0.0/24}}
  Table:
    Type: AWS::DynamoDB::Table
    Properties:
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]${instance('One', 'sleep 35; cfn-signal --stack $' + '{AWS::StackName} --resource One')}
`;

/** As people type it, with the template of docs/guides/cloudformation.md. */
describe('skep cloudformation', () => {
  let engine: RealEngine;
  let workspace: Workspace;

  beforeAll(async () => {
    const images = buildOnce('instance-image');
    [engine, workspace] = await Promise.all([startEngine('cfncmd', []), createWorkspace()]);
    await mkdir(workspace.state, { recursive: true });
    const tar = join(await images, 'engine.tar');
    await engine.docker('import', '--change', 'CMD ["/sbin/init"]', tar, 'instance:engine');
    // It has Python, which is all that the function needs.
    await engine.docker('tag', 'instance:engine', FUNCTION_IMAGE);
  });
  afterAll(async () => {
    await engine?.down();
    await workspace?.remove();
  });

  function skep(...args: readonly string[]): ControllerProcess {
    const env = { DOCKER_HOST: engine.dockerHost, SKEP_STATE: workspace.state };
    return startProgram(file('bin/skep.js'), workspace, ['cloudformation', ...args], env, []);
  }
  const template = file('manifests/templates/swarm.yaml');
  const up = (path = template): ControllerProcess =>
    skep('up', path, '--stack-name', 'swarm', 'Workers=1', 'Image=instance:engine');

  it('creates a swarm, resumes after it is killed, rolls back a failed update, and leaves nothing behind', async () => {
    const killed = up();
    await expect.poll(killed.log).toContain('Manager  CREATE_IN_PROGRESS');
    await killed.kill();

    const next = up();
    expect(await next.ended, next.log()).toBe(0);
    const [, manager = ''] = /The swarm is up: docker exec (\S+) docker node ls/.exec(next.log()) ?? [];
    const type = await openTerminal(workspace, engine.dockerHost);
    expect(await runAdvice(next.log(), ON_CONTROLLER_HOST.listNodesOf(manager), type)).toMatch(/Ready.*Ready/s);

    const changed = join(workspace.state, 'changed.yaml');
    await writeFile(changed, (await readFile(template, 'utf8')).replace('\nOutputs:', BROKEN));
    const failed = up(changed);
    expect(await failed.ended, failed.log()).toBe(1);
    expect(failed.log()).toMatch(/Broken: i-\w+ failed: exit code 1: nets \[lo\] of 65534/);
    // Each machine has a second container for its network.
    const containers = await engine.docker('ps', '-a', '--format', '{{.Names}} {{.Status}}');
    expect(containers.split('\n'), `${containers}\n${failed.log()}`).toHaveLength(4);
    expect(await engine.inNode(manager, 'node', 'ls', '--format', '{{.Status}}')).toBe('Ready\nReady');

    const down = skep('down', 'swarm');
    expect(await down.ended, down.log()).toBe(0);
    const left = [
      ['ps', '-aq'],
      ['volume', 'ls', '-q'],
      ['network', 'ls', '-q', '--filter', 'type=custom'],
    ];
    expect(await Promise.all(left.map((args) => engine.docker(...args)))).toEqual(['', '', '']);
  });

  it("the advised commands show an instance's log, serve the stacks, and delete a failed stack", async () => {
    const type = await openTerminal(workspace, engine.dockerHost);
    const one = join(workspace.state, 'one.yaml');
    await writeFile(one, SLOW_TEMPLATE);
    const output = await type(`skep cloudformation up ${one}`);
    const [, id = ''] = /docker exec (i-\w+) cat/.exec(output) ?? [];
    expect(await runAdvice(output, ON_CONTROLLER_HOST.showBoot(id), type)).toContain('sleep 35');
    expect(await runAdvice(output, ON_CONTROLLER_HOST.tailBootLog(), (line) => type(line.replace('ID', id)))).toContain(
      'cfn-signal',
    );

    const serving = await runAdvice(output, SKEP.serveStacks(), type.keep);
    await expect.poll(serving.said, { timeout: 30_000 }).toContain('Run these lines');
    const [, url = ''] = /AWS_ENDPOINT_URL=(\S+)/.exec(serving.said()) ?? [];
    const aws = await openAwsTerminal(url);
    const exports = serving.said().match(/^export .*/gm) ?? [];
    const ending = [...exports, `aws ec2 terminate-instances --instance-ids ${id}`];
    const refusal = await aws(ending.join('\n')).catch(String);
    await runAdvice(refusal, ON_CONTROLLER_HOST.stop(id), type);
    expect(await engine.docker('inspect', '-f', '{{.State.Running}}', id)).toBe('false');
    await serving.end();

    await writeFile(one, `${SLOW_TEMPLATE}${instance('Two', 'false')}\n`);
    const failed = await type.said(`skep cloudformation up ${one} --keep-on-failure`);
    await runAdvice(failed, SKEP.removeStack('one'), (line) => type(line, 'yes'));
    expect(await engine.docker('ps', '-aq')).toBe('');
  });

  it('gives the swarm a larger manager, and starts it again after a restart with the shortest command', async () => {
    async function succeed(...args: readonly string[]): Promise<string> {
      const command = skep(...args);
      expect(await command.ended, command.log()).toBe(0);
      return command.log();
    }
    const resized = join(workspace.state, 'resized.yaml');
    const deploy = () => succeed('up', resized, 'Workers=2', 'Image=instance:engine');
    const text = await readFile(template, 'utf8');
    await writeFile(resized, text);
    await deploy();
    // The launch template of the workers has the address of the manager.
    await writeFile(resized, text.replace('t3.small', 't3.medium'));
    expect(await deploy()).toContain('UPDATE_COMPLETE');

    const running = async () => (await engine.docker('ps', '--format', '{{.Names}}')).split('\n').sort();
    const before = await running();
    await engine.restart();
    await succeed('list');
    expect(await running()).toEqual(before);
    expect(await deploy()).toContain('The swarm is up');
    await succeed('down', 'resized');
  });
});
