import { describe, expect, it } from 'vitest';
import { type UpgradeTarget, upgrade } from '../../../src/install/managers/upgrade.ts';
import { aServer, createInstalledHarness, MANAGERS } from '../../cli/support/fake-managers.ts';

const release = { id: '0.2.0-bbbbbbbbbbbb', version: '0.2.0' };
const ALL: readonly UpgradeTarget[] = MANAGERS.map((name) => ({ server: aServer(name), release }));

/** m2 leads, and hands over to m1. */
async function startUpgrade(targets: readonly UpgradeTarget[], failsOn?: string) {
  const { managers, servers, context, clock } = await createInstalledHarness();
  managers.onScript = (machine, script) => {
    if (script === 'upgrade' && machine === failsOn) throw new Error('the new release exited');
    if (script === 'hand-over') Object.assign(managers, { leader: 'm1', term: 4 });
    return 'current=0.1.0-aaaaaaaaaaaa';
  };
  const access = { cluster: 'prod', servers, signal: context.signal };
  const machines = MANAGERS.map((name) => ({ name, pool: 'managers' }));
  const result = upgrade({ ...access, machines }, targets, 30_000, { ...context, onProgress: () => {} }).then(
    () => 'done',
    (error: Error) => error.message,
  );
  await clock.step(10_000);
  return { managers, clock, result };
}

describe('an upgrade', () => {
  it('reaches the leader only after an upgraded standby has led for the whole period', async () => {
    const { managers, clock, result } = await startUpgrade(ALL);
    expect(managers.calls).toEqual(['m1 upgrade', 'm3 upgrade', 'm2 hand-over']);
    await clock.step(21_000);
    expect([await result, managers.calls.at(-1)]).toEqual(['done', 'm2 upgrade']);
  });

  it('stops at the first failure, and rolls back only the managers that it switched', async () => {
    const { managers, result } = await startUpgrade(ALL, 'm3');
    expect(await result).toContain('m3: the new release exited');
    expect(managers.calls).toEqual(['m1 upgrade', 'm3 upgrade', 'm1 roll-back', 'm3 roll-back']);
  });

  it('is rolled back if the new leader loses its term', async () => {
    const { managers, clock, result } = await startUpgrade(ALL);
    managers.term = 5;
    await clock.step(2_000);
    expect(await result).toContain('m1: the new release did not remain the leader');
    expect(managers.calls).not.toContain('m2 upgrade');
  });

  it('is rolled back if the new leader holds the lease but never reconciles', async () => {
    const { managers, clock, result } = await startUpgrade(ALL);
    managers.isReconciling = false;
    await clock.step(250_000);
    expect(await result).toContain('m1: the new release leads, but has not completed a reconciliation');
    expect(managers.calls).not.toContain('m2 upgrade');
  });

  it("passes the record's current writer to the rollback, and reports a manager that stays", async () => {
    const { managers, clock, result } = await startUpgrade(ALL);
    Object.assign(managers, { term: 5, writer: '0.2' });
    managers.onScript = (_, __, script) => `current=${/^WRITER='?0\.2/m.test(script) ? release.id : '0.1.0-a'}`;
    await clock.step(2_000);
    expect(await result).toContain('m1 stays on skep 0.2.0');
  });

  it('does not claim a rollback on a manager that it cannot reach', async () => {
    const { managers, clock, result } = await startUpgrade(ALL);
    managers.down = ['m1'];
    await clock.step(2_000);
    expect(await result).toContain('could not be verified on m1');
  });

  it('verifies a manager again whose upgrade was interrupted, and skips a finished one', async () => {
    const on = (name: string, isUnverified: boolean): UpgradeTarget => {
      const copy = { config: null, publicKey: null, current: release.id, isUnverified, releases: [] };
      return { server: aServer(name, { copy }), release };
    };
    const { managers } = await startUpgrade([on('m1', false), { server: aServer('m2'), release }, on('m3', true)]);
    expect(managers.calls).toEqual(['m3 upgrade', 'm2 hand-over']);
  });
});
