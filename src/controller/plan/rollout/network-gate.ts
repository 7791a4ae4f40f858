import { SKEP } from '../../../model/commands.ts';
import { clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { formatList } from '../../../model/network/detect-faults.ts';
import { isFaultConfirmed, type TrackedFault } from '../../../model/network/watch.ts';
import { isPathFault } from '../../../model/network.ts';
import type { Wait } from '../../../model/plan.ts';
import type { Rollout } from '../../../model/record.ts';
import { confirmedFaults, isOutage, remedyForFault } from '../network-faults.ts';
import { type LiveSituation, SLOW_RECHECK_MS } from '../situation.ts';
import { nodesToProbe } from './expected-ports.ts';
import { forcedRolloutIntent } from './pace.ts';
import { portsBlockingRollout } from './port-gate.ts';

/**
 * Network checks between the nodes of a rollout. A fault is confirmed once it has lasted long enough to count. A
 * rollout is `fresh` until it touches a node, and `rollout.weak` lists the problems that predate it.
 */

/** After this long, the wait for a fault to clear becomes a hold that needs an operator. */
export const NETWORK_WAIT_TIMEOUT_MS = 60_000;
/** The longest wait for conclusive probes before each node. Inconclusive ones prove no fault. */
const PROBE_WAIT_TIMEOUT_MS = 180_000;

/** Faults of a server's kernel or firewall. They affect virtual IPs and encryption even if no port is published. */
const HOST_FAULTS: readonly TrackedFault['kind'][] = [
  'IpvsUnavailable',
  'FirewallRulesMissing',
  'ForwardingDisabled',
  'TrafficUnencrypted',
];

/**
 * The outages, confirmed or not, that count against the rollout because they do not predate it. After
 * `skep rollout --now`, only `HOST_FAULTS` that began after that command count, so that skipping a maintenance window
 * does not let a bad kernel reach every node.
 */
function newOutages({ infrastructure, record }: LiveSituation, rollout: Rollout | null): readonly TrackedFault[] {
  const forcedAt = forcedRolloutIntent(record)?.at;
  return (infrastructure.network?.faults ?? []).filter(
    (fault) =>
      isOutage(fault) &&
      !rollout?.weak.includes(fault.key) &&
      (forcedAt === undefined || (HOST_FAULTS.includes(fault.kind) && fault.since > forcedAt)),
  );
}

/**
 * The new faults that keep a server drained after its upgrade or reboot: packet loss between servers, and
 * `HOST_FAULTS`. The latter are ignored in a single-node swarm, where tasks have nowhere else to run.
 */
export const faultsBlockingReturn = (situation: LiveSituation): readonly TrackedFault[] =>
  newOutages(situation, situation.record.rollout).filter(
    (fault) => isPathFault(fault) || (HOST_FAULTS.includes(fault.kind) && situation.swarm.members.length > 1),
  );

/**
 * Adds the confirmed outages to those that the rollout ignores (`weak`), until it has touched a node. An outage that is
 * confirmed before the first node is touched is not the rollout's doing.
 */
export function withPriorOutages(rollout: Rollout, { infrastructure, now }: LiveSituation): Rollout {
  if (rollout.state !== 'fresh') return rollout;
  const keys = confirmedFaults(infrastructure, now).flatMap((fault) => (isOutage(fault) ? fault.key : []));
  return { ...rollout, weak: [...new Set([...rollout.weak, ...keys])] };
}

/**
 * Why the network does not let the rollout touch its next node or complete: a published port no longer answers, a
 * forced rollout has a new outage, or probes are still pending. Null if it may proceed. A single-node swarm has only
 * its ports checked.
 * @param rollout the state after this reconciliation
 */
export function networkBlockingRollout(situation: LiveSituation, rollout: Rollout): Wait | Hold | null {
  const ports = portsBlockingRollout(situation);
  if (ports || situation.swarm.members.length < 2) return ports;
  return forcedRolloutBlocker(situation, rollout) ?? pendingProbeWait(situation, rollout);
}

/**
 * The wait, and later the hold, for a confirmed new outage during `skep rollout --now`. Null if there is none. In a
 * rollout that is not forced, a confirmed outage is a regression: see `rolloutHealthOf`.
 */
function forcedRolloutBlocker(situation: LiveSituation, rollout: Rollout): Wait | Hold | null {
  const { record, swarm, now } = situation;
  if (forcedRolloutIntent(record) === null) return null;
  const fault = newOutages(situation, rollout).find((candidate) => isFaultConfirmed(candidate, now));
  if (!fault) return null;
  if (now - fault.since < NETWORK_WAIT_TIMEOUT_MS)
    return { what: `the rollout continues once the network check passes: ${fault.saw}`, recheckMs: SLOW_RECHECK_MS };
  const nameOf = (node: string): string => swarm.members.find(({ id }) => id === node)?.hostname ?? node;
  return {
    reason: 'CanaryFailed',
    what: 'continue the rollout',
    why: fault.saw,
    ...clearedBy(
      ...remedyForFault(record.cluster, fault, nameOf),
      commandStep('or, to continue anyway: ', SKEP.rolloutNow(record.cluster)),
    ),
    ask: 'rollout',
  };
}

/**
 * The wait until the network probes describe the swarm as it is now: for a baseline before the first node, and after
 * each node. Null once every node is probed and no new fault awaits confirmation. Also null without probes, in a
 * forecast, and after `PROBE_WAIT_TIMEOUT_MS`.
 */
function pendingProbeWait(situation: LiveSituation, rollout: Rollout): Wait | null {
  const { infrastructure, swarm, facts, now } = situation;
  const { network } = infrastructure;
  if (network === undefined || facts.isForecast || now - rollout.since >= PROBE_WAIT_TIMEOUT_MS) return null;
  const unprobed = nodesToProbe(situation).flatMap(({ machine, member }) => {
    const isReactivated = member !== null && member.availability !== 'drain' && network.drained?.includes(member.id);
    return network.isRetrying || isReactivated || !network.asked.includes(machine.id) ? [machine.id] : [];
  });
  if (unprobed.length > 0)
    return { what: `probing the network of ${formatList(unprobed)}`, recheckMs: SLOW_RECHECK_MS };
  const suspected = newOutages(situation, rollout).find((fault) => !fault.isUnheard && !isFaultConfirmed(fault, now));
  if (!suspected) return null;
  // Probes of a node fail between its termination and the moment when the managers notice that.
  const isPresent = (server: string): boolean =>
    swarm.members.some(({ id, state }) => id === server && state === 'ready');
  const what = suspected.servers.every(isPresent)
    ? `checking a possible network fault: ${suspected.saw}`
    : 'probing the network again, because a node left during the last probe';
  return { what, recheckMs: SLOW_RECHECK_MS };
}
