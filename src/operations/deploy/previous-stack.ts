import { dirname, resolve } from 'node:path';
import type { Caller } from '../../base/caller.ts';
import { runProgram } from '../../base/run-program.ts';
import { memoryEntries } from '../../compose/project/entries.ts';
import type { Project } from '../../compose/project/load-project.ts';
import type { UsedFile } from '../../compose/project/reader.ts';
import { loadDecryptedProject } from '../../compose/read-project.ts';
import { renderProject } from '../../compose/render-project.ts';
import type { RenderedStack } from '../../compose/rendered-stack.ts';
import { createSopsDecryptor } from '../../compose/sops.ts';
import type { StackFile } from '../../compose/stack-file.ts';
import type { StackDeclaration } from '../../model/cluster-spec/stacks-schema.ts';
import { entryWithRelease, releaseFilesIn, type StackSource } from '../../model/stack-source.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { listedFilesOf, pathsFrom } from './locate-project.ts';
import { apparentValuesIn } from './release/env-edit.ts';

/** The stack as its controller has it before this run: its release, or its copy. Paths are absolute. */
export interface PreviousStack {
  readonly source: StackSource;
  readonly project: Project;
  /** Its translation, which takes no docker client. */
  readonly file: StackFile;
  /** False if the translation has errors, or lacks encrypted values. */
  readonly isComplete: boolean;
  readonly files: ReadonlyMap<string, UsedFile>;
  readonly privateFiles: readonly string[];
  /** The secrets that the release only carries. */
  readonly unread: readonly string[];
  /** Of the spec, to which the paths in `source` are relative. */
  readonly directory: string;
  /** Null if it cannot be rendered here, as without its sops key. */
  render(): Promise<RenderedStack | null>;
}

/** @param home the directory to which the paths in its warnings are relative */
export async function loadPreviousStack(
  {
    located,
    entry,
    source,
  }: { readonly located: LocatedSpec; readonly entry: StackDeclaration; readonly source: StackSource },
  home: string,
  caller: Caller,
): Promise<PreviousStack> {
  const directory = dirname(located.file.path);
  const contents = releaseFilesIn(directory, source);
  const released = entryWithRelease(entry, source);
  const stack = { ...released, ...pathsFrom(home, listedFilesOf(located, released)), privateFiles: [] };
  const read = memoryEntries(contents);
  const decrypt = createSopsDecryptor(runProgram, caller.env);
  let isDecrypted = true;
  const { project, translate } = await loadDecryptedProject(stack, home, read, (path) =>
    decrypt(path, caller.signal, contents.get(path)).catch(() => {
      isDecrypted = false;
      return Buffer.alloc(0);
    }),
  );
  const { files: used, file, errors } = translate(stack);
  async function render(): Promise<RenderedStack | null> {
    if (!isDecrypted) return null;
    const access = { directory: home, read, run: runProgram, decrypt, translate };
    const result = await renderProject(stack, access, caller.signal).catch(() => null);
    return result?.ok ? result.value : null;
  }
  const roleOf = (path: string, bytes: Buffer): UsedFile['role'] =>
    used.get(path)?.role ?? (apparentValuesIn(path, bytes) ? 'env' : 'content');
  let rendering: Promise<RenderedStack | null> | undefined;
  return {
    source,
    project,
    file,
    isComplete: isDecrypted && errors.size === 0,
    files: new Map([...contents].map(([path, bytes]) => [path, { role: roleOf(path, bytes), bytes }])),
    privateFiles: (source.entry.privateFiles ?? []).map((path) => resolve(directory, path)),
    unread: [...contents.keys()].filter((path) => !used.has(path)),
    directory,
    render: () => (rendering ??= render()),
  };
}
