import { describe, expect, it } from 'vitest';
import { RESTART_STATE, restartScript } from '../../../src/providers/remote/maintenance/restart-script.ts';
import { parseRestart } from '../../../src/providers/remote/maintenance/restarts.ts';
import { shellHost } from '../../support/hosts/shell-host.ts';

const COMMANDS = {
  systemctl: `case "$*" in
  'is-enabled docker.service') cat /run/enabled 2>/dev/null || echo enabled ;;
  'start docker.service') [ ! -e /run/broken ] ;;
esac`,
  'systemd-run': `case "$*" in *--unit=skep-containers*) while [ "$1" != sh ]; do shift; done; "$@" ;; esac`,
  dpkg: 'cat /run/half 2>/dev/null; true',
  docker: 'case $1 in ps) echo own1; echo task1 t1 ;; import) cat >/dev/null ;; run) [ ! -e /run/no-runc ] ;; esac',
  sync: '',
};

function aServer() {
  const host = shellHost(COMMANDS);
  const restart = (name = 7) => host.run(restartScript(name)).out;
  const restarts = () =>
    host.calls().filter((call) => call.startsWith('systemd-run') && call.endsWith('reboot')).length;
  /** A boot clears /run. */
  const boot = () => expect(host.run('rm -rf /run/* ; mkdir -p /run/').status).toBe(0);
  return { ...host, restart, restarts, boot, state: () => parseRestart(host.run(RESTART_STATE).out) };
}

describe('the reboot script', () => {
  it('reboots once per request, then tests the engine and starts standalone containers', () => {
    const { restart, restarts, boot, state, calls } = aServer();
    expect(state()).toBeUndefined();
    expect([restart(), restarts(), state()]).toEqual(['asked', 1, { at: 7, is: 'asked' }]);
    boot();
    expect(state()).toEqual({ at: 7, is: 'back' });
    expect(restart()).toBe('over');
    const after = calls();
    expect(after.filter((call) => call.startsWith('systemd-run') && call.endsWith('reboot'))).toEqual([]);
    expect(after).toContain('docker start own1');
    expect([restart(), restarts(), state()]).toEqual(['over', 0, { at: 7, is: 'over' }]);
    expect([restart(8), restarts()]).toEqual(['asked', 1]);
  });

  it('also starts containers that were still pending from an earlier engine stop', () => {
    const { restart, boot, write, calls } = aServer();
    write('run/skep-containers', 'proxy\n');
    restart();
    boot();
    calls();
    expect(restart()).toBe('over');
    expect(
      calls()
        .filter((call) => call.startsWith('docker start'))
        .toSorted(),
    ).toEqual(['docker start own1', 'docker start proxy']);
  });

  it('reboots again if the requested reboot did not happen', () => {
    const { restart, restarts } = aServer();
    expect([restart(), restart(), restarts()]).toEqual(['asked', 'asked', 2]);
  });

  it.each([
    ['half', 'hostname\n', 'half-installed'],
    ['enabled', 'disabled\n', 'does not start at boot'],
    ['../proc/812/comm', 'update-initramf\n', 'is running on the host'],
  ])('does not reboot a server that would not come back: %s', (file, text, why) => {
    const { restart, restarts, write, state, run } = aServer();
    write(`run/${file}`, text);
    expect(restart()).toContain(why);
    expect([restarts(), state()]).toEqual([0, { at: 7, is: 'asked', failed: expect.stringContaining(why) }]);
    run(`rm /run/${file} ;`);
    expect([restart(), restarts(), state()]).toEqual(['asked', 1, { at: 7, is: 'asked' }]);
  });

  it('reports a test container that timed out as a timeout', () => {
    const { restart, boot, command } = aServer();
    restart();
    boot();
    command('timeout', 'exit 124');
    expect(restart()).toContain('a test container did not finish within 60 s');
  });

  it('does not finish while the engine cannot start a container', () => {
    const { restart, restarts, boot, write, state, run } = aServer();
    restart();
    boot();
    write('run/no-runc', '');
    restarts();
    expect(restart()).toContain('cannot start a container');
    expect([restarts(), state()]).toMatchObject([
      0,
      { is: 'back', failed: expect.stringContaining('cannot start a container') },
    ]);
    run('rm /run/no-runc ;');
    expect(restart()).toBe('over');
  });
});
