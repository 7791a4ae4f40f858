import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it, vi } from 'vitest';
import { recordedCopies } from '../../../../src/model/data/legacy-volumes.ts';
import type { World } from '../../../../src/providers/simulated/world.ts';
import type { Stacks } from '../../../../src/providers/stacks.ts';
import { aDataCluster, createDataCluster, HOME, mount, postgres } from './data-cluster.ts';

/** Each file is a simulated cluster as a released version wrote it, with what that version went on to report. */
interface Stored {
  readonly world: World;
  /** The deployed compose file, and the next one. */
  readonly files: readonly [string, string];
  readonly settled: { readonly holds: readonly string[]; readonly isLeft: boolean; readonly stack: string };
  readonly afterEdit: string;
}

const FIXTURES = new URL('../../../fixtures/', import.meta.url).pathname;
const BACKUPS = { backups: { to: 'rest:http://store/', env: 'backup.env' } };
const paths = ['v0.6/data', 'v0.7/data'].flatMap((directory) =>
  readdirSync(FIXTURES + directory).map((file) => `${directory}/${file}`),
);

describe('a cluster that an earlier version managed', () => {
  it.each(paths)('opens with the same holds, and no service is submitted: %s', async (path) => {
    const { world, files, settled, afterEdit } = JSON.parse(readFileSync(FIXTURES + path, 'utf8')) as Stored;
    const { deletionPolicy } = world.record?.spec.spec ?? {};
    const { sim, commit, status, stack } = createDataCluster({ ...BACKUPS, deletionPolicy }, world.at);
    await sim.worlds.change(sim.cluster, null, AbortSignal.any([]), (draft) => {
      draft.world = world;
    });
    const submitted = vi.spyOn(sim.provider.stacks as Stacks, 'deploy').mock.calls;
    await commit({ shop: JSON.parse(files[0]) });
    expect(submitted).toEqual([]);
    expect({
      holds: status().holds.map(({ reason }) => reason),
      isLeft: status().notices?.some(({ kind }) => kind === 'VolumeLeft'),
      stack: stack()?.state,
    }).toEqual(settled);
    const { record } = sim.worlds.read(sim.cluster) ?? {};
    expect([record?.volumes, record?.disks, record?.backups?.outdated]).toEqual([undefined, undefined, undefined]);
    const node = world.record?.backups?.move?.to ?? expect.any(String);
    expect(status().volumes).toContainEqual(expect.objectContaining({ name: 'shop_data', state: 'Bound', node }));
    expect((await commit({ shop: JSON.parse(files[1]) }))?.state).toBe(afterEdit);
    expect(submitted.length > 0).toBe(afterEdit === 'Healthy');
  });
});

describe('while skep 0.7 may still lead', () => {
  it('the record also has the old fields, from which the same copies are imported', async () => {
    const web = { image: 'web:1', volumes: [mount('uploads')] };
    const cluster = await aDataCluster({
      shop: { services: { db: postgres('data', { deploy: { labels: HOME } }), web } },
    });
    const { sim } = cluster;
    Object.assign(sim.ports, { writer: '0.7' });
    await sim.worlds.change(sim.cluster, null, AbortSignal.any([]), ({ world }) => {
      if (world?.record) world.record = { ...world.record, writer: '0.7' };
    });
    await cluster.reconcile(2);
    const { data, ...stripped } = sim.worlds.read(sim.cluster)?.record ?? {};
    const { services } = (await sim.world()).swarm ?? {};
    const places = (record: Parameters<typeof recordedCopies>[0]) =>
      recordedCopies(record, services)
        .map(({ source, disk, users, isPinned }) => [source, disk?.node, users, isPinned && disk])
        .sort();
    expect(places(stripped)).toEqual(data && places({ data }));
    expect(places(stripped)).toHaveLength(2);
  });
});
