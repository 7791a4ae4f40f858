import { durationMs } from '../../../../model/cluster-spec/duration.ts';
import { isStoppedByMove, servicesInMove } from '../../../../model/data/move.ts';
import { servicesStoppedBy } from '../../../../model/data/operation.ts';
import { isDatabase } from '../../../../model/data/plain-files.ts';
import {
  DEFAULT_WATCH,
  type DeploymentRecord,
  isChangedBy,
  isInherited,
  mapChanges,
  type ServiceChangeRecord,
} from '../../../../model/deployment.ts';
import { pinnedNodeFromLabels } from '../../../../model/policy/pinned-node.ts';
import { requiredAmong } from '../../../../model/restart-risks.ts';
import { RECOVERY_MS } from '../../../../model/service/failure.ts';
import type { HealthyRelease, StackRecord } from '../../../../model/stack-record.ts';
import { servicesOf } from '../../../../model/swarm/stack-services.ts';
import type { Member, ServiceView, SwarmView } from '../../../../model/swarm/swarm-view.ts';
import { currentRelease } from '../rollback/releases.ts';
import { dependencyNamesIn, type StackSituation } from '../stack-plan.ts';
import { taskCountsOf } from './health.ts';

/**
 * Outages that a deployment did not cause, and that make its services fail: of a node, or of a dependency. The watch
 * period is the time after a deployment has become healthy during which a failure still counts against it.
 */

/** Outages extend the watch by at most this much. */
const MAX_EXTENSION_MS = 30 * 60_000;
/** A service crashes as soon as the node of its database fails, but Docker marks that node down only after 15 to 20 s. */
export const NODE_DETECTION_MS = 25_000;
/** Docker never notices a shorter outage, although it can crash every replica that needs the node. */
export const UNNOTICED_OUTAGE_MS = 20_000;
/** How long after the start of such a burst of crashes skep waits for the next one. */
export const BURST_PATIENCE_MS = 60_000;

/**
 * When the watch period of a release ends. The period starts again after each outage, but never lasts beyond `bound`.
 * `isComplete` is false if that limit cuts it short.
 */
export function watchOf(
  { declared }: Pick<StackSituation, 'declared'>,
  { at }: HealthyRelease,
  { services }: DeploymentRecord,
) {
  const lengthMs = durationMs(declared.watch ?? DEFAULT_WATCH);
  const outageEnds = Object.values(services).flatMap(({ outage }) =>
    outage ? (outage.endedAt ?? Number.POSITIVE_INFINITY) : [],
  );
  const extendedEnd = Math.max(at, ...outageEnds) + lengthMs;
  const bound = at + lengthMs + MAX_EXTENSION_MS;
  return { endsAt: Math.min(extendedEnd, bound), isComplete: extendedEnd <= bound, bound };
}

/** What `requiredBy` reads, which the status has too. */
export type StackServices = Pick<StackSituation, 'declared' | 'desired' | 'liveServices'> & {
  readonly situation: { readonly swarm: SwarmView };
};

/** The services without which this one may fail, in its own stack and in the stacks of `after`. */
export function requiredBy(name: string, stack: StackServices): readonly ServiceView[] {
  const earlier = stack.declared.after.flatMap((other) => servicesOf(other, stack.situation.swarm));
  return requiredAmong([...stack.liveServices, ...earlier], name, dependencyNamesIn(stack));
}

/**
 * Those of them that must run before it can start: databases, and the services in its `depends_on`. Two services that
 * share files require each other, but neither waits for the other, and nor do two databases.
 */
export function prerequisitesOf(service: ServiceView, stack: StackServices): readonly ServiceView[] {
  const dependencies = dependencyNamesIn(stack)(service.name);
  return requiredBy(service.name, stack).filter(
    (other) => dependencies.includes(other.name) || (isDatabase(other) && !isDatabase(service)),
  );
}

/** When the last of these services started a task. Infinity while one of them is down. */
export const lastStartOf = (services: readonly ServiceView[], swarm: SwarmView): number =>
  Math.max(0, ...services.map((one) => (isDown(one, swarm) ? Infinity : (one.deployment?.startedAt ?? 0))));

function isDown(service: ServiceView, swarm: SwarmView): boolean {
  const { running, declared } = taskCountsOf([service], swarm);
  return running === 0 && declared > 0;
}

/** Whether the service has a dependency that could run on another node, whose failure would then crash it. */
export const mayNeedOtherNode = (name: string, stack: StackSituation): boolean =>
  stack.situation.swarm.members.length > 1 && requiredBy(name, stack).length > 0;

/** The members that are down or disconnected. Excludes `unknown`, which is normal after a change of the Raft leader. */
export const downNodesOf = ({ members }: SwarmView): readonly Member[] =>
  members.filter(({ state }) => state === 'down' || state === 'disconnected');

/**
 * Records on the deployment the down nodes and each changed service's outage, or when they ended, so that failures
 * during them are not blamed on it. Does nothing after the watch period, and covers only inherited watches before the
 * first submission.
 */
export function withOutages(
  stack: StackSituation,
  record: StackRecord | undefined,
  deployment: DeploymentRecord,
): DeploymentRecord {
  const { swarm, now } = stack.situation;
  const isChecking = deployment.phase === 'check';
  if (!record || deployment.phase === 'done') return deployment;
  if (isChecking && !Object.values(deployment.services).some(isInherited)) return deployment;
  const release = currentRelease(stack, record);
  // A move or restore suspends the stack's planning, so the outage that it caused may be seen only after the watch.
  if (release && now > watchOf(stack, release, deployment).bound) return deployment;
  const downNodes = {
    ...Object.fromEntries(Object.entries(deployment.downNodes ?? {}).map(([id, until]) => [id, until ?? now])),
    ...Object.fromEntries(downNodesOf(swarm).map(({ id }) => [id, null])),
  };
  const { services } = mapChanges(deployment, (change, name) => {
    if (isChecking && !isInherited(change)) return change;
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
  const unchanged = required.filter((service) => !isChangedBy(deployment, service.name));
  const own = stack.liveServices.filter((service) => service.name === name);
  for (const service of [...required.filter((one) => isDown(one, swarm)), ...own]) {
    const nodes = nodesMissedBy(service, swarm).map(({ hostname }) => hostname);
    if (nodes.length > 0) return `${service.name} lost its node ${nodes.join(' or ')}`;
    const pinnedNode = pinnedNodeFromLabels(service.labels);
    if (pinnedNode !== null && isDown(service, swarm) && !swarm.members.some(({ hostname }) => hostname === pinnedNode))
      return `${service.name} lost its node ${pinnedNode}`;
  }
  // A restore or a move scales its service to zero, so no replica is missing.
  const { operation, move } = stack.situation.record.backups ?? {};
  const stopped = [...servicesStoppedBy(operation), ...(move && isStoppedByMove(move) ? servicesInMove(move) : [])];
  const down = unchanged.find((one) => isDown(one, swarm) || stopped.includes(one.name));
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
  const unchanged = requiredBy(name, stack).filter((service) => !isChangedBy(deployment, service.name));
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
