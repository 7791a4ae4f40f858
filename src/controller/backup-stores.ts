import { readFile } from 'node:fs/promises';
import { dirname, resolve, sep } from 'node:path';
import { fail, ok, type Result } from '../base/result.ts';
import type { RunProgram } from '../base/run-program.ts';
import { createSopsDecryptor, isSopsEncrypted } from '../compose/sops.ts';
import { isSimulated } from '../model/provider-traits.ts';
import { formatValidationError } from '../model/validation-error.ts';
import type { ClusterRef } from '../providers/refs.ts';
import type { BackupRepository } from '../providers/service-data.ts';
import { parseBackupEnv } from './backup-env.ts';

/** Provides the address and credentials of a cluster's restic repository. */
export interface BackupStores {
  /** The error message never contains a value from the file. */
  read(ref: Pick<ClusterRef, 'spec' | 'path'>, signal: AbortSignal): Promise<Result<BackupRepository, string>>;
}

export interface BackupStoresOptions {
  /** The specs directory. The paths of cluster specs are relative to it. */
  readonly specs: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly run: RunProgram;
  /** Returns why a file must not be used, or null. */
  readonly checkFile?: ((path: string) => Promise<string | null>) | undefined;
}

export interface UnreadableEnv {
  readonly reason: 'outside' | 'missing' | 'unreadable' | 'encrypted';
  readonly message: string;
}

/**
 * Reads the file that `spec.backups.env` names, and decrypts it if sops encrypted it.
 * @param specPath the file that contains the cluster spec
 */
export async function readBackupEnv(
  { specs, env, run }: BackupStoresOptions,
  specPath: string,
  name: string,
  signal: AbortSignal,
): Promise<Result<Buffer, UnreadableEnv>> {
  const file = resolve(specs, dirname(specPath), name);
  // As for stacks: the author of a spec must not be able to send other files of this host anywhere.
  if (!file.startsWith(specs + sep)) return fail({ reason: 'outside', message: `${name} is outside of ${specs}` });
  let bytes: Buffer;
  try {
    bytes = await readFile(file);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === 'ENOENT'
      ? fail({ reason: 'missing', message: `${name} does not exist in ${dirname(resolve(specs, specPath))}` })
      : fail({ reason: 'unreadable', message: `${name} cannot be read: ${code}` });
  }
  try {
    return ok(isSopsEncrypted(bytes) ? await createSopsDecryptor(run, env)(file, signal) : bytes);
  } catch (error) {
    signal.throwIfAborted();
    return fail({ reason: 'encrypted', message: (error as Error).message });
  }
}

/** The file is read on every use, so a changed key takes effect at once and skep retains no credentials. */
export function createBackupStores(options: BackupStoresOptions): BackupStores {
  return {
    async read({ spec: { spec }, path }, signal) {
      const { backups } = spec;
      if (!backups) return fail('the cluster spec has no spec.backups');
      const { to, env: name, image } = backups;
      if (isSimulated(spec.provider)) return ok({ to, image, env: {} });
      const bytes = await readBackupEnv(options, path, name, signal);
      if (!bytes.ok) return fail(bytes.problem.message);
      const outdated = await options.checkFile?.(resolve(options.specs, dirname(path), name));
      if (outdated) return fail(outdated);
      const parsed = parseBackupEnv(bytes.value, name);
      if (!parsed.ok) return fail(formatValidationError(parsed.problem));
      const { warnings, ...credentials } = parsed.value;
      return ok({ to, image, ...credentials, warnings: warnings.map(formatValidationError) });
    },
  };
}
