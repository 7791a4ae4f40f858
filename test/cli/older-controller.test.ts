import { describe, expect, it } from 'vitest';
import { runCli } from '../../src/cli/run-cli.ts';
import { createCliHarness } from './support/cli-context.ts';
import { createInstalledHarness } from './support/fake-managers.ts';
import { aStatus, putController, putStatus } from './support/status-builder.ts';

describe('a command that the controller lacks', () => {
  it.each([
    ['0.9.0', 2, true],
    ['0.9.0', 1, false],
    ['0.1.5', 2, false],
  ])('of skep %s that exits with %i on a 0.1.0 leader names that version: %s', async (version, code, isNamed) => {
    const { context, managers, output } = await createInstalledHarness();
    managers.exitCode = code;
    expect(await runCli(['volumes', 'prod'], { ...context, version })).toBe(code);
    expect(output().includes('The controller of prod runs skep 0.1.0')).toBe(isNamed);
  });

  it('does not report that a local 0.7 controller tracks no volumes', async () => {
    const { run, dir, stdout, stderr } = await createCliHarness();
    await putStatus(dir, aStatus('prod'));
    await putController(dir, { version: '0.7.0' });
    expect(await run('volumes', 'prod')).toBe(1);
    expect([stdout.text(), stderr.text()]).toEqual(['', expect.stringContaining('runs skep 0.7.0')]);
  });

  it('says from when it works if the controller is upgraded, and the upgrade can still be rolled back', async () => {
    const { run, dir, stderr } = await createCliHarness();
    const file = aStatus('prod');
    await putStatus(dir, {
      ...file,
      status: { ...file.status, controller: { owner: 'owner', id: 'c1', term: 3, writer: '0.7' } },
    });
    await putController(dir, { version: '0.10.0', startedAt: '2026-12-01T10:00:00Z', beatAt: '2026-12-01T10:02:00Z' });
    expect(await run('volumes', 'prod')).toBe(1);
    expect(stderr.text()).toContain('at 2026-12-01 10:10:00 UTC at the earliest');
    expect(stderr.text()).not.toContain('To upgrade it');
  });

  it.each([
    ['0.7.0', 'To upgrade it', 'Try again then'],
    ['0.10.0', 'Try again then', 'pgrade the controller'],
  ])('has the remedy for a leader that runs %s, also if it is only an option', async (version, remedy, other) => {
    const { run, dir, stderr } = await createCliHarness();
    await putStatus(dir, aStatus('prod', { controller: { owner: 'owner', id: 'c1', term: 3, writer: '0.7' } }));
    await putController(dir, { version });
    expect(await run('rollback', 'prod', '--cancel')).toBe(1);
    expect(stderr.text()).toContain(remedy);
    expect(stderr.text()).not.toContain(other);
  });

  it('says to try again if the upgraded controller has not yet replaced the status of skep 0.7', async () => {
    const { run, dir, stderr } = await createCliHarness();
    await putStatus(dir, aStatus('prod', { controller: { owner: 'owner', id: 'c1', term: 3 } }));
    await putController(dir, { version: '0.10.0' });
    expect(await run('rollback', 'prod', '--cancel')).toBe(1);
    expect(stderr.text()).toContain('Try again in a moment');
  });
});
