import { splitImage, withoutDigest } from '../image-reference.ts';
import { withoutPinnedNode } from '../policy/pinned-node.ts';
import { type DesiredService, STACK_LABEL } from '../stack.ts';
import { LABEL } from '../swarm/labels.ts';
import { isDiscarded } from '../swarm/local-data-item.ts';
import { isSystemPath } from './admission.ts';
import { declaredMethod } from './backup-method.ts';
import { type DataDirectory, dataDirectoryOf } from './database-directory.ts';
import { type DatabaseProduct, databaseImageOf, isReplicatingImage } from './database-image.ts';
import { databaseVersionOf } from './database-version.ts';
import { isSamePlace, type Place } from './device.ts';
import { isDatabase } from './plain-files.ts';
import type { BackupMethodName } from './snapshot.ts';
import { isScratchPath, type StorageFacts } from './storage.ts';
import { type DatabaseContents, isBind, normalizeSource } from './volumes.ts';

/**
 * What a mount has. The first kind that applies counts.
 * - `exclusive`: the files of a database server, which needs them to itself.
 * - `scratch`: data that a label gives up, or by its path a cache, logs or temporary files, unless `plainFiles` is false.
 * - `files`: plain files, by the label `skep.plain-files`. Two versions may share them.
 * - `unknown`: anything else, which may be an embedded database such as SQLite.
 */
type MountKind = 'exclusive' | 'scratch' | 'files' | 'unknown';

/** A service as the rules for data see it. Live and declared services have the same form, so that they can be compared. */
export interface DataUser {
  readonly name: string;
  readonly stack: string | undefined;
  /** Without a digest. */
  readonly image: string;
  /** Its named volumes and writable host directories, except those whose data may be discarded. */
  readonly sources: readonly string[];
  readonly writes: readonly string[];
  /** Also the host directories that it only reads. They have no record, but it must run where they are written. */
  readonly mounts: readonly string[];
  /** The sources that are, or whose driver may be, remote storage. */
  readonly remote: readonly string[];
  /** By source. */
  readonly targets: Readonly<Record<string, string>>;
  /** By source. Null if an older agent has reported the service. */
  readonly devices: Readonly<Record<string, string>> | null;
  /** By source. An anonymous volume has its path in the container in place of a source. */
  readonly kinds: Readonly<Record<string, MountKind>>;
  /** The sources that would be `scratch` by their paths, if `plainFiles` were not false for them. */
  readonly apparentCaches: readonly string[];
  /** The sources and host directories that it only reads. */
  readonly readOnly: readonly string[];
  /** See `StorageFacts` for these three. */
  readonly volumeKeys: Readonly<Record<string, string>>;
  readonly generated: readonly string[];
  readonly isHomeImplied: boolean;
  readonly isJob: boolean;
  /** It is a job, or its label says that it only uses the tools of a database's image. */
  readonly isClient: boolean;
  readonly isGlobal: boolean;
  /** Its label allows all its data to be lost. */
  readonly isDiscarded: boolean;
  readonly hasHome: boolean;
  readonly replicas: number;
  /** No node can run two of its tasks. */
  readonly isOnePerNode: boolean;
  /** Without those that skep has added. */
  readonly constraints: readonly string[];
  /** `none`: its label turns backups off. */
  readonly backup: BackupMethodName | 'none' | null;
  /** It is stopped for its backups. */
  readonly stopsForBackup: boolean;
  /** Set if its image or mounts are those of a database server. It is one only if `location` is set. */
  readonly database: (DataDirectory & { readonly product: DatabaseProduct }) | null;
  /** Source → mount target, if it is a database that skep knows only by its image or its backup method. */
  readonly otherDatabase: Readonly<Record<string, string>> | null;
}

const users = new WeakMap<object, DataUser>();

/** Views are immutable, and one plan asks for each service many times, so the result is cached. */
export function userOf(service: StorageFacts & { readonly name: string; readonly image?: string }): DataUser {
  const cached = users.get(service);
  if (cached) return cached;
  const { name, labels, mode, localData, pluginData = [], networkData = [], readOnlyData = [] } = service;
  const { anonymousData = [], discardedData = [] } = service;
  const sources = [...new Set([...localData, ...pluginData, ...networkData])].filter(
    (source) => !anonymousData.includes(source) && !discardedData.includes(source) && !isSystemPath(source),
  );
  const isJob = mode.endsWith('-job');
  const isGlobal = mode.startsWith('global');
  const image = withoutDigest(service.image ?? '');
  const isClient = isJob || labels[LABEL.database] === 'client';
  const database = isClient ? null : databaseOf(service, image);
  const targets = Object.entries(service.mountTargets ?? {}).map(
    ([source, to]) => [normalizeSource(source), to] as const,
  );
  const method = declaredMethod(labels, image);
  // Kafka and NATS keep their data under /tmp by default.
  const mayHaveScratch =
    !database && !service.otherDatabaseTargets && !isReplicatingImage(image) && method?.way !== 'files';
  const facts: Omit<DataUser, 'kinds' | 'apparentCaches'> = {
    name,
    image,
    isJob,
    isClient,
    isGlobal,
    stack: labels[STACK_LABEL],
    sources: sources.map(normalizeSource),
    writes: sources.filter((source) => !readOnlyData.includes(source)).map(normalizeSource),
    mounts: [...new Set([...sources, ...readOnlyData.filter((path) => isBind(path) && !isSystemPath(path))])].map(
      normalizeSource,
    ),
    remote: [...pluginData, ...networkData],
    targets: Object.fromEntries(targets),
    devices: service.devices ?? (service.mountTargets ? {} : null),
    readOnly: readOnlyData.map(normalizeSource),
    volumeKeys: service.volumeKeys ?? {},
    generated: service.generatedVolumes ?? [],
    isHomeImplied: service.isHomeImplied ?? false,
    isDiscarded: isDiscarded(labels),
    hasHome: labels[LABEL.data] === 'home',
    replicas: service.replicas ?? 1,
    isOnePerNode: isGlobal || service.maxReplicasPerNode === 1 || service.hostPorts.length > 0,
    constraints: withoutPinnedNode(service).constraints,
    backup: labels[LABEL.backup] === 'none' ? 'none' : (method?.way ?? null),
    stopsForBackup: method?.mode === 'stop',
    database: discardedData.includes(database?.location?.source ?? '') ? null : database,
    otherDatabase: isClient || isDiscarded(labels) ? null : (service.otherDatabaseTargets ?? null),
  };
  const byPath = kindsOf(service, facts, mayHaveScratch);
  const apparentCaches = (service.nonPlainData ?? []).filter(
    (source) => byPath[source] === 'scratch' && !facts.isDiscarded && !discardedData.includes(source),
  );
  const kinds = { ...byPath, ...Object.fromEntries(apparentCaches.map((source) => [source, 'unknown' as const])) };
  const user = { ...facts, kinds, apparentCaches };
  users.set(service, user);
  return user;
}

/** @param mayHaveScratch whether the path of a mount can show that its files do not matter */
function kindsOf(
  service: StorageFacts,
  user: Omit<DataUser, 'kinds' | 'apparentCaches'>,
  mayHaveScratch: boolean,
): DataUser['kinds'] {
  const { localData, pluginData = [], networkData = [], anonymousData = [], discardedData = [] } = service;
  const hasPlainFiles = service.labels[LABEL.plainFiles] === 'true' && !isDatabase({ ...service, image: user.image });
  function kindOf(source: string): MountKind {
    const hasScratchPath = isScratchPath(anonymousData.includes(source) ? source : (user.targets[source] ?? ''));
    const isOtherServer = user.otherDatabase !== null && user.writes.includes(source) && !hasScratchPath;
    if (isServerOn(user, source) || isOtherServer) return 'exclusive';
    if ((mayHaveScratch && hasScratchPath) || user.isDiscarded || discardedData.includes(source)) return 'scratch';
    return hasPlainFiles ? 'files' : 'unknown';
  }
  const sources = [...localData, ...pluginData, ...networkData].map(normalizeSource);
  return Object.fromEntries(sources.map((source) => [source, kindOf(source)]));
}

/** @param stack the name of the service's stack */
export function declaredUserOf(stack: string, service: DesiredService): DataUser {
  const { name, image = '', data, storage } = service;
  const facts: StorageFacts = storage ?? {
    mode: service.job || service.isOneShot ? 'replicated-job' : 'replicated',
    maxReplicasPerNode: 0,
    hostPorts: [],
    localData: data?.sources ?? [],
    constraints: data?.constraints ?? [],
    replicas: data?.replicas ?? 1,
    labels: data?.hasHome ? { [LABEL.data]: 'home' } : {},
  };
  const user = users.get(service) ?? { ...userOf({ ...facts, name, image }), stack };
  users.set(service, user);
  return user;
}

function databaseOf({ labels, database: setup, databaseData = [] }: StorageFacts, image: string): DataUser['database'] {
  const [dataSource] = databaseData;
  const isMysql = labels[LABEL.backup] === 'mysql' || setup?.targets[dataSource ?? '']?.includes('mysql');
  const isPostgres = labels[LABEL.backup] === 'postgres' || dataSource !== undefined;
  const product = databaseImageOf(image)?.product ?? (isMysql ? 'MySQL' : isPostgres ? 'PostgreSQL' : null);
  if (product === null) return null;
  // Older agents report only which volume has the data directory.
  if (!setup) return { product, directory: '', location: dataSource ? { source: normalizeSource(dataSource) } : null };
  const { directory, location } = dataDirectoryOf(product, databaseVersionOf(image), setup);
  return { product, directory, location: location && { ...location, source: normalizeSource(location.source) } };
}

/** Whether the service runs a database server whose data directory is on this source. */
export const isServerOn = ({ database }: Pick<DataUser, 'database'>, source: string): boolean =>
  database?.location?.source === source;

export const placeOf = ({ devices }: DataUser, source: string): Place => ({ source, device: devices?.[source] });

/** The one of the service's `sources` that leads to this place, if any. */
export const nameOfPlace = (user: DataUser, sources: readonly string[], place: Place): string | undefined =>
  sources.find((source) => isSamePlace(placeOf(user, source), place));

/** Whether the service's backups contain the source. A dump has only the database. */
export const backsUp = ({ backup, database, sources }: DataUser, source: string): boolean =>
  backup !== null &&
  backup !== 'none' &&
  sources.includes(source) &&
  (backup === 'files' || (database?.location?.source ?? source) === source);

export const isBackedUpByAny = (services: readonly Parameters<typeof userOf>[0][], source: string): boolean =>
  services.some((service) => backsUp(userOf(service), source));

/**
 * What the server writes to its data directory. Null if it is no server.
 * @param env the variables of its image, if a node has reported them
 */
export function contentsWrittenBy(
  { image, database }: DataUser,
  env: Readonly<Record<string, string>> = {},
): DatabaseContents | null {
  if (!database?.location) return null;
  const { product = database.product, major } = databaseVersionOf(image, env) ?? {};
  const { path } = database.location;
  const { tag = '' } = splitImage(image);
  // A Debian image has `pgdg` in its version. Its absence proves nothing, and neither does a tag such as `prod`.
  const byName = /^(\d|pg\d|latest|$)/.test(tag) ? databaseImageOf(image)?.libc : undefined;
  const libc = env.PG_VERSION?.includes('pgdg') ? 'glibc' : tag.includes('alpine') ? 'musl' : byName;
  return {
    product,
    ...(major && { major }),
    ...(product === 'PostgreSQL' && libc && { libc }),
    ...(path !== undefined && { path }),
  };
}

/** `PostgreSQL 17`. */
export const describeDatabase = ({ product, major }: DatabaseContents): string =>
  major ? `${product} ${major.join('.')}` : product;
