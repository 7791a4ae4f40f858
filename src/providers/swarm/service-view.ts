import { timeZoneError } from '../../model/cluster-spec/time-zone.ts';
import { hasOneShotLabel } from '../../model/jobs/one-shot.ts';
import { isCronjobImage, isScheduled } from '../../model/jobs/schedule.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import { isLocalFolder, isLocalVolume } from '../../model/swarm/local-data-item.ts';
import type { Resources, ServiceView } from '../../model/swarm/swarm-view.ts';
import type { ApiMount, ApiResources, ApiService, ApiServiceSpec, ApiTask } from './api.ts';
import { holdsDatabase, volatileDirectoryOf } from './database-directory.ts';
import { databaseSetupOf } from './database-setup.ts';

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
  const [image = ''] = (task.ContainerSpec?.Image ?? '').split('@');
  const digests = [...new Set([Spec, PreviousSpec].flatMap(digestsIn))];
  const mounts = task.ContainerSpec?.Mounts ?? [];
  const platforms = (task.Placement?.Platforms ?? []).map(({ OS = '', Architecture = '' }) => ({
    os: OS,
    arch: Architecture,
  }));
  const hasDevices = (task.Resources?.Reservations?.GenericResources ?? []).length > 0;
  const pluginData = mounts.filter(isPluginVolume).map((mount) => mount.Source || mount.Target);
  const mountFacts = describeMounts(mounts, task.ContainerSpec?.Env ?? []);
  const isDatabase = mountFacts.databaseData !== undefined || Spec.Labels?.[LABEL.backup] === 'postgres';
  const volatileDirectory = volatileDirectoryOf(image, mounts, task.ContainerSpec?.Env ?? []);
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
    localData: mounts.filter(holdsLocalData).map((mount) => mount.Source || mount.Target),
    ...(pluginData.length > 0 && { pluginData }),
    ...mountFacts,
    ...(isDatabase && { database: databaseSetupOf(task.ContainerSpec ?? {}) }),
    ...(volatileDirectory && { volatileDirectory }),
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
  const imageOf = (spec: ApiTask['Spec']): string => spec?.ContainerSpec?.Image?.split('@')[0] ?? '';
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

/** What backups and restores need to know about the mounts. */
function describeMounts(
  mounts: readonly ApiMount[],
  env: readonly string[],
): Pick<ServiceView, 'anonymousData' | 'readOnlyData' | 'networkData' | 'databaseData'> {
  const named = mounts.filter(
    ({ Type, Source }) => Source && (Type === 'volume' || (Type === 'bind' && isLocalFolder(Source))),
  );
  const sources = (predicate: (mount: ApiMount) => boolean) => [
    ...new Set(named.filter(predicate).flatMap(({ Source }) => Source ?? [])),
  ];
  const writable = sources(({ ReadOnly }) => !ReadOnly);
  const anonymousData = mounts
    .filter(({ Type, Source, Target }) => Type === 'volume' && !Source && !writable.includes(Target))
    .map(({ Target }) => Target);
  const readOnlyData = sources(({ Source = '' }) => !writable.includes(Source));
  const networkData = sources(isNetworkVolume);
  const databaseData = sources(({ ReadOnly, Target }) => !ReadOnly && holdsDatabase(Target, env));
  return {
    ...(anonymousData.length > 0 && { anonymousData }),
    ...(readOnlyData.length > 0 && { readOnlyData }),
    ...(networkData.length > 0 && { networkData }),
    ...(databaseData.length > 0 && { databaseData }),
  };
}

const isNetworkVolume = (mount: ApiMount): boolean =>
  mount.Type === 'volume' &&
  !isPluginVolume(mount) &&
  !holdsLocalData(mount) &&
  mount.VolumeOptions?.DriverConfig?.Options?.type !== 'tmpfs';

const isPluginVolume = ({ Type, VolumeOptions }: ApiMount): boolean =>
  Type === 'volume' && (VolumeOptions?.DriverConfig?.Name || 'local') !== 'local';

/** Whether a mount holds local data. Anonymous volumes count too, although they belong to a single task. */
function holdsLocalData({ Type, Source, ReadOnly, VolumeOptions }: ApiMount): boolean {
  const { Name, Options } = VolumeOptions?.DriverConfig ?? {};
  if (Type === 'volume') return isLocalVolume(Name || 'local', Options);
  return Type === 'bind' && ReadOnly !== true && isLocalFolder(Source ?? '');
}
