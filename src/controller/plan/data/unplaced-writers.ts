import { userOf } from '../../../model/data/data-users.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { isCurrent, type VolumeCopy } from '../../../model/data/volumes.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { diskOf, hostnameOf } from '../backups/disk-identity.ts';
import { discardsData } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { isGoneFrom } from './follow.ts';
import { hasLocally, nodeNamed } from './users.ts';

/**
 * Updates the recorded copies of a local volume or host directory that only global services and jobs use. A job's task
 * may end unseen, and a global service never moves, so the nodes' listings tell where they have written. A copy is
 * added for each allowed node that lists the source, and dropped once its node is gone or no longer has it.
 */
export function copiesWrittenBy(
  writers: readonly ServiceView[],
  source: string,
  recorded: readonly VolumeCopy[],
  situation: LiveSituation,
): readonly VolumeCopy[] {
  const users = writers.map(({ name }) => name);
  const running = writers.flatMap((service) => nodesRunning(service, situation.swarm));
  const isAllowed = (hostname: string | undefined): boolean => {
    const member = nodeNamed(hostname, situation)?.member;
    return !member || writers.some((service) => meetsConstraints(userOf(service).constraints, member));
  };
  const added = situation.nodes.flatMap((node): readonly VolumeCopy[] => {
    const hostname = hostnameOf(node);
    const known = recorded.find(({ disk }) => disk?.node === hostname);
    const isUsed = known ? !isCurrent(known) && running.includes(hostname) : hasLocally(node, source);
    return isUsed && isAllowed(hostname) && !discardsData(node) ? [{ source, disk: diskOf(node), users }] : [];
  });
  const retained = recorded.flatMap((copy): readonly VolumeCopy[] => {
    const node = nodeNamed(copy.disk?.node, situation);
    if (!node || isGoneFrom(node, copy) || added.some(({ disk }) => disk?.node === copy.disk?.node)) return [];
    if (!isCurrent(copy)) return [copy];
    if (isAllowed(copy.disk?.node)) return [{ ...copy, users: [...new Set([...copy.users, ...users])] }];
    return [copy.isGivenUp ? { ...copy, mark: 'abandoned' } : copy];
  });
  return [...retained, ...added];
}
