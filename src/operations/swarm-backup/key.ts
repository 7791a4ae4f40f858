import { readFile } from 'node:fs/promises';
import { badInput } from '../../base/exit.ts';

/** The key length of AES-256. */
const KEY_BYTES = 32;

/** Reads a 32-byte key that is stored raw, as 64 hex digits, or in base64. */
export async function readKey(path: string): Promise<Buffer> {
  const content = await readFile(path);
  if (content.length === KEY_BYTES) return content;
  const text = content.toString('latin1').trim();
  if (/^[0-9a-fA-F]{64}$/.test(text)) return Buffer.from(text, 'hex');
  if (/^[A-Za-z0-9+/]{43}=?$/.test(text)) return Buffer.from(text, 'base64');
  throw badInput(
    `${path} does not contain a valid key (allowed: 32 bytes, or 64 hexadecimal digits, or 32 bytes in base64; generate one with: openssl rand -hex 32)`,
  );
}
