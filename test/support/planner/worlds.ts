import type { Node } from '../../../src/controller/plan/nodes.ts';
import type { PlanFacts } from '../../../src/controller/plan/situation.ts';
import type { Declared } from '../../../src/model/declared.ts';
import type { MachineId, NodeId, SwarmId } from '../../../src/model/ids.ts';
import type { Machine, Observed } from '../../../src/model/observed.ts';
import type { ClusterRecord } from '../../../src/model/record.ts';
import type { Member, SwarmView } from '../../../src/model/swarm/swarm-view.ts';
import {
  aDesired,
  aMachine,
  aMember,
  anInfrastructure,
  anObserved,
  aRecord,
  aSwarm,
  type SpecOptions,
  START,
} from './builders.ts';

/** A whole and healthy cluster as the planner sees it. Each test changes what it is about. */

export const FACTS: PlanFacts = {
  owner: 'me',
  term: 1,
  writer: '0.1',
  listedAt: START,
  deletionsLastHour: 0,
  maxDeletions: 1,
  unreachableSince: null,
};

export const ADMITTED = (pool: string) => ({ 'skep.pool': pool, 'skep.zone': 'a', 'skep.lifecycle': 'on-demand' });

export interface Situation {
  readonly declared: Declared;
  readonly record: ClusterRecord;
  readonly machines: readonly Machine[];
  readonly swarm: SwarmView;
}

/** The node `<pool>-<n>`: its machine and its member `n-<machine>`. */
export function aNode(
  pool: string,
  n: number,
  over: { machine?: Partial<Machine>; member?: Partial<Member> } = {},
): Node & { member: Member } {
  const id = `demo-${pool}-${String(n).padStart(4, '0')}` as MachineId;
  const nodeId = `n-${id}` as NodeId;
  const manager = pool === 'managers';
  const base = aMachine(id, { pool, hash: aDesired().pools[0]?.machineHash ?? '' });
  const engine = base.engine && ({ ...base.engine, swarm: 'active', nodeId, isManager: manager } as const);
  return {
    machine: { ...base, engine, ...over.machine },
    member: aMember(nodeId, {
      hostname: id,
      labels: ADMITTED(pool),
      role: manager ? 'manager' : 'worker',
      manager: manager ? { leader: n === 1, reachability: 'reachable' } : null,
      ...over.member,
    }),
    ...{ pool: null, stage: 'serving' },
  };
}

/** `there` nodes by pool, healthy; `options`: what is declared. */
export function aSituation(
  there: Readonly<Record<string, number>>,
  options: SpecOptions,
  over: Partial<ClusterRecord> = {},
): Situation {
  const desired = aDesired(options);
  const nodes = Object.entries(there).flatMap(([pool, n]) => Array.from({ length: n }, (_, i) => aNode(pool, i + 1)));
  const hashInputs = Object.fromEntries(desired.pools.map((p) => [p.machineHash, p.hashInputs]));
  return {
    declared: { kind: 'document', desired },
    record: aRecord({
      spec: desired.spec,
      specHash: desired.specHash,
      swarmId: 'swarm1' as SwarmId,
      firstReadyAt: START,
      hashInputs,
      ...over,
    }),
    machines: nodes.map((n) => n.machine),
    swarm: aSwarm({ members: nodes.map((n) => n.member), through: 'demo-managers-0001' as MachineId }),
  };
}

export function seen({ record, machines, swarm }: Situation, over: Partial<Observed> = {}): Observed {
  return anObserved({
    record: { ok: true, value: record },
    infrastructure: { ok: true, value: anInfrastructure(machines) },
    swarm: { ok: true, value: swarm },
    ...over,
  });
}

/** With one machine, or one member (by its machine's name), changed. */
export function withMachine(at: Situation, id: string, change: Partial<Machine>): Situation {
  return { ...at, machines: at.machines.map((m) => (m.id === id ? { ...m, ...change } : m)) };
}
export function withMember(at: Situation, id: string, change: Partial<Member>): Situation {
  const members = at.swarm.members.map((m) => (m.hostname === id ? { ...m, ...change } : m));
  return { ...at, swarm: { ...at.swarm, members } };
}
/** Joined, paused, without labels. */
export const JOINING = { availability: 'pause', labels: {} } as const;
/** skep began its drain `agoMs` ago. */
export const draining = (pool: string, agoMs = 1_000, strength = '') => ({
  availability: 'drain' as const,
  labels: {
    ...ADMITTED(pool),
    'skep.intent': 'remove:1',
    'skep.since': String(START - agoMs),
    'skep.strength': strength,
  },
});
