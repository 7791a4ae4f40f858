import type { DesiredService } from '../../../../model/stack.ts';
import { isLocalFolder } from '../../../../model/swarm/local-data-item.ts';
import type { ServiceView } from '../../../../model/swarm/swarm-view.ts';

/** The host paths that a service starts to mount. Swarm creates none of them, and rejects the task instead. */
export function newBindsOf({ mountPoints = [] }: DesiredService, service: ServiceView | undefined): readonly string[] {
  const binds = mountPoints
    .map(({ source }) => source)
    .filter((source) => source.startsWith('/') && !source.includes('{{'));
  if (!service) return binds;
  // The view of a service omits sockets and system files, so it cannot tell whether those are new.
  const mounted = [...service.localData, ...(service.readOnlyData ?? [])];
  return binds.filter((source) => isLocalFolder(source) && !mounted.includes(source));
}
