import { join, posix, relative } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import { badInput } from '../../../base/exit.ts';
import { lastLine } from '../../../base/tail.ts';
import { builderOf, buildIn } from '../../../compose/built-images.ts';
import { isWithin } from '../../../compose/project/entries.ts';
import type { Project } from '../../../compose/project/load-project.ts';
import type { ComposeMount, ProjectService } from '../../../compose/project/schema.ts';
import { nameList } from '../../../report/words.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { type InspectedImage, type InspectedImages, pathsWithFiles } from './built-image.ts';
import { mayBeRunning, translateDraft } from './proposed-stack.ts';

/** A built service loses the bind of its source code, such as `.:/app`, so its image must have that code. */

/** The relative binds that the service has in its files, and not in the deployed project. */
export function droppedBindsOf(key: string, written: Project, deployed: Project): readonly ComposeMount[] {
  const mountsIn = ({ services }: Project) => services.get(key)?.value.volumes ?? [];
  return mountsIn(written).filter(
    ({ isRelative, target }) => isRelative && !mountsIn(deployed).some((mount) => mount.target === target),
  );
}

/** Returns warnings. Throws if a new service could never start. */
export async function checkSourceBinds(
  draft: DeployDraft,
  images: InspectedImages,
  caller: Caller,
): Promise<readonly string[]> {
  const { project: deployed } = translateDraft(draft);
  const binds = [...images].flatMap(([key, image]) =>
    droppedBindsOf(key, draft.loaded, deployed).map((bind) => sourceBindOf(key, bind, image, draft)),
  );
  const warnings: string[] = [];
  const errors: string[] = [];
  for (const id of new Set(binds.map(({ imageId }) => imageId))) {
    const users = binds.filter(({ imageId }) => imageId === id);
    const paths = [...new Set(users.flatMap(({ target, commandFiles }) => [target, ...commandFiles]))];
    const present = await pathsWithFiles(id, paths, caller).catch((error: Error) => {
      caller.signal.throwIfAborted();
      const services = nameList(users.map(({ key }) => key));
      warnings.push(`whether the image of ${services} has its source code is unknown: ${lastLine(error.message)}`);
      return paths;
    });
    for (const { key, target, location, isNeeded, commandFiles, remedy } of users) {
      const isEmpty = !present.includes(target);
      const missing = isEmpty ? `no files there` : commandFiles.find((path) => !present.includes(path));
      if (missing === undefined) continue;
      const lack = isEmpty ? missing : `no ${missing}, which its command names`;
      const problem = `${location}: service ${key}: its build context is not mounted at ${target}, and its image has ${lack}`;
      // The command may create a single file itself, as a build step does.
      if (isEmpty && isNeeded && !mayBeRunning(draft, key))
        errors.push(
          `${problem}, so it could not start. To ship the code, ${remedy}. If it needs no code, leave the mount out with "volumes: !override" in compose.skep.yaml.`,
        );
      else warnings.push(`${problem}. To ship the code, ${remedy}`);
    }
  }
  if (errors.length > 0) throw badInput([...errors, 'Nothing was written.'].join('\n'));
  return warnings;
}

function sourceBindOf(
  key: string,
  { source = '', target }: ComposeMount,
  image: InspectedImage,
  { loaded, project }: DeployDraft,
) {
  const service = loaded.services.get(key)?.value ?? {};
  const directory = service.working_dir || image.Config?.WorkingDir || '/';
  // A shell's command line is a single argument.
  const named = commandOf(service, image)
    .flatMap((argument) => argument.split(/[\s;&|'"()=]+/))
    .map((word) => posix.resolve(directory, word))
    .filter((path) => isWithin(target, path));
  const build = buildIn(loaded, builderOf(loaded, project.name, key) ?? key);
  const dockerfile = relative(project.home, join(source, build?.dockerfile ?? 'Dockerfile'));
  const place = build?.dockerfile_inline ? 'dockerfile_inline' : dockerfile;
  return {
    key,
    target,
    imageId: image.Id,
    location: loaded.locate(['services', key, 'volumes'], target),
    isNeeded: isWithin(target, directory) || named.length > 0,
    /** The files of the build context that the command names, by their paths in a container. */
    commandFiles: named.filter((path) => project.read(join(source, posix.relative(target, path))).kind === 'file'),
    remedy: `add "COPY . ${target}" to ${place}${build?.target ? `, in the stage ${build.target}` : ''}`,
  };
}

/** As Docker combines them: a service's entrypoint also removes the image's command. */
function commandOf({ entrypoint, command }: ProjectService, { Config }: InspectedImage): readonly string[] {
  if (entrypoint) return [...entrypoint, ...(command ?? [])];
  return [...(Config?.Entrypoint ?? []), ...(command ?? Config?.Cmd ?? [])];
}
