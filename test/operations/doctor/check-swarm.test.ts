import { describe, expect, it } from 'vitest';
import { SKEP } from '../../../src/model/commands.ts';
import { withDisplacements } from '../../../src/model/data/volume-locations.ts';
import type { HostCondition } from '../../../src/model/hosts/host-conditions.ts';
import { HOST_CHECKS, skipAll } from '../../../src/model/hosts/skipped-check.ts';
import type { SwarmInspection } from '../../../src/model/hosts/swarm-inspection.ts';
import { noFindings } from '../../../src/model/network.ts';
import type { Member, TaskView } from '../../../src/model/swarm/swarm-view.ts';
import { checkSwarm } from '../../../src/operations/doctor/swarm/check-swarm.ts';
import type { SwarmFinding } from '../../../src/operations/doctor/swarm/finding.ts';
import { aFault } from '../../support/network/faults.ts';
import { idOf } from '../../support/network/networks.ts';
import { aSwarmInspection } from '../../support/network/swarm-inspections.ts';
import { aService, aSpec, aTask, START } from '../../support/planner/builders.ts';

const well = aSwarmInspection();
const NO_BACKUP = { 'skep.backup': 'none' };
const wrongIn = (seen: SwarmInspection): readonly SwarmFinding[] =>
  checkSwarm(seen, START).filter(({ level }) => level !== 'ok');
const withMembers = (change: (member: Member) => Partial<Member> | null): SwarmInspection => {
  const members = well.swarm.members.flatMap((member) => {
    const changed = change(member);
    return changed === null ? [] : [{ ...member, ...changed }];
  });
  return aSwarmInspection({ swarm: { ...well.swarm, members } });
};
const withServers = (change: Partial<SwarmInspection['servers'][number]>, names = ['w1']): SwarmInspection =>
  aSwarmInspection({
    servers: well.servers.map((server) => (names.map(idOf).includes(server.node) ? { ...server, ...change } : server)),
  });

describe('the swarm checks of skep doctor', () => {
  it('all pass on a healthy swarm', () => {
    expect(checkSwarm(well, START).map(({ level, saw }) => `${level} ${saw}`)).toEqual([
      'ok connectivity verified on 10 paths between servers',
      'ok 1 service resolved by DNS',
      'ok the quorum tolerates the loss of 1 of 3 managers, 3 are reachable',
      'ok Docker 29.8.1 on all servers',
      'ok disks, memory, clocks, certificates and updates',
    ]);
  });

  it.each([
    ['nothing about a worker that is between two expected exits', true, 0],
    ['the missing task and the exits of any other service', undefined, 2],
  ])('report %s', (_, isExpected, count) => {
    const worker = aService('worker', {
      replicas: 1,
      recurringCrash: { node: null, state: 'complete', image: 'worker', exitCode: 0, error: null, constraints: [] },
      deployment: { recycling: { waiting: 1, isExpected } },
    } as never);
    const findings = wrongIn(aSwarmInspection({ swarm: { ...well.swarm, services: [worker] } }));
    expect(findings.filter(({ saw }) => saw.includes('worker'))).toHaveLength(count);
  });

  it("repeat the firewall command for a swarm on public addresses, with every node's address", () => {
    const seen = withMembers(({ hostname }) => ({ address: hostname === 'w2' ? '203.0.113.12' : '10.0.0.1' }));
    const [finding] = wrongIn(seen).filter(({ saw }) => saw.includes('public address on w2,'));
    expect(finding?.remediations?.[0]?.command).toMatch(/-s [\d.,]*10\.0\.0\.1,[\d.,]*203\.0\.113\.12.*--dport 4789/);
  });

  it('repeat it for a private swarm whose server also has a public address', () => {
    const withAddresses = (...addresses: string[]) => ({
      ...well,
      servers: well.servers.map((server) => ({ ...server, addresses })),
    });
    expect(wrongIn(withAddresses('10.0.0.1', '172.17.0.1'))).toEqual([]);
    const [finding] = wrongIn(withAddresses('10.0.0.1', '203.0.113.12'));
    expect(finding?.remediations?.[0]?.command).toContain('--dport 4789');
    expect(finding?.remediations?.[0]?.command).not.toContain('203.0.113.12');
  });

  it('omit it once its rules close every port to all but the members', () => {
    const warningsWith = (ports: string[], sources: string[]) => {
      const kernel = { isForwarding: true, hasIpvs: true, ipvsBlockedBy: [], hasIpvsadm: false, loadBalancers: [] };
      const dataPlane = { ...kernel, swarmPortLimit: { ports, sources } };
      const network = { addresses: {}, ways: [], names: [], entries: [], dataPlane };
      return wrongIn(withServers({ addresses: ['203.0.113.12'], network }));
    };
    const ports = ['2377/tcp', '7946/tcp', '7946/udp', '4789/udp'];
    expect(warningsWith(ports, ['10.88.0.1'])).toEqual([]);
    expect(warningsWith(ports.slice(0, -1), ['10.88.0.1'])).toHaveLength(1);
    expect(warningsWith(ports, ['10.88.0.1', '203.0.113.99'])).toHaveLength(1);
  });

  it('only warn about unlimited logs, and about an unverified network fault', () => {
    expect(wrongIn(withServers({ hasUnlimitedLogs: true }))).toMatchObject([{ check: 'servers', level: 'warning' }]);
    const faults = [aFault('FirewallRulesMissing', [], { isUnverified: true })];
    expect(wrongIn({ ...well, faults })).toMatchObject([{ check: 'network', level: 'warning' }]);
  });

  it('list servers by name, whatever the order of their node IDs', () => {
    const seen = withServers({ hasUnlimitedLogs: true }, ['w1', 'w2']);
    expect(wrongIn({ ...seen, servers: [...seen.servers].reverse() })[0]?.saw).toContain('on w1 and w2');
  });

  it("advise a managed cluster with skep 0.9's Docker to upgrade, the controller first", () => {
    const findings = checkSwarm(
      withMembers(() => ({ engineVersion: '28.5.2' })),
      START,
      aSpec(),
    );
    expect(findings.map(({ effect }) => effect).join()).toMatch(/controller first.*single server.*outage/);
  });

  it('count only services whose DNS name a server resolved', () => {
    const { networks } = well;
    const unasked = networks.services.map((one) => ({ ...one, name: 'young' }));
    const seen = { ...well, networks: { ...networks, services: [...networks.services, ...unasked] } };
    expect(checkSwarm(seen, START).map(({ saw }) => saw)).toContain('1 service resolved by DNS');
  });

  it('report a server that is down, and how to remove it', () => {
    const seen = withMembers(({ hostname }) => (hostname === 'w2' ? { state: 'down' } : {}));
    expect(wrongIn(seen)).toMatchObject([
      {
        level: 'trouble',
        saw: 'w2 is down: the swarm receives no heartbeats from the node',
        remediations: [{}, { command: 'skep docker NAME -- node rm --force id-w2' }],
      },
    ]);
  });

  it('advise demoting a manager before removing it', () => {
    const seen = withMembers(({ hostname }) => (hostname === 'm3' ? { state: 'down' } : {}));
    expect(wrongIn(seen)[0]?.remediations?.flatMap(({ command = [] }) => command)).toEqual([
      'skep docker NAME -- node demote id-m3',
      'skep docker NAME -- node rm --force id-m3',
    ]);
  });

  it("advise no promotion that another skep's controller would undo", () => {
    const seen = withMembers(({ hostname }) => (hostname === 'm3' ? null : {}));
    const findings = wrongIn({ ...seen, managedBy: { owner: 'other', cluster: 'prod' } });
    expect(findings.find(({ check }) => check === 'quorum')?.remediations).toEqual([]);
  });

  it.each([
    ['one manager', ['m2', 'm3'], 'there is only one manager', ['skep docker NAME -- node promote w1 w2']],
    [
      'two managers',
      ['m3'],
      '2 managers tolerate no more failures than 1',
      ['skep docker NAME -- node promote w1', 'skep docker NAME -- node demote m2'],
    ],
  ])('explain the risk of %s, and what to run', (_, gone, saw, types) => {
    const [finding] = wrongIn(withMembers(({ hostname }) => (gone.includes(hostname) ? null : {})));
    expect(finding).toMatchObject({ level: 'warning', saw });
    expect(finding?.remediations?.map(({ command }) => command)).toEqual(types);
  });

  it('warn when the swarm cannot tolerate another manager failure', () => {
    const away = { leader: false, reachability: 'unreachable' } as const;
    const seen = withMembers(({ hostname }) => (hostname === 'm3' ? { manager: away } : {}));
    expect(wrongIn(seen)).toMatchObject([{ level: 'trouble', check: 'quorum' }]);
  });

  it('find a database that could be rescheduled without its data, and pin it before restarting it', () => {
    const services = [aService('db', { id: 'db0', localData: ['data'], labels: NO_BACKUP })];
    const swarm = { ...well.swarm, services, tasks: [aTask('db', idOf('w1'), { serviceId: 'db0' })] };
    const bind = { command: 'skep docker NAME -- service update --constraint-add node.hostname==w1 db' };
    expect(wrongIn(aSwarmInspection({ swarm }))).toMatchObject([{ check: 'data', remediations: [bind] }]);
    const fault = {
      kind: 'NameLost',
      key: 'NameLost db0',
      servers: [idOf('m1')],
      service: { id: 'db0', name: 'db' },
      saw: 'm1 does not find db',
      effect: 'It is unknown.',
    } as const;
    const restart = { command: 'skep docker NAME -- service update --force db' };
    expect(wrongIn(aSwarmInspection({ swarm, faults: [fault] }))[0]).toMatchObject({ remediations: [bind, restart] });
  });

  describe('never pin a database to a volume that may be an empty copy', () => {
    const db = aService('db', { id: 'db0', localData: ['data'], labels: NO_BACKUP });
    const onW1 = aTask('db', idOf('w1'), { serviceId: 'db0' });
    const swarm = { ...well.swarm, services: [db], tasks: [onW1] };
    const faults = [
      { kind: 'NameLost', key: 'k', servers: [], service: { id: 'db0', name: 'db' }, saw: '', effect: '' } as const,
    ];
    const localData = new Map([[idOf('m1'), [{ kind: 'volume', name: 'data' } as const]]]);
    const stopped = { ...onW1, id: 'old', nodeId: idOf('m1'), desired: 'shutdown' };

    it.each<[string, Partial<SwarmInspection>, string, string]>([
      [
        'the record says that it left its volume',
        { swarm: withDisplacements(swarm, [{ source: 'data', disk: { node: 'm1' }, users: ['db'] }]) },
        'db runs on w1, but its earlier volume data is on m1',
        'm1',
      ],
      ['another server has the volume too', { swarm, localData }, 'db runs on w1, and data may also be on m1', 'NODE'],
      [
        'an unreachable server ran it before',
        { swarm: { ...swarm, tasks: [onW1, stopped] } },
        'db runs on w1, and data may also be on m1',
        'NODE',
      ],
    ])('when %s', (_, seen, saw, node) => {
      const findings = wrongIn(aSwarmInspection({ ...seen, faults }));
      expect(findings.filter(({ check }) => check === 'data')).toMatchObject([{ saw }]);
      const pinned = JSON.stringify(findings).match(/(?<=node\.hostname==)\w+/g);
      expect(pinned).toEqual([node, node]);
    });
  });

  it('report a service whose tasks have data on several servers, and do not pin it', () => {
    const services = [aService('cache', { id: 'api0', replicas: 2, localData: ['data'], labels: NO_BACKUP })];
    expect(wrongIn(aSwarmInspection({ swarm: { ...well.swarm, services } }))).toMatchObject([
      { level: 'warning', saw: expect.stringContaining('separate data on w1 (cache) and w2 (cache)') },
    ]);
  });

  it('list volumes without a backup, unless an unreadable spec may configure a repository for them', () => {
    const services = [aService('db', { id: 'api0', replicas: 2, localData: ['data'] })];
    const seen = aSwarmInspection({ swarm: { ...well.swarm, services } });
    const said = (...given: Parameters<typeof checkSwarm>) =>
      checkSwarm(...given).flatMap(({ check, level, saw }) => (check === 'data' ? `${level} ${saw}` : []));
    const none = ['warning skep does not back up the volumes of db'];
    expect([said(seen, START), said(seen, START, aSpec())]).toEqual([none, none]);
    expect(JSON.stringify(checkSwarm(seen, START, aSpec()))).toMatch(/skep backup \w+ --to REPOSITORY/);
    const backups = { to: 'rest:https://backup.example.com/', env: 'backup.env' };
    expect(said(seen, START, aSpec({ spec: { backups } }))).toEqual([]);
    expect(said({ ...seen, managedBy: { owner: 'you', cluster: 'prod' } }, START)).toEqual([]);
  });

  it('warn before a network runs out of addresses', () => {
    const tight = (tasks: number) => {
      const used = { services: 1, tasks, servers: 2 };
      const networks = well.networks.networks.map((one) => (one.name === 'shop' ? { ...one, size: 13, used } : one));
      return wrongIn(aSwarmInspection({ networks: { ...well.networks, networks } })).map(
        ({ level, saw }) => `${level}: ${saw}`,
      );
    };
    expect(tight(5)).toEqual([]);
    expect(tight(8)).toEqual([
      'warning: the network shop is nearly full: 2 of 13 addresses are free (1 service, 8 tasks, 2 servers)',
    ]);
    expect(tight(10)[0]).toMatch(/^trouble: the network shop is full: 0 of 13/);
  });

  it('do not report a newly deployed service as down unless one of its tasks failed', () => {
    const coming = ['preparing', 'starting'].map((state, i) => {
      return aTask('api', idOf('w1'), { id: `t${i}`, serviceId: 'api0', state, detail: 'preparing' });
    });
    const failed = aTask('api', idOf('w1'), { id: 'f', serviceId: 'api0', state: 'failed', desired: 'shutdown' });
    const levels = (tasks: readonly TaskView[]) =>
      wrongIn(aSwarmInspection({ swarm: { ...well.swarm, tasks } })).map(({ level, saw }) => `${level}: ${saw}`);
    expect(levels(coming)).toEqual(['warning: 0 of 2 tasks of api are running']);
    expect(levels([...coming, failed])).toEqual(['trouble: 0 of 2 tasks of api are running: preparing']);
  });

  it('explain why tasks are not running', () => {
    const tasks = [
      aTask('api', idOf('w1'), { serviceId: 'api0' }),
      aTask('api', null, { serviceId: 'api0', state: 'pending', detail: 'no suitable node' }),
    ];
    expect(wrongIn(aSwarmInspection({ swarm: { ...well.swarm, tasks } }))).toMatchObject([
      { level: 'warning', saw: '1 of 2 tasks of api is running: no suitable node' },
    ]);
  });

  it('report a global service that fails on one node', () => {
    const error = 'starting container failed: Bind for 0.0.0.0:80 failed: port is already allocated';
    const failure = {
      node: 'w1',
      state: 'failed',
      image: 'proxy',
      exitCode: null,
      error,
      memoryLimitBytes: null,
      constraints: [],
    };
    const services = [...well.swarm.services, aService('proxy', { mode: 'global', replicas: null, failure })];
    expect(wrongIn(aSwarmInspection({ swarm: { ...well.swarm, services } }))).toMatchObject([
      { saw: 'the global service proxy fails on w1: port 80 is already in use on w1' },
    ]);
  });

  it('fail for a file system that has become read-only', () =>
    expect(wrongIn(withServers({ signs: [{ sign: 'DiskReadOnly', what: '/' }] }))).toMatchObject([
      { level: 'trouble' },
    ]));

  it('report servers that reboot at the same time, and disk usage', () => {
    const restarts: HostCondition = { sign: 'RebootsByItself', what: '02:00', system: 'apt' };
    const [together] = wrongIn(withServers({ signs: [restarts] }, ['m1', 'm2', 'm3']));
    expect(together?.saw).toContain('would lose quorum if the managers among them rebooted together');
    const [full] = wrongIn(withServers({ signs: [{ sign: 'DiskFull', what: '' }] }));
    expect(full?.saw).toBe("w1: the disk with Docker's data is nearly full");
    expect(full?.remediations?.[0]?.description).toContain('container logs');
  });

  it('report mismatched engine versions, and a release with known bugs', () => {
    const seen = withMembers(({ hostname }) => (hostname === 'w2' ? { engineVersion: '28.2.2' } : {}));
    expect(wrongIn(seen).map(({ saw }) => saw)).toEqual([
      'Docker 28.2.2 on w2 loses DNS records and routes on overlay networks',
      'Docker 28 on w2 is no longer maintained by the Docker project',
      'Docker on w2 probably has a race that can leave a restarted task without its network',
      'Docker versions differ: 29.8.1 on m1, m2, m3 and w1, 28.2.2 on w2',
    ]);
  });

  it('name the limit of the network checks on a newer Docker, without a warning', () => {
    const seen = withMembers(() => ({ engineVersion: '99.0.0' }));
    expect(wrongIn(seen)).toEqual([]);
    expect(checkSwarm(seen, START)).toContainEqual(
      expect.objectContaining({ check: 'engine', effect: expect.stringContaining('NetworkFaultUnverified') }),
    );
  });

  it('never treat a missing response as healthy', () => {
    expect(wrongIn(withServers({ error: 'timed out', network: null }))).toMatchObject([
      { saw: 'cannot check w1, because Docker is not reachable there over SSH: timed out' },
    ]);
    const blind = noFindings('not-root');
    const seen = withServers({ network: blind }, ['m1', 'm2', 'm3', 'w1', 'w2']);
    const all = checkSwarm(seen, START).map(({ saw }) => saw);
    expect(all).toContainEqual(
      expect.stringContaining('not checked on m1, m2, m3 and 2 more (the ssh user is not root)'),
    );
    expect(all.join()).not.toMatch(/connectivity verified|resolved by DNS/);
  });

  it('do not pass a host check that did not run', () => {
    const servers = (seen: SwarmInspection) =>
      checkSwarm(seen, START).flatMap(({ check, level, saw }) => (check === 'servers' ? `${level} ${saw}` : []));
    expect(servers(withServers({ skippedChecks: skipAll(['certificate'], 'not-root') }, ['w1', 'w2']))).toEqual([
      "warning not checked on w1 and w2 (the ssh user is not root): the node's certificate",
      'ok disks, memory, clocks and updates',
    ]);
    expect(
      servers(withServers({ skippedChecks: skipAll(HOST_CHECKS, 'no-result', 'no response within 30 s') })),
    ).toEqual([expect.stringMatching(/^warning not checked on w1 \(no response within 30 s\): disk space, memory/)]);
  });

  it('warn when they cannot run on any node', () => {
    expect(wrongIn(aSwarmInspection({ servers: [] }))).toMatchObject([{ saw: expect.stringMatching(/^not checked/) }]);
  });
});

describe('skep doctor on AWS', () => {
  const agentOf = (version: string) => ({
    source: `https://bucket.s3.eu-west-3.amazonaws.com/releases/${version}-0123456789ab.tgz`,
    sha256: 'f'.repeat(64),
  });
  function warningsFor(version: string) {
    const aws = { region: 'eu-west-3', image: { ssm: '/aws/debian/13' }, agent: agentOf(version) };
    const managers = { count: 3, machine: { instanceType: 't3.medium' } };
    const inspection = aSwarmInspection({ controllerAgent: agentOf('0.12.0') });
    const findings = checkSwarm(inspection, START, aSpec({ spec: { provider: 'aws', managers, aws } }));
    return findings.filter(({ check, level }) => check === 'engine' && level !== 'ok');
  }

  it('names the limit of an agent before 0.12 while Docker has not reached it yet', () =>
    expect(warningsFor('0.11.0')).toMatchObject([
      {
        level: 'warning',
        saw: expect.stringMatching(/agent of skep 0\.11\.0.*Docker 29\.10/),
        remediations: [{ command: SKEP.updateAgent('demo', agentOf('0.12.0')) }],
      },
    ]));

  it('says nothing about a later agent', () => expect(warningsFor('0.12.0')).toEqual([]));
});
