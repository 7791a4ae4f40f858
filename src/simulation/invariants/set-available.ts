import type { Availability } from '../../model/swarm/swarm-view.ts';
import type { WorldMember, WorldSwarm } from '../../providers/simulated/world.ts';
import type { TracedChange } from '../trace.ts';

/**
 * The members whose availability this change set to `target`, in their previous state. Runs in linear time, because every
 * change is checked and a cluster may have 1000 nodes.
 */
export function membersSetTo(
  { before, after }: TracedChange,
  target: Availability,
): readonly { readonly swarm: WorldSwarm; readonly member: WorldMember }[] {
  const matching = new Set<string>();
  for (const { members } of after?.swarms ?? [])
    for (const { id, availability } of members) if (availability === target) matching.add(id);
  return (before?.swarms ?? []).flatMap((swarm) =>
    swarm.members.flatMap((member) =>
      member.availability !== target && matching.has(member.id) ? [{ swarm, member }] : [],
    ),
  );
}
