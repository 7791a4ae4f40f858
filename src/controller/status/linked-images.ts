import { imageHiderOf, servicesWithHiddenImage } from '../../model/linked-images.ts';
import type { Observed } from '../../model/observed.ts';
import { mapStrings } from '../../model/spec-secrets.ts';
import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';
import type { StatusInput } from './status-input.ts';

/** The declared, deployed and earlier images of the services that take theirs from a link that leaves the checkout. */
export function linkedImagesOf({ stacks = [], swarm, record }: Observed, before: StatusFile | null): readonly string[] {
  return stacks.flatMap(({ name: stack, desired, linkedServices = [] }) => {
    // Invalid files do not tell which services those are.
    const names = desired?.ok
      ? linkedServices
      : servicesWithHiddenImage(before?.status.stacks?.filter(({ name }) => name === stack));
    if (names.length === 0) return [];
    const services = [...(desired?.ok ? desired.value.services : []), ...((swarm.ok && swarm.value?.services) || [])];
    const { deployment, releases = [], olderReleases = [] } = (record.ok && record.value?.deployments?.[stack]) || {};
    return names.flatMap((name) =>
      [
        ...services.map((service) => service.name === name && service.image),
        ...Object.values(deployment?.services?.[name]?.image ?? {}),
        ...[...releases, ...olderReleases].map(({ images }) => images?.[name]),
      ].flatMap((image) => image || []),
    );
  });
}

/** The observation keeps the images, because `skep plan --observed` compares the files with it. */
export function withoutLinkedImages(status: ClusterStatus, { observed, before }: StatusInput): ClusterStatus {
  const images = linkedImagesOf(observed, before);
  if (images.length === 0) return status;
  return { ...mapStrings({ ...status, observation: null }, '', imageHiderOf(images)), observation: status.observation };
}
