import { usesExistingMachines } from '../../../model/provider-traits.ts';
import type { Node } from '../nodes.ts';
import type { PartialPlan, Situation } from '../situation.ts';

/**
 * Whether the swarm removed the machine from its node list while it was down. The tasks of such machines have been
 * rescheduled and nothing depends on them, so they leave immediately. User-provided servers then become standbys for
 * any pool that needs them. Machines that skep created rejoin.
 */
const isForgotten = ({ machine }: Node): boolean => machine.isForgotten === true;

/**
 * The situation without the user-provided servers that the swarm has removed from its node list. A machine that will
 * rejoin keeps counting, so that no replacement is created.
 */
export const withoutForgotten = (situation: Situation): Situation =>
  usesExistingMachines(situation.desired.spec.spec.provider) && situation.nodes.some(isForgotten)
    ? { ...situation, nodes: situation.nodes.filter((node) => !isForgotten(node)) }
    : situation;

/**
 * The steps for machines that returned after the swarm removed them from its node list. A user-provided server is taken
 * out of service. A machine that skep created only leaves the swarm, to rejoin it. Empty while no removal may start.
 */
export const planForgotten = ({ nodes, mayShrink, desired }: Situation): Partial<PartialPlan> => ({
  steps: (mayShrink ? nodes.filter(isForgotten) : []).map(({ machine }) => ({
    kind: usesExistingMachines(desired.spec.spec.provider) ? 'remove-machine' : 'leave',
    machine: machine.id,
    why: 'it returned after it was removed from the swarm',
  })),
});
