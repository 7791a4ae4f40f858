import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../src/base/result.ts';
import { findRecord } from '../../src/controller/observe.ts';
import { type ClusterName, perKind } from '../../src/model/ids.ts';
import type { Problem } from '../../src/model/problem.ts';
import type { Provider } from '../../src/providers/provider.ts';
import { aRecord } from '../support/planner/builders.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

const cluster = 'demo' as ClusterName;
const { signal } = new AbortController();
const SILENT: Problem = { kind: 'unreachable', what: 'the engine', detail: 'no answer' };
const SPOILT: Problem = { kind: 'unreadable', what: 'the record of demo', detail: 'format 2' };

const answering = (read: Awaited<ReturnType<Provider['records']['read']>>) =>
  ({ records: { read: async () => read } }) as unknown as Provider;
const none = answering(ok(null));
const holder = answering(ok(aRecord()));
const silent = answering(fail(SILENT));
const spoilt = answering(fail(SPOILT));

describe('findRecord', () => {
  it('finds the record at any provider', async () => {
    expect(await findRecord(cluster, [none], [none, holder], signal)).toMatchObject({ provider: holder });
    expect(await findRecord(cluster, [silent], [silent, holder], signal)).toMatchObject({ provider: holder });
  });

  it('reports no record only when every queried provider has none', async () => {
    const nothing = { provider: none, record: { ok: true, value: null } };
    expect(await findRecord(cluster, [none], [none, silent], signal)).toEqual(nothing);
    const unknown = { provider: silent, record: fail(SILENT) };
    expect(await findRecord(cluster, [none, silent], [none, silent], signal)).toEqual(unknown);
  });

  it('reports an unreadable record as unreadable, at any provider', async () => {
    expect(await findRecord(cluster, [none], [none, spoilt], signal)).toEqual({
      provider: spoilt,
      record: fail(SPOILT),
    });
  });
});

describe('a cluster whose spec names a different provider', () => {
  it('is not created again while the old provider is unreachable', async () => {
    const sim = createSimulatedController();
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    const elsewhere = createSimulatedController(7);
    const lost = { ...sim.provider, ...silent };
    sim.ports.providers = { ...perKind(() => elsewhere.provider), simulated: lost };
    sim.declare({ workers: { web: 1 }, spec: { provider: 'local' } });
    await sim.pass();
    expect(elsewhere.worlds.list()).toEqual([]);
    expect(sim.status().status).toMatchObject({ phase: 'Degraded', lastProblem: expect.stringContaining('engine') });
  });
});
