import { connect } from 'node:net';
import { expect } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { createEngine } from '../../../src/docker/engine.ts';
import type { DataAction, DataHelper, DataResult, StageAction } from '../../../src/model/data/data-work.ts';
import type { Snapshot } from '../../../src/model/data/snapshot.ts';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';
import type { ServiceData } from '../../../src/providers/service-data.ts';
import { createServiceData } from '../../../src/providers/swarm/data/service-data.ts';
import { RESTIC_IMAGE } from '../engine/backup-harness.ts';
import { eventually } from '../engine/docker-oracle.ts';
import { startNodeContainer } from '../engine/node-container.ts';
import type { Database } from './database.ts';
import { importServer, type Server, volumeOf } from './servers.ts';
import { REPOSITORY, RESTIC_PASSWORD, type SwarmNode, swarmNode } from './swarm-node.ts';

type DataJobs = Pick<ServiceData, 'start' | 'observe' | 'stop'>;

/** The code of one version of skep. */
export interface Version {
  readonly createEngine: typeof createEngine;
  readonly createServiceData: (...args: Parameters<typeof createServiceData>) => DataJobs;
}

/** A swarm of one node, on which tests call the provider as the planner does. */
export interface DatabaseHarness extends SwarmNode {
  /** Continues with a new provider, as after a restart of the controller. */
  replaceProvider(version?: Version): void;
  begin(service: string, act: DataAction): Promise<void>;
  look(): Promise<DataHelper | null>;
  ended(): Promise<DataResult>;
  work(service: string, act: DataAction): Promise<DataResult>;
  end(): Promise<void>;
  backup(database: Database): Promise<Snapshot>;
  /** Stores the output of a shell command as a dump of the service. */
  store(service: string, command: string, ...flags: string[]): Promise<Snapshot>;
  /** Creates a backup with the dump command of skep 0.6. */
  legacyBackup(database: Database): Promise<Snapshot>;
  /** Swaps in what `stage` staged last. */
  swap(database: Database): Promise<DataResult>;
  stage(database: Database, snapshot: Snapshot, more?: Partial<StageAction>): Promise<DataResult>;
  /** Stages the snapshot, stops the service, swaps the data, and starts the service. */
  restore(database: Database, snapshot: Snapshot, more?: Partial<StageAction>): Promise<DataResult>;
  down(): Promise<void>;
}

const REF = { cluster: 'prod' as ClusterName, manager: 'node' as MachineId };
const STORE = { to: REPOSITORY, env: { RESTIC_PASSWORD }, image: RESTIC_IMAGE };

const LEGACY_DUMP = {
  postgres: 'PGUSER=$POSTGRES_USER pg_dumpall --no-password',
  mysql: `$(command -v mariadb-dump || command -v mysqldump) --socket=/run/mysqld/other.sock \\
    --user=root --single-transaction --routines --events --triggers --databases mysql shop`,
};

export async function startDatabaseHarness(name: string, servers: readonly Server[]): Promise<DatabaseHarness> {
  const { outer, socket, down } = await startNodeContainer(name);
  await eventually('the node is a swarm', 60_000, () => outer.inNode('node', 'swarm', 'init'));
  const node = await swarmNode(name, 'node');
  for (const server of servers) await importServer(node, server);

  const { signal } = new AbortController();
  let closing = new AbortController();
  let data: DataJobs;
  let works = 0;
  let restores = 0;
  const mark = (): string => `_before_20270101_${String(restores).padStart(6, '0')}`;
  const harness: DatabaseHarness = {
    ...node,
    replaceProvider(version = { createEngine, createServiceData }) {
      closing.abort();
      closing = new AbortController();
      const options = { clock: systemClock, poolSize: 2, limitMs: 60_000, connect: async () => connect(socket) };
      const engine = version.createEngine(options);
      closing.signal.addEventListener('abort', () => engine.close());
      data = version.createServiceData({ engineOf: () => engine, closed: closing.signal });
    },
    async begin(service, act) {
      works += 1;
      expect(await data.start(REF, REF.manager, { id: String(works), service, act }, STORE, signal)).toMatchObject({
        ok: true,
      });
    },
    async look() {
      const seen = await data.observe(REF, REF.manager, signal);
      return seen.ok && seen.value?.id === String(works) ? seen.value : null;
    },
    ended: () => eventually('the work has ended', 300_000, async () => (await harness.look())?.result ?? null),
    async work(service, act) {
      await harness.begin(service, act);
      return harness.ended();
    },
    async end() {
      expect(await data.stop(REF, REF.manager, signal)).toMatchObject({ ok: true });
    },
    async backup({ service, way }) {
      const { problem, made } = await harness.work(service, { kind: 'backup', way });
      expect(problem).toBeNull();
      return made as Snapshot;
    },
    async store(service, command, ...flags) {
      const backup = `restic --no-cache --json --quiet backup --stdin --stdin-filename ${service}.sql --host ${service} --tag cluster=prod`;
      const init = '{ restic --no-cache cat config || restic --no-cache init; } >/dev/null 2>&1';
      const summary = JSON.parse(await node.sh(`${init}; ${command} >/tmp/dump; ${backup} </tmp/dump`, ...flags));
      return { id: summary.snapshot_id, bytes: summary.total_bytes_processed } as Snapshot;
    },
    async legacyBackup({ server, service, way, sources, sh }) {
      await sh(`${LEGACY_DUMP[way]} >${volumeOf(server)}/.dump`);
      return harness.store(service, '{ cat /data/.dump; rm /data/.dump; }', `--volume=${sources[0]}:/data`);
    },
    swap: ({ service, sources }) => harness.work(service, { kind: 'swap', sources, mark: mark() }),
    stage({ service, way, sources }, { id, bytes }, more) {
      restores += 1;
      return harness.work(service, { kind: 'stage', way, backup: id, bytes, sources, mark: mark(), ...more });
    },
    async restore(database, snapshot, more) {
      const staged = await harness.stage(database, snapshot, more);
      expect(staged.problem).toBeNull();
      await database.scale(0);
      const swapped = await harness.swap(database);
      expect(swapped.problem).toBeNull();
      await database.scale(1);
      return { ...staged, ...swapped };
    },
    async down() {
      closing.abort();
      await down();
    },
  };
  harness.replaceProvider();
  return harness;
}
