import type { MachineClaim } from './machine-claim.ts';
import { mayBeNode } from './machine-claim.ts';
import type { ListedMachine } from './program/protocol.ts';

/** Whether a machine last reported being a swarm node. `silent`: it was unreachable. */
export type NodeAnswer = 'node' | 'no node' | 'silent';

/** The order of preference when choosing the node among machines with the same name. */
const PREFERENCE: readonly (NodeAnswer | undefined)[] = ['node', undefined, 'silent', 'no node'];

/** The classification of the machines that the cloud lists under one name. */
export interface Classified {
  /** The claimed machine. Null if it is not listed. */
  readonly machine: ListedMachine | null;
  /** There are several machines, and none has confirmed that it is the node. None is deleted. */
  readonly isAmbiguous: boolean;
  /** Duplicate and partially created machines, which are deleted. */
  readonly duplicates: readonly ListedMachine[];
  /**
   * Machines listed under the name of a node that is itself unlisted. They are retained until the node reappears or is
   * confirmed gone.
   */
  readonly impostors: readonly ListedMachine[];
}

/**
 * Of several machines with one name, only one is the node, or will be. Pure.
 *
 * | skep has noted            | the cloud lists         | so                                                    |
 * |---------------------------|-------------------------|-------------------------------------------------------|
 * | the id of a machine       | it, and others          | it is the machine; the others are duplicates          |
 * | the id of a node          | only others             | they are impostors; but if the node was deleted, the next row |
 * | a node without an id      | several                 | the one is it that says so; until then it is ambiguous |
 * | a machine that never was a node | several           | the oldest is it; the others are duplicates           |
 * | any of these              | half-made machines      | they are duplicates; but what is left of a node goes only as nodes go |
 *
 * Where no claim is noted, the note may have been lost, so the machine may be a node.
 *
 * @param machines the machines of that name, without those that the cloud deletes
 * @param answers what machines said of themselves, by id
 */
export function classify(
  claim: MachineClaim | undefined,
  machines: readonly ListedMachine[],
  answers: ReadonlyMap<string, NodeAnswer>,
): Classified {
  const isClaimed = ({ id }: ListedMachine): boolean => id === claim?.id;
  const isHalf = ({ state }: ListedMachine): boolean => state === 'failed';
  const isRestOfNode = (machine: ListedMachine): boolean =>
    mayBeNode(claim) && (claim?.id === undefined || isClaimed(machine));
  const preference = ({ id }: ListedMachine): number => PREFERENCE.indexOf(answers.get(id));

  const candidates = machines
    .filter((machine) => !isHalf(machine) || isRestOfNode(machine))
    .sort(
      (a, b) =>
        Number(isClaimed(b)) - Number(isClaimed(a)) ||
        Number(isHalf(a)) - Number(isHalf(b)) ||
        preference(a) - preference(b) ||
        byAge(a, b),
    );
  const [best] = candidates;
  const without = (kept: readonly ListedMachine[]) => machines.filter((machine) => !kept.includes(machine));
  const certain = { isAmbiguous: false, impostors: [] };
  if (!best) return { ...certain, machine: null, duplicates: machines };
  if (isClaimed(best) || !mayBeNode(claim)) return { ...certain, machine: best, duplicates: without([best]) };
  if (claim?.id !== undefined && !claim.isGoing)
    return { machine: null, isAmbiguous: false, duplicates: without(candidates), impostors: candidates };
  const isDecided =
    candidates.length === 1 ||
    answers.get(best.id) === 'node' ||
    candidates.every(({ id }) => answers.get(id) === 'no node');
  if (isDecided) return { ...certain, machine: best, duplicates: without([best]) };
  return { machine: best, isAmbiguous: true, duplicates: [], impostors: [] };
}

const byAge = (a: ListedMachine, b: ListedMachine): number =>
  (a.createdAt ?? '').localeCompare(b.createdAt ?? '') || a.id.localeCompare(b.id);
