import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../../src/model/ids.ts';
import { DEFAULT_SWARM_SECURITY } from '../../../src/model/swarm/swarm-security.ts';
import { openEncryptedBackup } from '../../../src/operations/swarm-backup/encrypted-backup.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { UNLOCK_KEY } from '../../../src/providers/simulated/world.ts';
import { expectConverged, holdsOf, namesOf, reconcileFor, recordOf } from '../../support/planner/healing.ts';
import { createCliWithController, lose, said, type Workspace } from '../support/cli-with-controller.ts';
import { put } from '../support/status-builder.ts';
import { aSwarmArchive } from '../support/swarm-archive.ts';

describe('skep recover', () => {
  it('lists every step, and does nothing without confirmation', async () => {
    const workspace = await createCliWithController({ answer: 'y' });
    const [, , survivor] = await lose(workspace, 2);
    expect(await workspace.run('recover', 'demo')).toBe(1);
    expect(workspace.harness.stdout.text()).toContain(`1. ${survivor} becomes the only manager of swarm`);
    expect(workspace.harness.stdout.text()).toContain('2. skep creates new managers until there are 3, as declared');
    expect(workspace.harness.stderr.text()).toContain('You did not answer yes. Nothing was done.');
    expect(await workspace.intents()).toEqual([]);
    expect((await recordOf(workspace.sim)).intents).toEqual([]);
  });

  it("accepts only the cluster's own name as non-interactive confirmation", async () => {
    const workspace = await createCliWithController();
    await lose(workspace, 2);
    expect(await workspace.run('recover', 'demo')).toBe(1);
    expect(said(workspace)).toContain('--yes-i-know demo');
    expect(await workspace.run('recover', 'demo', '--yes-i-know', 'prod')).toBe(2);
    expect(await workspace.intents()).toEqual([]);
    expect(await workspace.run('recover', 'demo', '--yes-i-know', 'demo')).toBe(0);
  });

  it('recovers the swarm after confirmation, and the controller then heals it', async () => {
    const workspace = await createCliWithController({ answer: 'yes' });
    const { swarmId } = await recordOf(workspace.sim);
    await lose(workspace, 2);
    expect(await workspace.run('recover', 'demo')).toBe(0);
    expect(said(workspace)).toContain('the swarm is recovered');
    await workspace.sim.keep(600_000);
    await expectConverged(workspace.sim, 3, 1);
    expect((await recordOf(workspace.sim)).swarmId).toBe(swarmId);
  });

  it('does nothing while an old manager may come back', async () => {
    const workspace = await createCliWithController({ answer: 'yes' });
    const [first, second] = await namesOf(workspace.sim, 'managers');

    await workspace.sim.acts.freeze(workspace.sim.cluster, first as MachineId);
    await workspace.sim.acts.removeMachine(workspace.sim.cluster, second as MachineId);
    await reconcileFor(workspace.sim, 60_000);
    expect(await workspace.run('recover', 'demo')).toBe(1);
    expect(said(workspace)).toContain(`${first} is running, but its engine is unreachable`);
    expect(await workspace.intents()).toEqual([]);
    expect(await namesOf(workspace.sim, 'managers')).toContain(first);
  });

  it.each([
    ['a healthy swarm', 0, [], 'there is nothing to recover'],
    ['--start-over while a manager responds', 2, ['--start-over'], 'still responds as a manager'],
    ['a swarm with no reachable manager', 3, [], 'no manager is reachable'],
    ['a survivor that is not a manager', 2, ['--survivor', 'demo-web-0000'], 'is not a manager that responds'],
  ] as const)('refuses %s', async (_, lost, flags, words) => {
    const workspace = await createCliWithController({ answer: 'yes' });
    await lose(workspace, lost);
    expect(await workspace.run('recover', 'demo', ...flags)).toBe(1);
    expect(workspace.harness.stderr.text()).toContain(words);
    expect(await workspace.intents()).toEqual([]);
  });

  describe('with autolock', () => {
    async function locked(): Promise<Workspace> {
      const workspace = await createCliWithController({ answer: 'yes' });
      await workspace.sim.acts.autolock(workspace.sim.cluster, true);
      await reconcileFor(workspace.sim, 10_000);
      await lose(workspace, 2);
      await writeFile(join(workspace.harness.dir, 'right'), `To unlock, use:\n\n    ${UNLOCK_KEY}\n`);
      await writeFile(join(workspace.harness.dir, 'wrong'), 'SWMKEY-1-another');
      await writeFile(join(workspace.harness.dir, 'none'), 'c0ffee');
      return workspace;
    }
    /** `docker swarm init --force-new-cluster`, as Docker's pages say it: its engine is in no swarm then. */
    async function alone({ sim }: Workspace, last: MachineId): Promise<void> {
      const { spec } = await recordOf(sim);
      const signal = new AbortController().signal;
      const forced = await sim.provider.swarm.forceNew(
        { cluster: sim.cluster, spec },
        last,
        DEFAULT_SWARM_SECURITY,
        signal,
      );
      expect(forced.ok).toBe(false);
      await reconcileFor(sim, 10_000);
    }
    const machines = ({ sim }: Workspace) => sim.worlds.read(sim.cluster)?.machines;
    /** An older skep noted nothing of it. */
    const forget = ({ sim }: Workspace) =>
      sim.worlds.change(sim.cluster, null, new AbortController().signal, ({ world }) => {
        if (world?.record) Reflect.deleteProperty(world.record, 'security');
      });

    it('asks for the unlock key even when only the status from before the loss shows autolock', async () => {
      const workspace = await locked();
      await forget(workspace);
      expect(await workspace.run('recover', 'demo')).toBe(1);
      expect(said(workspace)).toContain('Provide the unlock key');
    });

    it('re-enables autolock when only the key file indicates that it was enabled', async () => {
      const workspace = await locked();
      workspace.sim.ports.statuses.read = async () => null;
      await forget(workspace);
      expect(await workspace.run('recover', 'demo', '--unlock-key-file', 'right')).toBe(0);
      expect((await workspace.sim.world()).swarm?.security).toMatchObject({ autolock: true });
    });

    it.each([
      [1, [], 'Provide the unlock key'],
      [1, ['--unlock-key-file', 'wrong'], 'the unlock key is incorrect'],
      [2, ['--unlock-key-file', 'none'], 'contains no unlock key'],
      [2, ['--unlock-key-file', 'right', '--start-over'], 'does not take an unlock key'],
    ] as const)('exits with %i and changes nothing for %j', async (code, flags, words) => {
      const workspace = await locked();
      const before = machines(workspace);
      expect(await workspace.run('recover', 'demo', ...flags)).toBe(code);
      expect(workspace.harness.stderr.text()).toContain(words);
      expect(await workspace.intents()).toEqual([]);
      expect(machines(workspace)).toEqual(before);
    });

    it.each([
      ['that is running', async () => {}, 'still responds as a manager'],
      [
        'that was restarted and is locked',
        ({ sim }: Workspace, last: MachineId) => sim.acts.lock(sim.cluster, last),
        'is locked and has the swarm state',
      ],
      ['on which a manual --force-new-cluster failed', alone, 'has the swarm state'],
    ] as const)('recovers from a manager %s, and re-enables autolock afterwards', async (_, before, words) => {
      const workspace = await locked();
      const [last] = await namesOf(workspace.sim, 'managers');
      await before(workspace, last as MachineId);
      expect(await workspace.run('recover', 'demo', '--start-over')).toBe(1);
      expect(workspace.harness.stderr.text()).toContain(words);
      expect(await workspace.run('recover', 'demo', '--unlock-key-file', 'right')).toBe(0);
      expect(said(workspace)).toContain('skep unlocks the keys on the disk of');
      await workspace.sim.keep(600_000);
      await expectConverged(workspace.sim, 3, 1);
      expect((await workspace.sim.world()).swarm?.security).toMatchObject({ autolock: true });
      expect(said(workspace)).not.toContain(UNLOCK_KEY);
    });
  });

  it.each([1, 3] as const)(
    'recovers when the certificates of all nodes have expired, with %i managers',
    async (managers) => {
      const workspace = await createCliWithController({ answer: 'yes', managers });
      const { sim } = workspace;
      const { swarmId } = await recordOf(sim);
      const before = await namesOf(sim);
      for (const id of before) await sim.acts.expire(sim.cluster, id);
      await reconcileFor(sim, 60_000);
      expect(sim.status().status.holds).toMatchObject([{ reason: 'QuorumLost', release: 'skep recover demo' }]);
      expect(await workspace.run('recover', 'demo', '--start-over')).toBe(1);
      expect(said(workspace)).toContain('has the swarm state: skep recover demo recovers the swarm');
      expect(await workspace.run('recover', 'demo')).toBe(0);
      await sim.keep(600_000);
      await expectConverged(sim, managers, 1);
      expect((await recordOf(sim)).swarmId).toBe(swarmId);
      expect(await namesOf(sim)).toEqual(before);
    },
  );

  it('warns that the other surviving managers will need the unlock key', async () => {
    const workspace = await createCliWithController({ answer: 'yes', managers: 5 });
    const { sim } = workspace;
    await sim.acts.autolock(sim.cluster, true);
    await reconcileFor(sim, 10_000);
    const [, , , , other] = await lose(workspace, 3);
    await writeFile(join(workspace.harness.dir, 'right'), UNLOCK_KEY);
    expect(await workspace.run('recover', 'demo', '--unlock-key-file', 'right')).toBe(0);
    const unlock = `docker exec -it ${other} docker swarm unlock`;
    expect(said(workspace)).toContain(
      `${other} joins the recovered swarm: within a minute it asks for its unlock key (${unlock}), and then it becomes a manager again`,
    );
    await reconcileFor(sim, 60_000);
    expect(sim.status().status.holds).toMatchObject([{ reason: 'Locked', release: unlock }]);
    await sim.acts.unlock(sim.cluster, other as MachineId);
    await sim.keep(600_000);
    await expectConverged(sim, 5, 1);
  });

  it('starts over when all managers are lost, after listing what is lost with them', async () => {
    const workspace = await createCliWithController({ answer: 'yes' });
    const { swarmId } = await recordOf(workspace.sim);
    await lose(workspace, 3);
    expect(await workspace.run('recover', 'demo', '--start-over')).toBe(0);
    expect(said(workspace)).toContain(
      `skep abandons swarm ${swarmId}: its services, secrets, configs and networks are lost`,
    );
    await workspace.sim.keep(600_000);
    await expectConverged(workspace.sim, 3, 1);
  });

  it('accepts only one recovery method, and requires a key with a backup', async () => {
    const workspace = await createCliWithController();
    expect(await workspace.run('recover', 'demo', '--start-over', '--survivor', 'a')).toBe(2);
    expect(await workspace.run('recover', 'demo', '--from', 'f')).toBe(2);
  });

  it('requires a running controller, because only the controller may change a cluster', async () => {
    const workspace = await createCliWithController();
    await put(workspace.harness.dir, 'status/demo.json', workspace.sim.status());
    expect(await workspace.harness.run('recover', 'demo')).toBe(1);
    expect(workspace.harness.stderr.text()).toContain('No controller is running here');
  });
});

const KEY = 'c0ffee00'.repeat(8);
const STATE = aSwarmArchive();
/** Machines that have disks to read. */
const withDisks = (raw: Provider, ...state: readonly (Buffer | Error)[]): Provider => ({
  ...raw,
  kind: 'local',
  infrastructure: {
    ...raw.infrastructure,
    readSwarmState: async () => ({ ok: true, value: Readable.from(sent(state.length > 0 ? state : [STATE])) }),
  },
});
/** Breaks off at an error. */
function* sent(parts: readonly (Buffer | Error)[]): Generator<Buffer> {
  for (const part of parts) {
    if (part instanceof Error) throw part;
    yield part;
  }
}

describe('skep backup of the swarm state', () => {
  it('reads a follower while it is stopped, and then has it restarted', async () => {
    const workspace = await createCliWithController({ provider: (raw) => withDisks(raw) });
    await writeFile(join(workspace.harness.dir, 'key'), KEY);
    const before = await namesOf(workspace.sim);
    const leader = (await workspace.sim.world()).swarm?.members.find((m) => m.manager?.leader)?.hostname;
    expect(await workspace.run('backup', 'demo', '--key-file', 'key', '-o', 'b.skepbackup')).toBe(0);
    const path = join(workspace.harness.dir, 'b.skepbackup');
    expect(workspace.harness.stdout.text()).toBe(`${path}\n`);
    const sealed = await openEncryptedBackup(path, Buffer.from(KEY, 'hex'));
    const { swarm } = await workspace.sim.world();
    expect(sealed.metadata).toMatchObject({ cluster: 'demo', swarmId: swarm?.id });
    expect(sealed.metadata.machine).not.toBe(leader);
    expect(Buffer.concat(await sealed.state().toArray()).equals(STATE)).toBe(true);
    await workspace.sim.keep(600_000);
    await expectConverged(workspace.sim, 3, 1);
    expect(await namesOf(workspace.sim)).toEqual(before);
    expect((await recordOf(workspace.sim)).intents).toEqual([]);
  });

  it('warns of the outage and asks for confirmation when there is only one manager', async () => {
    const workspace = await createCliWithController({ provider: (raw) => withDisks(raw), managers: 1 });
    await writeFile(join(workspace.harness.dir, 'key'), KEY);
    expect(await workspace.run('backup', 'demo', '--key-file', 'key')).toBe(1);
    expect(workspace.harness.stdout.text()).toContain('the only manager');
    expect(await workspace.intents()).toEqual([]);
    expect(await workspace.run('backup', 'demo', '--key-file', 'key', '--yes-i-know', 'demo')).toBe(0);
    await workspace.sim.keep(600_000);
    await expectConverged(workspace.sim, 1, 1);
  });

  it('deletes a backup that is not restorable, and has the manager restarted', async () => {
    const workspace = await createCliWithController({
      provider: (raw) => withDisks(raw, Buffer.from('Welcome to m1\n')),
    });
    await writeFile(join(workspace.harness.dir, 'key'), KEY);
    expect(await workspace.run('backup', 'demo', '--key-file', 'key', '-o', 'b')).toBe(1);
    expect(workspace.harness.stderr.text()).toContain('Backup failed');
    await expect(readFile(join(workspace.harness.dir, 'b'))).rejects.toThrow('ENOENT');
    await workspace.sim.keep(600_000);
    await expectConverged(workspace.sim, 3, 1);
  });

  it('fails with an error when the data is truncated in transit', async () => {
    const workspace = await createCliWithController({
      provider: (raw) => withDisks(raw, STATE.subarray(0, 512), new Error('ssh ended')),
    });
    await writeFile(join(workspace.harness.dir, 'key'), KEY);
    expect(await workspace.run('backup', 'demo', '--key-file', 'key', '-o', 'b')).toBe(1);
    expect(workspace.harness.stderr.text()).toMatch(
      /Backup failed: the swarm state of \S+ was not transferred completely \(ssh ended\)/,
    );
    await expect(readFile(join(workspace.harness.dir, 'b'))).rejects.toThrow('ENOENT');
  });

  it('has the manager restarted and leaves no file when the backup cannot be written', async () => {
    const broken = (raw: Provider): Provider => {
      const provider = withDisks(raw);
      const gone = async () => ({ ok: false, problem: { kind: 'unreachable', what: 'it', detail: 'gone' } }) as const;
      return { ...provider, infrastructure: { ...provider.infrastructure, readSwarmState: gone } };
    };
    const workspace = await createCliWithController({ provider: broken });
    await writeFile(join(workspace.harness.dir, 'key'), KEY);
    expect(await workspace.run('backup', 'demo', '--key-file', 'key', '-o', 'b')).toBe(1);
    await expect(readFile(join(workspace.harness.dir, 'b'))).rejects.toThrow('ENOENT');
    await workspace.sim.keep(600_000);
    await expectConverged(workspace.sim, 3, 1);
  });

  it('refuses for a simulated cluster, without a key, or while no manager can be spared', async () => {
    const workspace = await createCliWithController();
    await writeFile(join(workspace.harness.dir, 'key'), KEY);
    expect(await workspace.run('backup', 'demo', '--key-file', 'key')).toBe(1);
    expect(workspace.harness.stderr.text()).toContain('demo is simulated');
    expect(await workspace.run('backup', 'demo')).toBe(2);
    const real = await createCliWithController({ provider: (raw) => withDisks(raw) });
    await writeFile(join(real.harness.dir, 'key'), KEY);
    await real.sim.acts.freeze(real.sim.cluster, (await namesOf(real.sim, 'managers'))[0] as MachineId);
    await reconcileFor(real.sim, 30_000);
    expect(holdsOf(real.sim)).toEqual([]);
    expect(await real.run('backup', 'demo', '--key-file', 'key')).toBe(1);
    expect(real.harness.stderr.text()).toContain('skep cannot stop one');
  });
});
