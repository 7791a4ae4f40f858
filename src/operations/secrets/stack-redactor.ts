import { dirname } from 'node:path';
import { memoryEntries } from '../../compose/project/entries.ts';
import { isSopsEncrypted } from '../../compose/sops.ts';
import { entryWithRelease, releaseFilesIn } from '../../model/stack-source.ts';
import type { ControllerFiles } from '../../spec-files/delivery/release-store.ts';
import { entryIn } from '../../spec-files/delivery/releases.ts';
import { secretPathsOf } from '../../spec-files/delivery/stored-secrets.ts';
import { secretFilesOf } from '../../spec-files/secret-files.ts';
import { createRedactor, secretValuesOf, storedValuesOf, withoutPublicValues } from '../deploy/redaction.ts';
import type { EnvValues } from '../deploy/release/env-edit.ts';
import { bytesIn } from '../deploy/release/env-files.ts';

export interface StackRedactor {
  redact(text: string): string;
  /** False if a file could not be decrypted. */
  readonly isComplete: boolean;
}

/** Knows the values in a stack's env files and secrets, including replaced ones. Throws if its release is damaged. */
export async function stackRedactorOf(
  controller: ControllerFiles,
  stack: string,
  decrypt: (path: string, bytes: Buffer) => Promise<Buffer>,
): Promise<StackRedactor> {
  const { conceal, redact } = createRedactor();
  const { located } = controller;
  const add = (values: EnvValues) => conceal(withoutPublicValues(values, [located?.document.name ?? '', stack]));
  const source = controller.releaseOf(stack);
  for (const values of source ? storedValuesOf(source, secretPathsOf(source)) : []) add(values);
  const entry = entryIn(located, stack);
  const spec = located?.document.spec;
  if (!located || !entry || !spec) return { redact, isComplete: true };

  // These also include the files in git, and those of a stack that has no release.
  const read = source ? memoryEntries(releaseFilesIn(dirname(located.file.path), source)) : controller.read;
  const stacks = [{ ...(source ? entryWithRelease(entry, source) : entry), released: false, privateFiles: [] }];
  const { backups: _, ...rest } = spec.spec;
  const alone = { ...located, document: { ...located.document, spec: { ...spec, spec: { ...rest, stacks } } } };
  let isComplete = true;
  for (const { path, isEnvFile } of secretFilesOf(alone, (file) => bytesIn({ read }, file).toString(), read)) {
    const stored = bytesIn({ read }, path);
    const bytes = isSopsEncrypted(stored) ? await decrypt(path, stored).catch(() => null) : stored;
    isComplete &&= bytes !== null;
    add(secretValuesOf(path, { role: isEnvFile ? 'env' : 'secret', bytes }));
  }
  return { redact, isComplete };
}
