import { durationMs } from '../../model/cluster-spec/duration.ts';
import { pinnedNodeFromConstraints } from '../../model/policy/pinned-node.ts';
import { isDiscarded } from '../../model/swarm/local-data-item.ts';
import type { WorldService } from '../../providers/simulated/workload.ts';
import type { World } from '../../providers/simulated/world.ts';
import { changesOf, type Invariant, isBeingRecovered, type TracedChange } from '../trace.ts';
import { MAX_OBSERVATION_AGE_MS } from './data.ts';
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
  { change, service: name }: Switch,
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
  const isBackedUp = worlds.some(({ copies = [] }) =>
    copies.some((copy) => copy.service === name && copy.way && copy.at > since),
  );
  return isBackedUp || !record.backups?.services[name] ? null : `${name} has been backed up after its move`;
}

/** S41: the source of a move is destroyed before the moved service has proved to work elsewhere. */
export const S41: Invariant = (trace) => {
  const changes = changesOf(trace);
  const switches = switchesIn(changes);
  if (switches.length === 0) return [];
  return removals(trace, (snapshot, id, change) => {
    const isGivenUp = isDiscarded(memberOf(snapshot, id)?.labels) || poolOf(snapshot, id)?.localData === 'Discard';
    if (change.hosts || isBeingRecovered(change) || isGivenUp) return null;
    const [missing] = switches.flatMap((one) => (one.from === id && missingProofOf(one, change, changes)) || []);
    return missing ? `S41 ${id} is destroyed before ${missing}` : null;
  });
};
