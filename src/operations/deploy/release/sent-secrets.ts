import { randomUUID } from 'node:crypto';
import { mkdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { parseJson } from '../../../base/parse-json.ts';
import { writeAtomic } from '../../../base/write-atomic.ts';
import { sha256 } from '../../../model/hash.ts';
import type { Paths } from '../../../model/paths.ts';
import { assignmentIn, differingNames, valuesIn, withAssignment } from './env-edit.ts';

/** What this state directory remembers of its releases of one stack. It has digests, and no value. */

const sentFileSchema = z.object({
  /** Empty if only some variables of the local file were sent. */
  content: z.string(),
  /** Only for an env file. */
  variables: z.record(z.string(), z.string()).optional(),
});
export type SentFile = z.infer<typeof sentFileSchema>;

const sentSecretsSchema = z.object({
  /** Identifies the directory in a release, and salts the digests. */
  id: z.string(),
  /** The local files that it has sent, by their path in the project. */
  files: z.record(z.string(), sentFileSchema),
});
export type SentSecrets = z.infer<typeof sentSecretsSchema>;

const fileOf = ({ state }: Paths, cluster: string, stack: string): string =>
  join(state, 'sent', `${cluster}.${stack}.json`);

/** A directory that has released nothing gets a new ID. */
export async function readSentSecrets(paths: Paths, cluster: string, stack: string): Promise<SentSecrets> {
  const text = await readFile(fileOf(paths, cluster, stack), 'utf8').catch(() => '');
  return parseJson(sentSecretsSchema, text) ?? { id: randomUUID(), files: {} };
}

export async function writeSentSecrets(paths: Paths, cluster: string, stack: string, sent: SentSecrets): Promise<void> {
  const path = fileOf(paths, cluster, stack);
  await mkdir(dirname(path), { recursive: true });
  // A digest lets its reader guess a short secret.
  await writeAtomic(join(dirname(path), '.gitignore'), '*\n');
  await writeAtomic(path, `${JSON.stringify(sent)}\n`, 0o600);
}

export function sentFileOf(id: string, bytes: Buffer, isEnvFile: boolean): SentFile {
  const values = isEnvFile ? valuesIn(bytes) : null;
  const digests = Object.entries(values ?? {}).map(([name, value]) => [name, sha256(`${id} ${value}`)]);
  return {
    content: sha256(`${id} ${bytes.toString('base64')}`),
    ...(values && { variables: Object.fromEntries(digests) }),
  };
}

/**
 * Gives up the values that a run has reported as production's, so that no later run sends them without `--secret`.
 * @param nameOf a path's key in the record
 */
export function withoutKept(
  sent: SentSecrets,
  kept: readonly { readonly path: string; readonly variables: readonly string[] }[],
  nameOf: (path: string) => string,
): SentSecrets {
  const changed = kept.flatMap(({ path, variables }) => {
    const file = sent.files[nameOf(path)];
    const digests = variables.length > 0 && file?.variables;
    // An empty digest matches no value, not even a missing one.
    const unknown = Object.fromEntries(variables.map((name) => [name, '']));
    return file ? [[nameOf(path), { content: '', ...(digests && { variables: { ...digests, ...unknown } }) }]] : [];
  });
  return { ...sent, files: { ...sent.files, ...Object.fromEntries(changed) } };
}

export interface OwnEdit {
  /** Production's file with the edit. */
  readonly bytes: Buffer;
  /** Empty for a file without variables. */
  readonly variables: readonly string[];
  readonly sent: SentFile;
}

/** The local changes to those parts of a file that production still has from this directory. Null if there are none. */
export function ownEditOf(id: string, sent: SentFile, local: Buffer, production: Buffer): OwnEdit | null {
  const mine = sentFileOf(id, local, sent.variables !== undefined);
  const theirs = sentFileOf(id, production, sent.variables !== undefined);
  const differing = differingNames(mine.variables ?? {}, theirs.variables ?? {});
  if (theirs.content === sent.content) return { bytes: local, variables: differing, sent: mine };
  if (!mine.variables || !theirs.variables) return null;
  const variables = differing.filter((name) => sent.variables?.[name] === theirs.variables?.[name]);
  if (variables.length === 0) return null;
  const digests = [
    ...Object.entries(sent.variables ?? {}).filter(([name]) => !variables.includes(name)),
    ...Object.entries(mine.variables).filter(([name]) => variables.includes(name)),
  ];
  return {
    bytes: variables.reduce((bytes, name) => withAssignment(bytes, name, assignmentIn(local, name)), production),
    variables,
    sent: { content: '', variables: Object.fromEntries(digests) },
  };
}
