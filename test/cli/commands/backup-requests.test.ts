import { describe, expect, it } from 'vitest';
import { backupNotices } from '../../../src/controller/status/backups.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { obey } from '../../support/obey.ts';
import { aBackup, aRequest, backupPlace } from '../support/backup-place.ts';
import { NOW } from '../support/cli-context.ts';

describe.each(['backup', 'restore'])('skep %s with a service', (command) => {
  const argv = [command, 'demo', 'shop_db'];

  it.each([
    ['Succeeded', 0],
    ['Failed', 1],
  ] as const)('shows the progress of its own request, and exits when it has %s', async (end, code) => {
    const steps = [null, 'Queued', 'Running'] as const;
    const place = await backupPlace(
      { backupRequests: [aRequest('shop_db', 'Succeeded')] },
      { stateAt: (ms) => (ms < 15_000 ? (steps[Math.floor(ms / 5_000)] ?? null) : end) },
    );
    expect(await place.run(...argv)).toBe(code);
    expect(place.stderr.text()).toMatch(/waiting for the controller\n.*Queued: now queued\n.*Running: now running\n/);
    expect(place.output()).toContain(`demo: ${command} of shop_db ${end.toLowerCase()}: now ${end.toLowerCase()}`);
  });

  it.each([
    ['Queued', 'has now expired'],
    ['Running', 'has started and is not canceled'],
  ] as const)('fails after --timeout, and explains what happens to a %s request', async (state, text) => {
    const place = await backupPlace({}, { stateAt: () => state });
    expect(await place.run(...argv, '--timeout', '10s')).toBe(1);
    expect(place.output()).toContain(text);
    expect(await place.intents()).toMatchObject([{ until: NOW + 10_000 }]);
  });

  it('with --no-wait exits as soon as the status lists the request', async () => {
    const place = await backupPlace({}, { stateAt: (ms) => (ms < 3_000 ? null : 'Queued') });
    expect(await place.run(...argv, '--no-wait')).toBe(0);
    expect(place.stderr.text()).toContain('Queued');
    expect(place.stdout.text()).toContain(`${command} of shop_db requested`);
  });

  it('only detaches on Ctrl-C', async () => {
    const place = await backupPlace(
      {},
      {
        stateAt(ms) {
          if (ms > 3_000) place.stop.abort();
          return 'Running';
        },
      },
    );
    expect(await place.run(...argv)).not.toBe(0);
    expect(place.output()).toContain(`Only this command has stopped.\nThe ${command} of shop_db has started`);
    expect(await place.intents()).toHaveLength(1);
  });

  it.each([
    [[], 'the request was not queued', 0],
    [['--no-wait'], 'stays queued, and expires if it has not started by 2026-11-22 14:02:11 UTC', 1],
  ])('fails without a controller, with %j', async (args, text, queued) => {
    const place = await backupPlace({}, { isUpAt: () => false, stateAt: () => null });
    expect(await place.run(...argv, ...args)).toBe(1);
    expect(place.output()).toContain(text);
    expect(await place.intents()).toHaveLength(queued);
  });

  it.each([
    [25_000, 0],
    [Number.POSITIVE_INFINITY, 1],
  ])('when the controller dies and returns after %d ms exits with %d', async (backAt, code) => {
    const place = await backupPlace(
      {},
      { isUpAt: (ms) => ms < 2_000 || ms > backAt, stateAt: (ms) => (ms > 60_000 ? 'Succeeded' : 'Queued') },
    );
    expect(await place.run(...argv)).toBe(code);
    expect(/No controller is running.*stays queued/s.test(place.output())).toBe(code === 1);
  });
});

describe('skep backup', () => {
  it('asks before a much smaller backup is accepted as good', async () => {
    const place = await backupPlace({ backups: [aBackup('shop_db', { state: 'Shrank' })] }, { answer: 'no' });
    expect(await place.run('backup', 'demo', 'shop_db')).toBe(1);
    expect(await place.intents()).toEqual([]);
  });

  it('runs exactly as printed in the notice about a much smaller backup', async () => {
    const backups = [aBackup('shop_db', { state: 'Shrank' })];
    const place = await backupPlace({ backups });
    const [notice] = backupNotices('demo', backups, { ok: true, value: null });
    expect(await obey(notice?.cure ?? '', SKEP.backUp('demo', 'shop_db'), place.type)).toBe(0);
    expect(await place.intents()).toMatchObject([{ kind: 'save', service: 'shop_db' }]);
  });

  it('refuses a service that awaits a restore', async () => {
    const place = await backupPlace({ backups: [aBackup('shop_db', { state: 'AwaitingRestore' })] });
    expect(await place.run('backup', 'demo', 'shop_db')).toBe(1);
    expect(await place.intents()).toEqual([]);
  });

  it.each([
    [[], "required option '--key-file <file>' not specified"],
    [['--no-wait'], 'require a service'],
  ])('without a service refuses %j', async (args, why) => {
    const place = await backupPlace();
    expect(await place.run('backup', 'demo', ...args)).toBe(2);
    expect(place.output()).toContain(why);
  });
});
