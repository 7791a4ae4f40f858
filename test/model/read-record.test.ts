import { describe, expect, it } from 'vitest';
import type { ClusterSpec } from '../../src/model/cluster-spec/schema.ts';
import { specHashOf } from '../../src/model/desired.ts';
import { canonicalJson, sha256 } from '../../src/model/hash.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import { readRecord } from '../../src/model/read-record.ts';
import type { ClusterRecord } from '../../src/model/record.ts';
import { aRecord, aSpec } from '../support/planner/builders.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

const cluster = 'demo' as ClusterName;

/** As a skep wrote it that knew less: fields that this one fills in are missing, and the hash is of what was there. */
function byOlderSkep(record: ClusterRecord): ClusterRecord {
  const { spec } = structuredClone(record) as { spec: { spec: Record<string, unknown> } };
  for (const field of ['rollout', 'local', 'engine', 'paused']) delete spec.spec[field];
  const older = { ...record, spec: spec as unknown as ClusterSpec, specHash: sha256(canonicalJson(spec)) };
  if (older.specHash === record.specHash) throw new Error('nothing is missing on it');
  return older;
}

describe('a record', () => {
  it('is read back as written, from text or from a parsed value', () => {
    const record = aRecord({ revision: 3 });
    expect(readRecord(cluster, record)).toEqual({ ok: true, value: record });
    expect(readRecord(cluster, JSON.stringify(record))).toEqual({ ok: true, value: record });
  });

  it('from an older skep gets the defaults of newer fields, and the current hash of its spec', () => {
    const read = readRecord(cluster, byOlderSkep(aRecord()));
    expect(read).toMatchObject({ ok: true, value: { spec: aSpec(), specHash: specHashOf(aSpec()) } });
  });

  it('from an older skep is not a spec change: nothing is written, counted or replaced (S14)', async () => {
    const sim = createSimulatedController();
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    const { worlds } = sim;
    await worlds.change(cluster, null, new AbortController().signal, ({ world }) => {
      if (world?.record) world.record = byOlderSkep(world.record);
    });
    const before = worlds.read(cluster);
    const outcome = await sim.pass();
    expect(outcome.rest).toEqual({ ok: true, because: 'as declared' });
    expect(sim.status().metadata.generation).toBe(1);
    expect(worlds.read(cluster)).toEqual(before);
  });

  it.each([
    ['invalid JSON', '{', 'it is not a skep cluster record'],
    ['something else', { hello: 1 }, 'it is not a skep cluster record'],
    ['empty', null, 'it is not a skep cluster record'],
    [
      'in another format',
      { ...aRecord(), format: 2, writer: '0.9' },
      'written by skep 0.9 in format 2, but this version reads format 1',
    ],
    ['invalid in a field type', { ...aRecord(), term: 'x' }, /^written by skep 0.1; term: /],
    [
      'for a spec that this version does not know',
      { ...aRecord(), spec: { kind: 'Fleet' } },
      /^written by skep 0.1; spec/,
    ],
  ])('that is %s is reported as unreadable, never as missing', (_, stored, detail) => {
    expect(readRecord(cluster, stored)).toEqual({
      ok: false,
      problem: {
        kind: 'unreadable',
        what: 'the cluster record of demo',
        detail: typeof detail === 'string' ? detail : expect.stringMatching(detail),
      },
    });
  });
});

describe('a cluster with an unreadable record', () => {
  it('is held and left unchanged, with or without its spec', async () => {
    const sim = createSimulatedController();
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    const good = sim.status();
    await sim.worlds.change(cluster, null, new AbortController().signal, ({ world }) => {
      if (world?.record) Object.assign(world.record, { format: 2, writer: '9.0' });
    });
    const before = sim.worlds.read(cluster);
    for (const without of [false, true]) {
      if (without) {
        const absence = { firstMissedAt: 1, settled: true, settlesAt: null, suspicion: null };
        sim.say({ kind: 'absent', absence });
      } else sim.declare({ workers: { web: 5 } });
      await sim.pass();
      const { status, metadata } = sim.status();
      expect(status).toMatchObject({
        phase: 'Held',
        provider: 'simulated',
        source: good.status.source,
        holds: [{ reason: 'NewerWriter', why: expect.stringContaining('written by skep 9.0 in format 2') }],
      });
      expect(metadata.generation).toBe(1);
      expect(sim.worlds.read(cluster)).toEqual(before);
    }
  });
});
