import { relative } from 'node:path';
import { isTracked } from '../../base/ask-git.ts';
import type { Caller } from '../../base/caller.ts';
import { badInput } from '../../base/exit.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { SKEP } from '../../model/commands.ts';
import { describeImage } from '../../model/image-names.ts';
import type { Paths } from '../../model/paths.ts';
import { readStatus } from '../../report/status-files.ts';
import { nameList } from '../../report/words.ts';
import { findClusterSpec } from '../find-spec.ts';
import { allLocatedSpecs, readSpecDirectory } from '../spec-files.ts';
import { readComposeServices, resolveLinks, stackFilesOf } from './compose-services.ts';
import { planBuiltEdit, planImageEdit, planReleasedEdit } from './plan-edit.ts';
import type { SideEffects } from './side-effects.ts';

export interface SetImageRequest {
  readonly cluster: string;
  readonly service: string;
  readonly image: string;
  /** Edit the file even if other stacks use it too. */
  readonly shared: boolean;
  /** Refuse a file that git does not track. */
  readonly requireTracked?: boolean;
}

/** The grammar of github.com/distribution/reference: an optional registry, a path, an optional tag and digest. */
const IMAGE_REFERENCE =
  /^(?:(?:[a-zA-Z0-9][a-zA-Z0-9.-]*|\[[0-9a-fA-F:]+\])(?::\d+)?\/)?[a-z0-9]+(?:(?:[._/]|__|-+)[a-z0-9]+)*(?::\w[\w.-]{0,127})?(?:@[a-z0-9]+:[0-9a-f]{32,})?$/;

/** Edits the one file that determines a service's image, and returns the lines that describe the change. */
export async function setImage(
  { cluster, service, image, shared, requireTracked }: SetImageRequest,
  paths: Paths,
  caller: Caller & { readonly cwd: string },
): Promise<readonly string[]> {
  const { cwd } = caller;
  if (!IMAGE_REFERENCE.test(image))
    throw badInput(`"${image}" is not an image reference: expected e.g. registry.example.com/shop/web:1.4.2`);
  const place = await findClusterSpec(cluster, paths);
  if (place.document.spec === null)
    throw badInput(`the spec of ${cluster} has errors: ${SKEP.validate(place.file.path)}`);
  const status = (await readStatus(paths.status, cluster))?.status;
  const { before, file, envPath, variable, sideEffects, note } =
    planReleasedEdit(place, { cluster, service, image }, status) ??
    planBuiltEdit(place, cluster, service, image) ??
    (await planImageEdit(cluster, await readComposeServices(place, paths.specs), service, image));
  const source = file?.path ?? envPath;
  if (requireTracked && source !== undefined && !(await isTracked(source, caller)))
    throw badInput(
      `${relative(cwd, source)} sets the image of ${service}, but git does not track that file, so a commit would omit the change. Set the image in a tracked file`,
    );
  if (file === null) return [note ?? `${service} already has the image ${image}.`];
  const shown = relative(cwd, file.path);
  const users = await stacksUsing(file.path, paths);
  if (users.length > 1 && !shared)
    throw badInput(
      `${shown} is used by ${nameList(users)}, so all of them could change. Use a variable from a separate env file for each, or add --shared`,
    );
  await replaceFile(file.path, file.text);
  return [
    `${service}: ${describeImage(before)} → ${image} (${variable ? `${variable} in ` : ''}${shown})`,
    ...describeSideEffects(sideEffects),
    ...(note ? [note] : []),
  ];
}

const describeSideEffects = ({ services, loaders, fields }: SideEffects): readonly string[] => [
  ...(services.length > 0 ? [`This also changes ${services.join(', ')}, through the same variable.`] : []),
  ...(loaders.length > 0 ? [`This also restarts ${loaders.join(', ')}, whose env_file is the same file.`] : []),
  ...(fields.length > 0 ? [`This also changes these fields: ${fields.join(', ')}.`] : []),
];

/**
 * The stacks that the file's content reaches in another cluster or under another name. Stacks of one cluster that share
 * only an env file count once, because the output names their affected services.
 */
async function stacksUsing(path: string, { specs }: Paths): Promise<readonly string[]> {
  const target = await resolveLinks(path);
  const users = new Set<string>();
  for (const place of allLocatedSpecs(await readSpecDirectory(specs)))
    for (const { name, paths, envPath } of stackFilesOf(place, specs)) {
      if (envPath !== null && (await resolveLinks(envPath)) === target) users.add(`cluster ${place.document.name}`);
      if ((await Promise.all(paths.map(resolveLinks))).includes(target))
        users.add(`stack ${name} of ${place.document.name}`);
    }
  return [...users];
}
