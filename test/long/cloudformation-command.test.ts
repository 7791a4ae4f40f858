import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { FUNCTION_IMAGE } from '../../src/local-aws/services/ec2/images.ts';
import { ON_CONTROLLER_HOST } from '../../src/model/commands.ts';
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

/** As people type it, with the template of docs/guides/cloudformation.md. */
describe('skep cloudformation', () => {
  let engine: RealEngine;
  let workspace: Workspace;

  beforeAll(async () => {
    const images = buildOnce('instance-image');
    [engine, workspace] = await Promise.all([startEngine('cfncmd', []), createWorkspace()]);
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
});
