import { compareMinors, isNewerMinor, minorOf } from '../../base/versions.ts';

/** How long all copies must have run a minor version before the record is written for it. Until then, rollback works. */
export const VERSION_PROBATION_MS = 10 * 60_000;

/**
 * Chooses the `writer` of the cluster record. An older skep cannot manage a record with a newer writer, so the writer
 * rises only when no copy, and no rollback, needs the older one.
 * @returns a function of the record's writer, the versions of all copies and the monotonic time
 */
export function createWriterChoice(): (recorded: string, versions: readonly string[], now: number) => string {
  let oldest: { readonly minor: string; readonly since: number } | null = null;
  return (recorded, versions, now) => {
    const [minor = recorded] = versions.map(minorOf).sort(compareMinors);
    if (oldest?.minor !== minor) oldest = { minor, since: now };
    return now - oldest.since >= VERSION_PROBATION_MS && isNewerMinor(minor, recorded) ? minor : recorded;
  };
}
