import { createHash, scrypt } from 'node:crypto';
import { promisify } from 'node:util';
import { isSopsEncrypted } from './sops.ts';

const scryptAsync = promisify<string | Buffer, string, number, object, Buffer>(scrypt);

/**
 * The digest becomes part of a visible name. Secrets use a slow hash (about 10 ms), so that a short secret cannot be
 * brute-forced. An encrypted file does not need that.
 */
export async function digestOf(bytes: Buffer, isSecret: boolean): Promise<string> {
  if (!isSecret || isSopsEncrypted(bytes)) return createHash('sha256').update(bytes).digest('hex').slice(0, 10);
  return (await scryptAsync(bytes, 'skep', 5, { N: 4_096 })).toString('hex');
}
