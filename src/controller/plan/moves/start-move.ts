import { fail } from '../../../base/result.ts';
import { type Move, servicesInMove } from '../../../model/data/move.ts';
import { describeDisplacement } from '../../../model/data/volume-locations.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { Intent } from '../../../model/record.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import { isJob } from '../drains/placement.ts';
import type { LiveSituation } from '../situation.ts';
import { jobsInMove, mayMove } from './may-move.ts';

/** Decides whether a move can start, and creates its record. */

/** As `mayMove`, with what only the controller knows: the constraints in the compose files. */
export function checkMove(service: string, to: string, situation: LiveSituation): ReturnType<typeof mayMove> {
  const { swarm } = situation;
  const movable = mayMove(service, to, swarm);
  if (!movable.ok) return movable;
  const jobs = jobsInMove(movable.value, swarm).map(({ name }) => name);
  const conflict = composeConstraintConflict([...servicesInMove(movable.value), ...jobs], to, situation);
  return conflict === null ? movable : fail(conflict);
}

/** The initial state of a move. A move that is not possible starts in the phase `over`, with the reason. */
export function startMove(
  { service = '', to = '', at: requestedAt, limitMs = 0 }: Pick<Intent, 'service' | 'to' | 'at' | 'limitMs'>,
  situation: LiveSituation,
): Move {
  const { now, swarm, nodes } = situation;
  const common = { asked: requestedAt, limitMs, since: now, roundAt: now, rounds: 0, failures: 0 };
  const movable = checkMove(service, to, situation);
  if (!movable.ok)
    return { service, to, from: '', sources: [], replicas: 0, ...common, phase: 'over', why: movable.problem };
  const dataSources = nodes.find(({ member }) => member?.hostname === to)?.machine.localData;
  const isEmptied = (name: string): boolean =>
    situation.copies.some(({ source, disk, mark }) => source === name && disk?.node === to && mark === 'emptied');
  const isFresh =
    dataSources?.every(
      ({ kind, name }) => kind === 'free' || isEmptied(name) || !movable.value.sources.includes(name),
    ) === true;
  const wasUnpinned = swarm.services.some((view) => view.name === service && pinnedNodeFromConstraints(view) === null);
  return {
    ...movable.value,
    sources: movable.value.sources.filter((source) => !isAbsentJobVolume(source, movable.value.from, situation)),
    ...common,
    phase: 'copy',
    ...(isFresh && { isFresh }),
    ...(wasUnpinned && { wasUnpinned }),
  };
}

/**
 * Whether only jobs mount the volume, and the node is known not to have it. A volume that only a job mounts does not
 * exist until the job has run on that node.
 */
function isAbsentJobVolume(source: string, hostname: string, { nodes, swarm }: LiveSituation): boolean {
  const items = nodes.find(({ member }) => member?.hostname === hostname)?.machine.localData;
  const users = swarm.services.filter(({ localData }) => localData.includes(source));
  // A name in parentheses stands for the rest of a listing that was cut off.
  return users.every(isJob) && items?.every(({ name }) => name !== source && !name.startsWith('(')) === true;
}

/** Why the next deployment of the stack would be held after the move. Null: the compose file allows the destination. */
function composeConstraintConflict(
  services: readonly string[],
  to: string,
  { stacks, swarm }: LiveSituation,
): string | null {
  const declared = stacks.flatMap(({ desired }) => (desired?.ok ? desired.value.services : []));
  const member = swarm.members.find(({ hostname }) => hostname === to);
  const conflictingService = declared.find(
    ({ name, data }) => member && services.includes(name) && !meetsConstraints(data?.constraints ?? [], member),
  );
  if (!conflictingService) return null;
  return `the compose file excludes ${to} for ${conflictingService.name} (${conflictingService.data?.constraints.join(' and ')}); change the constraint to allow ${to} first. skep holds that deployment until the data has moved`;
}

/**
 * Why the move must not start, if a service has left its data since the prompt. The move would make the volume that the
 * service runs on, which may be empty, its current data. Otherwise null.
 */
export function unconfirmedDisplacement(move: Move, { agreed }: Intent, { services }: SwarmView): string | null {
  const service = services.find(
    ({ name, displaced }) => displaced && servicesInMove(move).includes(name) && !agreed?.includes(name),
  );
  return service?.displaced
    ? `${describeDisplacement(service.name, service.displaced)}, which the request did not confirm; decide which copy is current before you repeat the move`
    : null;
}
