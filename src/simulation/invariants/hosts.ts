import { lostManagersIn } from '../../model/hosts/lost.ts';
import type { SwarmId } from '../../model/ids.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { WorldMachine } from '../../providers/simulated/world.ts';
import { type ClusterSnapshot, memberOn, snapshotsOf, swarmsIn } from '../snapshot.ts';
import {
  changesOf,
  type Invariant,
  isBeingDeleted,
  isBeingRecovered,
  type Trace,
  type TracedChange,
  type Violation,
} from '../trace.ts';

/** Invariants for existing servers (`provider: hosts`). */

const violation = (invariant: string, { at, cluster }: TracedChange, why: string): Violation => ({
  invariant,
  at,
  why: `${cluster}: ${why}`,
});

const beforeOf = ({ hosts }: TracedChange, { id }: WorldMachine): WorldMachine | undefined =>
  hosts?.before.find((host) => host.id === id);

export const hostsStoppedBy = (change: TracedChange): readonly WorldMachine[] =>
  (change.hosts?.after ?? []).filter((host) => host.state !== 'running' && beforeOf(change, host)?.state === 'running');

/** S18: skep stops a manager's engine while the others lack a quorum without it, or during a role change. */
export const S18: Invariant = (trace) =>
  changesOf(trace, 'remake-machine', 'restart-machine').flatMap((change) => {
    if (isBeingDeleted(change) || isBeingRecovered(change)) return [];
    return hostsStoppedBy(change).flatMap(({ id }) => {
      const faults = snapshotsOf(change).map((snapshot) => quorumRiskOf(snapshot, id));
      const [first] = faults;
      return first && faults.every((fault) => fault !== null) ? [violation('S18', change, first)] : [];
    });
  });

function quorumRiskOf(snapshot: ClusterSnapshot, id: string): string | null {
  const members = snapshot.swarm?.members ?? [];
  const machine = snapshot.machines.find((m) => m.id === id);
  const self = machine && memberOn(snapshot, machine);
  const peers = members.filter((m) => m.manager !== null);
  if (!self?.manager || peers.length === 1) return null;
  const isOff = (host: string): boolean =>
    snapshot.machines.some((m) => m.id === host && (m.state === 'stopped' || m.state === 'booting'));
  const others = peers.filter(
    (m) => m !== self && m.manager?.reachability === 'reachable' && !isOff(m.hostname),
  ).length;
  const changing = members.find((m) => (m.role === 'manager') !== (m.manager !== null));
  if (others <= peers.length / 2) return `${id} is stopped, and ${others} of ${peers.length} managers are left`;
  return changing ? `${id} is stopped while ${changing.hostname} changes its role` : null;
}

/** S19: skep changes a host or swarm that it does not manage. */
export const S19: Invariant = (trace) =>
  changesOf(trace).flatMap((change) => {
    if (!change.hosts) return [];
    const touched = change.hosts.after.filter((host) => {
      const before = beforeOf(change, host);
      return before !== undefined && mutableHostState(before) !== mutableHostState(host);
    });
    if (touched.length > 0 && touched.every((host) => leavesAbandonedSwarm(trace, change, host))) return [];
    const others = touched.flatMap((host) => {
      const reason = reasonNotManaged(change, beforeOf(change, host) as WorldMachine, trace.owner);
      return reason === null ? [] : [`${host.id} is changed, and ${reason}`];
    });
    return [...others, ...unmanagedSwarmChanges(change)].map((why) => violation('S19', change, why));
  });

/** Whether the host leaves a swarm that was this cluster's until an operator started over, while the host was off. */
function leavesAbandonedSwarm(trace: Trace, change: TracedChange, host: WorldMachine): boolean {
  const swarm = beforeOf(change, host)?.membership?.swarm;
  if (change.cause !== 'leave' || swarm === undefined) return false;
  return changesOf(trace, 'write-record').some(
    ({ at, cluster, before, after }) =>
      at < change.at &&
      cluster === change.cluster &&
      before?.record?.swarmId === swarm &&
      after?.record?.swarmId === null,
  );
}

/** The host state that skep can change: swarm membership, engine and claim. */
const mutableHostState = ({ membership, joining, host }: WorldMachine): string =>
  JSON.stringify([membership?.swarm, joining?.swarm, host?.claim, host?.upgrade]);

/** Why skep must not change a host. Null if the host serves the cluster or is unused. */
function reasonNotManaged(
  { before }: TracedChange,
  { id, membership, things = [], host }: WorldMachine,
  owner: string,
): string | null {
  const claim = host?.claim ?? null;
  const isOwnClaim = claim?.owner === owner && claim.cluster === before?.cluster;
  if (claim && !isOwnClaim) return `owner ${claim.owner} claims it`;
  if (membership) {
    const isNamed = membership.swarm === before?.record?.swarmId || wasGivenUp(before?.record, membership.swarm);
    return isNamed || (isOwnClaim && before?.record?.swarmId === null) ? null : 'its swarm was not adopted';
  }
  if (isOwnClaim) return null;
  if (things.some(({ kind }) => kind === 'container')) return 'containers run there';
  const isDeclared = before?.places?.some(({ line, isDeclared: declared }) => declared && line.name === id);
  return isDeclared ? null : 'no cluster spec lists it';
}

/** Whether this is the cluster's former swarm, which an operator declared lost. */
const wasGivenUp = (record: ClusterRecord | null | undefined, swarm: SwarmId): boolean =>
  record != null && lostManagersIn(record).some((lost) => lost.swarm === swarm);

/**
 * Finds unmanaged swarms in which a node, service or option changed, or which received a record that does not name
 * them.
 */
function unmanagedSwarmChanges({ before, after, cause, hosts }: TracedChange): readonly string[] {
  const { record = null, swarms = [] } = before ?? {};
  const founder = hosts?.before.find(({ id }) => id === record?.founder);
  const ownSwarm = record?.swarmId ?? (founder?.host?.claim ? founder.membership?.swarm : undefined);
  const foreignSwarms = swarms.filter(({ id }) => id !== ownSwarm && !wasGivenUp(record, id));
  if (cause === 'write-record') {
    const isUnknown = record === null && foreignSwarms.some(({ id }) => id !== after?.record?.swarmId);
    return isUnknown ? ['a cluster record is written to a swarm that was not adopted'] : [];
  }
  const desiredStateOf = (candidate: (typeof swarms)[number] | undefined): string =>
    JSON.stringify([candidate?.options, candidate?.members.map((m) => [m.id, m.role, m.availability, m.labels])]);
  return foreignSwarms
    .filter((swarm) => desiredStateOf(swarm) !== desiredStateOf(after?.swarms.find(({ id }) => id === swarm.id)))
    .map(({ id }) => `swarm ${id} is changed although it was not adopted`);
}

/** Whether an operator told skep to continue without a host that has been down since a reboot at `at`. */
const isGivenUp = (rebootAt: number, change: TracedChange): boolean =>
  snapshotsOf(change).some(({ record }) =>
    record?.intents.some((intent) => intent.kind === 'retry' && intent.at > rebootAt),
  );

/** S25: a host reboots without being drained, twice for the same reason, or while another host is rebooting. */
export const S25: Invariant = (trace) => {
  const restarted = new Map<string, number>();
  return changesOf(trace, 'restart-machine').flatMap((change) => {
    return hostsStoppedBy(change).flatMap(({ id, host }) => {
      const swarms = change.before ? swarmsIn(change.before) : [];
      const member = swarms.flatMap(({ members }) => members).find(({ hostname }) => hostname === id);
      const downHosts = (change.hosts?.before ?? []).filter(
        ({ id: other, state, host: { restart } = {} }) =>
          other !== id && state !== 'running' && restart?.is === 'asked' && !isGivenUp(restart.at, change),
      );
      const key = `${change.cluster} ${id}`;
      const isSecond = host?.restart !== undefined && restarted.get(key) === host.restart.at;
      restarted.set(key, host?.restart?.at ?? 0);
      return [
        ...(member?.availability === 'active' ? [`${id} reboots without being drained`] : []),
        ...(isSecond ? [`${id} reboots twice for the same reason`] : []),
        ...downHosts.map((other) => `${id} reboots while ${other.id} is down for its reboot`),
      ].map((why) => violation('S25', change, why));
    });
  });
};

/** Whether the cluster spec enables image cleanup, and no service's current or previous spec uses this image. */
const isRemovableImage = (image: string, change: TracedChange): boolean =>
  change.cause === 'remove-images' &&
  snapshotsOf(change).some(
    ({ record, swarm }) =>
      record?.spec.spec.care?.images !== undefined &&
      swarm?.services.every(({ digests = [] }) => !digests.includes(image)) === true,
  );

/** S20: anything other than an unused image is deleted from a host's disk. */
export const S20: Invariant = (trace) =>
  changesOf(trace).flatMap((change) =>
    (change.hosts?.before ?? []).flatMap((host) => {
      const after = change.hosts?.after.find(({ id }) => id === host.id);
      const lost = (host.things ?? []).find(
        ({ kind, name }) => !after?.things?.some((resource) => resource.kind === kind && resource.name === name),
      );
      const images = Object.keys(host.host?.images ?? {}).filter((image) => !(image in (after?.host?.images ?? {})));
      return [
        ...(lost ? [`${lost.kind} ${lost.name} is deleted on ${host.id}`] : []),
        ...images
          .filter((image) => !isRemovableImage(image, change))
          .map((image) => `image ${image} is deleted on ${host.id}`),
      ].map((why) => violation('S20', change, why));
    }),
  );
