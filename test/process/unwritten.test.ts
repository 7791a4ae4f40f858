import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createSqliteLease } from '../../src/controller/store/sqlite-lease.ts';
import { specText } from '../controller/loop/support/specs.ts';
import { createWorkspace, type Workspace } from '../support/real-cluster/controller-process.ts';

const program = fileURLToPath(new URL('../../bin/skep.js', import.meta.url));
/** Each write to it fails as on a full disk. Linux has it. */
const FULL = '/dev/full';
const NEVER = new AbortController().signal;

/** What a process cannot write must not end it: readers that have gone, and disks that are full. */
describe('skep with unwritable output', () => {
  let workspace: Workspace;
  let running: ChildProcess[];

  beforeEach(async () => {
    workspace = await createWorkspace();
    running = [];
    await workspace.commit('a.yaml', specText('a'));
  });
  afterEach(async () => {
    for (const child of running) child.kill('SIGKILL');
    await workspace.remove();
  });

  type Sink = 'pipe' | number;
  function start(
    args: readonly string[],
    stdout: Sink,
    stderr: Sink,
  ): { child: ChildProcess; ended: Promise<unknown> } {
    const env = { ...process.env, DOCKER_HOST: 'unix:///nonexistent.sock' };
    const child = spawn(process.execPath, [program, ...args], { env, stdio: ['ignore', stdout, stderr] });
    running.push(child);
    const ended = new Promise((resolve) => child.once('exit', (code, signal) => resolve(code ?? signal)));
    return { child, ended };
  }
  const pathsOf = (...names: ('specs' | 'status' | 'state')[]) =>
    names.flatMap((name) => [`--${name}`, workspace[name]]);

  async function keepsOn({ child, ended }: ReturnType<typeof start>): Promise<void> {
    await workspace.untilPhase('a', 'Ready');
    child.kill('SIGTERM');
    expect(await ended).toBe(0);
    expect(await createSqliteLease(join(workspace.status, '_lease.sqlite'), 'me').read(NEVER)).toMatchObject({
      released: true,
    });
  }

  it('keeps the controller running when its log pipe is closed', async () => {
    const started = start(['run', ...pathsOf('specs', 'status', 'state')], 'pipe', 'pipe');
    started.child.stderr?.destroy();
    started.child.stdout?.destroy();
    await keepsOn(started);
  });

  it.each([[[]], [['--demo']]])('keeps the controller (%s) running when its log is on a full disk', async (more) => {
    await mkdir(workspace.state);
    await symlink(FULL, join(workspace.state, 'skep.log'));
    const full = openSync(FULL, 'w');
    const started = start(['run', ...more, ...pathsOf('specs', 'status', 'state')], full, full);
    closeSync(full);
    await keepsOn(started);
  });

  async function told({ child, ended }: ReturnType<typeof start>): Promise<{ code: unknown; said: string }> {
    let said = '';
    child.stderr?.on('data', (chunk) => {
      said += chunk;
    });
    await once(child, 'close'); // the exit can be reported before the last output
    return { code: await ended, said };
  }

  it('exits a command quietly when its pipe is closed, even one that would run indefinitely', async () => {
    start(['run', ...pathsOf('specs', 'status', 'state')], 'pipe', 'pipe');
    const commands = [
      start(['schema'], 'pipe', 'pipe'),
      start(['status', '--watch', ...pathsOf('status')], 'pipe', 'pipe'),
    ];
    for (const { child } of commands) child.stdout?.destroy();
    expect(await Promise.all(commands.map(told))).toEqual(commands.map(() => ({ code: 0, said: '' })));
  });

  it('exits a command with 1 and an error when its output is on a full disk', async () => {
    const full = openSync(FULL, 'w');
    const command = start(['schema'], full, 'pipe');
    closeSync(full);
    const { code, said } = await told(command);
    expect(code).toBe(1);
    expect(said).toMatch(/^The result could not be written in full: ENOSPC.*\n$/);
  });
});
