import type { Clock } from '../../../base/clock.ts';
import { type Engine, segment } from '../../../docker/engine.ts';
import { isStatus, tryEngineCall } from '../../../docker/problems.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { type DiskUse, exceedsDiskLimit, type UnusedImage } from '../../../model/hosts/disk-use.ts';
import type { ClusterName, MachineId } from '../../../model/ids.ts';
import { hasDigest } from '../../../model/image-reference.ts';
import type { Infrastructure } from '../../infrastructure.ts';
import type { RemoteConnections } from '../connections.ts';
import { parseDiskSpace } from './parse-conditions.ts';

/** A full disk is often slow too. */
const REQUEST_TIMEOUT_MS = 60_000;
/** The engine scans every file in its volumes to compute their sizes, so this is done rarely. */
const VOLUME_SCAN_INTERVAL_MS = 6 * 3_600_000;

/** Tracks and removes unused service images, if the cluster spec enables it. */
export interface ImageCleanup {
  /**
   * Returns a handler that reads disk usage from `hostConditionsScript` output. Undefined if image cleanup is
   * disabled.
   */
  diskUsageHandler(
    cluster: ClusterName,
    machine: MachineId,
    spec: ClusterSpec,
  ): ((output: string) => Promise<void>) | undefined;
  /** The last observed disk usage. Undefined if not known yet. */
  diskOf(cluster: ClusterName, machine: MachineId): DiskUse | undefined;
  readonly removeImages: NonNullable<Infrastructure['removeImages']>;
}

interface DiskHistory {
  /** Undefined if images have been removed since the last measurement. */
  readonly disk?: DiskUse;
  /** When each image became unused (monotonic clock). */
  readonly unusedSince: ReadonlyMap<string, number>;
  /** When the volumes were last measured (monotonic clock). Undefined if never. */
  readonly measuredAt?: number;
  readonly volumes: DiskUse['volumes'];
}
const EMPTY_HISTORY: DiskHistory = { unusedSince: new Map(), volumes: [] };

interface Listeners {
  /** Called when disk usage exceeds the spec's threshold. */
  onFull(cluster: ClusterName): void;
  /** Called when space has been freed on a server. */
  onSpaceFreed(cluster: ClusterName, machine: MachineId): void;
}

/** @param closing aborts all requests */
export function createImages(
  connections: Pick<RemoteConnections, 'to'>,
  { onFull, onSpaceFreed }: Listeners,
  clock: Clock,
  closing: AbortSignal,
): ImageCleanup {
  const histories = new Map<string, DiskHistory>();
  const keyOf = (cluster: ClusterName, machine: MachineId): string => `${cluster}/${machine}`;

  async function measureVolumes(
    engine: Engine,
    { measuredAt, volumes }: DiskHistory,
  ): Promise<Pick<DiskHistory, 'measuredAt' | 'volumes'>> {
    const now = clock.monotonic();
    if (measuredAt !== undefined && now - measuredAt < VOLUME_SCAN_INTERVAL_MS) return { measuredAt, volumes };
    // Images matter more, so a timeout here is ignored.
    return { measuredAt: now, volumes: await readVolumeSizes(engine, closing).catch(() => volumes) };
  }

  return {
    diskUsageHandler(cluster, machine, { spec }) {
      const key = keyOf(cluster, machine);
      const limit = spec.care?.images?.above;
      if (limit === undefined) {
        histories.delete(key);
        return undefined;
      }
      return async (output) => {
        const space = parseDiskSpace(output);
        if (space === null) return;
        const engine = connections.to(cluster, machine);
        const unused = await listUnusedImages(engine, closing);
        const isFull = exceedsDiskLimit(space, limit);
        const previous = histories.get(key) ?? EMPTY_HISTORY;
        const { measuredAt, volumes } =
          isFull && space.imagesAt === undefined ? await measureVolumes(engine, previous) : EMPTY_HISTORY;
        const now = clock.monotonic();
        const unusedSince = new Map(unused.map(({ id }) => [id, previous.unusedSince.get(id) ?? now]));
        const images = unused.map((image) => ({ ...image, unusedMs: now - (unusedSince.get(image.id) ?? now) }));
        const disk = { ...space, images, volumes };
        histories.set(key, { disk, unusedSince, volumes, ...(measuredAt !== undefined && { measuredAt }) });
        if (isFull) onFull(cluster);
      };
    },
    diskOf: (cluster, machine) => histories.get(keyOf(cluster, machine))?.disk,
    removeImages: ({ cluster }, machine, images, signal) =>
      tryEngineCall(machine, signal, async () => {
        const key = keyOf(cluster, machine);
        const { disk: _, ...before } = histories.get(key) ?? EMPTY_HISTORY;
        // An image that Docker refuses to remove is in use, so its unused time starts over.
        const unusedSince = new Map([...before.unusedSince].filter(([id]) => !images.includes(id)));
        histories.set(key, { ...before, unusedSince });
        if (await removeUnusedImages(connections.to(cluster, machine), images, signal)) onSpaceFreed(cluster, machine);
      }),
  };
}

/** The fields that skep reads from `GET /images/json`. */
interface ImageRow {
  readonly Id: string;
  readonly RepoTags: readonly string[] | null;
  readonly RepoDigests: readonly string[] | null;
  readonly Size: number;
}

/**
 * Lists the images that can be pulled again, have no tag and are not used by a container. With the containerd image
 * store, service images appear among the tags as `name:tag@digest`. Before API 1.43, a missing tag is `<none>:<none>`.
 */
async function listUnusedImages(
  engine: Engine,
  signal: AbortSignal,
): Promise<readonly Omit<UnusedImage, 'unusedMs'>[]> {
  const get = <T>(path: string, query = {}): Promise<T> =>
    engine.call({ method: 'GET', path, query, limitMs: REQUEST_TIMEOUT_MS }, signal);
  const rows = await get<readonly ImageRow[]>('/images/json');
  // List containers last, because one may have been created meanwhile. Any mention of an image counts as a use.
  const containers = JSON.stringify(await get('/containers/json', { all: true }));
  return rows.flatMap(({ Id, RepoTags, RepoDigests, Size }) => {
    const digests = (RepoDigests ?? []).flatMap((name) => /@(sha256:\w+)$/.exec(name)?.[1] ?? []);
    const isTagged = (RepoTags ?? []).some((tag) => !hasDigest(tag) && tag !== '<none>:<none>');
    const isUsed = [Id, ...digests].some((name) => containers.includes(name));
    return digests.length === 0 || isTagged || isUsed ? [] : [{ id: Id, digests, size: Size }];
  });
}

/** Expensive: the engine scans every file in its volumes. */
async function readVolumeSizes(engine: Engine, signal: AbortSignal): Promise<DiskUse['volumes']> {
  interface Row {
    readonly Name: string;
    readonly UsageData?: { readonly Size: number } | null;
  }
  const { Volumes } = await engine.call<{ readonly Volumes?: readonly Row[] | null }>(
    { method: 'GET', path: '/system/df', query: { type: 'volume' }, limitMs: REQUEST_TIMEOUT_MS },
    signal,
  );
  return (Volumes ?? []).map(({ Name, UsageData }) => ({ name: Name, size: UsageData?.Size ?? 0 }));
}

/** Returns whether any image was removed. Skips images that have since been used or tagged. */
async function removeUnusedImages(engine: Engine, ids: readonly string[], signal: AbortSignal): Promise<boolean> {
  let removedAny = false;
  for (const { id } of await listUnusedImages(engine, signal)) {
    if (!ids.includes(id)) continue;
    const call = { method: 'DELETE', path: `/images/${segment(id)}`, query: { noprune: true } } as const;
    try {
      await engine.call({ ...call, limitMs: REQUEST_TIMEOUT_MS }, signal);
      removedAny = true;
    } catch (error) {
      if (!isStatus(error, 404, 409)) throw error;
    }
  }
  return removedAny;
}
