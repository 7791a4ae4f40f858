import { clusterOfOwner } from '../model/aws-controller.ts';
import { SKEP } from '../model/commands.ts';

/**
 * What to do about a controller that is not running. `skep run` cannot stand in for one on its own instance.
 * @param last its last heartbeat, or the controller that a status names
 */
export function startControllerAdvice(last: { readonly owner: string } | null | undefined): string {
  const cluster = clusterOfOwner(last?.owner ?? '');
  return cluster === null
    ? `Start one: ${SKEP.run()}`
    : `Auto Scaling replaces a failed instance within minutes. If this lasts, or if the controller's stack or group was deleted: ${SKEP.install(cluster)}`;
}
