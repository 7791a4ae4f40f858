import { describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { noFailpoint } from '../../../src/base/failpoint.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import type { MachineId, NodeId } from '../../../src/model/ids.ts';
import { AWAITING_RESTORE, NOWHERE, type Placement } from '../../../src/model/policy/pinned-node.ts';
import { createServiceUpdates } from '../../../src/providers/swarm/service-updates.ts';
import { signal } from '../../conformance/subject.ts';
import { aRef } from '../../support/planner/builders.ts';
import { aHostEngine } from '../local/host-engine.ts';

const M1 = 'm1' as MachineId;
const NODE = 'n1' as NodeId;
/** As an engine of 28.5 answers, with fields that skep does not know. */
const SPEC = {
  Name: 'web',
  Labels: { 'skep.drain': 'surge', team: 'ops' },
  TaskTemplate: {
    ContainerSpec: { Image: 'web:1@sha256:abc', Env: ['A=1'], Secrets: [{ SecretName: 's' }] },
    Placement: { Constraints: ['node.role==worker'], Preferences: [{ Spread: { SpreadDescriptor: 'zone' } }] },
    ForceUpdate: 2,
    Runtime: 'container',
  },
  Mode: { Replicated: { Replicas: 3 } },
  UpdateConfig: { Parallelism: 1, Monitor: 5_000_000_000, Order: 'start-first' },
  EndpointSpec: { Mode: 'vip' },
};

function aService(spec: object = SPEC, update: () => unknown = () => ({ Warnings: null })) {
  const { engine, changes } = aHostEngine({
    'GET /services/s1': () => ({ ID: 's1', Version: { Index: 41 }, Spec: spec }),
    'POST /services/s1/update': update,
    'GET /services/': () => {
      throw new EngineError(404, 'service s2 not found');
    },
  });
  const options = { engineOf: () => engine, addressOf: async () => '10.0.0.1', clock: systemClock };
  const updates = createServiceUpdates({ ...options, failpoint: noFailpoint });
  return {
    changes,
    constrain: (on: boolean, ref = { id: 's1', version: 41 }) =>
      updates.constrain(aRef(), M1, ref, { node: NODE, on }, signal),
    rebalance: (ref = { id: 's1', version: 41 }) => updates.rebalance(aRef(), M1, ref, signal),
  };
}

const CONSTRAINED = {
  ...SPEC,
  Labels: { ...SPEC.Labels, 'skep.drain.from': 'n1' },
  TaskTemplate: {
    ...SPEC.TaskTemplate,
    Placement: { ...SPEC.TaskTemplate.Placement, Constraints: ['node.role==worker', 'node.id!=n1'] },
  },
};

describe('place', () => {
  /** Places a stopped service. The update with this number fails. */
  async function place(pin: string | null, placement: Placement, failingUpdate = 0) {
    const Constraints = pin === null ? [] : [`node.hostname==${pin}`];
    const Labels = pin === null ? {} : { 'skep.home': pin };
    const stopped = {
      ...SPEC,
      Labels,
      TaskTemplate: { Placement: { Constraints } },
      Mode: { Replicated: { Replicas: 0 } },
    };
    const { engine, changes } = aHostEngine({
      'GET /services/s1': () => ({ Version: { Index: 41 + changes.length }, Spec: changes.at(-1)?.body ?? stopped }),
      'POST /services/s1/update': () => {
        if (changes.length === failingUpdate) throw new EngineError(500, 'update out of sequence');
        return {};
      },
    });
    const updates = createServiceUpdates({ engineOf: () => engine, failpoint: noFailpoint });
    return { result: await updates.place(aRef(), M1, { id: 's1', version: 41 }, placement, signal), changes };
  }
  const started = { home: 'w2', replicas: 1 };

  it.each(['w1', NOWHERE, AWAITING_RESTORE])('replaces the pin %s before it sets the replicas', async (pin) => {
    const { changes } = await place(pin, started);
    const TaskTemplate = { Placement: { Constraints: ['node.hostname==w2'] } };
    expect(changes).toMatchObject([
      { query: { version: 41 }, body: { TaskTemplate, Mode: { Replicated: { Replicas: 0 } } } },
      { query: { version: 42 }, body: { TaskTemplate, Mode: { Replicated: { Replicas: 1 } } } },
    ]);
  });

  it.each([
    ['w2', started],
    [null, started],
    ['w1', { home: NOWHERE, replicas: 0 }],
  ])('updates a service with the pin %s once for %o', async (pin, placement) =>
    expect((await place(pin, placement)).changes).toHaveLength(1),
  );

  it.each([1, 2])('fails if update %i does', async (failing) => {
    const { result, changes } = await place('w1', started, failing);
    expect([result.ok, changes.length]).toEqual([false, failing]);
  });
});

describe('constrain', () => {
  it('adds its constraint and its label at the observed version, and changes nothing else', async () => {
    const { constrain, changes } = aService();
    expect(await constrain(true)).toEqual({ ok: true, value: undefined });
    expect(changes).toMatchObject([{ path: '/services/s1/update', query: { version: 41, registryAuthFrom: 'spec' } }]);
    expect(changes[0]?.body).toEqual(CONSTRAINED);
  });

  it('removes both again', async () => {
    const { constrain, changes } = aService(CONSTRAINED);
    await constrain(false);
    expect(changes[0]?.body).toEqual(SPEC);
  });

  it("leaves a user's constraint unchanged", async () => {
    const placed = { ...SPEC.TaskTemplate, Placement: { Constraints: ['node.id!=n1'] } };
    const { constrain, changes } = aService({ ...SPEC, TaskTemplate: placed });
    await constrain(true);
    await constrain(false);
    expect(changes.map(({ body }) => body)).toEqual(Array(2).fill({ ...SPEC, TaskTemplate: placed }));
  });
});

describe('rebalance', () => {
  it('increments ForceUpdate and changes nothing else', async () => {
    const { rebalance, changes } = aService();
    expect(await rebalance()).toEqual({ ok: true, value: undefined });
    expect(changes[0]?.body).toEqual({ ...SPEC, TaskTemplate: { ...SPEC.TaskTemplate, ForceUpdate: 3 } });
  });
});

describe('constrain and rebalance', () => {
  it('return conflict for a stale version, without sending an update', async () => {
    const { constrain, rebalance, changes } = aService();
    const stale = { id: 's1', version: 40 };
    expect(await constrain(true, stale)).toMatchObject({ problem: { kind: 'conflict' } });
    expect(await rebalance(stale)).toMatchObject({ problem: { kind: 'conflict' } });
    expect(changes).toEqual([]);
  });

  it('return gone for a missing service, and conflict when the engine reports an update out of sequence', async () => {
    const { rebalance } = aService();
    expect(await rebalance({ id: 's2', version: 1 })).toMatchObject({ problem: { kind: 'gone' } });
    const late = aService(SPEC, () => {
      throw new EngineError(500, 'rpc error: code = Unknown desc = update out of sequence');
    });
    expect(await late.constrain(true)).toMatchObject({ problem: { kind: 'conflict' } });
  });
});
