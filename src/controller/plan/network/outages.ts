import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import { volatileDataAdvice, volatileDataOf } from '../../../model/data/volatile-data.ts';
import { type Advice, commandStep, describeSteps, prefixed, safestFirst } from '../../../model/diagnosis.ts';
import { formatList } from '../../../model/network/detect-faults.ts';
import { restartsEngine } from '../../../model/network/remediations.ts';
import type { TrackedFault } from '../../../model/network/watch.ts';
import type { ConnectivityFailure } from '../../../model/plan.ts';
import { leftBehind } from '../drains/left-behind.ts';
import { confirmedFaults, isOutage, remedyForFault } from '../network-faults.ts';
import type { Situation } from '../situation.ts';
import { automaticRepairOf } from './repair.ts';

/**
 * The confirmed network outages, for the status. Each has an `answer`: how skep repairs it, or what an operator must
 * do. `isByHand` is set unless skep repairs it without waiting for a maintenance window.
 */
export function networkOutagesOf(situation: Situation): readonly ConnectivityFailure[] {
  const { infrastructure, swarm, now } = situation;
  const nameOf = (node: string): string => swarm?.members.find(({ id }) => id === node)?.hostname ?? node;
  return confirmedFaults(infrastructure, now)
    .filter(isOutage)
    .map((fault) => {
      const repair = automaticRepairOf(fault, situation);
      const remedy = remedyForFault(situation.record.cluster, fault, nameOf);
      const pins = repair ? [] : safestFirst(...pinAdviceFor(fault, situation));
      const nextSteps = repair
        ? safestFirst(repair.answer)
        : [...pins, ...prefixed(pins.length > 0 ? 'then ' : '', remedy)];
      return {
        kind: fault.kind,
        nodes: fault.servers.map(nameOf).sort(),
        service: fault.service?.name ?? null,
        what: fault.saw,
        answer: describeSteps(nextSteps),
        nextSteps,
        ...(repair?.waits !== false && { isByHand: true }),
        since: fault.since,
      };
    });
}

/**
 * What precedes a fault's manual remediation: advice to pin each service whose tasks that remediation
 * restarts, so that they stay with their data. Empty if no service needs it.
 */
function pinAdviceFor(fault: TrackedFault, situation: Situation): readonly Advice[] {
  const { swarm, nodes } = situation;
  if (!fault.fixes) return [pinStepOf(fault, situation)];
  if (!restartsEngine(fault) || swarm === null) return [];
  return nodes
    .flatMap(({ machine, member }) =>
      member && fault.servers.includes(member.id) ? leftBehind({ machine, member }, swarm) : [],
    )
    .map(({ service }) => pinStepOf({ service }, situation));
}

/**
 * Advice to pin the service first, because manually restarted tasks may start on another node without their data. Null
 * if they have no data or cannot move. A database on an anonymous volume needs a named one instead.
 */
function pinStepOf({ service }: Pick<TrackedFault, 'service'>, { record, swarm, nodes }: Situation): Advice {
  if (!service || swarm === null) return null;
  const live = swarm.services.find(({ id }) => id === service.id);
  const volatileDirectory = live && volatileDataOf(live);
  if (volatileDirectory) return volatileDataAdvice(record.cluster, live, volatileDirectory);
  const dataNodes = nodes.flatMap(({ machine, member }) =>
    member && leftBehind({ machine, member }, swarm).some((stranded) => stranded.service.id === service.id)
      ? [member.hostname]
      : [],
  );
  const { displaced } = live ?? {};
  const [dataNode, ...otherNodes] = dataNodes.length === 1 && displaced ? displaced.from : dataNodes;
  if (dataNode === undefined) return null;
  return otherNodes.length > 0
    ? `ensure that the service's tasks stay with their data on ${formatList(dataNodes)}`
    : commandStep(
        'pin the service to its data: ',
        REMEDIATION_COMMANDS.pinToNode(record.cluster, service.name, dataNode),
      );
}
