import { usesExistingMachines } from '../model/provider-traits.ts';
import type { StatusFile } from '../model/status/status.ts';
import { plural } from './words.ts';

/** Describes what deleting a cluster destroys. The web UI and commands show it before asking for confirmation. */
export function describeDeletionImpact({ metadata: { name }, status: { nodes, provider } }: StatusFile): string {
  const tasks = plural(
    nodes.reduce((sum, node) => sum + node.tasks, 0),
    'running task',
  );
  return usesExistingMachines(provider)
    ? `skep deletes the swarm ${name}, including ${tasks} and its services, secrets and configs. This cannot be undone. The servers and the volumes on their disks are retained.`
    : `skep removes ${name}: ${plural(nodes.length, 'machine')} with ${tasks}, their disks, and the shared infrastructure. This cannot be undone.`;
}
