import { normalizeImage } from '../../model/image-reference.ts';

/**
 * What the database images on Docker Hub contain. It shares no code with the planner, so that a simulation can find
 * the planner's mistakes about an image.
 */
export interface SimulatedDatabaseImage {
  readonly product: 'PostgreSQL' | 'MySQL' | 'MariaDB';
  /** Files of another major version are incompatible. */
  readonly major: string;
  /** PostgreSQL sorts its text indexes with the C library. */
  readonly libc: 'glibc' | 'musl';
  /** The data directory, unless the service sets `PGDATA`. */
  readonly directory: string;
  /** The Dockerfile's `VOLUME`, which is anonymous unless the service mounts something at exactly that path. */
  readonly volume: string | null;
  /** The variables that an image check reports. */
  readonly env: Readonly<Record<string, string>>;
}

/** The versions of `latest`, and of other tags without a number. */
const LATEST = { postgres: '18', mysql: '9.4', mariadb: '12.0' };

function postgres(major = LATEST.postgres, isAlpine = false): SimulatedDatabaseImage {
  const hasVersionInPath = Number(major) >= 18;
  const directory = hasVersionInPath ? `/var/lib/postgresql/${major}/docker` : '/var/lib/postgresql/data';
  return {
    product: 'PostgreSQL',
    major,
    libc: isAlpine ? 'musl' : 'glibc',
    directory,
    volume: hasVersionInPath ? '/var/lib/postgresql' : directory,
    env: { PG_MAJOR: major, PG_VERSION: isAlpine ? `${major}.1` : `${major}.1-1.pgdg13+1`, PGDATA: directory },
  };
}

const mysql = (
  product: 'MySQL' | 'MariaDB',
  major: string,
  env: SimulatedDatabaseImage['env'],
): SimulatedDatabaseImage => ({
  product,
  major,
  libc: 'glibc',
  env,
  directory: '/var/lib/mysql',
  volume: '/var/lib/mysql',
});

const bitnami = (product: SimulatedDatabaseImage['product'], major: string): SimulatedDatabaseImage => ({
  product,
  major,
  libc: 'glibc',
  volume: null,
  directory: `/bitnami/${product.toLowerCase()}/data`,
  env: { APP_VERSION: `${major}.1` },
});

/** By repository. `first` is the first number in the tag, and `series` its first two. */
const IMAGES: Readonly<
  Record<string, (tag: { first?: string; series?: string; isAlpine: boolean }) => SimulatedDatabaseImage>
> = {
  postgres: ({ first, isAlpine }) => postgres(first, isAlpine),
  'pgvector/pgvector': ({ first }) => postgres(first),
  'postgis/postgis': ({ first, isAlpine }) => postgres(first, isAlpine),
  mysql: ({ series = LATEST.mysql }) =>
    mysql('MySQL', series, { MYSQL_MAJOR: series, MYSQL_VERSION: `${series}.1-1.el9` }),
  mariadb: ({ series = LATEST.mariadb }) =>
    mysql('MariaDB', series, { MARIADB_VERSION: `1:${series}.1+maria~ubu2404` }),
  'bitnami/postgresql': ({ first = LATEST.postgres }) => bitnami('PostgreSQL', first),
  'bitnami/mariadb': ({ series = LATEST.mariadb }) => bitnami('MariaDB', series),
};

/** The newest series of the tags that have one number, such as `mysql:8`. */
const SERIES: Readonly<Record<string, string>> = { 5: '5.7', 8: '8.4', 9: '9.4', 10: '10.11', 11: '11.8', 12: '12.0' };

/** Null for any other image. */
export function databaseImageOf(image: string): SimulatedDatabaseImage | null {
  const { repository, tag } = normalizeImage(image);
  if (!Object.hasOwn(IMAGES, repository)) return null;
  const [, first, second] = /^(?:.*pg)?(\d+)(\.\d+)?/.exec(tag) ?? [];
  const series = second === undefined ? SERIES[first ?? ''] : `${first}${second}`;
  const numbers = { ...(first && { first }), ...(series && { series }) };
  return IMAGES[repository]?.({ ...numbers, isAlpine: tag.includes('alpine') }) ?? null;
}
