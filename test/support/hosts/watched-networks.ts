import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Clock, systemClock } from '../../../src/base/clock.ts';
import { noFailpoint } from '../../../src/base/failpoint.ts';
import { systemRandom } from '../../../src/base/random.ts';
import { ok } from '../../../src/base/result.ts';
import { execute } from '../../../src/controller/execute.ts';
import { observe } from '../../../src/controller/observe.ts';
import { adoptedRecord, labellingSteps } from '../../../src/controller/plan/lifecycle/adoption.ts';
import { planCluster } from '../../../src/controller/plan/plan-cluster.ts';
import { ON_SERVER } from '../../../src/model/commands.ts';
import type { ClusterName, SwarmId } from '../../../src/model/ids.ts';
import type { NetworkView } from '../../../src/model/network/watch.ts';
import type { Plan } from '../../../src/model/plan.ts';
import type { ClusterRecord } from '../../../src/model/record.ts';
import { createHostsProvider } from '../../../src/providers/hosts/provider.ts';
import { createDirectoryStore } from '../../../src/providers/remote/host-store.ts';
import { eventually } from '../engine/docker-oracle.ts';
import { NODE_IMAGES, type RealEngine, SERVICE_IMAGE } from '../engine/real-engine.ts';
import { aDesired } from '../planner/builders.ts';
import { type Hosts, startHosts } from './hosts.ts';

/** Of the tables of a server. */
export const ENTRY_FAULTS = ['no-neighbour', 'no-way', 'astray'] as const;
export type EntryFault = (typeof ENTRY_FAULTS)[number];

const SERVERS = ['m1', 'w1', 'w2'] as const;
type Server = (typeof SERVERS)[number];
/** How much of skep's time passes from one look to the next. */
const APART_MS = 11_000;
/** How long a look at the networks takes here, at most, when no way is closed. */
const LOOK_MS = 1_500;
/** A fault waits for the next probe, and needs three. A probe of a closed path lasts for several looks. */
const MAX_LOOKS = 30;

interface WatchedLook {
  readonly plan: Plan;
  readonly network: NetworkView | undefined;
  /** What nodes do not reach. */
  readonly lost: readonly string[];
  /** The conditions that the disk check finds, such as `w1 DiskFull`. */
  readonly conditions: readonly string[];
  /** The kinds of the steps that skep took. */
  readonly steps: readonly string[];
}

/** Three servers with a swarm, of which skep looks at the networks. Its time passes faster than that of the servers. */
export interface WatchedNetworks {
  readonly hosts: Hosts;
  /** One look, and what skep plans after it. Its steps are taken. `apartMs`: how much of skep's time passes until the next one. */
  look(apartMs?: number): Promise<WatchedLook>;
  /** Looks until this is so. Returns how many looks that took. */
  until(what: string, check: (seen: WatchedLook) => boolean, most?: number): Promise<number>;
  /** Spoils what a server knows of the task of `api`, which is on w2. */
  spoil(server: 'm1' | 'w1', how: EntryFault): Promise<void>;
  /** Where the table of that server leads for this task. */
  leadsTo(server: 'm1' | 'w1'): Promise<string>;
  /**
   * Gives w1 a repaired entry that has outlived its task: it leads to m1, for the address that the next task will get.
   * Returns that address.
   */
  leaveEntry(): Promise<string>;
  /** Replaces the task of `api`. Returns its address, and whether w1 reaches it. */
  replaceTask(): Promise<{ readonly address: string; readonly isReachable: boolean }>;
  /** The task of `api` gets lost by its name, as it does after some short outages: all servers forget it. */
  loseName(): Promise<void>;
  /** How many tasks `api` has had. */
  tasksOfApi(): Promise<number>;
  end(): Promise<void>;
}

/** `api` runs on w2, and `web` everywhere. Both are on the network `shop`. */
export async function watchNetworks(engine: RealEngine, care: object): Promise<WatchedNetworks> {
  const hosts = await startHosts(engine, SERVERS, { image: NODE_IMAGES.newest, subnet: 1, asRoot: true });
  await hosts.makeSwarm(1);
  const archive = `/tmp/${engine.subnet(1).replace('/', '-')}.tar`;
  await engine.docker('save', '-o', archive, SERVICE_IMAGE);
  for (const name of SERVERS) {
    await engine.docker('cp', archive, `${name}:/service.tar`);
    await hosts.docker(name, 'load', '-qi', '/service.tar');
  }
  rmSync(archive);
  // Only tests use this port: engines died of it.
  await hosts.on(
    'w2',
    'busybox',
    'sh',
    '-c',
    'busybox mkdir -p /etc/docker; echo \'{"network-diagnostic-port": 2999}\' >/etc/docker/daemon.json; busybox killall -HUP dockerd',
  );
  const network = await hosts.docker('m1', 'network', 'create', '-d', 'overlay', 'shop');
  const create = (name: string, ...more: string[]) =>
    hosts.docker(
      'm1',
      ...['service', 'create', '--detach', '--no-resolve-image', '--network', 'shop', '--name', name],
      ...['--stop-grace-period', '1s', ...more, SERVICE_IMAGE, 'sleep', '100000'],
    );
  await create('web', '--mode', 'global');
  await create('api', '--constraint', 'node.hostname==w2');
  const running = async () =>
    (await hosts.docker('m1', 'service', 'ls', '--format', '{{.Replicas}}')).split('\n').sort();
  await eventually('the services run', 60_000, async () => `${await running()}` === '1/1,3/3');

  let aheadMs = 0;
  const clock: Clock = {
    ...systemClock,
    now: () => systemClock.now() + aheadMs,
    monotonic: () => systemClock.monotonic() + aheadMs,
  };
  const notes = mkdtempSync(join(tmpdir(), 'skep-networks-'));
  const common = { clock, random: systemRandom, failpoint: noFailpoint };
  const provider = createHostsProvider({ specs: '/', owner: 'me', textStore: createDirectoryStore(notes), ...common });
  const ended = new AbortController();
  provider.infrastructure.hints(() => {}, ended.signal);
  const machines = SERVERS.map((name) => {
    return { name, ssh: hosts.addressOf(name), pool: name === 'm1' ? 'managers' : 'web' };
  });
  const desired = aDesired({
    name: 'prod',
    workers: { web: 2 },
    spec: { provider: 'hosts', care, hosts: { ssh: { config: hosts.sshConfig }, machines } },
  });
  const swarm = (await hosts.docker('m1', 'info', '-f', '{{.Swarm.Cluster.ID}}')) as SwarmId;
  const ref = { cluster: 'prod' as ClusterName, spec: desired.spec, path: 'prod.yaml', swarm, term: 1 };
  const factsNow = () => ({
    ...{ owner: 'me', term: 1, writer: '0.5', listedAt: clock.now(), deletionsLastHour: 0, maxDeletions: 1 },
    unreachableSince: null,
  });

  /** As `skep adopt` does: first the labels, then the record. */
  async function adopt(): Promise<ClusterRecord> {
    const see = () => observe(ref, ok(null), provider, clock, ended.signal);
    let seen = await see();
    // On a busy machine the first logins take longer than a look waits.
    await eventually('all servers answer', 120_000, async () => {
      const { swarm: said, infrastructure: there } = seen;
      const heard = there.ok ? there.value.machines.filter(({ engine: its }) => its !== null) : [];
      if (said.ok && said.value !== null && heard.length === SERVERS.length) return true;
      seen = await see();
      return false;
    });
    const view = seen.swarm.ok ? seen.swarm.value : null;
    if (view === null) throw new Error('the swarm does not answer');
    for (const { node: id, version, availability, labels } of labellingSteps(desired, seen))
      await provider.swarm.setNode(ref, view.through, { id, version }, { availability, labels }, ended.signal);
    return adoptedRecord(desired, view, factsNow(), clock.now());
  }
  let record = await adopt();

  async function look(apartMs = APART_MS): Promise<WatchedLook> {
    await observe(ref, ok(record), provider, clock, ended.signal);
    // The look at the networks goes on beside the pass.
    await sleep(LOOK_MS);
    const seen = await observe(ref, ok(record), provider, clock, ended.signal);
    const plan = planCluster({ kind: 'document', desired }, seen, factsNow());
    const steps = plan.batch.filter(({ kind }) => kind !== 'write-record');
    for (const step of plan.batch) if (step.kind === 'write-record') record = step.next;
    const via = seen.swarm.ok ? (seen.swarm.value?.through ?? null) : null;
    const effects = { ref, provider, via, stacks: undefined, stores: undefined, clock, failpoint: noFailpoint };
    const results = await execute(steps, { ...effects, mayStart: () => true, onStart: () => {} }, ended.signal);
    for (const { step, result } of results)
      if (!result.ok) throw new Error(`${step.kind}: ${JSON.stringify(result.problem)}`);
    aheadMs += apartMs;
    const view = seen.infrastructure.ok ? seen.infrastructure.value.network : undefined;
    // The test machine's kernel may lack IPVS.
    const network = view && { ...view, faults: view.faults.filter(({ kind }) => kind !== 'VirtualIpsUnsupported') };
    const lost = (plan.unreached ?? []).map(({ what }) => what);
    const conditions = (seen.infrastructure.ok ? seen.infrastructure.value.machines : []).flatMap(
      ({ id, signs = [] }) => signs.flatMap(({ sign }) => (/^(Disk|HostChecks)/.test(sign) ? `${id} ${sign}` : [])),
    );
    return { plan, network, lost, conditions, steps: steps.map(({ kind }) => kind) };
  }

  const inside = (server: Server, command: string): Promise<string> => {
    const space = `/var/run/docker/netns/*-${network.slice(0, 10)}`;
    return hosts.on(server, 'sh', '-c', `nsenter --net=$(ls -d ${space}) ${command}`);
  };
  async function addressOfApi(): Promise<string> {
    const format = '{{range .NetworksAttachments}}{{range .Addresses}}{{.}} {{end}}{{end}}';
    const [task = ''] = (await hosts.docker('m1', 'service', 'ps', '-qf', 'desired-state=running', 'api')).split('\n');
    return (await hosts.docker('m1', 'inspect', '--type', 'task', '-f', format, task)).split('/')[0] ?? '';
  }
  const replaceTask = () => hosts.docker('m1', 'service', 'update', '--quiet', '--force', '--no-resolve-image', 'api');

  return {
    hosts,
    look,
    async until(what, check, most = MAX_LOOKS) {
      let last: WatchedLook | null = null;
      for (let looks = 1; looks <= most; looks += 1) {
        last = await look();
        if (check(last)) return looks;
      }
      const { plan, ...seen } = last ?? {};
      throw new Error(`not ${what} after ${most} looks: ${JSON.stringify({ ...seen, waits: plan?.waits })}`);
    },
    async spoil(server, how) {
      const address = await addressOfApi();
      const mac = macOf(address);
      const command = {
        'no-neighbour': `ip neigh del ${address} dev vxlan0`,
        'no-way': `bridge fdb del ${mac} dev vxlan0`,
        astray: `bridge fdb replace ${mac} dev vxlan0 dst ${hosts.addressOf(server === 'm1' ? 'w1' : 'm1')} self permanent`,
      };
      await inside(server, command[how]);
    },
    async leadsTo(server) {
      const address = await addressOfApi();
      const known = await inside(server, `ip neigh show ${address} nud permanent`);
      const way = new RegExp(`${macOf(address)} .*dst (\\S+)`).exec(await inside(server, 'bridge fdb show dev vxlan0'));
      const to = SERVERS.find((name) => hosts.addressOf(name) === way?.[1]) ?? 'nowhere';
      return known.includes('lladdr') ? to : 'nobody';
    },
    async leaveEntry() {
      // Docker assigns addresses in ascending order, so the next one follows that of the newest task.
      await replaceTask();
      const address = (await addressOfApi()).replace(/\d+$/, (last) => `${Number(last) + 1}`);
      const namespace = await hosts.on('w1', 'sh', '-c', `cd /var/run/docker/netns; ls -d *-${network.slice(0, 10)}`);
      await hosts.on('w1', 'sh', '-c', ON_SERVER.restoreNeighbour(namespace, address));
      await hosts.on('w1', 'sh', '-c', ON_SERVER.restoreFdbEntry(namespace, address, hosts.addressOf('m1')));
      return address;
    },
    async replaceTask() {
      await replaceTask();
      const address = await addressOfApi();
      const ping = `nsenter --net=/var/run/docker/netns/lb_${network.slice(0, 9)} busybox ping -c 3 -W 1 ${address}`;
      const isReachable = await hosts.on('w1', 'sh', '-c', ping).then(Boolean, () => false);
      return { address, isReachable };
    },
    async loseName() {
      const ask = (path: string) =>
        hosts.on(
          'w2',
          'busybox',
          'wget',
          '-qO-',
          `http://127.0.0.1:2999/${path}&tname=endpoint_table&nid=${network}&json`,
        );
      const table = await ask('gettable?x');
      for (const [, key = '', value = ''] of table.matchAll(/"key":"([^"]+)","value":"([^"]*)"/g))
        if (Buffer.from(value, 'base64').toString('latin1').includes('api')) await ask(`deleteentry?key=${key}`);
    },
    tasksOfApi: async () => (await hosts.docker('m1', 'service', 'ps', '-q', 'api')).split('\n').length,
    async end() {
      ended.abort();
      await provider.close();
      await hosts.remove();
      rmSync(notes, { recursive: true });
    },
  };
}

/** Docker makes it from the address. */
const macOf = (address: string): string =>
  `02:42:${address
    .split('.')
    .map((part) => Number(part).toString(16).padStart(2, '0'))
    .join(':')}`;
