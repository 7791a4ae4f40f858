import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { buildOnce } from '../support/engine/build-once.ts';
import { type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { createWorkspace, startProgram, type Workspace } from '../support/real-cluster/controller-process.ts';

const file = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));

let engine: RealEngine;
let workspace: Workspace;

beforeAll(async () => {
  const images = buildOnce('instance-image');
  [engine, workspace] = await Promise.all([startEngine('cfnchg', []), createWorkspace()]);
  await engine.docker('import', '--change', 'CMD ["/sbin/init"]', join(await images, 'engine.tar'), 'instance:engine');
});
afterAll(async () => {
  await engine?.down();
  await workspace?.remove();
});

/** Returns what the command said. */
async function skep(...args: readonly string[]): Promise<string> {
  const env = { DOCKER_HOST: engine.dockerHost, SKEP_STATE: workspace.state };
  const run = startProgram(file('bin/skep.js'), workspace, ['cloudformation', ...args], env, []);
  expect(await run.ended, run.log()).toBe(0);
  return run.log();
}

it('the swarm of the shipped template gets a larger manager, and returns after a restart with the shortest command', async () => {
  const template = join(workspace.state, 'swarm.yaml');
  const up = () => skep('up', template, 'Workers=2', 'Image=instance:engine');
  const text = await readFile(file('manifests/templates/swarm.yaml'), 'utf8');
  await mkdir(workspace.state, { recursive: true });
  await writeFile(template, text);
  await up();
  // The launch template of the workers has the address of the manager.
  await writeFile(template, text.replace('t3.small', 't3.medium'));
  expect(await up()).toContain('UPDATE_COMPLETE');

  const running = async () => (await engine.docker('ps', '--format', '{{.Names}}')).split('\n').sort();
  const before = await running();
  await engine.restart();
  await skep('list');
  expect(await running()).toEqual(before);
  expect(await up()).toContain('The swarm is up');
  await skep('down', 'swarm');
});
