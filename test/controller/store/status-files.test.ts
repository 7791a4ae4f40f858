import { mkdtempSync } from 'node:fs';
import { readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { writeAtomic } from '../../../src/base/write-atomic.ts';
import { realDisk } from '../../../src/controller/store/disk.ts';
import { createStatusFiles, TOMBSTONE_MS } from '../../../src/controller/store/status-files.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { StatusFile } from '../../../src/model/status/status.ts';
import { removeFolder } from '../../support/remove-folder.ts';
import { aStatus } from './a-status.ts';

const DEMO = 'demo' as ClusterName;
const OTHER = 'other' as ClusterName;
const NOW = Date.parse('2026-01-02T00:00:00Z');

function setUp() {
  const directory = mkdtempSync(join(tmpdir(), 'skep-status-'));
  onTestFinished(() => removeFolder(directory));
  return { directory, store: createStatusFiles(directory) };
}

describe('status files', () => {
  it('are replaced atomically with mode 0644, and read back', async () => {
    const { directory, store } = setUp();
    const before = process.umask(0o077);
    onTestFinished(() => void process.umask(before));
    await store.prepare(1);
    expect(await store.read(DEMO)).toBeNull();
    expect(await store.write(DEMO, aStatus('demo'))).toBe(true);
    expect(await store.read(DEMO)).toEqual(aStatus('demo'));
    expect((await stat(join(directory, 'demo.json'))).mode & 0o777).toBe(0o644);
    expect(await readdir(directory)).toEqual(['demo.json']);
  });

  it('are read from disk each time, so external writes and removals are seen', async () => {
    const { directory, store } = setUp();
    await store.write(DEMO, aStatus('demo', { because: 'ours' }));
    expect(await store.read(DEMO)).toEqual(aStatus('demo', { because: 'ours' }));
    await writeFile(join(directory, 'demo.json'), JSON.stringify(aStatus('demo', { because: 'theirs' })));
    expect(await store.read(DEMO)).toEqual(aStatus('demo', { because: 'theirs' }));
    await writeFile(join(directory, 'demo.json'), 'half a');
    expect(await store.read(DEMO)).toBeNull();
    await rm(join(directory, 'demo.json'));
    expect(await store.read(DEMO)).toBeNull();
  });

  it('that lack required fields count as missing, and do not block others', async () => {
    const { directory, store } = setUp();
    const spoiled = (status: object) => ({ ...aStatus('other'), status: { ...aStatus('other').status, ...status } });
    await store.write(DEMO, aStatus('demo'));
    for (const status of [{ pools: undefined }, { holds: [null] }, { plan: {} }]) {
      await writeFile(join(directory, 'other.json'), JSON.stringify(spoiled(status)));
      expect(await store.read(OTHER)).toBeNull();
      expect(await store.list((file) => file.metadata.name)).toEqual(['demo']);
    }
    expect(await store.write(OTHER, aStatus('other'))).toBe(true);
    expect(await store.read(OTHER)).toEqual(aStatus('other'));
  });

  it('report the highest term under which any was written', async () => {
    const { directory, store } = setUp();
    expect(await store.highestTerm()).toBe(0);
    await store.write(DEMO, aStatus('demo', { controller: { owner: 'us', id: 'one', term: 4 } }));
    expect(await store.highestTerm()).toBe(4);
    await writeFile(join(directory, '_controller.json'), JSON.stringify({ kind: 'ControllerStatus', term: 6 }));
    expect(await store.highestTerm()).toBe(6);
  });

  it('are not rewritten when only observation times differ, but are on any other change', async () => {
    const { directory, store } = setUp();
    await store.prepare(1);
    const told: (StatusFile | null)[] = [];
    store.onChange((_, status) => void told.push(status));
    await store.write(DEMO, aStatus('demo', { nextLookAt: '2026-01-01T00:00:00Z' }));
    expect(await store.write(DEMO, aStatus('demo', { nextLookAt: '2026-01-01T00:01:00Z' }))).toBe(false);
    expect(await readFile(join(directory, 'demo.json'), 'utf8')).toContain('00:00:00Z');
    const looked = (now: number, swarm: string) => aStatus('demo', { observation: { now, swarm } });
    await store.write(OTHER, looked(1, 'a'));
    expect(await store.write(OTHER, looked(2, 'a'))).toBe(false);
    expect(await store.write(OTHER, looked(2, 'b'))).toBe(true);
    expect(told.splice(1)).toHaveLength(2);
    expect(await store.write(DEMO, aStatus('demo', { because: 'something else' }))).toBe(true);
    expect(told).toHaveLength(2);
  });

  it('are read once per reconciliation, and the new status is compared with that read', async () => {
    const { directory } = setUp();
    const read: string[] = [];
    const disk = {
      ...realDisk,
      readText: (path: string) => {
        read.push(basename(path));
        return realDisk.readText(path);
      },
    };
    const store = createStatusFiles(directory, disk);
    await store.prepare(1);
    expect(await store.write(DEMO, aStatus('demo'), null)).toBe(true);
    const before = await store.read(DEMO);
    expect(await store.write(DEMO, aStatus('demo', { nextLookAt: '2026-01-01T00:01:00Z' }), before)).toBe(false);
    expect(await store.write(DEMO, aStatus('demo', { because: 'something else' }), before)).toBe(true);
    expect(read).toEqual(['demo.json']);
  });

  it('are listed once for tombstones, after which only Deleted ones are read', async () => {
    const { directory } = setUp();
    let reads = 0;
    const disk = {
      ...realDisk,
      readText: (path: string) => {
        reads += 1;
        return realDisk.readText(path);
      },
    };
    const store = createStatusFiles(directory, disk);
    await store.prepare(1);
    for (const name of ['a', 'b', 'c']) await store.write(name as ClusterName, aStatus(name), null);
    expect(await store.removeTombstones(NOW)).toEqual([]);
    await store.write(
      'b' as ClusterName,
      aStatus('b', { phase: 'Deleted' }, { deletionTimestamp: '2026-01-01T12:00:00Z' }),
      null,
    );
    reads = 0;
    expect(await store.removeTombstones(NOW)).toEqual([]);
    expect(reads).toBe(1);
    await store.prepare(2);
    await store.list(() => null);
    reads = 0;
    expect(await store.removeTombstones(NOW)).toEqual([]);
    expect(reads).toBe(1);
    expect(await store.removeTombstones(NOW + 400 * 24 * 3_600_000)).toEqual(['b']);
    expect(await store.removeTombstones(NOW + 400 * 24 * 3_600_000)).toEqual([]);
  });

  it('are recreated when they or their directory are deleted or corrupted', async () => {
    const { directory, store } = setUp();
    await store.prepare(1);
    await store.write(DEMO, aStatus('demo'));
    await rm(join(directory, 'demo.json'));
    expect(await store.write(DEMO, aStatus('demo'))).toBe(true);
    await writeFile(join(directory, 'demo.json'), '{"half');
    expect(await store.read(DEMO)).toBeNull();
    expect(await store.write(DEMO, aStatus('demo'))).toBe(true);
    await rm(directory, { recursive: true });
    expect(await store.write(DEMO, aStatus('demo'))).toBe(true);
  });

  it('leave no temporary files behind, even from a killed writer', async () => {
    const { directory, store } = setUp();
    await writeFile(join(directory, '.demo.json.123.4.tmp'), 'half');
    await writeFile(join(directory, 'other.txt'), "somebody's");
    await store.prepare(1);
    expect(await readdir(directory)).toEqual(['other.txt']);
    await expect(writeAtomic(join(directory, 'other.txt/x'), 'y')).rejects.toThrow();
    expect(await readdir(directory)).toEqual(['other.txt']);
  });

  it('are listed without the fleet files', async () => {
    const { store } = setUp();
    await store.write('b' as ClusterName, aStatus('b'));
    await store.write('a' as ClusterName, aStatus('a'));
    await store.writeIndex({ apiVersion: 'skep/v1alpha1', kind: 'FleetIndex', clusters: [] });
    expect(await store.list((file) => file.metadata.name)).toEqual(['a', 'b']);
  });

  it('store which alerts were sent, and mistake no other file for that', async () => {
    const { directory, store } = setUp();
    const told = { r1: [{ cluster: 'a', reason: 'QuorumLost', toldAt: 5 }] };
    expect(await store.readSentAlerts()).toBeNull();
    await store.writeSentAlerts({ kind: 'ToldTroubles', receivers: told });
    expect((await store.readSentAlerts())?.receivers).toEqual(told);
    await writeFile(join(directory, '_told.json'), '{"kind":"Other"}');
    expect(await store.readSentAlerts()).toBeNull();
  });

  it('of deleted clusters are retained for a day', async () => {
    const { store } = setUp();
    const gone = (name: string, ago: number) =>
      store.write(
        name as ClusterName,
        aStatus(name, { phase: 'Deleted' }, { deletionTimestamp: new Date(NOW - ago).toISOString() }),
      );
    await gone('young', TOMBSTONE_MS - 1);
    await gone('old', TOMBSTONE_MS + 1);
    await store.write(DEMO, aStatus('demo', {}, { deletionTimestamp: '2020-01-01T00:00:00Z' }));
    expect(await store.removeTombstones(NOW)).toEqual(['old']);
    expect(await store.list((file) => file.metadata.name)).toEqual(['demo', 'young']);
  });

  it('reject invalid cluster names and the name of the index', async () => {
    const { store } = setUp();
    for (const name of ['index', '../x', '_source', '']) {
      await expect(async () => store.write(name as ClusterName, aStatus(name))).rejects.toThrow('no status file');
    }
  });
});
