import { durationMs } from '../../../../model/cluster-spec/duration.ts';
import { userOf } from '../../../../model/data/data-users.ts';
import { type DeploymentRecord, mapChanges, type ServiceChangeRecord } from '../../../../model/deployment.ts';
import { pinnedNodeFromLabels } from '../../../../model/policy/pinned-node.ts';
import type { HealthyRelease, StackRecord } from '../../../../model/stack-record.ts';
import type { Member, ServiceView, SwarmView } from '../../../../model/swarm/swarm-view.ts';
import { isJob } from '../../drains/placement.ts';
import { servicesOf } from '../diff/differences.ts';
import { currentRelease } from '../rollback/releases.ts';
import { dependenciesOf, type StackSituation } from '../stack-plan.ts';
import { taskCountsOf } from './health.ts';

/**
 * Outages that a deployment did not cause, and that make its services fail: of a node, or of a dependency. The watch
 * period is the time after a deployment has become healthy during which a failure still counts against it.
 */

const DEFAULT_WATCH = '5m';
/** Outages extend the watch by at most this much. */
const MAX_EXTENSION_MS = 30 * 60_000;
/** A service may still crash for this long after its dependency has returned. */
const RECOVERY_MS = 30_000;

/**
 * When the watch period of a release ends. The period starts again after each outage, but never lasts beyond `bound`.
 * `isComplete` is false if that limit cuts it short.
 */
export function watchOf({ declared }: StackSituation, { at }: HealthyRelease, { services }: DeploymentRecord) {
  const lengthMs = durationMs(declared.watch ?? DEFAULT_WATCH);
  const outageEnds = Object.values(services).flatMap(({ outage }) =>
    outage ? (outage.endedAt ?? Number.POSITIVE_INFINITY) : [],
  );
  const extendedEnd = Math.max(at, ...outageEnds) + lengthMs;
  const bound = at + lengthMs + MAX_EXTENSION_MS;
  return { endsAt: Math.min(extendedEnd, bound), isComplete: extendedEnd <= bound, bound };
}

/**
 * The services without which this one may fail: those in its `depends_on`. Few files declare that for Swarm, so the
 * result also has the services with data in its own stack and in the stacks of `after`, unless they depend on this one.
 * Excludes jobs.
 */
export function requiredBy(
  name: string,
  stack: Pick<StackSituation, 'declared' | 'desired' | 'liveServices'> & { situation: { swarm: SwarmView } },
): readonly ServiceView[] {
  const { declared, desired, liveServices, situation } = stack;
  const isDependency = (of: string, other: string): boolean =>
    dependenciesOf(of, desired.services).some((service) => service.name === other);
  const hasMounts = (service: ServiceView) =>
    !userOf(service).isDiscarded && Object.keys(userOf(service).kinds).length > 0;
  return [...liveServices, ...declared.after.flatMap((other) => servicesOf(other, situation.swarm))].filter(
    (other) =>
      other.name !== name &&
      !isJob(other) &&
      (isDependency(name, other.name) || (hasMounts(other) && !isDependency(other.name, name))),
  );
}

/** The members that are down or disconnected. Excludes `unknown`, which is normal after a change of the Raft leader. */
export const downNodesOf = ({ members }: SwarmView): readonly Member[] =>
  members.filter(({ state }) => state === 'down' || state === 'disconnected');

/**
 * Records on the deployment the down nodes and each changed service's outage, or when they ended, so that failures
 * during them are not blamed on it. Does nothing before the first submission or after the watch period.
 */
export function withOutages(
  stack: StackSituation,
  record: StackRecord | undefined,
  deployment: DeploymentRecord,
): DeploymentRecord {
  const { swarm, now } = stack.situation;
  if (!record || deployment.phase === 'check' || deployment.phase === 'done') return deployment;
  const release = currentRelease(stack, record);
  // A move or restore suspends the stack's planning, so the outage that it caused may be seen only after the watch.
  if (release && now > watchOf(stack, release, deployment).bound) return deployment;
  const downNodes = {
    ...Object.fromEntries(Object.entries(deployment.downNodes ?? {}).map(([id, until]) => [id, until ?? now])),
    ...Object.fromEntries(downNodesOf(swarm).map(({ id }) => [id, null])),
  };
  const { services } = mapChanges(deployment, (change, name) => {
    const outage = outageOf(name, stack, deployment);
    return outage ? { ...change, outage } : change;
  });
  const hasDownNodes = Object.keys(downNodes).length > 0;
  return { ...deployment, services, ...(hasDownNodes && { downNodes }) };
}

/**
 * Describes the outage that affects the service now: it or a dependency has lost its node, or a dependency that the
 * deployment did not change has no running task or fails its health check. Null if there is none.
 */
export function currentOutageOf(name: string, stack: StackSituation, deployment: DeploymentRecord): string | null {
  const { swarm } = stack.situation;
  const required = requiredBy(name, stack);
  const unchanged = required.filter((service) => !(service.name in deployment.services));
  const isDown = (service: ServiceView): boolean => {
    const { running, declared } = taskCountsOf([service], swarm);
    return running === 0 && declared > 0;
  };
  const own = stack.liveServices.filter((service) => service.name === name);
  for (const service of [...required.filter(isDown), ...own]) {
    const nodes = nodesMissedBy(service, swarm).map(({ hostname }) => hostname);
    if (nodes.length > 0) return `${service.name} lost its node ${nodes.join(' or ')}`;
  }
  const down = unchanged.find(isDown);
  if (down) return `${down.name} went down`;
  const hanging = unchanged.find(({ isHanging }) => isHanging);
  return hanging ? `${hanging.name} fails its health check` : null;
}

/**
 * The outage to record for a service: the one in progress, or else the latest that has ended. The restart of an
 * unchanged dependency with one replica counts as an outage. Undefined if there has been none.
 */
function outageOf(name: string, stack: StackSituation, deployment: DeploymentRecord): ServiceChangeRecord['outage'] {
  const { now } = stack.situation;
  const cause = currentOutageOf(name, stack, deployment);
  if (cause !== null) return { cause };
  const unchanged = requiredBy(name, stack).filter((service) => !(service.name in deployment.services));
  const previous = deployment.services[name]?.outage;
  if (previous && previous.endedAt === undefined) return { ...previous, endedAt: now };
  // A restart may have fallen between two observations.
  const since = previous?.endedAt ?? deployment.startedAt;
  for (const { name: other, replicas, deployment: facts } of unchanged) {
    const startedAt = facts?.startedAt ?? 0;
    if (replicas === 1 && startedAt > since && startedAt <= now)
      return { cause: `${other} restarted`, endedAt: startedAt };
  }
  return previous;
}

/** The down nodes that may be the reason why the service lacks a task. */
function nodesMissedBy({ id, labels }: ServiceView, swarm: SwarmView): readonly Member[] {
  const down = downNodesOf(swarm);
  if (down.length === 0) return [];
  const tasks = swarm.tasks.filter(({ serviceId, desired }) => serviceId === id && desired !== 'shutdown');
  const pinnedNode = pinnedNodeFromLabels(labels);
  const isUnplaced = tasks.some(({ nodeId }) => nodeId === null);
  return down.filter(
    (member) =>
      (isUnplaced && member.hostname === (pinnedNode ?? member.hostname)) ||
      tasks.some(({ nodeId }) => nodeId === member.id),
  );
}

/**
 * Describes the outage that explains a failure at the time `at`: the service's recorded outage, or that of the failed
 * task's node. An outage also explains failures up to `RECOVERY_MS` after its end. Null if there is none.
 * @param node the ID of the failed task's node, if the failure is that of one task. Null if it is unknown
 */
export function outageExplaining(
  { service, at, node }: { readonly service: string; readonly at: number; readonly node?: string | null },
  { services, downNodes = {} }: DeploymentRecord,
  { members }: SwarmView,
): string | null {
  const covers = (endedAt: number | null | undefined): boolean => endedAt == null || at <= endedAt + RECOVERY_MS;
  const { outage } = services[service] ?? {};
  if (outage && covers(outage.endedAt)) return outage.cause;
  const [id] =
    Object.entries(downNodes).find(([other, until]) => (node === null || node === other) && covers(until)) ?? [];
  return id === undefined ? null : `node ${members.find((member) => member.id === id)?.hostname ?? id} went down`;
}
