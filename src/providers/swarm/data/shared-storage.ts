import { isWithin } from '../../../model/data/admission.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ApiMount, ApiNode, ApiService, ApiTask } from '../api.ts';
import type { InspectedSource } from './inspect-sources.ts';
import { type JobContext, JobError } from './job.ts';

/** Finds the services that use shared storage, on any node. The node's own engine knows only its own containers. */

const FINISHED_STATES = ['complete', 'failed', 'orphaned', 'rejected', 'remove', 'shutdown'];

/** The volume names, paths and devices by which a service can mount the source. Empty: it is not shared. */
export function sharedNamesOf({ source, volume, location, admission }: InspectedSource): readonly string[] {
  if (admission.kind !== 'shared') return [];
  const isExport = volume?.options.device?.includes('/') === true;
  return [...new Set([source, (isExport && volume?.options.device) || [], location?.path ?? []].flat())];
}

/** Rejects with `isInUse` and `sharedWith` while a service that mounts the storage has a task, on any node. */
export async function expectSharedUnused({ manager, signal }: JobContext, names: readonly string[]): Promise<void> {
  if (names.length === 0) return;
  const list = <T>(path: string) => manager.call<readonly T[]>({ method: 'GET', path }, signal);
  const users = (await list<ApiService>('/services')).filter(
    ({ Spec }) =>
      Spec.Labels?.[LABEL.kind] !== 'data' &&
      Spec.TaskTemplate?.ContainerSpec?.Mounts?.some((mount) => mountsAny(mount, names)),
  );
  // The tasks of a node that is down keep their last state.
  const down = (await list<ApiNode>('/nodes')).filter(({ Status }) => Status.State === 'down').map(({ ID }) => ID);
  const tasks = (await list<ApiTask>('/tasks')).filter(
    ({ NodeID, Status }) => NodeID && !down.includes(NodeID) && !FINISHED_STATES.includes(Status.State),
  );
  const active = users
    .filter(({ ID }) => tasks.some(({ ServiceID }) => ServiceID === ID))
    .map(({ Spec }) => Spec.Name)
    .sort();
  if (active.length > 0)
    throw new JobError(`shared storage is still in use by ${active.join(', ')}`, { isInUse: true, sharedWith: active });
}

const mountsAny = ({ Source, VolumeOptions }: ApiMount, names: readonly string[]): boolean =>
  [Source, VolumeOptions?.DriverConfig?.Options?.device].some(
    (mounted) => mounted && names.some((name) => isWithin(mounted, name)),
  );
