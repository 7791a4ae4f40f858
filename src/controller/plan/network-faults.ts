import { REMEDIATION_COMMANDS, withName } from '../../model/commands.ts';
import { type Advice, commandStep, type NextStep, safestFirst } from '../../model/diagnosis.ts';
import { DATA_PORT } from '../../model/network/detect-faults.ts';
import { FAST_PROBE_INTERVAL_MS, isFaultConfirmed, type TrackedFault } from '../../model/network/watch.ts';
import { isNetworkNotice } from '../../model/network.ts';
import type { InfrastructureView } from '../../model/observed.ts';
import type { ConnectivityFailure } from '../../model/plan.ts';
import type { Situation } from './situation.ts';

/** The network faults that have lasted long enough to count: security faults first, and then the oldest. */
export const confirmedFaults = (
  { network }: Pick<InfrastructureView, 'network'>,
  now: number,
): readonly TrackedFault[] =>
  (network?.faults ?? [])
    .filter((fault) => isFaultConfirmed(fault, now))
    .sort((a, b) => Number(isSecurityFault(b)) - Number(isSecurityFault(a)) || a.since - b.since);

const isSecurityFault = ({ kind }: TrackedFault): boolean => kind === 'TrafficUnencrypted';

/**
 * Whether the fault counts as an outage. False for faults that are only notices, such as an MTU mismatch or a port that
 * a firewall closes.
 */
export const isOutage = ({ kind, isUnverified }: TrackedFault): boolean => !isNetworkNotice(kind) && !isUnverified;

/**
 * How soon to reconcile again for the network's sake: a short interval while a fault is too new to be confirmed, or an
 * outage may end without manual action. Null if the normal interval is enough.
 */
export function faultRecheckMs(
  { infrastructure, now }: Situation,
  outages: readonly ConnectivityFailure[],
): number | null {
  const hasUnconfirmedFault = infrastructure.network?.faults.some((fault) => !isFaultConfirmed(fault, now));
  return hasUnconfirmedFault || outages.some(({ isByHand }) => !isByHand) ? FAST_PROBE_INTERVAL_MS : null;
}

/**
 * The manual remediation for a fault.
 * @param nameOf names the server that a command must run on
 */
export function remedyForFault(
  cluster: string,
  { fixes, ...fault }: TrackedFault,
  nameOf = (_node: string) => 'that server',
): readonly NextStep[] {
  if (!fixes) return safestFirst(generalRemedyOf(cluster, fault));
  return fixes.map(({ description, command, on }) => {
    const text = description && on ? `${description}, on ${nameOf(on)}` : description;
    return command ? commandStep(text && `${text}: `, withName(command, cluster)) : { text };
  });
}

function generalRemedyOf(cluster: string, { kind, service, dataPort = DATA_PORT }: TrackedFault): Advice {
  switch (kind) {
    case 'PacketsLost':
      return `allow UDP ${dataPort}, TCP 7946 and UDP 7946 between these servers`;
    case 'EncryptedLost':
      return 'allow IP protocol 50 (ESP) between these servers, and load the kernel module esp4 on them';
    case 'ConnectionsLost':
      return 'disable checksum offload on their network interfaces';
    case 'PacketsTooLarge':
      return 'recreate the overlay networks, including ingress, with a smaller com.docker.network.driver.mtu';
    default:
      return service
        ? commandStep(
            "restart the service's tasks one at a time: ",
            REMEDIATION_COMMANDS.forceUpdate(cluster, service.name),
          )
        : commandStep(
            'restart the tasks of each service one at a time: ',
            REMEDIATION_COMMANDS.forceUpdate(cluster, 'SERVICE'),
          );
  }
}
