import type { BackupsRecord } from '../../../model/data/backups.ts';
import type { Move } from '../../../model/data/move.ts';
import type { InfrastructureView } from '../../../model/observed.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';

type Outdated = NonNullable<BackupsRecord['outdated']>;

/** Records the volumes that a move left behind. They do not block the removal of their node. */
export function outdatedAfter({ from, to, sources }: Move, before: Outdated = {}): Outdated {
  const { [to]: there = [], ...others } = before;
  const left = there.filter((source) => !sources.includes(source));
  return {
    ...others,
    ...(left.length > 0 && { [to]: left }),
    [from]: [...new Set([...(others[from] ?? []), ...sources])],
  };
}

/** The machines as planners see them: such a volume counts as free while all its services are pinned to other nodes. */
export function withoutOutdated(
  seen: InfrastructureView,
  swarm: SwarmView | null,
  { backups }: Pick<ClusterRecord, 'backups'>,
): InfrastructureView {
  const { outdated = {} } = backups ?? { services: {} };
  if (swarm === null || Object.keys(outdated).length === 0) return seen;
  const machines = seen.machines.map((machine) => {
    const hostname = swarm.members.find(({ id }) => id === machine.engine?.nodeId)?.hostname ?? '';
    const old = (outdated[hostname] ?? []).filter((name) => {
      const homes = swarm.services.filter(({ localData }) => localData.includes(name)).map(pinnedNodeFromConstraints);
      return homes.length > 0 && homes.every((home) => home !== null && home !== hostname);
    });
    if (old.length === 0 || !machine.things) return machine;
    const things = machine.things.map((thing) =>
      thing.kind === 'volume' && old.includes(thing.name) ? { ...thing, kind: 'free' as const } : thing,
    );
    return { ...machine, things };
  });
  return { ...seen, machines };
}
