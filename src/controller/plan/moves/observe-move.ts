import { declaredUserOf } from '../../../model/data/data-users.ts';
import { lastingServicesOf } from '../../../model/data/lasting-services.ts';
import { type Move, servicesInMove } from '../../../model/data/move.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { copiesOfSources, isCurrent, nodesOfCopies } from '../../../model/data/volumes.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { isJob, occupiesNode } from '../drains/placement.ts';
import type { LiveSituation } from '../situation.ts';
import { isFinishingWithoutSource, isSourceUnknown, isSourceUnusable } from './failed-source.ts';
import { jobsInMove, reasonNotAcceptingTasks, volatileReasonAmong } from './may-move.ts';
import { type MoveObservation, type ServicesObservation, withDowntime } from './move.ts';
import { checkMove } from './start-move.ts';

/** Observes the services of a move in progress, and finds the reasons why it must not continue. */

/** The move with its downtime, if the swarm shows that it has ended. Otherwise the same object. */
export const withObservedDowntime = (move: Move, swarm: SwarmView, now: number): Move =>
  withDowntime(move, observeServices(move, swarm, now));

const movingServicesOf = (move: Move, { services }: SwarmView): readonly ServiceView[] =>
  services.filter(({ name }) => servicesInMove(move).includes(name));

function observeServices(move: Move, swarm: SwarmView, now: number): ServicesObservation {
  const movingServices = movingServicesOf(move, swarm);
  const entries = movingServices.map((view) => {
    const { name, version, replicas } = view;
    return [name, { version, home: pinnedNodeFromConstraints(view), replicas: replicas ?? 0 }] as const;
  });
  const { [move.service]: service = null, ...others } = Object.fromEntries(entries);
  const lasting = lastingServicesOf(movingServices.filter(({ replicas }) => replicas !== 0));
  return {
    now,
    service,
    others,
    tasks: movingServices.flatMap(({ id, name }) =>
      swarm.tasks
        .filter(({ serviceId, nodeId }) => serviceId === id && nodeId !== null)
        .map(({ desired, state }) => ({ service: name, isRunning: desired === 'running' && state === 'running' })),
    ),
    transient: movingServices.flatMap((view) => (view.replicas === 0 || lasting.includes(view) ? [] : view.name)),
    startedAt: Math.max(0, ...lasting.map(({ deployment }) => deployment?.startedAt ?? now)),
  };
}

/** Collects what `planMove` needs from the swarm: the moving services, their tasks, and any reason not to continue. */
export function observeMove(move: Move, situation: LiveSituation, result: MoveObservation['result']): MoveObservation {
  const { swarm, now } = situation;
  const movingServices = movingServicesOf(move, swarm);
  const observed = observeServices(move, swarm, now);
  const jobRun = runningJob(move, swarm) ?? jobSinceStop(move, situation);
  return {
    ...observed,
    result,
    hasJobRun: jobRun !== null,
    isWithoutSource: isFinishingWithoutSource(move, situation),
    isSourceUnknown: isSourceUnknown(move, situation),
    runsAwayOn: isSourceUnusable(move, situation) ? otherNodeRunning(move, swarm) : undefined,
    hasLeftLostDestination:
      swarm.members.every(({ hostname, state }) => hostname !== move.to || state === 'down') &&
      swarm.services.some(
        (view) => view.name === move.service && nodesRunning(view, swarm).some((node) => node !== move.to),
      ),
    isDeploying: isDeploying(move, situation),
    isDelivered: observed.service === null && isDelivered(move, situation),
    obstacle:
      reasonNotAcceptingTasks(swarm.members.find(({ hostname }) => hostname === move.to)) ??
      newVolumeUser(move, swarm) ??
      newVolume(move, movingServices, situation) ??
      jobRun ??
      volatileReasonAmong(movingServices) ??
      (move.phase === 'bring' && result ? reasonNoLongerMovable(move, situation) : null),
  };
}

const otherNodeRunning = ({ service, from }: Move, swarm: SwarmView): string | undefined =>
  swarm.services
    .flatMap((view) => (view.name === service ? nodesRunning(view, swarm) : []))
    .find((node) => node !== from);

const isDelivered = ({ sources, to }: Move, { copies }: LiveSituation): boolean =>
  nodesOfCopies(copiesOfSources(copies, sources).filter(isCurrent)).join() === to;

/** Whether a stack that mounts a volume of the move is being submitted to Docker. That overwrites the pins of its services. */
export const isDeploying = ({ sources }: Move, { stacks }: LiveSituation): boolean =>
  stacks.some(({ name, inProgress, desired }) => {
    if (inProgress?.kind !== 'deploy') return false;
    // The files may have become unreadable since the deployment started.
    if (!desired?.ok) return true;
    return desired.value.services.some((service) =>
      declaredUserOf(name, service).sources.some((one) => sources.includes(one)),
    );
  });

/** Why the move could not start now, or null. The copy may take hours, during which constraints and free capacity change. */
function reasonNoLongerMovable({ service, to }: Move, situation: LiveSituation): string | null {
  const checked = checkMove(service, to, situation);
  return checked.ok ? null : checked.problem;
}

/**
 * Why the move must not continue, if a service was deployed on its volumes meanwhile and would keep writing to the old
 * ones. Otherwise null.
 */
function newVolumeUser(move: Move, { services }: SwarmView): string | null {
  const others = services.filter((service) => !servicesInMove(move).includes(service.name) && !isJob(service));
  const volumeUser = others.find(({ localData }) => localData.some((source) => move.sources.includes(source)));
  return volumeUser
    ? `${volumeUser.name} started using a volume of ${move.service} during the move; repeat the move to take both services`
    : null;
}

/**
 * Why the move must not continue, if one of its services or jobs has got data that would stay behind. Otherwise null. A
 * job's own volume exists only once it has run.
 */
function newVolume(move: Move, services: readonly ServiceView[], situation: LiveSituation): string | null {
  const items = situation.nodes.find(({ member }) => member?.hostname === move.from)?.machine.localData ?? [];
  for (const service of [...services, ...jobsInMove(move, situation.swarm)]) {
    const added = service.localData.find(
      (source) => !move.sources.includes(source) && (!isJob(service) || items.some(({ name }) => name === source)),
    );
    if (added) return `${service.name} started using ${added} during the move; repeat the move to take that data too`;
  }
  return null;
}

/** Why the move must not continue, if a job has run unseen since the stop, for example for swarm-cronjob. Otherwise null. */
function jobSinceStop(move: Move, { swarm, now }: LiveSituation): string | null {
  const job = jobsInMove(move, swarm).find(({ deployment }) => {
    const endedAt = deployment?.run?.endedAt ?? 0;
    // A node whose clock is ahead must not cancel every move.
    return endedAt > (move.stoppedAt ?? now) && endedAt <= now;
  });
  return job ? `job ${job.name} ran on a volume of ${move.service} during the final copy; repeat the move` : null;
}

/**
 * Why the move must not continue, if a job is using its volumes. Otherwise null. skep does not interrupt a job, and the
 * final copy would miss its writes.
 */
export function runningJob(move: Pick<Move, 'service' | 'sources'>, swarm: SwarmView): string | null {
  const job = jobsInMove(move, swarm).find(({ id }) =>
    swarm.tasks.some((task) => task.serviceId === id && task.nodeId !== null && occupiesNode(task)),
  );
  return job ? `job ${job.name} is using a volume of ${move.service}; repeat the move once it has finished` : null;
}
