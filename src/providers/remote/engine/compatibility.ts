import { compareVersions } from '../../../base/versions.ts';
import { DISABLE_LIVE_RESTORE, ON_SERVER } from '../../../model/commands.ts';
import { describeEngineBug, isInReleaseRange } from '../../../model/swarm/engine-bugs.ts';

/** What skep knows about a host before it changes the host's engine. */
export interface CompatibilityFacts {
  /** The running version. Null if no engine is running. */
  readonly runningVersion: string | null;
  /** The version that apt would install. Null if Docker's own repository must be queried first. */
  readonly offeredVersion: string | null;
  readonly driver: string;
  readonly liveRestore: boolean;
  /** Overlay networks with the option `encrypted`. */
  readonly encrypted: readonly string[];
  /** How far the host's clock is ahead of skep's, in ms. Negative if it is behind. */
  readonly aheadMs: number;
}

/**
 * Parses the fields that `checkScript` prints after `facts`. Returns null if an upgrade is already running.
 * @param now when the output arrived, in ms since the epoch
 */
export function parseFacts(text: string, now: number): CompatibilityFacts | null {
  const [time, offer, running = '-', driver = '', liveRestore, encrypted = ''] = text.split(' ');
  if (!time || offer === undefined) return null;
  return {
    runningVersion: running === '-' ? null : numericVersion(running),
    // Package name, epoch and version: docker-ce:5:28.5.2-1~debian.12~bookworm
    offeredVersion: numericVersion(offer.replace(/^[^:]*:(\d+:)?/, '')),
    driver,
    liveRestore: liveRestore === 'true',
    encrypted: encrypted === '' ? [] : encrypted.split(','),
    aheadMs: Number(time) * 1_000 - now,
  };
}

/** The numeric prefix of a version such as `28.5.2+dfsg4`, or null if there is none. */
const numericVersion = (version: string): string | null => /^\d+(\.\d+)*/.exec(version)?.[0] ?? null;

/**
 * Swarm certificates are backdated by one hour, so a host whose clock is further behind rejects them all. This limit is
 * well below that.
 */
const MAX_CLOCK_SKEW_MS = 300_000;

/** The Docker version that removed each storage driver (docs.docker.com/engine/deprecated). */
const REMOVED_DRIVERS: Readonly<Record<string, string>> = { aufs: '24', overlay: '24', devicemapper: '25' };

/**
 * These releases cannot exchange traffic with any other release on encrypted overlay networks (Docker 29.2.1 release
 * notes).
 */
const INCOMPATIBLE_ENCRYPTION_RELEASES = [
  { from: '25.0.13', until: '25.0.15' },
  { from: '28.2.2', until: '28.3.0' },
  { from: '29.0.0', until: '29.2.1' },
];

/** Describes what would break with the desired engine, and the remediation. Null if there is no known problem. */
export function findIncompatibility({
  runningVersion,
  offeredVersion,
  driver,
  liveRestore,
  encrypted,
  aheadMs,
}: CompatibilityFacts): string | null {
  if (Math.abs(aheadMs) > MAX_CLOCK_SKEW_MS) {
    const skew = `${Math.round(Math.abs(aheadMs) / 60_000)} min ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
    return `the host's clock is ${skew} that of skep, which breaks certificate validation: run ${ON_SERVER.enableNtp()} on the machine with the wrong time`;
  }
  if (liveRestore)
    return `live-restore is enabled, and an engine in a swarm does not start with that setting: ${DISABLE_LIVE_RESTORE}`;
  if (offeredVersion === null) return null;
  if (runningVersion !== null && compareVersions(offeredVersion, runningVersion) < 0)
    return `the host runs ${runningVersion}, and Docker cannot be downgraded to ${offeredVersion} with its existing data: specify ${runningVersion} or newer`;
  const knownBug = runningVersion === offeredVersion ? null : describeEngineBug(offeredVersion);
  if (knownBug !== null) return knownBug;
  const removedIn = REMOVED_DRIVERS[driver];
  if (removedIn !== undefined && compareVersions(offeredVersion, removedIn) >= 0)
    return `the host uses the ${driver} storage driver, which Docker ${removedIn} removed: drain the node, write "storage-driver": "overlay2" into /etc/docker/daemon.json, then run: ${ON_SERVER.restartEngine()}`;
  const hasIncompatibleEncryption = (version: string): boolean =>
    INCOMPATIBLE_ENCRYPTION_RELEASES.some((range) => isInReleaseRange(range, version));
  const [network] = encrypted;
  if (
    network !== undefined &&
    runningVersion !== null &&
    hasIncompatibleEncryption(offeredVersion) &&
    !hasIncompatibleEncryption(runningVersion)
  )
    return `Docker ${offeredVersion} cannot exchange traffic on the encrypted network ${network} with hosts that still run ${runningVersion}: specify 29.7.0 or newer, or a 28 release from 28.3 on`;
  return null;
}
