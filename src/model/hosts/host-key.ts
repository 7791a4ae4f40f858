import { createHash } from 'node:crypto';

/** Public host keys as written in specs: `ssh-ed25519 AAAA…`, with an optional comment. */

/** Compares two keys, ignoring comments. */
export const isSameHostKey = (one: string, other: string): boolean => bare(one) === bare(other);

/** Whether a key was copied completely. Its data starts with its type, and each part is length-prefixed. */
export function isWholeHostKey(key: string): boolean {
  const [type, data = ''] = key.split(' ');
  const bytes = Buffer.from(data, 'base64');
  let at = 0;
  while (at + 4 <= bytes.length) at += 4 + bytes.readUInt32BE(at);
  return at === bytes.length && bytes.toString('latin1', 4, 4 + (type?.length ?? 0)) === type;
}

/** The fingerprint in the format of ssh and ssh-keygen: `ED25519 SHA256:…`. */
export function fingerprint(key: string): string {
  const [type = '', blob = ''] = key.split(' ');
  const digest = createHash('sha256').update(Buffer.from(blob, 'base64')).digest('base64').replace(/=+$/, '');
  return `${/(ed25519|ecdsa|rsa)/.exec(type)?.[1]?.toUpperCase() ?? type} SHA256:${digest}`;
}

const bare = (key: string): string => key.split(' ').slice(0, 2).join(' ');
