import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { specText } from '../controller/loop/support/specs.ts';
import { createWorkspace, startProgram } from '../support/real-cluster/controller-process.ts';

const program = fileURLToPath(new URL('../../bin/skep.js', import.meta.url));
const NO_DOCKER = { DOCKER_HOST: 'unix:///nonexistent.sock' };

it.each([[['run']], [['run', '--demo']]])(
  'a controller (%s) that starts without its specs directory does not create it, and holds the deletion of its only cluster',
  async (command) => {
    const workspace = await createWorkspace();
    onTestFinished(() => workspace.remove());
    const start = () => {
      const started = startProgram(
        program,
        workspace,
        [...command, '--web', 'off', '--deletion-grace', '100ms'],
        NO_DOCKER,
      );
      onTestFinished(() => void started.kill());
      return started;
    };
    await workspace.commit('a.yaml', specText('a'));
    const first = start();
    await workspace.untilPhase('a', 'Ready');
    expect(await first.stop()).toBe(0);
    await rm(workspace.specs, { recursive: true });
    const second = start();
    const { status } = await workspace.untilPhase('a', 'Held');
    expect(status.holds).toMatchObject([{ reason: 'DeletionHeld', why: 'the specs directory itself is missing' }]);
    expect(status.nodes).toHaveLength(4);
    expect(existsSync(workspace.specs)).toBe(false);
    expect(await second.stop()).toBe(0);
  },
);

it('a controller that created its specs directory because it knew of no clusters does not delete one that it discovers later', async () => {
  const workspace = await createWorkspace();
  onTestFinished(() => workspace.remove());
  const start = () => {
    const started = startProgram(program, workspace, ['run', '--deletion-grace', '100ms', '--resync', '1s'], NO_DOCKER);
    onTestFinished(() => void started.kill());
    return started;
  };
  await workspace.commit('a.yaml', specText('a'));
  const first = start();
  await workspace.untilPhase('a', 'Ready');
  expect(await first.stop()).toBe(0);
  const worlds = join(workspace.state, 'worlds');
  await rename(worlds, `${worlds}-away`);
  for (const lost of [workspace.specs, workspace.status]) await rm(lost, { recursive: true });
  const second = start();
  await expect.poll(() => existsSync(workspace.specs)).toBe(true);
  await rm(worlds, { recursive: true, force: true });
  await rename(`${worlds}-away`, worlds);
  const { status } = await workspace.untilPhase('a', 'Held');
  expect(status.holds).toMatchObject([
    {
      reason: 'DeletionHeld',
      why: 'the specs directory is empty, and is not the directory that contained the spec',
    },
  ]);
  expect(status.nodes).toHaveLength(4);
  expect(await second.stop()).toBe(0);
});
