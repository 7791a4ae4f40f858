import { lastGoodOf, type ServiceBackupRecord } from '../../../model/data/backups.ts';
import { backsUp, userOf } from '../../../model/data/data-users.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { isBind } from '../../../model/data/volumes.ts';
import { pinnedNodeFromLabels } from '../../../model/policy/pinned-node.ts';
import { hasSharedBinds } from '../../../model/swarm/local-data-item.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import type { LiveSituation } from '../situation.ts';
import { isStoppedBySkep } from './missing-data.ts';

/**
 * Updates a service's backup record when the service becomes displaced, and when that ends. Displaced means that Docker
 * runs it on an empty volume of another node than the one with its data. The last backup of that data then stays the
 * default for a restore, unless an operator accepts the new volume. A return to the data counts as a restore of that
 * backup.
 */
export function withDisplacement(
  service: ServiceView,
  recorded: ServiceBackupRecord,
  situation: LiveSituation,
): ServiceBackupRecord {
  const { displacedFrom, displacedGood, ...entry } = recorded;
  const { name, displaced, replicas } = service;
  if (displacedFrom) {
    const runningNodes = nodesRunning(service, situation.swarm);
    // A backup that is still running is of the volume that the service has left.
    const hasRunningOperation = situation.record.backups?.operation?.service === name;
    if (displaced || runningNodes.length === 0 || hasRunningOperation) return recorded;
    if (hasSharedBinds(service.labels) && userOf(service).sources.every(isBind)) {
      // The service never left its data.
      const { notRestored, ...rest } = entry;
      return notRestored?.id === displacedGood?.id ? rest : entry;
    }
    if (!runningNodes.every((node) => displacedFrom.includes(node))) return entry;
    const { good, swappedIn, shrunk, failed, notRestored, ...rest } = entry;
    return {
      ...rest,
      swappedAt: situation.now,
      ...(displacedGood && { good: displacedGood, swappedIn: displacedGood }),
      ...(notRestored && notRestored.id !== displacedGood?.id && { notRestored }),
    };
  }
  if (!displaced || replicas !== 1 || isStoppedBySkep(service, situation)) return entry;
  // skep's pin to the new node follows an operator's decision.
  const isPinned = displaced.to.some((node) => node === pinnedNodeFromLabels(service.labels));
  if (isPinned || !displaced.volumes.some((volume) => backsUp(userOf(service), volume))) return entry;
  const good = lastGoodOf(entry);
  const displacedEntry = { ...entry, displacedFrom: displaced.from };
  if (!good?.bytes || displaced.to.some((node) => node === good.node)) return displacedEntry;
  const isDisposable = situation.desired.spec.spec.backups?.restoreBeforeStart === false;
  return { ...(!isDisposable && { notRestored: good }), ...displacedEntry, displacedGood: good };
}
