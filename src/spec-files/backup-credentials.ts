import { readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { badInput } from '../base/exit.ts';
import type { Random } from '../base/random.ts';
import { createFile } from '../base/replace-file.ts';
import { parseBackupEnv } from '../controller/backup-env.ts';
import { applyIgnoreEdit } from './ignore-own-directories.ts';
import { formatValidationErrors, type LocatedSpec } from './spec-files.ts';

/** The file that `spec.backups.env` will name. */
export interface BackupCredentials {
  /** Absolute. */
  readonly path: string;
  readonly env: Readonly<Record<string, string>>;
  /** `file`: it exists already. Otherwise it is to be written, with a password from this source. */
  readonly source: 'file' | 'environment' | 'generated';
}

/** 165 bits. */
const PASSWORD_LENGTH = 32;

const loginVariablesOf = (repository: string): readonly string[] =>
  repository.startsWith('s3:')
    ? ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_DEFAULT_REGION']
    : ['RESTIC_REST_USERNAME', 'RESTIC_REST_PASSWORD'];

/** Writes nothing. An existing file is never replaced, because it may have the only copy of a password. */
export async function findBackupCredentials(
  { file, document }: LocatedSpec,
  repository: string,
  { env, random }: { readonly env: Readonly<Record<string, string | undefined>>; readonly random: Random },
): Promise<BackupCredentials> {
  const path = join(dirname(file.path), `${document.name}-backup.env`);
  const bytes = await readFile(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return null;
    throw error;
  });
  if (bytes !== null) {
    const parsed = parseBackupEnv(bytes, path);
    if (!parsed.ok) throw badInput(formatValidationErrors([parsed.problem]).join('\n'));
    return { path, env: parsed.value.env, source: 'file' };
  }
  if (repository.startsWith('s3:') && env.AWS_SESSION_TOKEN)
    throw badInput('AWS_SESSION_TOKEN is set, so these credentials expire. Use an access key for only this bucket.');
  const given = ['RESTIC_PASSWORD', ...loginVariablesOf(repository)].flatMap((name) => {
    const value = env[name];
    if (value && /['\r\n]|\\$/.test(value))
      throw badInput(`${name} has a quote, a line break or a final backslash. Write ${path} yourself.`);
    return value ? [[name, value] as const] : [];
  });
  return {
    path,
    env: { RESTIC_PASSWORD: random.id(PASSWORD_LENGTH), ...Object.fromEntries(given) },
    source: env.RESTIC_PASSWORD ? 'environment' : 'generated',
  };
}

/** Makes git ignore the file, and then creates it unless it exists. */
export async function storeBackupCredentials({ path, env, source }: BackupCredentials): Promise<void> {
  await applyIgnoreEdit({ path: join(dirname(path), '.gitignore'), lines: [`/${basename(path)}`] });
  if (source === 'file') return;
  const lines = Object.entries(env).map(([name, value]) => `${name}='${value}'\n`);
  await createFile(path, lines.join(''), 0o600);
}
