import { userOf } from '../../../model/data/data-users.ts';
import { type Move, servicesInMove } from '../../../model/data/move.ts';
import { copiesOfSources, type VolumeCopy } from '../../../model/data/volumes.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { diskOf } from '../backups/disk-identity.ts';
import { occupiesNode, tasksOn } from '../drains/placement.ts';
import type { LiveSituation } from '../situation.ts';
import { nodeNamed } from './users.ts';

/**
 * A move treats the volumes on one of its nodes as disposable: on the destination before the switch, and on the source
 * after it. That ends once a writer starts there, for example because a manual `docker stack deploy` has removed its pin.
 */

/** A service or job that writes to these volumes on the node now, or may have done so since their services were stopped. */
export function writerOn(
  hostname: string,
  { sources, stoppedAt = Number.POSITIVE_INFINITY }: Pick<Move, 'sources' | 'stoppedAt'>,
  situation: LiveSituation,
): ServiceView | undefined {
  const member = nodeNamed(hostname, situation)?.member;
  // The swarm lists the old tasks of a node that is down. After an election, it does not know any node's state.
  if (!member || member.state === 'down') return undefined;
  const tasks = tasksOn(member.id, situation.swarm).filter(
    (task) => task.desired !== 'shutdown' && task.desired !== 'remove' && occupiesNode(task),
  );
  // swarm-cronjob does not wait until its job has followed the data, and a run may end between two observations.
  const mayHaveRun = ({ labels, constraints, deployment }: ServiceView): boolean =>
    LABEL.cronjob in labels && (deployment?.run?.madeAt ?? 0) > stoppedAt && meetsConstraints(constraints, member);
  return situation.swarm.services.find((service) => {
    const { isGlobal, writes } = userOf(service);
    // A global service runs on both nodes, and its volume holds them anyway.
    if (isGlobal || !writes.some((source) => sources.includes(source))) return false;
    return tasks.some(({ serviceId }) => serviceId === service.id) || mayHaveRun(service);
  });
}

/** Whether the destination has the data that the services use. The swarm shows that before the phase `aside` is recorded. */
export const hasSwitched = (move: Move, { swarm }: LiveSituation): boolean =>
  move.phase === 'aside' ||
  (move.isWhole === true &&
    swarm.services.some(
      (one) => servicesInMove(move).includes(one.name) && pinnedNodeFromConstraints(one) === move.to,
    ));

/** The copies of a source, with a superseded one for each disposable volume that has got a writer. Such a copy holds its node. */
export function withReusedVolumes(
  source: string,
  copies: readonly VolumeCopy[],
  situation: LiveSituation,
): readonly VolumeCopy[] {
  const updated = copies.map(
    (copy): VolumeCopy => (isReused(copy, situation) ? { ...copy, mark: 'superseded' } : copy),
  );
  const move = situation.record.backups?.move;
  if (!move?.sources.includes(source) || move.phase === 'over' || hasSwitched(move, situation)) return updated;
  const node = copies.some(({ disk }) => disk?.node === move.to) ? undefined : nodeNamed(move.to, situation);
  const writer = node && writerOn(move.to, { ...move, sources: [source] }, situation);
  return writer ? [...updated, { source, disk: diskOf(node), users: [writer.name], mark: 'superseded' }] : updated;
}

function isReused({ source, disk, mark }: VolumeCopy, situation: LiveSituation): boolean {
  if (mark !== 'emptied' || !disk) return false;
  const last = situation.record.backups?.move;
  const move = last?.from === disk.node && last.sources.includes(source) ? last : undefined;
  // The writer may have started after the files were set aside.
  if (move?.emptied === disk.node && move.dataOn === '') return true;
  const recorded = copiesOfSources(situation.copies, [source]).find((copy) => copy.disk?.node === disk.node);
  // Without the time of the stop, any run counts.
  const stoppedAt = recorded?.unverified?.stoppedAt ?? move?.stoppedAt ?? 0;
  return writerOn(disk.node, { sources: [source], stoppedAt }, situation) !== undefined;
}
