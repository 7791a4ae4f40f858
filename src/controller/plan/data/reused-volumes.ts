import { userOf } from '../../../model/data/data-users.ts';
import type { VolumeCopy } from '../../../model/data/volumes.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { occupiesNode, tasksOn } from '../drains/placement.ts';
import type { LiveSituation } from '../situation.ts';
import { nodeNamed } from './users.ts';

/**
 * Marks an emptied copy as superseded once a writer has started on it, for example after its pin was removed. The volume
 * then has writes that no other copy has, so it holds its node like any other data.
 * @param writers the live services that write to the copy's source
 */
export function withReuse(copy: VolumeCopy, writers: readonly ServiceView[], situation: LiveSituation): VolumeCopy {
  const member = copy.mark === 'emptied' ? nodeNamed(copy.disk?.node, situation)?.member : undefined;
  if (!member) return copy;
  const tasks = tasksOn(member.id, situation.swarm).filter((task) => task.desired !== 'shutdown' && occupiesNode(task));
  // swarm-cronjob does not wait until its job has followed the data, and a run may end between two observations.
  const mayHaveRun = ({ labels, constraints, deployment }: ServiceView): boolean =>
    LABEL.cronjob in labels &&
    (deployment?.run?.madeAt ?? 0) > stopOf(copy, situation) &&
    meetsConstraints(constraints, member);
  // The volume of a global service holds its node anyway.
  const isReused = writers.some(
    (writer) =>
      !userOf(writer).isGlobal && (tasks.some(({ serviceId }) => serviceId === writer.id) || mayHaveRun(writer)),
  );
  return isReused ? { ...copy, mark: 'superseded' } : copy;
}

/** When the move that emptied the copy stopped its services, in ms since the epoch. 0 if the record no longer tells. */
function stopOf({ source, disk, unverified }: VolumeCopy, { record }: LiveSituation): number {
  const move = record.backups?.move;
  const isLast = move?.from === disk?.node && move?.sources.includes(source);
  return unverified?.stoppedAt ?? (isLast ? move?.stoppedAt : undefined) ?? 0;
}
