import { describe, expect, it } from 'vitest';
import { backupNotices } from '../../../src/controller/status/backups.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { isoTime } from '../../../src/model/iso-time.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { aBackup, aRequest, createBackupCli } from '../support/backup-cli.ts';
import { NOW } from '../support/cli-context.ts';

describe.each(['backup', 'restore'])('skep %s with a service', (command) => {
  const argv = [command, 'demo', 'shop_db'];

  it.each([
    ['Succeeded', 0],
    ['Failed', 1],
  ] as const)('shows the progress of its own request, and exits when it has %s', async (end, code) => {
    const steps = [null, 'Queued', 'Running'] as const;
    const workspace = await createBackupCli(
      { backupRequests: [aRequest('shop_db', 'Succeeded')] },
      { stateAt: (ms) => (ms < 15_000 ? (steps[Math.floor(ms / 5_000)] ?? null) : end) },
    );
    expect(await workspace.run(...argv)).toBe(code);
    expect(workspace.stderr.text()).toMatch(
      /waiting for the controller\n.*Queued: now queued\n.*Running: now running\n/,
    );
    expect(workspace.output()).toContain(`demo: ${command} of shop_db ${end.toLowerCase()}: now ${end.toLowerCase()}`);
  });

  it.each([
    ['Queued', 'has now expired'],
    ['Running', 'has started and is not canceled'],
  ] as const)('fails after --timeout, and explains what happens to a %s request', async (state, text) => {
    const workspace = await createBackupCli({}, { stateAt: () => state });
    expect(await workspace.run(...argv, '--timeout', '10s')).toBe(1);
    expect(workspace.output()).toContain(text);
    expect(await workspace.intents()).toMatchObject([{ until: NOW + 10_000 }]);
  });

  it("shows a hold's cause without its next steps while it waits", async () => {
    const [why, release] = ['w1 has data', 'discard the data'];
    const holds = [{ reason: 'LocalDataHeld', what: 'replace w1', why, release, since: isoTime(NOW) }] as const;
    const workspace = await createBackupCli(
      { phase: 'Held', because: `${why}; to resolve: ${release}`, holds: [...holds] },
      { stateAt: (ms) => (ms < 3_000 ? null : 'Succeeded') },
    );
    expect(await workspace.run(...argv)).toBe(0);
    expect(workspace.stderr.text()).toContain(`(demo is Held: ${why})`);
  });

  it('with --no-wait exits as soon as the status lists the request', async () => {
    const workspace = await createBackupCli({}, { stateAt: (ms) => (ms < 3_000 ? null : 'Queued') });
    expect(await workspace.run(...argv, '--no-wait')).toBe(0);
    expect(workspace.stderr.text()).toContain('Queued');
    expect(workspace.stdout.text()).toContain(`${command} of shop_db requested`);
  });

  it('only detaches on Ctrl-C', async () => {
    const workspace = await createBackupCli(
      {},
      {
        stateAt(ms) {
          if (ms > 3_000) workspace.stop.abort();
          return 'Running';
        },
      },
    );
    expect(await workspace.run(...argv)).not.toBe(0);
    expect(workspace.output()).toContain(`Only this command has stopped.\nThe ${command} of shop_db has started`);
    expect(await workspace.intents()).toHaveLength(1);
  });

  it.each([
    [[], 'the request was not queued', 0],
    [['--no-wait'], 'stays queued, and expires if it has not started by 2026-11-22 14:02:11 UTC', 1],
  ])('fails without a controller, with %j', async (args, text, queued) => {
    const workspace = await createBackupCli({}, { isUpAt: () => false, stateAt: () => null });
    expect(await workspace.run(...argv, ...args)).toBe(1);
    expect(workspace.output()).toContain(text);
    expect(await workspace.intents()).toHaveLength(queued);
  });

  it.each([
    [25_000, 0],
    [Number.POSITIVE_INFINITY, 1],
  ])('when the controller dies and returns after %d ms exits with %d', async (backAt, code) => {
    const workspace = await createBackupCli(
      {},
      { isUpAt: (ms) => ms < 2_000 || ms > backAt, stateAt: (ms) => (ms > 60_000 ? 'Succeeded' : 'Queued') },
    );
    expect(await workspace.run(...argv)).toBe(code);
    expect(/No controller is running.*stays queued/s.test(workspace.output())).toBe(code === 1);
  });
});

describe('skep backup', () => {
  it('asks before a much smaller backup is accepted as good', async () => {
    const workspace = await createBackupCli({ backups: [aBackup('shop_db', { state: 'Shrank' })] }, { answer: 'no' });
    expect(await workspace.run('backup', 'demo', 'shop_db')).toBe(1);
    expect(await workspace.intents()).toEqual([]);
  });

  it('runs exactly as printed in the notice about a much smaller backup', async () => {
    const backups = [aBackup('shop_db', { state: 'Shrank' })];
    const workspace = await createBackupCli({ backups });
    const [notice] = backupNotices('demo', backups, { ok: true, value: null });
    expect(await runAdvice(notice?.cure ?? '', SKEP.backUp('demo', 'shop_db'), workspace.type)).toBe(0);
    expect(await workspace.intents()).toMatchObject([{ kind: 'save', service: 'shop_db' }]);
  });

  it('refuses a service that awaits a restore', async () => {
    const workspace = await createBackupCli({ backups: [aBackup('shop_db', { state: 'AwaitingRestore' })] });
    expect(await workspace.run('backup', 'demo', 'shop_db')).toBe(1);
    expect(await workspace.intents()).toEqual([]);
  });

  it.each([
    [[], '--key-file <file>'],
    [['--no-wait'], 'require a service'],
  ])('without a service refuses %j', async (args, why) => {
    const workspace = await createBackupCli();
    expect(await workspace.run('backup', 'demo', ...args)).toBe(2);
    expect(workspace.output()).toContain(why);
  });

  it('without a service lists the command for each service, dumps first, or else how to set up backups', async () => {
    const files = aBackup('shop_app', { way: 'files' });
    const workspace = await createBackupCli({ backups: [files, aBackup('shop_db')] });
    expect(await workspace.run('backup', 'demo')).toBe(2);
    expect(workspace.output().match(/skep backup .*/g)).toEqual(
      ['shop_db', 'shop_app'].map((name) => SKEP.backUp('demo', name)),
    );
    const without = await createBackupCli({ backups: undefined });
    await without.run('backup', 'demo');
    expect(without.output()).toContain(SKEP.firstBackup('demo', 'REPOSITORY'));
  });
});
