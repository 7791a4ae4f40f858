import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { noFailpoint } from '../../../src/base/failpoint.ts';
import { systemRandom } from '../../../src/base/random.ts';
import { createRecordsReader } from '../../../src/controller/records-reader.ts';
import type { EngineCall } from '../../../src/docker/engine.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import type { HostsBlock } from '../../../src/model/cluster-spec/hosts-schema.ts';
import { SPEC_INVENTORY_MESSAGES } from '../../../src/model/hosts/inventory.ts';
import { createSshMachines } from '../../../src/model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId, SwarmId } from '../../../src/model/ids.ts';
import { describeProblem } from '../../../src/model/problem.ts';
import type { ClusterRecord } from '../../../src/model/record.ts';
import { createDeclare } from '../../../src/providers/hosts/declare.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import type { RemoteConnections } from '../../../src/providers/remote/connections.ts';
import { createDirectoryStore, createHostStore } from '../../../src/providers/remote/host-store.ts';
import { createRecords } from '../../../src/providers/remote/record.ts';
import { NoEngine } from '../../../src/providers/remote/ssh/open-tunnel.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { aHostsSpec } from '../../support/hosts/hosts-world.ts';
import { aRecord, aSpec } from '../../support/planner/builders.ts';
import { removeFolder } from '../../support/remove-folder.ts';

/** Where the record of a swarm on people's servers is, while some of them are silent or it was begun anew. */

type Labels = Readonly<Record<string, string>>;
interface Config {
  readonly ID: string;
  readonly Version: { Index: number };
  Spec: { readonly Name: string; readonly Labels: Labels };
}
interface FakeSwarm {
  readonly id: string;
  configs: Config[];
  hasLeader: boolean;
}
interface FakeHost {
  isUp: boolean;
  swarm: FakeSwarm;
  readonly volumes: Map<string, Labels>;
  /** No Docker was ever there. */
  isBare?: boolean;
  isWorker?: boolean;
}

const CLUSTER = 'demo' as ClusterName;
const SWARM = 'swarm1' as SwarmId;
const M1 = 'm1' as MachineId;
/** Its hosts take a connection, and then say nothing. */
const SILENT = 'silent' as ClusterName;
const { signal } = new AbortController();

let directory = '';
let hosts: Record<'m1' | 'm2' | 'm3', FakeHost>;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'skep-store-'));
  const swarm: FakeSwarm = { id: SWARM, configs: [], hasLeader: true };
  const host = (): FakeHost => ({ isUp: true, swarm, volumes: new Map() });
  hosts = { m1: host(), m2: host(), m3: host() };
});
afterEach(() => removeFolder(directory));

/** As much of Docker's API as records take. */
function answerOf(host: FakeHost, { method, path, query, body }: EngineCall): unknown {
  if (host.isBare) throw new NoEngine('bare', 'ops');
  if (!host.isUp) throw new Error('no route to host');
  const [, kind, id, verb] = path.split('/');
  if (kind === 'volumes') {
    const row = (Name: string) => ({ Name, Labels: host.volumes.get(Name) });
    if (method === 'GET') return { Volumes: [...host.volumes.keys()].map(row) };
    if (method === 'DELETE') return host.volumes.delete(id ?? '');
    const { Name, Labels } = body as unknown as { readonly Name: string; readonly Labels: Labels };
    if (!host.volumes.has(Name)) host.volumes.set(Name, Labels);
    return row(Name);
  }
  if (kind === 'info') {
    const LocalNodeState = host.swarm.id === '' ? 'inactive' : 'active';
    return { Swarm: { LocalNodeState, Cluster: { ID: host.swarm.id } } };
  }
  if (host.swarm.id === '')
    throw new EngineError(503, 'This node is not a swarm manager. Use "docker swarm init" or "docker swarm join"');
  if (host.isWorker) throw new EngineError(503, "This node is not a swarm manager. Worker nodes can't be used to view");
  if (!host.swarm.hasLeader) throw new EngineError(500, 'The swarm does not have a leader');

  if (method === 'GET') return host.swarm.configs;
  const Spec = body as unknown as Config['Spec'];
  if (id === 'create') host.swarm.configs.push({ ID: 'c1', Version: { Index: 1 }, Spec });
  const config = host.swarm.configs.find(({ ID }) => ID === id);
  if (verb !== 'update' || !config) return undefined;
  if (config.Version.Index !== query?.version) throw new EngineError(500, 'update out of sequence');
  config.Version.Index += 1;
  config.Spec = Spec;
  return undefined;
}

/** One program's own: another one knows what the state directory says. */
function records(
  clusters = [CLUSTER],
  clock = createFakeClock(),
  notes = createDirectoryStore(directory),
  owner = 'me',
) {
  const sshMachines = createSshMachines(SPEC_INVENTORY_MESSAGES);
  for (const cluster of clusters) sshMachines.declare(cluster, aHostsSpec().spec.hosts as HostsBlock);
  const connections = {
    to: (cluster: ClusterName, machine: string) => ({
      call: async (call: EngineCall) =>
        cluster === SILENT ? new Promise(() => {}) : answerOf(hosts[machine as keyof typeof hosts], call),
    }),
  } as unknown as RemoteConnections;
  return createRecords({
    declare: createDeclare(sshMachines, '/'),
    ...{ owner, sshMachines, store: createHostStore(notes, sshMachines), connections, clock },
    ...{ random: systemRandom, failpoint: noFailpoint },
    async ensureEngine(_cluster, _spec, machine) {
      hosts[machine as keyof typeof hosts].isBare = false;
      return { ok: true, value: undefined };
    },
  });
}

const aNth = (revision: number, over: Partial<ClusterRecord> = {}): ClusterRecord =>
  aRecord({ spec: aHostsSpec(), swarmId: SWARM, firstReadyAt: 7, revision, ...over });
const readAnew = async (): Promise<number | null> => {
  const read = await records().read(CLUSTER, signal);
  return read.ok ? (read.value?.revision ?? null) : null;
};
const inSwarm = (host: FakeHost): string | undefined => host.swarm.configs[0]?.Spec.Labels['skep.revision'];

it('the record can be written while the only manager is stopped for a backup, and reaches the swarm afterwards', async () => {
  const own = records();
  expect(await own.swap(CLUSTER, null, aNth(1), signal)).toMatchObject({ ok: true });
  for (const host of Object.values(hosts)) host.isUp = false;
  expect(await own.swap(CLUSTER, 1, aNth(2), signal)).toMatchObject({ ok: true });
  expect(await readAnew()).toBe(2);
  for (const host of Object.values(hosts)) host.isUp = true;
  expect(await readAnew()).toBe(2);
  expect(await own.swap(CLUSTER, 2, aNth(3), signal)).toMatchObject({ ok: true });
  expect(inSwarm(hosts.m2)).toBe('3');
});

it("the record can be written without a leader or the first manager, and supersedes the swarm's older copy", async () => {
  const own = records();
  await own.swap(CLUSTER, null, aNth(1), signal);
  hosts.m1.isUp = false;
  hosts.m2.swarm.hasLeader = false;
  expect(await own.swap(CLUSTER, 1, aNth(2), signal)).toMatchObject({ ok: true });
  expect(await own.swap(CLUSTER, 1, aNth(2), signal)).toMatchObject({ ok: false, problem: { kind: 'conflict' } });
  hosts.m2.swarm.hasLeader = true;
  rmSync(directory, { recursive: true });
  expect(await readAnew()).toBe(2);
});

it.each<[string, Partial<FakeHost>]>([
  ['a worker', { isWorker: true }],
  ['in no swarm', { swarm: { id: '', configs: [], hasLeader: false } }],
])(
  'the record stays in the swarm if all managers move to other pools, and their successor is %s',
  async (_, successor) => {
    const own = records();
    await own.swap(CLUSTER, null, aNth(1), signal);
    Object.assign(hosts.m3, successor);
    const spec = aHostsSpec();
    const machines = spec.spec.hosts?.machines
      .slice(0, 3)
      .map((line) => ({ ...line, pool: line.name === 'm3' ? 'managers' : 'web' }));
    const edited = { ...spec, spec: { ...spec.spec, hosts: { ...spec.spec.hosts, machines } as HostsBlock } };
    await own.swap(CLUSTER, 1, aNth(2, { spec: edited }), signal);
    expect(inSwarm(hosts.m1)).toBe('2');
  },
);

it('the record is not read from managers that the swarm was recovered without', async () => {
  const own = records();
  await own.swap(CLUSTER, null, aNth(1), signal);
  const { m1, m2 } = hosts;
  m1.swarm = { ...m1.swarm, configs: m1.swarm.configs.map((c) => ({ ...c, Version: { ...c.Version } })) };
  m1.isUp = false;
  await own.swap(CLUSTER, 1, aNth(2, { lost: [{ machine: M1, swarm: SWARM }] }), signal);
  m1.isUp = true;
  const other = records();
  expect(await other.read(CLUSTER, signal)).toMatchObject({ value: { revision: 2 } });
  await other.swap(CLUSTER, 2, aNth(3, { lost: [{ machine: M1, swarm: SWARM }] }), signal);
  expect([inSwarm(m1), inSwarm(m2)]).toEqual(['1', '3']);
});

it('the record of a recovered swarm outranks a higher revision that its lost managers wrote', async () => {
  await records().swap(CLUSTER, null, aNth(1), signal);
  const { m1, m2, m3 } = hosts;
  m3.swarm = structuredClone(m3.swarm);
  m1.isUp = m2.isUp = false;
  const lost = [M1, 'm2' as MachineId].map((machine) => ({ machine, swarm: SWARM }));
  await records().swap(CLUSTER, 1, aNth(2, { lost, recoveries: 1 }), signal);

  m1.isUp = m2.isUp = true;
  const returned = records([CLUSTER], createFakeClock(), createDirectoryStore(join(directory, 'm1')));
  for (const revision of [2, 3, 4]) await returned.swap(CLUSTER, revision - 1, aNth(revision), signal);
  expect([inSwarm(m1), [...m3.volumes.keys()]]).toEqual(['4', ['skep-record-2']]);

  m3.volumes.set('skep-record-4', m1.volumes.get('skep-record-4') as Labels);
  expect(await records().read(CLUSTER, signal)).toMatchObject({ value: { revision: 2, recoveries: 1 } });

  // They rejoin, with their outdated copies.
  m1.swarm = m2.swarm = m3.swarm;
  const survivor = records();
  for (const revision of [3, 4]) await survivor.swap(CLUSTER, revision - 1, aNth(revision, { recoveries: 1 }), signal);
  expect([...m1.volumes.values()].map((labels) => JSON.parse(labels['skep.record'] ?? '').recoveries)).toEqual([1]);
});

it('the record is read from the old swarm again if that was abandoned entirely and returns first', async () => {
  const none: FakeSwarm = { id: '', configs: [], hasLeader: true };
  const worker = (): FakeHost => ({ isUp: true, swarm: none, volumes: new Map() });
  Object.assign(hosts, { w1: worker(), w2: worker() });
  const managers = [hosts.m1, hosts.m2, hosts.m3];
  const own = records();
  await own.swap(CLUSTER, null, aNth(1), signal);
  for (const host of managers) host.isUp = false;
  const removes = ['m1', 'm2', 'm3'] as MachineId[];
  const recovery = { how: 'start-over', swarmId: SWARM, removes } as const;
  const intent = { id: 'i', kind: 'recover', by: 'ada', at: 1, reason: null, until: 2, recovery } as const;
  const given = { swarmId: null, givenUp: [SWARM], firstReadyAt: null, intents: [intent] };
  expect(await own.swap(CLUSTER, 1, aNth(2, given), signal)).toMatchObject({ ok: true });
  for (const host of managers) host.isUp = true;
  expect(await own.read(CLUSTER, signal)).toMatchObject({ value: { revision: 2, swarmId: null } });

  expect(await own.swap(CLUSTER, 2, aNth(3, { firstReadyAt: null }), signal)).toMatchObject({ ok: true });
  expect(await own.read(CLUSTER, signal)).toMatchObject({ value: { revision: 1, swarmId: SWARM, firstReadyAt: 7 } });
  expect(await own.swap(CLUSTER, 1, aNth(2), signal)).toMatchObject({ ok: true });
  expect(inSwarm(hosts.m1)).toBe('2');
});

it('the record is not read from a stale copy after the cluster was released and adopted again', async () => {
  const old = aNth(57, { firstReadyAt: 1 });
  await records().swap(CLUSTER, null, aNth(1), signal);
  const [copy] = hosts.m1.volumes.values();
  const labels = { ...copy, 'skep.revision': '57', 'skep.record': JSON.stringify(old) };
  for (const { volumes } of Object.values(hosts)) volumes.set('skep-record-57', labels);
  expect(await readAnew()).toBe(1);
});

it('the record is stored only locally while the cluster has no machine', async () => {
  const own = records([]);
  const early = aNth(1, { spec: aSpec(), swarmId: null, firstReadyAt: null });
  expect(await own.swap(CLUSTER, null, early, signal)).toMatchObject({ ok: true });
  const another = records([]);
  expect(await another.read(CLUSTER, signal)).toMatchObject({ value: { revision: 1 } });
  expect(await another.swap(CLUSTER, null, early, signal)).toMatchObject({ problem: { kind: 'conflict' } });
  expect(await another.swap(CLUSTER, 1, null, signal)).toMatchObject({ ok: true });
  expect(await records([]).read(CLUSTER, signal)).toEqual({ ok: true, value: null });
});

it('the record is absent if no manager ever had Docker, and unknown while one is unreachable', async () => {
  const none: FakeSwarm = { id: '', configs: [], hasLeader: true };
  for (const host of Object.values(hosts)) Object.assign(host, { swarm: none, isBare: true });
  expect(await records().read(CLUSTER, signal)).toEqual({ ok: true, value: null });
  hosts.m3.isBare = false;
  hosts.m3.isUp = false;
  expect(await records().read(CLUSTER, signal)).toMatchObject({ ok: false });
});

it('the record is unknown while the local state of its hosts is unreadable', async () => {
  const read = () => Promise.reject(new Error('the table does not answer'));
  const own = records([], createFakeClock(), { ...createDirectoryStore(directory), read, clusters: read });
  const troubled = { ok: false, problem: { kind: 'unreachable', detail: 'the table does not answer' } };
  expect(await own.read(CLUSTER, signal)).toMatchObject(troubled);
  expect(await own.list(signal)).toMatchObject(troubled);
});

it('an excluded host is reused immediately when an operator requests it', async () => {
  const own = records();
  await own.swap(CLUSTER, null, aNth(1), signal);
  await own.exclude(CLUSTER, M1, signal);
  const benched = () => hosts.m1.swarm.configs[0]?.Spec.Labels['skep.hosts']?.includes('benchedAt');
  expect(benched()).toBe(true);
  const retry = { id: 'i', kind: 'retry', by: 'ada', at: Number.MAX_SAFE_INTEGER, reason: null, until: null } as const;
  await own.swap(CLUSTER, 1, aNth(2, { intents: [retry] }), signal);
  expect(benched()).toBe(false);
});

it('the record is removed with all reachable copies, even if the first manager is unreachable', async () => {
  const own = records();
  await own.swap(CLUSTER, null, aNth(1), signal);
  hosts.m1.isUp = false;
  expect(await own.swap(CLUSTER, 1, null, signal)).toMatchObject({ ok: true });
  expect([hosts.m2.volumes.size, hosts.m3.volumes.size]).toEqual([0, 0]);
});

it('the record is not restored from a host that was unreachable when the cluster was released', async () => {
  const running = records();
  await running.swap(CLUSTER, null, aNth(1), signal);
  hosts.m1.isUp = false;
  await records().swap(CLUSTER, 1, null, signal);
  hosts.m1.isUp = true;
  expect(await running.read(CLUSTER, signal)).toEqual({ ok: true, value: null });
  hosts.m1.swarm.hasLeader = false;
  expect(await running.list(signal)).toEqual({ ok: true, value: [] });
});

it('the record is listed without waiting for the unreachable hosts of another cluster', async () => {
  await records().swap(CLUSTER, null, aNth(1), signal);
  const clock = createFakeClock();
  const listed = createRecordsReader(
    [{ kind: 'hosts', records: records([SILENT, CLUSTER], clock) } as unknown as Provider],
    new Set(),
  );
  const view = listed(signal);
  await clock.step(3_100);
  expect(await view).toMatchObject({
    records: [{ cluster: CLUSTER }],
    unreadable: [],
    missing: 'silent: the cluster record of silent is unreachable: no response within 3 s',
  });
});

it('the record is cached when it is read on another computer, so that commands there find the hosts', async () => {
  await records().swap(CLUSTER, null, aNth(1), signal);
  const there = createDirectoryStore(join(directory, 'there'));
  await records([CLUSTER], createFakeClock(), there).read(CLUSTER, signal);
  const places = createSshMachines(SPEC_INVENTORY_MESSAGES);
  await createHostStore(there, places).load(CLUSTER);
  expect(places.of(CLUSTER).map(({ line }) => line.name)).toContain(M1);
});

it('a missing record does not make a swarm with one partitioned manager appear leaderless', async () => {
  const told = async () => {
    const read = await records().read(CLUSTER, signal);
    return read.ok ? 'ok' : describeProblem(read.problem);
  };
  hosts.m2.swarm = { ...hosts.m2.swarm, hasLeader: false };
  expect(await told()).toMatch(
    /^a manager returned an error: one manager reports no leader, but m[13] reaches the leader: check the network/,
  );
  hosts.m1.swarm.hasLeader = false;
  expect(await told()).toMatch(/^the swarm has no leader/);
});

describe('the record in a directory that was copied to another computer', () => {
  const copied = () => records([CLUSTER], createFakeClock(), createDirectoryStore(directory), 'copy');
  /** What skep tells when it reads the record there, and when it writes one. */
  async function told(): Promise<readonly string[]> {
    const read = await copied().read(CLUSTER, signal);
    const own = aNth(1, { owner: 'copy', swarmId: null, firstReadyAt: null });
    const written = await copied().swap(CLUSTER, null, own, signal);
    return [read, written].map((said) => (said.ok ? 'ok' : describeProblem(said.problem)));
  }
  const kept = () => Object.values(hosts).map(({ volumes }) => [...volumes.keys()]);

  it.each<[string, () => void]>([
    ['one manager is unreachable', () => Object.assign(hosts.m1, { isUp: false })],
    [
      'all managers are unreachable',
      () => Object.values(hosts).forEach((host) => void Object.assign(host, { isUp: false })),
    ],
    ['there is no leader', () => Object.assign(hosts.m1.swarm, { hasLeader: false })],
  ])("is reported as the other owner's, without advice to remove it, while %s", async (_, happens) => {
    await records().swap(CLUSTER, null, aNth(1), signal);
    const before = kept();
    happens();
    for (const said of await told()) {
      expect(said).toContain('skep run --owner me');
      expect(said).not.toContain('docker volume rm');
    }
    expect(kept()).toEqual(before);
  });
});

it('the record blocks another cluster, and removing it is advised only on a server that is in no swarm', async () => {
  await records().swap(CLUSTER, null, aNth(1), signal);
  const first = aNth(1, { owner: 'another', swarmId: null, firstReadyAt: null });
  const note = JSON.stringify({ hosts: [], record: { revision: 1, text: JSON.stringify(first) } });
  const notes = { ...createDirectoryStore(directory), read: async () => note };
  const writing = () => records([CLUSTER], createFakeClock(), notes, 'another').swap(CLUSTER, 1, aNth(2), signal);
  const refusal = (detail: unknown) => ({ problem: { kind: 'refused', detail } });
  const removal = expect.stringContaining('docker volume rm skep-record-1');
  hosts.m1.swarm.hasLeader = false;
  expect(await writing()).toMatchObject(refusal(expect.not.stringContaining('docker volume rm')));
  for (const host of Object.values(hosts)) host.swarm = { id: '', configs: [], hasLeader: true };
  expect(await writing()).toMatchObject(refusal(removal));
});
