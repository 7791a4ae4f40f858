import { DISABLE_LIVE_RESTORE, ON_SERVER } from '../../../model/commands.ts';
import { compareVersions, describeEngineBug, isInReleaseRange } from '../../../model/swarm/engine-bugs.ts';

/** What skep knows about a host before it changes the host's engine. */
export interface EngineFacts {
  /** The running version. Null if no engine is running. */
  readonly runs: string | null;
  /** The version that apt would install. Null if Docker's own repository must be queried first. */
  readonly offered: string | null;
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
export function parseFacts(words: string, now: number): EngineFacts | null {
  const [time, offer, runs = '-', driver = '', live, encrypted = ''] = words.split(' ');
  if (!time || offer === undefined) return null;
  return {
    runs: runs === '-' ? null : numbersOf(runs),
    // Package name, epoch and version: docker-ce:5:28.5.2-1~debian.12~bookworm
    offered: numbersOf(offer.replace(/^[^:]*:(\d+:)?/, '')),
    driver,
    liveRestore: live === 'true',
    encrypted: encrypted === '' ? [] : encrypted.split(','),
    aheadMs: Number(time) * 1_000 - now,
  };
}

/** The numeric prefix of a version such as `28.5.2+dfsg4`, or null if there is none. */
const numbersOf = (version: string): string | null => /^\d+(\.\d+)*/.exec(version)?.[0] ?? null;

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
  runs,
  offered,
  driver,
  liveRestore,
  encrypted,
  aheadMs,
}: EngineFacts): string | null {
  if (Math.abs(aheadMs) > MAX_CLOCK_SKEW_MS) {
    const far = `${Math.round(Math.abs(aheadMs) / 60_000)} min ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
    return `the host's clock is ${far} that of skep, which breaks certificate validation: run ${ON_SERVER.setClock()} on the machine with the wrong time`;
  }
  if (liveRestore)
    return `live-restore is enabled, and an engine in a swarm does not start with that setting: ${DISABLE_LIVE_RESTORE}`;
  if (offered === null) return null;
  if (runs !== null && compareVersions(offered, runs) < 0)
    return `the host runs ${runs}, and Docker cannot be downgraded to ${offered} with its existing data: specify ${runs} or newer`;
  const harm = runs === offered ? null : describeEngineBug(offered);
  if (harm !== null) return harm;
  const removed = REMOVED_DRIVERS[driver];
  if (removed !== undefined && compareVersions(offered, removed) >= 0)
    return `the host uses the ${driver} storage driver, which Docker ${removed} removed: drain the node, write "storage-driver": "overlay2" into /etc/docker/daemon.json, then run: ${ON_SERVER.restartEngine()}`;
  const hasOtherKeys = (version: string): boolean =>
    INCOMPATIBLE_ENCRYPTION_RELEASES.some((each) => isInReleaseRange(each, version));
  const [network] = encrypted;
  if (network !== undefined && runs !== null && hasOtherKeys(offered) && !hasOtherKeys(runs))
    return `Docker ${offered} cannot exchange traffic on the encrypted network ${network} with hosts that still run ${runs}: specify 29.7.0 or newer, or a 28 release from 28.3 on`;
  return null;
}
