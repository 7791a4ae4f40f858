import { describe, expect, it } from 'vitest';
import { remedyForFault } from '../../../src/controller/plan/network-faults.ts';
import { ON_SERVER } from '../../../src/model/commands.ts';
import { describeSteps } from '../../../src/model/diagnosis.ts';
import { skipAll } from '../../../src/model/hosts/skipped-check.ts';
import { canDetect } from '../../../src/model/network/can-detect.ts';
import { diagnoseNetwork } from '../../../src/model/network/diagnose.ts';
import { answeredPortsAfter, portsToProbe } from '../../../src/model/network/ports.ts';
import { networkRemediationsOf } from '../../../src/model/network/remediations.ts';
import type { ProbeRound } from '../../../src/model/network/server-state.ts';
import type { NetworkService } from '../../../src/model/network.ts';
import { readRecording, replay } from '../../support/vm-lab/recordings.ts';

/** The recordings are from real kernels, with Docker 26 on vm1 and vm2, and Docker 28 on vm3. */

type Edit = (output: string, server: string) => string;

const recorded = (name: string, edit?: Edit): ProbeRound => replay(readRecording(name), edit);

/** Replaces text in the output of these servers. Fails if there is nothing to replace. */
const replacing =
  (servers: RegExp, pattern: RegExp, replacement: string): Edit =>
  (output, server) => {
    if (!servers.test(server)) return output;
    expect(output).toMatch(pattern);
    return output.replace(pattern, replacement);
  };

const withService = (round: ProbeRound, name: string, changes: Partial<NetworkService>): ProbeRound => ({
  ...round,
  swarm: {
    ...round.swarm,
    services: round.swarm.services.map((service) => (service.name === name ? { ...service, ...changes } : service)),
  },
});

function summarize(round: ProbeRound) {
  const { faults, ports } = diagnoseNetwork(round);
  const nameOf = (id: string) => round.swarm.servers.find((server) => server.id === id)?.name;
  const portsWhere = (isAnswering: boolean) =>
    ports
      .flatMap((status) => (status.isAnswering === isAnswering ? `${nameOf(status.server)}:${status.port}` : []))
      .sort();
  return {
    faults: faults.map(({ kind, servers }) => `${kind} ${servers.map(nameOf).sort().join(' ')}`).sort(),
    answering: portsWhere(true),
    failing: portsWhere(false),
  };
}

const faultOf = (round: ProbeRound, kind: string, server = '') =>
  diagnoseNetwork(round).faults.find((fault) => fault.kind === kind && fault.saw.includes(server));

const ALL_PORTS = ['vm1:8080', 'vm1:8081', 'vm2:8080', 'vm2:8081', 'vm3:8080', 'vm3:8081'];
const ANY = /vm/;

describe('a healthy swarm', () => {
  it('has no fault and no skipped check, and every port answers', () => {
    const round = recorded('healthy');
    expect(summarize(round)).toEqual({ faults: [], answering: ALL_PORTS, failing: [] });
    expect([...round.findings.values()].flatMap(({ unknown = [] }) => unknown)).toEqual([]);
  });

  it('was recorded with Docker 26 and 28', () => {
    const versions = readRecording('healthy').servers.map(({ versions }) => versions.slice(0, 2));
    expect(new Set(versions)).toEqual(new Set(['26', '28']));
  });
});

describe('a published port', () => {
  const withReply = (reply: string): ProbeRound =>
    recorded('healthy', replacing(/vm[13]/, /reply 10.77.0.12 8080 .*/g, reply && `reply 10.77.0.12 8080 ${reply}`));

  it("does not count as answering if dockerd's own socket accepts the connection", () => {
    const { answering, faults } = summarize(withReply('accepted 64'));
    expect([answering.includes('vm2:8080'), faults]).toEqual([false, []]);
  });

  it.each([
    ['', 'PortFiltered vm2'],
    ['reset 64', 'PortFiltered vm2'],
    ['reset 62', 'PortNotListening vm2'],
  ])('gives a notice if the reply is "%s" and no fault explains it', (reply, notice) => {
    expect(summarize(withReply(reply))).toMatchObject({ faults: [notice], failing: ['vm2:8080'] });
  });

  it('answers if one of its two probes succeeds', () => {
    const round = recorded('healthy', replacing(/vm1/, /reply 10.77.0.12 8080 .*/g, ''));
    expect(summarize(round)).toEqual({ faults: [], answering: ALL_PORTS, failing: [] });
  });

  it('is lost if it answered earlier, and now answers on no server', () => {
    const web = recorded('healthy').swarm.services.find(({ name }) => name === 'web');
    const answeredPorts = [`${web?.id} 8080`];
    const everywhere = recorded('healthy', replacing(ANY, /reply \S+ 8080 .*/g, ''));
    expect(summarize(everywhere).faults).toEqual(['PortFiltered vm1 vm2 vm3']);
    expect(summarize({ ...everywhere, answeredPorts }).faults).toEqual(['PortLost vm1 vm2 vm3']);
    expect(summarize({ ...withReply(''), answeredPorts }).faults).toEqual(['PortFiltered vm2']);
  });

  it('stays lost while one server is too busy to tell', () => {
    const answeredPorts = answeredPortsAfter(recorded('healthy'), diagnoseNetwork(recorded('healthy')).ports);
    const round = recorded('healthy', (output, guest) =>
      output.replace(/reply \S+ 8080 .*/g, guest === 'vm3' ? 'busy' : ''),
    );
    expect(summarize({ ...round, answeredPorts }).faults).toEqual(['PortLost vm1 vm2']);
  });

  it('is remembered as having answered until its service is no longer probed', () => {
    const round = recorded('healthy');
    const answeredPorts = answeredPortsAfter(round, diagnoseNetwork(round).ports);
    expect(answeredPortsAfter({ ...round, answeredPorts }, [])).toHaveLength(2);
    const optedOut = withService({ ...round, answeredPorts }, 'web', { isProbeDisabled: true });
    expect(answeredPortsAfter(optedOut, [])).toEqual([expect.stringMatching(/ 8081$/)]);
  });

  it('of the routing mesh is reported if a process on a server listens on it too', () => {
    const listening = (port: number) =>
      recorded('healthy', (output, guest) => (guest === 'vm2' ? `${output}\nlistens ${port.toString(16)}` : output));
    expect(summarize(listening(8080)).faults).toEqual(['PortShadowed vm2']);
    // In host mode, the listener is docker-proxy.
    expect(summarize(listening(8081)).faults).toEqual([]);
  });

  it('may lose clients to strict reverse path filtering, which is reported only while it drops packets', () => {
    const dropped = (count: number) =>
      recorded('healthy', (output, guest) =>
        guest === 'vm2' ? `${output}\nstate host reverse-path-drops ${count}` : output,
      );
    const faultsAfter = ({ findings }: ProbeRound, round: ProbeRound) =>
      summarize({ ...round, previousFindings: findings }).faults;
    expect(faultsAfter(dropped(7), dropped(9))).toEqual(['ReversePathDrops vm2']);
    expect(faultsAfter(dropped(9), dropped(9))).toEqual([]);
    expect(faultsAfter(recorded('healthy'), dropped(9))).toEqual([]);
  });

  it('gives no notice while its service is updated, or while Docker on that server is not readable', () => {
    expect(summarize(withService(withReply(''), 'web', { isUpdating: true })).faults).toEqual([]);
    const round = withReply('');
    const findings = new Map([...round.findings].map(([id, { dataPlane: _, ...rest }]) => [id, rest]));
    expect(summarize({ ...round, findings }).faults).toEqual([]);
  });

  it('is not probed if its service opts out, has no task, or publishes in host mode elsewhere', () => {
    const round = recorded('healthy');
    const probed = (name: string, changes: Partial<NetworkService>) => {
      const { swarm } = withService(round, name, changes);
      return swarm.servers.flatMap(({ id }) => portsToProbe(id, swarm).map(({ port }) => port)).sort();
    };
    expect(probed('web', { isProbeDisabled: true })).toEqual([8081, 8081, 8081]);
    expect(probed('web', { tasks: [] })).toEqual([8081, 8081, 8081]);
    const tasks = round.swarm.services.find(({ name }) => name === 'edge')?.tasks.slice(0, 1) ?? [];
    expect(probed('edge', { tasks })).toEqual([8080, 8080, 8080, 8081]);
  });
});

describe('disabled forwarding and a rule in DOCKER-USER', () => {
  it('are named for each server', () => {
    expect(summarize(recorded('forwarding'))).toEqual({
      faults: ['ForwardingDisabled vm2', 'ForwardingDisabled vm3', 'PortFiltered vm1'],
      answering: ['vm1:8081', 'vm3:8081'],
      failing: ['vm1:8080', 'vm2:8080', 'vm2:8081', 'vm3:8080'],
    });
  });

  it("can be repaired only in Docker's own namespace", () => {
    const repairs = diagnoseNetwork(recorded('forwarding')).faults.flatMap(({ repair = [] }) => repair);
    expect(repairs).toEqual([ON_SERVER.enableForwarding('ingress_sbox')]);
  });

  it.each([
    ['names the port', '--dport 8080', true],
    ['names the port before DNAT', '--ctorigdstport 8080', true],
    ['names another port', '--dport 80800', false],
    ['admits some clients', '! -s 192.0.2.0/24 --dport 8080', false],
    ['exempts the port', '! --dport 8080', false],
    ['contains shell syntax', '--dport 8080 -m comment --comment "$(reboot)"', false],
  ])('prints the deletion of a rule that %s: %s, %s', (_, match, isPrinted) => {
    const round = recorded('forwarding', (output) => output.replace('--dport 8080 -j DROP', () => `${match} -j DROP`));
    const commands = faultOf(round, 'PortFiltered')?.fixes?.map(({ command }) => command);
    expect(commands?.some((command) => command?.startsWith('iptables -D DOCKER-USER'))).toBe(isPrinted);
  });
});

describe('IPVS backends', () => {
  const backendFaults = (round: ProbeRound) => summarize(round).faults.filter((fault) => fault.includes('Backend'));
  const STALE = 'StaleBackend vm2';

  it('are compared with the running tasks', () => {
    const round = recorded('backends');
    expect(backendFaults(round)).toEqual(['BackendsIncomplete vm3', STALE]);
    expect(faultOf(round, 'StaleBackend')?.repair).toEqual([
      expect.stringMatching(/ipvsadm -d -f \d+ -r 10.0.0.250:0$/),
    ]);
    expect(faultOf(round, 'BackendsIncomplete')?.repair).toBeUndefined();
    const empty = recorded('backends', replacing(/vm3/, /state ingress_sbox +-> 0A.*/g, ''));
    const addition = expect.stringMatching(/ipvsadm -a -f \d+ -r 10.0.0.\d+:0 -m/);
    expect(faultOf(empty, 'MissingBackend')?.repair).toEqual([addition, addition]);
  });

  it('are not repaired without ipvsadm', () => {
    const fault = faultOf(recorded('backends', replacing(ANY, /state host ipvsadm/, '')), 'StaleBackend');
    expect([fault?.repair, fault?.fixes?.[0]?.description]).toEqual([undefined, 'install the package ipvsadm on vm2']);
  });

  it('are not stale with weight 0, or if a starting task has the address', () => {
    expect(backendFaults(recorded('backends', replacing(/vm2/, /(0A0000FA:0000 +Masq +)1/, '$10')))).not.toContain(
      STALE,
    );
    const round = recorded('backends');
    const ingress = round.swarm.networks.find(({ isIngress }) => isIngress)?.id ?? '';
    const startingAddresses = [{ [ingress]: '10.0.0.250' }];
    expect(backendFaults(withService(round, 'web', { startingAddresses }))).not.toContain(STALE);
  });

  it('are ignored during an update, for new tasks and on a busy server', () => {
    const round = recorded('backends');
    expect(backendFaults(withService(round, 'web', { isUpdating: true }))).toEqual([]);
    expect(backendFaults({ ...round, now: 0 })).toEqual([]);
    expect(backendFaults(recorded('backends', (output) => `${output}\nbusy`))).toEqual([]);
  });

  it("are not missing if the task's server does not respond", () => {
    const round = recorded('healthy', replacing(/vm1/, /state \w+ +-> [0-9A-F]{8}:.*/g, ''));
    expect(backendFaults(round)).toContain('MissingBackend vm1');
    const vm1 = round.swarm.servers.find(({ name }) => name === 'vm1')?.id;
    const services = round.swarm.services.map((service) => ({
      ...service,
      tasks: service.tasks.filter(({ server }) => server !== vm1),
    }));
    const findings = new Map([...round.findings].filter(([id]) => id === vm1));
    expect(backendFaults({ ...round, swarm: { ...round.swarm, services }, findings })).toEqual([]);
  });
});

describe('a repaired neighbor entry', () => {
  it('is left over once no task has its address', () => {
    const round = recorded('backends');
    expect(faultOf(round, 'LeftoverEntry')?.repair).toEqual([
      expect.stringMatching(/netns\/\d+-\w+ .*ip neigh del 10.0.0.251/),
    ]);
    const ingress = round.swarm.networks.find(({ isIngress }) => isIngress)?.id ?? '';
    const reused = withService(round, 'web', { startingAddresses: [{ [ingress]: '10.0.0.251' }] });
    expect(faultOf(reused, 'LeftoverEntry')).toBeUndefined();
  });
});

describe('a flushed firewall', () => {
  it('is reported as cleartext and dead ports, and not as a missing kernel module', () => {
    const { faults, answering } = summarize(recorded('flushed'));
    const kinds = ['FirewallFlushesRules', 'FirewallRulesMissing', 'TrafficUnencrypted'];
    expect(faults).toEqual(kinds.flatMap((kind) => [`${kind} vm2`, `${kind} vm3`]));
    expect(answering).toEqual(['vm1:8080', 'vm1:8081']);
  });

  it('is to be fixed only after services are pinned to their data', () => {
    const round = recorded('flushed');
    const vault = round.swarm.services.find(({ name }) => name === 'vault')?.id;
    const fault = faultOf(round, 'TrafficUnencrypted', 'vm2');
    const fixes = fault && networkRemediationsOf(fault, round.swarm, (id) => (id === vault ? 'vm2' : null));
    expect(fixes?.map(({ command }) => command)).toEqual([
      expect.stringContaining('node.hostname==vm2 vault'),
      ON_SERVER.restartEngine(),
    ]);
  });

  it('is never repaired', () => {
    expect(diagnoseNetwork(recorded('flushed')).faults.filter(({ repair }) => repair)).toEqual([]);
  });

  it.each([
    ['its DNAT rule', /.*DOCKER-INGRESS.*--dport 8080 -j DNAT.*/],
    ['the jump to the nat chain', /.*-A PREROUTING .* -j DOCKER-INGRESS/],
    ['the jump to the filter chain', /.*-A (DOCKER-)?FORWARD -j DOCKER-INGRESS/],
  ])('is detected if a port has lost only %s, unless a task answers', (_, rule) => {
    const withoutRule = replacing(/vm[23]/, rule, '');
    const faultsWith = (reply: string) =>
      summarize(
        recorded('healthy', (output, guest) =>
          withoutRule(output, guest).replace(/(reply 10.77.0.1[23] 8080) .*/g, reply && `$1 ${reply}`),
        ),
      ).faults;
    // No reply, one from a process of the host, and one from a standalone container.
    for (const reply of ['', 'accepted 64', 'accepted 63'])
      expect(faultsWith(reply)).toEqual(['FirewallRulesMissing vm2', 'FirewallRulesMissing vm3']);
    expect(faultsWith('accepted 62')).toEqual([]);
  });

  it("is detected if only another network's packets are marked for IPsec", () => {
    const round = recorded('healthy', replacing(/vm2/, /21 1 0 \d+,/g, '21 1 0 9999,'));
    expect(summarize(round).faults).toEqual(['TrafficUnencrypted vm2']);
  });

  it('is not assumed for an IPv6 data path', () => {
    const round = recorded('flushed', replacing(ANY, /^data *$/m, 'data fd00::1'));
    expect(faultOf(round, 'TrafficUnencrypted')).toBeUndefined();
  });

  it("is not assumed from Docker 20.10's u32 match", () => {
    const round = recorded(
      'healthy',
      replacing(ANY, /-m bpf --bytecode "[^"]*"/, '-m u32 --u32 "0x0>>0x16&0x3c@0xc&0xffffff00=0x100200"'),
    );
    expect(summarize(round).faults).toEqual([]);
  });

  it.each([
    ['iptables-save fails', /state host rules-read/],
    ['Docker uses another iptables backend', /.*DOCKER_OUTPUT.*/g],
  ])('is unknown if %s', (_, pattern) => {
    const round = recorded('flushed', replacing(ANY, pattern, ''));
    expect(summarize(round).faults.filter((fault) => /Missing|Unencrypted/.test(fault))).toEqual([]);
    for (const { unknown } of round.findings.values())
      expect(unknown).toContainEqual(expect.objectContaining({ check: 'data-plane' }));
  });

  it.each(['flush-include', 'flush-table ip nat', 'flush-table filter'])(
    'gets no command to edit nftables.conf if the file has %s',
    (line) => {
      const round = recorded('flushed', (output) => `${output}\nstate host ${line}`);
      const commands = faultOf(round, 'FirewallFlushesRules')?.fixes?.flatMap(({ command }) => command ?? []);
      expect(commands).toEqual([ON_SERVER.keepRulesOnStop()]);
    },
  );
});

describe('a kernel without IPVS', () => {
  it('is named as the cause of the dead port, with the file that blocks the module', () => {
    const round = recorded('no-ipvs');
    expect(summarize(round)).toMatchObject({ faults: ['IpvsUnavailable vm2'], failing: ['vm2:8080'] });
    expect(faultOf(round, 'IpvsUnavailable')?.fixes?.map(({ command }) => command)).toEqual([
      ON_SERVER.unblockIpvs('/etc/modprobe.d/no-ipvs.conf'),
      ON_SERVER.loadModule('ip_vs'),
      ON_SERVER.restartEngine(),
    ]);
  });

  it('is a fault on a drained server, even if no service uses the routing mesh', () => {
    const round = withService(recorded('no-ipvs'), 'web', { ports: [], virtualIps: {} });
    expect(summarize(round).faults).toEqual(['IpvsUnavailable vm2']);
  });

  it('is not assumed on a server without tasks, where Docker has not needed to load the module yet', () => {
    const loadable: Edit = (output) => `${output}\nstate host ipvs-loadable`;
    expect(summarize(recorded('no-ipvs', loadable)).faults).toEqual(['IpvsUnavailable vm2']);
    const withoutTasks: Edit = (output, server) =>
      loadable(server === 'vm2' ? output.replaceAll(/^state lb_.*/gm, '') : output, server);
    const round = withService(recorded('no-ipvs', withoutTasks), 'web', { ports: [], virtualIps: {} });
    expect(summarize(round).faults).toEqual([]);
  });

  it('is still a fault after the module is loaded, until Docker restarts', () => {
    const round = recorded('no-ipvs', (output) => `${output}\nstate host IP Virtual Server`);
    expect(faultOf(round, 'IpvsUnavailable', 'vm2')?.saw).toContain('Docker has created no IPVS service');
  });

  it('is not assumed from empty load balancers on a server that receives no gossip', () => {
    const isolate: Edit = (output, server) =>
      server === 'vm3' ? output.replaceAll(/.*(FWM|Masq).*/g, '').replaceAll(/(way \d+) open/g, '$1 closed') : output;
    expect(summarize(recorded('healthy', isolate)).faults).toEqual(['PacketsLost vm3']);
  });

  it('is only a notice if no server has IPVS and no service uses the routing mesh', () => {
    const round = recorded('healthy', replacing(ANY, /.*(IP Virtual Server|FWM|Masq).*/g, ''));
    expect(summarize(round).faults).toEqual(['vm1', 'vm2', 'vm3'].map((name) => `IpvsUnavailable ${name}`));
    expect(summarize(withService(round, 'web', { ports: [] })).faults).toEqual(['VirtualIpsUnsupported vm1 vm2 vm3']);
  });
});

it("the advice for a cut network names the swarm's own data path port", () => {
  const { swarm, ...round } = recorded('healthy', replacing(/vm3/, /way (\d+) open/g, 'way $1 closed'));
  const { faults } = diagnoseNetwork({ ...round, swarm: { ...swarm, dataPort: 7789 } });
  expect(faults.map((fault) => describeSteps(remedyForFault('demo', { ...fault, since: 0, looks: 3 })))).toEqual([
    'allow UDP 7789, TCP 7946 and UDP 7946 between these servers',
  ]);
});

it('the MTU is measured on unencrypted networks, because IPsec adds headers', () => {
  const round = recorded('healthy');
  const encrypted = round.swarm.networks.flatMap(({ id, isEncrypted }) => (isEncrypted ? id : []));
  const findings = [...round.findings].map(([server, result]) => {
    const ways = result.ways.map((path) => {
      return { ...path, is: 'large-lost', carries: encrypted.includes(path.network) ? 1370 : 1400 } as const;
    });
    return [server, { ...result, ways }] as const;
  });
  expect(findings.flatMap(([, { ways }]) => ways.map(({ carries }) => carries))).toContain(1370);
  expect(faultOf({ ...round, findings: new Map(findings) }, 'PacketsTooLarge')?.carries).toBe(1400);
});

describe('an overloaded server', () => {
  const timingOut = replacing(ANY, /way (\d+) open/g, 'way $1 tcp-lost');

  it('is reported as too busy to tell, and not as faulty', () => {
    expect(summarize(recorded('healthy', timingOut)).faults).toEqual(['ConnectionsLost vm1 vm2 vm3']);
    const round = recorded('healthy', (output, server) => `${timingOut(output, server)}\nbusy`);
    expect(summarize(round).faults).toEqual([]);
    for (const { unknown } of round.findings.values()) expect(unknown).toEqual(skipAll(['ways', 'data-plane'], 'busy'));
  });

  it('is not blamed for the probes of others that time out', () => {
    const round = recorded('healthy', (output, server) =>
      server === 'vm1' ? timingOut(output, server) : `${output}\nbusy`,
    );
    expect(summarize(round).faults).toEqual([]);
  });

  /** The healthy swarm, except for failed paths that involve `cut`. */
  function roundWith(cut: string, busy: RegExp): ProbeRound {
    const round = recorded('healthy');
    const nameOf = (id: string) => round.swarm.servers.find((server) => server.id === id)?.name ?? '';
    const findings = [...round.findings].map(([from, result]) => {
      const ways = result.ways.map((path) =>
        [from, path.to].map(nameOf).includes(cut) ? { ...path, is: 'closed' as const } : path,
      );
      const open = ways.filter(({ is }) => is === 'open');
      return [
        from,
        busy.test(nameOf(from)) ? { ...result, ways: open, isBusy: true as const } : { ...result, ways },
      ] as const;
    });
    return { ...round, findings: new Map(findings) };
  }
  const NONE = /none/;

  it.each([/vm3/, /vm[12]/, /vm2/])('does not clear the fault of a cut server if %s is busy', (busy) => {
    const [fault] = diagnoseNetwork(roundWith('vm3', NONE)).faults;
    expect(fault && canDetect(fault, roundWith('vm3', busy))).toBe(false);
    expect(fault && canDetect(fault, roundWith('', busy))).toBe(true);
  });

  it('does not preserve a repaired fault between two other servers', () => {
    const [fault] = diagnoseNetwork(roundWith('vm3', /vm2/)).faults;
    expect(fault?.servers).toHaveLength(2);
    expect(fault && canDetect(fault, roundWith('vm2', /vm2/))).toBe(true);
  });

  it('preserves a DNS fault only for a service that it did not resolve', () => {
    const round = recorded('healthy');
    const findings = [...round.findings].map(
      ([id, result]) => [id, { ...result, unknown: skipAll(['names'], 'busy') }] as const,
    );
    const canDetectFor = (name: string) => {
      const fault = { kind: 'NameLost', key: '', saw: '', effect: '', service: { id: '', name } } as const;
      return canDetect(
        { ...fault, servers: [...round.findings.keys()].slice(0, 1) },
        { ...round, findings: new Map(findings) },
      );
    };
    expect(['web', 'other'].map(canDetectFor)).toEqual([true, false]);
  });

  it('is not said to reach a server whose paths are unknown', () => {
    const round = roundWith('vm3', /vm2/);
    expect(faultOf(round, 'PacketsLost')?.saw).toMatch(/between vm1 and vm3 are dropped: UDP 4789 is blocked$/);
  });

  it('is still reported if it sends cleartext', () => {
    expect(summarize(recorded('flushed', (output) => `${output}\nbusy`)).faults).toContain('TrafficUnencrypted vm2');
  });
});

describe('a server that drops connections', () => {
  /** The other servers get no reply from vm2 that matches, and vm2 prints these lines. */
  const dropping = (ports: string, ...lines: string[]): ProbeRound =>
    recorded('healthy', (output, server) =>
      server === 'vm2'
        ? [output, ...lines].join('\n')
        : output.replace(new RegExp(`reply 10.77.0.12 ${ports} .*`, 'g'), ''),
    );
  const vm2 = recorded('healthy').swarm.servers.find(({ name }) => name === 'vm2')?.id;
  const withClosedPaths = (round: ProbeRound): ProbeRound => ({
    ...round,
    findings: new Map(
      [...round.findings].map(([from, result]) => {
        const ways = result.ways.map((way) =>
          [from, way.to].includes(vm2 ?? from) ? { ...way, is: 'closed' as const } : way,
        );
        return [from, { ...result, ways }];
      }),
    ),
  });

  it('has a full conntrack table, and neither a firewall nor its load is blamed', () => {
    const round = withClosedPaths(dropping('\\d+', 'conntrack 255 256', 'busy'));
    expect(summarize(round).faults).toEqual(['ConntrackFull vm2']);
    expect(faultOf(round, 'ConntrackFull')?.fixes?.[0]).toMatchObject({ command: ON_SERVER.resizeConntrack(262_144) });
  });

  it.each([
    [209_715, []],
    [209_716, ['ConntrackLow vm2']],
  ])('is announced at 80%% of the table: %i entries give %j', (count, faults) =>
    expect(summarize(dropping('none', `conntrack ${count} 262144`)).faults).toEqual(faults),
  );

  it('is a fault if it answers on no port and cannot be probed itself', () => {
    const { findings, ...round } = dropping('\\d+');
    const others = [...findings].flatMap(([id, result]) =>
      id === vm2 ? [] : [[id, { ...result, ways: result.ways.filter(({ to }) => to !== vm2) }] as const],
    );
    expect(summarize({ ...round, findings: new Map(others) }).faults).toEqual(['NodeUnresponsive vm2']);
  });

  it('is reported once if its overlay traffic is dropped too, and not while it is overloaded', () => {
    expect(summarize(withClosedPaths(dropping('\\d+'))).faults).toEqual(['PacketsLost vm2']);
    expect(summarize(dropping('\\d+', 'busy')).faults).toEqual([]);
  });

  it.each(['7946', '\\d+'])(
    'has a blocked gossip port if overlay traffic arrives, but no reply from port %s',
    (ports) => expect(summarize(dropping(ports)).faults).toEqual(['GossipPortBlocked vm2']),
  );
});

describe('an ingress network with the subnet 10.0.0.0/24', () => {
  function withRoute(route: string, edit: Edit = (output) => output): ProbeRound {
    const { swarm, ...round } = recorded(
      'healthy',
      (output, server) => `${edit(output, server)}\nstate host route ${route}`,
    );
    const networks = swarm.networks.map((network) =>
      network.isIngress ? { ...network, subnets: ['10.0.0.0/24'] } : network,
    );
    return { ...round, swarm: { ...swarm, networks } };
  }

  it.each([
    ['10.0.0.0/24 dev eth1 proto kernel scope link src 10.0.0.12', true],
    ['10.0.0.0/16 dev eth1 proto kernel scope link src 10.0.7.12', true],
    ['10.0.0.128/25 via 10.77.0.1 dev eth0', true],
    ['10.0.0.0/8 via 10.77.0.1 dev eth0', false],
    ['10.0.1.0/24 dev eth1 proto kernel scope link src 10.0.1.12', false],
  ])('overlaps the route %s: %s', (route, overlaps) =>
    expect(summarize(withRoute(route)).faults).toEqual(overlaps ? ['SubnetOverlap vm1 vm2 vm3'] : []),
  );

  it('explains silent ports instead of a firewall, and suggests a subnet that is free', () => {
    const round = withRoute('10.0.0.0/8 dev eth1 scope link', replacing(ANY, /reply \S+ 8080 .*/g, ''));
    expect(summarize(round).faults).toEqual(['SubnetOverlap vm1 vm2 vm3']);
    expect(faultOf(round, 'SubnetOverlap')?.fixes?.[0]?.command).toBe(
      ON_SERVER.recreateIngress('ingress', '172.31.255.0/24'),
    );
  });
});
