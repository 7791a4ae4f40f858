import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../../src/model/ids.ts';
import { DEFAULT_SWARM_SECURITY } from '../../../src/model/swarm/swarm-security.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { UNLOCK_KEY } from '../../../src/providers/simulated/world.ts';
import { openEncryptedBackup } from '../../../src/swarm-backup/encrypted-backup.ts';
import { expectWhole, holdsOf, keepFor, namesOf, recordOf } from '../../support/planner/healing.ts';
import { aPlace, lose, type Place, said } from '../support/kept-place.ts';
import { put } from '../support/status-builder.ts';
import { aSwarmArchive } from '../support/swarm-archive.ts';

describe('skep recover', () => {
  it('lists every step, and does nothing without confirmation', async () => {
    const place = await aPlace({ answer: 'y' });
    const [, , survivor] = await lose(place, 2);
    expect(await place.run('recover', 'demo')).toBe(1);
    expect(place.bench.stdout.text()).toContain(`1. ${survivor} becomes the only manager of swarm`);
    expect(place.bench.stdout.text()).toContain('2. skep creates new managers until there are 3, as declared');
    expect(place.bench.stderr.text()).toContain('You did not answer yes. Nothing was done.');
    expect(await place.intents()).toEqual([]);
    expect((await recordOf(place.keeper)).intents).toEqual([]);
  });

  it("accepts only the cluster's own name as non-interactive confirmation", async () => {
    const place = await aPlace();
    await lose(place, 2);
    expect(await place.run('recover', 'demo')).toBe(1);
    expect(said(place)).toContain('--yes-i-know demo');
    expect(await place.run('recover', 'demo', '--yes-i-know', 'prod')).toBe(2);
    expect(await place.intents()).toEqual([]);
    expect(await place.run('recover', 'demo', '--yes-i-know', 'demo')).toBe(0);
  });

  it('recovers the swarm after confirmation, and the controller then heals it', async () => {
    const place = await aPlace({ answer: 'yes' });
    const { swarmId } = await recordOf(place.keeper);
    await lose(place, 2);
    expect(await place.run('recover', 'demo')).toBe(0);
    expect(said(place)).toContain('the swarm is recovered');
    await place.keeper.keep(600_000);
    await expectWhole(place.keeper, 3, 1);
    expect((await recordOf(place.keeper)).swarmId).toBe(swarmId);
  });

  it('does nothing while an old manager may come back', async () => {
    const place = await aPlace({ answer: 'yes' });
    const [first, second] = await namesOf(place.keeper, 'managers');

    await place.keeper.acts.freeze(place.keeper.cluster, first as MachineId);
    await place.keeper.acts.removeMachine(place.keeper.cluster, second as MachineId);
    await keepFor(place.keeper, 60_000);
    expect(await place.run('recover', 'demo')).toBe(1);
    expect(said(place)).toContain(`${first} is running, but its engine is unreachable`);
    expect(await place.intents()).toEqual([]);
    expect(await namesOf(place.keeper, 'managers')).toContain(first);
  });

  it.each([
    ['a healthy swarm', 0, [], 'there is nothing to recover'],
    ['--start-over while a manager responds', 2, ['--start-over'], 'still responds as a manager'],
    ['a swarm with no reachable manager', 3, [], 'no manager is reachable'],
    ['a survivor that is not a manager', 2, ['--survivor', 'demo-web-0000'], 'is not a manager that responds'],
  ] as const)('refuses %s', async (_, lost, flags, words) => {
    const place = await aPlace({ answer: 'yes' });
    await lose(place, lost);
    expect(await place.run('recover', 'demo', ...flags)).toBe(1);
    expect(place.bench.stderr.text()).toContain(words);
    expect(await place.intents()).toEqual([]);
  });

  describe('with autolock', () => {
    async function locked(): Promise<Place> {
      const place = await aPlace({ answer: 'yes' });
      await place.keeper.acts.autolock(place.keeper.cluster, true);
      await keepFor(place.keeper, 10_000);
      await lose(place, 2);
      await writeFile(join(place.bench.dir, 'right'), `To unlock, use:\n\n    ${UNLOCK_KEY}\n`);
      await writeFile(join(place.bench.dir, 'wrong'), 'SWMKEY-1-another');
      await writeFile(join(place.bench.dir, 'none'), 'c0ffee');
      return place;
    }
    /** `docker swarm init --force-new-cluster`, as Docker's pages say it: its engine is in no swarm then. */
    async function alone({ keeper }: Place, last: MachineId): Promise<void> {
      const { spec } = await recordOf(keeper);
      const signal = new AbortController().signal;
      const forced = await keeper.provider.swarm.forceNew(
        { cluster: keeper.cluster, spec },
        last,
        DEFAULT_SWARM_SECURITY,
        signal,
      );
      expect(forced.ok).toBe(false);
      await keepFor(keeper, 10_000);
    }
    const machines = ({ keeper }: Place) => keeper.worlds.read(keeper.cluster)?.machines;
    /** An older skep noted nothing of it. */
    const forget = ({ keeper }: Place) =>
      keeper.worlds.change(keeper.cluster, null, new AbortController().signal, ({ world }) => {
        if (world?.record) Reflect.deleteProperty(world.record, 'security');
      });

    it('asks for the unlock key even when only the status from before the loss shows autolock', async () => {
      const place = await locked();
      await forget(place);
      expect(await place.run('recover', 'demo')).toBe(1);
      expect(said(place)).toContain('Provide the unlock key');
    });

    it('re-enables autolock when only the key file indicates that it was enabled', async () => {
      const place = await locked();
      place.keeper.ports.statuses.read = async () => null;
      await forget(place);
      expect(await place.run('recover', 'demo', '--unlock-key-file', 'right')).toBe(0);
      expect((await place.keeper.world()).swarm?.security).toMatchObject({ autolock: true });
    });

    it.each([
      [1, [], 'Provide the unlock key'],
      [1, ['--unlock-key-file', 'wrong'], 'the unlock key is incorrect'],
      [2, ['--unlock-key-file', 'none'], 'contains no unlock key'],
      [2, ['--unlock-key-file', 'right', '--start-over'], 'does not take an unlock key'],
    ] as const)('exits with %i and changes nothing for %j', async (code, flags, words) => {
      const place = await locked();
      const before = machines(place);
      expect(await place.run('recover', 'demo', ...flags)).toBe(code);
      expect(place.bench.stderr.text()).toContain(words);
      expect(await place.intents()).toEqual([]);
      expect(machines(place)).toEqual(before);
    });

    it.each([
      ['that is running', async () => {}, 'still responds as a manager'],
      [
        'that was restarted and is locked',
        ({ keeper }: Place, last: MachineId) => keeper.acts.lock(keeper.cluster, last),
        'is locked and has the swarm state',
      ],
      ['on which a manual --force-new-cluster failed', alone, 'has the swarm state'],
    ] as const)('recovers from a manager %s, and re-enables autolock afterwards', async (_, before, words) => {
      const place = await locked();
      const [last] = await namesOf(place.keeper, 'managers');
      await before(place, last as MachineId);
      expect(await place.run('recover', 'demo', '--start-over')).toBe(1);
      expect(place.bench.stderr.text()).toContain(words);
      expect(await place.run('recover', 'demo', '--unlock-key-file', 'right')).toBe(0);
      expect(said(place)).toContain('skep unlocks the keys on the disk of');
      await place.keeper.keep(600_000);
      await expectWhole(place.keeper, 3, 1);
      expect((await place.keeper.world()).swarm?.security).toMatchObject({ autolock: true });
      expect(said(place)).not.toContain(UNLOCK_KEY);
    });
  });

  it.each([1, 3] as const)(
    'recovers when the certificates of all nodes have expired, with %i managers',
    async (managers) => {
      const place = await aPlace({ answer: 'yes', managers });
      const { keeper } = place;
      const { swarmId } = await recordOf(keeper);
      const before = await namesOf(keeper);
      for (const id of before) await keeper.acts.expire(keeper.cluster, id);
      await keepFor(keeper, 60_000);
      expect(keeper.status().status.holds).toMatchObject([{ reason: 'QuorumLost', release: 'skep recover demo' }]);
      expect(await place.run('recover', 'demo', '--start-over')).toBe(1);
      expect(said(place)).toContain('has the swarm state: skep recover demo recovers the swarm');
      expect(await place.run('recover', 'demo')).toBe(0);
      await keeper.keep(600_000);
      await expectWhole(keeper, managers, 1);
      expect((await recordOf(keeper)).swarmId).toBe(swarmId);
      expect(await namesOf(keeper)).toEqual(before);
    },
  );

  it('warns that the other surviving managers will need the unlock key', async () => {
    const place = await aPlace({ answer: 'yes', managers: 5 });
    const { keeper } = place;
    await keeper.acts.autolock(keeper.cluster, true);
    await keepFor(keeper, 10_000);
    const [, , , , other] = await lose(place, 3);
    await writeFile(join(place.bench.dir, 'right'), UNLOCK_KEY);
    expect(await place.run('recover', 'demo', '--unlock-key-file', 'right')).toBe(0);
    const unlock = `docker exec -it ${other} docker swarm unlock`;
    expect(said(place)).toContain(
      `${other} joins the recovered swarm: within a minute it asks for its unlock key (${unlock}), and then it becomes a manager again`,
    );
    await keepFor(keeper, 60_000);
    expect(keeper.status().status.holds).toMatchObject([{ reason: 'Locked', release: unlock }]);
    await keeper.acts.unlock(keeper.cluster, other as MachineId);
    await keeper.keep(600_000);
    await expectWhole(keeper, 5, 1);
  });

  it('starts over when all managers are lost, after listing what is lost with them', async () => {
    const place = await aPlace({ answer: 'yes' });
    const { swarmId } = await recordOf(place.keeper);
    await lose(place, 3);
    expect(await place.run('recover', 'demo', '--start-over')).toBe(0);
    expect(said(place)).toContain(
      `skep abandons swarm ${swarmId}: its services, secrets, configs and networks are lost`,
    );
    await place.keeper.keep(600_000);
    await expectWhole(place.keeper, 3, 1);
  });

  it('accepts only one recovery method, and requires a key with a backup', async () => {
    const place = await aPlace();
    expect(await place.run('recover', 'demo', '--start-over', '--survivor', 'a')).toBe(2);
    expect(await place.run('recover', 'demo', '--from', 'f')).toBe(2);
  });

  it('requires a running controller, because only the controller may change a cluster', async () => {
    const place = await aPlace();
    await put(place.bench.dir, 'status/demo.json', place.keeper.status());
    expect(await place.bench.run('recover', 'demo')).toBe(1);
    expect(place.bench.stderr.text()).toContain('No controller is running here');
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
    const place = await aPlace({ provider: (raw) => withDisks(raw) });
    await writeFile(join(place.bench.dir, 'key'), KEY);
    const before = await namesOf(place.keeper);
    const leader = (await place.keeper.world()).swarm?.members.find((m) => m.manager?.leader)?.hostname;
    expect(await place.run('backup', 'demo', '--key-file', 'key', '-o', 'b.skepbackup')).toBe(0);
    const path = join(place.bench.dir, 'b.skepbackup');
    expect(place.bench.stdout.text()).toBe(`${path}\n`);
    const sealed = await openEncryptedBackup(path, Buffer.from(KEY, 'hex'));
    const { swarm } = await place.keeper.world();
    expect(sealed.metadata).toMatchObject({ cluster: 'demo', swarmId: swarm?.id });
    expect(sealed.metadata.machine).not.toBe(leader);
    expect(Buffer.concat(await sealed.state().toArray()).equals(STATE)).toBe(true);
    await place.keeper.keep(600_000);
    await expectWhole(place.keeper, 3, 1);
    expect(await namesOf(place.keeper)).toEqual(before);
    expect((await recordOf(place.keeper)).intents).toEqual([]);
  });

  it('warns of the outage and asks for confirmation when there is only one manager', async () => {
    const place = await aPlace({ provider: (raw) => withDisks(raw), managers: 1 });
    await writeFile(join(place.bench.dir, 'key'), KEY);
    expect(await place.run('backup', 'demo', '--key-file', 'key')).toBe(1);
    expect(place.bench.stdout.text()).toContain('the only manager');
    expect(await place.intents()).toEqual([]);
    expect(await place.run('backup', 'demo', '--key-file', 'key', '--yes-i-know', 'demo')).toBe(0);
    await place.keeper.keep(600_000);
    await expectWhole(place.keeper, 1, 1);
  });

  it('deletes a backup that is not restorable, and has the manager restarted', async () => {
    const place = await aPlace({ provider: (raw) => withDisks(raw, Buffer.from('Welcome to m1\n')) });
    await writeFile(join(place.bench.dir, 'key'), KEY);
    expect(await place.run('backup', 'demo', '--key-file', 'key', '-o', 'b')).toBe(1);
    expect(place.bench.stderr.text()).toContain('Backup failed');
    await expect(readFile(join(place.bench.dir, 'b'))).rejects.toThrow('ENOENT');
    await place.keeper.keep(600_000);
    await expectWhole(place.keeper, 3, 1);
  });

  it('fails with an error when the data is truncated in transit', async () => {
    const place = await aPlace({ provider: (raw) => withDisks(raw, STATE.subarray(0, 512), new Error('ssh ended')) });
    await writeFile(join(place.bench.dir, 'key'), KEY);
    expect(await place.run('backup', 'demo', '--key-file', 'key', '-o', 'b')).toBe(1);
    expect(place.bench.stderr.text()).toMatch(
      /Backup failed: the swarm state of \S+ was not transferred completely \(ssh ended\)/,
    );
    await expect(readFile(join(place.bench.dir, 'b'))).rejects.toThrow('ENOENT');
  });

  it('has the manager restarted and leaves no file when the backup cannot be written', async () => {
    const broken = (raw: Provider): Provider => {
      const provider = withDisks(raw);
      const gone = async () => ({ ok: false, problem: { kind: 'unreachable', what: 'it', detail: 'gone' } }) as const;
      return { ...provider, infrastructure: { ...provider.infrastructure, readSwarmState: gone } };
    };
    const place = await aPlace({ provider: broken });
    await writeFile(join(place.bench.dir, 'key'), KEY);
    expect(await place.run('backup', 'demo', '--key-file', 'key', '-o', 'b')).toBe(1);
    await expect(readFile(join(place.bench.dir, 'b'))).rejects.toThrow('ENOENT');
    await place.keeper.keep(600_000);
    await expectWhole(place.keeper, 3, 1);
  });

  it('refuses for a simulated cluster, without a key, or while no manager can be spared', async () => {
    const place = await aPlace();
    await writeFile(join(place.bench.dir, 'key'), KEY);
    expect(await place.run('backup', 'demo', '--key-file', 'key')).toBe(1);
    expect(place.bench.stderr.text()).toContain('demo is simulated');
    expect(await place.run('backup', 'demo')).toBe(2);
    const real = await aPlace({ provider: (raw) => withDisks(raw) });
    await writeFile(join(real.bench.dir, 'key'), KEY);
    await real.keeper.acts.freeze(real.keeper.cluster, (await namesOf(real.keeper, 'managers'))[0] as MachineId);
    await keepFor(real.keeper, 30_000);
    expect(holdsOf(real.keeper)).toEqual([]);
    expect(await real.run('backup', 'demo', '--key-file', 'key')).toBe(1);
    expect(real.bench.stderr.text()).toContain('skep cannot stop one');
  });
});
