import { type Fields, isFields } from './field-types.ts';
import type { Port } from './short-syntax.ts';

/** Compose's rules for merging two definitions of a service or resource, both in the long syntax. Pure. */

const REPLACED = new Set(['command', 'entrypoint', 'healthcheck.test']);

const nameOf = (item: never): string => String(item).split('=')[0] ?? '';
const fileTargetOf = (directory: string) => (file: Fields) => String(file.target ?? `${directory}/${file.source}`);

/** Path → what identifies an item of that list. A later item replaces an earlier one. Other lists are appended to. */
const IDENTITIES: Readonly<Record<string, (item: never) => string>> = {
  cap_add: nameOf,
  cap_drop: nameOf,
  dns: nameOf,
  dns_search: nameOf,
  links: nameOf,
  profiles: nameOf,
  tmpfs: nameOf,
  aliases: nameOf,
  extra_hosts: String,
  security_opt: String,
  configs: fileTargetOf(''),
  secrets: fileTargetOf('/run/secrets'),
  volumes: ({ target }: Fields) => String(target),
  env_file: ({ path }: Fields) => String(path),
  ports: ({ host_ip = '0.0.0.0', published, target, protocol }: Port) => [host_ip, published, target, protocol].join(),
  config: ({ subnet }: Fields) => String(subnet),
};

export function merge(base: unknown, override: unknown, path = ''): unknown {
  if (REPLACED.has(path)) return override;
  if (Array.isArray(override)) {
    const items = [...(Array.isArray(base) ? base : []), ...override];
    const key = path.slice(path.lastIndexOf('.') + 1);
    const identify = Object.hasOwn(IDENTITIES, key) ? IDENTITIES[key] : undefined;
    return identify ? [...new Map(items.map((item) => [identify(item as never), item])).values()] : items;
  }
  if (!isFields(override)) return override;
  const kept = isFields(base) && !(path === 'logging' && hasOtherDriver(base, override)) ? base : {};
  const merged = Object.entries(override).map(([key, value]) => [
    key,
    merge(Object.hasOwn(kept, key) ? kept[key] : undefined, value, path === '' ? key : `${path}.${key}`),
  ]);
  return { ...kept, ...Object.fromEntries(merged) };
}

/** The options of one logging driver mean nothing to another. */
const hasOtherDriver = (base: Fields, override: Fields): boolean =>
  base.driver !== undefined && override.driver !== undefined && base.driver !== override.driver;

/** A copy of `value` without what is at `path`. */
export function without(value: unknown, [key, ...rest]: readonly PropertyKey[]): unknown {
  if (key === undefined) return undefined;
  if (Array.isArray(value) && typeof key === 'number') return value.toSpliced(key, 1);
  if (!isFields(value) || !Object.hasOwn(value, key)) return value;
  const { [String(key)]: child, ...others } = value;
  return rest.length === 0 ? others : { ...value, [key]: without(child, rest) };
}
