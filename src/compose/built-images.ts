import { resolve } from 'node:path';
import { durationMs } from '../model/cluster-spec/duration.ts';
import type { ImageCheck, StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import { masksSource } from '../model/data/source-mask.ts';
import { withDefaultTag } from '../model/image-reference.ts';
import { isShippedImage, shippedArchOf } from '../model/shipped-images.ts';
import { LABEL } from '../model/swarm/labels.ts';
import { type Build, buildOf } from './project/build.ts';
import { isWithin } from './project/entries.ts';
import type { Project } from './project/load-project.ts';
import type { Reader } from './project/reader.ts';
import type { ComposeMount, ProjectService } from './project/schema.ts';

/** Applies the `built` and `imageChecks` of a stack's entry to its project. Pure. */

export const buildIn = ({ services }: Project, key: string): Build | undefined => buildOf(services.get(key)?.value);

/** The names under which Compose may have tagged the image of a service with `build`. */
export const builtNamesOf = (
  project: Project,
  stack: string,
  key: string,
  service?: ProjectService,
): readonly string[] => (service?.image ? [service.image] : [`${project.name ?? stack}-${key}`, `${stack}-${key}`]);

/** The service whose `build` produces this service's image: itself, or one whose image it names. */
export function builderOf(project: Project, stack: string, key: string): string | undefined {
  if (buildIn(project, key)) return key;
  const { image } = project.services.get(key)?.value ?? {};
  return [...project.services].find(([other, { value }]) => {
    const names = builtNamesOf(project, stack, other, value);
    return image && buildIn(project, other) && names.map(withDefaultTag).includes(withDefaultTag(image));
  })?.[0];
}

/** Whether the service's file replaces its image's `HEALTHCHECK`, or turns it off. */
export const overridesImageCheck = ({ healthcheck }: ProjectService): boolean =>
  healthcheck?.test !== undefined || healthcheck?.disable === true;

const healthcheckOf = ({
  test,
  interval,
  timeout,
  startPeriod,
  retries,
}: ImageCheck): ProjectService['healthcheck'] => ({
  test,
  ...(interval && { interval: durationMs(interval) }),
  ...(timeout && { timeout: durationMs(timeout) }),
  ...(startPeriod && { start_period: durationMs(startPeriod) }),
  ...(retries && { retries }),
});

/** Returns the project as if its files named the built images. Other services stay as they are. */
export function withBuiltImages(
  project: Project,
  {
    name,
    released,
    built = {},
    data = [],
    imageChecks = {},
  }: Pick<StackDeclaration, 'name' | 'released' | 'built' | 'data' | 'imageChecks'>,
  reader?: Pick<Reader, 'warnings' | 'refuse'>,
): Project {
  const services = [...project.services].map(([key, item]) => {
    const image = Object.hasOwn(built, key) ? built[key] : undefined;
    if (image === undefined) return [key, item] as const;
    const warn = (field: string, message: string, word?: string): void =>
      void reader?.warnings.add(`${project.locate(['services', key, field], word)}: ${key}: ${message}`);
    const { context } = buildIn(project, builderOf(project, name, key) ?? '') ?? {};
    // `skep set-image` cannot edit the Compose files of a release.
    if (context === undefined && released && !isShippedImage(image))
      return [key, { ...item, value: { ...item.value, image } }] as const;
    if (context === undefined) {
      warn('image', "no service builds this image, so it is pulled: remove it from built in the stack's entry");
      return [key, item] as const;
    }
    const { build: _, pull_policy: __, volumes = [], ...rest } = item.value;
    // A read-only subdirectory, such as ./nginx, is usually configuration that the Dockerfile does not copy.
    const isData = data.some((path) => isWithin(resolve(project.directory, path), context));
    const sourceBinds = volumes.filter(
      ({ isRelative, source, read_only: isReadOnly }) =>
        isRelative && source === context && !isData && (!isReadOnly || isWithin(context, project.directory)),
    );
    for (const { target } of sourceBinds)
      warn(
        'volumes',
        `its build context is not mounted at ${target}, so it has only the files that its Dockerfile copies there, and what it writes there is lost with each task: mount a named volume for a database or uploads`,
        target,
      );
    const dataDirectory = volumes.find(({ target }) => /^\/var\/lib\/(postgresql|mysql)(\/|$)/.test(target))?.target;
    if (dataDirectory && rest.deploy?.labels?.[LABEL.backup] === undefined)
      warn(
        'volumes',
        `skep recognizes a database by the name of its image, which a built one lacks: to back it up, set ${LABEL.backup} to postgres or mysql under deploy.labels`,
        dataDirectory,
      );
    const dropped = sourceBinds.map(({ target }) => target);
    const isMask = ({ type, source, target }: ComposeMount): boolean =>
      type === 'volume' && !source && masksSource(target, dropped);
    const kept = volumes.filter((mount) => !sourceBinds.includes(mount) && !isMask(mount));
    for (const { type, source, target } of kept) {
      const covered = sourceBinds.find((bind) => isWithin(target, bind.target));
      const isBelow = type === 'volume' && sourceBinds.some((bind) => isWithin(bind.target, target));
      if (covered)
        reader?.refuse(
          project.locate(['services', key, 'volumes'], target),
          'service',
          key,
          `the mount at ${target} would hide the code that each new image has at ${covered.target}: list its volumes under "volumes: !override" in compose.skep.yaml, with only the directories that have data`,
        );
      else if (isBelow && (!source || masksSource(target, dropped)))
        warn(
          'volumes',
          `the volume at ${target} keeps its files when the image changes: if it has code or dependencies, leave it out with "volumes: !override" in compose.skep.yaml`,
          target,
        );
    }
    const check = Object.hasOwn(imageChecks, key) ? imageChecks[key] : undefined;
    const value: ProjectService = {
      ...rest,
      image,
      volumes: kept,
      ...(check && !overridesImageCheck(rest) && { healthcheck: { ...healthcheckOf(check), ...rest.healthcheck } }),
      // Swarm learns an image's platforms only from a registry.
      ...(isShippedImage(image) && { platform: `linux/${shippedArchOf(image)}` }),
    };
    return [key, { ...item, value }] as const;
  });
  return { ...project, services: new Map(services) };
}
