import { hasDigest, parseImageName, withDefaultTag } from '../model/image-reference.ts';
import { isShippedImage } from '../model/shipped-images.ts';
import { STACK_IMAGE_LABEL } from '../model/stack.ts';
import { LABEL } from '../model/swarm/labels.ts';
import type { StackFile } from './stack-file.ts';

/** Validates image references, and inspects the images that Docker resolved for running services. Pure. */

/** Returns why Docker would reject the image reference, or null if it is valid. */
export function imageProblem(image: string): string | null {
  const { repository, tag } = parseImageName(image);
  if (/[A-Z]/.test(repository)) return 'the repository name must be lowercase';
  const isValidName = repository.split('/').every((part) => /^[a-z\d]+((\.|__?|-+)[a-z\d]+)*$/.test(part));
  return isValidName && /^\w[\w.-]{0,127}$/.test(tag) ? null : 'invalid reference format';
}

export interface RunningService {
  readonly Spec: {
    readonly Name: string;
    readonly Labels?: Readonly<Record<string, string>>;
    readonly TaskTemplate: {
      readonly ContainerSpec?: { readonly Image?: string };
      readonly Placement?: { readonly Platforms?: readonly unknown[] | null };
    };
    readonly EndpointSpec?: {
      readonly Ports?: readonly { readonly PublishedPort?: number; readonly Protocol?: string }[];
    };
  };
}

const DIGEST = /@sha256:[0-9a-f]+$/;

/**
 * Returns service → image with digest, for the services whose image is unchanged.
 * Docker drops an image's platform list unless it queries the registry again, and then schedules tasks on nodes that
 * cannot run them. Querying for the running digest preserves the list without changing the image.
 * @param isResolved the client resolves every tag in this deployment, so each service must name its digest to keep it
 */
export function runningDigests(
  stack: string,
  { services }: StackFile,
  running: readonly RunningService[],
  isResolved = false,
): Readonly<Record<string, string>> {
  const entries = Object.entries(services).flatMap(([key, { image = '' }]) => {
    const { Labels = {}, TaskTemplate } = running.find(({ Spec }) => Spec.Name === `${stack}_${key}`)?.Spec ?? {};
    const { ContainerSpec: { Image = '' } = {}, Placement } = TaskTemplate ?? {};
    const isSame = (Labels[LABEL.image] ?? Labels[STACK_IMAGE_LABEL]) === image;
    const needsDigest = isResolved || LABEL.image in Labels || Placement?.Platforms?.length;
    return isSame && DIGEST.test(Image) && needsDigest ? [[`${stack}_${key}`, Image]] : [];
  });
  return Object.fromEntries(entries);
}

/** Whether a registry could give the name another image. */
const isTag = (image: string | undefined): image is string => !!image && !hasDigest(image) && !isShippedImage(image);

/** The images without a digest, as written in the file. */
export const tagsIn = ({ services }: StackFile): readonly string[] => [
  ...new Set(Object.values(services).flatMap(({ image }) => (isTag(image) ? image : []))),
];

/** Returns the file with its tags pinned to these digests. */
export function withDigestsOf(file: StackFile, digests: Readonly<Record<string, string>>): StackFile {
  const services = Object.entries(file.services).map(([key, service]) => {
    const { image = '' } = service;
    const digest = digests[image];
    // Docker also adds the default tag. Matching that avoids restarting a service that already runs this image.
    const tagged = withDefaultTag(image);
    return [key, digest === undefined ? service : { ...service, image: `${tagged}@${digest}` }] as const;
  });
  return { ...file, services: Object.fromEntries(services) };
}

/** A warning about services whose image has no digest. */
export function missingDigestWarnings(services: readonly RunningService[]): readonly string[] {
  const names = services.flatMap(({ Spec: { Name, TaskTemplate } }) =>
    isTag(TaskTemplate.ContainerSpec?.Image) ? Name : [],
  );
  if (names.length === 0) return [];
  return [
    `no registry returned a digest for the image of ${names.sort().join(', ')}: nodes may run different versions`,
  ];
}
