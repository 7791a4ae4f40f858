import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ON_SERVER, SKEP } from '../../src/model/commands.ts';
import type { StatusFile } from '../../src/model/status/status.ts';
import { containersOf, membersOf } from '../support/engine/docker-oracle.ts';
import { NODE_IMAGES, type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import {
  type ControllerProcess,
  createWorkspace,
  startProgram,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';
import { openTerminal, type Terminal } from '../support/real-cluster/terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

const isDeployed = ({ status }: StatusFile): boolean =>
  status.phase === 'Ready' && status.stacks?.[0]?.state === 'Healthy';
const program = fileURLToPath(new URL('../../bin/skep.js', import.meta.url));

/** What `npm start` runs, at its own numbers but one, on an engine that has the default node image (here one of our making by its name). */
describe('npm start where a Docker engine can run nodes', () => {
  let engine: RealEngine;
  let workspace: Workspace;
  let type: Terminal;
  let started: ControllerProcess;

  beforeAll(async () => {
    engine = await startEngine('start', ['--images', '28.5,service']);
    await engine.docker('tag', NODE_IMAGES.newest, 'docker:28-dind');
    await engine.docker('tag', 'skep-test-service:1', 'nginx:alpine');
    const base = await engine.docker('create', 'nginx:alpine');
    await engine.docker('commit', base, 'nginx:stable-alpine');
    await engine.docker('commit', '--change', 'ENTRYPOINT ["/bin/sh"]', '--change', 'CMD ["-s"]', base, 'alpine:3');
    workspace = await createWorkspace();
    type = await openTerminal(workspace, engine.dockerHost);
    started = startProgram(program, workspace, ['run', '--demo', '--deletion-grace', '1s'], {
      DOCKER_HOST: engine.dockerHost,
    });
  });
  afterAll(async () => {
    await started?.stop();
    await engine?.down();
    await workspace?.remove();
  });

  it('says which world it is, where the node image comes from and what it costs, and makes a real swarm', async () => {
    await workspace.until(
      'demo',
      'Ready with 3 nodes',
      (f) => f.status.phase === 'Ready' && f.status.nodes.length === 3,
    );
    expect(started.log()).toMatch(/Provider: local/);
    expect(started.log()).toMatch(/Node image: docker:28-dind, /);
    expect(started.log()).toMatch(/Cost: /);
    const nodes = await containersOf(engine, 'demo');
    const manager = nodes.find((name) => name.includes('-managers-')) ?? '';
    expect((await membersOf(engine, manager)).map((m) => m.hostname)).toEqual(nodes);
    expect(await engine.labelled('skep.owner=probe')).toEqual([]);
  });

  it('runs the stack', async () => {
    // The test's nodes reach no registry.
    await type('skep update demo --set "local.preloadImages=[nginx:alpine,nginx:stable-alpine,alpine:3]"');
    await workspace.until('demo', 'running its stack', isDeployed);
  });

  it('suggests a command that scales a pool', async () => {
    await runAdvice(started.log(), SKEP.scale('demo', 'web', 3), type);
    await workspace.until('demo', 'Ready with 4 nodes', (f) => isDeployed(f) && f.status.nodes.length === 4);
    expect(await containersOf(engine, 'demo')).toHaveLength(4);
  });

  it('suggests a command that destroys a worker, which skep replaces', async () => {
    const before = await containersOf(engine, 'demo');
    await runAdvice(started.log(), ON_SERVER.crashLocalNode('demo', 'web'), type);
    await workspace.until(
      'demo',
      'healed',
      (f) => isDeployed(f) && f.status.nodes.some((n) => !before.includes(n.name)),
    );
    const after = await containersOf(engine, 'demo');
    expect([after.length, before.filter((name) => !after.includes(name))]).toEqual([
      4,
      [expect.stringContaining('-web-')],
    ]);
  });

  it.runIf(process.env.SKEP_TEST_LONG)('suggests a command that replaces every node with a new image', async () => {
    const before = await containersOf(engine, 'demo');
    await engine.docker('commit', await engine.docker('create', NODE_IMAGES.newest), 'docker:29-dind');
    await runAdvice(started.log(), SKEP.update('demo', 'local.image', 'docker:29-dind'), type);
    await type('skep wait demo --for Deployed');
    const after = await containersOf(engine, 'demo');
    expect([after.length, after.filter((name) => before.includes(name))]).toEqual([4, []]);
  });

  it.runIf(process.env.SKEP_TEST_LONG)('ships a version, breaks it, diagnoses it and goes back', async () => {
    const ship = (image: string) => runAdvice(started.log(), SKEP.setImage('demo', 'shop_web', image), type);
    await ship('nginx:stable-alpine');
    expect(await type('skep wait demo --for Deployed')).toContain('is Deployed');
    await ship('alpine:3');
    expect(await type.said('skep wait demo --for Deployed || echo "exit $?"')).toMatch(/skep rollback demo.*exit 1/s);
    expect(await runAdvice(started.log(), SKEP.explain('demo', 'shop_web'), type.said)).toMatch(/Cause .*exits/);
    expect(await runAdvice(started.log(), SKEP.rollback('demo'), type)).toContain('runs its last healthy deployment');
    expect(await type('skep ps demo')).toMatch(/shop_web +Healthy +4\/4 +nginx:stable-alpine/);
    await ship('nginx:stable-alpine');
    await type('skep wait demo --for Deployed');
  });

  it('is healthy after its suggestions', async () => {
    await workspace.until('demo', 'Healthy', ({ status }) =>
      status.conditions.some((condition) => condition.type === 'Healthy' && condition.status === 'True'),
    );
    expect(await type('skep status demo')).toMatch(/^\S demo +Ready +4 of 4 nodes ready/m);
  });

  it('goes with the file', async () => {
    await workspace.uncommit('demo.yaml');
    await workspace.untilPhase('demo', 'Deleted');
    expect(await engine.labelled('skep.cluster=demo')).toEqual([]);
    expect(await started.stop()).toBe(0);
  });
});
