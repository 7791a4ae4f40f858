import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { DataAction } from '../../src/model/data/data-work.ts';
import type { Snapshot } from '../../src/model/data/snapshot.ts';
import { PASSWORD, RESTIC_IMAGE } from '../support/engine/backup-harness.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { type FileHarness, startFileHarness, succeeded, volume } from '../support/engine/file-harness.ts';

const BACKUP = { kind: 'backup', way: 'files' } as const;
const POSTGRES_IMAGE = 'skep-test-postgres:1';
let harness: FileHarness;
/** The same repository, through a server that logs each request. */
let to: string;
let first: Snapshot;

const inStore = (script: string) => harness.docker('exec', 'store', 'sh', '-ec', script);
async function inCache(script: string): Promise<string> {
  const [name = ''] = await harness.volumes('skep-cache-');
  return harness.sh(`cd /srv; ${script}`, volume(name));
}
const cachedFiles = () => inCache('find . -type f -path "./*/*/*/*"');

async function requestsOf(action: DataAction, service = 'wiki'): Promise<readonly string[]> {
  await inStore(': >/tmp/requests');
  succeeded(await harness.work(service, action, { to }));
  const requests = (await inStore('cat /tmp/requests')).match(/(GET|HEAD|POST|DELETE) \/\S*/g) ?? [];
  console.log(`${JSON.stringify(action)}: ${requests.length} requests`);
  return requests;
}

beforeAll(async () => {
  harness = await startFileHarness('backup-cache');
  // Logs the request lines on their way to the repository.
  const relay = `printf '#!/bin/sh\\ntee -a /tmp/requests | nc 127.0.0.1 8000\\n' >/relay; chmod +x /relay; exec nc -ll -p 8002 -e /relay`;
  await harness.docker('exec', '-d', 'store', 'sh', '-c', relay);
  to = harness.port.store.to.replace(':8000', ':8002');
  await harness.sh('cd /srv; seq 1500 | xargs mkdir; for n in *; do echo $n >$n/file; done', volume('wiki'));
  await harness.start('wiki', [volume('wiki')]);
  await harness.docker('volume', 'create', '--label=skep.kind=restic-cache', 'skep-cache-2020-01-01');
  first = await harness.backUp('wiki');
});
afterAll(() => harness?.down());

describe("restic's cache", () => {
  it("has only the index and the snapshots, and replaces an earlier day's", async () => {
    expect(await harness.volumes('skep-cache-')).toEqual([expect.not.stringContaining('2020')]);
    const kinds = (await cachedFiles()).split('\n').map((path) => path.split('/')[3]);
    expect(new Set(kinds)).toEqual(new Set(['index', 'snapshots']));
  });

  it('lets an unchanged volume of 1,500 directories take at most 40 requests', async () => {
    const requests = await requestsOf(BACKUP);
    expect(requests).toContain('GET /snapshots/');
    expect(requests.filter((request) => /^GET \/(index|snapshots)\/./.test(request))).toEqual([]);
    expect(requests.length).toBeLessThanOrEqual(40);
  });

  it('is deleted when a write to it fails, and the backup succeeds', async () => {
    // Files take the place of the directories in which restic stores each entry.
    await inCache('cd */*/index; rm -r ./*; touch $(printf "%02x " $(seq 0 255))');
    const { backups } = succeeded(await harness.work('wiki', BACKUP));
    expect(backups).toHaveLength(3);
    expect(await inStore('ls /data/locks')).toBe('');
    expect(await cachedFiles()).toBe('');
  });

  it('never shortens a listing', async () => {
    const { data, ref, machine, store, signal } = harness.port;
    const list = () => data.list(ref, machine, ref.cluster, store, signal);
    const complete = await list();
    expect(complete).toMatchObject({ value: { snapshots: { length: 3 } } });
    await inCache('cd */*/snapshots; rm -r ./*; touch $(printf "%02x " $(seq 0 255))');
    expect(await list()).toEqual(complete);
  });

  it('is not used by a prune, which forgetting can skip', async () => {
    const readsIndex = (requests: readonly string[]) => requests.some((request) => /^GET \/index\/./.test(request));
    const { id } = await harness.backUp('wiki');
    expect(await requestsOf({ kind: 'forget', backups: [id], skipsPrune: true })).not.toContain('GET /data/');
    expect(readsIndex(await requestsOf({ kind: 'forget', backups: [] }))).toBe(true);
  });

  it('hides no damaged index from a restore test, and no lost directories from a backup', async () => {
    await harness.backUp('wiki');
    succeeded(await harness.prove('wiki', first));
    await inStore(
      'cp -a /data /tmp/intact; for file in /data/index/*; do echo damaged | dd of=$file conv=notrunc; done',
    );
    expect((await harness.prove('wiki', first)).problem).not.toBeNull();
    await inStore(
      'cp -a /tmp/intact/index /data/; for file in /data/data/*/*; do dd if=/dev/zero of=$file bs=$(stat -c %s $file) count=1; done',
    );
    expect((await harness.work('wiki', BACKUP)).problem).not.toBeNull();
    await inStore('cp -a /tmp/intact/data /data/');
  });

  it('lets both copies of a frozen backup take at most 80 requests', async () => {
    expect((await requestsOf({ ...BACKUP, freeze: true })).length).toBeLessThanOrEqual(80);
  });

  it('lets a dump take at most 40 requests, however many snapshots and index files the repository has', async () => {
    await harness.image('postgres', POSTGRES_IMAGE);
    harness.declare('db');
    await harness.task('db', '-e', 'POSTGRES_USER=shop', '-e', 'POSTGRES_PASSWORD=secret', POSTGRES_IMAGE);
    const age = `for n in $(seq 40); do echo $n | restic -q -r ${harness.port.store.to} backup --stdin --host other; done`;
    await harness.docker('exec', '-e', `RESTIC_PASSWORD=${PASSWORD}`, 'store', 'sh', '-ec', age);
    const dump = { kind: 'backup', way: 'postgres' } as const;
    // The first job fills the cache.
    expect((await requestsOf(dump, 'db')).length).toBeGreaterThan(80);
    expect((await requestsOf(dump, 'db')).length).toBeLessThanOrEqual(40);
  });

  it('is deleted and not used on a disk with less than 2 GB free', async () => {
    const [name = ''] = await harness.volumes('skep-cache-');
    const directory = await inCache('echo */*/index');
    await harness.end();
    await harness.docker('volume', 'rm', name);
    await harness.docker('volume', 'create', '-o', 'type=tmpfs', '-o', 'device=tmpfs', '-o', 'o=size=10m', name);
    const fill = `mkdir -p /srv/${directory}; touch /srv/${directory}/old; exec sleep 9999`;
    await harness.docker('run', '-d', '--network=none', `--volume=${name}:/srv`, RESTIC_IMAGE, 'sh', '-ec', fill);
    await eventually('the cache has a file', 60_000, async () => (await cachedFiles()) || null);
    await harness.backUp('wiki');
    expect(await cachedFiles()).toBe('');
  });
});
