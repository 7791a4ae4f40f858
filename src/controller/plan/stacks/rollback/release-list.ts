import { isSameJson } from '../../../../model/same-json.ts';
import { isShippedImage } from '../../../../model/shipped-images.ts';
import type { HealthyRelease, StackRecord } from '../../../../model/stack-record.ts';

/**
 * How a stack's releases, the healthy deployments to which it can be rolled back, are stored. The record has a size
 * limit, so all but the two newest have only the services that differ from the next newer release. skep 0.7 reads those
 * two.
 */

const STORED_WHOLE = 2;

type ByService = Pick<HealthyRelease, 'services' | 'verified' | 'images'>;

/** Restricts a release's per-service fields to the services that `isIncluded` accepts. */
function pickServices({ services, verified, images = {} }: ByService, isIncluded: (name: string) => boolean) {
  const pick = <T>(entries: Readonly<Record<string, T>>) =>
    Object.fromEntries(Object.entries(entries).filter(([name]) => isIncluded(name)));
  return { services: pick(services), verified: pick(verified), images: pick(images) };
}

/**
 * The stack's healthy releases, newest first. Fills in the services that an older one shares with the next newer one.
 */
export function releasesOf(
  record: Pick<StackRecord, 'releases' | 'olderReleases'> | undefined,
): readonly HealthyRelease[] {
  const releases = [...(record?.releases ?? [])];
  for (const { without, ...release } of record?.olderReleases ?? []) {
    const newer = releases.at(-1) ?? release;
    const shared = pickServices(newer, (name) => !(name in release.services) && !without.includes(name));
    releases.push({
      ...release,
      services: { ...shared.services, ...release.services },
      verified: { ...shared.verified, ...release.verified },
      images: { ...shared.images, ...release.images },
    });
  }
  return releases;
}

/**
 * The record's `droppedImages` field, which tells the nodes' cleanup that built images are no longer needed: those of
 * the releases that `next` omits, each with the time of the release that followed it. False if there are none.
 */
function droppedImagesOf(previous: readonly HealthyRelease[], next: readonly HealthyRelease[]) {
  const entries = previous.flatMap(({ hash, at, images = {} }, i) => {
    const supersededAt = Math.max(at, (previous[i - 1] ?? next[0])?.at ?? 0);
    const built = next.some((release) => release.hash === hash) ? [] : Object.values(images).filter(isShippedImage);
    return built.map((image) => [image, supersededAt] as const);
  });
  return entries.length > 0 && { droppedImages: Object.fromEntries(entries.toReversed()) };
}

/**
 * Stores `releases`, newest first, in the record; `releasesOf` reads them back. Also records the images of the releases
 * that leave the list, so that the next controller can remove them too.
 */
export function withReleases(previous: StackRecord, releases: readonly HealthyRelease[]): StackRecord {
  const { olderReleases: _, ...record } = { ...previous, ...droppedImagesOf(releasesOf(previous), releases) };
  const entryOf = ({ services, verified, images }: ByService, name: string) => [
    services[name],
    verified[name] ?? null,
    images?.[name] ?? null,
  ];
  const olderReleases = releases.slice(STORED_WHOLE).map((release, i) => {
    const newer = releases[STORED_WHOLE + i - 1] ?? release;
    const differing = pickServices(release, (name) => !isSameJson(entryOf(release, name), entryOf(newer, name)));
    const addedByNewer = Object.keys(newer.services).filter((name) => !(name in release.services));
    return { ...release, ...differing, without: addedByNewer };
  });
  return { ...record, releases: releases.slice(0, STORED_WHOLE), ...(olderReleases.length > 0 && { olderReleases }) };
}
