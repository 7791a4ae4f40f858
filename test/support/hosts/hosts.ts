import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../engine/docker-oracle.ts';
import { NODE_FLAGS, type RealEngine } from '../engine/real-engine.ts';
import { copyProgram, copySshd, ENABLE_SSHD, makeKey, SSHD_CONFIG } from './sshd.ts';

/** The user that logs in there. This user may use Docker's socket, and nothing else. */
const LOGIN = 'deploy';

/** Servers that were there before skep: containers with an engine and OpenSSH's server, and nothing from skep. */
export interface Hosts {
  readonly names: readonly string[];
  addressOf(name: string): string;
  /** A file for `ssh -F`, with the key and with host keys that only this test uses. */
  readonly sshConfig: string;
  readonly key: string;
  /** Runs a command on a host as root, without ssh. */
  on(name: string, ...command: string[]): Promise<string>;
  /** Runs docker on a host. */
  docker(name: string, ...args: string[]): Promise<string>;
  /** Founds a swarm by hand. The first `managers` hosts are managers. */
  makeSwarm(managers: number, ...init: string[]): Promise<void>;
  /**
   * Replaces a host by one with an empty disk, and with the same name, address and host key.
   * @param identity gives it a new host key, and this host name. The other methods still take `name`
   */
  reinstall(name: string, identity?: { readonly hostname: string }): Promise<void>;
  remove(): Promise<void>;
}

const BOOT = [
  'mkdir -p /run/sshd /home/deploy',
  "grep -q ^sshd: /etc/passwd || printf 'sshd:x:100:65534::/run/sshd:/bin/false\\ndeploy:x:1000:1000::/home/deploy:/bin/sh\\n' >>/etc/passwd",
  'sed -i s/^docker:.*/docker:x:101:deploy/ /etc/group',
  'if [ -e /host/at-boot ]; then sh /host/at-boot; fi',
  'LD_LIBRARY_PATH=/ssh/lib /ssh/sshd -D -e -f /host/config 2>/host/log &',
  'exec dockerd -H unix:///var/run/docker.sock',
].join('\n');

/** What a server has besides an engine, and takes from this machine: the tools of busybox write no entries of neighbours. */
const PROGRAMS = ['/usr/sbin/bridge', '/usr/sbin/ip', '/usr/bin/nsenter'];

/** A shell that runs tools of its own before those on the PATH would go on taking busybox's. */
const TOOLS = [
  'busybox --install -s /usr/bin 2>/dev/null',
  'for tool in bridge ip nsenter; do',
  'rm -f /usr/bin/$tool; printf "#!/bin/sh\\nLD_LIBRARY_PATH=/ssh/lib exec /ssh/$tool \\"\\$@\\"\\n" >/usr/bin/$tool; chmod +x /usr/bin/$tool; done',
  'cp /ssh/dash /usr/bin/dash; ln -sf dash /usr/bin/sh',
].join('\n');

/**
 * For hosts with systemd, when they are up: apt knows only the packages of this test, and sshd runs beside the other
 * services.
 */
const AFTER_BOOT = [
  'until [ -S /run/systemd/private ]; do sleep 0.1; done',
  'systemctl is-system-running --wait || true',
  'rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/*',
  "echo 'deb [trusted=yes] file:/srv/packages ./' >/etc/apt/sources.list",
  'useradd -m -s /bin/sh -p "*" deploy',
  ENABLE_SSHD,
].join('\n');

export interface HostsSpecOptions {
  readonly image: string;
  /** The number of the subnet among the engine's own. */
  readonly subnet: number;
  /**
   * On these hosts systemd runs, root logs in, and apt has these packages (`test/env/host-packages`). Missing: the
   * hosts have only an engine and sshd.
   */
  readonly packages?: string;
  /** Docker is not installed there yet. */
  readonly isBare?: true;
  /** Root logs in, and finds the tools for networks that a server has. Missing: only with `packages`. */
  readonly asRoot?: true;
}

export async function startHosts(
  engine: RealEngine,
  names: readonly string[],
  { image, subnet, packages, isBare, asRoot }: HostsSpecOptions,
): Promise<Hosts> {
  const dir = mkdtempSync(join(tmpdir(), 'skep-hosts-'));
  chmodSync(dir, 0o755);
  const at = (...parts: string[]): string => join(dir, ...parts);
  copySshd(at('ssh'));
  if (asRoot) for (const program of ['/usr/bin/dash', ...PROGRAMS]) copyProgram(program, at('ssh'));
  makeKey(at('key'));
  writeFileSync(at('known_hosts'), '');
  writeFileSync(
    at('config'),
    `Host *\n  User ${packages === undefined && !asRoot ? LOGIN : 'root'}\n  IdentityFile ${at('key')}\n  IdentitiesOnly yes\n  UserKnownHostsFile ${at('known_hosts')}\n  GlobalKnownHostsFile /dev/null\n`,
  );
  const cidr = engine.subnet(subnet);
  const network = `hosts-${subnet}`;
  await engine.docker('network', 'create', '--subnet', cidr, network);
  const addressOf = (name: string): string => cidr.replace(/\.0\/\d+$/, `.${10 + names.indexOf(name)}`);

  async function start(name: string, hostname = name): Promise<void> {
    mkdirSync(at(name), { recursive: true });
    if (!existsSync(at(name, 'key'))) makeKey(at(name, 'key'));
    writeFileSync(at(name, 'config'), SSHD_CONFIG);
    writeFileSync(at(name, 'authorized'), readFileSync(at('key.pub')));
    const flags = [
      ...NODE_FLAGS.capAdd.map((cap) => `--cap-add=${cap}`),
      ...NODE_FLAGS.securityOpt.map((option) => `--security-opt=${option}`),
      // Each server lets its programs look into those of others.
      '--cap-add=SYS_PTRACE',
      '--cgroupns=host',
      ...NODE_FLAGS.binds.map((bind) => `--volume=${bind}`),
      '--volume=/var/lib/docker',
      '--tmpfs=/run',
      `--volume=${at('ssh')}:/ssh:ro`,
      `--volume=${at(name)}:/host`,
      ...(packages === undefined
        ? []
        : [
            `--volume=${packages}:/srv/packages:ro`,
            '--volume=/var/lib/containerd',
            '--tmpfs=/tmp',
            '--env=container=docker',
            // Docker's repository is unreachable unless the test serves a stand-in, also on a machine with internet access.
            `--add-host=download.docker.com:${cidr.replace(/\.0\/\d+$/, '.1')}`,
          ]),
    ];
    const where = [`--network=${network}`, `--ip=${addressOf(name)}`, `--hostname=${hostname}`, `--name=${name}`];
    const command = packages === undefined ? ['sh', '-c', BOOT] : ['/sbin/init'];
    await engine.docker('run', '-d', ...flags, ...where, image, ...command);
    if (packages !== undefined) await hosts.on(name, 'sh', '-c', AFTER_BOOT);
    if (!isBare) await eventually(`the engine of ${name} answers`, 60_000, () => hosts.docker(name, 'version'));
    // Not before: the shell that starts the engine is one of these tools.
    if (asRoot) await hosts.on(name, 'busybox', 'sh', '-c', TOOLS);
  }

  const hosts: Hosts = {
    names,
    addressOf,
    sshConfig: at('config'),
    key: at('key'),
    on: (name, ...command) => engine.docker('exec', name, ...command),
    docker: (name, ...args) => engine.inNode(name, ...args),
    async makeSwarm(managers, ...init) {
      const [first = '', ...others] = names;
      await hosts.docker(first, 'swarm', 'init', '--advertise-addr', addressOf(first), ...init);
      for (const [i, name] of others.entries()) {
        const role = i + 1 < managers ? 'manager' : 'worker';
        const token = await hosts.docker(first, 'swarm', 'join-token', '-q', role);
        await hosts.docker(name, 'swarm', 'join', '--token', token, `${addressOf(first)}:2377`);
      }
    },
    async reinstall(name, identity) {
      await engine.docker('rm', '-fv', name);
      if (identity) rmSync(at(name, 'key'));
      await start(name, identity?.hostname);
    },
    async remove() {
      for (const name of names) await engine.docker('rm', '-fv', name).catch(() => {});
      rmSync(dir, { recursive: true, force: true });
    },
  };
  await Promise.all(names.map((name) => start(name)));
  return hosts;
}

interface Everything {
  readonly containers: readonly unknown[];
  readonly volumes: readonly { readonly Name: string }[];
  readonly networks: readonly unknown[];
}

/** What `docker inspect` says about everything that a host has. Nothing may have touched it. */
export async function everythingOn({ docker }: Hosts, name: string): Promise<Everything> {
  const ids = async (...list: string[]) => (await docker(name, ...list)).split('\n').filter(Boolean).sort();
  const inspect = async (kind: string, found: readonly string[]) =>
    found.length === 0 ? [] : JSON.parse(await docker(name, kind, 'inspect', ...found));
  return {
    containers: await inspect('container', await ids('ps', '-aq', '--no-trunc')),
    volumes: await inspect('volume', await ids('volume', 'ls', '-q')),
    networks: await inspect('network', await ids('network', 'ls', '-q', '--no-trunc')),
  };
}
