import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { shellQuote } from '../../base/shell-quote.ts';
import { writeAtomic } from '../../base/write-atomic.ts';
import { ignoreState } from '../../controller/store/ignore-in-git.ts';
import type { Paths } from '../../model/paths.ts';
import type { LocatedSpec } from '../spec-files.ts';

/**
 * Saves a spec with the controller's parts in the state directory, because they may be in no repository: `skep deploy` commits nothing.
 * Returns the command that replaces the local spec with it, or null if it cannot be saved.
 */
export const saveControllerSpec = (remote: LocatedSpec, localPath: string, paths: Paths): Promise<string | null> =>
  saveForCopy(`${remote.document.name}.spec`, remote.file.text, localPath, paths);

/** The same for a file of the spec. @param file relative to the specs directory */
export const saveControllerFile = (cluster: string, file: string, bytes: Buffer, paths: Paths) =>
  saveForCopy(join(`${cluster}.files`, file), bytes, join(paths.specs, file), paths);

async function saveForCopy(name: string, content: string | Buffer, localPath: string, paths: Paths) {
  const path = join(paths.state, 'pushed', name);
  try {
    await mkdir(dirname(path), { recursive: true });
    ignoreState(paths);
    await writeAtomic(path, content, 0o600);
  } catch {
    return null;
  }
  const copy = `cp ${shellQuote(path)} ${shellQuote(localPath)}`;
  return existsSync(dirname(localPath)) ? copy : `mkdir -p ${shellQuote(dirname(localPath))} && ${copy}`;
}

/** The lines that follow a refusal. */
export const takeSpecAdvice = (command: string | null): readonly string[] =>
  command === null
    ? []
    : [
        'After a pull or a merge, repeat this command, because the copy below would undo those changes.',
        "If this repository does not have the controller's version, take it, commit it, and then repeat your change:",
        `  ${command}`,
      ];
