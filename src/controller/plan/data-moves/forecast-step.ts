import { formatByteSize } from '../../../model/bytes.ts';
import { describeDuration } from '../../../model/cluster-spec/duration.ts';
import { servicesInMove } from '../../../model/data/move.ts';
import type { DesiredPool } from '../../../model/desired.ts';
import type { Step } from '../../../model/step.ts';
import { backupMethodOf } from '../backups/method.ts';
import type { Movable } from '../moves/may-move.ts';
import type { LiveSituation } from '../situation.ts';
import { servicesOfGroups } from './judge.ts';

export const TWO_MANAGERS = 'meanwhile the swarm has two managers, and loses its quorum if either fails';

/** A whole move with its verification as one step, for a forecast, which runs no data work. */
export function forecastSteps(group: Movable, pool: DesiredPool, { swarm, record }: LiveSituation): readonly Step[] {
  const { from, to, sources: volumes } = group;
  const services = servicesOfGroups([group], swarm);
  const sizes = services.flatMap(({ name }) => record.backups?.services[name]?.good?.bytes ?? []);
  const stopsAgain = services.find((service) => backupMethodOf(service)?.mode === 'stop');
  const verifyMs = pool.health.unhealthyAfterMs;
  const why = [
    sizes.length > 0
      ? `${formatByteSize(sizes.reduce((sum, bytes) => sum + bytes))} in the last backup`
      : 'the size is unknown without a backup',
    `stopped for at most ${describeDuration(pool.rollout.maxDowntimeMs)}, and then pinned there`,
    stopsAgain && `${stopsAgain.name} stops once more for its backup`,
    `${from} stays for at least ${describeDuration(verifyMs)}, until the move is verified`,
    pool.role === 'manager' && pool.count === 1 && TWO_MANAGERS,
    'the volumes of global and discard services, files outside Docker and older built images do not move',
  ]
    .filter(Boolean)
    .join('; ');
  const withData = { from, services: servicesInMove(group), volumes, verifyMs };
  return services.flatMap(({ id, name, version }) =>
    name === group.service
      ? { kind: 'place-service' as const, service: id, name, version, to: { home: to }, withData, why }
      : [],
  );
}
