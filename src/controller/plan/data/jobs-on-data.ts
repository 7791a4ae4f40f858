import { userOf } from '../../../model/data/data-users.ts';
import { copiesOfSources, isCurrent, nodesOfCopies } from '../../../model/data/volumes.ts';
import { pinOf } from '../../../model/policy/pin.ts';
import {
  lacksPinConstraint,
  pinnedNodeFromConstraints,
  pinnedNodeFromLabels,
} from '../../../model/policy/pinned-node.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { isJob, occupiesNode } from '../drains/placement.ts';
import { jobsInMove, servicesSharingVolumes } from '../moves/may-move.ts';
import type { LiveSituation } from '../situation.ts';
import { currentCopies } from './current-copies.ts';
import { futureUsers, nodeNamed } from './users.ts';

/**
 * Any update runs a one-shot job again, so moves and restores do not update the jobs that share a volume. A job follows the
 * data with its next deployment, and a scheduled job does not start until it has.
 */

/** The host names of the nodes that have the source's current data, according to the record. */
const recordedNodesOf = (source: string, situation: LiveSituation): readonly string[] =>
  nodesOfCopies(copiesOfSources(currentCopies(situation), [source]).filter(isCurrent));

/** Whether skep has pinned the job to a node that its data has since left. */
export function isJobLeftBehind(service: ServiceView, situation: LiveSituation): boolean {
  const { labels } = service;
  const node = pinnedNodeFromLabels(labels) ?? pinnedNodeFromConstraints({ constraints: pinOf(labels) });
  if (node === null || !isJob(service)) return false;
  const locations = userOf(service).sources.map((source) => recordedNodesOf(source, situation));
  return locations.some((nodes) => nodes.length > 0 && !nodes.includes(node));
}

/**
 * Whether the job has no pin, although a rollout's new node or the source of a move would give it an empty volume. A job
 * that was deployed while only one node could run it has none.
 */
export function isJobAdrift(service: ServiceView, situation: LiveSituation): boolean {
  const { swarm, record } = situation;
  if (!isJob(service) || pinnedNodeFromConstraints(service) !== null || pinOf(service.labels).length > 0) return false;
  const surgeFor = record.rollout?.surgeFor;
  const isMoving = copiesOfSources(currentCopies(situation), service.localData).some(
    ({ mark, disk }) => mark === 'emptied' || (surgeFor && nodeNamed(disk?.node, situation)?.machine.id === surgeFor),
  );
  return isMoving && servicesSharingVolumes(service, swarm).some((sharer) => !lacksPinConstraint(sharer));
}

/** Whether the run of a job that is left behind waits for its pinned node. The node may be lost, so the run may never start or end. */
export const isJobStranded = (service: ServiceView, situation: LiveSituation): boolean =>
  isJobLeftBehind(service, situation) &&
  situation.swarm.tasks.some((task) => task.serviceId === service.id && task.nodeId === null && occupiesNode(task));

/** Whether the job's own constraint names a node that its data has left, until the deployment of its files changes that. */
function awaitsNewConstraint(service: ServiceView, situation: LiveSituation): boolean {
  if (!lacksPinConstraint(service) || pinOf(service.labels).length > 0) return false;
  const node = pinnedNodeFromConstraints(service);
  const copies = copiesOfSources(currentCopies(situation), service.localData);
  return (
    copies.some((copy) => copy.disk?.node === node && !isCurrent(copy)) &&
    futureUsers(situation).some((user) => user.name === service.name && pinnedNodeFromConstraints(user) !== node)
  );
}

/**
 * Whether a scheduled job must not start, because it would write to data that a move is about to replace, or has
 * replaced, or to an empty volume. Jobs still run during the first round of a move, which may take hours.
 */
export function mustJobWait(service: ServiceView, situation: LiveSituation): boolean {
  const { move } = situation.record.backups ?? {};
  const isCatchingUp = move !== undefined && move.phase !== 'over' && move.rounds > 0;
  if (isCatchingUp && jobsInMove(move, situation.swarm).includes(service)) return true;
  // A rollout moves only groups whose jobs can be pinned. Any other job might wait forever.
  const isRollingOut = situation.record.rollout?.surgeFor !== undefined;
  return (
    isJobLeftBehind(service, situation) ||
    awaitsNewConstraint(service, situation) ||
    (isRollingOut && isJobAdrift(service, situation))
  );
}
