import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openFileSets } from '../src/controller/store/file-sets.ts';
import type { Engine } from '../src/docker/engine.ts';
import { readInstallation } from '../src/main/installed/environment.ts';
import type { ClusterName } from '../src/model/ids.ts';
import { copyReportSchema } from '../src/model/installed/copy-report.ts';
import { filesOf } from '../src/model/installed/file-set.ts';
import { PUSHED_PATHS, routesSchema } from '../src/model/installed/routes.ts';
import { createLocalSwarm } from '../src/providers/hosts/installed/local-swarm.ts';

/**
 * Copied from the leader of a real swarm after `skep install` and one `skep push`, by commit f91fdda9. During an upgrade,
 * a new release reads these files and shares the lease with the old one.
 */
const HOME = new URL('fixtures/v0.7/manager', import.meta.url).pathname;
const FILE_SET = '2-9f5e167c3ce5e78a';
const readJson = (name: string) => JSON.parse(readFileSync(join(HOME, name), 'utf8'));

async function readLease() {
  const engine = { call: async () => readJson('skep-lease.json') } as unknown as Engine;
  const owner = { owner: '59bb4d874017', cluster: 'prod' as ClusterName };
  const swarm = createLocalSwarm(engine, owner, { copyOf: async () => null });
  return (await swarm.read(new AbortController().signal)).state;
}

describe('what skep 0.7.0 stored on the managers', () => {
  it('includes a lease that is read whole', async () => {
    expect(await readLease()).toMatchObject(JSON.parse(readJson('skep-lease.json')[0].Spec.Labels['skep.lease']));
  });

  it('includes a configuration and a report that are read whole', () => {
    expect(readInstallation(HOME).config).toMatchObject(readJson('installed.json'));
    const { at: _writtenAt, ...report } = readJson('status/_copy.json');
    expect(copyReportSchema.parse(report)).toMatchObject(report);
  });

  it('includes a file set that is still intact, and is the one that the lease names', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'skep-file-sets-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    cpSync(join(HOME, 'files'), directory, { recursive: true });
    symlinkSync(FILE_SET, join(directory, 'current'));

    const store = await openFileSets(directory);
    expect(store.active()).toEqual((await readLease())?.files);
    const set = await store.get(FILE_SET);
    const files = set ? filesOf(set) : {};
    expect(files).toEqual(readJson(`files/${FILE_SET}.json`).pushed.files);
    const routes = JSON.parse(Buffer.from(files[PUSHED_PATHS.routes] ?? '', 'base64').toString());
    expect(routesSchema.parse(routes)).toMatchObject(routes);
  });
});
