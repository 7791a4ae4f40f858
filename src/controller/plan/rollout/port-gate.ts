import { REMEDIATION_COMMANDS, SKEP } from '../../../model/commands.ts';
import { clearedBy, commandStep } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { formatList } from '../../../model/network/detect-faults.ts';
import type { Wait } from '../../../model/plan.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { remedyForFault } from '../network-faults.ts';
import type { Node } from '../nodes.ts';
import { type LiveSituation, SLOW_RECHECK_MS } from '../situation.ts';
import { type MissingPort, missingPorts, nodesToProbe, resultsFor } from './expected-ports.ts';

/** A port with a confirmed network fault becomes a hold after this long. */
const FAULT_TIMEOUT_MS = 60_000;
/** Any other port gets longer: an application may be slow to listen, and full probes are up to three minutes apart. */
const UNEXPLAINED_TIMEOUT_MS = 300_000;

/**
 * The wait or hold that keeps the rollout from touching its next node or completing, while a node's published ports are
 * not probed yet or a port that answered before does not. Null if all answer, or there are no probes or TCP ports.
 */
export function portsBlockingRollout(situation: LiveSituation): Wait | Hold | null {
  const { infrastructure, swarm, record, facts } = situation;
  const { network } = infrastructure;
  const hasPorts = swarm.services.some(
    ({ ports = [], hostPorts, labels }) =>
      labels[LABEL.probe] !== 'off' && [...ports, ...hostPorts].some((port) => port.endsWith('/tcp')),
  );
  if (network === undefined || !hasPorts) return null;
  // Before the first node, this records what answers. After three attempts, even a server without results counts.
  const unprobed = nodesToProbe(situation).flatMap(({ machine: { id } }) => (network.asked.includes(id) ? [] : [id]));
  if (unprobed.length > 0 && !facts.isForecast)
    return { what: `probing the published ports of ${formatList(unprobed)}`, recheckMs: SLOW_RECHECK_MS };
  const missing = record.rollout?.state === 'fresh' ? [] : missingPorts(record.rollout?.ports ?? [], situation);
  return waitOrHold(missing, 'continue the rollout', 'the rollout continues once all ports answer', situation);
}

/**
 * The wait or hold that keeps an upgraded or rebooted node drained while a port that answered before does not answer on
 * it. Null if none is missing. A port that fails on other nodes and answers on none does not count, because its service
 * may need a task that can run only on this node.
 */
export function portsBlockingReturn({ machine, member }: Node, situation: LiveSituation): Wait | Hold | null {
  const missing = missingPorts(situation.record.rollout?.ports ?? [], situation);
  const failsEverywhere = ({ expected: { service, port }, expected }: MissingPort): boolean =>
    ![...resultsFor(expected, situation.infrastructure.network).values()].some(({ isAnswering }) => isAnswering) &&
    missing.some(
      (other) =>
        other.node !== member?.id && other.hasFailed && other.service.id === service && other.expected.port === port,
    );
  return waitOrHold(
    missing.filter((port) => port.node === member?.id && !failsEverywhere(port)),
    `let ${machine.id} accept tasks`,
    `${machine.id} is up to date; it accepts tasks once its ports answer`,
    situation,
  );
}

/**
 * Reports the most serious missing port: as a wait at first, and as a hold after a timeout. Null if none is missing.
 * @param action the held action
 * @param waiting the start of the wait message
 */
function waitOrHold(
  missing: readonly MissingPort[],
  action: string,
  waiting: string,
  { record, swarm, now }: LiveSituation,
): Wait | Hold | null {
  const hasNetworkFault = ({ cause }: MissingPort): boolean => cause !== undefined && cause.kind !== 'PortNotListening';
  const worst = missing.find(hasNetworkFault) ?? missing.find(({ hasFailed }) => hasFailed) ?? missing[0];
  if (!worst) return null;
  const { expected, service, hostname, hasFailed, cause } = worst;
  const state = hasFailed ? `does not answer on ${hostname}` : `has no probe result on ${hostname}`;
  const problem = `port ${expected.port} (${service.name}) answered before and ${state}${cause ? `: ${cause.saw}` : ''}`;
  const timeoutMs = hasNetworkFault(worst) ? FAULT_TIMEOUT_MS : UNEXPLAINED_TIMEOUT_MS;
  if (now - (record.rollout?.portsMissingSince ?? now) < timeoutMs)
    return { what: `${waiting}: ${problem}`, recheckMs: SLOW_RECHECK_MS };
  const nameOf = (node: string): string => swarm.members.find(({ id }) => id === node)?.hostname ?? node;
  const remedy = cause
    ? remedyForFault(record.cluster, cause, nameOf)
    : [
        'the port answers again',
        commandStep('or stop probing the service: ', REMEDIATION_COMMANDS.stopProbing(record.cluster, service.name)),
      ];
  return {
    reason: 'CanaryFailed',
    what: action,
    why: problem,
    ...clearedBy(...remedy, commandStep('or, to continue anyway: ', SKEP.rolloutNow(record.cluster))),
    ask: 'rollout',
  };
}
