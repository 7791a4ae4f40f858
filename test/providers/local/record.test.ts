import { describe, expect, it } from 'vitest';
import { noFailpoint } from '../../../src/base/failpoint.ts';
import { seededRandom } from '../../../src/base/random.ts';
import type { Engine, EngineCall } from '../../../src/docker/engine.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import type { LabelledVolume } from '../../../src/docker/label-volume.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { describeProblem } from '../../../src/model/problem.ts';
import { createRecords } from '../../../src/providers/local/record.ts';
import { aRecord } from '../../support/planner/builders.ts';

const signal = new AbortController().signal;
const cluster = 'demo' as ClusterName;
const record = (revision: number, term = 1) => aRecord({ cluster, revision, term });

/** Volumes as an engine keeps them: creating one that exists answers with the one that is there. It lists those with labels. */
function aVolumeEngine(volumes: Map<string, LabelledVolume>): Engine {
  const answer = ({ method, path, body }: EngineCall): unknown => {
    if (method === 'GET') return { Volumes: [...volumes.values()].filter(({ Labels }) => Labels) };
    if (method === 'DELETE') {
      if (!volumes.delete(path.replace('/volumes/', ''))) throw new EngineError(404, 'no such volume');
      return undefined;
    }
    const overrides = body as unknown as LabelledVolume;
    const there = volumes.get(overrides.Name) ?? overrides;
    volumes.set(overrides.Name, there);
    return there;
  };
  const no = (): never => {
    throw new Error('not imitated');
  };
  return { call: async <T>(call: EngineCall) => answer(call) as T, stream: no, hijack: no, close: () => {} };
}

describe('createRecords', () => {
  function aWorld() {
    const volumes = new Map<string, LabelledVolume>();
    const engine = aVolumeEngine(volumes);
    const random = seededRandom(1);
    const open = (failpoint = noFailpoint, owner = 'me') => createRecords(engine, owner, random, failpoint);
    return { volumes, open };
  }
  class Died extends TypeError {}
  const dying = (): never => {
    throw new Died('killed');
  };

  it('reads the newer of two revisions that a crash left, and cleans up at the next swap', async () => {
    const { volumes, open } = aWorld();
    await open().swap(cluster, null, record(1), signal);
    await expect(open(dying).swap(cluster, 1, record(2), signal)).rejects.toThrow('killed');
    expect([...volumes.keys()]).toEqual(['skep-demo-record-1', 'skep-demo-record-2']);
    expect(await open().read(cluster, signal)).toEqual({ ok: true, value: record(2) });
    expect(await open().list(signal)).toEqual({
      ok: true,
      value: [{ cluster, record: { ok: true, value: record(2) } }],
    });
    expect(await open().swap(cluster, 2, record(3), signal)).toEqual({ ok: true, value: undefined });
    expect([...volumes.keys()]).toEqual(['skep-demo-record-3']);
  });

  it('returns no record after an interrupted removal, and can create a new one', async () => {
    const { volumes, open } = aWorld();
    await open().swap(cluster, null, record(1), signal);
    await expect(open(dying).swap(cluster, 1, null, signal)).rejects.toThrow('killed');
    expect(await open().read(cluster, signal)).toEqual({ ok: true, value: null });
    expect(await open().list(signal)).toEqual({ ok: true, value: [] });
    expect(await open().swap(cluster, null, record(1, 5), signal)).toEqual({ ok: true, value: undefined });
    expect([...volumes.keys()]).toEqual(['skep-demo-record-1']);
    expect(await open().read(cluster, signal)).toEqual({ ok: true, value: record(1, 5) });
  });

  it('rolls back the write of a paused writer that was overtaken', async () => {
    const { volumes, open } = aWorld();
    await open().swap(cluster, null, record(1), signal);
    const later = { ...[...volumes.values()][0], Name: 'skep-demo-record-3' } as LabelledVolume;
    const overtaken = open(() => void volumes.set(later.Name, later));
    expect(await overtaken.swap(cluster, 1, record(2), signal)).toMatchObject({ problem: { kind: 'conflict' } });
    expect(volumes.has('skep-demo-record-2')).toBe(false);
    expect(volumes.has('skep-demo-record-3')).toBe(true);
  });

  it('reports the --owner value to use after the directory was moved', async () => {
    const { open } = aWorld();
    await open().swap(cluster, null, record(1), signal);
    const moved = await open(noFailpoint, 'moved').swap(cluster, null, record(1), signal);
    const [, owner = ''] = /skep run --owner (\S+);/.exec(moved.ok ? '' : describeProblem(moved.problem)) ?? [];
    expect(await open(noFailpoint, owner).read(cluster, signal)).toEqual({ ok: true, value: record(1) });
  });

  it('overwrites a volume that lost its labels when the engine was killed', async () => {
    const { volumes, open } = aWorld();
    await open().swap(cluster, null, record(1), signal);
    volumes.set('skep-demo-record-2', { Name: 'skep-demo-record-2', Labels: null } as unknown as LabelledVolume);
    expect(await open().swap(cluster, 1, record(2), signal)).toEqual({ ok: true, value: undefined });
    expect(await open().read(cluster, signal)).toEqual({ ok: true, value: record(2) });
    expect(await open().swap(cluster, 2, record(3), signal)).toEqual({ ok: true, value: undefined });
    expect([...volumes.keys()]).toEqual(['skep-demo-record-3']);
  });
});
