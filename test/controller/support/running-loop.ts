import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { noFailpoint } from '../../../src/base/failpoint.ts';
import { seededRandom } from '../../../src/base/random.ts';
import { runController } from '../../../src/controller/loop/controller.ts';
import { type FileAccess, realFiles } from '../../../src/controller/loop/file-access.ts';
import { reconcile } from '../../../src/controller/reconcile.ts';
import { createRecordsReader } from '../../../src/controller/records-reader.ts';
import { createInbox, enqueueIntent } from '../../../src/controller/store/inbox.ts';
import { createStatusFiles } from '../../../src/controller/store/status-files.ts';
import { type ClusterName, perKind } from '../../../src/model/ids.ts';
import type { Intent } from '../../../src/model/record.ts';
import { createSimulatedProvider } from '../../../src/providers/simulated/provider.ts';
import { createWorldStore } from '../../../src/providers/simulated/world-store.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { collectEvents } from '../loop/support/collect-events.ts';
import { createMemoryLease } from '../loop/support/memory-lease.ts';
import { put, sourceOf, specText, temporaryDirectory } from '../loop/support/specs.ts';

export const MINUTE = 60_000;

/**
 * A whole controller in virtual time: real spec files in a temporary directory, real stores, a simulated world.
 * `files` may be changed while it runs: what the directory looks like through it.
 */
export function createRunningLoop() {
  const base = temporaryDirectory();
  const specs = join(base, 'clusters');
  /** Where a controller has its statuses, its state and its lease. */
  const places = new Map<string, ReturnType<typeof createDirectories>>();
  const createDirectories = (place: string) => ({
    status: join(base, place, 'status'),
    state: join(base, place, 'state'),
    lease: Object.assign(createMemoryLease(), { isInPlace: () => true, storeId: () => place }),
  });
  const at = (place = '.') => {
    const there = places.get(place) ?? createDirectories(place);
    places.set(place, there);
    return there;
  };
  const clock = createFakeClock();
  const random = seededRandom(1);
  const worlds = createWorldStore({ at: 'memory', clock, random });
  const provider = createSimulatedProvider({ owner: 'me', clock, worlds, random });
  const sink = collectEvents();
  const world = { specs, clock, worlds, sink, files: realFiles as FileAccess };
  const files: FileAccess = {
    readdir: (path) => world.files.readdir(path),
    stat: (path) => world.files.stat(path),
    realpath: (path) => world.files.realpath(path),
    readFile: (path, max) => world.files.readFile(path, max),
  };

  interface More {
    readonly maxDeletions?: number;
    readonly isDirectoryNew?: boolean;
    /** Another one than the others have: on another computer, or in a folder that moved. */
    readonly storeId?: string;
  }

  /** A controller of its own, as another process would be. */
  function start(id = 'one', more: More = {}) {
    const { status, state, lease } = at(more.storeId);
    const stop = new AbortController();
    const statuses = createStatusFiles(status);
    const records = createRecordsReader([provider], new Set());
    const ended = runController(
      {
        owner: 'me',
        id,
        pid: 1,
        version: '0.1.0',
        specsDirectory: specs,
        isDirectoryNew: more.isDirectoryNew ?? false,
        source: sourceOf(specs, { files, clock }),
        watch: () => ({ set: async () => false, close: async () => {} }),
        statuses,
        inbox: createInbox(state, sink),
        lease,
        records,
        hints: (onHint, stopped) => provider.infrastructure.hints(onHint, stopped),
        workers: 4,
        resyncMs: MINUTE,
        relistMs: 10_000,
        deletionGraceMs: 30_000,
        once: false,
        clock,
        random: seededRandom(2),
        sink,
        reconcile: (cluster, cx) =>
          reconcile(cluster, {
            providers: perKind(() => provider),
            statuses,
            maxDeletions: more.maxDeletions ?? 1,
            owner: 'me',
            id,
            writer: '0.1',
            clock,
            failpoint: noFailpoint,
            ...cx,
          }),
      },
      stop.signal,
    );
    return {
      async end() {
        stop.abort();
        await clock.step(5_000);
        await ended;
      },
    };
  }

  const statusOf = async (name: string, place?: string) =>
    (await createStatusFiles(at(place).status).read(name as ClusterName))?.status;
  /** Its machines by name, with their member's availability: what a disturbed cluster would not keep. */
  function standing(name: string): readonly string[] {
    const there = worlds.read(name as ClusterName);
    if (!there) return [];
    const members = there.swarms.flatMap((swarm) => swarm.members);
    const deletion = there.record?.deletion ? ['deletion marked'] : [];
    return [...deletion, ...there.machines.map((m) => m.id).sort(), ...members.map((m) => `${m.id} ${m.availability}`)];
  }

  /** Leaves the intent of an operator. */
  const ask = (name: string, kind: Intent['kind'], until: number | null = null, place?: string) =>
    enqueueIntent(at(place).state, {
      cluster: name as ClusterName,
      intent: { id: `${kind}-${name}-${clock.now()}`, kind, by: 'ops', at: clock.now(), reason: null, until },
    });

  return Object.assign(world, {
    start,
    statusOf,
    standing,
    path: (file: string) => join(specs, file),
    write: (file: string, name: string, workers = 1) => put(join(specs, file), specText(name, workers)),
    remove: (file: string) => rm(join(specs, file), { recursive: true }),
    confirm: (name: string) => ask(name, 'confirm'),
    ask,
    async untilReady(...names: readonly string[]) {
      const isReady = async () =>
        (await Promise.all(names.map((name) => statusOf(name)))).every((s) => s?.phase === 'Ready');
      await clock.until(isReady, 2 * MINUTE);
    },
    /** Lets `ms` go by, and answers how each cluster stands afterwards. */
    async after(ms: number, ...names: readonly string[]) {
      await clock.step(ms);
      return names.map(standing);
    },
    /** `reason: why` of what is held. */
    holds: async (name: string, place?: string) =>
      ((await statusOf(name, place))?.holds ?? []).map(({ reason, why }) => `${reason}: ${why}`),
  });
}
