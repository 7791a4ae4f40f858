import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { parse, stringify } from 'yaml';
import { ok } from '../../../src/base/result.ts';
import { NotReached } from '../../../src/docker/not-reached.ts';
import { routeFiles } from '../../../src/install/managers/routes.ts';
import { type ScriptName, scriptText } from '../../../src/install/managers/server-scripts.ts';
import { clusterSpecSchema } from '../../../src/model/cluster-spec/schema.ts';
import { specHashOf } from '../../../src/model/desired.ts';
import type { UnreachableCause } from '../../../src/model/hosts/unreachable-cause.ts';
import { type FileSet, type Files, filesOf, headOf, layerDigest } from '../../../src/model/installed/file-set.ts';
import { refused } from '../../../src/model/problem.ts';
import type { ClusterStatus } from '../../../src/model/status/status.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import type { ServerEntry, Servers } from '../../../src/providers/servers.ts';
import { decodeFile, encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { anInitSpec } from '../../support/hosts/init-spec.ts';
import { createCliHarness } from './cli-context.ts';
import { aController, aNode, aStatus, put } from './status-builder.ts';

export const hostKeyOf = (n: number): string => `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA${String(n).repeat(42)}`;

interface FakeServer {
  /** The key of the controller that is installed there. */
  publicKey?: string;
  hostname: string;
  address: string;
  key: string;
  processor: string;
  /** `bare`: it has no Docker. */
  role: 'manager' | 'worker' | 'none' | 'bare';
  failure?: UnreachableCause['kind'];
  /** The addresses that skep's firewall rules admit there. */
  admits?: readonly string[];
  /** A program that it lacks. */
  missing?: string;
  /** It has a certificate for every host. */
  isServing?: boolean;
  /** A release of the controller is installed there. */
  isInstalled?: boolean;
  /** Its state in Raft. */
  reachability?: 'reachable';
}

export const aBareServer = (n: number, over: Partial<FakeServer> = {}): FakeServer => ({
  ...{ hostname: `s${n}`, address: `10.0.0.${n}`, key: hostKeyOf(n), processor: 'x86_64', role: 'bare' },
  ...over,
});

export const layerOf = (files: Files) => ({ digest: layerDigest(files), commit: null, by: 'ada', at: 0, files });

function rulesOf({ admits }: FakeServer): readonly string[] {
  const ports = ['tcp 2377', 'tcp 7946', 'udp 7946', 'udp 4789'].map((port) => port.split(' '));
  const rules = admits && [
    ...ports.map(([protocol, port]) => `-A INPUT -p ${protocol} -m ${protocol} --dport ${port} -j SWARM`),
    ...admits.map((address) => `-A SWARM -s ${address}/32 -j ACCEPT`),
    '-A SWARM -j DROP',
  ];
  return ['rulesRead=yes', ...['no-ipv6', ...(rules ?? [])].map((rule) => `rule=${rule}`)];
}

/**
 * A laptop with the cluster `prod`, as `skep init` has set it up on some of the servers s1 to s4. Only SSH and the
 * controller are replaced: the servers check host keys, and the last manager reports every declared server as ready.
 */
export async function anInitSite(managers: readonly string[], workers: readonly string[] = [], more: object = {}) {
  const roleOf = (name: string) => (managers.includes(name) ? 'manager' : workers.includes(name) ? 'worker' : 'bare');
  const all = [1, 2, 3, 4].map((n) => aBareServer(n, { role: roleOf(`s${n}`) }));
  const joined = all.filter(({ role }) => role !== 'bare');
  const document = anInitSpec('prod', managers, workers);
  Object.assign(document.spec, { controller: { runsOn: 'Managers' } }, more);
  for (const [i, { key, address }] of joined.entries())
    Object.assign(document.spec.hosts.machines[i], { hostKey: key, address });
  const routes = joined.map(({ hostname: name, address, key }) => ({
    name,
    ssh: name,
    address,
    port: 22,
    user: 'root',
    hostKeys: [key],
  }));
  const files = { 'project/prod.yaml': encodeFile(stringify(document)), ...routeFiles(routes) };
  const world = {
    /** By SSH destination. */
    servers: Object.fromEntries(all.map((server) => [server.hostname, server])),
    members: joined.map((server) => ({ ...server, state: 'ready', labels: {} })),
    /** The placement constraints by service. */
    constraints: {} as Record<string, readonly string[]>,
    version: '0.12.0',
    /** The manager that holds the lease. */
    leader: managers.at(-1),
    status: {} as Partial<ClusterStatus>,
    fileSet: { sequence: 1, git: null, pushed: layerOf(files) } as FileSet,
    isPushRefused: false,
    hasRecord: true,
    /** The addresses of every domain. */
    records: [] as string[],
    /** Without one, there is no terminal. */
    answers: [] as string[],
    questions: [] as string[],
    changes: [] as string[],
    /** The managers whose keys were authorized on a server. */
    authorized: [] as string[],
  };
  const serverAt = (ssh: string) => world.servers[ssh] as FakeServer;
  const sentSpec = () => clusterSpecSchema.parse(parse(decodeFile(filesOf(world.fileSet)['project/prod.yaml'])));

  function report({ hostname: machine }: FakeServer): readonly string[] {
    const { leader } = world;
    const role = machine === leader ? 'leader' : 'standby';
    const copy = { cluster: 'prod', machine, version: world.version, role, leader, term: 3, uptimeMs: 60_000 };
    const specHash = specHashOf(sentSpec());
    const nodes = sentSpec().spec.hosts?.machines.map(({ name, address }) => aNode(name, { address })) ?? [];
    const results = {
      response: { value: { ...copy, files: null, copies: [], writer: null, problem: null } },
      'prod.json': aStatus('prod', { specHash, observedSpecHash: specHash, nodes, ...world.status }),
      '_controller.json': aController(),
    };
    const lines = Object.entries(results).map(([name, value]) => `${name}=${encodeFile(JSON.stringify(value))}`);
    return ['installed=yes', 'active=yes', `now=${harness.clock.now() / 1_000}`, ...lines];
  }

  const ofManager = () => [
    ...world.members.map(
      ({ hostname, role, address, state, reachability = '', labels }) =>
        `member=n-${hostname} ${hostname} ${role} 29.8.1 ${address} x86_64 ${state} ${reachability} ${JSON.stringify(labels)}`,
    ),
    ...Object.entries(world.constraints).map(
      ([name, Constraints]) => `service=${name} ${JSON.stringify({ Constraints })}`,
    ),
    'servicesRead=yes',
    ...(world.hasRecord ? ['record=owner prod'] : []),
  ];
  const scripts: Partial<Record<ScriptName, (server: FakeServer, script: string) => readonly string[]>> = {
    report,
    survey: ({ address, role, key, processor, missing, publicKey, isInstalled }) => [
      ...(isInstalled ? ['present=yes\ncurrent=0.13.0-aaaaaaaaaaaa'] : []),
      ...(publicKey ? [`present=yes\npublicKey=${publicKey}`] : []),
      ...(missing ? [`missing=${missing}`] : []),
      `user=root\nconnection=10.0.0.200 1 ${address} 22\nrole=${role}\nhostKey=${key}\nprocessor=${processor}`,
      'root=yes\nlibc=glibc 2.36\nsystemd=yes\ndockerClient=Docker version 29.8.1',
    ],
    inspect: (server) => [
      `hostname=${server.hostname}\napt=yes\naddress=eth0 ${server.address}`,
      ...rulesOf(server),
      ...(server.role === 'bare'
        ? []
        : [`engine=29.8.1 ${server.role === 'none' ? 'inactive 0 false' : `active 0 false n-${server.hostname}`}`]),
      ...(server.role === 'manager' ? ofManager() : []),
    ],
    reach: (from) =>
      Object.values(world.servers).flatMap(({ hostname, address }) =>
        [hostname, address].map((name) => `reached=${name} ${from.address}`),
      ),
    authorize({ hostname }, script) {
      world.authorized.push(...(script.match(/(?<=skep:prod:)s\d/g) ?? []));
      world.changes.push(`authorize on ${hostname}`);
      return [];
    },
  };

  function publish(pushed: Files): string {
    if (world.isPushRefused) throw new Error('the connection was lost');
    world.changes.push('push');
    world.fileSet = { ...world.fileSet, sequence: world.fileSet.sequence + 1, pushed: layerOf(pushed) };
    return JSON.stringify({ kind: 'published', head: headOf(world.fileSet) });
  }

  const connect = (entries: ServerEntry[]): Servers => ({
    add: (entry) => void entries.push(entry),
    async run(name, { script, input }) {
      const { ssh, hostKey } = entries.find((entry) => entry.name === name) as ServerEntry;
      const server = serverAt(ssh);
      const kind = hostKey !== null && hostKey !== server.key ? 'host-key-changed' : server.failure;
      if (kind) throw new NotReached(kind, { kind });
      const respond = Object.entries(scripts).find(([each]) => script.endsWith(scriptText(each as ScriptName)))?.[1];
      if (respond || script === 'true') return respond?.(server, script).join('\n') ?? '';
      if (script.includes('files/current')) return JSON.stringify(world.fileSet);
      if (script.includes('installed publish') && input) return publish(JSON.parse(await text(input)).files);
      throw new Error(`unexpected script: ${script.slice(0, 200)}`);
    },
    attach: async () => null,
    connect: () => Promise.reject(new Error('unexpected connection')),
    prepareEngine() {},
    async close() {},
  });
  const keysAt = async (_: unknown, names: readonly string[]) =>
    names.map((machine) => ({ machine, key: serverAt(machine).key, error: null }));
  const provider: Partial<Provider> = {
    contactServers: keysAt,
    hostKeys: keysAt,
    swarm: {
      async init(_, machine, { addressPools }) {
        world.changes.push(`create a swarm on ${machine} with ${addressPools}`);
        return refused('the test ends here');
      },
    } satisfies Partial<Provider['swarm']> as unknown as Provider['swarm'],
    bareServers: {
      engineOffers: async () => ok({ versions: ['29.8.1'], unread: null, problem: null }),
      async installEngine(_, machine) {
        for (const server of Object.values(world.servers))
          if (server.hostname === machine && server.role === 'bare') server.role = 'none';
        return ok(void world.changes.push(`install on ${machine}`));
      },
    },
    async close() {},
  };
  const harness = await createCliHarness({
    ask: async (question) => world.answers[world.questions.push(question) - 1] ?? null,
    provider: async () => provider as Provider,
    resolveHost: async () => world.records,
    servesHost: async (at) =>
      Object.values(world.servers).some(({ address, isServing }) => address === at && isServing),
    servers: async ({ spec }) => connect([...(spec.spec.hosts?.machines ?? [])]),
  });
  await put(harness.dir, 'clusters/prod.yaml', stringify(document));
  // The directory remembers that the controller's files are its own.
  await harness.run('push');
  world.changes.length = 0;
  return {
    ...harness,
    world,
    serverAt,
    sentSpec,
    localSpec: () => readFile(join(harness.dir, 'clusters/prod.yaml'), 'utf8'),
    output: () => harness.stdout.text() + harness.stderr.text(),
    /** Types a command without its leading `skep`, and answers its questions. */
    type(line: string, ...answers: string[]): Promise<number> {
      Object.assign(world, { answers, questions: [] });
      return harness.run(...line.split(' '));
    },
  };
}
