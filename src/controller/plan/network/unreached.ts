import { CURES } from '../../../model/commands.ts';
import { listed } from '../../../model/network/judge.ts';
import type { SeenFault } from '../../../model/network/watch.ts';
import type { Unreached } from '../../../model/plan.ts';
import { leftBehind } from '../drains/left-behind.ts';
import type { Situation } from '../situation.ts';
import { answerTo, isOutage, lastingFaults } from './faults.ts';
import { mendingOf } from './mend.ts';

/** Current network outages, each with its automatic or manual remediation. */
export function unreached(at: Situation): readonly Unreached[] {
  const { infrastructure, swarm, now } = at;
  const nameOf = (node: string): string => swarm?.members.find(({ id }) => id === node)?.hostname ?? node;
  return lastingFaults(infrastructure, now)
    .filter(isOutage)
    .map((fault) => {
      const mending = mendingOf(fault, at);
      return {
        kind: fault.kind,
        nodes: fault.servers.map(nameOf).sort(),
        service: fault.service?.name ?? null,
        what: fault.saw,
        answer: mending?.answer ?? `${beforeRestart(fault, at)}${answerTo(fault)}`,
        ...(mending?.waits !== false && { isByHand: true }),
        since: fault.since,
      };
    });
}

/**
 * Advice to pin the service first, because manually restarted tasks may start on another node without their data. Empty
 * if they have no data or cannot move.
 */
function beforeRestart({ service }: SeenFault, { swarm, nodes }: Situation): string {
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
    ? `see to it that its tasks stay with their data on ${listed(homes)}; then `
    : `bind it to its data: ${CURES.bindToNode(service.name, home)}; then `;
}
