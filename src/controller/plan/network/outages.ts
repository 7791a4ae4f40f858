import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import { listed } from '../../../model/network/detect-faults.ts';
import type { TrackedFault } from '../../../model/network/watch.ts';
import type { ConnectivityFailure } from '../../../model/plan.ts';
import { leftBehind } from '../drains/left-behind.ts';
import { isOutage, lastingFaults, remedyForFault } from '../network-faults.ts';
import type { Situation } from '../situation.ts';
import { automaticRepairOf } from './repair.ts';

/** Current network outages, each with its automatic or manual remediation. */
export function networkOutagesOf(at: Situation): readonly ConnectivityFailure[] {
  const { infrastructure, swarm, now } = at;
  const nameOf = (node: string): string => swarm?.members.find(({ id }) => id === node)?.hostname ?? node;
  return lastingFaults(infrastructure, now)
    .filter(isOutage)
    .map((fault) => {
      const mending = automaticRepairOf(fault, at);
      return {
        kind: fault.kind,
        nodes: fault.servers.map(nameOf).sort(),
        service: fault.service?.name ?? null,
        what: fault.saw,
        answer: mending?.answer ?? `${beforeRestart(fault, at)}${remedyForFault(fault)}`,
        ...(mending?.waits !== false && { isByHand: true }),
        since: fault.since,
      };
    });
}

/**
 * Advice to pin the service first, because manually restarted tasks may start on another node without their data. Empty
 * if they have no data or cannot move.
 */
function beforeRestart({ service }: TrackedFault, { swarm, nodes }: Situation): string {
  if (!service || swarm === null) return '';
  const homes = nodes.flatMap(({ machine, member }) =>
    member && leftBehind({ machine, member }, swarm).some((left) => left.service.id === service.id)
      ? [member.hostname]
      : [],
  );
  const { displaced } = swarm.services.find(({ id }) => id === service.id) ?? {};
  const [home, ...more] = homes.length === 1 && displaced ? displaced.from : homes;
  if (home === undefined) return '';
  return more.length > 0
    ? `ensure that the service's tasks stay with their data on ${listed(homes)}; then `
    : `pin the service to its data: ${REMEDIATION_COMMANDS.bindToNode(service.name, home)}; then `;
}
