import { excludedNodesOf } from '../../model/policy/surge.ts';
import { TASK_START_MS, TASK_STOP_MS } from '../../providers/simulated/times.ts';
import type { WorldService, WorldTask } from '../../providers/simulated/workload.ts';
import type { World, WorldMember, WorldSwarm } from '../../providers/simulated/world.ts';
import { type Change, changesOf, type Invariant, isBeingDeleted, type Trace, type Violation } from '../trace.ts';
import { membersSetTo } from './set-available.ts';

/**
 * S17: a fully running service permanently loses a task because skep drained its node. Checked at the end of the run:
 * the task has not been and will not be replaced, although the service is unchanged and schedulable. S17 is also
 * violated if a node is reactivated while one of skep's constraints excludes a service from it, because Docker then
 * stops that service's remaining tasks there.
 */
export const S17: Invariant = (trace) =>
  changesOf(trace, 'set-node').flatMap((change): readonly Violation[] => {
    if (isBeingDeleted(change)) return [];
    const end = trace.end?.worlds.find(({ cluster }) => cluster === change.cluster);
    const lost =
      end && !isCutShort(trace, change)
        ? lostBy(change, end).map((name) => `a drain permanently stopped a task of ${name}`)
        : [];
    const ended = endedBy(change).map((name) => `canceling a drain stopped a task of ${name}`);
    return [...lost, ...ended].map((what) => ({
      invariant: 'S17',
      at: change.at,
      why: `${change.cluster}: ${what}`,
    }));
  });

/**
 * Whether something other than the drain may have stopped the replacement task during startup: an external event, or
 * placement on a node whose failure the swarm had not noticed yet.
 */
function isCutShort({ entries }: Trace, { at, before }: Change): boolean {
  const isHit = entries.some((e) => e.kind === 'act' && e.at > at && e.at <= at + TASK_STOP_MS + TASK_START_MS);
  const members = before?.swarms.flatMap((swarm) => swarm.members) ?? [];
  return isHit || members.some((m) => !m.inTouch && m.state !== 'down' && m.availability === 'active');
}

/** Services that skep excludes from a node, and that still have a task there when this change reactivates it. */
function endedBy(change: Change): readonly string[] {
  const [made] = membersSetTo(change, 'active');
  if (!made) return [];
  const { swarm, member: node } = made;
  return swarm.services
    .filter((s) => excludedNodesOf(s.labels).includes(node.id) && runningOf(s, swarm).some((t) => t.node === node.id))
    .flatMap((service) => (isSeen(change, service) ? [service.name] : []));
}

function lostBy(change: Change, end: World): readonly string[] {
  const [made] = membersSetTo(change, 'drain');
  if (!made || isForced(change, made.member)) return [];
  const { swarm, member: drained } = made;
  const later = end.swarms.find(({ id }) => id === swarm.id);
  return swarm.services.flatMap((service) => {
    const now = later?.services.find(({ id }) => id === service.id);
    const isAsked = service.mode === 'replicated' && !DISRUPTABLE_DRAIN_MODES.has(service.labels['skep.drain'] ?? '');
    if (!later || !now || !isAsked || serviceKey(now) !== serviceKey(service) || !hasAllReplicas(service, swarm))
      return [];
    const there = runningOf(service, swarm).filter(({ node }) => node === drained.id);
    const isLost = there.some(({ slot }) =>
      isReplicaLost(
        later.tasks.filter((t) => t.service === service.id && t.slot === slot),
        change,
      ),
    );
    return isLost && isSeen(change, service) ? [service.name] : [];
  });
}

/** Values of `skep.drain` with which a service accepts being stopped by a drain. */
const DISRUPTABLE_DRAIN_MODES: ReadonlySet<string> = new Set(['skip', 'force']);

/** Whether the node is being reclaimed anyway, its pool forces drains, or the spec wants no tasks on it. */
function isForced({ before, after }: Change, { id, hostname }: WorldMember): boolean {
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
const isReplicaLost = (replica: readonly WorldTask[], { before }: Change): boolean =>
  !replica.some(
    (t) =>
      (t.startedAt ?? 0) > (before?.at ?? 0) ||
      (t.desired === 'running' && t.state === 'running') ||
      t.state === 'pending' ||
      (t.state === 'starting' && !t.broken),
  );

/** Whether the observation saw the service's current version. The planner cannot know about later changes. */
const isSeen = ({ look }: Change, { id, version }: WorldService): boolean =>
  look === null ||
  (look.observed.swarm.ok &&
    look.observed.swarm.value?.services.some((service) => service.id === id && service.version === version) === true);
