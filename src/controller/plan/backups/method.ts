import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { type BackupMethod, declaredMethod } from '../../../model/data/backup-method.ts';
import { backsUp, userOf } from '../../../model/data/data-users.ts';
import { localSourcesOf } from '../../../model/data/sources.ts';
import { volatileDataOf } from '../../../model/data/volatile-data.ts';
import { nodesRunning } from '../../../model/data/volume-locations.ts';
import { normalizeSource } from '../../../model/data/volumes.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { hasProtectedData } from '../drains/local-data.ts';
import { isJob } from '../drains/placement.ts';
import { pinOf } from './data-nodes.ts';

/** How the service is backed up, according to its `skep.backup` label or its image. Null if it is not backed up. */
export function backupMethodOf(service: ServiceView): BackupMethod | null {
  // A job without a volume only uses the client tools of its database image.
  const isClient = isJob(service) && service.localData.length === 0 && service.labels[LABEL.backup] === undefined;
  return isClient ? null : declaredMethod(service.labels, service.image);
}

const hasOptedOut = ({ labels }: ServiceView): boolean => labels[LABEL.backup] === 'none';

/** Whether the service has an invalid `skep.backup` label, or data that no service backs up. */
export const lacksMethod = (service: ServiceView, swarm: SwarmView): boolean =>
  backupMethodOf(service) === null &&
  !hasOptedOut(service) &&
  (service.labels[LABEL.backup] !== undefined ||
    (hasProtectedData(service) && service.localData.some((source) => !isBackedUpByOther(service, source, swarm))));

/**
 * Whether another service's backup covers this service's data in `source`. A backup has one node's copy of the source,
 * so the service must not use a copy on another node.
 */
const isBackedUpByOther = (service: ServiceView, source: string, swarm: SwarmView): boolean =>
  swarm.services.some((other) => {
    if (!backsUp(userOf(other), normalizeSource(source))) return false;
    return new Set([service, other].flatMap((user) => nodesRunning(user, swarm))).size <= 1;
  });

/** Why `skep.backup: stop` cannot work for this service. Null if it can. */
export function reasonCannotStop(service: ServiceView, { services }: SwarmView): string | null {
  const { id, name, mode, replicas } = service;
  const sources = localSourcesOf(service);
  if (mode !== 'replicated' || (replicas ?? 0) > 1) return `${name} is not a replicated service with one replica`;
  const volatileDirectory = volatileDataOf(service);
  if (volatileDirectory)
    return `${name} would restart with an empty database, because ${volatileDirectory} is on no named volume`;
  if (sources.length === 0) return `${name} has no named local volume or writable bind mount`;
  const sharer = services.find(
    (other) => other.id !== id && localSourcesOf(other).some((data) => sources.includes(data)),
  );
  if (sharer) return `${sharer.name} uses the same volume`;
  return sources.some((data) => data.includes('{{')) ? `${name} has a separate volume for each task` : null;
}

/**
 * Whether the service's bind mounts count as data that needs a backup. They do only if the service is pinned, is a
 * database or has a backup method. Any other bind mount may be shared storage.
 */
function hasDataOnBind(service: ServiceView): boolean {
  const { hasHome, otherDatabase } = userOf(service);
  const isData = hasHome || [pinOf(service), otherDatabase, backupMethodOf(service)].some((sign) => sign !== null);
  return isData && localSourcesOf(service).length > 0;
}

/**
 * The names of the services with local data that should be backed up, for the warnings of the status and of `skep
 * doctor`. Omits global services, and those labelled `skep.backup: none` or `skep.data: discard`.
 */
export const servicesNeedingBackup = (services: readonly ServiceView[]): readonly string[] =>
  services
    .filter(
      (service) =>
        hasProtectedData(service) &&
        !hasOptedOut(service) &&
        (service.localData.some((data) => !data.startsWith('/')) || hasDataOnBind(service)),
    )
    .map(({ name }) => name)
    .sort();

export const lacksRepository = (clusterSpec: ClusterSpec): boolean => !clusterSpec.spec.backups;
