import type { Caller } from '../../base/caller.ts';
import { badInput } from '../../base/exit.ts';
import { runProgram } from '../../base/run-program.ts';
import type { ProjectDeclaration } from '../../compose/project/load-project.ts';
import { type LoadedProject, loadDecryptedProject } from '../../compose/read-project.ts';
import { describeStackError } from '../../compose/render.ts';
import { createSopsDecryptor } from '../../compose/sops.ts';
import { isFromSource, type LocatedProject, pathsFrom, sourcePathOf } from './locate-project.ts';

export type ProjectLoader = ReturnType<typeof createProjectLoader>;

/** Loads a project, and variants of it whose plain env files are edited in memory. It runs sops once for each file. */
export function createProjectLoader(
  project: LocatedProject,
  choices: Pick<ProjectDeclaration, 'profiles' | 'variableAdvice'>,
  { env, signal }: Caller,
) {
  const decryptFile = createSopsDecryptor(runProgram, env);
  const decrypted = new Map<string, Buffer>();
  const loaded = new WeakMap<LocatedProject, LoadedProject>();

  async function decrypt(path: string): Promise<Buffer> {
    const entry = project.read(path);
    const file = isFromSource(project, path) ? sourcePathOf(project, path) : path;
    const bytes =
      decrypted.get(path) ??
      (await decryptFile(file, signal, entry.kind === 'file' ? entry.bytes : undefined).catch((error) => {
        throw badInput(describeStackError(error));
      }));
    decrypted.set(path, bytes);
    return bytes;
  }

  async function load(variant: LocatedProject) {
    const { name, home, read } = variant;
    const declaration = { name, ...pathsFrom(home, variant), ...choices };
    const result = loaded.get(variant) ?? (await loadDecryptedProject(declaration, home, read, decrypt));
    loaded.set(variant, result);
    return { ...result, declaration };
  }

  return { load, decrypt };
}
