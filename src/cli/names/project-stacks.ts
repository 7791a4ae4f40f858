import { dirname } from 'node:path';
import { realPathOf } from '../../base/ask-git.ts';
import { describeError } from '../../base/events.ts';
import { diskEntries, isWithin } from '../../compose/project/entries.ts';
import type { StackDeclaration } from '../../model/cluster-spec/stacks-schema.ts';
import type { Paths } from '../../model/paths.ts';
import { isReleased } from '../../model/stack-source.ts';
import { projectNameOf } from '../../operations/deploy/choose-name.ts';
import { copyDirectoriesOf, listedFilesOf } from '../../operations/deploy/locate-project.ts';
import { readManifest } from '../../operations/deploy/project-copy.ts';
import { isSameProject, originOf, type ProjectOrigin } from '../../operations/deploy/project-origin.ts';
import { withKnownAddress } from '../../operations/deploy/recognize-project.ts';
import { printable } from '../../report/printable.ts';
import { findFiles } from '../../spec-files/default-files.ts';
import type { ControllerFiles } from '../../spec-files/delivery/release-store.ts';
import { entryIn } from '../../spec-files/delivery/releases.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import { remoteOf } from '../../spec-files/git-remote.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { withReleaseStore } from '../install/open-release-store.ts';

interface Project {
  /** The name that Compose gives the project. Empty if the directory has no default Compose file. */
  readonly name: string;
  readonly stacks: readonly string[];
}

/** Narrows stacks to those of the working directory's project. All of them remain if it has none, or that is unknown. */
export async function projectAmong(
  stacks: readonly string[],
  cluster: string,
  paths: Paths,
  context: CliContext,
): Promise<Project> {
  if (context.env.SKEP_INSTALLED) return { name: '', stacks };
  const source = realPathOf(context.cwd);
  const read = diskEntries(source);
  const files = findFiles(source, {}, read);
  const name = files.compose.length > 0 ? projectNameOf(files, read) : '';
  const { own = [] } = (await readProjectStacks(stacks, stacks, cluster, paths, context)) ?? {};
  return { name, stacks: own.length > 0 ? own : stacks };
}

export interface ProjectStacks {
  /** The stacks whose files are in the working directory, or were copied or released from that project. */
  readonly own: readonly string[];
  /**
   * Those of them whose origin has a git remote if this directory has one, and none otherwise. The others only have the same path
   * from the specs directory, as most projects do.
   */
  readonly certain: readonly string[];
  readonly located: LocatedSpec;
  /** Null if the local spec describes all the stacks. */
  readonly controller: ControllerFiles | null;
}

/**
 * Finds the project's stacks among `stacks`. Warns and returns null if that fails.
 * @param required the stacks whose origin must be readable. Any other one then counts as another project's.
 */
export async function readProjectStacks(
  stacks: readonly string[],
  required: readonly string[],
  cluster: string,
  paths: Paths,
  context: CliContext,
): Promise<ProjectStacks | null> {
  try {
    const source = realPathOf(context.cwd);
    const located = await findClusterSpec(cluster, paths);
    const remote = await remoteOf(source, context);
    const written = originOf(source, paths.specs, remote);
    const entries = stacks.map((stack) => entryIn(located, stack));
    // A colleague may have released a stack whose entry this clone lacks.
    const controller = entries.some((entry) => !entry || isReleased(entry))
      ? await withReleaseStore(located, paths, context, (store) => store.read())
      : null;

    async function originOfStack(stack: string, entry: StackDeclaration | undefined): Promise<ProjectOrigin | null> {
      const released = controller?.releaseOf(stack)?.origin;
      if (released?.directory) return released;
      if (!entry) return null;
      const [file = ''] = listedFilesOf(located, entry).compose;
      if (realPathOf(dirname(file)) === source) return written;
      const copy = copyDirectoriesOf(stack, located).find((directory) => isWithin(directory, file));
      return copy === undefined ? null : (await readManifest(copy)).origin;
    }
    const origins = await Promise.all(
      stacks.map((stack, index) =>
        originOfStack(stack, entries[index]).catch((error: unknown) =>
          required.includes(stack) ? Promise.reject(error) : null,
        ),
      ),
    );
    const origin = await withKnownAddress(
      written,
      remote,
      origins.filter((one) => one !== null),
      context,
    );
    const stacksWith = (matches: (other: ProjectOrigin) => boolean) =>
      stacks.filter((_, index) => {
        const other = origins[index];
        return other && isSameProject(origin, other) && matches(other);
      });
    const certain = stacksWith((other) => Boolean(other.repository) === Boolean(origin.repository));
    return { own: stacksWith(() => true), certain, located, controller };
  } catch (error) {
    context.signal.throwIfAborted();
    printStderr(context, printable(`Cannot determine the stacks of this project: ${describeError(error)}`));
    return null;
  }
}
