import { createHash } from 'node:crypto';

/** Public host keys as written in specs: `ssh-ed25519 AAAA…`, with an optional comment. */

/** Compares two keys, ignoring comments. */
export const isSameHostKey = (a: string, b: string): boolean => withoutComment(a) === withoutComment(b);

/** Whether a key was copied completely. Its data starts with its type, and each part is length-prefixed. */
export function isCompleteHostKey(key: string): boolean {
  const [type, data = ''] = key.split(' ');
  const bytes = Buffer.from(data, 'base64');
  let offset = 0;
  while (offset + 4 <= bytes.length) offset += 4 + bytes.readUInt32BE(offset);
  return offset === bytes.length && bytes.toString('latin1', 4, 4 + (type?.length ?? 0)) === type;
}

/** The fingerprint in the format of ssh and ssh-keygen: `ED25519 SHA256:…`. */
export function fingerprint(key: string): string {
  const [type = '', blob = ''] = key.split(' ');
  const digest = createHash('sha256').update(Buffer.from(blob, 'base64')).digest('base64').replace(/=+$/, '');
  return `${/(ed25519|ecdsa|rsa)/.exec(type)?.[1]?.toUpperCase() ?? type} SHA256:${digest}`;
}

const withoutComment = (key: string): string => key.split(' ').slice(0, 2).join(' ');

/** Tells the operator how to verify a host key on the server. */
export const VERIFY_HOST_KEY_HINT =
  'To compare, run on the server itself: ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub';

/** The one of a server's keys that ssh would choose. Current versions reject the other types. */
export const preferredHostKey = (keys: readonly string[]): string | null =>
  ['ssh-ed25519 ', 'ecdsa-', 'ssh-rsa '].flatMap((type) => keys.filter((key) => key.startsWith(type)))[0] ?? null;
