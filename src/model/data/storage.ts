import { withoutDigest } from '../image-reference.ts';
import { LABEL } from '../swarm/labels.ts';
import { isDiscarded, isLocalFolder, isLocalVolume, LOCAL_VOLUME_DRIVER } from '../swarm/local-data-item.ts';
import type { ServiceView } from '../swarm/swarm-view.ts';
import { holdsDatabase, volatileDirectoryOf } from './database-directory.ts';
import { databaseImageOf, isOtherDatabaseImage } from './database-image.ts';
import { deviceOf } from './device.ts';

/**
 * Describes what a service stores. Real engines, the simulated swarm and the compose loader all use it, so that a
 * declared service and a live one can be compared. The result is spread into the `ServiceView`.
 */

export interface Mount {
  /** `volume`, `bind`, `tmpfs` and so on. */
  readonly type: string;
  /** The Docker name of the volume, or the host path. Omitted for an anonymous volume. */
  readonly source?: string | undefined;
  readonly target: string;
  readonly isReadOnly?: boolean | undefined;
  /** These three are those of the volume. */
  readonly driver?: string | undefined;
  readonly options?: Readonly<Record<string, string>> | null | undefined;
  readonly labels?: Readonly<Record<string, string>> | null | undefined;
}

export interface StorageSpec {
  /** With its digest, if it has one. */
  readonly image: string;
  /** As `NAME=value`. */
  readonly env: readonly string[];
  readonly mounts: readonly Mount[];
  /** The service's labels. */
  readonly labels: Readonly<Record<string, string>>;
}

export type Storage = Pick<
  ServiceView,
  | 'localData'
  | 'pluginData'
  | 'anonymousData'
  | 'readOnlyData'
  | 'networkData'
  | 'discardedData'
  | 'databaseData'
  | 'database'
  | 'otherDatabaseTargets'
  | 'volatileDirectory'
  | 'mountTargets'
  | 'devices'
>;

/** All that the rules for data read of a service. */
export type StorageFacts = Storage &
  Pick<
    ServiceView,
    'nonPlainData' | 'labels' | 'mode' | 'replicas' | 'constraints' | 'maxReplicasPerNode' | 'hostPorts'
  > & {
    /** Only for a declared service: the keys of its volumes that have a `name`, by that name. */
    readonly volumeKeys?: Readonly<Record<string, string>>;
    /** Only with `format: Compose`: the volumes that stand for a data directory or an anonymous volume. */
    readonly generatedVolumes?: readonly string[];
    /** True: the translation has added `skep.data: home`, which the user's files do not have. */
    readonly isHomeImplied?: true;
  };

const DATA_DIRECTORY = 'PGDATA=';

export function storageOf({ image, env, mounts, labels }: StorageSpec): Storage {
  const named = mounts.filter(
    ({ type, source }) => source && (type === 'volume' || (type === 'bind' && isLocalFolder(source))),
  );
  const sources = (predicate: (mount: Mount) => boolean) => [
    ...new Set(named.filter(predicate).flatMap(({ source }) => source ?? [])),
  ];
  const writable = sources(({ isReadOnly }) => !isReadOnly);
  const lists = {
    pluginData: mounts.filter(isPluginVolume).map(({ source, target }) => source || target),
    anonymousData: mounts
      .filter(({ type, source, target }) => type === 'volume' && !source && !writable.includes(target))
      .map(({ target }) => target),
    readOnlyData: sources(({ source = '' }) => !writable.includes(source)),
    networkData: sources(isNetworkVolume),
    discardedData: sources((mount) => isDiscarded(mount.labels)),
    databaseData: sources(({ isReadOnly, target }) => !isReadOnly && holdsDatabase(target, env)),
  };
  const isDatabase =
    lists.databaseData.length > 0 ||
    labels[LABEL.backup] === 'postgres' ||
    (writable.length > 0 && (labels[LABEL.backup] === 'mysql' || databaseImageOf(image) !== null));
  const needsStill = ['freeze', 'stop'].includes(labels[LABEL.backup] ?? '');
  const isOtherDatabase = !isDatabase && writable.length > 0 && (needsStill || isOtherDatabaseImage(image));
  // Of two mounts of one volume, the one with the data directory counts.
  const ordered = mounts.toSorted(
    (a, b) => Number(holdsDatabase(a.target, env)) - Number(holdsDatabase(b.target, env)),
  );
  const targets = ordered.flatMap(({ source, target, isReadOnly }) =>
    source && !isReadOnly ? [[source, target]] : [],
  );
  const dataDirectory = env.findLast((entry) => entry.startsWith(DATA_DIRECTORY))?.slice(DATA_DIRECTORY.length);
  const volatileDirectory = volatileDirectoryOf(withoutDigest(image), mounts, env);
  const devices = named.flatMap(({ type, source = '', driver, options }) => {
    const device = type === 'volume' && deviceOf(source, driver, options);
    return device ? [[source, device]] : [];
  });
  const scratchFirst = named.toSorted((a, b) => Number(isScratchPath(b.target)) - Number(isScratchPath(a.target)));
  return {
    localData: mounts.filter(holdsLocalData).map(({ source, target }) => source || target),
    ...Object.fromEntries(Object.entries(lists).filter(([, list]) => list.length > 0)),
    ...(isDatabase && {
      database: { image, targets: Object.fromEntries(targets), ...(dataDirectory && { dataDirectory }) },
    }),
    ...(isOtherDatabase && { otherDatabaseTargets: Object.fromEntries(targets) }),
    ...(volatileDirectory && { volatileDirectory }),
    ...(named.length > 0 && { mountTargets: Object.fromEntries(scratchFirst.map((one) => [one.source, one.target])) }),
    ...(devices.length > 0 && { devices: Object.fromEntries(devices) }),
  };
}

/** Whether a mount at this path in a container has files that the service can do without. */
export const isScratchPath = (target: string): boolean => /\/(tmp|cache|logs?)(\/|$)/.test(target);

const isNetworkVolume = (mount: Mount): boolean =>
  mount.type === 'volume' && !isPluginVolume(mount) && !holdsLocalData(mount) && mount.options?.type !== 'tmpfs';

const isPluginVolume = ({ type, driver }: Mount): boolean =>
  type === 'volume' && (driver || LOCAL_VOLUME_DRIVER) !== LOCAL_VOLUME_DRIVER;

/** Anonymous volumes count too, although they belong to a single task. */
function holdsLocalData({ type, source = '', isReadOnly, driver, options }: Mount): boolean {
  if (type === 'volume') return isLocalVolume(driver || LOCAL_VOLUME_DRIVER, options);
  return type === 'bind' && isReadOnly !== true && isLocalFolder(source);
}

/** How `format: Compose` spells a path in the name of a volume that it generates. */
export const volumeKeyOfPath = (path: string): string => path.replace(/^[./]+/, '').replace(/[^a-zA-Z\d-]/g, '_');
