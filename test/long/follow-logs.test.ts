import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { IMAGES, NODE_IMAGES, type RealEngine, SERVICE_IMAGE, startEngine } from '../support/engine/real-engine.ts';
import { type Hosts, startHosts } from '../support/hosts/hosts.ts';
import { createWorkspace, startSkep, type Workspace } from '../support/real-cluster/controller-process.ts';

const NAMES = ['alpha', 'bravo'];

/** skep logs --follow with the real docker client, while Docker replaces the tasks. */
let engine: RealEngine;
let workspace: Workspace;
let hosts: Hosts;

const service = (...args: readonly string[]) => hosts.docker('alpha', 'service', ...args);

async function run(...args: string[]): Promise<string> {
  const program = startSkep(workspace, args);
  expect(await program.ended, program.log()).toBe(0);
  return program.log();
}

beforeAll(async () => {
  workspace = await createWorkspace();
  engine = await startEngine('follow-logs', ['--images', IMAGES]);
  hosts = await startHosts(engine, NAMES, { image: NODE_IMAGES.newest, subnet: 1 });
  await hosts.makeSwarm(1);
  await engine.docker('save', '-o', '/tmp/skep-follow-logs-service.tar', SERVICE_IMAGE);
  for (const name of NAMES) {
    await engine.docker('cp', '/tmp/skep-follow-logs-service.tar', `${name}:/service.tar`);
    await hosts.docker(name, 'load', '-qi', '/service.tar');
  }
  const create = [
    'create',
    '--detach',
    '--no-resolve-image',
    '--stop-grace-period=1s',
    '--constraint=node.role==manager',
  ];
  await service(
    ...create,
    '--name=web',
    '--env=V=1',
    SERVICE_IMAGE,
    'sh',
    '-c',
    'echo "version $V"; exec sleep 100000',
  );
  await service(...create, '--name=job', '--mode=replicated-job', SERVICE_IMAGE, 'echo', 'finished');
  await eventually('the service runs, and the job has completed', 120_000, async () =>
    /1\/1 completed.*\n1\/1/.test(await service('ls', '--format', '{{.Replicas}}')),
  );
  await run('adopt', hosts.addressOf('alpha'), '-F', hosts.sshConfig, '--name', 'prod', '--yes-i-know', 'prod');
  await run('run', '--once');
});

afterAll(async () => {
  await workspace?.remove();
  await hosts?.remove();
  await engine?.down();
});

it('ends for a finished job, and takes days', async () => {
  expect(await run('logs', 'prod', 'job', '--follow', '--since', '2d')).toContain('finished');
});

it('prints each version once, in either update order and on either node, until the service is removed', async () => {
  const program = startSkep(workspace, ['logs', 'prod', 'web', '--follow']);
  const printed = (text: string) => expect.poll(program.log, { timeout: 120_000 }).toContain(text);
  const update = ['update', '--detach', '--no-resolve-image'];
  await printed('version 1');
  await service(
    ...update,
    '--env-add=V=2',
    '--constraint-rm=node.role==manager',
    '--constraint-add=node.role==worker',
    'web',
  );
  await printed('version 2');
  await service(...update, '--env-add=V=3', '--update-order=start-first', 'web');
  await printed('version 3');
  await service('rm', 'web');
  await run('run', '--once');
  expect(await program.ended, program.log()).toBe(0);
  expect(program.log().match(/version \d|web was removed/g)).toEqual([
    'version 1',
    'version 2',
    'version 3',
    'web was removed',
  ]);
});
