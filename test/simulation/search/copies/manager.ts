import type { EventSink } from '../../../../src/base/events.ts';
import type { Random } from '../../../../src/base/random.ts';
import { fail, ok } from '../../../../src/base/result.ts';
import type { VirtualClock } from '../../../../src/base/virtual-clock.ts';
import type { FileSetStore } from '../../../../src/controller/store/file-sets.ts';
import type { StateReplica } from '../../../../src/controller/store/state-replica.ts';
import { createInstalledCopy, type InstalledCopy } from '../../../../src/install/copy/copy.ts';
import type { ControllerRun } from '../../../../src/install/copy/copy-options.ts';
import { type FileSet, type FileSetHead, fileSetId, headOf } from '../../../../src/model/installed/file-set.ts';
import type { CallCopy } from '../../../../src/model/installed/protocol.ts';
import { copyId } from '../../../../src/model/installed/shared-state.ts';
import type { LocalSwarm, OtherManagers } from '../../../../src/providers/installed.ts';
import { createProcess, type SimulatedProcess } from '../../../../src/simulation/process.ts';
import type { Checker } from './checker.ts';
import { work } from './work.ts';
import type { Server, World } from './world.ts';

export interface ManagerDeps {
  readonly world: World;
  readonly server: Server;
  readonly managerOf: (name: string) => Manager;
  readonly checker: Checker;
  /** Which guard stops lost managers: revoked keys, or the record on the survivor. */
  readonly guard: 'keys' | 'record';
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly sink: EventSink;
}

/** A server's disk, and the process of its copy, which systemd restarts. */
export interface Manager {
  readonly server: Server;
  readonly files: FileSetStore;
  process(): SimulatedProcess | null;
  /** The latest period in which its copy ran the controller. */
  controllerRun(): ControllerRun | null;
  /** Rejects if the process is down, or dies. */
  readonly call: CallCopy;
  /** Starts the process if it should be running. */
  supervise(): void;
  stop(how: 'crash' | 'exit', downMs: number): void;
}

const STALE_READS_MS = 10_000;
const CONNECT_TIMEOUT_MS = 5_000;
const NO_VERSION = { term: 0, at: 0 };
const NO_REPLICA: StateReplica = {
  cursorFor: async () => ({ digests: null, version: NO_VERSION, afterEvent: 0 }),
  serve: async () => ({ version: NO_VERSION, files: null, events: [], lastEvent: 0 }),
  apply: async () => {},
};

function memoryFileSets(assertWritable: () => void): FileSetStore {
  const sets = new Map<string, FileSet>();
  let active: FileSetHead | null = null;
  return {
    active: () => active,
    get: async (id) => sets.get(id) ?? null,
    async put(set) {
      assertWritable();
      sets.set(fileSetId(set), set);
    },
    async activate(set) {
      assertWritable();
      active = headOf(set);
    },
  };
}

export function createManager({ world, server, managerOf, checker, guard, clock, random, sink }: ManagerDeps): Manager {
  const files = memoryFileSets(() => {
    if (world.has(server, 'disk')) throw new Error('no space left on device');
  });
  let isSole = false;
  let lives = 0;
  let latestRun: ControllerRun | null = null;
  let downUntil = 0;
  let running: { process: SimulatedProcess; copy: InstalledCopy; stop: AbortController } | null = null;

  function swarmOf(process: SimulatedProcess): LocalSwarm {
    const engine = <T>(request: () => T): Promise<T> => process.through('engine', () => world.deliver(server, request));
    const withQuorum = <T>(request: () => T): T => {
      if (!world.hasQuorum(server)) throw new Error('the swarm does not have a leader');
      return request();
    };
    function read(): NonNullable<Server['lastRead']> {
      const { lastRead, raft } = server;
      const isStale = world.has(server, 'partition') && !world.has(server, 'docker');
      if (isStale && lastRead && clock.monotonic() - lastRead.at < STALE_READS_MS) return lastRead;
      server.lastRead = withQuorum(() => ({ state: raft.state, version: raft.version, at: clock.monotonic() }));
      return server.lastRead;
    }
    return {
      async read() {
        const { state, version } = await engine(read);
        const replace = (next: NonNullable<typeof state>): boolean => {
          if (server.raft.version !== version) return false;
          Object.assign(server.raft, { state: next, version: version + 1 });
          return true;
        };
        return { state, replace: (next) => engine(() => withQuorum(() => replace(next))) };
      },
      managers: () => engine(() => withQuorum(() => server.raft.members)),
      record: async (hasQuorum) =>
        // A copy that has led also has the record on its own disk.
        world.has(server, 'docker') && !isSole
          ? fail({ kind: 'unreachable', what: 'the engine', detail: 'it is stopped' })
          : ok(hasQuorum && world.hasQuorum(server) ? server.raft.record : server.recordCopy),
    };
  }

  function othersOf(process: SimulatedProcess): OtherManagers {
    const overSsh = <T>(machine: string, request: (to: Server) => T | Promise<T>): Promise<T> =>
      process.through('ssh', async () => {
        const to = world.serverOf(machine);
        if (world.canConnect(server, to)) return world.deliver(server, () => request(to));
        await clock.sleep(CONNECT_TIMEOUT_MS);
        throw new Error('Connection timed out');
      });
    return {
      copyOn: (machine) => (request, signal) =>
        overSsh(machine, (to) => {
          if (to.revoked.includes(server.name)) throw new Error('the key is revoked');
          return managerOf(machine).call(request, AbortSignal.any([signal, process.exitSignal]));
        }),
      recordOn: (machine) =>
        overSsh(machine, (to) => {
          if (to.revoked.includes(server.name)) return 'revoked' as const;
          if (world.has(to, 'docker')) throw new Error('its Docker is not running');
          return to.recordCopy;
        }),
    };
  }

  function start(): void {
    lives += 1;
    const id = copyId(server.name, lives, 'x');
    const process = createProcess(id, clock, () => {});
    const copy = createInstalledCopy({
      cluster: server.recordCopy.cluster,
      machine: server.name,
      id,
      version: '0.7.0',
      swarm: swarmOf(process),
      others: othersOf(process),
      files,
      replica: NO_REPLICA,
      isSole: {
        get: () => isSole,
        async set(value) {
          isSole = value;
        },
      },
      checkDisk: async () => (world.has(server, 'disk') ? 'the disk is full' : null),
      work(run) {
        latestRun = run;
        return work(run, {
          world,
          server,
          process,
          files,
          checker,
          revokesKeys: guard === 'keys',
          clock: process.clock,
        });
      },
      clock: process.clock,
      random,
      sink: { emit: (code, data) => sink.emit(code, { ...data, id }) },
    });
    running = { process, copy, stop: new AbortController() };
    void copy.run(running.stop.signal).then(() => process.kill());
  }

  const alive = () => (running?.process.state() === 'dead' ? null : running);

  return {
    server,
    files,
    process: () => alive()?.process ?? null,
    controllerRun: () => latestRun,
    call: ((request, signal) =>
      new Promise((resolve, reject) => {
        const target = alive();
        if (target === null) return reject(new Error('skep is not running'));
        const onDeath = (): void => reject(new Error('the connection closed'));
        target.process.exitSignal.addEventListener('abort', onDeath);
        target.process
          .through('request', () => target.copy.handle(request, signal))
          .then(resolve as (value: unknown) => void, reject)
          .finally(() => target.process.exitSignal.removeEventListener('abort', onDeath));
      })) as CallCopy,
    supervise() {
      if (alive() === null && clock.monotonic() >= downUntil && !world.has(server, 'power')) start();
    },
    stop(how, downMs) {
      downUntil = Math.max(downUntil, clock.monotonic() + downMs);
      if (how === 'crash') running?.process.kill();
      else running?.stop.abort();
    },
  };
}
