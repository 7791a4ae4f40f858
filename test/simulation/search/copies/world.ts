import type { Random } from '../../../../src/base/random.ts';
import type { VirtualClock } from '../../../../src/base/virtual-clock.ts';
import { clusterSpecSchema } from '../../../../src/model/cluster-spec/schema.ts';
import type { SharedState } from '../../../../src/model/installed/shared-state.ts';
import { type ClusterRecord, compareRecordVersions } from '../../../../src/model/record.ts';
import { aRecord } from '../../../support/planner/builders.ts';

/** One raft group. A recovery forks it, and the lost managers retain the old one. */
interface Raft {
  readonly members: readonly string[];
  state: SharedState | null;
  version: number;
  record: ClusterRecord;
  leader: string | null;
  electedAt: number;
}

type Outage = 'power' | 'docker' | 'partition' | 'ssh' | 'lossy' | 'disk';

export interface Server {
  readonly name: string;
  raft: Raft;
  /** The copy of the record on its engine. */
  recordCopy: ClusterRecord;
  /** The managers whose keys it has revoked. */
  revoked: readonly string[];
  /** When each kind of outage ends. */
  readonly until: Record<Outage, number>;
  /** What it last read. A raft leader that is cut off serves that until it notices. */
  lastRead: { readonly state: SharedState | null; readonly version: number; readonly at: number } | null;
}

const ELECTION_MS = { least: 10_000, spread: 10_000 };

/** The managers, their network and their raft store. */
export function createWorld(names: readonly string[], clock: VirtualClock, random: Random) {
  const machines = names.map((name) => ({ name, ssh: name, pool: 'managers' }));
  const spec = clusterSpecSchema.parse({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'demo' },
    spec: { provider: 'hosts', managers: { count: names.length === 2 ? 1 : names.length }, hosts: { machines } },
  });
  const record = aRecord({ spec, writer: '0.7' });
  const raft: Raft = { members: names, state: null, version: 0, record, leader: names[0] ?? null, electedAt: 0 };
  const servers = names.map(
    (name): Server => ({
      name,
      raft,
      recordCopy: record,
      revoked: [],
      until: { power: 0, docker: 0, partition: 0, ssh: 0, lossy: 0, disk: 0 },
      lastRead: null,
    }),
  );
  const serverOf = (name: string): Server => servers.find((server) => server.name === name) as Server;
  const has = (server: Server, ...outages: readonly Outage[]): boolean =>
    outages.some((outage) => clock.monotonic() < server.until[outage]);

  /** Also starts an election if the leader is gone. */
  function hasQuorum(server: Server): boolean {
    const { raft: group } = server;
    const isConnected = (member: Server): boolean =>
      !has(member, 'power', 'docker') && (group.members.length === 1 || !has(member, 'partition'));
    const voters = group.members.map(serverOf).filter(isConnected);
    if (voters.length <= group.members.length / 2) group.leader = null;
    else if (!voters.some(({ name }) => name === group.leader)) {
      group.leader = voters[Math.floor(random.next() * voters.length)]?.name ?? null;
      group.electedAt = clock.monotonic() + ELECTION_MS.least + random.next() * ELECTION_MS.spread;
    }
    return group.leader !== null && voters.includes(server) && clock.monotonic() >= group.electedAt;
  }

  const canConnect = (from: Server, to: Server): boolean =>
    !has(to, 'power') && (from === to || (!has(from, 'partition', 'ssh') && !has(to, 'partition', 'ssh')));

  return {
    servers,
    serverOf,
    has,
    hasQuorum,
    canConnect,
    /** A request's way there and back. On a lossy server it is late, and half of the responses are lost. */
    async deliver<T>(from: Server, request: () => T | Promise<T>): Promise<T> {
      const isLossy = has(from, 'lossy');
      if (isLossy) await clock.sleep(random.next() ** 2 * 4_000);
      const response = await request();
      if (isLossy && random.next() < 0.5) throw new Error('the response was lost');
      return response;
    },
    copyRecord(from: Server, next: ClusterRecord): void {
      for (const to of servers) {
        const isReached = canConnect(from, to) && !has(to, 'docker') && !to.revoked.includes(from.name);
        if (isReached && compareRecordVersions(next, to.recordCopy) > 0) to.recordCopy = next;
      }
    },
    forceNewCluster(survivor: Server): void {
      const { name, recordCopy } = survivor;
      survivor.raft = { ...survivor.raft, members: [name], record: recordCopy, leader: name, electedAt: 0 };
    },
  };
}

export type World = ReturnType<typeof createWorld>;
