import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { noFailpoint } from '../../../src/base/failpoint.ts';
import { SPEC_INVENTORY_MESSAGES } from '../../../src/model/hosts/inventory.ts';
import { createSshMachines } from '../../../src/model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';
import { createSwarmStates } from '../../../src/providers/remote/engine/swarm-state.ts';
import type { Tunnels } from '../../../src/providers/remote/ssh/tunnels.ts';
import { aHostsSpec } from '../../support/hosts/hosts-world.ts';
import { shellHost } from '../../support/hosts/shell-host.ts';
import { removeFolder } from '../../support/remove-folder.ts';

/** A tar of the directory `swarm`, as a backup has it. */
function aBackup(): Readable {
  const dir = mkdtempSync(join(tmpdir(), 'skep-backup-'));
  onTestFinished(() => removeFolder(dir));
  mkdirSync(join(dir, 'swarm'));
  writeFileSync(join(dir, 'swarm/docker-state.json'), 'of the backup');
  return Readable.from([execFileSync('tar', ['-cf', '-', '-C', dir, 'swarm'])]);
}

const signal = new AbortController().signal;
const ref = { cluster: 'demo' as ClusterName, spec: aHostsSpec(), path: 'demo.yaml' };

function swarmStatesOn(host: ReturnType<typeof shellHost>) {
  async function run(_target: unknown, script: string, _limitMs: number, _signal: AbortSignal, input?: Readable) {
    const { status, out, err } = host.run(script, {}, input ? await buffer(input) : null);
    if (status !== 0) throw new Error(err);
    return out;
  }
  const read = async (...args: Parameters<typeof run>) => Readable.from([await run(...args)]);
  const machines = createSshMachines(SPEC_INVENTORY_MESSAGES);
  if (ref.spec.spec.hosts) machines.declare(ref.cluster, ref.spec.spec.hosts);
  return createSwarmStates(machines, { run, read } as unknown as Tunnels, noFailpoint);
}

it('restoring a backup keeps swarm state that was set aside, which may be the last copy', async () => {
  const host = shellHost({
    systemctl: 'case "$*" in *LoadState*) echo loaded ;; *ActiveState*) echo inactive ;; esac',
  });
  host.write('var/lib/docker/swarm/docker-state.json.aside', 'the last');
  const { writeSwarmState } = swarmStatesOn(host);
  expect(await writeSwarmState(ref, 'm1' as MachineId, aBackup(), signal)).toEqual({ ok: true, value: undefined });
  expect(host.has('var/lib/docker/swarm/docker-state.json')).toBe(true);
  expect(host.run('cat /var/lib/docker/swarm.until-*/docker-state.json.aside').out).toBe('the last');
});

describe('resetting a lost manager', () => {
  const systemctl = 'case "$*" in *LoadState*) echo loaded ;; *ActiveState*) echo inactive ;; esac';
  const reset = (host: ReturnType<typeof shellHost>) =>
    swarmStatesOn(host).resetAndStart(ref.cluster, 'm1' as MachineId, signal);

  it('sets its swarm state aside, and can be repeated', async () => {
    const host = shellHost({ systemctl, docker: '', sync: '' });
    host.write('var/lib/docker/swarm/docker-state.json', 'old');
    expect([(await reset(host)).ok, (await reset(host)).ok, host.has('var/lib/docker/swarm')]).toEqual([
      true,
      true,
      false,
    ]);
    expect(host.run('cat /var/lib/docker/swarm.until-*/docker-state.json').out).toBe('old');
  });

  it('does not start the engine if its swarm state is not where skep expects it', async () => {
    const host = shellHost({ systemctl, docker: '' });
    const [, advice = ''] =
      /has no swarm state.*run on the host: ([^"\\]+)/.exec(JSON.stringify(await reset(host))) ?? [];
    expect(host.calls()).not.toContain('systemctl start docker.service');
    host.run(advice);
    expect((await reset(host)).ok).toBe(true);
  });
});

it('a backup waits for an engine that is still stopping, and reads what the engine wrote last', async () => {
  const host = shellHost({
    systemctl: 'case "$*" in *LoadState*) echo loaded ;; *ActiveState*) cat /run/state ;; esac',
    sleep: 'echo inactive >/run/state; echo "written at shutdown" >/var/lib/docker/swarm/docker-state.json',
  });
  host.write('run/state', 'deactivating\n');
  const state = await swarmStatesOn(host).readSwarmState(ref, 'm1' as MachineId, signal);
  expect(state.ok && (await text(state.value))).toContain('written at shutdown');
});
