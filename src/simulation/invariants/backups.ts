import { AWAITING_RESTORE } from '../../model/policy/pinned-node.ts';
import type { WorldService } from '../../providers/simulated/workload.ts';
import type { WorldSnapshot } from '../../providers/simulated/world.ts';
import { changesOf, type Invariant, reconcileEntriesOf, type Trace, type TracedChange } from '../trace.ts';

/** Each prune that skep started, with the service's backups at that time and those being removed. */
const prunings = (trace: Trace) =>
  changesOf(trace, 'begin-data-work').flatMap((change) =>
    (change.after?.machines ?? []).flatMap(({ id, helper }) => {
      const previous = change.before?.machines.find((machine) => machine.id === id)?.helper;
      if (!helper || helper.id === previous?.id || helper.act.kind !== 'forget' || helper.act.backups.length === 0)
        return [];
      const { service, act, begunAt } = helper;
      const backups = (change.after?.copies ?? []).filter(
        (backup) => backup.service === service && backup.way !== undefined,
      );
      return [
        { change, service, begunAt, backups, removed: backups.filter((backup) => act.backups.includes(backup.id)) },
      ];
    }),
  );

/** S28: skep starts removing a service's last complete backup, or any backup while the newest is incomplete. */
export const S28: Invariant = (trace) =>
  prunings(trace).flatMap(({ change: { at, cluster }, service, backups, removed }) => {
    const complete = lastComplete(backups);
    const violation = (reason: string) => [{ invariant: 'S28', at, why: `${cluster}: ${service}: ${reason}` }] as const;
    if (complete !== backups.at(-1)) return violation('old backups are removed while the newest is not complete');
    return complete && removed.includes(complete) ? violation('the last complete backup is removed') : [];
  });

/**
 * A backup with less than half the size of the last complete one is not complete, unless an operator accepted or
 * restored a backup of about that size.
 */
function lastComplete(backups: readonly WorldSnapshot[]): WorldSnapshot | undefined {
  let last: WorldSnapshot | undefined;
  for (const backup of backups) {
    const expected = backup.marks?.find((tag) => tag.startsWith('expected-bytes='))?.split('=')[1];
    if (backup.bytes * 2 >= Number(expected ?? last?.bytes ?? 0)) last = backup;
  }
  return last;
}

const TWO_DAYS_MS = 2 * 86_400_000;

/** S33: skep starts to remove a snapshot of another swarm, or one that is younger than 48 hours. */
export const S33: Invariant = (trace) =>
  prunings(trace).flatMap(({ change: { at, cluster, after }, service, begunAt, removed }) =>
    removed.flatMap(({ id, marks = [], at: takenAt }) => {
      const violation = (reason: string) =>
        [{ invariant: 'S33', at, why: `${cluster}: ${id} of ${service} ${reason}` }] as const;
      if (!marks.includes(`swarm=${after?.record?.swarmId}`))
        return violation('is removed, and belongs to another swarm');
      return begunAt - takenAt < TWO_DAYS_MS ? violation('is removed within 48 hours') : [];
    }),
  );

/** S34: skep lets a service start for the first time while its volume exists only in the repository. */
export const S34: Invariant = (trace) =>
  [...changesOf(trace, 'deploy'), ...changesOf(trace, 'place-service')].flatMap((change) =>
    servicesOf(change.after).flatMap((service) => {
      const before = servicesOf(change.before).find(({ name }) => name === service.name);
      if (isHeldBack(service) || (before && !isHeldBack(before))) return [];
      const missing = service.localData.filter((volume) => isOnlyInRepository(volume, change));
      if (missing.length === 0 || hasAgreed(trace, change)) return [];
      const reason = `${change.cluster}: ${service.name} may start on an empty ${missing.join(', ')}, of which there is a backup`;
      return [{ invariant: 'S34', at: change.at, why: reason }];
    }),
  );

const servicesOf = (world: TracedChange['after']): readonly WorldService[] =>
  world?.swarms.flatMap(({ services }) => services) ?? [];

const isHeldBack = ({ constraints }: WorldService): boolean =>
  constraints.includes(`node.hostname==${AWAITING_RESTORE}`);

const isOnlyInRepository = (volume: string, { before }: TracedChange): boolean =>
  (before?.copies ?? []).some(
    ({ way, bytes, volumes }) =>
      way && bytes > 0 && volumes.some((name) => name === volume || wasRenamed(name, volume, before)),
  ) &&
  !before?.machines.some(({ things = [] }) => things.some(({ name }) => name === volume)) &&
  // A node that is lost after the restore needs another restore.
  !before?.restores?.[volume];

/** Whether the volumes differ only in their stack, and the stack of the former one is no longer declared. */
function wasRenamed(former: string, volume: string, world: TracedChange['before']): boolean {
  const [stack, name] = former.split('_');
  return name === volume.split('_')[1] && !world?.record?.spec.spec.stacks?.some((other) => other.name === stack);
}

/** S40: skep lets a pinned service start on a server that no longer has the service's volume. */
export const S40: Invariant = (trace) => {
  const seen = new Set<string>();
  return trace.entries.flatMap((change) => {
    if (change.kind !== 'change') return [];
    const earlier = emptyStartsIn(change.before);
    const added = emptyStartsIn(change.after).filter((start) => seen.has(start) && !earlier.includes(start));
    // skep can only protect data of which it has seen a running task, and has since written its record.
    if (JSON.stringify(change.before?.record) !== JSON.stringify(change.after?.record))
      for (const start of observedStartsOf(change)) seen.add(start);
    if (added.length === 0 || hasAgreed(trace, change)) return [];
    return [{ invariant: 'S40', at: change.at, why: `${change.cluster}: ${added.join('; ')}` }];
  });
};

function observedStartsOf({ reconcile }: TracedChange): readonly string[] {
  const swarm = reconcile?.observed.swarm.ok ? reconcile.observed.swarm.value : null;
  return (swarm?.tasks ?? []).flatMap(({ serviceId, nodeId, state, desired }) => {
    const service = swarm?.services.find(({ id }) => id === serviceId);
    const member = swarm?.members.find(({ id }) => id === nodeId);
    if (!service || service.updating || member?.state !== 'ready' || state !== 'running' || desired !== 'running')
      return [];
    return service.localData.map((volume) => describeStart(service.name, volume, member.hostname));
  });
}

const describeStart = (service: string, volume: string, node: string): string =>
  `${service} may start on an empty ${volume} on ${node}`;

/** The pinned services whose node takes tasks, but lacks their volume. */
const emptyStartsIn = (world: TracedChange['after']): readonly string[] =>
  (world?.machines ?? []).flatMap(({ id, membership, things = [] }) => {
    const member = world?.swarms.flatMap(({ members }) => members).find((other) => other.id === membership?.node);
    if (member?.availability !== 'active') return [];
    return servicesOf(world)
      .filter((service) => service.constraints.includes(`node.hostname==${id}`) && !isHeldBack(service))
      .flatMap(({ name, localData }) =>
        localData
          .filter((volume) => !things.some((item) => item.name === volume))
          .map((volume) => describeStart(name, volume, id)),
      );
  });

const hasAgreed = (trace: Trace, { cluster, at }: TracedChange): boolean =>
  reconcileEntriesOf(trace).some(
    ({ observed: { record }, ...entry }) =>
      entry.cluster === cluster && entry.at <= at && record.ok && record.value?.intents.some(({ empty }) => empty),
  );
