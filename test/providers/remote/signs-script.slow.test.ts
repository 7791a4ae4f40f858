import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { serverNotices } from '../../../src/controller/status/server-notices.ts';
import { ON_SERVER } from '../../../src/model/commands.ts';
import type { HostCondition } from '../../../src/model/hosts/host-conditions.ts';
import { HOST_CHECKS } from '../../../src/model/hosts/skipped-check.ts';
import { diskCheckScript, hostConditionsScript } from '../../../src/providers/remote/maintenance/conditions-script.ts';
import {
  isDiskCheckComplete,
  parseHostConditions,
  parseSkippedChecks,
} from '../../../src/providers/remote/maintenance/parse-conditions.ts';
import { shellHost } from '../../support/hosts/shell-host.ts';
import { aMachine, anInfrastructure, anObserved } from '../../support/planner/builders.ts';
import { runAdvice } from '../../support/run-advice.ts';

const NOW = 1_766_000_000_000;

/** What is the same on every system, as a healthy server answers. */
const HEALTHY = {
  date: `echo ${NOW / 1_000}`,
  df: 'case $1 in -Pi) echo; echo "/dev/sda1 6553600 400000 6153600 7% /" ;; *) echo; echo "/dev/sda1 102624184 30000000 72624184 30% /" ;; esac',
  journalctl: 'cat /run/kernel-log 2>/dev/null',
  lsblk: 'echo "/dev/sda1 part"; echo "/dev/sda disk"',
  smartctl: '[ ! -e /run/smart ] || exit 8',
  dpkg: '',
  docker: 'exit 1',
  systemctl: `case "$*" in
  'is-enabled --quiet '*) grep -qx "$3" /etc/timers 2>/dev/null ;;
  'is-enabled docker.service') echo enabled ;;
  --failed*) cat /run/failed 2>/dev/null ;;
esac`,
  renice: '',
};
const APT = {
  // `shell NAME KEY/b` prints a truth value, whichever of apt's words for it is written.
  'apt-config': `[ "$1" = shell ] || exec cat /etc/apt/apt.conf.d/* 2>/dev/null
value=$(cat /etc/apt/apt.conf.d/* 2>/dev/null | tr -d '";' | awk -v key="$(dirname "$3")" '$1 == key { value = tolower($2) } END { print value }')
case $value in '') ;; 0|no|false|without|off|disable) echo "$2='false'" ;; *) echo "$2='true'" ;; esac`,
  'unattended-upgrade': '',
  'apt-get': 'cat /run/waiting 2>/dev/null; true',
  'apt-mark': '[ "$1" != hold ] || echo "hi  docker.io" >/run/packages',
  'dpkg-query': 'cat /run/packages 2>/dev/null',
};
/** `dnf` answers from files, and with the exit code that stands in the first line. */
const DNF = {
  dnf: `case "$*" in *needs-restarting*) at=/run/restarting ;; *check-update*) at=/run/waiting ;; esac
[ -e $at ] || exit 0
sed 1d $at; exit "$(head -n 1 $at)"`,
  rpm: 'echo 1765000000; echo "package foo is not installed"',
};

const SYSTEMS = {
  'Debian 12': {
    release: 'ID=debian\nVERSION_ID="12"\n',
    kernel: '6.1.0-28-amd64',
    newer: '6.1.0-31-amd64',
    tools: APT,
  },
  'Ubuntu 24.04': {
    release: 'NAME="Ubuntu"\nID=ubuntu\nID_LIKE=debian\n',
    kernel: '6.8.0-51-generic',
    newer: '6.8.0-101-generic',
    tools: APT,
  },
  'Rocky 9': {
    release: 'ID="rocky"\nID_LIKE="rhel centos fedora"\n',
    kernel: '5.14.0-503.15.1.el9_5.x86_64',
    newer: '5.14.0-570.12.1.el9_6.x86_64',
    tools: DNF,
  },
  Fedora: {
    release: 'NAME="Fedora Linux"\nID=fedora\n',
    kernel: '6.12.9-200.fc41.x86_64',
    newer: '6.13.4-200.fc41.x86_64',
    tools: DNF,
  },
} as const;
type System = keyof typeof SYSTEMS;

function server(system: System) {
  const { release, kernel, tools } = SYSTEMS[system];
  const host = shellHost({ ...HEALTHY, ...tools, uname: `echo ${kernel}` });
  host.write('etc/os-release', release);
  host.write(`boot/vmlinuz-${kernel}`, '');
  host.write('boot/vmlinuz-0-rescue-3f2a', '');
  host.write('proc/mounts', '/dev/sda1 / ext4 rw,relatime 0 0\n');
  host.write('proc/meminfo', 'MemTotal:       16000000 kB\nMemFree:          200000 kB\nMemAvailable:    9000000 kB\n');
  const look = (): readonly HostCondition[] => {
    const { out, err, status } = host.run(hostConditionsScript());
    expect([status, err]).toEqual([0, '']);
    return parseHostConditions(out, NOW);
  };
  return { ...host, look };
}

const TIMER = { apt: 'apt-daily-upgrade.timer\n' };
const UNATTENDED = 'APT::Periodic::Unattended-Upgrade "1";\n';

it.each(Object.keys(SYSTEMS) as System[])(
  'a healthy server with %s reports no conditions, needs a reboot for a newer kernel, and is not modified by the check',
  (system) => {
    const { look, calls, write } = server(system);
    write('boot/vmlinuz-9.9.9-1-cloud-other', '');
    expect(look()).toEqual([]);
    const changing = /\b(install|upgrade|update|start|stop|restart|reboot|mask|hold)\b/;
    const changes = calls().filter(
      (call) => changing.test(call) && !/^apt-get -s |^dnf -C |^systemctl is-enabled /.test(call),
    );
    expect(changes).toEqual([]);
    const { newer } = SYSTEMS[system];
    write(`boot/vmlinuz-${newer}`, '');
    expect(look()).toEqual([{ sign: 'RebootNeeded', what: `linux ${newer}`, since: expect.any(Number) }]);
  },
);

it('a server that boots an external kernel needs no reboot for an installed one', () => {
  const { look, write, command } = server('Debian 12');
  write(`boot/vmlinuz-${SYSTEMS['Debian 12'].newer}`, '');
  command('uname', 'echo 6.9.3-x86_64-linode164');
  expect(look()).toEqual([]);
});

it('a disk that needs a passphrase at boot is reported, and disks that unlock automatically are not', () => {
  const { look, write } = server('Debian 12');
  write('etc/crypttab', '# all\nswap /dev/sdb2 /dev/urandom swap\ndata /dev/sdb1 none luks,tpm2-device=auto\n');
  expect(look()).toEqual([]);
  write('etc/crypttab', 'data /dev/sdb1 none luks,discard\nold /dev/sdc1\n');
  expect(look()).toEqual([
    { sign: 'RebootBarred', what: expect.stringContaining('passphrase for data old '), atConsole: true },
  ]);
});

it('a disk that Clevis unlocks does not block a reboot, although its crypttab entry asks for a passphrase', () => {
  const { look, write, command } = server('Debian 12');
  command('findfs', 'echo /dev/sdb1');
  command('clevis', `[ "$*" != 'luks list -d /dev/sdb1' ] || echo "1: tang '{}'"`);
  write('etc/crypttab', 'data UUID=3f2a none luks,_netdev\n');
  expect(look()).toEqual([]);
  write('etc/crypttab', 'data UUID=3f2a none luks,_netdev\nold /dev/sdc1 none\n');
  expect(look()).toEqual([
    { sign: 'RebootBarred', what: expect.stringMatching(/passphrase for old must/), atConsole: true },
  ]);
});

describe('on Debian and Ubuntu, the host check', () => {
  const system = 'Ubuntu 24.04';

  it('lists the packages that need a reboot', () => {
    const { look, write } = server(system);
    write('run/reboot-required', '*** System restart required ***\n');
    write('run/reboot-required.pkgs', 'libc6\nlinux-image-6.1.0-31-amd64\nlibc6\n');
    expect(look()).toEqual([
      { sign: 'RebootNeeded', what: 'libc6 linux-image-6.1.0-31-amd64', since: expect.any(Number) },
    ]);
  });

  it('reports pending security updates, unless they are installed automatically', () => {
    const { look, write } = server(system);
    write(
      'run/waiting',
      `Inst libssl3 [3.0.14] (3.0.15 Debian-Security:12/stable-security [amd64])
Inst openssl [3.0.14] (3.0.15 Ubuntu:24.04/noble-updates, Ubuntu:24.04/noble-security [amd64])
Inst vim [9.1] (9.2 Debian:12.9/stable [amd64])
Conf libssl3 (3.0.15 Debian-Security:12/stable-security [amd64])\n`,
    );
    expect(look()).toEqual([{ sign: 'UpdatesWait', what: '2', system: 'apt' }]);
    write('etc/apt/apt.conf.d/20auto-upgrades', UNATTENDED);
    write('etc/timers', TIMER.apt);
    expect(look()).toEqual([]);
  });

  it('also reports them if periodic apt jobs are disabled', () => {
    const { look, write } = server(system);
    write('run/waiting', 'Inst libssl3 [3.0.14] (3.0.15 Debian-Security:12/stable-security [amd64])\n');
    write('etc/apt/apt.conf.d/20auto-upgrades', `${UNATTENDED}APT::Periodic::Enable "0";\n`);
    write('etc/timers', TIMER.apt);
    expect(look()).toEqual([{ sign: 'UpdatesWait', what: '1', system: 'apt' }]);
  });

  it('reports automatic reboots only if updates are installed automatically, and not after the remediation', async () => {
    const { look, write, run } = server(system);
    write(
      'etc/apt/apt.conf.d/50unattended-upgrades',
      'Unattended-Upgrade::Automatic-Reboot "With";\nUnattended-Upgrade::Automatic-Reboot-Time "02:00";\n',
    );
    expect(look()).toEqual([]);
    write('etc/apt/apt.conf.d/20auto-upgrades', UNATTENDED);
    write('etc/timers', TIMER.apt);
    const signs = look();
    expect(signs).toEqual([{ sign: 'RebootsByItself', what: '02:00', system: 'apt' }]);
    await runAdvice(cureOf(signs), ON_SERVER.disableAutoReboot('apt'), async (line) => run(line));
    expect(look()).toEqual([]);
  });

  it("reports automatic Docker restarts if Docker's packages come from the distribution and are not held", async () => {
    const { look, write, run } = server(system);
    write('etc/apt/apt.conf.d/20auto-upgrades', UNATTENDED);
    write('etc/timers', TIMER.apt);
    write('run/packages', 'ii  docker.io\n');
    const signs = look();
    expect(signs).toEqual([{ sign: 'EngineMayRestart', what: 'docker.io' }]);
    await runAdvice(cureOf(signs), ON_SERVER.holdPackages('docker.io'), async (line) => run(line));
    expect(look()).toEqual([]);
  });
});

describe('on Rocky and Fedora, the host check', () => {
  const NEEDED = `Core libraries or services have been updated since boot-up:
  * glibc
  * kernel-core

Reboot is required to fully utilize these updates.
More information: https://access.redhat.com/solutions/27943\n`;

  it('lists the packages that need a reboot', () => {
    const { look, write } = server('Rocky 9');
    write('run/restarting', `1\n${NEEDED}`);
    expect(look()).toEqual([{ sign: 'RebootNeeded', what: 'glibc kernel-core', since: 1_765_000_000_000 }]);
  });

  it.each([
    ['the command is missing', '1\nNo such command: needs-restarting. Please use /usr/bin/dnf --help\n'],
    ['a mirror is dead', '1\nError: Failed to download metadata for repo\n'],
  ])('reports no reboot when %s', (_, said) => {
    const { look, write } = server('Rocky 9');
    write('run/restarting', said);
    expect(look()).toEqual([]);
  });

  it('reports pending security updates unless they are installed automatically, and reports automatic reboots', async () => {
    const { look, write, run } = server('Fedora');
    write('run/waiting', '100\n\nkernel.x86_64   6.13.4-200.fc41   updates\nopenssl.x86_64  1:3.2.4-1.fc41  updates\n');
    expect(look()).toEqual([{ sign: 'UpdatesWait', what: '2', system: 'dnf' }]);
    write('etc/timers', 'dnf5-automatic.timer\n');
    write('etc/dnf/dnf5-plugins/automatic.conf', '[commands]\napply_updates = yes\nreboot = when-needed\n');
    const signs = look();
    expect(signs).toEqual([{ sign: 'RebootsByItself', what: '', system: 'dnf' }]);
    await runAdvice(cureOf(signs), ON_SERVER.disableAutoReboot('dnf'), async (line) => run(line));
    expect(look()).toEqual([]);
  });
});

describe.each([
  ['full', hostConditionsScript()],
  ['disk', diskCheckScript(undefined)],
])('the %s check of a server whose ext4 file system had an error', (_, script) => {
  const BOOT = 1_765_000_000;
  it.each([
    ['reports it as read-only on Linux 6.12, which still lists it as rw', 'remount-ro', BOOT + 9, 'rw', 'DiskReadOnly'],
    ['reports it once on Linux 6.15', 'remount-ro', BOOT + 9, 'rw,emergency_ro', 'DiskReadOnly'],
    ['reports emergency_ro alone', 'remount-ro', 0, 'rw,emergency_ro', 'DiskReadOnly'],
    ['reports the errors if it continues to write', 'continue', BOOT + 9, 'rw', 'FileSystemErrors'],
    ['ignores an error from before the last boot', 'remount-ro', BOOT - 9, 'rw,errors=remount-ro', null],
  ])('%s', (_title, policy, failedAt, options, sign) => {
    const { write, run } = server('Debian 12');
    write('proc/mounts', `/dev/mapper/root / ext4 ${options} 0 0\n`);
    write(
      'proc/self/mountinfo',
      '22 1 8:1 / /efi rw - ext4 /dev/sda1 rw\n23 1 254:0 / / rw - ext4 /dev/mapper/root rw\n',
    );
    write('proc/stat', `cpu 1 2 3\nbtime ${BOOT}\n`);
    write('proc/fs/ext4/dm-0/options', `rw\nerrors=${policy}\n`);
    write('sys/fs/ext4/features/fast_commit', 'supported\n');
    write('sys/fs/ext4/sda1/errors_count', '0\n');
    write('sys/fs/ext4/dm-0/errors_count', '1\n');
    write('sys/fs/ext4/dm-0/last_error_time', `${failedAt}\n`);
    write('sys/class/block/dm-0/dev', '254:0\n');
    const { out, err } = run(script);
    expect([parseHostConditions(out, NOW), err]).toEqual([sign ? [{ sign, what: '/' }] : [], '']);
  });
});

it('the disk check reads a separate disk for images, and is incomplete if no program can start', () => {
  const { run, command } = server('Debian 12');
  command(
    'df',
    'echo; case $2 in /images) echo "/dev/sdb1 100000 99900 100" ;; *) echo "/dev/sda1 100000 100 99900" ;; esac',
  );
  const { out } = run(diskCheckScript('/images'));
  expect([isDiskCheckComplete(out), parseHostConditions(out, NOW)[0]]).toEqual([
    true,
    { sign: 'DiskFull', what: '/images' },
  ]);
  for (const program of ['tr', 'cut', 'awk', 'df']) command(program, 'exit 126');
  expect(isDiskCheckComplete(run(diskCheckScript(undefined)).out)).toBe(false);
});

describe('an unhealthy server reports', () => {
  it('no read-only file system if df shows another mount of the same disk', () => {
    const { look, write, command } = server('Debian 12');
    command('df', 'echo; echo "/dev/sda1 102624184 9000000 93000000 9% /mnt/copy"');
    write('proc/mounts', '/dev/sda1 / ext4 rw,relatime 0 0\n/dev/sda1 /mnt/copy ext4 ro,relatime 0 0\n');
    expect(look()).toEqual([]);
  });

  it('all its conditions at once, with commands that work', async () => {
    const { look, write, command, run, calls } = server('Debian 12');
    command(
      'df',
      'case $1 in -Pi) echo; echo "/dev/sda1 6553600 6500000 53600 99% /" ;; *) echo; echo "/dev/sda1 102624184 99000000 2000000 98% /" ;; esac',
    );
    write('proc/mounts', '/dev/sda1 / ext4 ro,relatime 0 0\n');
    const errors = 'I/O error, dev sda, sector 1234 op 0x0:(READ)\n'.repeat(3);
    write('run/kernel-log', `${errors}Out of memory: Killed process 812 (java) total-vm:9kB, anon-rss:9kB\n`);
    write('proc/meminfo', 'MemTotal: 16000000 kB\nMemAvailable: 300000 kB\n');
    command('date', `echo ${NOW / 1_000 - 61}`);
    write('run/failed', 'srv.mount loaded failed failed /srv\ncups.service loaded failed failed CUPS\n');
    const signs = look();
    expect(signs).toEqual([
      { sign: 'DiskFull', what: '' },
      { sign: 'InodesFull', what: '' },
      { sign: 'DiskReadOnly', what: '/' },
      { sign: 'DiskFails', what: 'sda' },
      { sign: 'MemoryLow', what: 'java' },
      { sign: 'MemoryLow', what: '' },
      { sign: 'UnitFailed', what: 'srv.mount' },
      { sign: 'ClockOff', what: '', aheadS: -60 },
    ]);
    await runAdvice(cureOf(signs), ON_SERVER.showUnit('srv.mount'), async (line) => run(line));
    expect(calls()).toContain('systemctl status srv.mount');
  });

  it('a full containerd disk if a fresh Docker 29 stores images there, but not after an upgrade from an older version', () => {
    const { look, write, command } = server('Debian 12');
    write('etc/containerd/config.toml', "version = 3\nroot = '/var/images'\n");
    write('var/images/there', '');
    command(
      'df',
      `case "$1 $2" in
  *Pi*) echo; echo "/dev/sda1 6553600 400000 6153600 7% /" ;;
  */var/images) echo; echo "/dev/sdb1 50000000 49000000 1000000 98% /var/images" ;;
  *) echo; echo "/dev/sda1 102624184 30000000 72624184 30% /" ;;
esac`,
    );
    command('docker', 'echo "[[driver-type io.containerd.snapshotter.v1]]"');
    const [full] = look();
    expect(full).toEqual({ sign: 'DiskFull', what: expect.stringMatching(/\/var\/images$/) });
    command('docker', 'echo "[[Backing Filesystem extfs] [Supports d_type true]]"');
    expect(look()).toEqual([]);
  });

  it('containers that have not restarted since skep stopped the engine, once the node is no longer drained', async () => {
    const { look, write, run, command, calls } = server('Debian 12');
    command('docker', `[ "$1" != inspect ] || echo /proxy`);
    write('run/skep-containers', 'c0ffee\n');
    const age = (seconds: number) => command('stat', `echo ${NOW / 1_000 - seconds}`);
    age(60);
    expect(look()).toEqual([]);
    age(180);
    const signs = look();
    expect(signs).toEqual([{ sign: 'ContainersOff', what: 'proxy' }]);
    await runAdvice(cureOf(signs), ON_SERVER.startContainers('proxy'), async (line) => run(line));
    expect(calls()).toContain('docker start proxy');
  });

  it('neither errors of other disks nor a task that hit its own memory limit', () => {
    const { look, write } = server('Debian 12');
    write(
      'run/kernel-log',
      `${'I/O error, dev sdab, sector 1\nI/O error, dev sr0, sector 1\n'.repeat(5)}Memory cgroup out of memory: Killed process 9 (node)\n`,
    );
    expect(look()).toEqual([]);
    // The disk calls itself bad.
    write('run/smart', '');
    expect(look()).toEqual([{ sign: 'DiskFails', what: 'sda' }]);
  });

  it('a certificate that Docker has not renewed in the last tenth of its lifetime', () => {
    const { write, run } = server('Debian 12');
    const made = execFileSync(
      'openssl',
      [
        'req',
        '-x509',
        '-newkey',
        'ec',
        '-pkeyopt',
        'ec_paramgen_curve:prime256v1',
        '-nodes',
        '-subj',
        '/CN=node',
      ].concat(['-keyout', '/dev/null', '-days', '90']),
      { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] },
    );
    const end = Date.parse(new X509Certificate(made).validTo);
    write('var/lib/docker/swarm/certificates/swarm-node.crt', made.repeat(2));
    const { out } = run(hostConditionsScript());
    const shown = (daysLeft: number) => parseHostConditions(out, end - daysLeft * 86_400_000).map(({ sign }) => sign);
    expect(shown(10)).not.toContain('CertificateEnds');
    expect(shown(8)).toContain('CertificateEnds');
  });
});

function cureOf(signs: readonly HostCondition[]): string {
  const infrastructure = anInfrastructure([aMachine('w1', { signs })]);
  const notices = serverNotices(anObserved({ infrastructure: { ok: true, value: infrastructure } }));
  return notices.map(({ cure }) => cure).join('\n');
}

describe('a host check that cannot run', () => {
  /** The skipped checks of a healthy member of a swarm, after `change`. */
  function skipped(change: (host: ReturnType<typeof server>) => void, system: System = 'Debian 12') {
    const host = server(system);
    host.command('id', 'echo 0');
    host.command('journalctl', '');
    host.command('docker', 'echo active');
    host.write('var/lib/docker/swarm/certificates/swarm-node.crt', '-----BEGIN CERTIFICATE-----\nAAAA\n');
    change(host);
    const { out } = host.run(hostConditionsScript());
    expect(parseHostConditions(out, NOW)).toEqual([]);
    return parseSkippedChecks(out).map(({ check, reason }) => `${check} ${reason}`);
  }

  it('is not reported on a healthy server', () => {
    for (const system of ['Debian 12', 'Rocky 9'] as const) expect(skipped(() => {}, system)).toEqual([]);
  });

  it.each([
    ['df', ['disk missing-tool']],
    ['journalctl', ['kernel-log missing-tool']],
    ['apt-get', ['updates missing-tool']],
    ['date', ['clock no-result']],
    ['awk', HOST_CHECKS.map((check) => `${check} missing-tool`)],
  ])('is reported without %s', (tool, expected) => {
    expect(skipped((host) => host.uninstall(tool))).toEqual(expected);
  });

  it('is reported for a user who is not root', () => {
    expect(skipped((host) => host.command('id', 'echo 1000'))).toEqual(['certificate not-root', 'kernel-log not-root']);
  });

  it('is reported when the package manager fails or is unknown', () => {
    expect(skipped((host) => host.command('apt-get', 'exit 100'))).toEqual(['updates no-result']);
    expect(skipped((host) => host.write('run/waiting', '1\n'), 'Rocky 9')).toEqual(['updates no-result']);
    expect(skipped((host) => host.write('etc/os-release', 'ID=alpine\n'))).toEqual(['updates unsupported']);
  });

  it('is reported for a missing certificate only on a member of a swarm', () => {
    const without = (state: string) =>
      skipped((host) => {
        host.write('var/lib/docker/swarm/certificates/swarm-node.crt', '');
        host.command('docker', `echo ${state}`);
      });
    expect([without('active'), without('inactive')]).toEqual([['certificate no-result'], []]);
  });
});
