import { badInput } from '../../base/exit.ts';
import { isSystemPath } from '../../model/data/admission.ts';
import { changedSourcesOf, sourcesOf, without } from '../../model/data/sources.ts';
import type { Observed } from '../../model/observed.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { ServiceView } from '../../model/swarm/swarm-view.ts';
import type { ServiceBackup } from '../../report/service-backup.ts';

/** The volumes and host paths of a service that a restore changes, and those that it leaves. Pure. */
export interface RestoredMounts {
  readonly changed: readonly string[];
  /** By `--exclude`. */
  readonly excluded: readonly string[];
  /** The node's own directories and files. */
  readonly system: readonly string[];
}

export function observedServices({ observation }: ClusterStatus): readonly ServiceView[] {
  const swarm = (observation as Partial<Observed> | null)?.swarm;
  return (swarm?.ok && swarm.value?.services) || [];
}

/** Throws if `exclude` names another mount, or all of them. */
export function restoredMountsOf(
  service: string,
  status: ClusterStatus,
  exclude: readonly string[] = [],
): RestoredMounts {
  const services = observedServices(status);
  const view = services.find(({ name }) => name === service);
  const candidates = view ? changedSourcesOf(view, services) : [];
  const system = view ? sourcesOf(view).filter((source) => isSystemPath(source)) : [];
  const excluded = exclude.map((name) => {
    const source = [...candidates, ...system].find((candidate) => trimSlash(candidate) === trimSlash(name));
    if (source === undefined)
      throw badInput(`a restore of ${service} does not change ${name} (allowed: ${candidates.join(', ') || 'none'})`);
    return source;
  });
  const changed = without(candidates, excluded);
  if (changed.length === 0 && excluded.length > 0) throw badInput(`--exclude leaves nothing of ${service} to restore`);
  return { changed, excluded: without(excluded, system), system };
}

/** Why the node would refuse a restore. The last backup has seen the anonymous volume, and the service still has such mounts. */
export function anonymousVolumeReason({ service, warnings }: ServiceBackup, status: ClusterStatus): string | null {
  const directory = observedServices(status).find(({ name }) => name === service)?.volatileDirectory;
  return directory && warnings?.some(({ reason }) => reason === 'AnonymousVolume')
    ? `${directory} is on an anonymous volume, which a restore cannot fill. Mount a new named volume at exactly that path first`
    : null;
}

const trimSlash = (path: string): string => path.replace(/\/+$/, '');
