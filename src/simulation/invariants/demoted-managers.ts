import { expand } from '../../model/desired.ts';
import type { Machine } from '../../model/observed.ts';
import { isSameJson } from '../../model/same-json.ts';
import type { Member } from '../../model/swarm/swarm-view.ts';
import { type ClusterSnapshot, memberOn, observedSnapshotOf, rolesChangedBy, snapshotsOf } from '../snapshot.ts';
import { reconcileEntriesOf, type Trace, type TracedChange, type Violation } from '../trace.ts';

/**
 * Part of S1: the leader is demoted although another outdated manager could go first.
 * @param changes the changes to which S1 applies
 */
export function prematureLeaderDemotions(changes: readonly TracedChange[]): readonly Violation[] {
  return demotions(changes).flatMap(({ change, node }) => {
    const others = snapshotsOf(change).map((snapshot) => {
      const leader = snapshot.swarm?.members.find((m) => m.id === node);
      const machine = machineOf(snapshot, node);
      // A manager that the provider is reclaiming or no longer lists, or a manually promoted worker, goes first even if it
      // is the leader.
      const goesFirst = !machine || machine.leaving !== undefined || machine.pool !== 'managers';
      return leader?.manager?.leader && !goesFirst ? otherOutdatedManagers(snapshot, node) : [];
    });
    const [first] = others.at(-1) ?? [];
    return others.every((managers) => managers.length > 0)
      ? [{ invariant: 'S1', at: change.at, why: `${change.cluster}: the leader is demoted before ${first?.hostname}` }]
      : [];
  });
}

/** The other outdated managers that are reachable and removable: they have no hold label, local data or tasks. */
function otherOutdatedManagers(snapshot: ClusterSnapshot, leader: string): readonly Member[] {
  const { record } = snapshot;
  const pool = record && expand(record.spec, record.source, record.sizes).pools.find(({ name }) => name === 'managers');
  if (!pool) return [];
  return snapshot.machines.flatMap((machine) => {
    const member = memberOn(snapshot, machine);
    // An older release may have given an identical machine a different hash.
    const isAsDeclared = isSameJson(record.hashInputs[machine.hash], pool.hashInputs);
    const isOutdated = machine.pool === 'managers' && machine.hash !== pool.machineHash && !isAsDeclared;
    const isActiveManager = machine.state === 'running' && member?.state === 'ready' && member.manager !== null;
    if (!member || !isOutdated || !isActiveManager || member.id === leader) return [];
    const hasTasks = snapshot.swarm?.tasks.some((t) => t.nodeId === member.id);
    const isHeld = member.labels['skep.hold'] !== undefined || machine.standby !== undefined;
    const isProtected = isHeld || hasTasks || (machine.localData ?? []).length > 0;
    return member.manager?.reachability === 'reachable' && !isProtected ? [member] : [];
  });
}

/**
 * Part of S1: a manager is treated as dead, although its machine is running and was observed healthy within
 * `unhealthyAfter`.
 */
export function prematureDeadDemotions(trace: Trace, changes: readonly TracedChange[]): readonly Violation[] {
  const reconciles = reconcileEntriesOf(trace);
  return demotions(changes).flatMap(({ change, node }) => {
    const { reconcile, cluster, at } = change;
    const record = reconcile && observedSnapshotOf(reconcile).record;
    if (!record || !snapshotsOf(change).every((snapshot) => isRunningButUnreachable(snapshot, node))) return [];
    const pool = expand(record.spec, record.source, record.sizes).pools.find(({ name }) => name === 'managers');
    const startedMachines = record.health
      .filter((entry) => entry.kind === 'start')
      .map((entry) => entry.machine as string);
    const since = at - (pool?.health.unhealthyAfterMs ?? 0);
    const lastHealthy = reconciles.findLast(
      (entry) => entry.cluster === cluster && entry.at > since && entry.at < at && wasObservedHealthy(entry, node),
    );
    const hostname = observedSnapshotOf(reconcile).swarm?.members.find((m) => m.id === node)?.hostname ?? node;
    if (!lastHealthy || startedMachines.includes(hostname)) return [];
    const why = `${cluster}: ${hostname} is declared dead ${((at - lastHealthy.at) / 1_000).toFixed(0)} s after it was healthy`;
    return [{ invariant: 'S1', at, why }];
  });
}

const demotions = (changes: readonly TracedChange[]) =>
  changes.flatMap((change) =>
    rolesChangedBy(change).flatMap(({ node, to }) => (to === 'worker' ? [{ change, node }] : [])),
  );

const machineOf = (snapshot: ClusterSnapshot, node: string): Machine | undefined =>
  snapshot.machines.find((m) => memberOn(snapshot, m)?.id === node);

/** Whether the machine is running but unreachable for the other managers. */
function isRunningButUnreachable(snapshot: ClusterSnapshot, node: string): boolean {
  const member = snapshot.swarm?.members.find((m) => m.id === node);
  return member?.manager?.reachability === 'unreachable' && machineOf(snapshot, node)?.state === 'running';
}

/** Whether the observation shows no symptom. The `unhealthyAfter` timer starts at the first symptom of any kind. */
function wasObservedHealthy(reconcile: Parameters<typeof observedSnapshotOf>[0], node: string): boolean {
  const snapshot = observedSnapshotOf(reconcile);
  const member = snapshot.swarm?.members.find((m) => m.id === node);
  const isHealthy = member?.state === 'ready' && member.manager?.reachability === 'reachable';
  const machine = machineOf(snapshot, node);
  return isHealthy && machine?.state === 'running' && machine.engine?.swarm !== 'error';
}
