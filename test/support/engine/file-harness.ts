import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import type { DataResult } from '../../../src/model/data/data-work.ts';
import type { Snapshot } from '../../../src/model/data/snapshot.ts';
import type { ServiceMount } from '../../../src/providers/swarm/data/service-mounts.ts';
import { type BackupHarness, startBackupHarness } from './backup-harness.ts';
import type { NodeOptions } from './node-container.ts';

const run = promisify(execFile);

const SQLITE_IMAGE = 'skep-test-sqlite:1';

/** Rewrites random rows of an indexed table in WAL mode, and logs the time of each commit. */
const SQLITE_WRITER = `while :; do
  sqlite3 /srv/app.db 'update t set v = randomblob(500), k = random() where rowid in (select abs(random()) % (select max(rowid) from t) from t limit 40)' &&
    cut -d ' ' -f 1 /proc/uptime >>/tmp/commits
done`;

export const volume = (Source: string, Target = '/srv'): ServiceMount => ({ Type: 'volume', Source, Target });
export const bind = (Source: string, Target: string): ServiceMount => ({ Type: 'bind', Source, Target });

const flagsOf = (mounts: readonly ServiceMount[]): readonly string[] =>
  mounts.map(({ Type, Source, Target }) => `--mount=type=${Type},src=${Source},dst=${Target}`);

export function succeeded(result: DataResult): DataResult {
  expect(result.problem).toBeNull();
  return result;
}

/** A `BackupHarness` with shorthands for backups of files. */
export async function startFileHarness(name: string, options?: NodeOptions) {
  const harness: BackupHarness = await startBackupHarness(name, options);
  await harness.image('sqlite', SQLITE_IMAGE);
  const { docker } = harness;
  const sh = (script: string, ...mounts: readonly ServiceMount[]): Promise<string> =>
    docker('run', '--rm', '--network=none', ...flagsOf(mounts), SQLITE_IMAGE, 'sh', '-ec', script);
  async function start(
    service: string,
    mounts: readonly ServiceMount[],
    script = 'exec sleep 9999',
    ...flags: string[]
  ) {
    harness.declare(service, ...mounts);
    await harness.task(service, '--network=none', ...flagsOf(mounts), ...flags, SQLITE_IMAGE, 'sh', '-c', script);
  }
  return {
    ...harness,
    sh,
    start,
    async backUp(service: string, options: { readonly freeze?: true } = {}): Promise<Snapshot> {
      const { made } = succeeded(await harness.work(service, { kind: 'backup', way: 'files', ...options }));
      if (!made) throw new Error('the result names no snapshot');
      return made;
    },
    stage: (service: string, { id, bytes }: Pick<Snapshot, 'id' | 'bytes'>, sources: readonly string[], mark: string) =>
      harness.work(service, { kind: 'stage', way: 'files', backup: id, bytes, sources, mark }),
    prove: (service: string, { id }: Snapshot) => harness.work(service, { kind: 'prove', way: 'files', backup: id }),
    /** The data container's standard error so far. */
    errors: async (): Promise<string> => (await run('docker', ['-H', harness.dockerHost, 'logs', 'skep-data'])).stderr,
    volumes: async (filter: string): Promise<readonly string[]> =>
      (await docker('volume', 'ls', '-q', '-f', `name=${filter}`)).split('\n').filter(Boolean),
    /** Starts a service that writes to a SQLite database of about half a kB per row, in a volume of the same name. */
    async startSqlite(service: string, rows: number, ...flags: string[]): Promise<void> {
      const table = `create table t as select value, random() k, randomblob(500) v from generate_series(1, ${rows})`;
      await sh(`sqlite3 /srv/app.db 'pragma journal_mode = wal; ${table}; create index i on t (k)'`, volume(service));
      await start(service, [volume(service)], SQLITE_WRITER, ...flags);
    },
    /** Whether the container's processes are frozen, according to the kernel. Docker does not know of the pause. */
    async isFrozen(container: string): Promise<boolean> {
      const id = await docker('inspect', '-f', '{{.Id}}', container);
      const states = `cat $(find /c -path '*${id}*' -name freezer.state -o -path '*${id}*' -name cgroup.freeze)`;
      return /^(FROZEN|1)$/m.test(await sh(states, bind('/sys/fs/cgroup', '/c')));
    },
    /** Starts another server for the same repository, which refuses deletions. Returns its address. */
    async appendOnly(): Promise<string> {
      await docker('exec', '-d', 'store', 'rclone', 'serve', 'restic', '--append-only', '--addr', ':8001', '/data');
      return harness.port.store.to.replace(':8000', ':8001');
    },
  };
}

export type FileHarness = Awaited<ReturnType<typeof startFileHarness>>;
