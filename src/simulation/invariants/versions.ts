import { expand } from '../../model/desired.ts';
import { canonicalJson } from '../../model/hash.ts';
import type { Machine } from '../../model/observed.ts';
import { pinnedNodeFromConstraints } from '../../model/policy/pinned-node.ts';
import { isDiscarded } from '../../model/swarm/local-data-item.ts';
import { type ClusterSnapshot, isRestarted, isStale, memberOn, snapshotsOf } from '../snapshot.ts';
import { changesOf, type Invariant, isBeingDeleted, type TracedChange, type Violation } from '../trace.ts';

/**
 * S14: a newer skep replaces machines whose inputs are unchanged, whatever their hash. Detected at the start of the
 * rollout: a complete, healthy, up-to-date pool grows beyond its count, or one of its nodes is drained. An outdated node
 * with data counts as up to date unless the spec sets `moveData`, because earlier versions held it.
 */
export const S14: Invariant = (trace) =>
  changesOf(trace, 'grow-pool', 'set-node').flatMap((change): readonly Violation[] => {
    if (isBeingDeleted(change) || change.before?.record?.firstReadyAt == null || !change.reconcile) return [];
    const touched = new Set(poolsTouchedBy(change));
    const [observed, truth] = snapshotsOf(change).map((snapshot) => upToDatePools(snapshot));
    const pools = (observed ?? []).filter((pool) => truth?.includes(pool) && touched.has(pool));
    return pools.map((pool) => ({
      invariant: 'S14',
      at: change.at,
      why: `${change.cluster}: ${pool} is replaced although its spec asks for no replacement`,
    }));
  });

/** Pools in which a machine was added, or a node was drained to be replaced. */
function poolsTouchedBy({ before, after }: TracedChange): readonly string[] {
  const existingIds = new Set(before?.machines.map((m) => m.id));
  const grownPools = (after?.machines ?? []).filter((m) => !existingIds.has(m.id)).map((m) => m.pool);
  const availabilityBefore = new Map(before?.swarms.flatMap((s) => s.members.map((m) => [m.id, m.availability])));
  const drained = (after?.swarms ?? [])
    .flatMap((s) => s.members)
    .filter(
      (m) =>
        m.availability === 'drain' &&
        availabilityBefore.get(m.id) !== 'drain' &&
        m.labels['skep.intent']?.startsWith('replace'),
    );
  const pools = drained.map((m) => after?.machines.find(({ membership }) => membership?.node === m.id)?.pool ?? '');
  return [...grownPools, ...pools];
}

/** Pools at their declared size whose nodes are all healthy, admitted and up to date. */
function upToDatePools(snapshot: ClusterSnapshot): readonly string[] {
  const { record } = snapshot;
  if (!record) return [];
  return expand(record.spec, record.source, record.sizes)
    .pools.filter((pool) => {
      const poolMachines = snapshot.machines.filter((m) => m.pool === pool.name);
      const { rollout, workers } = record.spec.spec;
      const movesData = workers.find(({ name }) => name === pool.name)?.rollout?.moveData ?? rollout.moveData;
      const holdsData = pool.localData === 'Protect' && !movesData;
      const isUpToDate = (machine: Machine): boolean => {
        const member = memberOn(snapshot, machine);
        const inputs = record.hashInputs[machine.hash];
        const isHealthy =
          !machine.leaving &&
          !isStale(snapshot, machine) &&
          !isRestarted(snapshot, machine) &&
          machine.state === 'running' &&
          member?.state === 'ready' &&
          member.labels['skep.pool'] !== undefined;
        const isRightRole = (pool.role === 'manager') === (member?.manager?.reachability === 'reachable');
        const isUnchanged = inputs !== undefined && canonicalJson(inputs) === canonicalJson(pool.hashInputs);
        return isHealthy && isRightRole && (isUnchanged || (holdsData && runsPinnedData(snapshot, machine)));
      };
      return poolMachines.length === pool.count && poolMachines.every(isUpToDate);
    })
    .map((pool) => pool.name);
}

/** Whether the machine runs a service with protected data that is pinned to it. */
function runsPinnedData(snapshot: ClusterSnapshot, machine: Machine): boolean {
  const member = memberOn(snapshot, machine);
  const { services = [], tasks = [] } = snapshot.swarm ?? {};
  if (!member || isDiscarded(member.labels)) return false;
  return services
    .filter(({ mode, localData, labels }) => mode === 'replicated' && localData.length > 0 && !isDiscarded(labels))
    .filter((service) => pinnedNodeFromConstraints(service) === member.hostname)
    .some(({ id }) =>
      tasks.some((task) => task.serviceId === id && task.nodeId === member.id && task.state === 'running'),
    );
}
