/** The major versions of PostgreSQL, MySQL and MariaDB, between which the data files are incompatible. */

export interface DatabaseVersion {
  readonly product: 'PostgreSQL' | 'MySQL' | 'MariaDB';
  /** `[17]`, or `[8, 4]`. A tag such as `mysql:8` gives only the first number. */
  readonly major: readonly number[];
}

/** The name of each official image, and the variable in which it and the images built on it state their version. */
const PRODUCTS = [
  { product: 'PostgreSQL', image: 'postgres', variable: 'PG_MAJOR' },
  { product: 'MariaDB', image: 'mariadb', variable: 'MARIADB_VERSION' },
  { product: 'MySQL', image: 'mysql', variable: 'MYSQL_VERSION' },
] as const;

/**
 * Null if neither the image's tag nor its variables tell.
 * @param env the variables of the pulled image, if they are known
 */
export function databaseVersionOf(image: string, env: Readonly<Record<string, string>> = {}): DatabaseVersion | null {
  const [name, tag] = image.split('@')[0]?.split('/').at(-1)?.split(':') ?? [];
  const candidates = PRODUCTS.flatMap(({ product, ...official }) => [
    parse(product, name === official.image ? tag : undefined),
    // MariaDB's value is a Debian version with an epoch: 1:11.8.2+maria~ubu2404.
    parse(product, env[official.variable]?.replace(/^\d+:/, '')),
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
