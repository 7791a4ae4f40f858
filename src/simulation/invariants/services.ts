import { pinnedNodeFromConstraints } from '../../model/policy/pinned-node.ts';
import { excludedNodesOf } from '../../model/policy/surge.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { isDiscarded } from '../../model/swarm/local-data-item.ts';
import { TASK_START_MS, TASK_STOP_MS } from '../../providers/simulated/times.ts';
import type { WorldService, WorldTask } from '../../providers/simulated/workload.ts';
import type { World, WorldMember, WorldSwarm } from '../../providers/simulated/world.ts';
import { observedSnapshotOf } from '../snapshot.ts';
import { changesOf, type Invariant, isBeingDeleted, type Trace, type TracedChange, type Violation } from '../trace.ts';
import { membersSetTo } from './set-available.ts';
import { poolOf } from './tasks.ts';

/**
 * S17: a fully running service permanently loses a task because skep drained its node. Checked at the end of the run:
 * the task has not been and will not be replaced, although the service is unchanged and schedulable. S17 is also
 * violated if a node is reactivated while one of skep's constraints excludes a service from it, because Docker then
 * stops that service's remaining tasks there, and if a rollout pauses the node to which a service with data is pinned.
 */
export const S17: Invariant = (trace) =>
  changesOf(trace, 'set-node').flatMap((change): readonly Violation[] => {
    if (isBeingDeleted(change)) return [];
    const end = trace.end?.worlds.find(({ cluster }) => cluster === change.cluster);
    const lost =
      end && !wasInterrupted(trace, change)
        ? servicesLostBy(change, end).map((name) => `a drain permanently stopped a task of ${name}`)
        : [];
    const stopped = servicesStoppedBy(change).map((name) => `canceling a drain stopped a task of ${name}`);
    const paused = pinnedServicesPausedBy(change).map((name) => `a rollout paused the node with the data of ${name}`);
    return [...lost, ...stopped, ...paused].map((reason) => ({
      invariant: 'S17',
      at: change.at,
      why: `${change.cluster}: ${reason}`,
    }));
  });

/**
 * Whether something other than the drain may have stopped the replacement task during startup: an external event, or
 * placement on a node whose failure the swarm had not noticed yet.
 */
function wasInterrupted({ entries }: Trace, { at, before }: TracedChange): boolean {
  const hadExternalEvent = entries.some(
    (e) => e.kind === 'act' && e.at > at && e.at <= at + TASK_STOP_MS + TASK_START_MS,
  );
  const members = before?.swarms.flatMap((swarm) => swarm.members) ?? [];
  return hadExternalEvent || members.some((m) => !m.inTouch && m.state !== 'down' && m.availability === 'active');
}

/** The services with protected data that skep saw running on, and pinned to, a node that this change holds back. */
function pinnedServicesPausedBy(change: TracedChange): readonly string[] {
  const [target] = membersSetTo(change, 'pause');
  const node = change.after?.swarms.flatMap(({ members }) => members).find(({ id }) => id === target?.member.id);
  if (!change.reconcile || !node?.labels[LABEL.intent]?.startsWith('hold-back') || isDiscarded(node.labels)) return [];
  const snapshot = observedSnapshotOf(change.reconcile);
  const { services = [], tasks = [] } = snapshot.swarm ?? {};
  if (poolOf(snapshot, node.hostname)?.localData !== 'Protect') return [];
  return services
    .filter(({ mode, localData, labels }) => mode === 'replicated' && localData.length > 0 && !isDiscarded(labels))
    .filter((service) => pinnedNodeFromConstraints(service) === node.hostname)
    .flatMap(({ id, name }) =>
      tasks.some(({ serviceId, nodeId }) => serviceId === id && nodeId === node.id) ? name : [],
    );
}

/** Services that skep excludes from a node, and that still have a task there when this change reactivates it. */
function servicesStoppedBy(change: TracedChange): readonly string[] {
  const [target] = membersSetTo(change, 'active');
  if (!target) return [];
  const { swarm, member: node } = target;
  return swarm.services
    .filter((s) => excludedNodesOf(s.labels).includes(node.id) && runningOf(s, swarm).some((t) => t.node === node.id))
    .flatMap((service) => (wasObserved(change, service) ? [service.name] : []));
}

function servicesLostBy(change: TracedChange, end: World): readonly string[] {
  const [target] = membersSetTo(change, 'drain');
  if (!target || isForced(change, target.member)) return [];
  const { swarm, member: drained } = target;
  const later = end.swarms.find(({ id }) => id === swarm.id);
  return swarm.services.flatMap((service) => {
    const current = later?.services.find(({ id }) => id === service.id);
    const requiresProtection =
      service.mode === 'replicated' && !DISRUPTABLE_DRAIN_MODES.has(service.labels['skep.drain'] ?? '');
    if (
      !later ||
      !current ||
      !requiresProtection ||
      serviceKey(current) !== serviceKey(service) ||
      !hasAllReplicas(service, swarm)
    )
      return [];
    const drainedTasks = runningOf(service, swarm).filter(({ node }) => node === drained.id);
    const isLost = drainedTasks.some(({ slot }) =>
      isReplicaLost(
        later.tasks.filter((t) => t.service === service.id && t.slot === slot),
        change,
      ),
    );
    return isLost && wasObserved(change, service) ? [service.name] : [];
  });
}

/** Values of `skep.drain` with which a service accepts being stopped by a drain. */
const DISRUPTABLE_DRAIN_MODES: ReadonlySet<string> = new Set(['skip', 'force']);

/** Whether the node is being reclaimed anyway, its pool forces drains, or the spec wants no tasks on it. */
function isForced({ before, after }: TracedChange, { id, hostname }: WorldMember): boolean {
  const { leaving, pool } = before?.machines.find((machine) => machine.id === hostname) ?? {};
  const spec = before?.record?.spec.spec;
  const { rollout } = spec?.workers.find(({ name }) => name === pool) ?? {};
  const isForce = [spec?.rollout, rollout].some((policy) => policy?.onDrainTimeout === 'Force');
  const intent = after?.swarms.flatMap(({ members }) => members).find((m) => m.id === id)?.labels['skep.intent'];
  return leaving !== undefined || isForce || intent === undefined;
}

const runningOf = ({ id }: WorldService, { tasks }: WorldSwarm): readonly WorldTask[] =>
  tasks.filter((t) => t.service === id && t.desired === 'running' && t.state === 'running');

const hasAllReplicas = (service: WorldService, swarm: WorldSwarm): boolean =>
  runningOf(service, swarm).length >= (service.replicas ?? 0);

/** The user-controlled fields of a service. skep may change the rest through constraints and updates. */
const serviceKey = ({ replicas, broken, restart, restartMaxAttempts }: WorldService): string =>
  JSON.stringify([replicas, broken, restart, restartMaxAttempts]);

/**
 * Whether the task was not replaced, or only by tasks that never start. A pending task may still start. With a
 * start-first update, the replacement may be running before the drain begins.
 */
const isReplicaLost = (replica: readonly WorldTask[], { before }: TracedChange): boolean =>
  !replica.some(
    (t) =>
      (t.startedAt ?? 0) > (before?.at ?? 0) ||
      (t.desired === 'running' && t.state === 'running') ||
      t.state === 'pending' ||
      (t.state === 'starting' && !t.broken),
  );

/** Whether the observation saw the service's current version. The planner cannot know about later changes. */
const wasObserved = ({ reconcile }: TracedChange, { id, version }: WorldService): boolean =>
  reconcile === null ||
  (reconcile.observed.swarm.ok &&
    reconcile.observed.swarm.value?.services.some((service) => service.id === id && service.version === version) ===
      true);
