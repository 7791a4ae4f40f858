import type { RunProgram } from '../../base/run-program.ts';
import { only } from '../../docker/client-env.ts';

/** Decrypts sops-encrypted files by running the sops binary, with the keys available where skep runs. */

/** Returns the decrypted content of a file. Rejects with a user-facing message. */
export type Unseal = (path: string, signal: AbortSignal) => Promise<Buffer>;

const LIMIT_MS = 30_000;

/** In every format, sops writes a `sops` section and values such as `ENC[AES256_GCM,…]`. */
export function isSealed(bytes: Buffer): boolean {
  return bytes.includes('ENC[AES256_GCM,') && bytes.includes('sops');
}

export function createUnseal(run: RunProgram, env: Readonly<Record<string, string | undefined>>): Unseal {
  return async (path, signal) => {
    const ran = await run('sops', ['--decrypt', path], { env: only(env, () => true), limitMs: LIMIT_MS }, signal).catch(
      (error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOENT') throw error;
        throw new Error(`${path} is encrypted with sops, and there is no sops program where skep runs: install it`);
      },
    );
    if (ran.code !== 0) throw new Error(`sops cannot decrypt ${path}: ${ran.said || 'it did not end in time'}`);
    return ran.stdout;
  };
}
