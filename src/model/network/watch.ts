import type { SwarmExposure } from '../exposure/swarm-exposure.ts';
import type { SkippedCheck } from '../hosts/skipped-check.ts';
import type { MachineId, NodeId } from '../ids.ts';
import type { NetworkFault, PortStatus } from '../network.ts';
import type { LowNetwork } from './low-networks.ts';

/**
 * The combined result of several rounds of network probes. It is written to status files, so nothing in it may change
 * on every round.
 */
export interface NetworkView {
  /** The machines probed since their engines last started, whatever the result. An unanswered probe is not a fault. */
  readonly asked: readonly MachineId[];
  readonly faults: readonly TrackedFault[];
  /** The last result for each published port of each server in `asked`. A port without an entry is unknown there. */
  readonly ports?: readonly PortStatus[];
  /** The published ports that have ever answered, if any: see `answeredPortsAfter`. */
  readonly answeredPorts?: readonly string[];
  /**
   * The servers that were last probed while skep had them drained. Some faults, such as unencrypted traffic, show only
   * on a server with tasks. Omits servers that cannot run the probes.
   */
  readonly drained?: readonly NodeId[];
  /** True if the managers could not be queried for the last round, until skep stops waiting for them. */
  readonly isRetrying?: true;
  /** Networks that are running out of addresses, if any. */
  readonly low?: readonly LowNetwork[];
  /** Omitted if nothing is exposed. */
  readonly exposure?: SwarmExposure;
  /** The checks that cannot run, by machine. */
  readonly skipped?: Readonly<Record<string, readonly SkippedCheck[]>>;
}

/** A fault tracked across rounds of probes. */
export interface TrackedFault extends NetworkFault {
  /** When the fault was first detected, in ms since the epoch. */
  readonly since: number;
  /**
   * The number of rounds that detected the fault. Capped at the number that confirms it, which it reaches only with a
   * round late enough after the first: see `confirmationOf`.
   */
  readonly looks: number;
  /** True if the last round had no data on the fault, which may have cleared. */
  readonly isUnheard?: true;
}

/**
 * One round is unreliable: DNS lags behind tasks, and busy servers drop packets. Measured: 7 of 50 rounds during
 * updates, drains and scaling found something, and nothing lasted 12 s.
 */
function confirmationOf({ kind }: NetworkFault): { readonly rounds: number; readonly ms: number } {
  // This is read from the rules. The second round only rules out a network that was being removed.
  if (kind === 'TrafficUnencrypted') return { rounds: 2, ms: 0 };
  // Connectivity does not depend on when tasks start.
  return { rounds: 3, ms: kind === 'PacketsLost' ? 15_000 : 30_000 };
}

/** Whether the fault is confirmed. */
export function isFaultConfirmed(fault: TrackedFault, now: number): boolean {
  const { rounds, ms } = confirmationOf(fault);
  return fault.looks >= rounds && now - fault.since >= ms;
}

/** The confirmed fault that keeps a port from answering, if there is one. */
export const causeOf = (
  { cause }: PortStatus,
  faults: readonly TrackedFault[],
  now: number,
): TrackedFault | undefined => faults.find((fault) => fault.key === cause && isFaultConfirmed(fault, now));

/** An unconfirmed fault that cannot be probed is dropped after this long, because it keeps the probes frequent. */
const MAX_INCONCLUSIVE_MS = 300_000;

/**
 * Updates the tracked faults after a round of probes.
 * @param responded the servers that responded. A fault is carried over if none of its servers did
 * @param canDetect whether this round ran the check that finds a fault. If not, the fault is carried over, so that an
 * intermittent overload neither clears it nor restarts its confirmation
 */
export function updateTrackedFaults(
  previous: readonly TrackedFault[],
  detected: readonly NetworkFault[],
  responded: ReadonlySet<NodeId>,
  now: number,
  canDetect: (fault: NetworkFault) => boolean = () => true,
): readonly TrackedFault[] {
  const updated = detected.map((fault): TrackedFault => {
    const { since = now, looks = 0 } = previous.find(({ key }) => key === fault.key) ?? {};
    // Elapsed time alone proves nothing: the fault may have cleared since the last round.
    const { rounds, ms } = confirmationOf(fault);
    const maxRounds = now - since >= ms ? rounds : rounds - 1;
    return { ...fault, since, looks: Math.min(looks + 1, maxRounds) };
  });
  const isCarriedOver = (fault: TrackedFault): boolean =>
    (!fault.servers.some((server) => responded.has(server)) ||
      (!canDetect(fault) && (isFaultConfirmed(fault, now) || now - fault.since < MAX_INCONCLUSIVE_MS))) &&
    !detected.some(({ key }) => key === fault.key);
  return [...updated, ...previous.filter(isCarriedOver).map((fault): TrackedFault => ({ ...fault, isUnheard: true }))];
}

/**
 * Each server gets a full probe once a minute. These start during a reconciliation, and routine ones are 53 to 66 s
 * apart, so a probe must be due by then or it waits for the next.
 */
const PROBE_INTERVAL_MS = { min: 45_000, max: 120_000 } as const;
/** Between full probes: see `quickRequestOf`. */
const QUICK_PROBE_INTERVAL_MS = { min: 15_000, max: 30_000 } as const;
/** The interval while a fault is unconfirmed, or a server has not been probed yet. */
export const FAST_PROBE_INTERVAL_MS = 10_000;
/** The interval while a cut network or unencrypted traffic is unconfirmed. */
const URGENT_PROBE_INTERVAL_MS = { PacketsLost: 5_000, TrafficUnencrypted: 1_000 } as const;
/** Full and quick probes each use at most 0.5% of a core, unless that would exceed their maximum interval. */
const CPU_SHARE = 200;

const intervalFor = (cpuMs: number, { min, max }: { readonly min: number; readonly max: number }): number =>
  Math.min(Math.max(min, cpuMs * CPU_SHARE), max);

/**
 * The delay before the next round of full probes.
 * @param cpuMs the CPU time that the last round used on a server
 * @param isPartial whether a server has not been probed yet
 */
export function nextProbeDelay(faults: readonly TrackedFault[], cpuMs: number, now: number, isPartial = false): number {
  const delays = faults.flatMap((fault) => {
    if (isFaultConfirmed(fault, now)) return [];
    const { kind, isUnheard } = fault;
    const isUrgent = !isUnheard && (kind === 'PacketsLost' || kind === 'TrafficUnencrypted');
    return isUrgent ? URGENT_PROBE_INTERVAL_MS[kind] : FAST_PROBE_INTERVAL_MS;
  });
  return Math.min(...delays, isPartial ? FAST_PROBE_INTERVAL_MS : intervalFor(cpuMs, PROBE_INTERVAL_MS));
}

/** @param cpuMs the CPU time that the last quick probe used on a server */
export const nextQuickProbeDelay = (cpuMs: number): number => intervalFor(cpuMs, QUICK_PROBE_INTERVAL_MS);
