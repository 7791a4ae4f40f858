import { dirname } from 'node:path';
import { memoryEntries } from '../../compose/project/entries.ts';
import { readProject } from '../../compose/read-project.ts';
import { isSopsEncrypted } from '../../compose/sops.ts';
import { entryWithRelease, releaseFilesIn, type StackSource } from '../../model/stack-source.ts';
import type { ControllerFiles } from '../../spec-files/delivery/release-store.ts';
import { entryIn } from '../../spec-files/delivery/releases.ts';
import { secretPathsOf } from '../../spec-files/delivery/stored-secrets.ts';
import { secretFilesOf } from '../../spec-files/secret-files.ts';
import { createRedactor, possibleValuesOf, publicNamesOf, secretValuesOf, storedFilesOf } from '../deploy/redaction.ts';
import { bytesIn } from '../deploy/release/env-files.ts';

export interface StackRedactor {
  redact(text: string): string;
  /** False if the stack's entry, its release or one of its secrets is missing here, or could not be decrypted. */
  readonly isComplete: boolean;
}

const encryptedIn = ({ files }: StackSource): readonly string[] =>
  Object.entries(files).flatMap(([path, content]) => (isSopsEncrypted(Buffer.from(content, 'base64')) ? path : []));

/** Knows the values in a stack's env files and secrets, including replaced ones. Throws if its release is damaged. */
export async function stackRedactorOf(
  controller: ControllerFiles,
  stack: string,
  decrypt: (path: string, bytes: Buffer) => Promise<Buffer>,
): Promise<StackRedactor> {
  const { conceal, exempt, redact } = createRedactor();
  const { located } = controller;
  exempt([located?.document.name ?? '', stack]);
  const source = controller.releaseOf(stack);
  let isComplete = true;
  const plainTexts = new Map<string, Buffer | null>();
  async function plainTextOf(path: string, bytes: Buffer): Promise<Buffer> {
    if (!isSopsEncrypted(bytes)) return bytes;
    const key = bytes.toString('base64');
    if (!plainTexts.has(key)) plainTexts.set(key, await decrypt(path, bytes).catch(() => null));
    isComplete &&= plainTexts.get(key) !== null;
    return plainTexts.get(key) ?? Buffer.alloc(0);
  }
  for (const { path, bytes } of source ? storedFilesOf(source, [...secretPathsOf(source), ...encryptedIn(source)]) : [])
    for (const values of possibleValuesOf(path, await plainTextOf(path, bytes))) conceal(values);
  const entry = entryIn(located, stack);
  const spec = located?.document.spec;
  if (!located || !entry || !spec || (entry.released && !source))
    return { redact, isComplete: isComplete && source !== null };

  // These also include the files in git, and those of a stack that has no release.
  const read = source ? memoryEntries(releaseFilesIn(dirname(located.file.path), source)) : controller.read;
  const stacks = [
    { ...(source ? entryWithRelease(entry, source) : entry), released: false, privateFiles: [], routes: [] },
  ];
  for (const one of stacks) exempt(publicNamesOf(stack, readProject(one, dirname(located.file.path), read).project));
  const { backups: _, ...rest } = spec.spec;
  const alone = { ...located, document: { ...located.document, spec: { ...spec, spec: { ...rest, stacks } } } };
  for (const { path, isEnvFile } of secretFilesOf(alone, (file) => bytesIn({ read }, file).toString(), read)) {
    const bytes = await plainTextOf(path, bytesIn({ read }, path));
    isComplete &&= read(path).kind === 'file';
    conceal(secretValuesOf(path, { role: isEnvFile ? 'env' : 'secret', bytes }));
  }
  return { redact, isComplete };
}
