import { existsSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import type { Caller } from '../../base/caller.ts';
import { badInput } from '../../base/exit.ts';
import { diskEntries, isWithin, type ReadEntry } from '../../compose/project/entries.ts';
import type { StackDeclaration } from '../../model/cluster-spec/stacks-schema.ts';
import type { Paths } from '../../model/paths.ts';
import { isReleased, releaseFilesIn, type StackSource } from '../../model/stack-source.ts';
import { type FileChoice, findFiles } from '../../spec-files/default-files.ts';
import type { ControllerFiles } from '../../spec-files/delivery/release-store.ts';
import { remoteOf } from '../../spec-files/git-remote.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { onlyNameOf, projectNameOf } from './choose-name.ts';
import { copyDirectoriesOf, type FoundProject, listedFilesOf, moved, type ProjectRequest } from './locate-project.ts';
import { MANIFEST, readManifest } from './project-copy.ts';
import { isSameProject, originOf } from './project-origin.ts';
import { type DeployedProject, recognizeProject } from './recognize-project.ts';
import { readSentSecrets } from './release/sent-secrets.ts';

/** Finds a project's files and name as Compose does, unless an earlier run has chosen them. */
export async function findProject(
  request: ProjectRequest,
  located: LocatedSpec,
  controller: ControllerFiles,
  paths: Paths,
  caller: Caller,
): Promise<FoundProject> {
  if (!existsSync(request.directory))
    throw badInput(`${request.directory} does not exist. Name the project's directory.`);
  if (!statSync(request.directory).isDirectory())
    throw badInput(
      `${request.directory} is a file. Name its directory, and add --file ${basename(request.directory)}.`,
    );
  const { specs } = paths;
  const real = realpathSync(request.directory);
  const realSpecs = realpathSync(specs);
  const isInPlace = isWithin(realSpecs, real);
  const source = isInPlace ? join(specs, relative(realSpecs, real)) : real;
  const read = diskEntries(isInPlace ? specs : source);
  const named = {
    ...(request.files.length > 0 && { compose: request.files.map((file) => resolve(source, file)) }),
    ...(request.envFile && { env: resolve(source, request.envFile) }),
  };
  const found = findFiles(source, named, read);
  const stacks = stacksOf(located, controller);
  const remote = isInPlace ? null : await remoteOf(source, caller);
  // A runner may keep one workspace for the jobs of all stacks.
  const hasSecretsOf = async (stack: string) =>
    caller.env.SKEP_PIPELINE !== 'true' &&
    Object.keys((await readSentSecrets(paths, request.cluster, stack)).files).length > 0;
  const copies = isInPlace ? [] : await copiedStacksOf(stacks, located, controller, { source, read }, hasSecretsOf);
  const inPlaceName = () => request.name ?? inPlaceNameOf(stacks, located, source, found) ?? projectNameOf(found, read);
  const checkout = { found, named, read, remote, copies, origin: originOf(source, specs, remote) };
  const { name, origin, isRenamed } = isInPlace
    ? { name: inPlaceName(), origin: {}, isRenamed: false }
    : await recognizeProject(checkout, request, caller);
  const leftover = stacks.some((stack) => stack.name === name) ? null : readableRelease(controller, name);
  // Without a git remote, a clone in another place shows only by its name that it is the same project.
  const siblings = isInPlace
    ? stacks.filter((stack) => isWithin(source, listedFilesOf(located, stack).compose[0] ?? ''))
    : copies.filter((copy) => isSameProject(origin, copy.origin) ?? copy.name === projectNameOf(copy, copy.read));
  return {
    name,
    hasOtherStack: siblings.some((stack) => stack.name !== name),
    source,
    isInPlace,
    read,
    named,
    found,
    origin,
    isRenamed,
    earlierOrigin: copies.find((copy) => copy.name === name)?.origin ?? leftover?.origin,
    entry: stacks.find((stack) => stack.name === name),
  };
}

/** The local entries. A released stack counts even if this clone lacks its entry, or the field. */
function stacksOf(located: LocatedSpec, controller: ControllerFiles): readonly StackDeclaration[] {
  const local = located.document.spec?.spec.stacks ?? [];
  const released = (controller.located?.document.spec?.spec.stacks ?? []).filter(isReleased);
  const isAmong = (list: readonly StackDeclaration[], { name }: StackDeclaration) =>
    list.some((other) => other.name === name);
  return [
    ...local.map((stack) => (isAmong(released, stack) ? { ...stack, released: stack.released ?? true } : stack)),
    ...released.filter((stack) => !isAmong(local, stack)),
  ];
}

function inPlaceNameOf(
  stacks: readonly StackDeclaration[],
  located: LocatedSpec,
  source: string,
  found: FileChoice,
): string | undefined {
  return onlyNameOf(
    stacks.filter((stack) => {
      const [first = ''] = listedFilesOf(located, stack).compose;
      return dirname(first) === source || (found.compose[0] ? first === found.compose[0] : isWithin(source, first));
    }),
  );
}

async function copiedStacksOf(
  stacks: readonly StackDeclaration[],
  located: LocatedSpec,
  controller: ControllerFiles,
  { source, read }: { readonly source: string; readonly read: ReadEntry },
  hasSecretsOf: (stack: string) => Promise<boolean>,
): Promise<readonly DeployedProject[]> {
  const copies: DeployedProject[] = [];
  for (const stack of stacks) {
    const listed = listedFilesOf(located, stack);
    const home = copyDirectoriesOf(stack.name, located).find((path) => isWithin(path, listed.compose[0] ?? ''));
    if (!home || !(isReleased(stack) || existsSync(join(home, MANIFEST)))) continue;
    const files = moved(listed, home, source);
    const release = isReleased(stack) ? readableRelease(controller, stack.name) : null;
    const origin = release?.origin.directory ? release.origin : (await readManifest(home)).origin;
    // Production's env file may name the project, and this clone may have another one, or none.
    const env = release && listed.env && releaseFilesIn(dirname(located.file.path), release).get(listed.env);
    const withEnv: ReadEntry = (path) => (env && path === files.env ? { kind: 'file', bytes: env } : read(path));
    const hasLocalSecrets = await hasSecretsOf(stack.name);
    copies.push({ name: stack.name, ...files, origin, home, release, read: withEnv, hasLocalSecrets });
  }
  return copies;
}

/** The damaged release of one stack must not block the others. */
function readableRelease(controller: ControllerFiles, stack: string): StackSource | null {
  try {
    return controller.releaseOf(stack);
  } catch {
    return null;
  }
}
