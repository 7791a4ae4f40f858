import { badInput } from '../../base/exit.ts';
import { builderOf, buildIn } from '../../compose/built-images.ts';
import type { Project } from '../../compose/project/load-project.ts';
import { splitImage, withoutDigest } from '../../model/image-reference.ts';
import { isShippedImage, shippedImageName } from '../../model/shipped-images.ts';
import type { CheckoutScan } from './build/scan-checkout.ts';
import type { LocatedProject } from './locate-project.ts';

/** Which services `skep deploy` builds. Pure. */

/** The options `--build`, `--push` and `--no-build`. */
export type BuildMode = 'build' | 'push' | 'none';

export interface BuildTarget {
  /** The service whose `build` section this is. */
  readonly key: string;
  /** The services that get the image. */
  readonly services: readonly string[];
  /** The name under which the image goes to a registry. If omitted, it is sent to the nodes. */
  readonly pushTo?: string;
}

export interface BuildPlan {
  readonly targets: readonly BuildTarget[];
  /** The entry's `built` until the targets are built: the last run's images, or else a placeholder. */
  readonly built: Readonly<Record<string, string>>;
  /** The entry's `pushTo`. A digest under `built` is no consent to push, because `skep set-image` writes one too. */
  readonly pushTo: readonly string[];
  /** For the plan: the privileges that each build has had. Omitted until the targets are built. */
  readonly privileges?: readonly string[];
  /** Omitted until the targets are built. */
  readonly checkout?: CheckoutScan;
}

/** Stands for the digest of an image until it has been pushed. */
export const UNKNOWN_DIGEST = `sha256:${'0'.repeat(64)}`;

/**
 * Keeps the images that `skep set-image` gave to the pulled services of a release, unless their Compose image has changed.
 * @param previous the project and the `built` of the current release
 * @param newer the images that the controller does not have yet
 */
export function withSetImages(
  builds: BuildPlan,
  project: Project,
  previous: { readonly project: Project; readonly built: BuildPlan['built'] },
  newer: BuildPlan['built'] = {},
): BuildPlan {
  const isKept = ([key, image]: readonly [string, string]): boolean => {
    const written = project.services.get(key)?.value.image;
    const isSame = written !== undefined && written === previous.project.services.get(key)?.value.image;
    return isSame && !isShippedImage(image);
  };
  return {
    ...builds,
    built: { ...Object.fromEntries(Object.entries(previous.built).filter(isKept)), ...builds.built, ...newer },
  };
}

export function chooseBuilds(
  project: Project,
  { name, existing }: Pick<LocatedProject, 'name' | 'existing'>,
  mode: BuildMode | undefined,
): BuildPlan {
  const recorded = new Map(Object.entries(existing?.built ?? {}));
  const keys = [...project.services.keys()];
  const imageOf = (key: string) => project.services.get(key)?.value.image;
  const builders = keys.filter((key) => buildIn(project, key));
  function isChosen(key: string): boolean {
    const image = imageOf(key);
    if (!image || recorded.has(key) || mode === 'build') return true;
    if (builders.some((other) => recorded.has(other) && imageOf(other) === image)) return true;
    // Published products have `build` next to the vendor's image, which Compose pulls.
    const policy = project.services.get(key)?.value.pull_policy;
    return !existing && (!image.includes('/') || policy === 'build' || policy === 'never');
  }
  function pushTargetOf(key: string): string | undefined {
    const image = withoutDigest(imageOf(key) ?? '');
    if (!image.includes('/')) return undefined;
    return mode === 'push' || (recorded.has(key) && existing?.pushTo?.includes(splitImage(image).name))
      ? image
      : undefined;
  }
  const targets = builders.flatMap((key): readonly BuildTarget[] => {
    const pushTo = pushTargetOf(key);
    if (pushTo === undefined && !isChosen(key)) return [];
    const services = keys.filter((other) => builderOf(project, name, other) === key);
    return [{ key, services, ...(pushTo && { pushTo }) }];
  });
  if (mode === 'push' && builders.length > 0 && targets.every(({ pushTo }) => pushTo === undefined))
    throw badInput(
      `--push needs a registry's name in image, such as registry.example.com/${builders[0]}, for a service with build. Nothing was written.`,
    );
  const placeholder = mode === 'none' ? undefined : shippedImageName(name, 'amd64', '0'.repeat(16));
  const built = targets.flatMap(({ key: builder, services }) =>
    services.flatMap((key) => {
      const image = recorded.get(key) ?? recorded.get(builder) ?? placeholder;
      return image === undefined ? [] : [[key, image] as const];
    }),
  );
  const repositories = targets.flatMap(({ pushTo }) => (pushTo ? splitImage(pushTo).name : []));
  const pushTo = [...new Set([...(existing?.pushTo ?? []), ...repositories])];
  return { targets: mode === 'none' ? [] : targets, built: Object.fromEntries(built), pushTo };
}
