import { timeZoneError } from '../../model/cluster-spec/time-zone.ts';
import { type Mount, storageOf } from '../../model/data/storage.ts';
import { withoutDigest } from '../../model/image-reference.ts';
import { hasOneShotLabel } from '../../model/jobs/one-shot.ts';
import { isCronjobImage, isScheduled } from '../../model/jobs/schedule.ts';
import type { Resources, ServiceView } from '../../model/swarm/swarm-view.ts';
import type { ApiMount, ApiResources, ApiService, ApiServiceSpec, ApiTask } from './api.ts';

/**
 * The labels that skep reads. Others, such as proxy labels, may contain passwords, and views end up in status files and
 * thus in git.
 */
const READ_LABEL = /^(skep|com\.docker|swarm\.cronjob)\./;

/** Converts a Docker service to the planner's model. Missing fields get Docker's defaults. Pure. */
export function parseService({ ID, Version, Spec, PreviousSpec, Endpoint, UpdateStatus }: ApiService): ServiceView {
  const { Mode } = Spec;
  const ports = portsOf(Spec, Endpoint);
  const task = Spec.TaskTemplate ?? {};
  const image = withoutDigest(task.ContainerSpec?.Image ?? '');
  const digests = [...new Set([Spec, PreviousSpec].flatMap(digestsIn))];
  const mounts = task.ContainerSpec?.Mounts ?? [];
  const platforms = (task.Placement?.Platforms ?? []).map(({ OS = '', Architecture = '' }) => ({
    os: OS,
    arch: Architecture,
  }));
  const hasDevices = (task.Resources?.Reservations?.GenericResources ?? []).length > 0;
  return {
    id: ID,
    version: Version.Index,
    name: Spec.Name,
    mode: modeOf(Spec),
    replicas: Mode.Replicated?.Replicas ?? Mode.ReplicatedJob?.TotalCompletions ?? (Mode.Replicated ? 1 : null),
    ...(image && { image }),
    ...(digests.length > 0 && { digests }),
    ...(isCronjobImage(image) && timeZoneOf(task.ContainerSpec?.Env ?? [], mounts)),
    labels: Object.fromEntries(Object.entries(Spec.Labels ?? {}).filter(([name]) => READ_LABEL.test(name))),
    ...storageOf({
      image: task.ContainerSpec?.Image ?? '',
      env: task.ContainerSpec?.Env ?? [],
      mounts: mounts.map(parseMount),
      labels: Spec.Labels ?? {},
    }),
    constraints: task.Placement?.Constraints ?? [],
    reservations: parseResources(task.Resources?.Reservations),
    ...(platforms.length > 0 && { platforms }),
    ...(hasDevices && { hasDevices }),
    maxReplicasPerNode: task.Placement?.MaxReplicas ?? 0,
    hostPorts: hostPortsOf(Spec),
    ...(ports.length > 0 && { ports }),
    restart:
      (['none', 'on-failure'] as const).find((condition) => condition === task.RestartPolicy?.Condition) ?? 'any',
    restartMaxAttempts: task.RestartPolicy?.MaxAttempts ?? 0,
    updateOrder: Spec.UpdateConfig?.Order === 'start-first' ? 'start-first' : 'stop-first',
    updating: UpdateStatus?.State === 'updating' || UpdateStatus?.State === 'rollback_started',
    forceUpdate: task.ForceUpdate ?? 0,
  };
}

/** During an update, and after one that stopped, tasks run another image than the service specifies. */
export function runningImagesOf(
  { ID, Spec }: ApiService,
  tasks: readonly ApiTask[],
): Pick<ServiceView, 'runningImages'> {
  const imageOf = (spec: ApiTask['Spec']): string => withoutDigest(spec?.ContainerSpec?.Image ?? '');
  const running = tasks.filter(({ ServiceID, Status }) => ServiceID === ID && Status.State === 'running');
  const images = [...new Set(running.map((task) => imageOf(task.Spec)).filter(Boolean))].sort();
  return images.some((image) => image !== imageOf(Spec.TaskTemplate)) ? { runningImages: images } : {};
}

/** A Go program uses `TZ`, then /etc/localtime, which is UTC unless it is mounted. */
function timeZoneOf(env: readonly string[], mounts: readonly ApiMount[]): Pick<ServiceView, 'timeZone'> {
  const envTimeZone = env.findLast((entry) => entry.startsWith('TZ='))?.replace(/^TZ=:?/, '');
  if (envTimeZone === undefined && mounts.some(({ Target }) => Target === '/etc/localtime')) return {};
  const timeZone = envTimeZone || 'UTC';
  return timeZoneError(timeZone) === null ? { timeZone } : {};
}

function modeOf({ Mode, Labels }: ApiServiceSpec): ServiceView['mode'] {
  const isJob = Mode.GlobalJob || Mode.ReplicatedJob || isScheduled(Labels ?? {}) || hasOneShotLabel(Labels ?? {});
  if (Mode.Global || Mode.GlobalJob) return isJob ? 'global-job' : 'global';
  return isJob ? 'replicated-job' : 'replicated';
}

const digestsIn = (spec: ApiServiceSpec | null | undefined): readonly string[] =>
  spec?.TaskTemplate?.ContainerSpec?.Image?.match(/sha256:\w+/g) ?? [];

export function parseResources(resources: ApiResources | null | undefined): Resources {
  return { nanoCpus: resources?.NanoCPUs ?? 0, memoryBytes: resources?.MemoryBytes ?? 0 };
}

/**
 * The host ports that each task needs on its node. Dynamically assigned ports never conflict (swarmkit,
 * scheduler/filter.go, HostPortFilter).
 */
function hostPortsOf({ EndpointSpec }: ApiServiceSpec): readonly string[] {
  return (EndpointSpec?.Ports ?? []).flatMap(({ PublishMode, PublishedPort, Protocol }) =>
    PublishMode === 'host' && PublishedPort ? [`${PublishedPort}/${Protocol ?? 'tcp'}`] : [],
  );
}

/** Dynamically assigned ports appear only in the endpoint, shortly after the service is created. */
function portsOf({ EndpointSpec }: ApiServiceSpec, endpoint: ApiService['Endpoint']): readonly string[] {
  const ports = [...(EndpointSpec?.Ports ?? []), ...(endpoint?.Ports ?? [])];
  return [
    ...new Set(ports.flatMap((port) => (port.PublishedPort ? `${port.PublishedPort}/${port.Protocol ?? 'tcp'}` : []))),
  ].sort();
}

const parseMount = ({ Type, Source, Target, ReadOnly, VolumeOptions }: ApiMount): Mount => ({
  type: Type,
  source: Source,
  target: Target,
  isReadOnly: ReadOnly,
  driver: VolumeOptions?.DriverConfig?.Name,
  options: VolumeOptions?.DriverConfig?.Options,
  labels: VolumeOptions?.Labels,
});
