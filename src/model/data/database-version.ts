import { splitImage } from '../image-reference.ts';
import { type DatabaseProduct, databaseImageOf } from './database-image.ts';

/** The major versions of PostgreSQL, MySQL and MariaDB, between which the data files are incompatible. */

export interface DatabaseVersion {
  readonly product: DatabaseProduct;
  /** `[17]`, or `[8, 4]`. A tag such as `mysql:8` gives only the first number. */
  readonly major: readonly number[];
}

/** The variable in which each official image, and the images built on it, state their version. */
const PRODUCTS = [
  { product: 'PostgreSQL', variable: 'PG_MAJOR' },
  { product: 'MariaDB', variable: 'MARIADB_VERSION' },
  { product: 'MySQL', variable: 'MYSQL_VERSION' },
] as const;

/** The tags of these images start with the version of an extension, and name that of PostgreSQL as in `pg16`. */
const EXTENSION_IMAGE = /(^|\/)(pgvector|pgvecto-rs|timescaledb)$/;

/**
 * Null if neither the image's tag nor its variables tell.
 * @param env the variables of the pulled image, if they are known
 */
export function databaseVersionOf(image: string, env: Readonly<Record<string, string>> = {}): DatabaseVersion | null {
  const { name, tag = '' } = splitImage(image);
  const tagged = EXTENSION_IMAGE.test(name) ? /\bpg(\d+)/.exec(tag)?.[1] : tag;
  const candidates = PRODUCTS.flatMap(({ product, variable }) => [
    parse(product, databaseImageOf(image)?.product === product ? tagged : undefined),
    // MariaDB's value is a Debian version with an epoch: 1:11.8.2+maria~ubu2404.
    parse(product, env[variable]?.replace(/^\d+:/, '')),
  ]);
  return candidates.flatMap((version) => version ?? []).sort((a, b) => b.major.length - a.major.length)[0] ?? null;
}

function parse(product: DatabaseVersion['product'], text = ''): DatabaseVersion | null {
  const [, first, second] = /^(\d+)(?:\.(\d+))?/.exec(text) ?? [];
  if (first === undefined) return null;
  const isOneNumber = second === undefined || (product === 'PostgreSQL' && Number(first) >= 10);
  return { product, major: isOneNumber ? [Number(first)] : [Number(first), Number(second)] };
}

/** Null if the major version is the same, as far as both are known. */
export function majorChangeOf(from: DatabaseVersion, to: DatabaseVersion): 'upgrade' | 'downgrade' | null {
  if (from.product !== to.product) return 'upgrade';
  const difference = to.major.map((number, i) => number - (from.major[i] ?? number)).find((one) => one !== 0);
  if (difference === undefined) return null;
  return difference > 0 ? 'upgrade' : 'downgrade';
}

export const formatVersion = ({ product, major }: DatabaseVersion): string => `${product} ${major.join('.')}`;
