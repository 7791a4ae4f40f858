import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import { formatList } from '../../../model/network/detect-faults.ts';
import { restartsEngine } from '../../../model/network/remediations.ts';
import type { TrackedFault } from '../../../model/network/watch.ts';
import type { ConnectivityFailure } from '../../../model/plan.ts';
import { leftBehind } from '../drains/left-behind.ts';
import { confirmedFaults, isOutage, remedyForFault } from '../network-faults.ts';
import type { Situation } from '../situation.ts';
import { automaticRepairOf } from './repair.ts';

/** Current network outages, each with its automatic or manual remediation. */
export function networkOutagesOf(situation: Situation): readonly ConnectivityFailure[] {
  const { infrastructure, swarm, now } = situation;
  const nameOf = (node: string): string => swarm?.members.find(({ id }) => id === node)?.hostname ?? node;
  return confirmedFaults(infrastructure, now)
    .filter(isOutage)
    .map((fault) => {
      const repair = automaticRepairOf(fault, situation);
      return {
        kind: fault.kind,
        nodes: fault.servers.map(nameOf).sort(),
        service: fault.service?.name ?? null,
        what: fault.saw,
        answer:
          repair?.answer ??
          `${pinAdviceFor(fault, situation)}${remedyForFault(situation.record.cluster, fault, nameOf)}`,
        ...(repair?.waits !== false && { isByHand: true }),
        since: fault.since,
      };
    });
}

/** Pin advice for each service whose tasks the remediation restarts. */
function pinAdviceFor(fault: TrackedFault, situation: Situation): string {
  const { swarm, nodes } = situation;
  if (!fault.fixes) return pinAdvicePrefix(fault, situation);
  if (!restartsEngine(fault) || swarm === null) return '';
  return nodes
    .flatMap(({ machine, member }) =>
      member && fault.servers.includes(member.id) ? leftBehind({ machine, member }, swarm) : [],
    )
    .map(({ service }) => pinAdvicePrefix({ service }, situation))
    .join('');
}

/**
 * Advice to pin the service first, because manually restarted tasks may start on another node without their data. Empty
 * if they have no data or cannot move.
 */
function pinAdvicePrefix({ service }: Pick<TrackedFault, 'service'>, { record, swarm, nodes }: Situation): string {
  if (!service || swarm === null) return '';
  const dataNodes = nodes.flatMap(({ machine, member }) =>
    member && leftBehind({ machine, member }, swarm).some((stranded) => stranded.service.id === service.id)
      ? [member.hostname]
      : [],
  );
  const { displaced } = swarm.services.find(({ id }) => id === service.id) ?? {};
  const [dataNode, ...otherNodes] = dataNodes.length === 1 && displaced ? displaced.from : dataNodes;
  if (dataNode === undefined) return '';
  return otherNodes.length > 0
    ? `ensure that the service's tasks stay with their data on ${formatList(dataNodes)}; then `
    : `pin the service to its data: ${REMEDIATION_COMMANDS.pinToNode(record.cluster, service.name, dataNode)}; then `;
}
