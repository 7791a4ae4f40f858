import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { BACKUP_WAYS, type BackupWay } from '../../../model/data/snapshot.ts';
import { traitsOf } from '../../../model/provider-traits.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { isKeeper } from '../drains/local-data.ts';

/** By the last part of their names, so that a mirror of them counts too. */
const OFFICIAL: Readonly<Record<string, BackupWay>> = { postgres: 'postgres', mysql: 'mysql', mariadb: 'mysql' };

/** Whether a service stands still while its files are copied. */
export const stopsFor = ({ labels }: ServiceView): boolean => labels[LABEL.backup] === 'stop';

/** Why skep cannot stop a service for work on its files. Null: it can. */
export function whyNotStill(
  { id, name, mode, replicas, localData }: ServiceView,
  { services }: SwarmView,
): string | null {
  if (mode !== 'replicated' || (replicas ?? 0) > 1) return `${name} has more than one replica, or is a job`;
  const sharer = services.find((one) => one.id !== id && one.localData.some((data) => localData.includes(data)));
  if (sharer) return `${sharer.name} uses the same volume`;
  return localData.some((data) => data.includes('{{')) ? 'its volume has a name for each task' : null;
}

/**
 * How the data of a service is copied. `none`: not at all, and that is meant so. Null: it has data, and nobody has said how.
 * Undefined: it has no data of its own.
 */
export function wayOf(service: ServiceView): BackupWay | 'none' | null | undefined {
  const label = service.labels[LABEL.backup];
  const said = stopsFor(service) ? 'files' : BACKUP_WAYS.find((way) => way === label);
  if (label === 'none') return 'none';
  if (said) return said;
  const image = service.image?.split('/').at(-1)?.split(/[:@]/)[0] ?? '';
  if (OFFICIAL[image] && label === undefined) return OFFICIAL[image];
  return label !== undefined || (service.localData.length > 0 && isKeeper(service)) ? null : undefined;
}

/** The names of services with volumes, but for those whose label says that they need no backup. */
export const worthABackup = (services: readonly ServiceView[]): readonly string[] =>
  services
    .filter((one) => isKeeper(one) && wayOf(one) !== 'none' && one.localData.some((data) => !data.startsWith('/')))
    .map(({ name }) => name)
    .sort();

/** The document could name a store for backups, and names none. */
export const lacksStore = (document: ClusterSpec): boolean => traitsOf(document).backsUp && !document.spec.backups;
