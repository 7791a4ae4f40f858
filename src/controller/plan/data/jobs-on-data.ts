import { userOf } from '../../../model/data/data-users.ts';
import { copiesOfSources, isCurrent, nodesOfCopies } from '../../../model/data/volumes.ts';
import { pinOf } from '../../../model/policy/pin.ts';
import { pinnedNodeFromConstraints, pinnedNodeFromLabels } from '../../../model/policy/pinned-node.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { isJob, occupiesNode } from '../drains/placement.ts';
import { jobsInMove } from '../moves/may-move.ts';
import type { LiveSituation } from '../situation.ts';
import { currentCopies } from './current-copies.ts';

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

/** Whether the run of such a job waits for that node. The node may be lost, so the run may never start or end. */
export const isJobStranded = (service: ServiceView, situation: LiveSituation): boolean =>
  isJobLeftBehind(service, situation) &&
  situation.swarm.tasks.some((task) => task.serviceId === service.id && task.nodeId === null && occupiesNode(task));

/**
 * Whether a scheduled job must not start, because it would write to data that a move is about to replace, or has
 * replaced. Jobs still run during the first round of a move, which may take hours.
 */
export function mustJobWait(service: ServiceView, situation: LiveSituation): boolean {
  const { move } = situation.record.backups ?? {};
  const isCatchingUp = move !== undefined && move.phase !== 'over' && move.rounds > 0;
  return (isCatchingUp && jobsInMove(move, situation.swarm).includes(service)) || isJobLeftBehind(service, situation);
}
