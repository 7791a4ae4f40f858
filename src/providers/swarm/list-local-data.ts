import type { Engine } from '../../docker/engine.ts';
import { holdsDatabase } from '../../model/data/database-directory.ts';
import { databaseImageOf } from '../../model/data/database-image.ts';
import { PROXY_VOLUME } from '../../model/sites/route.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import {
  isDiscarded,
  isLocalFolder,
  isLocalVolume,
  type LocalDataItem,
  MAX_LISTED_ITEMS,
} from '../../model/swarm/local-data-item.ts';
import { type ContainerRun, lastOverlapOf, readRuns } from './container-runs.ts';

/** The fields that skep reads from `GET /volumes`. */
interface VolumeRow {
  readonly Name: string;
  readonly Driver: string;
  /** Set by the volume driver (moby, volume/volume.go). `global` volumes are shared by all machines. */
  readonly Scope?: string;
  readonly Labels: Readonly<Record<string, string>> | null;
  readonly Options: Readonly<Record<string, string>> | null | undefined;
}

/** The fields that skep reads from `GET /containers/json`. */
interface ContainerRow {
  readonly Id: string;
  readonly Image?: string;
  readonly Names: readonly string[] | null;
  readonly Labels: Readonly<Record<string, string>> | null;
  readonly State: string;
  readonly Mounts: readonly MountRow[] | null;
}

interface MountRow {
  readonly Type: string;
  /** The name of a volume. */
  readonly Name?: string;
  readonly Source?: string;
  readonly Destination?: string;
  readonly RW: boolean;
}

const SERVICE_LABEL = 'com.docker.swarm.service.name';
const TASK_LABEL = 'com.docker.swarm.task.id';
/** An anonymous volume, which Docker removes together with its container. */
const ANONYMOUS_VOLUME = /^[0-9a-f]{64}$/;

/** Lists the data that exists only on this engine's disk, sorted by kind and name. */
export async function listLocalData(
  engine: Engine,
  limitMs: number,
  signal: AbortSignal,
): Promise<readonly LocalDataItem[]> {
  const { Volumes } = await engine.call<{ readonly Volumes: readonly VolumeRow[] | null }>(
    { method: 'GET', path: '/volumes', limitMs },
    signal,
  );
  const containers = await engine.call<readonly ContainerRow[]>(
    { method: 'GET', path: '/containers/json', query: { all: true }, limitMs },
    signal,
  );
  return localDataOf(Volumes ?? [], containers, await readRuns(engine, databaseTasks(containers), limitMs, signal));
}

/** The task containers of each database that has more than one here. */
export function databaseTasks(containers: readonly ContainerRow[]): readonly ContainerRow[] {
  const databases = containers.filter(
    ({ Image = '', Labels, Mounts }) =>
      Labels?.[SERVICE_LABEL] !== undefined &&
      Mounts?.some(({ RW, Destination = '' }) => RW && (holdsDatabase(Destination, []) || databaseImageOf(Image))),
  );
  return databases.filter((one) =>
    databases.some((other) => other !== one && other.Labels?.[SERVICE_LABEL] === one.Labels?.[SERVICE_LABEL]),
  );
}

/** Pure. @param runs by container ID */
export function localDataOf(
  volumes: readonly VolumeRow[],
  containers: readonly ContainerRow[],
  runs: ReadonlyMap<string, ContainerRun> = new Map(),
): readonly LocalDataItem[] {
  const allItems = [
    ...volumes.filter((volume) => !ANONYMOUS_VOLUME.test(volume.Name) && !isProxyVolume(volume)).map(volumeItem),
    ...containers.flatMap(containerItems),
  ];
  const byKey = new Map(allItems.map((item) => [`${ORDER.indexOf(item.kind)} ${item.name}`, item]));
  const writers = writersBySource(containers);
  const timed = containers.flatMap(({ Id, Labels, Mounts }) => {
    const [run, service = ''] = [runs.get(Id), Labels?.[SERVICE_LABEL]];
    return run
      ? { ...run, service, sources: (Mounts ?? []).flatMap((mount) => (mount.RW ? sourceOf(mount) : [])) }
      : [];
  });
  const withWriters = (item: LocalDataItem): LocalDataItem => {
    const overlap = lastOverlapOf(timed.filter(({ sources }) => sources.includes(item.name)));
    return { ...item, writers: writers.get(item.name) ?? [], ...(overlap && { overlap }) };
  };
  const items = [...byKey]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, item]) => (item.kind === 'container' ? item : withWriters(item)));
  const unnamed = items.slice(MAX_LISTED_ITEMS).filter(({ kind }) => kind !== 'free').length;
  // No service has a volume with this name, so the placeholder blocks removal of the node.
  const overflow: readonly LocalDataItem[] = unnamed > 0 ? [{ kind: 'volume', name: `(${unnamed} more)` }] : [];
  return [...items.slice(0, MAX_LISTED_ITEMS), ...overflow];
}

function writersBySource(containers: readonly ContainerRow[]): ReadonlyMap<string, readonly string[]> {
  const writers = new Map<string, readonly string[]>();
  for (const { Labels, State, Mounts } of containers) {
    const service = Labels?.[SERVICE_LABEL];
    if (service === undefined || !RUNNING_STATES.includes(State)) continue;
    for (const mount of Mounts ?? []) {
      const source = sourceOf(mount);
      if (mount.RW) writers.set(source, [...new Set([...(writers.get(source) ?? []), service])].sort());
    }
  }
  return writers;
}

/** Every node of a cluster with routes has it, and it leaves nothing on the disk. */
const isProxyVolume = ({ Name, Options }: VolumeRow): boolean => Name === PROXY_VOLUME && Options?.type === 'tmpfs';

const sourceOf = ({ Type, Name = '', Source = '' }: MountRow): string => (Type === 'volume' ? Name : Source);

const RUNNING_STATES = ['running', 'paused', 'restarting'];

const ORDER = ['volume', 'folder', 'container', 'free'] satisfies LocalDataItem['kind'][];

/**
 * LVM and host directory drivers report the scope `local`, but so do some remote storage drivers, such as sshfs. skep
 * cannot distinguish them, so it treats both as local data.
 */
const volumeItem = ({ Name, Driver, Scope, Labels, Options }: VolumeRow): LocalDataItem => {
  const isLocal = Driver === 'local' ? isLocalVolume(Driver, Options) : Scope === 'local';
  return {
    kind: isLocal && !isDiscarded(Labels) ? 'volume' : 'free',
    name: Name,
    ...(Labels?.[LABEL.received] !== undefined && { isReceived: true }),
    ...composeOf(Labels, 'volume'),
  };
};

/** Includes exited tasks, because their bind-mounted directories still exist. */
function containerItems({ Id, Names, Labels, State, Mounts }: ContainerRow): readonly LocalDataItem[] {
  const writable = (Mounts ?? []).filter((mount) => mount.RW && (mount.Type === 'volume' || isFolder(mount)));
  if (Labels?.[TASK_LABEL] !== undefined)
    return writable.filter(isFolder).map(({ Source = '' }) => ({ kind: 'folder', name: Source }));
  const isRunning = RUNNING_STATES.includes(State);
  if (isDiscarded(Labels) || !(isRunning || writable.length > 0)) return [];
  const mounts = writable.map(({ Name, Source = '', Destination = '' }) => ({
    source: Name || Source,
    target: Destination,
  }));
  const name = (Names?.[0] ?? Id).replace(/^\//, '');
  return [{ kind: 'container', name, ...composeOf(Labels, 'service', { isRunning, mounts }) }];
}

function composeOf(
  labels: ContainerRow['Labels'],
  kind: 'service' | 'volume',
  details = {},
): Pick<LocalDataItem, 'compose'> {
  const [project, key] = ['project', kind].map((name) => labels?.[`com.docker.compose.${name}`]);
  return project && key ? { compose: { project, key, ...details } } : {};
}

const isFolder = ({ Type, Source }: MountRow): boolean => Type === 'bind' && isLocalFolder(Source ?? '');
