import { join, relative, resolve } from 'node:path';
import type { Caller } from '../base/caller.ts';
import { formatDifferences } from '../compose/format-differences.ts';
import { diskEntries } from '../compose/project/entries.ts';
import { readProject } from '../compose/read-project.ts';
import type { StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import { SKEP } from '../model/commands.ts';
import { defaultFilesIn } from './default-files.ts';
import { ignoredByGit } from './ignored-files.ts';

export interface FormatFindings {
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

interface FormatContext {
  readonly cluster: string;
  /** The directory of the cluster spec. */
  readonly directory: string;
  readonly root: string;
  /** True if the stack has errors in its own format. */
  readonly isRejected: boolean;
}

/**
 * The checks of `skep validate` that depend on which files happen to be next to a stack's, and so cannot be part of
 * rendering it: a controller may not have those files.
 */
export async function checkFormat(
  stack: StackDeclaration,
  { cluster, directory, root, isRejected }: FormatContext,
  caller: Caller,
): Promise<FormatFindings> {
  const read = diskEntries(root);
  const loaded = readProject(stack, directory, read);
  const projectDirectory = loaded.project.directory;
  const envPath = join(projectDirectory, '.env');
  const isEnvUnused = stack.env === null && read(envPath).kind === 'file';
  const unusedEnv = `docker compose would read ${relative(directory, envPath)}, but the stack does not: set its env to that file`;
  if (stack.format !== 'Compose') {
    const differences = formatDifferences(stack, directory, read);
    const loadsAsCompose = loaded.errors.size === 0 && loaded.encrypted.size === 0;
    const isSuggested = isRejected ? loadsAsCompose : differences.length > 0;
    const suggestion =
      'with format: Compose, the files mean what they do to docker compose (docs/reference/compose.md)';
    return {
      errors: [],
      warnings: [...differences, ...(isEnvUnused ? [unusedEnv] : []), ...(isSuggested ? [suggestion] : [])],
    };
  }
  const listed = stack.compose.map((path) => resolve(directory, path));
  const defaults = defaultFilesIn(projectDirectory, read);
  const unlisted =
    defaults[0] === listed[0] ? defaults.filter((path) => !listed.includes(path) && read(path).kind === 'file') : [];
  const content = [...loaded.files].flatMap(([path, { role, bytes }]) => (role === 'content' && bytes ? path : []));
  const ignored = await ignoredByGit(projectDirectory, content, caller);
  const shown = (paths: Iterable<string>): string => [...paths].map((path) => relative(directory, path)).join(', ');
  return {
    errors: isEnvUnused ? [unusedEnv] : [],
    warnings: [
      ...(unlisted.length > 0 ? [`${shown(unlisted)} has no effect: add it to the stack's compose`] : []),
      ...(ignored.size > 0
        ? [`git ignores ${shown(ignored)}, which a service mounts: only ${SKEP.push(cluster)} delivers such a file`]
        : []),
    ],
  };
}
