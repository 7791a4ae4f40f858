import { readFileSync, rmSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { checkScript } from '../../../src/providers/remote/engine/check-script.ts';
import { installScript } from '../../../src/providers/remote/engine/install-script.ts';
import { parseFailure } from '../../../src/providers/remote/engine/upgrade-blockers.ts';
import { INSTALL_MARKER } from '../../../src/providers/remote/ssh/ssh-args.ts';
import { shellHost } from '../../support/hosts/shell-host.ts';

const OLD = '5:20.10.24~3-0~debian-bookworm';
const NEW = '5:28.5.2-1~debian.12~bookworm';

const STOP = 'systemctl stop docker.socket docker.service';

/** A server with docker-ce from apt, a container that somebody started there, and lists of apt from long ago. */
const SERVER = {
  systemctl: `case "$*" in
  *skep-engine*) echo inactive ;;
  'is-active --quiet docker.service') [ -e /run/on ] ;;
  'stop docker.socket docker.service') rm -f /run/on ;;
  'start docker.service') touch /run/on ;;
esac`,
  'systemd-run': 'while [ "$1" != sh ]; do shift; done; at=/run/skep-engine "$@"; true',
  docker: '[ -e /run/on ] || exit 1\ncase $1 in ps) echo own1 ;; import) cat >/dev/null ;; esac',
  // The df of uutils has no -m.
  df: "[ $1 = -Pk ] || exit 1; echo; echo '- - - 99999999'",
  dpkg: `case "$*" in
  '-l docker-ce') echo 'ii  docker-ce' ;;
  --audit) echo 'some other package is half installed' ;;
  '-s docker-ce') echo 'Status: install ok installed'; echo "Version: $(cat /run/installed)" ;;
esac`,
  'apt-cache': 'echo "docker-ce | $(cat /run/listed) | somewhere"',
  // As apt does it: what it is told to run before dpkg runs once nothing prevents the installation.
  'apt-get': `hook=$(echo "$*" | sed -n 's/.*DPkg::Pre-Invoke::=sh \\([^ ]*\\).*/\\1/p')
[ ! -s /run/locked ] || { sed -i 1d /run/locked; echo 'E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7 (apt)'; exit 100; }
case "$*" in
  *update) echo ${NEW} >/run/listed ;;
  *' -s '*) [ ! -e /run/conflicts ] || cat /run/conflicts ;;
  *docker-ce=${NEW}*) case "$*" in *download-only*) ;; *) [ ! -e /run/broken ] || { sh "$hook"; echo 'E: its script failed'; exit 100; } ;; esac
    case "$*" in *download-only*) ;; *) sh "$hook"; echo ${NEW} >/run/installed ;; esac ;;
  *) echo "E: Version not found"; exit 100 ;;
esac`,
  'apt-mark': '',
  dockerd: '',
};

function serverWith(installed: string) {
  const host = shellHost(SERVER);
  host.write('run/on', '');
  host.write('run/installed', `${installed}\n`);
  host.write('run/listed', '5:28.5.2-0~debian.12~bookworm\n');
  return host;
}

function upgrade(installed: string) {
  const host = serverWith(installed);
  return { said: host.run(installScript('28.5.2', false)).out, calls: host.calls() };
}

it('an upgrade refreshes stale apt lists, and restarts standalone containers', () => {
  const { said, calls } = upgrade(OLD);
  expect(said).toBe('done');
  const [fetched, stopped, started, again] = [
    calls.findLastIndex((call) => call.includes('--download-only')),
    calls.indexOf('systemctl stop docker.socket docker.service'),
    calls.indexOf('systemctl start docker.service'),
    calls.indexOf('docker start own1'),
  ];
  expect([fetched, stopped, started, again]).toEqual([fetched, stopped, started, again].sort((a, b) => a - b));
  expect(fetched).toBeGreaterThan(0);
});

it('packages are downloaded before any node is drained', () => {
  const host = serverWith(OLD);
  host.write('run/listed', `${NEW}\n`);
  const fetches = () => host.calls().filter((call) => call.includes('--download-only')).length;
  expect([host.run(checkScript('28.5.2', 0)).out.split(' ')[0], fetches()]).toEqual(['facts', 1]);
  expect([host.run(installScript('28.5.2', false)).out, fetches()]).toEqual(['done', 0]);
});

describe('the apt check before any node is drained', () => {
  /** What the check says, and what an upgrade does all the same. */
  function troubled(change: (host: ReturnType<typeof serverWith>) => void) {
    const host = serverWith(OLD);
    host.write('run/listed', `${NEW}\n`);
    change(host);
    const { out } = host.run(checkScript('28.5.2', 0));
    host.calls();
    return { host, out };
  }
  const refusing = (words: string) =>
    SERVER['apt-get'].replace('case "$*" in\n', `case "$*" in\n  *download-only*) echo "E: ${words}"; exit 100 ;;\n`);

  it('detects an interrupted installation, and does not stop the engine', () => {
    const words = 'dpkg was interrupted, you must manually run dpkg --configure -a';
    const { host, out } = troubled(({ command }) => command('apt-get', refusing(words)));
    expect(out).toBe(`no apt cannot install docker-ce=${NEW} docker-ce-cli=${NEW} containerd.io: ${words}`);
    expect(parseFailure(host.run(installScript('28.5.2', false)).out)).toMatchObject({
      reason: expect.stringContaining(words),
      triesAgainAt: expect.any(Number),
    });
    expect(host.calls()).not.toContain(STOP);
  });

  it('detects other packages that are half-installed', () => {
    const dpkg = SERVER.dpkg.replace("'-l docker-ce')", "-l) echo 'iF  mysql-server  8' ;;\n  '-l docker-ce')");
    const { out } = troubled(({ command }) => command('dpkg', dpkg));
    expect(out).toBe(
      'no packages are half-installed (mysql-server), so apt would fail; run on the host: dpkg --configure -a',
    );
  });

  it('accepts an interrupted upgrade by skep, which the next attempt finishes', () => {
    const { out } = troubled(({ command, write }) => {
      command('apt-get', refusing('dpkg was interrupted'));
      write('var/lib/docker/volumes/skep-unproven/_data/x', '');
    });
    expect(out.split(' ')[0]).toBe('facts');
  });

  it('waits for the lock on the package lists, which apt itself does not do', () => {
    const { out, host } = troubled(({ write, command }) => {
      command('sleep', '');
      write('run/locked', '1\n2\n3\n4\n5\n');
    });
    expect(out.split(' ')[0]).toBe('facts');
    host.write('run/locked', '1\n2\n3\n4\n5\n');
    expect(host.run(installScript('28.5.2', false)).out).toBe('done');
  });

  it('reports unreadable sources along with the missing version', () => {
    const { out } = troubled((host) => {
      host.write('run/listed', `${OLD}\n`);
      host.command('apt-get', 'echo "W: Failed to fetch http://deb.example.com  Could not resolve"');
    });
    expect(out).toContain('some apt sources could not be read: Failed to fetch http://deb.example.com');
  });
});

it('the engine is stopped only after all packages are downloaded, and stays stopped until they are installed', () => {
  const host = serverWith(OLD);
  host.write('run/listed', `${NEW}\n`);
  const conf = '/run/systemd/system/docker.service.d/skep-upgrade.conf';
  const kept = `[ -e /run/skep-engine/off ] && grep -q /run/skep-engine/off ${conf} || exit 1`;
  host.command('apt-get', SERVER['apt-get'].replace('sh "$hook"; echo 5', `sh "$hook"; ${kept}; echo 5`));
  expect(host.run(installScript('28.5.2', false)).out).toBe('done');
  const calls = host.calls();
  const installs = calls.findIndex((call) => call.includes('Pre-Invoke') && !call.includes('download-only'));
  expect(installs).toBeGreaterThan(0);
  expect(calls.indexOf(STOP)).toBeGreaterThan(installs);
  expect(host.has('run/systemd/system/docker.service.d/skep-upgrade.conf')).toBe(false);
});

it('docker.io is installed with its client, which is a separate package since Debian 13', () => {
  const version = '26.1.5+dfsg1-9';
  const host = serverWith('20.10.24+dfsg1-1');
  host.command('dpkg', SERVER.dpkg.replaceAll('docker-ce', 'docker.io'));
  host.command('apt-cache', `echo "$2 | ${version} | somewhere"`);
  host.command('apt-get', `case "$*" in *' -s '*) ;; *) echo ${version} >/run/installed ;; esac`);
  expect(host.run(installScript('26.1.5', false)).out).toBe('done');
  const [fetched = ''] = host.calls().filter((call) => call.includes('--download-only'));
  expect(fetched).toContain(`docker.io=${version} docker-cli`);
});

it('an engine that already has the version is not stopped', () => {
  const { said, calls } = upgrade(NEW);
  expect(said).toBe('done');
  expect(calls).not.toContain('systemctl stop docker.socket docker.service');
});

it('an upgrade that would remove other packages is refused before the engine stops', () => {
  const host = serverWith(OLD);
  host.write('run/listed', `${NEW}\n`);
  host.write('run/conflicts', 'Remv runc [1.1]\nInst containerd.io [1.7]\n');
  const why = 'apt would remove runc for Docker 28.5.2, and skep removes no packages';
  expect(host.run(checkScript('28.5.2', 0)).out).toContain(`no ${why}`);
  expect(host.run(installScript('28.5.2', false)).out).toContain(why);
  expect(host.calls()).not.toContain(STOP);
});

it('a failing installation stops the engine again only after an increasing backoff', () => {
  const host = serverWith(OLD);
  host.write('run/listed', `${NEW}\n`);
  host.write('run/broken', '');
  const minutes = () => {
    const { reason, triesAgainAt = 0 } = parseFailure(host.run(installScript('28.5.2', false)).out);
    expect(reason).toContain('apt could not install');
    return Math.round((triesAgainAt - Date.now()) / 60_000);
  };
  expect([minutes(), minutes(), minutes()]).toEqual([1, 2, 4]);
  const asked = (since: number) => host.run(checkScript('28.5.2', since)).out.split(' ')[0];
  expect([asked(0), asked(Date.now() + 5_000)]).toEqual(['later', 'facts']);
  host.write('run/installed', `${NEW}\n`);
  expect(asked(0)).toBe('facts');
});

it('a stopped Docker that has containers in any data directory is not started', () => {
  const host = shellHost(SERVER);
  host.write('run/installed', `${NEW}\n`);
  host.write('run/listed', `${NEW}\n`);
  host.write('etc/docker/daemon.json', '{"data-root": "/var/data"}');
  host.write('var/data/containers/c1/config.v2.json', '{}');
  expect(host.run(installScript('28.5.2', true)).out).toContain('its Docker is stopped, but has containers');
  expect(host.calls()).not.toContain('systemctl start docker.service');
});

it('a new engine that fails to start is started by the next attempt', () => {
  const host = shellHost(SERVER);
  host.write('run/installed', '');
  host.write('run/listed', `${NEW}\n`);
  host.command('sleep', '');
  host.command('systemctl', SERVER.systemctl.replace('touch /run/on', '[ ! -e /run/stuck ] && touch /run/on'));
  host.write('run/stuck', '');
  expect(host.run(installScript('28.5.2', true)).out).toContain('its engine failed to start');
  expect(host.has(INSTALL_MARKER)).toBe(true);
  rmSync(`${host.root}/run/stuck`);
  expect(host.run(installScript('28.5.2', true)).out).toBe('done');
  expect(host.has(INSTALL_MARKER)).toBe(false);
});

it.each([
  ['the first Docker of a host gets log rotation', false, {}, '{"log-opts":{"max-size":"20m","max-file":"5"}}\n'],
  ['an existing daemon.json is not edited', false, { 'etc/docker/daemon.json': '{}' }, '{}'],
  ['log flags prevent a daemon.json', false, { 'etc/systemd/system/docker.service.d/a.conf': '--log-opt tag=a' }, null],
  ['an existing Docker gets no daemon.json', true, {}, null],
])('%s', (_, hasDocker, files: Record<string, string>, expected) => {
  const host = serverWith(OLD);
  if (!hasDocker) host.command('dpkg', '[ "$1" = -S ]');
  for (const [path, text] of Object.entries(files)) host.write(path, text);
  expect(host.run(installScript('28.5.2', true)).out).toBe('done');
  const path = 'etc/docker/daemon.json';
  expect(host.has(path) ? readFileSync(`${host.root}/${path}`, 'utf8') : null).toBe(expected);
});

describe("Docker's apt repository", () => {
  /** A new server without Docker, whose sources do not have the wanted version. */
  function bare(update: string) {
    const { dockerd: _, ...commands } = SERVER;
    const host = shellHost({
      ...commands,
      'apt-cache': '',
      dpkg: '',
      'apt-get': `case "$*" in *update) ${update} ;; esac`,
    });
    host.write('etc/os-release', 'ID=debian\nVERSION_CODENAME=trixie\n');
    host.write('etc/apt/sources.list.d/debian.sources', 'URIs: http://deb.debian.org/debian\n');
    host.command('apt-helper', 'touch "$3"', 'usr/lib/apt');
    return host;
  }
  const LIST = 'etc/apt/sources.list.d/docker.list';

  it('is not added twice, because two entries with different keys break apt', () => {
    const host = bare('');
    host.command('apt-cache', 'echo " 500 https://download.docker.com/linux/debian trixie/stable amd64 Packages"');
    expect(host.run(installScript('28.5.2', true)).out).toContain('Docker 28.5.2 is not available for debian trixie');
    expect(host.has(LIST)).toBe(false);
  });
  it('is added next to a disabled entry, as Ubuntu leaves after a release upgrade', () => {
    const host = bare('');
    host.write(
      'etc/apt/sources.list.d/docker.sources',
      'Enabled: no\nURIs: https://download.docker.com/linux/debian\n',
    );
    host.run(installScript('28.5.2', true));
    expect(host.has(LIST)).toBe(true);
  });
  it.each(['', '[ ! -e /etc/apt/sources.list.d/skep-docker.list ] || exit 100'])(
    "leaves the files of the operator's mirror alone, whether or not apt can read it (%#)",
    (update) => {
      const host = bare(update);
      host.command('apt-helper', 'echo downloaded >"$3"', 'usr/lib/apt');
      const files = [LIST, 'etc/apt/keyrings/docker.asc'];
      for (const file of files) host.write(file, 'mirror\n');
      host.run(installScript('28.5.2', true));
      expect(host.run(`cat /${files.join(' /')}`).out).toBe('mirror\nmirror');
      expect(host.has('etc/apt/sources.list.d/skep-docker.list')).toBe(update === '');
    },
  );
  it('is not added on other distributions, and the error points to instructions', () => {
    const host = bare('');
    host.write('etc/os-release', 'ID=raspbian\nVERSION_CODENAME=trixie\n');
    expect(host.run(installScript('28.5.2', true)).out).toContain('only on Debian and Ubuntu, not on raspbian');
  });
  it('is removed again if apt cannot read it', () => {
    const host = bare(`[ ! -e /${LIST} ] || { echo "E: no Release file"; exit 100; }`);
    expect(host.run(installScript('28.5.2', true)).out).toContain(
      'cannot read the repository https://download.docker.com',
    );
    expect(host.has(LIST)).toBe(false);
  });
});
