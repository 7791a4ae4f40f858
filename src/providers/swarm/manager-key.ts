import { createPrivateKey, X509Certificate } from 'node:crypto';
import nacl from 'tweetnacl';

/**
 * A manager's private key file: PEM, with the Raft encryption keys in its headers. Autolock encrypts both with the
 * unlock key, and Docker cannot force a new cluster from such a file (swarmkit: ca/keyreadwriter.go, manager/deks.go).
 */
const PEM = /^-----BEGIN ([A-Z ]+)-----\n((?:[\w-]+: .*\n)*)\n?([^-]+)-----END/;
/** The standard PEM encryption headers. All other headers are swarmkit's. */
const PEM_ENCRYPTION_HEADER = /^(Proc-Type|DEK-Info): /;
const LOCKED = /^-----BEGIN ENCRYPTED|^Proc-Type: 4,ENCRYPTED/m;
const PREFIX = 'SWMKEY-1-';

/** Whether a node certificate (PEM) belongs to a manager. */
export const isManagerCertificate = (certificate: string): boolean =>
  new X509Certificate(certificate).subject.includes('OU=swarm-manager');

export const isLocked = (file: string): boolean => LOCKED.test(file);

/** Decrypts the key file. An unencrypted file is returned unchanged. Returns null if the unlock key is wrong. */
export function unlockKeyFile(file: string, unlockKey: string): string | null {
  const [, type, headers = '', body] = PEM.exec(file) ?? [];
  if (type === undefined || !isLocked(file)) return file;
  const key = Buffer.from(unlockKey.trim().replace(PREFIX, ''), 'base64');
  const lines = headers.split('\n').filter(Boolean);
  const pemHeaders = lines.filter((line) => PEM_ENCRYPTION_HEADER.test(line)).map((line) => `${line}\n`);
  const pem = `-----BEGIN ${type}-----\n${pemHeaders.join('')}${pemHeaders.length > 0 ? '\n' : ''}${body}-----END ${type}-----\n`;
  const decryptedHeaders = lines
    .filter((line) => !PEM_ENCRYPTION_HEADER.test(line))
    .map((line) => decryptHeader(line, key));
  const decrypted = decryptKey(pem, key);
  if (decrypted === null || decryptedHeaders.includes(null)) return null;
  return decrypted.replace('\n', `\n${decryptedHeaders.join('\n')}\n\n`);
}

function decryptKey(key: string, passphrase: Buffer): string | null {
  try {
    return createPrivateKey({ key, passphrase }).export({ type: 'pkcs8', format: 'pem' }).toString();
  } catch {
    return null;
  }
}

/** Resets `kek-version` to 0, so that if autolock is on, the swarm encrypts the file again as soon as it responds. */
function decryptHeader(line: string, key: Buffer): string | null {
  const [name = '', value = ''] = line.split(': ');
  if (name === 'kek-version') return 'kek-version: 0';
  if (name !== 'raft-dek' && name !== 'raft-dek-pending') return line;
  const { data, nonce } = readRecord(Buffer.from(value, 'base64'));
  // `open` throws when a length is wrong.
  if (key.length !== nacl.secretbox.keyLength || nonce.length !== nacl.secretbox.nonceLength) return null;
  const decrypted = nacl.secretbox.open(data, nonce, key);
  if (decrypted === null) return null;
  return `${name}: ${Buffer.concat([Buffer.of(DATA, decrypted.length), decrypted]).toString('base64')}`;
}

/** Protobuf tags of swarmkit's `MaybeEncryptedRecord`. Both fields are byte strings shorter than 128 bytes. */
const DATA = 0x12;
const NONCE = 0x1a;

function readRecord(record: Buffer): { readonly data: Buffer; readonly nonce: Buffer } {
  const fields = new Map<number, Buffer>();
  for (let offset = 0; offset < record.length;) {
    const [tag = 0, size = 0] = record.subarray(offset, offset + 2);
    const isBytes = tag === DATA || tag === NONCE;
    if (isBytes) fields.set(tag, record.subarray(offset + 2, offset + 2 + size));
    offset += isBytes ? 2 + size : 2;
  }
  return { data: fields.get(DATA) ?? Buffer.alloc(0), nonce: fields.get(NONCE) ?? Buffer.alloc(0) };
}
