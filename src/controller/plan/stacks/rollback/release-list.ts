import { isSameJson } from '../../../../model/same-json.ts';
import type { HealthyRelease, StackRecord } from '../../../../model/stack-record.ts';

/**
 * How a stack's releases are stored. The record has a size limit, so all but the two newest have only the services that
 * differ from the next newer release. skep 0.7 reads those two.
 */

const STORED_WHOLE = 2;

type ByService = Pick<HealthyRelease, 'services' | 'verified' | 'images'>;

function only({ services, verified, images = {} }: ByService, isIncluded: (name: string) => boolean) {
  const pick = <T>(entries: Readonly<Record<string, T>>) =>
    Object.fromEntries(Object.entries(entries).filter(([name]) => isIncluded(name)));
  return { services: pick(services), verified: pick(verified), images: pick(images) };
}

/** Newest first. */
export function releasesOf(
  record: Pick<StackRecord, 'releases' | 'olderReleases'> | undefined,
): readonly HealthyRelease[] {
  const releases = [...(record?.releases ?? [])];
  for (const { without, ...release } of record?.olderReleases ?? []) {
    const newer = releases.at(-1) ?? release;
    const shared = only(newer, (name) => !(name in release.services) && !without.includes(name));
    releases.push({
      ...release,
      services: { ...shared.services, ...release.services },
      verified: { ...shared.verified, ...release.verified },
      images: { ...shared.images, ...release.images },
    });
  }
  return releases;
}

export function withReleases(
  { olderReleases: _, ...record }: StackRecord,
  releases: readonly HealthyRelease[],
): StackRecord {
  const entryOf = ({ services, verified, images }: ByService, name: string) => [
    services[name],
    verified[name] ?? null,
    images?.[name] ?? null,
  ];
  const olderReleases = releases.slice(STORED_WHOLE).map((release, i) => {
    const newer = releases[STORED_WHOLE + i - 1] ?? release;
    return {
      ...release,
      ...only(release, (name) => !isSameJson(entryOf(release, name), entryOf(newer, name))),
      without: Object.keys(newer.services).filter((name) => !(name in release.services)),
    };
  });
  return { ...record, releases: releases.slice(0, STORED_WHOLE), ...(olderReleases.length > 0 && { olderReleases }) };
}
