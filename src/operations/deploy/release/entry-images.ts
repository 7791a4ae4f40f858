import { dirname } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import type { Paths } from '../../../model/paths.ts';
import { isShippedImage } from '../../../model/shipped-images.ts';
import { encodeFile, projectPath } from '../../../spec-files/delivery/cluster-files.ts';
import { unseenPaths } from '../../../spec-files/delivery/overwrite-check.ts';
import type { ControllerFiles } from '../../../spec-files/delivery/release-store.ts';
import { entryIn } from '../../../spec-files/delivery/releases.ts';
import { searchHistory } from '../../../spec-files/git-history.ts';
import type { LocatedSpec } from '../../../spec-files/spec-files.ts';
import type { SpecChoice } from './choose-spec.ts';

/** The images that `skep set-image` has written under `built` of a released stack, for a run that builds nothing. */

/** By Compose service: the images that the local entry names, and the controller's entry does not. */
export function unsentImagesOf(local: LocatedSpec, stack: string, { located }: ControllerFiles) {
  const deployed = entryIn(located, stack)?.built;
  return Object.entries(entryIn(local, stack)?.built ?? {}).filter(
    ([key, image]) => !isShippedImage(image) && image !== deployed?.[key],
  );
}

/** Sends those images if `skep push` would accept the spec. In any other clone, they may be older than the controller's. */
export async function withUnsentImages(
  choice: SpecChoice,
  stack: string,
  controller: ControllerFiles,
  paths: Paths,
  caller: Caller,
): Promise<SpecChoice> {
  const { kind, local, lines } = choice;
  const { set } = controller;
  // Before the entry had `released: true`, each run with --push wrote its digest there.
  const isLeftover = (image: string) => entryIn(local, stack)?.pushTo?.includes(image.replace(/(:[^/]+)?@.*/, ''));
  const images = unsentImagesOf(local, stack, controller).filter(([, image]) => !isLeftover(image));
  if (!set || images.length === 0 || (kind !== 'same' && kind !== 'newer')) return choice;
  const files = { ...set.pushed?.files, [projectPath(paths.specs, local.file.path)]: encodeFile(local.file.text) };
  const isAccepted = async () =>
    (await unseenPaths(local.document.name ?? '', set, files, paths, caller)).length === 0 || null;
  if (!(await searchHistory(dirname(local.file.path), isAccepted, caller)).found) return choice;
  const fields = images.map(([key, image]) => `  stacks.${stack}.built.${key}: ${image}`);
  const title = kind === 'same' ? [`Also sends ${local.file.shown}:`] : [];
  return { ...choice, kind: 'newer', images: Object.fromEntries(images), lines: [...title, ...lines, ...fields] };
}
