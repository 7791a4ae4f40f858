import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createSqliteLease } from '../../src/controller/store/sqlite-lease.ts';
import { specText } from '../controller/loop/support/specs.ts';
import { createWorkspace, startController } from '../support/real-cluster/controller-process.ts';

const NEVER = new AbortController().signal;

/** Fills a file system, in which the controller writes meanwhile; answers how to empty it again. */
function fill(directory: string): () => void {
  const path = join(directory, 'ballast');
  const { bavail, bsize } = statfsSync(directory);
  try {
    writeFileSync(path, Buffer.alloc(Number(bavail) * Number(bsize)));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
  }
  return () => rmSync(path);
}

it('a controller whose status and state directories are full keeps its lease, manages its clusters, and reports it', async () => {
  const workspace = await createWorkspace();
  onTestFinished(() => workspace.remove());
  for (const directory of [workspace.status, workspace.state]) {
    mkdirSync(directory);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=4m', 'skep-test', directory]);
    onTestFinished(() => void execFileSync('umount', ['--lazy', directory]));
  }
  await workspace.commit('a.yaml', specText('a'));
  const started = startController(workspace, 'unix:///nonexistent.sock', {}, ['--resync', '1s']);
  onTestFinished(() => void started.kill());
  await workspace.untilPhase('a', 'Ready');
  const makeRoom = fill(workspace.status);
  const makeRoomForState = fill(workspace.state);
  await workspace.commit('a.yaml', specText('a', 2));
  const world = join(workspace.state, 'worlds', 'a.json');
  const before = await readFile(world, 'utf8');
  // Three times as long as the lease lasts.
  await new Promise((go) => setTimeout(go, 4_500));
  expect(await readFile(world, 'utf8')).toBe(before);
  makeRoomForState();
  await expect.poll(async () => (await readFile(world, 'utf8')).match(/"a-web-\w+"/g)?.length).toBeGreaterThan(1);
  makeRoom();
  await workspace.until('a', 'Ready with 5 nodes', (f) => f.status.phase === 'Ready' && f.status.nodes.length === 5);
  fill(workspace.status);
  expect(await started.stop()).toBe(0);
  expect(started.log()).toContain('SKP415');
  expect(started.log()).not.toMatch(/SKP403|SKP409|SKP412/);
  expect(await createSqliteLease(join(workspace.status, '_lease.sqlite'), 'me').read(NEVER)).toMatchObject({
    term: 1,
    released: true,
  });
});
