import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import { runCli } from '../../src/cli/run-cli.ts';
import { routeFiles } from '../../src/install/managers/routes.ts';
import { scriptText } from '../../src/install/managers/server-scripts.ts';
import { ON_SERVER } from '../../src/model/commands.ts';
import { layerDigest } from '../../src/model/installed/file-set.ts';
import { refused } from '../../src/model/problem.ts';
import type { EngineOffers, Provider } from '../../src/providers/provider.ts';
import { encodeFile } from '../../src/spec-files/delivery/cluster-files.ts';
import { createCliHarness, NOW } from './support/cli-context.ts';
import { aController, aStatus, put } from './support/status-builder.ts';

interface Server {
  /** `DEVICE ADDRESS`. The first is that of the SSH connection. */
  readonly addresses: readonly string[];
  /** More lines of inspect.sh. */
  readonly lines?: readonly string[];
  readonly hostname?: string;
  readonly user?: string;
  readonly role?: string;
  readonly processor?: string;
  /** The address from which the SSH connection comes. */
  readonly client?: string;
  readonly offers?: Partial<EngineOffers>;
  /** The spec of a controller that leads there. */
  readonly installed?: string;
}

const engine = (version: string, swarm = 'inactive', id = '') => [
  'dockerd=yes',
  `engine=${version} ${swarm} 2 false ${id}`,
];
const at = (n: number, more: Partial<Server> = {}): Server => ({ addresses: [`eth0 10.0.0.${n}`], ...more });
const aManager = (...lines: string[]): Server =>
  at(1, {
    role: 'manager',
    lines: [...engine('28.5.2', 'active', 'n1'), 'member=n1 s1 manager 28.5.2 10.0.0.1:2377', ...lines],
  });
const OFFERED = ['30.0.1', '29.10.2', '29.8.1', '29.6.1', '28.5.3', '28.5.2', '26.1.5'];
const SPEC = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: prod}
spec:
  provider: hosts
  engine: {version: "28.5.2"}
  managers: {count: 1}
  hosts: {machines: [{name: s1, ssh: s1, pool: managers}]}
`;
const INSTALLED = `${SPEC}  controller: {runsOn: Managers}\n`;

function fileSetWith(spec: string | undefined) {
  const routes = [{ name: 's1', ssh: 's1', address: '10.0.0.1', port: 22, user: 'root', hostKeys: [] }];
  const files = spec ? { 'project/prod.yaml': encodeFile(spec), ...routeFiles(routes) } : {};
  return { sequence: 1, git: null, pushed: { digest: layerDigest(files), commit: null, by: 'ada', at: 0, files } };
}

/** The output of report.sh on a leader whose cluster is Ready. */
function leaderReport(): readonly string[] {
  const report = { cluster: 'prod', machine: 's1', version: '0.10.0', role: 'leader', leader: 's1', term: 3 };
  const value = { ...report, uptimeMs: 60_000, files: null, copies: [], writer: null, problem: null };
  const files = { response: { value }, 'prod.json': aStatus('prod'), '_controller.json': aController() };
  const encoded = Object.entries(files).map(([name, content]) => `${name}=${encodeFile(JSON.stringify(content))}`);
  return ['installed=yes', 'active=yes', `now=${NOW / 1_000}`, ...encoded];
}
const WITH_WORKER = SPEC.replace(
  '}]}',
  '}, {name: s2, ssh: s2, pool: workers}]}\n  workers: [{name: workers, count: 1}]',
);

/**
 * Servers that respond to the read-only scripts. Two addresses reach each other if their first two numbers are equal.
 * Creating the swarm fails, so a confirmed plan stops there.
 */
async function aSite(servers: Readonly<Record<string, Server>>, answers: readonly string[] = []) {
  const changes: unknown[] = [];
  const questions: string[] = [];
  const addressesOf = (name: string) => (servers[name]?.addresses ?? []).map((line) => line.split(' ')[1] ?? '');
  function output(name: string, script: string): readonly string[] {
    const { addresses = [], lines = [], hostname = name, user = 'root', role = 'unknown' } = servers[name] ?? {};
    const { processor = 'x86_64', client = '10.0.0.200', installed } = servers[name] ?? {};
    if (script.endsWith(scriptText('set-mtu'))) {
      changes.push(
        `${script.split('\n')[0]}${script.includes('max-size') ? '' : ', without log rotation,'} on ${name}`,
      );
      return [];
    }
    if (script.endsWith(scriptText('inspect')))
      return [`hostname=${hostname}`, 'apt=yes', ...addresses.map((line) => `address=${line}`), ...lines];
    if (script.endsWith(scriptText('survey')))
      return [
        ...[`user=${user}`, `connection=${client} 1 ${addressesOf(name)[0]} 22`, `role=${role}`, 'root=yes'],
        ...[`processor=${processor}`, 'libc=glibc 2.36', 'systemd=yes', 'dockerClient=Docker version 28.5.2'],
      ];
    if (script.endsWith(scriptText('report'))) return installed ? leaderReport() : ['installed=yes'];
    if (script.includes('files/current')) return [JSON.stringify(fileSetWith(installed))];
    if (!script.endsWith(scriptText('reach'))) throw new Error('this script changes the server');
    return Object.keys(servers)
      .flatMap(addressesOf)
      .flatMap((target) => {
        const source = addressesOf(name).find((own) => own.startsWith(target.replace(/\d+\.\d+$/, '')));
        return source ? `reached=${target} ${source}` : [];
      });
  }
  const provider = {
    contactServers: async (_, names) =>
      names.map((machine) => ({
        machine,
        key: null,
        error: machine in servers ? null : `${machine}: Permission denied`,
      })),
    bareServers: {
      engineOffers: async (_, machine) =>
        ok({ versions: OFFERED, unread: null, problem: null, ...servers[machine]?.offers }),
      installEngine: async (_, machine, { version, isHeld }) =>
        ok(void changes.push(`${version}${isHeld ? ', held,' : ''} on ${machine}`)),
    },
    swarm: {
      init: async (_, machine, { addressPools }) => refused(`swarm ${addressPools} on ${machine}`),
    },
    async close() {},
  } satisfies Partial<Omit<Provider, 'swarm'>> & { swarm: Partial<Provider['swarm']> };
  const harness = await createCliHarness({
    ask: async (question) => answers[questions.push(question) - 1] ?? null,
    provider: async () => provider as unknown as Provider,
    servers: async () => ({
      run: async (name, { script }) => output(name, script).join('\n'),
      add() {},
      attach: async () => null,
      connect: () => Promise.reject(new Error('not needed')),
      prepareEngine() {},
      async close() {},
    }),
  });
  return {
    ...harness,
    provider: provider as unknown as Provider,
    changes,
    questions,
    init: (...args: string[]) => harness.run('init', ...args),
    output: () => harness.stdout.text() + harness.stderr.text(),
    read: (file: string) => readFile(join(harness.dir, file), 'utf8'),
  };
}

describe('skep init', () => {
  it('prints one plan, and changes nothing unless it is confirmed', async () => {
    const site = await aSite({ s1: at(1, { user: 'ubuntu' }) }, ['no']);
    expect(await site.init('s1')).toBe(1);
    expect(site.stdout.text()).toMatch(/group docker on s1\n.*install Docker 29.10.2 on s1.*\n.*create a swarm on s1/);
    expect([site.questions.length, site.changes, await readdir(site.dir)]).toEqual([1, [], []]);
  });

  it("installs a running engine's exact version, and only where Docker is missing", async () => {
    const site = await aSite({ s1: at(1, { lines: engine('26.1.5+dfsg1') }), s2: at(2) }, ['yes']);
    await site.init('s1', 's2');
    expect(site.changes).toEqual(['26.1.5 on s2']);
    expect(site.stdout.text()).toContain('the spec declares no version');
  });

  it('installs the newest release of Docker 29 that every server can get and that has no known bug', async () => {
    const offers = (...versions: string[]) => ({ offers: { versions } });
    const servers = { s1: at(1, offers('29.8.1', '29.6.1', '29.5.2')), s2: at(2, offers('29.6.1', '29.5.2')) };
    const site = await aSite(servers, ['yes']);
    await site.init('s1', 's2');
    expect(site.changes).toEqual(['29.5.2, held, on s1', '29.5.2, held, on s2']);
  });

  it.each([
    [['29.8.2', '29.8.1', '29.7.2'], '29.8.2', false],
    [['29.11.0', '29.10.2', '29.10.1', '29.9.3', '29.8.1'], '29.10.2', true],
    [['30.0.0', '29.11.0', '29.9.3'], '29.11.0', true],
  ])('chooses among %j Docker %s, and says whether it is untested', async (versions, chosen, isUntested) => {
    const site = await aSite({ s1: at(1, { offers: { versions } }) }, ['no']);
    await site.init('s1');
    expect(site.stdout.text()).toContain(`install Docker ${chosen} on s1`);
    expect(site.stdout.text().includes('is untested')).toBe(isUntested);
    expect(site.stdout.text()).toContain("daemon.json on s1 limits each container's log");
  });

  it('still manages the version if an interrupted run has installed Docker on some servers', async () => {
    const site = await aSite({ s1: at(1, { lines: [...engine('29.8.1'), 'ownEngine=yes'] }), s2: at(2) }, ['yes']);
    await site.init('s1', 's2');
    expect(site.changes).toEqual(['29.8.1, held, on s2']);
  });

  it('gives a new server the version that runs, if the owner has upgraded past the declared one', async () => {
    const lines = [
      ...engine('28.5.3', 'active', 'n1'),
      'member=n1 s1 manager 28.5.3 10.0.0.1:2377',
      'record=owner prod',
    ];
    const site = await aSite({ s1: at(1, { role: 'manager', lines }), s2: at(2) }, ['no']);
    await put(site.dir, 'clusters/prod.yaml', SPEC);
    await site.init('s2');
    expect(site.stdout.text()).toContain('install Docker 28.5.3 on s2');
  });

  it("names a removed Docker's data in the plan, and itself joins a server whose old containers may start", async () => {
    const site = await aSite({ s1: at(1), s2: at(2, { lines: ['oldData=2 3 /srv/docker'] }) }, ['no']);
    await site.init('s1', 's2');
    expect(site.stdout.text()).toMatch(/s2: \/srv\/docker has .* 2 containers and 3 volumes.*join s2 to the swarm/s);
  });

  it('refuses a processor that no archive fits before it asks', async () => {
    const site = await aSite({ s1: at(1, { processor: 'aarch64' }) }, ['yes']);
    await put(site.dir, 'skep-linux-x64.tgz', '');
    expect([await site.init('s1', '--archive', 'skep-linux-x64.tgz'), site.questions]).toEqual([1, []]);
    expect(site.stderr.text()).toContain('need linux-arm64');
  });

  it.each([
    ['aarch64', 'm2: The managers need linux-arm64'],
    ['riscv64', 'm2: skep has no release for the processor riscv64'],
  ])('refuses a swarm with an unnamed manager on %s', async (processor, reason) => {
    const members = [`member=n2 m2 manager 28.5.2 10.0.0.2 ${processor}`, 'member=n3 w3 worker 28.5.2 10.0.0.3 armv7l'];
    const site = await aSite({ s1: aManager(...members) }, ['yes']);
    await put(site.dir, 'skep-linux-x64.tgz', '');
    expect([await site.init('s1', '--archive', 'skep-linux-x64.tgz'), site.questions]).toEqual([1, []]);
    expect(site.stderr.text()).toContain(reason);
    expect(site.stderr.text()).not.toContain('w3');
  });

  it("applies the network's smaller MTU where it installs Docker, and warns about the other servers", async () => {
    const servers = {
      s1: at(1, { lines: ['mtu=10.0.0.1 1450'] }),
      s2: at(2, { lines: ['mtu=10.0.0.2 1500', 'daemonConfig=yes'] }),
      s3: at(3, { lines: ['daemonConfig=yes', 'overlayMtu=1450'] }),
      s4: at(4, { lines: engine('29.8.1') }),
    };
    const site = await aSite(servers, ['yes']);
    await site.init(...Object.keys(servers));
    expect(site.changes.slice(0, 2)).toEqual([expect.stringMatching(/^MTU='?1450'? on s1$/), '29.8.1 on s1']);
    expect(site.stdout.text()).toMatch(/MTU of 1450, .* on s2, s4,/);
  });

  it("neither announces nor writes a setting that one of Docker's flags already has", async () => {
    const servers = {
      s1: at(1, { lines: ['mtu=10.0.0.1 1450', 'daemonFlag=--log-level'] }),
      s2: at(2, { lines: ['daemonFlag=--log-opt'] }),
      s3: at(3, { lines: ['daemonFlag=--log-driver', 'daemonFlag=--default-network-opt'] }),
    };
    const site = await aSite(servers, ['yes']);
    await site.init(...Object.keys(servers));
    expect(site.changes.slice(0, 3)).toEqual([
      expect.stringMatching(/^MTU='?1450'? on s1$/),
      expect.stringMatching(/^MTU='?1450'?, without log rotation, on s2$/),
      expect.stringMatching(/^29\./),
    ]);
    expect(site.stdout.text()).toContain('daemon.json on s1 limits');
    expect(site.stdout.text()).toMatch(/MTU of 1450, .* on s3,/);
  });

  it('says how far it came when it is interrupted', async () => {
    const site = await aSite({ s1: at(1) }, ['yes']);
    const interrupt = new AbortController();
    async function provider(): Promise<Provider> {
      if (site.questions.length === 0) return site.provider;
      interrupt.abort();
      throw interrupt.signal.reason;
    }
    expect(await runCli(['init', 's1'], { ...site.context, provider, signal: interrupt.signal })).toBe(1);
    expect(site.stderr.text()).toMatch(/Interrupted in step 3\..* run the same command again/);
  });

  it('finishes an installation of Docker that was interrupted', async () => {
    const site = await aSite({ s1: at(1, { lines: ['dockerd=yes', 'installing=yes'] }) }, ['yes']);
    await site.init('s1');
    expect(site.changes).toEqual(['29.10.2, held, on s1']);
  });

  it.each<[string, Record<string, Server>, string]>([
    ['different versions', { s1: aManager(), s2: at(2, { lines: engine('27.1.0') }) }, '27.1.0 on s2'],
    ['another version on a node that was not named', { s1: aManager('member=n2 w worker 27.1.0 10.0.0.9') }, 'on w'],
    [
      'a server without Docker 29',
      { s1: at(1, { offers: { versions: ['29.6.1', '28.5.2'] } }) },
      '(available: 28.5.2). Choose a version with --docker-version',
    ],
    ['a repository that is down', { s1: at(1, { offers: { versions: [], unread: 'no route' } }) }, 'none; no route'],
    [
      "a server without the others' version",
      { s1: aManager(), s2: at(2, { offers: { versions: ['29.8.1'] } }) },
      'does not offer Docker 28.5.2',
    ],
    [
      'an installation that would fail',
      { s1: at(1, { offers: { problem: 'apt would remove runc' } }) },
      's1: apt would remove runc',
    ],
    [
      "a removed Docker's swarm",
      { s1: at(1, { lines: ['oldData=0 0 /var/lib/docker', 'oldSwarm=yes'] }) },
      '/var/lib/docker/swarm',
    ],
    [
      'managers with different processors',
      { s1: at(1), s2: at(2), s3: at(3, { processor: 'aarch64' }) },
      'not for aarch64',
    ],
    ['a second swarm', { s1: aManager(), s2: at(2, { lines: engine('28.5.2', 'active', 'x') }) }, 'another swarm'],
    ['only a worker', { s1: at(1, { role: 'worker', lines: engine('28.5.2', 'active', 'x') }) }, 'its managers'],
    ['a locked swarm', { s1: at(1, { lines: engine('28.5.2', 'locked') }) }, 'locked'],
    ['another cluster', { s1: aManager('record=owner shop') }, '--name shop'],
    [
      "another owner's cluster",
      { s1: aManager('record=other prod') },
      'copy that spec here (docs/guides/several-applications.md)',
    ],
    ['a stopped engine', { s1: at(1, { lines: ['dockerd=yes'] }) }, ON_SERVER.startEngine()],
    ['live-restore', { s1: at(1, { lines: ['engine=28.5.2 inactive 0 true'] }) }, 'live-restore'],
    ['a host name twice', { s1: at(1), s2: at(2, { hostname: 's1' }) }, 'hostnamectl'],
    ['servers without a common network', { s1: at(1), s2: { addresses: ['eth0 10.9.0.2'] } }, 'cannot reach'],
  ])('refuses %s before it asks', async (_, servers, reason) => {
    const site = await aSite(servers, ['yes']);
    expect(await site.init(...Object.keys(servers))).toBe(1);
    expect(site.stderr.text()).toContain(reason);
    expect([site.questions, site.changes, await readdir(site.dir)]).toEqual([[], [], []]);
  });

  it("refuses a server whose version differs from the spec's, which the controller would upgrade", async () => {
    const site = await aSite({ s1: aManager('record=owner prod') });
    await put(site.dir, 'clusters/prod.yaml', SPEC.replace('28.5.2', '29.7'));
    expect(await site.init('s1')).toBe(1);
    expect(site.stderr.text()).toContain('28.5.2 on s1, 29.7 in the spec');
  });

  it('creates no second swarm if an error hides the name in the spec', async () => {
    const site = await aSite({ s2: at(2) }, ['yes']);
    await put(site.dir, 'clusters/prod.yaml', SPEC.replace('{name: prod}', '{name:prod}'));
    expect([await site.init('s2'), site.changes]).toEqual([2, []]);
    expect(site.stderr.text()).toContain('prod.yaml has errors');
  });

  it('leaves a cluster alone whose controller runs elsewhere', async () => {
    const site = await aSite({ s1: aManager('record=owner prod'), s2: at(2) }, ['yes']);
    await put(site.dir, 'clusters/prod.yaml', `${SPEC}  stacks: [{name: shop, compose: [shop.yaml]}]\n`);
    expect([await site.init('s2'), site.changes]).toEqual([1, []]);
    expect(site.stderr.text()).toContain('first run skep install prod');
  });

  it.each([
    [['s2'], 's2 as a worker\n'],
    [['s2', 's3'], 's2 as a manager, s3 as a manager\n'],
    [['s1', 's2', 's3', 's4', 'alias'], 's2 as a manager, s3 as a manager, s4 as a worker\n'],
  ])('keeps the number of managers odd when it adds %j', async (added, roles) => {
    const others = { s2: at(2), s3: at(3), s4: at(4), alias: at(4, { hostname: 's4' }) };
    const site = await aSite({ s1: aManager('record=colleague prod'), ...others });
    await put(site.dir, 'clusters/prod.yaml', SPEC);
    await site.init(...added);
    expect(site.stdout.text()).toContain(`add to clusters/prod.yaml: ${roles}`);
    expect(site.stdout.text()).not.toMatch(/create a swarm|label the nodes|ignore/);
  });

  it.each<[string, readonly string[], readonly string[]]>([
    ['is waiting for its certificate', engine('28.5.2', 'pending'), []],
    ['has not described itself', engine('28.5.2', 'active', 'n2 n1'), ['member=n2  worker  ']],
    ['joined just after the manager was inspected', engine('28.5.2', 'active', 'n2 n1'), []],
  ])('continues with a joining server that %s', async (_, lines, members) => {
    const site = await aSite({ s1: aManager('record=owner prod', ...members), s2: at(2, { lines }) }, ['no']);
    await put(site.dir, 'clusters/prod.yaml', WITH_WORKER);
    await site.init('s2');
    expect([site.questions.length, site.output()]).toEqual([1, expect.not.stringContaining('join s2')]);
  });

  it('does not install a controller again that has no leader at the moment', async () => {
    const site = await aSite({ s1: aManager('record=owner prod'), s2: at(2) }, ['no']);
    await put(site.dir, 'clusters/prod.yaml', INSTALLED);
    await site.init('s2');
    expect(site.stdout.text()).toMatch(/s2 as a worker/);
    expect(site.stdout.text()).not.toContain('install the controller');
  });

  describe('with a spec that a colleague has since changed on the controller', () => {
    async function aSharedSite() {
      const installed = `${INSTALLED}  swarm: {dispatcherHeartbeat: 1s}\n`;
      const site = await aSite({ s1: { ...aManager('record=owner prod'), installed }, s2: at(2) }, ['yes']);
      await put(site.dir, 'clusters/prod.yaml', INSTALLED);
      return site;
    }

    it('does not wait for a spec that it never sends', async () => {
      const site = await aSharedSite();
      expect([await site.init('s1', '--timeout', '1s'), site.output()]).toEqual([
        0,
        expect.stringContaining('The controller keeps its spec'),
      ]);
    });

    it('refuses a new server before any change, because the push would be refused', async () => {
      const site = await aSharedSite();
      expect([await site.init('s2'), site.questions, site.changes]).toEqual([1, [], []]);
      expect(site.stderr.text()).toContain('Pull or merge');
    });
  });

  it.each([
    ['a single server', [], true],
    ['two servers', ['member=n9 w9 worker 28.5.2 10.0.0.9'], false],
  ])("announces the proxy's restart when it adds a server to %s", async (_, members, isAnnounced) => {
    const site = await aSite({ s1: aManager('record=owner prod', ...members), s2: at(2) }, ['no']);
    const route = '{host: shop.test, service: web, port: 80, certificate: shop.pem}';
    await put(site.dir, 'clusters/shop.yaml', 'services: {web: {image: nginx}}\n');
    await put(site.dir, 'clusters/shop.pem', '');
    await put(
      site.dir,
      'clusters/prod.yaml',
      `${INSTALLED}  stacks: [{name: shop, compose: [shop.yaml], routes: [${route}]}]\n`,
    );
    await site.init('s2');
    expect([site.questions.length, site.stdout.text().includes('The proxy restarts once')]).toEqual([1, isAnnounced]);
  });

  it('names a server that refuses the login once', async () => {
    const site = await aSite({});
    expect([await site.init('ubuntu@s1'), site.stderr.text()]).toEqual([
      1,
      expect.stringContaining('\n  ubuntu@s1: Permission denied'),
    ]);
  });

  it('says to omit --docker-version if only that differs from the cluster', async () => {
    const site = await aSite({ s1: aManager(), s2: at(2) });
    expect(await site.init('s1', 's2', '--docker-version', '27.5.1')).toBe(1);
    expect(site.stderr.text()).toContain('omit --docker-version');
  });

  it("chooses an address pool outside of the servers' networks", async () => {
    const site = await aSite({ s1: at(1, { lines: ['route=10.0.0.0/8'] }) }, ['yes']);
    await site.init('s1');
    expect(site.stderr.text()).toContain('swarm 172.29.0.0/16 on s1');
  });
});

describe('the addresses of a new swarm', () => {
  const dual = (n: number, network: string): Server => ({
    addresses: [`eth0 203.0.113.${n}`, `eth0 10.1${n}.0.5`, `eth1 ${network}.${n}`],
  });

  it('are private if the servers share a network', async () => {
    const site = await aSite({ s1: dual(1, '10.114.0'), s2: dual(2, '10.114.0') }, ['yes']);
    await site.init('s1', 's2');
    expect(site.stdout.text()).toMatch(/private address 10.114.0.1\n.*private address 10.114.0.2\n/);
    expect(site.questions).toHaveLength(1);
  });

  it('get new firewall rules before a server is added, if the servers also have public ones', async () => {
    const site = await aSite(
      { s1: { ...aManager('record=owner prod'), addresses: ['eth0 10.0.0.1', 'eth1 203.0.113.1'] }, s2: at(2) },
      ['yes', 'no'],
    );
    await put(site.dir, 'clusters/prod.yaml', SPEC);
    expect(await site.init('s2')).toBe(1);
    // The command is the same in whatever order the servers have joined.
    expect(site.output()).toContain(ON_SERVER.limitSwarmPorts(['10.0.0.2', '10.0.0.1'], 4789));
    expect([site.questions.length, site.changes]).toEqual([2, []]);
  });

  it('are in the plan as firewall rules if servers must reach each other, without another question', async () => {
    const site = await aSite({ s1: at(1), s2: at(2) }, ['yes']);
    await site.init('s1', 's2');
    expect(site.stdout.text()).toContain(ON_SERVER.limitSwarmPorts(['10.0.0.1', '10.0.0.2'], 4789));
    expect(site.questions).toHaveLength(1);
  });

  it.each([
    ['203.0.113.50', true],
    ['10.0.0.200', false],
  ])('of a single server that sees the login come from %s need firewall rules: %s', async (client, isPrinted) => {
    const site = await aSite({ s1: at(1, { client }) }, ['no']);
    await site.init('s1');
    expect(site.stdout.text().includes(ON_SERVER.limitSwarmPorts(['10.0.0.1'], 4789))).toBe(isPrinted);
  });

  it('are otherwise public, which needs a separate confirmation', async () => {
    const site = await aSite({ s1: dual(1, '10.114.0'), s2: dual(2, '10.115.0') });
    expect(await site.init('s1', 's2', '--yes-i-know', 'prod')).toBe(1);
    expect(site.output()).toContain('UDP 4789 is unauthenticated');
    expect(site.output()).toContain(ON_SERVER.limitSwarmPorts(['203.0.113.1', '203.0.113.2'], 4789));
    expect([site.changes, await readdir(site.dir)]).toEqual([[], []]);
    await site.init('s1', 's2', '--yes-i-know', 'prod', '--public-network');
    expect(site.changes).toHaveLength(2);
  });
});

describe("the project's ignore files", () => {
  it("get skep's directories once", async () => {
    const site = await aSite({ s1: at(1) }, ['yes', 'yes']);
    await put(site.dir, '.gitignore', 'node_modules\n.skep');
    await site.init('s1');
    await site.init('s1');
    expect(await site.read('.gitignore')).toBe('node_modules\n.skep\n/status/\n');
    expect(await site.read('.dockerignore')).toBe('/clusters\n/status\n/.skep\n');
  });

  it.each([
    ['clusters/stacks/shop/compose.yaml', false, true],
    ['clusters/prod-backup.env', false, true],
    ['clusters/shop.pem', true, true],
    ['clusters/shop.pem', false, false],
  ])('accept %s without a spec, after an earlier run (%s): %s', async (file, hasRun, isAccepted) => {
    const site = await aSite({ s1: at(1) }, ['no']);
    await put(site.dir, file, '');
    for (const name of hasRun ? ['.gitignore', '.dockerignore'] : [])
      await put(site.dir, name, 'clusters\nstatus\n.skep\n');
    expect([await site.init('s1'), site.stdout.text().includes('create a swarm')]).toEqual([
      isAccepted ? 1 : 2,
      isAccepted,
    ]);
  });

  it("never hide the project's own directory of that name", async () => {
    const site = await aSite({ s1: at(1) }, ['yes']);
    await put(site.dir, 'status/views.py', '');
    expect(await site.init('s1')).toBe(2);
    expect(site.stderr.text()).toContain('SKEP_STATUS');
    expect(await readdir(site.dir)).toEqual(['status']);
  });
});
