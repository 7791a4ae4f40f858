import type { Clock } from '../../base/clock.ts';
import { type Failpoint, noFailpoint } from '../../base/failpoint.ts';
import { type Random, systemRandom } from '../../base/random.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { StepKind } from '../../model/step.ts';
import { advance, nextChangeTime, settle } from './advance.ts';
import { readService, readTask } from './workload.ts';
import { isEmptyWorld, type World } from './world.ts';
import { createWorldMemory } from './world-backend.ts';
import { createWorldFiles } from './world-files.ts';

/** The kind of step that caused a change, or null for failures and manual operations. */
export type ChangeCause = StepKind | null;

export interface WorldStore {
  list(): ClusterName[];
  /** Returns the current world, or null if there is none. Callers must not mutate it. Throws `BrokenWorld`. */
  read(cluster: ClusterName): World | null;
  /**
   * Returns the world as last written, without processing the events since. Sufficient for data that only skep and
   * operators change.
   */
  written(cluster: ClusterName): World | null;
  /** A token that changes on each write. Null if the world does not exist. */
  stamp(cluster: ClusterName): string | null;
  /**
   * Lets `mutate` mutate the world, and saves any changes. If there is no world, `mutate` may set `draft.world`. An empty
   * world is deleted. Changes to one world are serialized.
   */
  change<T>(
    cluster: ClusterName,
    cause: ChangeCause,
    signal: AbortSignal,
    mutate: (draft: WorldDraft) => T,
  ): Promise<T>;
  /** Calls `onChange` after each change made through this store. Returns an unsubscribe function. */
  watch(onChange: (cluster: ClusterName, cause: ChangeCause) => void): () => void;
  /** The same for changes that other processes make, such as `skep crash`. */
  watchOthers(onChange: (cluster: ClusterName) => void): () => void;
}

export interface WorldDraft {
  world: World | null;
  /** Wall time of the change. */
  readonly now: number;
}

interface WorldChange {
  readonly cause: ChangeCause;
  readonly mutate: (draft: WorldDraft) => unknown;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** A batch of concurrent changes. */
interface ChangeBatch {
  readonly signal: AbortSignal;
  readonly changes: WorldChange[];
}

/** Larger than the number of worlds that are observed concurrently. */
const MAX_CACHED_WORLDS = 64;

/** A world file that this version of skep cannot read. */
export class BrokenWorld extends Error {}

export interface WorldStoreOptions {
  /** A directory for files, or `memory`. */
  readonly at: string | 'memory';
  readonly clock: Clock;
  /** For lock tokens only. */
  readonly random?: Random;
  readonly failpoint?: Failpoint;
}

export function createWorldStore(options: WorldStoreOptions): WorldStore {
  const { at, clock, random = systemRandom, failpoint = noFailpoint } = options;
  const backend = at === 'memory' ? createWorldMemory() : createWorldFiles(at, clock, random);
  /** Pending batches, committed on the next turn of the event loop. */
  const pendingBatches = new Map<ClusterName, ChangeBatch>();
  const watchers = new Set<(cluster: ClusterName, cause: ChangeCause) => void>();

  /**
   * Caches each world with the time of its next event. A world is reparsed only when its text changes. For file-backed
   * worlds only the most recent are cached, for a reconciliation that reads one repeatedly: caching 1000 took 170 MB
   * (measured).
   */
  const cache = new Map<ClusterName, { readonly text: string; readonly world: World; readonly until: number }>();

  function read(cluster: ClusterName): World | null {
    const text = backend.read(cluster);
    const cached = cache.get(cluster);
    const now = clock.now();
    if (cached?.text === text && cached.world.at <= now && now < cached.until) return { ...cached.world, at: now };
    cache.delete(cluster);
    if (text === null) return null;
    const world = parseAndAdvance(cluster, text);
    cacheWorld(cluster, text, world);
    return world;
  }

  function cacheWorld(cluster: ClusterName, text: string, world: World): void {
    cache.delete(cluster);
    cache.set(cluster, { text, world, until: nextChangeTime(world) });
    const [oldest] = cache.keys();
    if (at !== 'memory' && cache.size > MAX_CACHED_WORLDS && oldest) cache.delete(oldest);
  }

  function parseAndAdvance(cluster: ClusterName, text: string): World {
    const world = parseWorld(cluster, text);
    advance(world, clock.now());
    return world;
  }

  /** Commits a batch in one write, because the cost of a write grows with the size of the world. */
  async function commit(cluster: ClusterName, { signal, changes }: ChangeBatch): Promise<void> {
    let saved = false;
    try {
      const outcomes = await backend.exclusively(cluster, signal, (holdsLock) => {
        const text = backend.read(cluster);
        const draft: WorldDraft = { world: text === null ? null : parseAndAdvance(cluster, text), now: clock.now() };
        const revision = (draft.world?.revision ?? 0) + 1;
        const before = draft.world && JSON.stringify({ ...draft.world, revision });
        const results = changes.map(({ mutate }) => mutate(draft));
        if (draft.world) settle(draft.world);
        const next = draft.world && !isEmptyWorld(draft.world) ? draft.world : null;
        const written = next && JSON.stringify({ ...next, revision });
        if (written === before) return results;
        if (next) next.revision = revision;
        if (!holdsLock()) throw new BrokenWorld(`the lock of world ${cluster} was taken over`);
        backend.write(cluster, written, () => {
          for (const { cause } of changes) if (cause) failpoint(`${cause}:during`);
        });
        if (next && written) cacheWorld(cluster, written, next);
        saved = true;
        return results;
      });
      if (saved)
        for (const cause of new Set(changes.map((change) => change.cause)))
          for (const onChange of [...watchers]) onChange(cluster, cause);
      changes.forEach(({ resolve }, i) => void resolve(outcomes[i]));
    } catch (error) {
      for (const { reject } of changes) reject(error);
    }
  }

  return {
    list: () => backend.list() as ClusterName[],
    read,
    stamp: backend.stamp,
    written(cluster) {
      const text = backend.read(cluster);
      return text === null ? null : parseWorld(cluster, text);
    },
    change<T>(
      cluster: ClusterName,
      cause: ChangeCause,
      signal: AbortSignal,
      mutate: (draft: WorldDraft) => T,
    ): Promise<T> {
      return new Promise<T>((resolve, reject) => {
        const change = { cause, mutate, resolve: resolve as (value: unknown) => void, reject };
        const pending = pendingBatches.get(cluster);
        if (pending?.signal === signal) return void pending.changes.push(change);
        const batch: ChangeBatch = { signal, changes: [change] };
        if (at === 'memory') return void commit(cluster, batch);
        pendingBatches.set(cluster, batch);
        setImmediate(() => {
          if (pendingBatches.get(cluster) === batch) pendingBatches.delete(cluster);
          void commit(cluster, batch);
        });
      });
    },
    watch(onChange) {
      watchers.add(onChange);
      return () => watchers.delete(onChange);
    },
    watchOthers(onChange) {
      return backend.watchOthers?.((name) => onChange(name as ClusterName)) ?? (() => {});
    },
  };
}

function parseWorld(cluster: ClusterName, text: string): World {
  try {
    const world = JSON.parse(text) as World;
    if (world.format === 1 && world.cluster === cluster) return migrateWorld(world);
  } catch {
    // falls through to the error below
  }
  throw new BrokenWorld(`the world file of ${cluster} is not one that this version can read`);
}

/** Fills in the fields that worlds from older releases lack. */
function migrateWorld(world: World): World {
  const swarms = world.swarms.map((swarm) => ({
    ...swarm,
    services: swarm.services.map(readService),
    tasks: swarm.tasks.map(readTask),
  }));
  return { ...world, swarms };
}
