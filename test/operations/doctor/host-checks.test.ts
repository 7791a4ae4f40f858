import { exec } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { ON_CONTROLLER_HOST } from '../../../src/model/commands.ts';
import type { DoctorFinding } from '../../../src/model/finding.ts';
import type { EngineFacts, HostFacts } from '../../../src/model/hosts/host-facts.ts';
import { checkAddresses } from '../../../src/operations/doctor/check-addresses.ts';
import { checkEngine } from '../../../src/operations/doctor/check-engine.ts';
import { checkEnvironment } from '../../../src/operations/doctor/check-environment.ts';
import { checkHost } from '../../../src/operations/doctor/check-host.ts';
import { checkTestNode } from '../../../src/operations/doctor/check-node.ts';
import { checkPublishedPorts } from '../../../src/operations/doctor/check-ports.ts';
import { demoLocalCluster } from '../../../src/operations/doctor/diagnose-clusters.ts';
import type { DirectoryFacts, EnvironmentFacts } from '../../../src/operations/doctor/environment-facts.ts';
import type { LocalCluster } from '../../../src/operations/doctor/local-cluster.ts';
import { aHost, anEngine } from '../../cli/support/host-exam.ts';
import { runAdvice } from '../../support/run-advice.ts';

type Local = LocalCluster['local'];
const plainest = await demoLocalCluster();

function aWanted(local: Partial<Local> = {}, more: Partial<LocalCluster> = {}): LocalCluster {
  return {
    ...plainest,
    cluster: 'demo',
    addressPools: ['10.200.0.0/16'],
    nodes: 3,
    ...more,
    local: { ...plainest.local, ...local },
  };
}

/** `level text` of the findings of one check. */
const said = (findings: readonly DoctorFinding[], check: DoctorFinding['check']): string[] =>
  findings
    .filter((one) => one.check === check)
    .map(({ level, saw, cure }) => `${level}: ${saw}${cure ? ` → ${cure}` : ''}`);

const onEngine = (
  overrides: Partial<EngineFacts>,
  check: DoctorFinding['check'],
  local: Partial<Local> = {},
): string[] => said(checkEngine({ answers: true, facts: anEngine(overrides) }, [aWanted(local)]), check);
const onHost = (overrides: Partial<HostFacts> | null, check: DoctorFinding['check'], nodes = 3): string[] =>
  said(checkHost(anEngine({ host: overrides && aHost(overrides) }), [aWanted({}, { nodes })]), check);

describe('a healthy host', () => {
  it('passes every check', () => {
    const facts = anEngine();
    const wanted = [aWanted({ publish: ['8080:80'], subnet: '172.30.7.0/24' })];
    const all = [
      ...checkEngine({ answers: true, facts }, wanted),
      ...checkHost(facts, wanted),
      ...checkAddresses(facts, wanted),
      ...checkPublishedPorts(facts, wanted),
    ];
    expect(all.filter(({ level, cure }) => level !== 'ok' || cure !== null)).toEqual([]);
    expect([...new Set(all.map(({ check }) => check))]).toEqual([
      'engine',
      'api',
      'rootless',
      'cgroup',
      'clock',
      'modules',
      'inotify',
      'disk',
      'memory',
      'addresses',
      'ports',
    ]);
  });
});

describe('the engine check', () => {
  const silent = (why: string, isApiIncompatible = false) =>
    checkEngine({ answers: false, why, isApiIncompatible }, [aWanted()]);

  it('fails when no engine is reachable, and lists what works without one', () => {
    expect(silent('connect ENOENT')).toMatchObject(
      [
        {
          check: 'engine',
          level: 'trouble',
          saw: 'no Docker engine is reachable (connect ENOENT)',
          cure: /^start Docker.*provider simulated/,
        },
      ].map((found) => ({ ...found, cure: expect.stringMatching(found.cure) })),
    );
  });

  it('names the missing permission when the socket is inaccessible', () => {
    expect(silent('connect EACCES /var/run/docker.sock')[0]?.cure).toContain('usermod -aG docker');
  });

  it('reports an engine as too new when it refuses every supported API version', () => {
    expect(silent('client version 1.47 is too old', true)).toMatchObject([
      { check: 'api', level: 'trouble', cure: 'upgrade skep' },
    ]);
  });

  it.each([
    ['1.12', '1.40', 'trouble: the engine is too old', 'use Docker 20.10 or later'],
    ['1.48', '1.60', 'trouble: the engine is too new', 'upgrade skep'],
    ['1.12', '1.41', 'ok: skep uses API 1.41', ''],
    ['1.44', '1.52', 'ok: skep uses API 1.47', ''],
    ['1.47', '1.60', 'ok: skep uses API 1.47', ''],
  ])('rates an engine with API versions %s to %s as: %s… %s', (lowest, highest, start, cure) => {
    const [line = ''] = onEngine({ api: { lowest, highest } }, 'api');
    expect(line.startsWith(start)).toBe(true);
    expect(line).toContain(cure);
  });

  it('warns about a rootless engine', () => {
    expect(onEngine({ rootless: true }, 'rootless')).toEqual([
      expect.stringMatching(/^warning: the engine is rootless/),
    ]);
  });

  it.each([
    [1, true, 'private', 'trouble'],
    [1, false, 'private', 'ok'],
    [1, true, 'host', 'ok'],
    [2, true, 'private', 'ok'],
    [null, true, 'host', 'warning'],
  ] as const)('cgroup v%s, privileged %s, namespace %s: %s', (cgroupVersion, privileged, cgroup, level) => {
    expect(onEngine({ cgroupVersion }, 'cgroup', { privileged, cgroup })).toEqual([
      expect.stringMatching(`^${level}: `),
    ]);
  });

  it("reports that a privileged node has a private cgroup namespace on cgroup v2, which is Docker's default", () => {
    const said = (cgroupVersion: 1 | 2) => onEngine({ cgroupVersion }, 'cgroup', { privileged: true, cgroup: 'host' });
    expect(said(1)[0]).toContain("the host's cgroup namespace");
    expect(said(2)[0]).toContain('a private cgroup namespace');
  });

  it.each([
    [4_000, 0, 'ok'],
    [5_500, 1_000, 'ok'],
    [-6_000, 0, 'warning'],
    [3_700_000, 0, 'trouble'],
    [null, 0, 'warning'],
  ])('rates a clock that is %s ms ahead, give or take %s, as: %s', (clockAheadMs, clockErrorMs, level) => {
    expect(onEngine({ clockAheadMs, clockErrorMs }, 'clock')).toEqual([expect.stringMatching(`^${level}: `)]);
  });

  it('reports the size and direction of clock skew', () => {
    expect(onEngine({ clockAheadMs: -90_000, clockErrorMs: 0 }, 'clock')[0]).toContain('1m30s behind the local clock');
  });
});

it('a check that cannot determine a value suggests a command that shows it', async () => {
  const type = async (line: string): Promise<string> => (await promisify(exec)(line)).stdout;
  expect(
    await runAdvice(onEngine({ cgroupVersion: null }, 'cgroup')[0] ?? '', ON_CONTROLLER_HOST.showCgroup(), type),
  ).toMatch(/^cgroup2?fs|^tmpfs/);
  expect(
    await runAdvice(onHost({ inotify: null }, 'inotify')[0] ?? '', ON_CONTROLLER_HOST.showLimits(), type),
  ).toContain('max_user_watches');
  const facts = anEngine({ dataRoot: '/tmp', host: aHost({ disk: null }) });
  const [room = ''] = said(checkHost(facts, [aWanted()]), 'disk');
  expect(await runAdvice(room, ON_CONTROLLER_HOST.showFreeSpace('/tmp'), type)).toContain('Avail');
});

describe('the test node', () => {
  const further = { privileged: false, capAdd: ['SYS_ADMIN', 'NET_ADMIN'] };
  const image = aWanted().local.image;

  it.each([
    ['runs', { kind: 'runs', imageOrigin: 'here', further: {} }, 'demo', 'ok: a test node started (here)'],
    [
      'runs only with settings that differ from its spec',
      { kind: 'runs', imageOrigin: 'here', further },
      'demo',
      'trouble: a node runs only in unprivileged mode → set in spec.local: {privileged: false, capAdd: [SYS_ADMIN, NET_ADMIN]}',
    ],
    [
      'runs only with non-default settings, without a spec',
      { kind: 'runs', imageOrigin: 'here', further },
      null,
      'warning: a node runs only in unprivileged mode → set in spec.local: {privileged: false, capAdd: [SYS_ADMIN, NET_ADMIN]}',
    ],
    [
      'has no image',
      { kind: 'no-image', why: null },
      'demo',
      `warning: ${image} is not on this engine, so no node was tested → docker pull ${image}, then skep doctor again`,
    ],
    [
      'has no image, and the pull fails',
      { kind: 'no-image', why: 'no route' },
      'demo',
      `trouble: ${image} is not on the Docker engine here and could not be pulled (no route) → make its registry reachable, or load the image: docker load -i FILE`,
    ],
  ] as const)('%s', (_, trial, cluster, line) => {
    expect(said([checkTestNode(trial, aWanted({}, { cluster }))], 'node')).toEqual([line]);
  });

  it('is reported when it does not run', () => {
    expect(checkTestNode({ kind: 'fails', why: 'no rights' }, aWanted())).toMatchObject({
      level: 'trouble',
      saw: 'the engine cannot run a node: no rights',
      cluster: 'demo',
    });
  });
});

describe('the host check', () => {
  it('reports what it cannot determine when the engine runs on another kernel', () => {
    expect(onHost(null, 'modules')).toEqual([
      expect.stringMatching(/^warning: cannot check kernel modules, inotify limits or disk space/),
    ]);
    expect(onHost(null, 'memory')).toEqual([
      expect.stringMatching(/^warning: 16.0 GB of memory in total \(free memory unknown\)/),
    ]);
  });

  it.each([
    ['present', ['ok: overlay is available', 'ok: vxlan is available', 'ok: ip_vs is available']],
    [
      'loadable',
      [
        'ok: overlay is available, loaded on first use',
        'ok: vxlan is available, loaded on first use',
        expect.stringMatching(/^warning: ip_vs is not loaded.*modprobe ip_vs/),
      ],
    ],
    [
      'unknown',
      [
        expect.stringMatching(/^warning: cannot determine .* overlay/),
        expect.stringMatching(/^warning: cannot determine .* vxlan/),
        expect.stringMatching(/^warning: cannot determine .* ip_vs/),
      ],
    ],
  ] as const)('reports kernel modules that are %s', (state, lines) => {
    expect(onHost({ modules: { overlay: state, vxlan: state, ip_vs: state } }, 'modules')).toEqual(lines);
  });

  it.each([
    [128, 8_192, 64, 'ok'],
    [128, 8_192, 65, 'warning'],
    [128, 8_191, 3, 'warning'],
  ])('with %s inotify instances and %s watches, for %s nodes: %s', (instances, watches, nodes, level) => {
    expect(onHost({ inotify: { instances, watches } }, 'inotify', nodes)).toEqual([
      expect.stringMatching(`^${level}: `),
    ]);
  });

  it.each([
    [0.9, 1, 'trouble'],
    [2.4, 3, 'warning'],
    [2.5, 3, 'ok'],
    [10, 40, 'warning'],
  ])('with %s GB of disk free, for %s nodes: %s', (free, nodes, level) => {
    const disk = { free: free * 1e9, total: 100e9 };
    expect(onHost({ disk }, 'disk', nodes)).toEqual([expect.stringMatching(`^${level}: .* free at /var/lib/docker`)]);
  });

  it.each([
    [2, 40, 'trouble'],
    [4, 40, 'warning'],
    [5, 40, 'ok'],
  ])('with %s GB of memory, for %s nodes: %s', (free, nodes, level) => {
    expect(onHost({ memoryAvailable: free * 1e9 }, 'memory', nodes)).toEqual([expect.stringMatching(`^${level}: `)]);
  });

  it.each(['inotify', 'disk'] as const)('reports when it cannot determine: %s', (what) => {
    expect(onHost({ [what]: null }, what)).toEqual([expect.stringMatching('^warning: cannot determine')]);
  });

  it('sums the nodes of all specs', () => {
    const wanted = [aWanted({}, { nodes: 20 }), aWanted({}, { nodes: 20, cluster: 'other' })];
    const facts = anEngine({ host: aHost({ memoryAvailable: 2e9 }) });
    expect(said(checkHost(facts, wanted), 'memory')).toEqual([expect.stringMatching(/^trouble: .*40 nodes/)]);
  });
});

describe('the address check', () => {
  const judged = (overrides: Partial<EngineFacts>, ...wanted: readonly LocalCluster[]): string[] =>
    said(checkAddresses(anEngine(overrides), wanted), 'addresses');
  const routes = (...networks: readonly string[]) => ({
    host: aHost({ routes: networks.map((network) => ({ device: 'eth1', network })) }),
  });
  const subnet = '172.30.7.0/24';

  it('reports an overlap with a network of this engine', () => {
    const networks = [{ name: 'app', cluster: null, subnets: ['172.30.0.0/20'] }];
    expect(judged({ networks }, aWanted({ subnet }))).toEqual([
      expect.stringMatching(
        /^trouble: spec.local.subnet 172.30.7.0\/24 overlaps the engine's network app \(172.30.0.0\/20\)/,
      ),
    ]);
  });

  it('reports an overlap with a host route', () => {
    expect(judged(routes('172.30.7.128/25'), aWanted({ subnet }))[0]).toMatch(/^trouble: .*a host route via eth1/);
  });

  it('reports an overlap with another spec', () => {
    const other = aWanted({ subnet: '172.30.0.0/16' }, { cluster: 'other' });
    expect(judged({}, aWanted({ subnet }), other)[0]).toMatch(/^trouble: .* overlaps the subnet of other/);
  });

  it("ignores the cluster's own existing network and its bridge", () => {
    const networks = [{ name: 'skep-demo', cluster: 'demo', subnets: [subnet] }];
    expect(judged({ networks, ...routes(subnet) }, aWanted({ subnet }))).toEqual([expect.stringMatching('^ok: ')]);
    expect(judged({ networks }, aWanted({ subnet }, { cluster: 'other' }))[0]).toMatch(/^trouble: /);
  });

  it('does not pass when the host routes are unknown', () => {
    for (const host of [null, aHost({ routes: null })])
      expect(judged({ host }, aWanted({ subnet }))).toEqual([
        expect.stringMatching(/^warning: .*routes are not known/),
      ]);
  });

  it('warns about an overlap with overlay networks', () => {
    expect(judged(routes('10.200.4.0/24'), aWanted())[0]).toMatch(
      /^warning: overlay networks are allocated from 10.200.0.0\/16, which overlaps/,
    );
  });

  it('reports that skep picks a free subnet when none is declared', () => {
    expect(judged(routes('172.30.0.0/16'), aWanted({ subnet: null }))).toEqual([expect.stringMatching('^ok: ')]);
  });
});

describe('published ports', () => {
  const judged = (overrides: Partial<EngineFacts>, ...wanted: readonly LocalCluster[]): string[] =>
    said(checkPublishedPorts(anEngine(overrides), wanted), 'ports');
  const published = [{ container: 'web', cluster: null, address: '0.0.0.0', port: 8080 }];
  const publish = ['127.0.0.1:8080:80'];

  it.each([
    ['a container', { published }, /^trouble: port 8080 is already used by the container web/],
    [
      'a process',
      { host: aHost({ listening: [{ address: '0.0.0.0', port: 8080 }] }) },
      /^trouble: port 8080 is already used by a process/,
    ],
    ['a process on another address', { host: aHost({ listening: [{ address: '192.0.2.7', port: 8080 }] }) }, /^ok: /],
    ['nothing, or a process that skep cannot see', { host: null }, /^warning: .*skep cannot determine/],
    [
      "the cluster's own forwarder",
      {
        published: [{ ...published[0], cluster: 'demo' }],
        host: aHost({ listening: [{ address: '0.0.0.0', port: 8080 }] }),
      },
      /^ok: /,
    ],
    ["another cluster's forwarder", { published: [{ ...published[0], cluster: 'other' }] }, /^trouble: /],
  ])('are checked when held by %s', (_, overrides, line) => {
    expect(judged(overrides as Partial<EngineFacts>, aWanted({ publish }))).toEqual([expect.stringMatching(line)]);
  });

  it('conflict when two specs request the same one', () => {
    expect(judged({}, aWanted({ publish }), aWanted({ publish: ['8080:81'] }, { cluster: 'other' }))).toEqual([
      expect.stringContaining('already used by the spec of other'),
      expect.stringContaining('already used by the spec of demo'),
    ]);
  });

  it('are not mentioned when none is requested', () => {
    expect(judged({ published }, aWanted())).toEqual([]);
  });
});

describe('the check of binaries and directories', () => {
  const directory = (overrides: Partial<DirectoryFacts>): DirectoryFacts => ({
    role: 'status',
    path: '/s',
    exists: true,
    writable: true,
    filesystem: null,
    ...overrides,
  });
  const judged = (overrides: Partial<EnvironmentFacts>, hasStacks = false): string[] =>
    checkEnvironment({ dockerClient: 'Docker 28', git: 'git 2', directories: [], ...overrides }, hasStacks).map(
      ({ check, level, saw }) => `${check} ${level}: ${saw}`,
    );

  it('warns about a missing binary that only some commands need', () => {
    expect(judged({})).toEqual(['docker-client ok: Docker 28', 'git ok: git 2']);
    expect(judged({ dockerClient: null, git: null })).toEqual([
      'docker-client warning: docker not found on the PATH',
      'git warning: git not found on the PATH',
    ]);
  });

  it.each([
    ['Docker version 28.2.2, build e6534b4', 'ok: Docker version 28.2.2, build e6534b4'],
    [
      'Docker version 20.10.24, build 297e128',
      'trouble: Docker version 20.10.24, build 297e128: no stack can be deployed',
    ],
    [null, 'trouble: docker not found on the PATH: no stack can be deployed'],
    ['Docker dev', 'warning: Docker dev: cannot determine whether this version can deploy stacks'],
    [{ failure: 'docker --version timed out' }, 'warning: not checked: docker --version timed out'],
  ])('reports whether docker client %s can deploy stacks', (dockerClient, said) => {
    expect(judged({ dockerClient }, true)[0]).toBe(`docker-client ${said}`);
  });

  it.each([
    [{ writable: false }, 'trouble'],
    [{ role: 'specs', writable: false }, 'warning'],
    [{ filesystem: 'nfs' }, 'trouble'],
    [{ role: 'state', filesystem: 'cifs' }, 'trouble'],
    [{ role: 'specs', filesystem: 'nfs' }, 'ok'],
    [{ filesystem: 'fuse' }, 'warning'],
    [{ exists: false }, 'ok'],
  ] as const)('directory %j: %s', (overrides, level) => {
    expect(judged({ directories: [directory(overrides)] }).at(-1)).toMatch(`directories ${level}: `);
  });
});
