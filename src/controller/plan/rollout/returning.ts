import { SKEP } from '../../../model/commands.ts';
import { clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { isFaultConfirmed } from '../../../model/network/watch.ts';
import type { Wait } from '../../../model/plan.ts';
import { remedyForFault } from '../network-faults.ts';
import { intentOf, type Node } from '../nodes.ts';
import { type LiveSituation, type PartialPlan, SLOW_RECHECK_MS } from '../situation.ts';
import { faultsBlockingReturn, NETWORK_WAIT_TIMEOUT_MS } from './network-gate.ts';
import { portsBlockingReturn } from './port-gate.ts';

/** A fault stays unconfirmed for this long only if its servers no longer respond to probes. */
const UNCONFIRMED_TIMEOUT_MS = 600_000;

/**
 * Whether skep drained this server for an upgrade or reboot, and no upgrade is outstanding, so that it is to be
 * reactivated. Also true while the reboot is in progress. Only servers listed in the spec qualify, because other
 * machines are replaced instead.
 */
export const isReturning = ({ machine, member, pool }: Node): boolean =>
  member !== null && intentOf(member) === 'replace' && (pool?.listed.length ?? 0) > 0 && machine.stale === undefined;

/** The nodes that may be reactivated, and why the others may not be yet. */
export interface ReactivationPlan extends Pick<PartialPlan, 'holds' | 'waits'> {
  readonly reactivatable: readonly Node[];
}

/**
 * Separates the nodes that may be reactivated from those that must first pass the network checks after an upgrade or
 * reboot.
 */
export function checkReturningNodes(nodes: readonly Node[], situation: LiveSituation): ReactivationPlan {
  const evaluated = nodes.map((node) => ({ node, obstacle: reactivationBlocker(node, situation) }));
  return {
    reactivatable: evaluated.flatMap(({ node, obstacle }) => (obstacle === null ? [node] : [])),
    holds: evaluated.flatMap(({ obstacle }) => (obstacle && 'reason' in obstacle ? [obstacle] : [])),
    waits: evaluated.flatMap(({ obstacle }) => (obstacle && 'recheckMs' in obstacle ? [obstacle] : [])),
  };
}

/**
 * The wait, and later the hold, that keeps an upgraded or rebooted node drained until its packets reach other nodes and
 * its ports answer. A reboot loses unsaved firewall rules and may load another kernel. Null if the checks pass or do
 * not apply to the node. Faults that predate the rollout are ignored.
 */
function reactivationBlocker(node: Node, situation: LiveSituation): Wait | Hold | null {
  const { infrastructure, record, now } = situation;
  const { network } = infrastructure;
  const { machine, member } = node;
  if (!member || !isReturning(node) || network === undefined) return null;
  const description = `${machine.id} is up to date; it accepts tasks once the network check passes`;
  if (!network.asked.includes(machine.id)) return { what: description, recheckMs: SLOW_RECHECK_MS };
  const ports = portsBlockingReturn(node, situation);
  if (ports) return ports;
  const faults = faultsBlockingReturn(situation).filter(({ servers }) => servers.includes(member.id));
  const confirmed = faults.find((each) => isFaultConfirmed(each, now));
  const fault = confirmed ?? faults[0];
  if (!fault) return null;
  if (now - fault.since < (confirmed ? NETWORK_WAIT_TIMEOUT_MS : UNCONFIRMED_TIMEOUT_MS))
    return { what: `${description}: ${fault.saw}`, recheckMs: SLOW_RECHECK_MS };
  return {
    reason: 'CanaryFailed',
    what: `let ${machine.id} accept tasks`,
    why: `it is up to date, but ${fault.saw}`,
    ...clearedBy(
      ...remedyForFault(record.cluster, fault, () => machine.id),
      commandStep('or, to continue anyway: ', SKEP.rolloutNow(record.cluster)),
    ),
    ask: 'rollout',
  };
}
