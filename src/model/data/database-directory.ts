import { posix } from 'node:path';
import { isWithin } from './admission.ts';
import { type DatabaseProduct, databaseImageOf } from './database-image.ts';
import { type DatabaseVersion, databaseVersionOf } from './database-version.ts';
import type { DatabaseSetup } from './version-change.ts';

/** Where a database server keeps its files. */

const DATA_DIRECTORIES = /^\/var\/lib\/(postgresql(\/data|\/\d+\/docker)?|mysql)\/?$/;
/** The variables with which the postgres image moves its files. */
const VARIABLES = ['PGDATA', 'POSTGRES_INITDB_WALDIR'];

const MONGO_IMAGE = /(^|\/)mongo(:[^/]*)?$/;
const MYSQL_DIRECTORY = '/var/lib/mysql';
const POSTGRES_HOME = '/var/lib/postgresql';
/** Before version 18, the postgres image declares a volume here, which hides that part of a mount at the parent directory. */
const OLD_POSTGRES_DIRECTORY = `${POSTGRES_HOME}/data`;
const FIRST_VERSIONED_MAJOR = 18;
/** Since version 18, the path contains the major version. `*` stands for it, because versions are compared separately. */
const VERSIONED_DIRECTORY = `${POSTGRES_HOME}/*/docker`;

/** Whether a mount at `target` holds the files of a database server with this environment. */
export const holdsDatabase = (target: string, env: readonly string[]): boolean =>
  DATA_DIRECTORIES.test(target) ||
  env.some((entry) => VARIABLES.some((name) => `${entry}/`.startsWith(`${name}=${target.replace(/\/*$/, '/')}`)));

export interface DataDirectory {
  /** The path in the container. */
  readonly directory: string;
  /** The volume or host path that has the directory, and the path within it if known. Null: the data ends with its task. */
  readonly location: { readonly source: string; readonly path?: string } | null;
}

/** @param version null if unknown. The mounts then tell which default applies. */
export function dataDirectoryOf(
  product: DatabaseProduct,
  version: DatabaseVersion | null,
  { image, targets, dataDirectory }: DatabaseSetup,
): DataDirectory {
  const mounts = Object.entries(targets).map(([source, target]) => ({ source, target: normalize(target) }));
  const ownDirectory = databaseImageOf(image)?.directory;
  const [major] = version?.major ?? [];
  const isOld =
    major === undefined
      ? mounts.some(({ target }) => target === OLD_POSTGRES_DIRECTORY)
      : major < FIRST_VERSIONED_MAJOR;
  const postgresDirectory = normalize(dataDirectory ?? (isOld ? OLD_POSTGRES_DIRECTORY : VERSIONED_DIRECTORY));
  const directory = ownDirectory ?? (product === 'PostgreSQL' ? postgresDirectory : MYSQL_DIRECTORY);
  const hidden = isOld && isWithin(directory, OLD_POSTGRES_DIRECTORY) ? OLD_POSTGRES_DIRECTORY : '/';
  const [mount] = mounts
    .filter(({ target }) => isWithin(directory, target) && isWithin(target, hidden))
    .sort((a, b) => b.target.length - a.target.length);
  return {
    directory: directory.replace('*', String(major ?? 'MAJOR')),
    location: mount ? { source: mount.source, path: posix.relative(mount.target, directory) } : null,
  };
}

const normalize = (path: string): string =>
  posix.resolve('/', path).replace(/^\/var\/lib\/postgresql\/\d+(?=$|\/docker)/, `${POSTGRES_HOME}/*`);

/** Mounts at which neither a server keeps its data, nor a client its dumps. */
const AUXILIARY_TARGET = /^\/(etc|run|var\/(run|log)|tmp|dev|docker-entrypoint[^/]*)(\/|$)/;
/** These tell a client which server to connect to. */
const CLIENT_VARIABLE = /^(PGHOST|MYSQL_HOST)=/;

type Mounts = readonly {
  readonly source?: string | undefined;
  readonly target: string;
  readonly type: string;
  readonly isReadOnly?: boolean | undefined;
}[];

const chosenDirectoryOf = (env: readonly string[]): string | undefined =>
  env.findLast((entry) => entry.startsWith('PGDATA='))?.slice('PGDATA='.length);

/** The data directory of a database image, if the service has no mount that could hold its data. */
function unmountedDirectoryOf(image: string, mounts: Mounts, env: readonly string[]): string | null {
  const { product, directory: own } = databaseImageOf(image) ?? {};
  const mayHoldData = mounts.some(({ target, isReadOnly }) => !isReadOnly && !AUXILIARY_TARGET.test(target));
  if (mayHoldData || env.some((entry) => CLIENT_VARIABLE.test(entry))) return null;
  if (product !== 'PostgreSQL') return own ?? (product ? MYSQL_DIRECTORY : MONGO_IMAGE.test(image) ? '/data/db' : null);
  const isOld = (databaseVersionOf(image)?.major[0] ?? FIRST_VERSIONED_MAJOR) < FIRST_VERSIONED_MAJOR;
  return own ?? chosenDirectoryOf(env) ?? (isOld ? OLD_POSTGRES_DIRECTORY : POSTGRES_HOME);
}

/** Whether `PGDATA` is on no named volume or bind mount. @param volume the image's `VOLUME`, which hides a mount above it */
function isUncovered(chosen: string, volume: string, mounts: Mounts, env: readonly string[]): boolean {
  const directory = posix.resolve('/', chosen);
  const top = isWithin(directory, volume) ? volume : '/';
  const covers = (target: string): boolean => isWithin(directory, target) && isWithin(target, top);
  const isClient = env.some((entry) => CLIENT_VARIABLE.test(entry));
  return (
    !isClient &&
    !mounts.some(({ type, source, target }) => (source || type !== 'volume') && covers(posix.resolve('/', target)))
  );
}

/** The data directory of a database image, if Docker keeps it on an anonymous volume: no mount covers it, or a wrong one. */
export function volatileDirectoryOf(image: string, mounts: Mounts, env: readonly string[]): string | null {
  const unmounted = unmountedDirectoryOf(image, mounts, env);
  if (unmounted !== null) return unmounted;
  const { product, directory: own } = databaseImageOf(image) ?? {};
  if (!product || own) return null;
  const isPostgres = product === 'PostgreSQL';
  const [major = Number.NaN] = databaseVersionOf(image)?.major ?? [];
  const isOldPostgres = isPostgres && major < FIRST_VERSIONED_MAJOR;
  const declared = isPostgres ? (isOldPostgres ? OLD_POSTGRES_DIRECTORY : POSTGRES_HOME) : MYSQL_DIRECTORY;
  const chosen = chosenDirectoryOf(env);
  if (chosen) return isPostgres && isUncovered(chosen, isOldPostgres ? declared : '/', mounts, env) ? chosen : null;
  const mountAt = (path: string) => mounts.find(({ target }) => target.replace(/\/+$/, '') === path);
  const mount = mountAt(declared);
  if (!mount && isPostgres && major >= FIRST_VERSIONED_MAJOR && mountAt(OLD_POSTGRES_DIRECTORY)) return declared;
  if (!mount) return isOldPostgres && mountAt(POSTGRES_HOME) ? declared : null;
  const hasInnerMount = mounts.some(({ source, target }) => source && target.startsWith(`${declared}/`));
  return mount.type === 'volume' && !mount.source && !hasInnerMount ? declared : null;
}
