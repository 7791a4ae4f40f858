import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { RunProgram } from '../base/run-program.ts';
import { filterEnv } from '../docker/client-env.ts';

/** Decrypts sops-encrypted files by running the sops binary, with the keys available where skep runs. */

/**
 * Returns the decrypted content of a file. Rejects with a user-facing message.
 * @param bytes the encrypted content, if the file is not on disk
 */
export type DecryptFile = (path: string, signal: AbortSignal, bytes?: Buffer) => Promise<Buffer>;

const SOPS_TIMEOUT_MS = 30_000;

/** In every format, sops writes a `sops` section and values such as `ENC[AES256_GCM,…]`. */
export function isSopsEncrypted(bytes: Buffer): boolean {
  return bytes.includes('ENC[AES256_GCM,') && bytes.includes('sops');
}

export function createSopsDecryptor(run: RunProgram, env: Readonly<Record<string, string | undefined>>): DecryptFile {
  async function decrypt(file: string, path: string, signal: AbortSignal): Promise<Buffer> {
    const result = await run(
      'sops',
      ['--decrypt', file],
      { env: filterEnv(env, () => true), limitMs: SOPS_TIMEOUT_MS },
      signal,
    ).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      throw new Error(`${path} is encrypted with sops, but sops is not in skep's PATH: install sops`);
    });
    if (result.code !== 0)
      throw new Error(
        `sops cannot decrypt ${path}: ${result.stderrSummary || 'timed out'}; give sops its key, for example with SOPS_AGE_KEY_FILE`,
      );
    return result.stdout;
  }
  return async (path, signal, bytes) => {
    if (!bytes) return decrypt(path, path, signal);
    // sops takes the format from the file's name. The temporary file has only ciphertext.
    const directory = await mkdtemp(join(tmpdir(), 'skep-sops-'));
    try {
      const file = join(directory, basename(path));
      await writeFile(file, bytes);
      return await decrypt(file, path, signal);
    } finally {
      await rm(directory, { recursive: true, force: true });
    }
  };
}
