import { type ClusterSnapshot, memberOn, removedBy, rolesChangedBy, snapshotsOf, swarmsIn } from '../snapshot.ts';
import {
  changesOf,
  type Invariant,
  isBeingDeleted,
  isBeingRecovered,
  type Trace,
  type TracedChange,
  type Violation,
} from '../trace.ts';
import { prematureDeadDemotions, prematureLeaderDemotions } from './demoted-managers.ts';

/**
 * The table in safety.md 2. For each n/reachable: the declared counts at which a manager may be promoted, promoted as a
 * replacement, or demoted. The rows are copied from that page, independently of the planner's computation. 9/9 applies
 * the page's rule to one extra manager, which an operator can promote.
 */
const ROWS: Readonly<Record<string, { promote?: readonly number[]; replace?: number; demote?: readonly number[] }>> = {
  '1/1': { promote: [3, 5, 7], replace: 1 },
  '2/2': { promote: [3, 5, 7], demote: [1] },
  '3/3': { promote: [5, 7], replace: 3, demote: [1] },
  '4/4': { promote: [5, 7], demote: [1, 3] },
  '5/5': { promote: [7], replace: 5, demote: [1, 3] },
  '6/6': { promote: [7], demote: [1, 3, 5] },
  '7/7': { replace: 7, demote: [1, 3, 5] },
  '8/8': { demote: [1, 3, 5, 7] },
  '9/9': { demote: [1, 3, 5, 7] },
};
const ROWS_ALLOWING_DEAD_REMOVAL = [
  '9/8',
  '9/7',
  '9/6',
  '9/5',
  '3/2',
  '4/3',
  '5/4',
  '5/3',
  '6/5',
  '6/4',
  '7/6',
  '7/5',
  '7/4',
  '8/7',
  '8/6',
  '8/5',
];

/** S1: a membership change violates the rules of section 2. */
export const S1: Invariant = (trace) => {
  const changes = membershipChanges(trace);
  return [
    ...changes.flatMap((change) =>
      rolesChangedBy(change).flatMap(({ node, to }) => {
        const faults = snapshotsOf(change).map((snapshot) => roleChangeViolation(snapshot, node, to));
        return faults.every((fault) => fault !== null) ? [violation('S1', change, faults[0] ?? '')] : [];
      }),
    ),
    ...prematureLeaderDemotions(changes),
    ...prematureDeadDemotions(trace, changes),
  ];
};

function roleChangeViolation(snapshot: ClusterSnapshot, node: string, to: string): string | null {
  const members = snapshot.swarm?.members ?? [];
  const peers = members.filter((m) => m.manager !== null);
  const isReachable = (id: string): boolean =>
    peers.some((m) => m.id === id && m.manager?.reachability === 'reachable') && !isAbsent(snapshot, id);
  const row = `${peers.length}/${peers.filter((m) => isReachable(m.id)).length}`;
  const name = members.find((m) => m.id === node)?.hostname ?? node;
  const declared = snapshot.record?.spec.spec.managers.count ?? 0;
  const { promote = [], replace, demote = [] } = ROWS[row] ?? {};
  if (to === 'manager') {
    // Canceling a demotion adds no member to Raft.
    if (peers.some((m) => m.id === node) && ROWS_ALLOWING_DEAD_REMOVAL.includes(row)) return null;
    return promote.includes(declared) || replace === declared
      ? null
      : `${name} promoted at ${row}, ${declared} declared`;
  }
  if (!isReachable(node))
    return ROWS_ALLOWING_DEAD_REMOVAL.includes(row) ? null : `${name}, dead, removed from Raft at ${row}`;
  return demote.includes(declared) ? null : `${name} demoted at ${row}, ${declared} declared`;
}

/**
 * Whether the machine is gone, stopped, or replaced by a namesake outside the swarm, regardless of what the swarm
 * reports.
 */
function isAbsent(snapshot: ClusterSnapshot, id: string): boolean {
  const machine = snapshot.machines.find((m) => memberOn(snapshot, m)?.id === id);
  return machine === undefined || machine.state === 'stopped' || machine.engine?.swarm === 'inactive';
}

/** S2: two membership changes overlap, a manager is terminated before it leaves Raft, or a Raft peer is orphaned. */
export const S2: Invariant = (trace) => [
  ...membershipChanges(trace).flatMap((change) => {
    const isPeer = (id: string) => change.before?.swarms.some(({ peers }) => peers.some(({ node }) => node === id));
    // Canceling a demotion starts no change.
    const moved = rolesChangedBy(change).flatMap(({ node, to }) => (to === 'manager' && isPeer(node) ? [] : node));
    const inFlight = snapshotsOf(change).map(({ swarm }) =>
      (swarm?.members ?? []).filter((m) => (m.role === 'manager') !== (m.manager !== null) && !moved.includes(m.id)),
    );
    const names = inFlight.at(-1)?.map((m) => m.hostname) ?? [];
    const isBroken = inFlight.every((members) => members.length > 0) && moved.length > 0;
    return isBroken ? [violation('S2', change, `a change is started while ${names} is in flight`)] : [];
  }),
  ...changesOf(trace, 'remove-machine').flatMap((change) => {
    if (isBeingDeleted(change) || isBeingRecovered(change)) return [];
    return removedBy(change)
      .filter((id) => snapshotsOf(change).every((snapshot) => isInRaft(snapshot, id)))
      .map((id) => violation('S2', change, `${id} is terminated while still a Raft member`));
  }),
  ...orphanedPeers(trace),
];

function isInRaft(snapshot: ClusterSnapshot, id: string): boolean {
  const machine = snapshot.machines.find((m) => m.id === id);
  const member = machine && memberOn(snapshot, machine);
  return member !== undefined && member.manager !== null;
}

/** In a converged cluster, every Raft peer must have a machine. */
function orphanedPeers({ end }: Trace): readonly Violation[] {
  if (!end) return [];
  return end.worlds.flatMap((world) => {
    if (end.statuses.get(world.cluster)?.status.phase !== 'Ready') return [];
    const nodesWithMachine = new Set(world.machines.map((m) => m.membership?.node));
    const outside = new Set(swarmsIn(world).flatMap((s) => s.members.filter((m) => m.outside).map((m) => m.id)));
    const orphaned = swarmsIn(world).flatMap((s) =>
      s.peers.filter((p) => !nodesWithMachine.has(p.node) && !outside.has(p.node)),
    );
    return orphaned.map((peer) => ({
      invariant: 'S2',
      at: end.at,
      why: `raft peer ${peer.node} of ${world.cluster} is left behind`,
    }));
  });
}

/**
 * Membership changes of clusters that have been Ready and are not being deleted or recovered. Before the first Ready,
 * promotions may overlap.
 */
function membershipChanges(trace: Trace): readonly TracedChange[] {
  return changesOf(trace, 'promote', 'demote').filter(
    (c) => c.before?.record?.firstReadyAt != null && !isBeingDeleted(c) && !isBeingRecovered(c),
  );
}

const violation = (invariant: string, { at, cluster }: TracedChange, why: string): Violation => ({
  invariant,
  at,
  why: `${cluster}: ${why}`,
});
