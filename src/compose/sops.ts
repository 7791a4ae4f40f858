import type { RunProgram } from '../base/run-program.ts';
import { filterEnv } from '../docker/client-env.ts';

/** Decrypts sops-encrypted files by running the sops binary, with the keys available where skep runs. */

/** Returns the decrypted content of a file. Rejects with a user-facing message. */
export type DecryptFile = (path: string, signal: AbortSignal) => Promise<Buffer>;

const SOPS_TIMEOUT_MS = 30_000;

/** In every format, sops writes a `sops` section and values such as `ENC[AES256_GCM,…]`. */
export function isSopsEncrypted(bytes: Buffer): boolean {
  return bytes.includes('ENC[AES256_GCM,') && bytes.includes('sops');
}

export function createSopsDecryptor(run: RunProgram, env: Readonly<Record<string, string | undefined>>): DecryptFile {
  return async (path, signal) => {
    const result = await run(
      'sops',
      ['--decrypt', path],
      { env: filterEnv(env, () => true), limitMs: SOPS_TIMEOUT_MS },
      signal,
    ).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      throw new Error(`${path} is encrypted with sops, but sops is not in skep's PATH: install sops`);
    });
    if (result.code !== 0) throw new Error(`sops cannot decrypt ${path}: ${result.stderrSummary || 'timed out'}`);
    return result.stdout;
  };
}
