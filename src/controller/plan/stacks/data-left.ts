import { SKEP } from '../../../model/commands.ts';
import { describeDisplacement } from '../../../model/data/volume-locations.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import { locateServiceData } from './data-places.ts';
import { confirmation, type StackSituation } from './verdict.ts';

/** Data that a deployment would leave behind, because the new compose files exclude the nodes that have it. */
interface DataLeft {
  readonly because: string;
  /** A digest of the data, its nodes and the version of the files. */
  readonly change: string;
  /** False if an operator has confirmed it. */
  readonly isHeld: boolean;
}

/**
 * Returns null if no service would start without its data.
 * @param names the services being deployed
 * @param agreed the previously confirmed change, persisted because a confirmation is consumed on use
 */
export function dataLeftBy(one: StackSituation, names: readonly string[], agreed: string | undefined): DataLeft | null {
  const { look, desired, seen, at } = one;
  const left = desired.services.flatMap(({ name, data }) => {
    if (!data || !names.includes(name)) return [];
    const service = seen.find((other) => other.name === name);
    const { isUsed, places } = locateServiceData(data, service, at);
    const away = places.filter(({ isAllowed }) => !isAllowed);
    const goal = pinnedNodeFromConstraints(data);
    const isLeft = isUsed || away.length === places.length;
    return isLeft ? away.map((place) => ({ ...place, name, goal, displaced: service?.displaced })) : [];
  });
  if (left.length === 0) return null;
  const what = left.map(({ name, sources, hostname }) => `${name} without ${sources.join(', ')} of ${hostname}`);
  const { change, isGiven } = confirmation(at, [`deploy ${look.name} ${desired.hash}`, ...what].join(' '));
  const confirm = SKEP.confirm('NAME', change);
  const isHeld = !isGiven && agreed !== change;
  // The volume left behind may be an empty copy, so do not advise staying on that node.
  const earlier = left.flatMap(({ name, displaced }) => (displaced ? describeDisplacement(name, displaced) : []));
  if (earlier.length > 0) {
    const because = `${earlier.join('; ')}; the files would start ${what.join(', and ')}; run ${confirm} to deploy them: no volume is deleted`;
    return { because, change, isHeld };
  }
  const homes = [...new Set(left.map(({ name, hostname }) => `${name} run on ${hostname}`))].join(' and ');
  // A move requires a backup repository.
  const moves = at.desired.spec.spec.backups
    ? left.flatMap(({ name, goal }) => (goal ? `, or move the data: ${SKEP.move('NAME', name, goal)}` : []))
    : [];
  const because = `its files would start ${what.join(', and ')}; to keep the data, let ${homes}${moves.join('')}; ${confirm} deploys the stack without the data, which stays in place`;
  return { because, change, isHeld };
}
