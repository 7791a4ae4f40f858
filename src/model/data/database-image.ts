import { splitImage } from '../image-reference.ts';

/** What the name of an image says about the database server in it. */

export const DATABASE_PRODUCTS = ['PostgreSQL', 'MySQL', 'MariaDB'] as const;
export type DatabaseProduct = (typeof DATABASE_PRODUCTS)[number];

export interface DatabaseImage {
  readonly product: DatabaseProduct;
  /** The data directory, if it is not that of the product's official image. */
  readonly directory?: string;
  /** The C library of the tags that do not name Alpine. Omitted if unknown. */
  readonly libc?: 'glibc' | 'musl';
}

/** Matched against the end of the image's name, so that mirrors match too. The first match wins. */
const IMAGES: readonly (readonly [RegExp, DatabaseImage])[] = [
  [/bitnami\w*\/postgresql(-repmgr)?$/, { product: 'PostgreSQL', directory: '/bitnami/postgresql/data' }],
  [/bitnami\w*\/mariadb(-galera)?$/, { product: 'MariaDB', directory: '/bitnami/mariadb/data' }],
  [/bitnami\w*\/mysql$/, { product: 'MySQL', directory: '/bitnami/mysql/data' }],
  [/linuxserver\/mariadb$/, { product: 'MariaDB', directory: '/config/databases' }],
  [/\/(postgres|postgis|pgvector)$/, { product: 'PostgreSQL', libc: 'glibc' }],
  [/\/timescaledb$/, { product: 'PostgreSQL', libc: 'musl' }],
  [/\/(pgautoupgrade|pgvecto-rs)$/, { product: 'PostgreSQL' }],
  [/\/mariadb$/, { product: 'MariaDB' }],
  [/\/mysql$/, { product: 'MySQL' }],
];

/** Null if the name is not that of a known database image. */
export function databaseImageOf(image: string): DatabaseImage | null {
  const { name } = splitImage(image);
  return IMAGES.find(([pattern]) => pattern.test(`/${name}`))?.[1] ?? null;
}

/** Whether the image is that of a database whose files skep cannot interpret, but which needs them to itself. */
export const isOtherDatabaseImage = (image: string): boolean =>
  /\/(redis(-stack(-server)?)?|valkey|keydb|mongo|mongodb)$/.test(`/${splitImage(image).name}`);

/** Brokers and stores that replicate between services. */
const REPLICATING_IMAGE =
  /\/((cp-)?(kafka|zookeeper)|rabbitmq|nats|redpanda|etcd|consul|(elastic|open)search|cassandra|scylla|cockroach|clickhouse(-server)?|minio)$/;

export const isReplicatingImage = (image: string): boolean => REPLICATING_IMAGE.test(`/${splitImage(image).name}`);

/** Caches without files, which the other lists therefore omit. */
export const isCacheImage = (image: string): boolean => /\/(memcached|dragonfly)$/.test(`/${splitImage(image).name}`);
