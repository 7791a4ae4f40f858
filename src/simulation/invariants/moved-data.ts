import { durationMs } from '../../model/cluster-spec/duration.ts';
import type { Move } from '../../model/data/move.ts';
import { isMoveMark } from '../../model/data/replaced-data.ts';
import { expand } from '../../model/desired.ts';
import { windowAt } from '../../model/policy/maintenance.ts';
import { pinnedNodeFromConstraints } from '../../model/policy/pinned-node.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { retriedAt } from '../../model/retry.ts';
import { isDiscarded } from '../../model/swarm/local-data-item.ts';
import { sourceOn, writesIn } from '../../providers/simulated/disk-contents.ts';
import type { WorldService } from '../../providers/simulated/workload.ts';
import type { World, WorldSnapshot } from '../../providers/simulated/world.ts';
import { type ClusterSnapshot, observedSnapshotOf } from '../snapshot.ts';
import {
  changesOf,
  type Invariant,
  isBeingDeleted,
  isBeingRecovered,
  type ReconcileEntry,
  reconcileEntriesOf,
  type TracedChange,
} from '../trace.ts';
import { MAX_OBSERVATION_AGE_MS } from './data.ts';
import { lostWritesOf } from './last-copy.ts';
import { memberOf, poolOf, removals } from './tasks.ts';

/** These oracles read the tasks and the repository of the world, and never what skep has recorded as verified. */

const servicesIn = (world: World | null): readonly WorldService[] =>
  world?.swarms.flatMap(({ services }) => services) ?? [];

/** The moment at which a move started a service on its destination. */
interface Switch {
  readonly change: TracedChange;
  readonly service: string;
  readonly from: string;
}

function switchesIn(changes: readonly TracedChange[]): readonly Switch[] {
  return changes.flatMap((change) => {
    const move = change.before?.record?.backups?.move;
    if (change.cause !== 'place-service' || move?.phase !== 'start') return [];
    const startedIn = (world: World | null) =>
      servicesIn(world).flatMap((service) =>
        service.replicas && pinnedNodeFromConstraints(service) === move.to ? service.name : [],
      );
    const started = startedIn(change.after).filter((name) => !startedIn(change.before).includes(name));
    return started.map((service) => ({ change, service, from: move.from }));
  });
}

/** What the moved service had not proved by the time of `later`. Null if nothing, or if its data no longer matters. */
function missingProofOf(
  { change, service: name, from }: Switch,
  later: TracedChange,
  changes: readonly TracedChange[],
): string | null {
  const service = servicesIn(later.before).find((candidate) => candidate.name === name);
  const record = later.before?.record;
  if (!record || !service?.replicas || isDiscarded(service.labels)) return null;
  const since = change.before?.at ?? 0;
  const worlds = changes.flatMap(
    ({ cluster, at, before }) => (cluster === later.cluster && at >= change.at && at <= later.at && before) || [],
  );
  const hasFiles = (world: World | null): boolean =>
    world?.machines
      .find(({ id }) => id === from)
      ?.things?.some(
        ({ at, replaced }) =>
          at >= since && replaced && isMoveMark(replaced.mark) && service.localData.includes(replaced.source),
      ) === true;
  // An operator has deleted the files on the source, or returned to them.
  const withSource = worlds.filter(({ machines }) => machines.some(({ id }) => id === from));
  const setAsideIn = withSource.findIndex(hasFiles);
  if (setAsideIn >= 0 && !withSource.slice(setAsideIn).every(hasFiles)) return null;
  const periodMs = durationMs(record.spec.spec.health.unhealthyAfter) - MAX_OBSERVATION_AGE_MS;
  const hasRun = worlds.some(({ at, swarms }) =>
    swarms.some(({ tasks }) =>
      tasks.some(
        ({ service: id, state, startedAt }) =>
          id === service.id &&
          state === 'running' &&
          startedAt !== null &&
          startedAt >= since &&
          at - startedAt >= periodMs,
      ),
    ),
  );
  if (!hasRun) return `${name} has kept running after its move`;
  const source = change.before?.machines.find(({ id }) => id === from);
  const hasMovedWrites = ({ writes = {} }: WorldSnapshot): boolean =>
    Object.entries(writes).every(
      ([volume, copied]) =>
        !change.before || !source || !lostWritesOf(writesIn(change.before, source, sourceOn(source, volume)), [copied]),
    );
  const isBackedUp = worlds.some(({ copies = [] }) =>
    copies.some((copy) => copy.service === name && copy.way && copy.at > since && hasMovedWrites(copy)),
  );
  return isBackedUp || !record.backups?.services[name] ? null : `${name} has been backed up after its move`;
}

/** S41: the source of a move is destroyed or unprotected before the moved service has proved to work elsewhere. */
export const S41: Invariant = (trace) => {
  const changes = changesOf(trace);
  const switches = switchesIn(changes);
  if (switches.length === 0) return [];
  function missingProofFor(snapshot: ClusterSnapshot, id: string, change: TracedChange): string | undefined {
    const isGivenUp = isDiscarded(memberOf(snapshot, id)?.labels) || poolOf(snapshot, id)?.localData === 'Discard';
    if (change.hosts || isBeingRecovered(change) || isBeingDeleted(change) || isGivenUp) return undefined;
    return switches.flatMap(
      (one) => (one.from === id && one.change.at <= change.at && missingProofOf(one, change, changes)) || [],
    )[0];
  }
  const destroyed = removals(trace, (snapshot, id, change) => {
    const missing = missingProofFor(snapshot, id, change);
    return missing ? `S41 ${id} is destroyed before ${missing}` : null;
  });
  const unprotected = reconcileEntriesOf(trace).flatMap((reconcile) =>
    reconcile.plan.batch.flatMap((step) => {
      if (step.kind !== 'change-instance' || step.change !== 'unprotect') return [];
      const { at, cluster } = reconcile;
      const latest = changes.findLast((change) => change.cluster === cluster && change.at <= at);
      const missing = latest && missingProofFor(observedSnapshotOf(reconcile), step.machine, latest);
      return missing
        ? { invariant: 'S41', at, why: `${cluster}: ${step.machine} loses its protection before ${missing}` }
        : [];
    }),
  );
  return [...destroyed, ...unprotected];
};

/** Why the rollout must not stop this move's services, by what the reconciliation observed. Null if it may. */
function reasonNotToStop({ from, to }: Move, reconcile: ReconcileEntry, record: ClusterRecord): string | null {
  const { pools, maintenance } = expand(record.spec, record.source, record.sizes);
  const [source, destination] = [from, to].map((id) =>
    observedSnapshotOf(reconcile).machines.find((machine) => machine.id === id),
  );
  const pool = pools.find(({ name }) => name === source?.pool);
  if (!pool?.rollout.moveData) return 'without rollout.moveData';
  if (source?.hash === pool.machineHash) return 'from an up-to-date node';
  if (destination?.pool !== pool.name || destination.hash !== pool.machineHash)
    return 'to a node that is no replacement';
  const isForced = record.intents.some(({ kind }) => kind === 'rollout');
  return isForced || windowAt(maintenance, reconcile.observed.now).open ? null : 'outside the maintenance windows';
}

/** S42: a move that no operator requested stops its services, although the rules for a rollout's moves forbid that. */
export const S42: Invariant = (trace) => {
  const changes = changesOf(trace);
  const switches = switchesIn(changes);
  const requests = new Set<number>();
  /** The stops of the current rollout. */
  let stops: { readonly cluster: string; readonly asked: number; readonly keys: readonly string[] }[] = [];
  return changes.flatMap((change) => {
    const { cluster, at, before, after, reconcile } = change;
    const record = after?.record;
    for (const intent of record?.intents ?? []) if (intent.kind === 'move') requests.add(intent.at);
    if (!record?.rollout) stops = stops.filter((stop) => stop.cluster !== cluster);
    const move = record?.backups?.move;
    const isStop = move?.phase === 'stop' && before?.record?.backups?.move?.stoppedAt === undefined;
    if (!record || !reconcile || !isStop || requests.has(move.asked)) return [];
    const hash = after?.machines.find(({ id }) => id === move.to)?.hash;
    const keys = move.sources.map((volume) => `${cluster} ${volume} ${hash} ${retriedAt(record.intents, 'rollout')}`);
    const isRepeated = stops.some((stop) => stop.keys.some((key) => keys.includes(key)));
    const [unproved] = switches.flatMap((one) => {
      const isOfRollout = stops.some(({ asked }) => asked === one.change.before?.record?.backups?.move?.asked);
      const hasSource = after?.machines.some(({ id }) => id === one.from);
      return (isOfRollout && hasSource && missingProofOf(one, change, changes)) || [];
    });
    stops.push({ cluster, asked: move.asked, keys });
    const why =
      reasonNotToStop(move, reconcile, record) ??
      (isRepeated ? 'for the second time' : unproved && `before ${unproved}`);
    return why ? [{ invariant: 'S42', at, why: `${cluster}: ${move.service} is moved ${why}` }] : [];
  });
};

const HOUR_MS = 3_600_000;

/** S44: every attempt to observe the work of a rollout's move has failed for an hour, and no hold reports that. */
export const S44: Invariant = (trace) => {
  const failingSince = new Map<string, number>();
  return reconcileEntriesOf(trace).flatMap(({ cluster, at, observed: { record, data }, plan }) => {
    if (!record.ok || !data) return [];
    const move = record.value?.backups?.move;
    if (!move?.rollout || move.phase === 'over' || data.helper.ok || plan.holds.length > 0) {
      failingSince.delete(cluster);
      return [];
    }
    const since = failingSince.get(cluster) ?? at;
    const isBroken = at - since >= HOUR_MS;
    failingSince.set(cluster, isBroken ? at : since);
    const why = `${cluster}: the move of ${move.service} has been unobservable for an hour, without a hold`;
    return isBroken ? { invariant: 'S44', at, why } : [];
  });
};
