import type { MachineClaim } from './machine-claim.ts';
import { mayBeNode } from './machine-claim.ts';
import type { PluginMachine } from './program/protocol.ts';

/** Whether a machine last reported being a swarm node. `silent`: it was unreachable. */
export type NodeMembership = 'node' | 'no node' | 'silent';

/** The order of preference when choosing the node among machines with the same name. */
const PREFERENCE: readonly (NodeMembership | undefined)[] = ['node', undefined, 'silent', 'no node'];

/** The classification of the machines that the cloud lists under one name. */
export interface Classified {
  /** The claimed machine. Null if it is not listed. */
  readonly machine: PluginMachine | null;
  /** There are several machines, and none has confirmed that it is the node. None is deleted. */
  readonly isAmbiguous: boolean;
  /** Duplicate and partially created machines, which are deleted. */
  readonly duplicates: readonly PluginMachine[];
  /**
   * Machines listed under the name of a node that is itself unlisted. They are retained until the node reappears or is
   * confirmed gone.
   */
  readonly impostors: readonly PluginMachine[];
}

/**
 * Of several machines with one name, only one is the node, or will be. Pure.
 *
 * | Stored claim                | Cloud listing          | Result                                                    |
 * |-----------------------------|------------------------|-----------------------------------------------------------|
 * | a machine ID                | that ID, and others    | the others are duplicates                                 |
 * | the machine ID of a node    | only other IDs         | impostors; if the node was deleted, see the next row      |
 * | a node without an ID        | several machines       | ambiguous until one reports that it is the node           |
 * | a machine that never joined | several machines       | the oldest is used, and the others are duplicates         |
 * | any                         | partially created ones | duplicates; the remains of a node are removed like a node |
 *
 * A machine without a claim may still be a node, because the persisted state may have been lost.
 *
 * @param machines the machines with that name, excluding those that are being deleted
 * @param memberships each machine's self-reported swarm membership, by ID
 */
export function classify(
  claim: MachineClaim | undefined,
  machines: readonly PluginMachine[],
  memberships: ReadonlyMap<string, NodeMembership>,
): Classified {
  const isClaimed = ({ id }: PluginMachine): boolean => id === claim?.id;
  const isPartial = ({ state }: PluginMachine): boolean => state === 'failed';
  const isNodeRemnant = (machine: PluginMachine): boolean =>
    mayBeNode(claim) && (claim?.id === undefined || isClaimed(machine));
  const preference = ({ id }: PluginMachine): number => PREFERENCE.indexOf(memberships.get(id));

  const candidates = machines
    .filter((machine) => !isPartial(machine) || isNodeRemnant(machine))
    .sort(
      (a, b) =>
        Number(isClaimed(b)) - Number(isClaimed(a)) ||
        Number(isPartial(a)) - Number(isPartial(b)) ||
        preference(a) - preference(b) ||
        byAge(a, b),
    );
  const [best] = candidates;
  const without = (retained: readonly PluginMachine[]) => machines.filter((machine) => !retained.includes(machine));
  const certain = { isAmbiguous: false, impostors: [] };
  if (!best) return { ...certain, machine: null, duplicates: machines };
  if (isClaimed(best) || !mayBeNode(claim)) return { ...certain, machine: best, duplicates: without([best]) };
  if (claim?.id !== undefined && !claim.isGoing)
    return { machine: null, isAmbiguous: false, duplicates: without(candidates), impostors: candidates };
  const isDecided =
    candidates.length === 1 ||
    memberships.get(best.id) === 'node' ||
    candidates.every(({ id }) => memberships.get(id) === 'no node');
  if (isDecided) return { ...certain, machine: best, duplicates: without([best]) };
  return { machine: best, isAmbiguous: true, duplicates: [], impostors: [] };
}

const byAge = (a: PluginMachine, b: PluginMachine): number =>
  (a.createdAt ?? '').localeCompare(b.createdAt ?? '') || a.id.localeCompare(b.id);
