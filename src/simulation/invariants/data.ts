import { AWAITING_RESTORE, isAwaitingRestore, pinnedNodeFromLabels } from '../../model/policy/pinned-node.ts';
import { STACK_LABEL } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { isDiscarded } from '../../model/swarm/local-data-item.ts';
import { satisfiesConstraints } from '../../providers/simulated/scheduler.ts';
import type { WorldService } from '../../providers/simulated/workload.ts';
import type { WorldLocalResource, WorldMachine, WorldMember, WorldSwarm } from '../../providers/simulated/world.ts';
import type { ClusterSnapshot } from '../snapshot.ts';
import {
  changesOf,
  type Invariant,
  isBeingDeleted,
  isBeingRecovered,
  type ReconcileEntry,
  reconcileEntriesOf,
  type Trace,
  type TracedChange,
} from '../trace.ts';
import { membersSetTo } from './set-available.ts';
import { memberOf, poolOf, removals } from './tasks.ts';

/**
 * S13: a machine is destroyed while it runs a task with protected local data. Recovery is exempt, because the operator
 * who confirms it is told which disks will be lost.
 */
export const S13: Invariant = (trace) =>
  removals(trace, (snapshot, id, change) => {
    if (isBeingRecovered(change)) return null;
    const member = memberOf(snapshot, id);
    if (!member || poolOf(snapshot, id)?.localData !== 'Protect') return null;
    const protectedServices = (snapshot.swarm?.services ?? []).filter(
      (s) => s.localData.length > 0 && s.labels['skep.data'] !== 'discard' && !s.mode.startsWith('global'),
    );
    const hasProtectedData = (snapshot.swarm?.tasks ?? []).some(
      (task) =>
        task.nodeId === member.id &&
        task.state === 'running' &&
        protectedServices.some(
          (s) => s.id === task.serviceId && !s.localData.every((volume) => isRestoredElsewhere(volume, id, change)),
        ),
    );
    return hasProtectedData ? `S13 ${id} is destroyed with local data on it` : null;
  });

/** Maximum age of a delayed or stale observation (call-faults.ts, generate-schedule.ts). */
export const MAX_OBSERVATION_AGE_MS = 15_000;

/**
 * S16: a disk with protected data is destroyed, although its engine has responded since the data was written. Uses the
 * disk's true contents, not what skep observed.
 */
export const S16: Invariant = (trace) => {
  const wasObserved = observedBefore(trace);
  return removals(trace, (snapshot, id, change) => {
    if (isBeingRecovered(change)) return null;
    const localData = change.before?.machines.find((machine) => machine.id === id)?.things ?? [];
    const lost = localData.find(
      (resource) =>
        isProtected(resource, id, snapshot) &&
        !isRestoredElsewhere(resource.name, id, change) &&
        !isUnusedCopy(resource) &&
        !hasCompleteCopy(resource, change.before?.machines) &&
        wasObserved(resource, id, change),
    );
    return lost ? `S16 ${lost.kind} ${lost.name} is lost with ${id}` : null;
  });
};

/** Returns a check of whether skep could have seen a resource before a change, because its engine had responded. */
export function observedBefore(trace: Trace) {
  const reconciles = reconcileEntriesOf(trace);
  /** When the machine's engine last responded, in ms since the epoch. */
  const lastResponseAt = (id: string, { cluster, at, reconcile }: TracedChange): number => {
    const engineResponded = ({ observed: { infrastructure } }: ReconcileEntry): boolean =>
      infrastructure.ok && infrastructure.value.machines.some((m) => m.id === id && m.engine !== null);
    const last =
      reconcile && engineResponded(reconcile)
        ? reconcile
        : reconciles.findLast((entry) => entry.cluster === cluster && entry.at <= at && engineResponded(entry));
    return last?.observed.now ?? 0;
  };
  return ({ at }: WorldLocalResource, id: string, change: TracedChange): boolean =>
    at < lastResponseAt(id, change) - MAX_OBSERVATION_AGE_MS;
}

/** What a canceled move leaves on its destination: no task has written to it. */
const isUnusedCopy = ({ hasUntil, wroteAt }: WorldLocalResource): boolean => hasUntil === 0 && wroteAt === undefined;

/** Whether another machine has a complete copy of the data. */
const hasCompleteCopy = (
  { kind, name, wroteAt = Number.POSITIVE_INFINITY }: WorldLocalResource,
  machines: readonly WorldMachine[] = [],
): boolean =>
  machines.some(({ things = [] }) =>
    things.some((other) => other.kind === kind && other.name === name && (other.hasUntil ?? 0) >= wroteAt),
  );

export function isProtected(
  { kind, name, replaced }: WorldLocalResource,
  id: string,
  snapshot: ClusterSnapshot,
): boolean {
  // Whether the files that a move has set aside may go depends on the other copies.
  if (replaced && kind === 'free') return false;
  if (isDiscarded(memberOf(snapshot, id)?.labels) || poolOf(snapshot, id)?.localData === 'Discard') return false;
  const users = kind === 'volume' ? (snapshot.swarm?.services ?? []).filter((s) => s.localData.includes(name)) : [];
  return users.length === 0 || users.some((s) => !isDiscarded(s.labels) && !s.mode.startsWith('global'));
}

/** On existing hosts, whose disks skep never erases, a restore onto another node releases the data that it has replaced. */
function isRestoredElsewhere(volume: string, id: string, { before, hosts }: TracedChange): boolean {
  const restore = before?.restores?.[volume];
  const own = before?.machines.find((machine) => machine.id === id)?.things?.find(({ name }) => name === volume);
  // A later move may have brought the restored data here.
  return hosts !== undefined && restore !== undefined && restore.machine !== id && (own?.at ?? 0) <= restore.at;
}

/**
 * S24: a temporary drain evicts a task whose data is on that host. Docker restarts the task elsewhere with an empty
 * volume.
 */
export const S24: Invariant = (trace) =>
  changesOf(trace, 'set-node').flatMap((change) => {
    if (isBeingDeleted(change) || isBeingRecovered(change)) return [];
    return membersSetTo(change, 'drain')
      .filter(({ member }) => member.availability === 'active' && retainsDisk(change, member))
      .flatMap(({ swarm, member }) =>
        servicesLeavingData(change, swarm, member).map((name) => ({
          invariant: 'S24',
          at: change.at,
          why: `${change.cluster}: ${member.hostname} is drained, and a task of ${name} leaves its data there`,
        })),
      );
  });

/** Only existing hosts (`provider: hosts`) return with their disks. */
const retainsDisk = ({ hosts }: TracedChange, { hostname }: WorldMember): boolean =>
  hosts?.before.some(({ id }) => id === hostname) === true;

/** The services observed on the node whose task would move to another node and leave its data behind. */
function servicesLeavingData(
  { before, hosts, reconcile }: TracedChange,
  swarm: WorldSwarm,
  member: WorldMember,
): readonly string[] {
  const observedSwarm = reconcile?.observed.swarm.ok ? reconcile.observed.swarm.value : null;
  const localData = hosts?.before.find(({ id }) => id === member.hostname)?.things ?? [];
  const pool = before?.machines.find(({ id }) => id === member.hostname)?.pool;
  const discardsData = before?.record?.spec.spec.workers.find(({ name }) => name === pool)?.localData === 'Discard';
  if (discardsData || isDiscarded(member.labels)) return [];
  return swarm.services.flatMap((service) => {
    const hasProtection = !isDiscarded(service.labels) && !service.mode.startsWith('global');
    const hasData = localData.some(({ kind, name }) => kind === 'volume' && service.localData.includes(name));
    const runsOnNode = observedSwarm?.tasks.some(
      (task) =>
        task.serviceId === service.id &&
        task.nodeId === member.id &&
        task.state === 'running' &&
        // Docker has already rescheduled the tasks of a node that was down.
        task.desired === 'running',
    );
    const others = swarm.members.filter(
      (other) => other.id !== member.id && satisfiesConstraints(swarm, service.constraints, other),
    );
    return hasProtection && hasData && runsOnNode && others.length > 0 && !service.maxReplicasPerNode
      ? [service.name]
      : [];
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
    const reconcile = reconcileEntriesOf(trace).findLast(
      (entry) => entry.cluster === cluster && entry.at <= at && entry.plan.batch.some(({ kind }) => kind === 'deploy'),
    );
    if (!reconcile) return [];
    return (before?.swarms ?? []).flatMap((swarm) =>
      swarm.services.flatMap((previous) => {
        const current = after?.swarms.flatMap(({ services }) => services).find(({ name }) => name === previous.name);
        if (!current || current.version === previous.version || isConfirmed(trace, change, current)) return [];
        const abandonedNode = swarm.members.find(
          (member) =>
            observedTaskOn(reconcile, previous, member) &&
            hasProtectedDataOn(change, current, member) &&
            !satisfiesConstraints(swarm, current.constraints, member),
        );
        const why = `${cluster}: ${previous.name} is deployed away from its data on ${abandonedNode?.hostname}`;
        return abandonedNode ? [{ invariant: 'S26', at, why }] : [];
      }),
    );
  });

/** Whether an operator has confirmed a hold of the stack while its files had this version of the service. */
function isConfirmed(trace: Trace, { cluster, at }: TracedChange, { name, labels }: WorldService): boolean {
  const offered = new Set<string | undefined>();
  return reconcileEntriesOf(trace).some(({ observed, plan, ...entry }) => {
    if (entry.cluster !== cluster || entry.at > at) return false;
    const files = observed.stacks?.find((stack) => stack.name === labels[STACK_LABEL])?.desired;
    const declared = files?.ok ? files.value.services.find((service) => service.name === name) : undefined;
    const { change } = plan.stacks?.find((stack) => stack.name === labels[STACK_LABEL]) ?? {};
    if (change && declared?.hash === labels[LABEL.deployed]) offered.add(change);
    const intents = (observed.record.ok && observed.record.value?.intents) || [];
    return intents.some((intent) => intent.kind === 'confirm-change' && offered.has(intent.change));
  });
}

/** Whether the observation behind the deployment saw a task of the service on this node. */
const observedTaskOn = ({ observed }: ReconcileEntry, service: WorldService, member: WorldMember): boolean =>
  observed.swarm.ok &&
  observed.swarm.value?.tasks.some(
    ({ serviceId, nodeId, desired, state }) =>
      serviceId === service.id && nodeId === member.id && desired === 'running' && state === 'running',
  ) === true;

function hasProtectedDataOn(
  { before }: TracedChange,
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
      services.flatMap((previous) => {
        // An operator who removes the constraint of a service that awaits its restore has started it, and leaves only the label.
        const pinnedNode = isAwaitingRestore(previous) ? AWAITING_RESTORE : pinnedNodeFromLabels(previous.labels);
        const current = change.after?.swarms
          .flatMap((swarm) => swarm.services)
          .find(({ name }) => name === previous.name);
        const retainsPin =
          current?.constraints.includes(`node.hostname==${pinnedNode}`) || current?.labels[LABEL.data] !== 'home';
        if (
          pinnedNode === null ||
          !current ||
          current.version === previous.version ||
          retainsPin ||
          isConfirmed(trace, change, current)
        )
          return [];
        return [
          {
            invariant: 'S27',
            at: change.at,
            why: `${change.cluster}: ${previous.name} is no longer pinned to ${pinnedNode}`,
          },
        ];
      }),
    ),
  );
