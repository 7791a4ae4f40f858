import { pinnedNodeFromConstraints } from '../policy/pinned-node.ts';
import type { ServiceView } from '../swarm/swarm-view.ts';

/** Why skep cannot move a service, which is the requested one or shares its volumes. Null: it can. */
export function reasonUnmovable(
  { name, mode, replicas, localData, pluginData, constraints }: ServiceView,
  requestedService: ServiceView,
): string | null {
  const subject =
    name === requestedService.name ? name : `${name}, which uses the same volume as ${requestedService.name},`;
  if (mode === 'replicated-job' && name === requestedService.name)
    return `${name} is a job; to move its data, move a service that shares its volume`;
  if (mode.startsWith('global')) return `${subject} is a global service; skep moves only replicated services`;
  if (mode === 'replicated' && (replicas ?? 0) > 1 && pinnedNodeFromConstraints({ constraints }) === null)
    return `${subject} has more than one replica and is not pinned to a node, so each node may have its own data; see docs/guides/volumes.md#pin-a-service-to-its-data`;
  const unsupportedSource = pluginData?.[0] ?? localData.find((source) => /^\/|\{\{/.test(source));
  return unsupportedSource === undefined
    ? null
    : `${subject} stores data in ${unsupportedSource}; skep moves only named volumes with the local driver${unsupportedSource.startsWith('/') ? '. For a directory, see docs/guides/moves.md#requirements' : ''}`;
}
