import type { DesiredService } from '../../../../model/stack.ts';
import { isLocalFolder } from '../../../../model/swarm/local-data-item.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';

/**
 * The host paths that the declared service mounts and the live one does not, which the nodes must check beforehand.
 * Swarm does not create a missing path, and rejects the task instead. Paths with a `{{` template are skipped.
 */
export function newBindsOf({ mountPoints = [] }: DesiredService, service: ServiceView | undefined): readonly string[] {
  const binds = mountPoints
    .map(({ source }) => source)
    .filter((source) => source.startsWith('/') && !source.includes('{{'));
  if (!service) return binds;
  // The view of a service omits sockets and system files, so it cannot tell whether those are new.
  const mounted = [...service.localData, ...(service.readOnlyData ?? [])];
  return binds.filter((source) => isLocalFolder(source) && !mounted.includes(source));
}
