import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { parseDocument } from 'yaml';
import { ON_SERVER, REMEDIATION_COMMANDS } from '../../src/model/commands.ts';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { DATA_PLANE_PROBE } from '../../src/providers/swarm/network/data-plane-script.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { createWorkspace, type Workspace } from '../support/real-cluster/controller-process.ts';
import { runAdvice } from '../support/run-advice.ts';
import { recordIfAsked } from '../support/vm-lab/recordings.ts';
import {
  addressOf,
  GUESTS,
  type Guest,
  LAB_DOCKER,
  on,
  openLab,
  PORT_RULE,
  plant,
  plantPortRule,
  responds,
  startSkepInLab,
  vmLab,
} from '../support/vm-lab/vm-lab.ts';

/**
 * Plants faults in real kernels, and fixes each with the command that skep prints. Attaches to a running lab, so `-t`
 * runs a single case in minutes. SKEP_TEST_RECORD=1 also replaces the recordings in test/support/vm-lab/recorded.
 * VM_DOCKER=29 runs the cases that read Docker's rules and tables on that version.
 */

const TIMEOUT_MS = 120_000;
/** The probes ignore younger tasks. */
const TASK_GRACE_MS = 30_000;
/** A probe continues in the guest after its controller has stopped. */
const PROBE_LIMIT_MS = 30_000;
const INGRESS = 'nsenter --net=/var/run/docker/netns/ingress_sbox';

let workspace: Workspace;
let closeLab: () => Promise<void>;
let controller: ReturnType<typeof startSkepInLab> | undefined;

const log = (text: string) => process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${text}\n`);
const record = (name: string) => recordIfAsked(LAB_DOCKER ? `${name}-${LAB_DOCKER}` : name);

/** All faults and network notices, as `kind nodes`. */
const alarmsOf = ({ unreached = [], notices = [] }: ClusterStatus): readonly string[] =>
  [
    ...unreached.map(({ kind, nodes }) => `${kind} ${nodes.join(' ')}`),
    ...notices.flatMap(({ kind, what }) =>
      /^(Port|Packets|Backends|Firewall|Leftover|VirtualIps|Conntrack|Subnet|Gossip|HostSick)/.test(kind)
        ? `${kind} ${what.match(/vm\d/)}`
        : [],
    ),
  ].sort();

/** Waits until the controller reports exactly these alarms. Returns the status and its advice. */
async function reported(...alarms: readonly string[]) {
  const started = Date.now();
  const expected = [...alarms].sort().join(', ');
  const { status } = await workspace.until(
    'lab',
    expected,
    (file) => alarmsOf(file.status).join(', ') === expected,
    TIMEOUT_MS,
  );
  log(`reported after ${Math.round((Date.now() - started) / 1_000)} s: ${expected}`);
  const advice = [
    ...(status.unreached ?? []).map(({ answer }) => answer),
    ...(status.notices ?? []).map(({ cure }) => cure),
  ];
  return { status, advice: advice.join('\n') };
}

const isHealthy = (status: ClusterStatus): boolean =>
  status.phase === 'Ready' &&
  alarmsOf(status).length === 0 &&
  [8080, 8081].every((port) => status.ports?.find((row) => row.port === port)?.answering.length === GUESTS.length);

async function untilHealthy(): Promise<void> {
  await workspace.until('lab', 'healthy', ({ status }) => isHealthy(status), TIMEOUT_MS);
  for (const guest of GUESTS)
    for (const path of ['/large', '/cgi-bin/api', '/cgi-bin/vault'])
      await eventually(`${path} loads through ${guest}`, 60_000, () => responds(guest, path));
}

async function doctor() {
  const { code, output } = await startSkepInLab(workspace, 'doctor', `root@${addressOf('vm1')}`).result;
  log(output);
  return { code, output: output.replace(/\s+/g, ' ') };
}

/** Beside the controller's probes, those of doctor can time out on emulated guests. */
async function doctorAlone() {
  controller?.child.kill('SIGTERM');
  await controller?.result;
  await sleep(PROBE_LIMIT_MS);
  const result = await doctor();
  controller = startSkepInLab(workspace, 'run');
  return result;
}

/** Waits for Docker too, which can take five minutes under emulation. */
async function reboot(guest: Guest): Promise<void> {
  await on(guest)('touch /run/before-reboot');
  await on(guest)('systemctl reboot').catch(() => {});
  await eventually(`Docker runs on ${guest} after its reboot`, 2 * TIMEOUT_MS, async () => {
    const state = await on(guest)('[ -e /run/before-reboot ] || systemctl is-active docker').catch(() => '');
    return state === 'active';
  });
}

async function setCare(network: 'Report' | 'Mend'): Promise<void> {
  const spec = parseDocument(readFileSync(join(workspace.specs, 'lab.yaml'), 'utf8'));
  spec.setIn(['spec', 'care', 'network'], network);
  await workspace.commit('lab.yaml', `${spec}`);
}

/** The IPVS service of `web` in the routing mesh. */
async function meshServiceOn(guest: Guest) {
  const table = await on(guest)(`${INGRESS} ipvsadm -ln`);
  return { mark: Number(/FWM +(\d+)/.exec(table)?.[1]), backend: /-> ([\d.]+):0/.exec(table)?.[1] ?? '' };
}

async function plantBackendFaults(stale: Guest, missing: Guest) {
  const [first, second] = await Promise.all([meshServiceOn(stale), meshServiceOn(missing)]);
  const backend = (mark: number, address: string): string => `-f ${mark} -r ${address}:0`;
  const [extra, lost] = [backend(first.mark, '10.0.0.250'), backend(second.mark, second.backend)];
  await plant(stale, `${INGRESS} ipvsadm -a ${extra} -m`, `${INGRESS} ipvsadm -d ${extra}`);
  await plant(missing, `${INGRESS} ipvsadm -d ${lost}`, `${INGRESS} ipvsadm -a ${lost} -m`);
  return [first, second] as const;
}

const plantNoForwarding = (guest: Guest, prefix = '') =>
  plant(guest, `${prefix} sysctl -w net.ipv4.ip_forward=0`, `${prefix} sysctl -w net.ipv4.ip_forward=1`);

beforeAll(async () => {
  workspace = await createWorkspace();
  closeLab = await openLab();
  const adopted = await startSkepInLab(
    workspace,
    'adopt',
    `root@${addressOf('vm1')}`,
    '--name',
    'lab',
    '--yes-i-know',
    'lab',
  ).result;
  expect(adopted).toMatchObject({ code: 0 });
  controller = startSkepInLab(workspace, 'run');
  await untilHealthy();
}, 3_600_000);

afterAll(async () => {
  if (controller) {
    await startSkepInLab(workspace, 'release', 'lab', '--yes-i-know', 'lab').result;
    log(controller.output());
  }
  await workspace?.remove();
  await closeLab?.();
});

describe('skep on real kernels', () => {
  beforeEach(untilHealthy);

  it('verifies the ports of a healthy swarm without opening a connection to the application', async () => {
    const container = await on('vm2')('docker ps -qf name=edge');
    const pid = await on('vm2')(`docker inspect -f '{{.State.Pid}}' ${container}`);
    const counters = () => on('vm2')(`awk '/^Tcp: [0-9]/ { print $7, $11 }' /proc/${pid}/net/snmp`);
    const [accepted, segments] = (await counters()).split(' ').map(Number);
    expect(await doctorAlone()).toEqual({
      code: 0,
      output: expect.stringContaining('✓ published ports 8080 (web) and 8081 (edge) answer on vm1, vm2 and vm3'),
    });
    const [acceptedAfter, segmentsAfter = 0] = (await counters()).split(' ').map(Number);
    expect(segmentsAfter).toBeGreaterThan(segments ?? 0);
    expect(acceptedAfter).toBe(accepted);
    await record('healthy');
  });

  it('names disabled forwarding, and a port that DOCKER-USER blocks', async () => {
    await Promise.all([plantPortRule('vm1'), plantNoForwarding('vm2'), plantNoForwarding('vm3', INGRESS)]);
    // The three faults together close the port on every server, so the rule is an outage, not only advice.
    const { status, advice } = await reported('PortLost vm1', 'ForwardingDisabled vm2', 'ForwardingDisabled vm3');
    expect(status.endpoints).toContain('8080 (web) not answering on 10.77.0.11, 10.77.0.12, 10.77.0.13');
    expect(await Promise.all(GUESTS.map((guest) => responds(guest)))).toEqual([false, false, false]);
    await record('forwarding');
    await runAdvice(advice, ON_SERVER.enableForwarding(), on('vm2'));
    await runAdvice(advice, ON_SERVER.enableForwarding('ingress_sbox'), on('vm3'));

    const probeAgain = () => on('vm1')('docker service update --detach --label-rm skep.probe web');
    onTestFinished(async () => void (await probeAgain()));
    await runAdvice(advice, REMEDIATION_COMMANDS.stopProbing('lab', 'web'), async (line) => {
      const [, command = '', ...args] = line.split(' ');
      expect(await startSkepInLab(workspace, command, ...args).result).toMatchObject({ code: 0 });
    });
    expect((await reported()).status.ports?.map(({ port }) => port)).toEqual([8081]);
    await runAdvice(advice, ON_SERVER.deleteUserRule(PORT_RULE), on('vm1'));
    await probeAgain();
    await untilHealthy();
  });

  it('names a stale backend, a missing backend and a leftover neighbor entry', async () => {
    const [stale, missing] = await plantBackendFaults('vm2', 'vm3');
    const ingress = await on('vm1')("docker network inspect -f '{{.Id}}' ingress");
    const namespace = await on('vm1')(`cd /var/run/docker/netns; ls -d -- *-${ingress.slice(0, 9)}*`);
    const entry = [
      ON_SERVER.restoreNeighbour(namespace, '10.0.0.251'),
      ON_SERVER.restoreFdbEntry(namespace, '10.0.0.251', addressOf('vm2')),
    ];
    await plant('vm1', entry.join('\n'), ON_SERVER.removeEntry(namespace, '10.0.0.251'));
    expect([await responds('vm2'), await responds('vm2'), await responds('vm2'), await responds('vm2')]).toContain(
      false,
    );
    const [{ code, output }] = await Promise.all([
      doctor(),
      reported('StaleBackend vm2', 'BackendsIncomplete vm3', 'LeftoverEntry vm1'),
    ]);
    expect(code).toBe(1);
    await record('backends');
    await runAdvice(output, ON_SERVER.removeBackend('ingress_sbox', stale.mark, '10.0.0.250'), on('vm2'));
    await runAdvice(output, ON_SERVER.addBackend('ingress_sbox', missing.mark, missing.backend), on('vm3'));
    await runAdvice(output, ON_SERVER.removeEntry(namespace, '10.0.0.251'), on('vm1'));
    await untilHealthy();
  });

  it('reports cleartext after nftables flushes the rules, and its advice prevents the next flush', async () => {
    const flushed = ['vm2', 'vm3'] as const;
    const undo = `mv /etc/nftables.conf.lab /etc/nftables.conf
      mkdir -p /etc/systemd/system/nftables.service.d; printf '[Service]\\nExecStop=\\n' >/etc/systemd/system/nftables.service.d/keep-rules.conf
      systemctl daemon-reload; systemctl stop nftables; rm -r /etc/systemd/system/nftables.service.d; systemctl daemon-reload
      iptables -t nat -S | grep -q 'dport 8080 ' || systemctl restart docker`;
    await Promise.all(
      flushed.map((guest) =>
        plant(guest, 'cp /etc/nftables.conf /etc/nftables.conf.lab; systemctl restart nftables', undo),
      ),
    );
    const started = Date.now();
    await workspace.until(
      'lab',
      'in cleartext',
      ({ status }) => status.unreached?.[0]?.kind === 'TrafficUnencrypted',
      TIMEOUT_MS,
    );
    log(`cleartext reported after ${Math.round((Date.now() - started) / 1_000)} s`);
    const kinds = ['TrafficUnencrypted', 'FirewallRulesMissing', 'FirewallFlushesRules'];
    const { advice } = await reported(...flushed.flatMap((guest) => kinds.map((kind) => `${kind} ${guest}`)));
    await record('flushed');
    expect.soft(await responds('vm2'), 'only docker-proxy forwards without rules').toBe(LAB_DOCKER === '29');
    await Promise.all(
      flushed.map(async (guest) => {
        await runAdvice(advice, ON_SERVER.flushOwnTablesOnly('/etc/nftables.conf', ['inet filter']), on(guest));
        await runAdvice(advice, ON_SERVER.keepRulesOnStop(), on(guest));
        await runAdvice(advice, ON_SERVER.restartEngine(), on(guest));
      }),
    );
    await untilHealthy();
    for (const guest of flushed) {
      await on(guest)('systemctl restart nftables && systemctl reload nftables && nft list table inet filter');
      expect(await responds(guest, '/cgi-bin/vault')).toBe(true);
    }
  });

  it.runIf(LAB_DOCKER === '29')('names the process that keeps Docker from publishing a port', async () => {
    const stopProcess = 'systemctl stop squatter';
    await plant('vm2', 'systemd-run --collect --unit squatter busybox httpd -f -p 8090 -h /srv', stopProcess);
    await plant(
      'vm1',
      'docker service create --quiet --no-resolve-image --name late --publish 8090:8080 skep-test/service:lab',
      'docker service rm late',
    );
    await sleep(TASK_GRACE_MS);
    expect(await Promise.all(GUESTS.map((guest) => responds(guest, '/', 8090)))).toEqual([true, false, true]);
    const { code, output } = await doctor();
    await record('port-in-use');
    expect.soft(code).toBe(1);
    expect.soft(output).toContain('a process on vm2 listens on port 8090, so Docker has not published late there');
    expect.soft(output).toContain('stop that process and then restart the service');
    expect.soft(output).not.toContain(ON_SERVER.restartEngine());
    await on('vm2')(stopProcess);
    await on('vm1')('docker service update --quiet --force late');
    await eventually('the service answers through vm2', 30_000, () => responds('vm2', '/', 8090));
  });

  it.skipIf(LAB_DOCKER)('names dropped ESP packets', async () => {
    const peers = [addressOf('vm1'), addressOf('vm3')];
    await plant(
      'vm2',
      'iptables -I INPUT -p esp -j DROP',
      `iptables -D INPUT -p esp -j DROP; iptables -D INPUT -s ${peers} -p esp -j ACCEPT`,
    );
    // While the controller confirms the fault, a second set of probes overloads the emulated guests.
    await reported('EncryptedLost vm2');
    const { output } = await doctor();
    const printed = /on vm2: iptables -I INPUT -s (\S+) -p esp/.exec(output)?.[1]?.split(',') ?? [];
    expect([...printed].sort()).toEqual(peers);
    await runAdvice(output, ON_SERVER.allowEsp(printed), on('vm2'));
    await untilHealthy();
  });

  it.skipIf(LAB_DOCKER)('names an MTU mismatch', async () => {
    const setMtu = (bytes: number) => vmLab(['exec', 'ip', 'link', 'set', 'tap2', 'mtu', `${bytes}`]);
    onTestFinished(async () => void (await setMtu(1500)));
    await setMtu(1400);
    const { status } = await reported('PacketsTooLarge vm2');
    expect(status.notices?.map(({ what }) => what).join()).toContain('carries overlay packets of 1400 bytes');
    await setMtu(1500);
    await untilHealthy();
  });

  it('names a server that boots without IPVS', async () => {
    const file = '/etc/modprobe.d/no-ipvs.conf';
    await plant(
      'vm2',
      `echo 'install ip_vs /bin/false' >${file}`,
      `rm ${file}; [ -e /proc/net/ip_vs ] || { modprobe ip_vs; systemctl restart docker; }`,
    );
    await reboot('vm2');
    const { advice } = await reported('IpvsUnavailable vm2');
    expect(await responds('vm2')).toBe(false);
    await record('no-ipvs');
    const canLoadIpvs = async () =>
      (await on('vm2')(`has() { false; }${DATA_PLANE_PROBE}host_state`)).includes('ipvs-loadable');
    expect(await canLoadIpvs()).toBe(false);
    await runAdvice(advice, ON_SERVER.unblockIpvs(file), on('vm2'));
    expect(await canLoadIpvs()).toBe(true);
    await runAdvice(advice, ON_SERVER.loadModule('ip_vs'), on('vm2'));
    await runAdvice(advice, ON_SERVER.restartEngine(), on('vm2'));
    await untilHealthy();
  });

  it('repairs load balancers without a restart, and leaves what an operator may have closed', async () => {
    await setCare('Mend');
    onTestFinished(() => setCare('Report'));
    const tasks = () => on('vm1')('docker service ps -q web api vault edge | sort');
    const before = await tasks();
    await Promise.all([plantPortRule('vm1'), plantNoForwarding('vm2'), plantNoForwarding('vm3', INGRESS)]);
    await plantBackendFaults('vm2', 'vm3');
    await workspace.until(
      'lab',
      'repairing',
      ({ status }) => alarmsOf(status).includes('StaleBackend vm2'),
      TIMEOUT_MS,
    );
    await reported('PortFiltered vm1', 'ForwardingDisabled vm2', 'BackendsIncomplete vm3');
    expect(await Promise.all(GUESTS.map((guest) => responds(guest)))).toEqual([false, false, true]);
    expect(await tasks()).toBe(before);
    await on('vm1')(ON_SERVER.deleteUserRule(PORT_RULE));
    await on('vm2')(ON_SERVER.enableForwarding());
  });
});

describe('a server with `ufw limit ssh`', () => {
  it("rejects a manager's sixth connection, and none after the manual's exemption", async () => {
    const manual = readFileSync(new URL('../../docs/requirements.md', import.meta.url), 'utf8');
    const exemption = /`(ufw prepend .*?)`/.exec(manual)?.[1] ?? 'false';
    const acceptedOfEight = () =>
      on('vm1')(`for i in $(seq 8); do bash -c 'head -n 1 </dev/tcp/${addressOf('vm3')}/22'; done | wc -l`);
    await plant(
      'vm3',
      `echo 'PerSourcePenalties no' >/etc/ssh/sshd_config.d/ufw.conf; systemctl reload ssh
      ufw default allow incoming; ufw allow from 10.77.0.1; ufw limit ssh; ufw --force enable`,
      'ufw --force reset; iptables -P FORWARD DROP; rm /etc/ssh/sshd_config.d/ufw.conf; systemctl reload ssh',
    );
    expect(await acceptedOfEight()).toBe('5');
    await on('vm3')(exemption.replace('MANAGER_ADDRESS', addressOf('vm1')));
    expect(await acceptedOfEight()).toBe('8');
  });
});
