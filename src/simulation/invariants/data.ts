import { STACK_LABEL } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { isDiscarded } from '../../model/swarm/local-data-item.ts';
import { meets } from '../../providers/simulated/scheduler.ts';
import type { WorldService } from '../../providers/simulated/workload.ts';
import type { WorldLocalResource, WorldMachine, WorldMember, WorldSwarm } from '../../providers/simulated/world.ts';
import type { Snapshot } from '../snapshot.ts';
import {
  type Change,
  changesOf,
  type Invariant,
  isBeingDeleted,
  isBeingRecovered,
  type ReconcileEntry,
  reconcileEntriesOf,
  type Trace,
} from '../trace.ts';
import { membersSetTo } from './set-available.ts';
import { memberOf, poolOf, removals } from './tasks.ts';

/**
 * S13: a machine is destroyed while it runs a task with protected local data. Recovery is exempt, because the operator
 * who confirms it is told which disks will be lost.
 */
export const S13: Invariant = (trace) =>
  removals(trace, (sight, id, change) => {
    if (isBeingRecovered(change)) return null;
    const member = memberOf(sight, id);
    if (!member || poolOf(sight, id)?.localData !== 'Protect') return null;
    const kept = (sight.swarm?.services ?? []).filter(
      (s) => s.localData.length > 0 && s.labels['skep.data'] !== 'discard' && !s.mode.startsWith('global'),
    );
    const holds = (sight.swarm?.tasks ?? []).some(
      (task) => task.nodeId === member.id && task.state === 'running' && kept.some((s) => s.id === task.serviceId),
    );
    return holds ? `S13 ${id} is destroyed with local data on it` : null;
  });

/** Maximum age of a delayed or stale observation (call-faults.ts, draw-story.ts). */
const MAX_OBSERVATION_AGE_MS = 15_000;

/**
 * S16: a disk with protected data is destroyed, although its engine has responded since the data was written. Uses the
 * disk's true contents, not what skep observed.
 */
export const S16: Invariant = (trace) => {
  const looks = reconcileEntriesOf(trace);
  /** When the machine's engine last responded, in ms since the epoch. */
  const heardAt = (id: string, { cluster, at, look }: Change): number => {
    const hears = ({ observed: { infrastructure } }: ReconcileEntry): boolean =>
      infrastructure.ok && infrastructure.value.machines.some((m) => m.id === id && m.engine !== null);
    const last = look && hears(look) ? look : looks.findLast((l) => l.cluster === cluster && l.at <= at && hears(l));
    return last?.observed.now ?? 0;
  };
  return removals(trace, (sight, id, change) => {
    if (isBeingRecovered(change)) return null;
    const things = change.before?.machines.find((machine) => machine.id === id)?.things ?? [];
    const lost = things.find(
      (thing) =>
        isProtected(thing, id, sight) &&
        !hasCompleteCopy(thing, change.before?.machines) &&
        thing.at < heardAt(id, change) - MAX_OBSERVATION_AGE_MS,
    );
    return lost ? `S16 ${lost.kind} ${lost.name} is lost with ${id}` : null;
  });
};

/** Whether another machine has a complete copy of the data. */
const hasCompleteCopy = (
  { kind, name, wroteAt = Number.POSITIVE_INFINITY }: WorldLocalResource,
  machines: readonly WorldMachine[] = [],
): boolean =>
  machines.some(({ things = [] }) =>
    things.some((other) => other.kind === kind && other.name === name && (other.hasUntil ?? 0) >= wroteAt),
  );

function isProtected({ kind, name }: WorldLocalResource, id: string, sight: Snapshot): boolean {
  if (isDiscarded(memberOf(sight, id)?.labels) || poolOf(sight, id)?.localData === 'Discard') return false;
  const users = kind === 'volume' ? (sight.swarm?.services ?? []).filter((s) => s.localData.includes(name)) : [];
  return users.length === 0 || users.some((s) => !isDiscarded(s.labels) && !s.mode.startsWith('global'));
}

/**
 * S24: a temporary drain evicts a task whose data is on that host. Docker restarts the task elsewhere with an empty
 * volume.
 */
export const S24: Invariant = (trace) =>
  changesOf(trace, 'set-node').flatMap((change) => {
    if (isBeingDeleted(change) || isBeingRecovered(change)) return [];
    return membersSetTo(change, 'drain')
      .filter(({ member }) => member.availability === 'active' && comesBack(change, member))
      .flatMap(({ swarm, member }) =>
        leavingData(change, swarm, member).map((name) => ({
          invariant: 'S24',
          at: change.at,
          why: `${change.cluster}: ${member.hostname} is drained, and a task of ${name} leaves its data there`,
        })),
      );
  });

/** Only existing hosts (`provider: hosts`) return with their disks. */
const comesBack = ({ hosts }: Change, { hostname }: WorldMember): boolean =>
  hosts?.before.some(({ id }) => id === hostname) === true;

/** The services observed on the node whose task would move to another node and leave its data behind. */
function leavingData({ before, hosts, look }: Change, swarm: WorldSwarm, member: WorldMember): readonly string[] {
  const seen = look?.observed.swarm.ok ? look.observed.swarm.value : null;
  const things = hosts?.before.find(({ id }) => id === member.hostname)?.things ?? [];
  const pool = before?.machines.find(({ id }) => id === member.hostname)?.pool;
  const isFree = before?.record?.spec.spec.workers.find(({ name }) => name === pool)?.localData === 'Discard';
  if (isFree || isDiscarded(member.labels)) return [];
  return swarm.services.flatMap((service) => {
    const isKept = !isDiscarded(service.labels) && !service.mode.startsWith('global');
    const hasData = things.some(({ kind, name }) => kind === 'volume' && service.localData.includes(name));
    const isHere = seen?.tasks.some(
      (task) =>
        task.serviceId === service.id &&
        task.nodeId === member.id &&
        task.state === 'running' &&
        // Docker has already rescheduled the tasks of a node that was down.
        task.desired === 'running',
    );
    const others = swarm.members.filter((other) => other.id !== member.id && meets(swarm, service.constraints, other));
    return isKept && hasData && isHere && others.length > 0 && !service.maxReplicasPerNode ? [service.name] : [];
  });
}

/**
 * S26: a new version of a stack moves a task off the node with its data, without confirmation. The service starts
 * elsewhere with an empty volume.
 */
export const S26: Invariant = (trace) =>
  changesOf(trace, 'deploy').flatMap((change) => {
    const { before, after, at, cluster } = change;
    // Deployments run concurrently with reconciliations.
    const look = reconcileEntriesOf(trace).findLast(
      (one) => one.cluster === cluster && one.at <= at && one.plan.batch.some(({ kind }) => kind === 'deploy'),
    );
    if (!look) return [];
    return (before?.swarms ?? []).flatMap((swarm) =>
      swarm.services.flatMap((was) => {
        const now = after?.swarms.flatMap(({ services }) => services).find(({ name }) => name === was.name);
        if (!now || now.version === was.version || isAgreed(trace, change, was)) return [];
        const left = swarm.members.find(
          (member) =>
            hasSeen(look, was, member) &&
            hasProtectedDataOn(change, now, member) &&
            !meets(swarm, now.constraints, member),
        );
        const why = `${cluster}: ${was.name} is deployed away from its data on ${left?.hostname}`;
        return left ? [{ invariant: 'S26', at, why }] : [];
      }),
    );
  });

/**
 * Whether an operator confirmed the change, and the record still held that confirmation when the deployment started.
 */
function isAgreed(trace: Trace, { before, cluster }: Change, { labels }: WorldService): boolean {
  const agreed = before?.record?.deployments?.[labels[STACK_LABEL] ?? '']?.agreed;
  return reconcileEntriesOf(trace).some(
    (look) =>
      look.cluster === cluster &&
      look.observed.record.ok &&
      look.observed.record.value?.intents.some(({ kind, change }) => kind === 'confirm-change' && change === agreed),
  );
}

/** Whether the observation behind the deployment saw a task of the service on this node. */
const hasSeen = ({ observed }: ReconcileEntry, service: WorldService, member: WorldMember): boolean =>
  observed.swarm.ok &&
  observed.swarm.value?.tasks.some(
    ({ serviceId, nodeId, desired, state }) =>
      serviceId === service.id && nodeId === member.id && desired === 'running' && state === 'running',
  ) === true;

function hasProtectedDataOn(
  { before }: Change,
  { localData, labels, mode }: WorldService,
  member: WorldMember,
): boolean {
  const machine = before?.machines.find(({ id }) => id === member.hostname);
  const pool = before?.record?.spec.spec.workers.find(({ name }) => name === machine?.pool);
  if (pool?.localData === 'Discard' || [labels, member.labels].some(isDiscarded) || mode.startsWith('global'))
    return false;
  return machine?.things?.some(({ kind, name }) => kind === 'volume' && localData.includes(name)) === true;
}

/**
 * S27: a new version of a stack removes the constraint that pins a service to its data, although the compose files
 * still request the pin.
 */
export const S27: Invariant = (trace) =>
  changesOf(trace, 'deploy').flatMap((change) =>
    (change.before?.swarms ?? []).flatMap(({ services }) =>
      services.flatMap((was) => {
        const home = was.labels[LABEL.home];
        const now = change.after?.swarms.flatMap((swarm) => swarm.services).find(({ name }) => name === was.name);
        const isKept = now?.constraints.includes(`node.hostname==${home}`) || now?.labels[LABEL.data] !== 'home';
        if (home === undefined || !now || now.version === was.version || isKept || isAgreed(trace, change, was))
          return [];
        return [
          { invariant: 'S27', at: change.at, why: `${change.cluster}: ${was.name} is no longer pinned to ${home}` },
        ];
      }),
    ),
  );
