import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseDocument } from 'yaml';
import type { ClusterStatus } from '../../../src/model/status/status.ts';
import { eventually } from '../engine/docker-oracle.ts';
import { createWorkspace } from '../real-cluster/controller-process.ts';
import { log } from './load.ts';
import { addressOf, type Guest, on, openLab, startSkepInLab } from './vm-lab.ts';

/** Polls slowly, because SSH is expensive under emulation. */
export const untilSucceeds = (guest: Guest, script: string): Promise<unknown> =>
  eventually(script, 600_000, () =>
    on(guest)(script).then(
      () => true,
      () => sleep(3_000, false),
    ),
  );

export type ManagedLab = Awaited<ReturnType<typeof manageLab>>;

/** Adopts the lab's swarm as the cluster `lab`, starts a controller, and logs each change of the status. */
export async function manageLab(...runFlags: readonly string[]) {
  const workspace = await createWorkspace();
  const closeLab = await openLab();
  /** Runs a command, and returns its output. Rejects if it fails. */
  async function skep(command: string, ...args: readonly string[]): Promise<string> {
    const { code, output } = await startSkepInLab(workspace, command, ...args).result;
    if (code !== 0) throw new Error(`skep ${command} exited with ${code}: ${output}`);
    return output;
  }
  await skep('adopt', `root@${addressOf('vm1')}`, '--name', 'lab', '--yes-i-know', 'lab');
  let controller = startSkepInLab(workspace, 'run', ...runFlags);
  let last = '';
  const follower = setInterval(async () => {
    const { phase, because } = (await workspace.statusOf('lab'))?.status ?? {};
    if (because && because !== last) log(`${phase}: ${because}`);
    last = because ?? last;
  }, 1_000);
  return {
    workspace,
    skep,
    until: async (what: string, check: (status: ClusterStatus) => boolean, limitMs = 600_000) =>
      (await workspace.until('lab', what, ({ status }) => check(status), limitMs)).status,
    async restartController(): Promise<void> {
      controller.child.kill();
      await controller.result;
      controller = startSkepInLab(workspace, 'run', ...runFlags);
    },
    /** Sets a field below `spec`, such as `stacks.0.routes`. */
    async set(field: string, value: unknown): Promise<void> {
      const spec = parseDocument(readFileSync(join(workspace.specs, 'lab.yaml'), 'utf8'));
      spec.setIn(['spec', ...field.split('.')], value);
      await workspace.commit('lab.yaml', `${spec}`);
    },
    async close(): Promise<void> {
      clearInterval(follower);
      await skep('release', 'lab', '--yes-i-know', 'lab');
      await workspace.remove();
      await closeLab();
    },
  };
}
