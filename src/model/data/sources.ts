import type { ServiceView } from '../swarm/swarm-view.ts';
import { isSystemPath } from './admission.ts';
import { declaredMethod } from './backup-method.ts';

/** Which volumes and bind mounts ("sources") a restore affects. The planner and `skep restore` must agree on this. */

/** The named volumes and writable bind mounts. An anonymous volume does not outlive its task. */
export const sourcesOf = ({ localData, pluginData = [], anonymousData = [] }: ServiceView): readonly string[] =>
  [...localData, ...pluginData].filter((source) => !anonymousData.includes(source));

/** The sources without the node's system directories and files, which a restore never replaces. */
export const ownSourcesOf = (service: ServiceView): readonly string[] =>
  sourcesOf(service).filter((source) => !isSystemPath(source));

/** The sources that hold data on the node itself. */
export const localSourcesOf = (service: ServiceView): readonly string[] =>
  sourcesOf(service).filter((source) => service.localData.includes(source));

/**
 * The sources that a restore of the service may replace. A snapshot of files has every mounted volume, but its copy of
 * another service's database, or of a read-only volume that another service backs up, is not restored. A service that
 * has no other source exists to back up those volumes, so it restores them.
 */
export function replacedSourcesOf(service: ServiceView, services: readonly ServiceView[]): readonly string[] {
  const sources = ownSourcesOf(service);
  if (isDumped(service)) return sources;
  const belongsTo = (other: ServiceView, source: string): boolean =>
    isDumped(other)
      ? (isReadOnly(service, source) ? dumpedSourcesOf(other) : databaseSourcesOf(other)).includes(source)
      : methodNameOf(other) === 'files' && isReadOnly(service, source) && writableSourcesOf(other).includes(source);
  const ownedSources = sources.filter(
    (source) => !services.some((other) => other.id !== service.id && belongsTo(other, source)),
  );
  return ownedSources.length > 0 ? ownedSources : sources;
}

/** The sources that have their data after a restore of the service. A dump restores only the data directory. */
export const filledSourcesOf = (service: ServiceView, services: readonly ServiceView[]): readonly string[] =>
  isDumped(service) ? dumpedSourcesOf(service) : replacedSourcesOf(service, services);

/** The volumes that a restore replaces and that other nodes can mount too. */
export function remoteSourcesOf(service: ServiceView, replaced: readonly string[]): readonly string[] {
  const { pluginData = [], networkData = [], databaseData = [] } = service;
  const isRestored = (source: string): boolean =>
    isDumped(service) ? databaseData.includes(source) : replaced.length === 0 && !isReadOnly(service, source);
  return [...pluginData.filter((source) => replaced.includes(source)), ...networkData.filter(isRestored)];
}

/** Every volume and path whose contents a restore of the service may change. */
export function changedSourcesOf(service: ServiceView, services: readonly ServiceView[]): readonly string[] {
  const replaced = replacedSourcesOf(service, services);
  return [...new Set([...replaced, ...remoteSourcesOf(service, replaced)])];
}

/** Whether the service mounts one of these directories, or a path below one, even read-only. */
export function mountsInside(
  { localData, anonymousData = [], readOnlyData = [] }: ServiceView,
  sources: readonly string[],
): boolean {
  const paths = [...localData.filter((path) => !anonymousData.includes(path)), ...readOnlyData];
  return sources.some(
    (source) => source.startsWith('/') && paths.some((path) => `${path}/`.startsWith(source.replace(/\/*$/, '/'))),
  );
}

export const without = (sources: readonly string[], excluded: readonly string[]): readonly string[] =>
  sources.filter((source) => !excluded.includes(source));

const methodNameOf = ({ labels, image }: ServiceView) => declaredMethod(labels, image)?.way;

const isDumped = (service: ServiceView): boolean => (methodNameOf(service) ?? 'files') !== 'files';

const isReadOnly = ({ readOnlyData = [] }: ServiceView, source: string): boolean => readOnlyData.includes(source);

const writableSourcesOf = (service: ServiceView): readonly string[] =>
  sourcesOf(service).filter((source) => !isReadOnly(service, source));

/** The sources that are known to hold the data directory. */
function databaseSourcesOf(service: ServiceView): readonly string[] {
  const writable = writableSourcesOf(service);
  return service.databaseData ?? (writable.length === 1 ? writable : []);
}

/** If the data directory is unknown, it may be in any writable source. */
function dumpedSourcesOf(service: ServiceView): readonly string[] {
  const databaseSources = databaseSourcesOf(service);
  return databaseSources.length > 0 ? databaseSources : writableSourcesOf(service);
}
