import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ON_SERVER } from '../../src/model/commands.ts';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { type Received, startReceiver } from '../support/outage-drill/observer.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { runAdvice } from '../support/run-advice.ts';
import { log } from '../support/vm-lab/load.ts';
import { type ManagedLab, manageLab, untilSucceeds } from '../support/vm-lab/managed-lab.ts';
import {
  addressOf,
  GUESTS,
  type Guest,
  on,
  plant,
  plantPortRule,
  responds,
  startInLab,
  startSkepInLab,
  vmLab,
} from '../support/vm-lab/vm-lab.ts';

/**
 * Faults in real kernels that leave every node Ready. Each must reach a webhook receiver with its name. Independent faults
 * overlap on different guests. Attaches to a running lab, so `-t` runs a single case.
 */

const QUIET_MINUTES = Number(process.env.SKEP_TEST_QUIET_MINUTES ?? 30);
/** Under emulation, the checks are slow and therefore rare. */
const LIMIT_MS = 330_000;
const RECEIVER_PORT = 7600;

let lab: ManagedLab;
let receiver: Awaited<ReturnType<typeof startReceiver>>;
let relay: ReturnType<typeof startInLab> | undefined;
const directory = mkdtempSync(join(tmpdir(), 'skep-alerts-'));

const messagesSince = (since: number): readonly Received[] => receiver.messages.filter(({ at }) => at >= since);

/** Waits until each `REASON SUBJECT` pattern has been notified. Returns the text of all messages since then. */
async function notified(since: number, ...patterns: readonly string[]): Promise<string> {
  const messageOf = (pattern: string) =>
    messagesSince(since).find(({ problems }) => problems.some((problem) => new RegExp(`^${pattern}$`).test(problem)));
  while (!patterns.every(messageOf) && Date.now() < since + LIMIT_MS) await sleep(1_000);
  const text = messagesSince(since)
    .map((message) => message.text)
    .join('\n');
  log(text);
  for (const pattern of patterns)
    log(`${pattern}: notified after ${Math.round(((messageOf(pattern)?.at ?? Number.NaN) - since) / 1_000)} s`);
  const missing = patterns.filter((pattern) => !messageOf(pattern));
  if (missing.length > 0) {
    const { because, notices, unreached, ports } = (await lab.workspace.statusOf('lab'))?.status ?? {};
    log(JSON.stringify({ because, notices, unreached, ports }));
  }
  expect.soft(missing).toEqual([]);
  return text;
}

const answersEverywhere = ({ ports }: ClusterStatus): boolean =>
  [8080, 8081].every((port) => ports?.find((row) => row.port === port)?.answering.length === GUESTS.length);
const untilAnswering = () => lab.until('answering on all nodes', answersEverywhere);

async function doctor() {
  const { code, output } = await startSkepInLab(lab.workspace, 'doctor', `root@${addressOf('vm1')}`).result;
  log(output);
  return { code, output: output.replace(/\s+/g, ' ') };
}

/** A shell whose connection stays open, for a guest that will accept no new one. */
function openShell(guest: Guest): (script: string) => Promise<void> {
  const shell = startInLab('ssh', guest, 'sh');
  onTestFinished(() => void shell.stdin.end());
  const lines = createInterface(shell.stdout);
  return async (script) => {
    shell.stdin.write(`{ ${script}\n} >/dev/null </dev/null; echo $?\n`);
    expect(await once(lines, 'line')).toEqual(['0']);
  };
}

/** Runs a Perl program with sockets in the systemd unit `sockets`, which holds them open. */
const holdSockets = (program: string): string =>
  `rm -f /run/sockets; systemd-run --unit=sockets perl -MIO::Socket::INET -e '${program}; open F, ">/run/sockets"; sleep'
  until [ -e /run/sockets ]; do sleep 1; done`;

/** A client in another subnet that keeps sending requests. They arrive on `eth0`, and the replies leave on a second interface. */
async function startRemoteClient(guest: Guest) {
  const address = '192.168.77.200';
  const bridge = await vmLab(['exec', 'cat', '/sys/class/net/br0/address']);
  await vmLab(['exec', 'ip', 'address', 'replace', `${address}/32`, 'dev', 'br0']);
  await plant(
    guest,
    `sysctl -w net.ipv4.conf.all.rp_filter=0
    ip link add alt link eth0 type macvlan; ip link set alt arp off up
    ip neighbor replace ${address} lladdr ${bridge} dev alt; ip route add ${address} dev alt`,
    'ip link del alt; sysctl -w net.ipv4.conf.all.rp_filter=0',
  );
  const request = () => responds(guest, '/', 8081, addressOf(guest), address);
  const timer = setInterval(request, 4_000);
  onTestFinished(() => clearInterval(timer));
  return { responds: request };
}

const failExt4 = (mount: string): string =>
  `mount -o remount,errors=remount-ro ${mount}; echo test >/sys/fs/ext4/$(basename "$(findmnt -no SOURCE ${mount})")/trigger_fs_error`;

/** The CPU time of everything that runs over SSH, in ms. */
const sshCpuMs = async (guest: Guest): Promise<number> =>
  Number((await on(guest)('head -n 1 /sys/fs/cgroup/system.slice/ssh.service/cpu.stat')).split(' ')[1]) / 1_000;

beforeAll(async () => {
  const [socket, notifyFile] = [join(directory, 'receiver'), join(directory, 'notify')];
  receiver = await startReceiver(socket);
  writeFileSync(notifyFile, '', { mode: 0o600 });
  lab = await manageLab('--notify-file', notifyFile);
  relay = startInLab('socat', `TCP-LISTEN:${RECEIVER_PORT},bind=127.0.0.1,reuseaddr,fork`, `UNIX-CONNECT:${socket}`);
  await lab.set('alerts', { delay: '30s' });
  await lab.until('using the delay', ({ alerts }) => alerts !== undefined);
  writeFileSync(notifyFile, `json http://127.0.0.1:${RECEIVER_PORT}/\n`);
  await eventually('the first message', 90_000, async () => receiver.messages.length > 0);
  await untilAnswering();
}, 1_800_000);

afterAll(async () => {
  relay?.kill();
  receiver?.stop();
  await lab?.close();
  await removeFolder(directory);
});

describe('alerts on real kernels', () => {
  it('are not sent for a healthy swarm, idle and then under load', {
    timeout: (QUIET_MINUTES + 10) * 60_000,
  }, async () => {
    const halfMs = QUIET_MINUTES * 30_000;
    const [faults, notices] = [new Set<string>(), new Set<string>()];
    async function watch(during: () => Promise<unknown>): Promise<void> {
      for (const end = Date.now() + halfMs; Date.now() < end; await Promise.all([during(), sleep(1_000)])) {
        const { status } = (await lab.workspace.statusOf('lab')) ?? {};
        for (const { kind } of status?.unreached ?? []) faults.add(kind);
        for (const { kind, what } of status?.notices ?? [])
          (/^(Port|Packets|Backends|Conntrack|Subnet|Gossip|ReversePath|HostSick)/.test(kind) ? faults : notices).add(
            what,
          );
      }
    }
    const before = await Promise.all(GUESTS.map(sshCpuMs));
    await watch(async () => {});
    const after = await Promise.all(GUESTS.map(sshCpuMs));
    const shares = after.map((ms, i) => `${(((ms - (before[i] ?? 0)) / halfMs) * 100).toFixed(1)}%`);
    log(`CPU time of SSH and the checks, of an emulated core: ${shares.join(', ')}`);
    await on('vm3')(`timeout ${halfMs / 1_000} sh -c 'while :; do :; done' >/dev/null 2>&1 </dev/null &`);
    const results: boolean[] = [];
    const paths = ['/large', '/cgi-bin/api', '/cgi-bin/vault'];
    await watch(async () => results.push(...(await Promise.all(GUESTS.map((guest, i) => responds(guest, paths[i]))))));
    log(`${results.filter((isOk) => !isOk).length} of ${results.length} requests failed; ${[...notices].join('; ')}`);
    expect([...faults, ...receiver.messages.slice(1).map(({ text }) => text)]).toEqual([]);
  });

  it("name a full conntrack table, a manager's full disk, and a LAN that overlaps ingress", async () => {
    const lanClient = (how: string) => vmLab(['exec', 'ip', 'address', how, '10.0.0.200/24', 'dev', 'br0']);
    const max = await on('vm2')('sysctl -n net.netfilter.nf_conntrack_max');
    const shell = openShell('vm2');
    onTestFinished(() => shell(`systemctl stop sockets; sysctl -w net.netfilter.nf_conntrack_max=${max}`));
    onTestFinished(async () => void (await lanClient('del')));
    const since = Date.now();
    await Promise.all([
      plant('vm1', 'fallocate -l $(df -B1 --output=avail / | tail -n 1) /filler', 'rm /filler'),
      shell(`${holdSockets('push @all, IO::Socket::INET->new(LocalAddr => "127.0.0.1:7000", Listen => 999), map { IO::Socket::INET->new("127.0.0.1:7000") } 1 .. 300')}
        sysctl -w net.netfilter.nf_conntrack_max=256`),
      plant('vm3', 'ip address add 10.0.0.112/24 dev eth0', 'ip address del 10.0.0.112/24 dev eth0'),
      lanClient('add'),
    ]);
    const fromLan = (port: number) => responds('vm3', '/', port, '10.0.0.112');
    expect.soft(await Promise.all([responds('vm2'), fromLan(8080), fromLan(8081)])).toEqual([false, false, true]);
    const text = await notified(since, 'DiskFull vm1', 'ConntrackFull vm2', 'SubnetOverlap vm3');
    expect.soft((await lab.workspace.statusOf('lab'))?.status.phase).toBe('Degraded');
    expect.soft(text).not.toMatch(/too busy|firewall/);
    expect
      .soft(await doctor())
      .toEqual({ code: 1, output: expect.stringMatching(/overlaps.*conntrack|conntrack.*overlaps/) });
    await runAdvice(text, ON_SERVER.resizeConntrack(262_144), shell);
    await untilAnswering();
    expect(await responds('vm2', '/', 8081)).toBe(true);
  });

  it("name a blocked gossip port, a port that takes a host process's clients, and strict rp_filter", async () => {
    const remote = await startRemoteClient('vm3');
    expect.soft(await remote.responds()).toBe(true);
    const rule = 'INPUT -p tcp --dport 7946 -j DROP';
    const peers = [addressOf('vm1'), addressOf('vm3')];
    const since = Date.now();
    await Promise.all([
      plant(
        'vm2',
        `iptables -A ${rule}`,
        `iptables -D ${rule}; iptables -D INPUT -s ${peers} -p tcp --dport 7946 -j ACCEPT`,
      ),
      plant(
        'vm1',
        `${holdSockets('push @all, IO::Socket::INET->new(LocalPort => 8082, Listen => 9)')}
        docker service create --detach --no-resolve-image --name late --constraint node.hostname==vm3 --publish 8082:8080 skep-test/service:lab`,
        'docker service rm late; systemctl stop sockets',
      ),
      plant('vm3', 'sysctl -w net.ipv4.conf.eth0.rp_filter=1', 'sysctl -w net.ipv4.conf.eth0.rp_filter=0'),
    ]);
    const text = await notified(since, 'GossipPortBlocked vm2', 'PortShadowed late', 'ReversePathDrops vm3');
    expect.soft(await Promise.all([responds('vm1', '/', 8082), remote.responds()])).toEqual([true, false]);
    await runAdvice(text, ON_SERVER.loosenReversePathFilter(), on('vm3'));
    expect.soft(await remote.responds()).toBe(true);
    await runAdvice(text, ON_SERVER.openPort(7946, 'tcp', peers), on('vm2'));
    await untilAnswering();
  });

  it('name a port that answers nowhere any more and a read-only root, and a restart resolves neither', async () => {
    const since = Date.now();
    await Promise.all(GUESTS.map(plantPortRule));
    await plant('vm3', 'echo u >/proc/sysrq-trigger', 'mount -o remount,rw /');
    await notified(since, 'PortLost web', 'DiskReadOnly vm3');
    const restartedAt = Date.now();
    const term = (await lab.workspace.statusOf('lab'))?.status.controller?.term;
    await lab.restartController();
    const { notices } = await lab.until(
      'probed by the next controller',
      ({ controller, ports = [] }) => controller?.term !== term && ports.some(({ failing }) => failing.length > 0),
    );
    expect(notices).toContainEqual(expect.objectContaining({ kind: 'PortLost' }));
    await sleep(45_000);
    const mentions = ({ text, ended }: Received) => ended.length > 0 || /PortLost|DiskReadOnly/.test(text);
    expect(messagesSince(restartedAt).filter(mentions)).toEqual([]);
  });

  it("name an ingress subnet that contains the swarm's own addresses, and blame no firewall", async () => {
    const moveIngress = async (command: string) => {
      await on('vm1')('docker service update --detach --no-resolve-image --replicas 0 --publish-rm 8080 web');
      await untilSucceeds(
        'vm1',
        `docker network inspect ingress || docker network create -d overlay --ingress ingress\n${command}`,
      );
      await on('vm1')('docker service update --quiet --no-resolve-image --replicas 2 --publish-add 8080:8080 web');
    };
    const since = Date.now();
    onTestFinished(() => moveIngress(ON_SERVER.recreateIngress('ingress', '10.0.0.0/24')), 600_000);
    await moveIngress(ON_SERVER.recreateIngress('ingress', '10.77.0.0/24'));
    expect(await responds('vm2')).toBe(false);
    const text = await notified(since, 'SubnetOverlap');
    expect(text).toContain('overlaps 10.77.0.0/24 in the network of vm1, vm2 and vm3');
    expect(JSON.stringify([text, (await lab.workspace.statusOf('lab'))?.status.notices])).not.toMatch(
      /PortFiltered|firewall probably/,
    );
  });

  it("name an ext4 error on Docker's own disk, and one on the root file system", async () => {
    const powerCycle = (guest: Guest) => vmLab(['off', guest]).then(() => vmLab(['on', guest]));
    onTestFinished(async () => void (await Promise.all([powerCycle('vm2'), powerCycle('vm3')])), 600_000);
    await on('vm2')(`mountpoint -q /var/lib/docker || {
      systemctl stop docker.socket docker; mkfs.ext4 -qF -d /var/lib/docker /var/tmp/docker.img 1G
      mount -o loop /var/tmp/docker.img /var/lib/docker; systemctl start docker; }`);
    await lab.until(
      'healthy',
      (status) => answersEverywhere(status) && !status.nodes.some(({ signs }) => signs?.includes('DiskReadOnly')),
    );
    const since = Date.now();
    await Promise.all([on('vm2')(failExt4('/var/lib/docker')), on('vm3')(failExt4('/')).catch(() => {})]);
    const text = await notified(since, 'DiskReadOnly vm2', '(DiskReadOnly|HostChecksFail) vm3');
    expect.soft(text).toContain('/var/lib/docker is read-only');
    expect(await doctor()).toEqual({ code: 1, output: expect.stringContaining('/var/lib/docker is read-only') });
  });
});
