import type { Move } from '../../../model/data/move.ts';
import { NOWHERE, type Placement } from '../../../model/policy/pinned-node.ts';

/**
 * Services that share volumes with the moving service follow it, and only its pin says where the data is. While it is stopped they are
 * pinned to no node, so that none of them can start during the final copy. Afterwards they are pinned to the same node as the service.
 */

/** The placement of a moving service, as observed. */
export interface MovingService {
  readonly home: string | null;
  readonly replicas: number;
}

interface MovingGroup {
  /** The service that the others follow. Null: it was removed. */
  readonly service: MovingService | null;
  readonly others: Readonly<Record<string, MovingService>>;
}

type Placements = Readonly<Record<string, Placement>>;

/**
 * The updates that stop the services which could still write to the source volumes. A service that was pinned elsewhere
 * uses other volumes.
 */
export const placementsToStop = ({ from }: Move, { others }: Pick<MovingGroup, 'others'>): Placements =>
  collectPlacements(others, ({ home }) => (home === null || home === from ? { home: NOWHERE, replicas: 0 } : null));

/**
 * The updates that pin the unpinned and stopped services to the node that has the data. Stopped ones get their replicas
 * back.
 * @param isStarting the downtime is ending, so a service that has its pin but no replicas has missed its second update
 */
export const placementsToFollow = (
  { from, to, isWhole, why, others: recordedReplicas = {} }: Move,
  { service, others }: MovingGroup,
  isStarting: boolean,
): Placements => {
  const dataNode = isWhole && (service ? service.home === to : why === undefined) ? to : from;
  return collectPlacements(others, (follower, name) => {
    if (follower.home === null) return { home: dataNode };
    const replicas = recordedReplicas[name] ?? 0;
    if (isStarting && follower.home === dataNode && follower.replicas === 0 && replicas > 0) return { replicas };
    return follower.home === NOWHERE ? { home: dataNode, replicas: recordedReplicas[name] ?? 1 } : null;
  });
};

const collectPlacements = (
  others: MovingGroup['others'],
  placementOf: (follower: MovingService, name: string) => Placement | null,
): Placements =>
  Object.fromEntries(
    Object.entries(others).flatMap(([name, follower]) => {
      const placement = placementOf(follower, name);
      return placement === null ? [] : [[name, placement] as const];
    }),
  );
