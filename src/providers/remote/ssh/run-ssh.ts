import { spawn } from 'node:child_process';
import { withTimeout } from '../../../base/limit.ts';
import { tailOf } from '../../../base/tail.ts';
import type { SshOptions } from './engine-by-ssh.ts';

/** `ssh -G` prints a few thousand characters. */
const MAX_OUTPUT = 64_000;

/** Runs ssh to completion. Rejects if it times out or cannot be started. */
export async function runSsh(
  args: readonly string[],
  limitMs: number,
  { clock, signal, run = spawn }: SshOptions,
): Promise<{ readonly code: number | null; readonly stdout: string; readonly stderr: string }> {
  const child = run('ssh', [...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  const stdout = tailOf(child.stdout, MAX_OUTPUT);
  const stderr = tailOf(child.stderr);
  const ended = new Promise<number | null>((resolve, reject) => child.once('error', reject).once('close', resolve));
  const code = await withTimeout(clock, limitMs, signal, () => ended).finally(() => child.kill());
  return { code, stdout: stdout(), stderr: stderr() };
}
