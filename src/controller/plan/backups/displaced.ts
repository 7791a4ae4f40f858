import { lastGoodOf, type ServiceBackupRecord } from '../../../model/data/backups.ts';
import { backsUp, userOf } from '../../../model/data/data-users.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { pinnedNodeFromLabels } from '../../../model/policy/pinned-node.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import type { LiveSituation } from '../situation.ts';
import { isStoppedBySkep } from './missing-data.ts';

/**
 * While Docker runs a service on an empty volume of another node, the last backup of its data stays the default for a
 * restore. If the service returns to that data, nothing is left to restore.
 */
export function withDisplacement(
  service: ServiceView,
  recorded: ServiceBackupRecord,
  situation: LiveSituation,
): ServiceBackupRecord {
  const { displacedFrom, notRestored, ...entry } = recorded;
  const { displaced, replicas } = service;
  if (displacedFrom && notRestored) {
    const running = nodesRunning(service, situation.swarm);
    if (displaced || running.length === 0) return recorded;
    const hasReturned = running.every((node) => displacedFrom.includes(node));
    return hasReturned ? { ...entry, good: notRestored } : { ...entry, notRestored };
  }
  if (notRestored) return recorded;
  const good = lastGoodOf(entry);
  const isDisposable = situation.desired.spec.spec.backups?.restoreBeforeStart === false;
  if (!displaced || !good?.bytes || replicas !== 1 || isDisposable || isStoppedBySkep(service, situation)) return entry;
  // skep's pin to the new node, or a good backup from there, follows an operator's decision.
  const isAccepted = displaced.to.some((node) => node === good.node || node === pinnedNodeFromLabels(service.labels));
  const isLeft = !isAccepted && displaced.volumes.some((volume) => backsUp(userOf(service), volume));
  return isLeft ? { ...entry, notRestored: good, displacedFrom: displaced.from } : entry;
}
