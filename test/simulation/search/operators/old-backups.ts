import type { World } from '../../../../src/providers/simulated/world.ts';
import type { ScenarioEvent } from '../../../../src/simulation/scenario.ts';

const DAY_MS = 86_400_000;
const DAYS = 12;

/**
 * Fills the repository as if it had been in use for days. Backups of a lost swarm are added only before the new swarm
 * exists, and those of this swarm only for services that exist: otherwise skep could not have known of them in time.
 */
export function addOldBackups(world: World, { services, of }: Extract<ScenarioEvent, { kind: 'old-backups' }>): void {
  const existing = world.swarms.flatMap((swarm) => swarm.services).map(({ name }) => name);
  const isLost = of === 'a lost swarm';
  if (isLost && world.swarms.length > 0) return;
  const swarm = isLost ? 'lost' : world.record?.swarmId;
  const added = services
    .filter((service) => isLost || existing.includes(service))
    .flatMap((service) =>
      Array.from({ length: DAYS }, (_, day) => ({
        id: `${swarm}-${service}-${day}`,
        service,
        at: world.at - (day + 1) * DAY_MS,
        bytes: 1_000_000,
        way: 'files' as const,
        marks: [`swarm=${swarm}`, `volume=${service}`],
        volumes: [service],
      })),
    );
  world.copies = [...added, ...(world.copies ?? [])].sort((a, b) => a.at - b.at);
}
