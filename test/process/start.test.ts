import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { SKEP } from '../../src/model/commands.ts';
import { createWorkspace, startProgram, type Workspace } from '../support/real-cluster/controller-process.ts';
import { openTerminal } from '../support/real-cluster/terminal.ts';
import { runAdvice } from '../support/run-advice.ts';

const program = fileURLToPath(new URL('../../bin/skep.js', import.meta.url));
const NO_DOCKER = { DOCKER_HOST: 'unix:///nonexistent.sock' };

describe('npm start without a reachable Docker engine', () => {
  let workspace: Workspace;
  beforeEach(async () => {
    workspace = await createWorkspace();
  });
  afterEach(() => workspace.remove());

  it('explains why the nodes are simulated, and reconciles a changed count and a deleted spec', async () => {
    const started = startProgram(program, workspace, ['run', '--demo', '--deletion-grace', '1s'], NO_DOCKER);
    await workspace.until(
      'demo',
      'Ready with 3 nodes',
      (f) => f.status.phase === 'Ready' && f.status.nodes.length === 3,
    );
    expect(started.log()).toMatch(/Provider: simulated/);
    expect(await readFile(join(workspace.state, '.gitignore'), 'utf8')).toMatch(/^\*$/m);
    expect(await readFile(join(workspace.status, '.gitignore'), 'utf8')).toContain('_lease.sqlite');
    expect(started.log()).toMatch(/Why: no Docker engine is reachable/);
    expect((await workspace.statusOf('demo'))?.status.simulated).toBe(true);
    const text = await readFile(join(workspace.specs, 'demo.yaml'), 'utf8');
    await workspace.commit('demo.yaml', text.replace('count: 2', 'count: 4'));
    await workspace.until(
      'demo',
      'Ready with 5 nodes',
      (f) => f.status.phase === 'Ready' && f.status.nodes.length === 5,
    );
    const shown = startProgram(program, workspace, ['status'], NO_DOCKER, ['status']);
    expect(await shown.ended).toBe(0);
    expect(shown.log()).toContain('(simulated)');
    await workspace.uncommit('demo.yaml');
    await workspace.untilPhase('demo', 'Deleted');
    expect(await started.stop()).toBe(0);
    expect(started.log()).toContain('skep has exited. No clusters remain.');
  });

  it('is suggested in an empty directory, and explains on exit how to remove the demo', async () => {
    const type = await openTerminal(workspace, NO_DOCKER.DOCKER_HOST);
    const started = await runAdvice(await type('skep'), SKEP.runDemo(), (line) => type.keep(line, { SKEP_WEB: 'off' }));
    await workspace.untilPhase('demo', 'Ready');
    await started.end();
    await runAdvice(started.said(), SKEP.rm('demo'), (line) => type(line, 'demo'));
    await runAdvice(started.said(), SKEP.runOnce(), type);
    await workspace.untilPhase('demo', 'Deleted');
  });
});
