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

type Places = Readonly<Record<string, Placement>>;

/** The services that could still write to the source volumes. A service that was pinned elsewhere uses other volumes. */
export const toStop = ({ from }: Move, { others }: Pick<MovingGroup, 'others'>): Places =>
  places(others, ({ home }) => (home === null || home === from ? { home: NOWHERE, replicas: 0 } : null));

/** The services that are not yet pinned to the node that has the data. */
export const toFollow = ({ from, to, isWhole, others: noted = {} }: Move, { service, others }: MovingGroup): Places => {
  const home = isWhole && service?.home === to ? to : from;
  return places(others, (one, name) => {
    if (one.home === null) return { home };
    return one.home === NOWHERE ? { home, replicas: noted[name] ?? 1 } : null;
  });
};

const places = (
  others: MovingGroup['others'],
  placeOf: (one: MovingService, name: string) => Placement | null,
): Places =>
  Object.fromEntries(
    Object.entries(others).flatMap(([name, one]) => {
      const place = placeOf(one, name);
      return place === null ? [] : [[name, place] as const];
    }),
  );
