import { isShippedImage } from '../../../model/shipped-images.ts';
import type { ControllerFiles } from '../../../spec-files/delivery/release-store.ts';
import { entryIn } from '../../../spec-files/delivery/releases.ts';
import type { LocatedSpec } from '../../../spec-files/spec-files.ts';

/** The images that `skep set-image` has written under `built` of a released stack, for a run that builds nothing. */

/** By Compose service: the images that the local entry names, and the controller's entry does not. */
export function unsentImagesOf(local: LocatedSpec, stack: string, { located }: ControllerFiles) {
  const deployed = entryIn(located, stack)?.built;
  return Object.entries(entryIn(local, stack)?.built ?? {}).filter(
    ([key, image]) => !isShippedImage(image) && image !== deployed?.[key],
  );
}

/** Those of them that `skep set-image` wrote. Before the entry had `released: true`, each run with --push wrote its digest there. */
export const setImagesOf = (local: LocatedSpec, stack: string, controller: ControllerFiles) =>
  unsentImagesOf(local, stack, controller).filter(
    ([, image]) => !entryIn(local, stack)?.pushTo?.includes(image.replace(/(:[^/]+)?@.*/, '')),
  );
