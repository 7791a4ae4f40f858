import { expand } from '../../model/desired.ts';
import type { Machine } from '../../model/observed.ts';
import { isSameJson } from '../../model/same-json.ts';
import type { Member } from '../../model/swarm/swarm-view.ts';
import { memberOn, observedSnapshotOf, rolesChangedBy, type Snapshot, snapshotsOf } from '../snapshot.ts';
import { type Change, reconcileEntriesOf, type Trace, type Violation } from '../trace.ts';

/**
 * Part of S1: the leader is demoted although another outdated manager could go first.
 * @param changes the changes to which S1 applies
 */
export function prematureLeaderDemotions(changes: readonly Change[]): readonly Violation[] {
  return demotions(changes).flatMap(({ change, node }) => {
    const others = snapshotsOf(change).map((sight) => {
      const leader = sight.swarm?.members.find((m) => m.id === node);
      const machine = machineOf(sight, node);
      // A manager that the provider is reclaiming, or a manually promoted worker, goes first even if it is the leader.
      const goesFirst = machine?.leaving !== undefined || (machine && machine.pool !== 'managers');
      return leader?.manager?.leader && !goesFirst ? otherOutdatedManagers(sight, node) : [];
    });
    const [first] = others.at(-1) ?? [];
    return others.every((some) => some.length > 0)
      ? [{ invariant: 'S1', at: change.at, why: `${change.cluster}: the leader is demoted before ${first?.hostname}` }]
      : [];
  });
}

/** The other outdated managers that are reachable and removable: they have no hold label, local data or tasks. */
function otherOutdatedManagers(sight: Snapshot, leader: string): readonly Member[] {
  const { record } = sight;
  const pool = record && expand(record.spec, record.source, record.sizes).pools.find(({ name }) => name === 'managers');
  if (!pool) return [];
  return sight.machines.flatMap((machine) => {
    const member = memberOn(sight, machine);
    // An older release may have given an identical machine a different hash.
    const isAsDeclared = isSameJson(record.hashInputs[machine.hash], pool.hashInputs);
    const isOutdated = machine.pool === 'managers' && machine.hash !== pool.machineHash && !isAsDeclared;
    const isThere = machine.state === 'running' && member?.state === 'ready' && member.manager !== null;
    if (!member || !isOutdated || !isThere || member.id === leader) return [];
    const hasTasks = sight.swarm?.tasks.some((t) => t.nodeId === member.id);
    const isKept = member.labels['skep.hold'] !== undefined || hasTasks || (machine.things ?? []).length > 0;
    return member.manager?.reachability === 'reachable' && !isKept ? [member] : [];
  });
}

/**
 * Part of S1: a manager is treated as dead, although its machine is running and was observed healthy within
 * `unhealthyAfter`.
 */
export function prematureDeadDemotions(trace: Trace, changes: readonly Change[]): readonly Violation[] {
  const looks = reconcileEntriesOf(trace);
  return demotions(changes).flatMap(({ change, node }) => {
    const { look, cluster, at } = change;
    const record = look && observedSnapshotOf(look).record;
    if (!record || !snapshotsOf(change).every((sight) => isRunningButUnreachable(sight, node))) return [];
    const pool = expand(record.spec, record.source, record.sizes).pools.find(({ name }) => name === 'managers');
    const startedAt = record.health.filter((n) => n.kind === 'start').map((n) => n.machine as string);
    const since = at - (pool?.health.unhealthyAfterMs ?? 0);
    const seen = looks.findLast(
      (one) => one.cluster === cluster && one.at > since && one.at < at && wasObservedHealthy(one, node),
    );
    const hostname = observedSnapshotOf(look).swarm?.members.find((m) => m.id === node)?.hostname ?? node;
    if (!seen || startedAt.includes(hostname)) return [];
    const why = `${cluster}: ${hostname} is called dead ${((at - seen.at) / 1_000).toFixed(0)} s after it was seen well`;
    return [{ invariant: 'S1', at, why }];
  });
}

const demotions = (changes: readonly Change[]) =>
  changes.flatMap((change) =>
    rolesChangedBy(change).flatMap(({ node, to }) => (to === 'worker' ? [{ change, node }] : [])),
  );

const machineOf = (sight: Snapshot, node: string): Machine | undefined =>
  sight.machines.find((m) => memberOn(sight, m)?.id === node);

/** Whether the machine is running but unreachable for the other managers. */
function isRunningButUnreachable(sight: Snapshot, node: string): boolean {
  const member = sight.swarm?.members.find((m) => m.id === node);
  return member?.manager?.reachability === 'unreachable' && machineOf(sight, node)?.state === 'running';
}

/** Whether the observation shows no symptom. The `unhealthyAfter` timer starts at the first symptom of any kind. */
function wasObservedHealthy(look: Parameters<typeof observedSnapshotOf>[0], node: string): boolean {
  const sight = observedSnapshotOf(look);
  const member = sight.swarm?.members.find((m) => m.id === node);
  const isWell = member?.state === 'ready' && member.manager?.reachability === 'reachable';
  const machine = machineOf(sight, node);
  return isWell && machine?.state === 'running' && machine.engine?.swarm !== 'error';
}
