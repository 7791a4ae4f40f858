import { sha256 } from '../../model/hash.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { MachineRequest } from '../../model/step.ts';
import { fromBase32, toBase32 } from './base32.ts';
import type { PluginMachine, Tags } from './program/protocol.ts';

/** The tags that are set on a machine at creation. */
const TAG = {
  owner: 'skep-owner',
  cluster: 'skep-cluster',
  pool: 'skep-pool',
  zone: 'skep-zone',
  hash: 'skep-hash',
  /** See `HostKey`. */
  key: 'skep-key',
} as const;

const PORTABLE_TAG_VALUE = /^[a-z0-9-]{1,63}$/;

/** The prefix of a name that is base32-encoded because some clouds would reject it. */
const ENCODED_PREFIX = 'x-';

/** Encodes an owner name as a tag value. The name may be long or contain uppercase letters. */
export function ownerTag(owner: string): string {
  if (PORTABLE_TAG_VALUE.test(owner) && !owner.startsWith(ENCODED_PREFIX)) return owner;
  const encoded = `${ENCODED_PREFIX}${toBase32(Buffer.from(owner))}`;
  return PORTABLE_TAG_VALUE.test(encoded) ? encoded : sha256(owner).slice(0, 12);
}

/** Decodes an owner tag to the name that `--owner` takes. Names over 38 characters are available only as a hash. */
export function ownerFromTag(tag: string): string {
  const name = tag.startsWith(ENCODED_PREFIX)
    ? fromBase32(tag.slice(ENCODED_PREFIX.length))?.toString('utf8')
    : undefined;
  // Tags are untrusted input.
  return name && !/\p{C}/u.test(name) ? name : tag;
}

/** Omits empty values, which some clouds do not store. */
export function tagsFor(
  owner: string,
  cluster: ClusterName,
  { pool, zone, hash }: Pick<MachineRequest, 'pool' | 'zone' | 'hash'>,
  key: string,
): Tags {
  const tags = {
    [TAG.owner]: ownerTag(owner),
    [TAG.cluster]: cluster,
    [TAG.pool]: pool,
    [TAG.zone]: zone,
    [TAG.hash]: hash.replace(':', '-'),
    [TAG.key]: key,
  };
  return Object.fromEntries(Object.entries(tags).filter(([, value]) => value !== ''));
}

/** Parses a machine's tags. A missing tag yields an empty string. */
export const parseTags = ({ tags }: Pick<PluginMachine, 'tags'>) => ({
  owner: tags[TAG.owner] ?? '',
  cluster: tags[TAG.cluster] ?? '',
  pool: tags[TAG.pool] ?? '',
  zone: tags[TAG.zone] ?? '',
  hash: (tags[TAG.hash] ?? '').replace('-', ':'),
  key: tags[TAG.key] ?? '',
});
