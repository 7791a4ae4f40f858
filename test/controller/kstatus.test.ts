import { describe, expect, it } from 'vitest';
import { noFailpoint } from '../../src/base/failpoint.ts';
import { seededRandom } from '../../src/base/random.ts';
import type { Declared } from '../../src/model/declared.ts';
import { expand } from '../../src/model/desired.ts';
import { perKind } from '../../src/model/ids.ts';
import type { Problem } from '../../src/model/problem.ts';
import { type StatusFile, statusFileSchema } from '../../src/model/status/status.ts';
import type { Call } from '../../src/providers/simulated/faults.ts';
import { createSimulatedProvider } from '../../src/providers/simulated/provider.ts';
import { kstatus, type Reading } from '../support/kstatus.ts';
import { aSpec, SOURCE, type SpecOptions } from '../support/planner/builders.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

type SimulatedController = ReturnType<typeof createSimulatedController>;

const BROKEN: Declared = {
  kind: 'broken',
  errors: [{ path: 'demo.yaml', line: 3, column: 1, message: 'unknown key "conut"' }],
};
const CONFLICT: Declared = {
  kind: 'conflict',
  places: [SOURCE, { ...SOURCE, path: 'copy.yaml' }],
};
const missing = (settled: boolean): Declared => ({
  kind: 'absent',
  absence: { firstMissedAt: 1, settled, settlesAt: null, suspicion: null },
});
const WEB = (count: number): SpecOptions => ({ workers: { web: count } });

/** Both ages of the library must read it alike: a reader may have either. */
function reading(file: StatusFile): Reading {
  statusFileSchema.parse(file);
  const plain: unknown = JSON.parse(JSON.stringify(file));
  const [now, before] = [kstatus(plain), kstatus(plain, 'without Ready')];
  expect(before.status, 'read alike without the Ready rule').toBe(now.status);
  return now.status;
}

/** One pass, then the file as it stands, read. */
async function passOf(sim: SimulatedController): Promise<Reading> {
  await sim.pass();
  return reading(sim.status());
}

/** Every reading from now on until the cluster rests, one a pass. */
async function readingsOf(sim: SimulatedController, isAsDeclared: () => Promise<boolean>): Promise<readonly Reading[]> {
  const seen: Reading[] = [];
  for (const end = sim.clock.now() + 300_000; sim.clock.now() < end;) {
    const { rest, nextMs } = await sim.pass();
    const now = reading(sim.status());
    seen.push(now);
    if (now === 'Current') expect(await isAsDeclared(), 'Current before it is as declared').toBe(true);
    if (rest !== null) return seen;
    await sim.clock.step(nextMs ?? 1_000);
  }
  throw new Error(`still ${sim.status().status.because}`);
}

const distinct = (readings: readonly Reading[]): readonly Reading[] => readings.filter((r, i) => r !== readings[i - 1]);

/** Asked of the world, not of our own status. */
const hasNodes = (sim: SimulatedController, managers: number, web: number) => async (): Promise<boolean> => {
  const { machines, swarm } = await sim.world();
  const members = swarm?.members ?? [];
  return (
    machines.length === managers + web &&
    members.length === machines.length &&
    members.filter((m) => m.manager?.reachability === 'reachable').length === managers &&
    members.every((m) => m.state === 'ready' && m.availability === 'active' && m.labels['skep.pool'] !== undefined)
  );
};

/** From now on the calls that `picks` are answered with `problem`; without a problem none are. */
function inject(sim: SimulatedController, picks: (call: Call) => boolean, problem: Problem | null): void {
  const faulty = createSimulatedProvider({
    owner: 'me',
    clock: sim.clock,
    worlds: sim.worlds,
    random: seededRandom(2),
    failpoint: noFailpoint,
    faults: { before: (call) => (problem && picks(call) ? { kind: 'refuse', problem } : null) },
  });
  sim.ports.providers = perKind(() => faulty);
}

async function aReadyCluster(overrides: SpecOptions = WEB(1)): Promise<SimulatedController> {
  const sim = createSimulatedController();
  sim.declare(overrides);
  await sim.keep();
  expect(reading(sim.status())).toBe('Current');
  return sim;
}

describe('the kstatus of a status file', () => {
  it('is InProgress from the first write until the cluster matches its spec, then Current', async () => {
    const sim = createSimulatedController();
    sim.declare({ managers: 3, workers: { web: 2 } });
    const readings = await readingsOf(sim, hasNodes(sim, 3, 2));
    expect(distinct(readings)).toEqual(['InProgress', 'Current']);
    expect(sim.status()).toMatchObject({ metadata: { generation: 1 }, status: { observedGeneration: 1 } });
  });

  it.each([
    ['a higher count', WEB(1), WEB(3), 3],
    ['a lower count', WEB(3), WEB(1), 1],
  ])('is InProgress immediately after an edit: %s', async (_, from, to, web) => {
    const sim = await aReadyCluster(from);
    sim.declare(to);
    const readings = await readingsOf(sim, hasNodes(sim, 1, web));
    expect(distinct(readings)).toEqual(['InProgress', 'Current']);
    expect(sim.status()).toMatchObject({ metadata: { generation: 2 }, status: { observedGeneration: 2 } });
  });

  it('stays Current across reconciliations that change nothing', async () => {
    const sim = await aReadyCluster();
    await sim.pass();
    const before = sim.status();
    await sim.clock.step(60_000);
    expect(await passOf(sim)).toBe('Current');
    const { observation, ...status } = sim.status().status;
    expect({ ...status, nextLookAt: null }).toEqual({ ...before.status, nextLookAt: null, observation: undefined });
    expect(observation).toMatchObject({ now: sim.clock.now() });
  });

  it('is Terminating from the deletion mark to the tombstone, and InProgress when the spec returns', async () => {
    const sim = await aReadyCluster();
    sim.say(missing(false));
    expect(await passOf(sim)).toBe('InProgress');
    sim.say(missing(true));
    const readings = await readingsOf(sim, async () => false);
    expect(distinct(readings)).toEqual(['Terminating']);
    expect(sim.status().status.phase).toBe('Deleted');
    sim.declare(WEB(1));
    expect(distinct(await readingsOf(sim, hasNodes(sim, 1, 1)))).toEqual(['InProgress', 'Current']);
  });

  it.each([
    ['its file is broken', BROKEN, 'SpecInvalid'],
    ['two specs have its name', CONFLICT, 'NameConflict'],
  ])('is Failed for a new cluster when %s', async (_, declared, reason) => {
    const sim = createSimulatedController();
    sim.say(declared);
    expect(await passOf(sim)).toBe('Failed');
    expect(conditionOf(sim.status(), 'SpecValid')).toMatchObject({ status: 'False', reason });
    sim.declare(WEB(0));
    expect(distinct(await readingsOf(sim, hasNodes(sim, 1, 0)))).toEqual(['InProgress', 'Current']);
  });

  it.each([
    ['its file is broken', BROKEN],
    ['two specs have its name', CONFLICT],
  ])('is Failed for a running cluster when %s, and Current again once that is fixed', async (_, declared) => {
    const sim = await aReadyCluster();
    sim.say(declared);
    expect(await passOf(sim)).toBe('Failed');
    sim.declare(WEB(1));
    expect(await passOf(sim)).toBe('Current');
  });

  it('is Failed when the spec changes an immutable field', async () => {
    const sim = await aReadyCluster();
    sim.declare({ ...WEB(1), spec: { swarm: { subnetSize: 25 } } });
    expect(await passOf(sim)).toBe('Failed');
    expect(sim.status().status.holds[0]?.reason).toBe('SpecInvalid');
  });

  it('is Failed while a step is rejected, and recovers afterwards', async () => {
    const sim = createSimulatedController();
    sim.declare(WEB(1));
    inject(sim, (c) => c.method === 'resize', {
      kind: 'refused',
      field: 'spec.local.image',
      detail: 'no such image',
    });
    const readings = await readingsOf(sim, async () => false);
    expect(distinct(readings)).toEqual(['InProgress', 'Failed']);
    expect(sim.status().status.because).toContain('spec.local.image: no such image');
    inject(sim, () => false, null);
    expect(distinct(await readingsOf(sim, hasNodes(sim, 1, 1)))).toEqual(['InProgress', 'Current']);
  });

  it('is Failed when the very first step is rejected', async () => {
    const sim = createSimulatedController();
    sim.declare(WEB(1));
    inject(sim, (c) => c.method === 'swap', { kind: 'refused', field: null, detail: 'not allowed' });
    expect(await passOf(sim)).toBe('Failed');
  });

  it('is InProgress while the provider is unreachable', async () => {
    const sim = createSimulatedController();
    sim.declare(WEB(1));
    inject(sim, () => true, { kind: 'unreachable', what: 'the engine', detail: 'connection refused' });
    expect(await passOf(sim)).toBe('InProgress');
  });

  it.each(['records', 'infrastructure', 'swarm'] as const)(
    'is InProgress while observing the %s fails',
    async (port) => {
      const sim = await aReadyCluster();
      const problem: Problem = { kind: 'unreachable', what: port, detail: 'connection refused' };
      inject(sim, (c) => c.port === port, problem);
      expect(await passOf(sim)).toBe('InProgress');
      inject(sim, () => false, null);
      expect(await passOf(sim)).toBe('Current');
    },
  );

  it('is Failed while a step is held', async () => {
    const sim = await aReadyCluster(WEB(2));
    await sim.acts.deployService(sim.cluster, { name: 'db', replicas: 6, localData: ['pgdata'] });
    await sim.clock.step(5_000);
    sim.declare(WEB(0));
    const readings = await readingsOf(sim, async () => false);
    expect(readings.at(-1)).toBe('Failed');
    expect(sim.status().status.phase).toBe('Held');
  });

  it('is Failed while a deletion awaits confirmation, and Current when the spec returns', async () => {
    const sim = await aReadyCluster({ ...WEB(1), spec: { deletionPolicy: 'Confirm' } });
    sim.say(missing(true));
    expect(await passOf(sim)).toBe('Failed');
    sim.declare({ ...WEB(1), spec: { deletionPolicy: 'Confirm' } });
    expect(await passOf(sim)).toBe('Current');
  });

  it('is Failed while paused by the spec or by an operator, and recovers afterwards', async () => {
    const sim = await aReadyCluster();
    sim.declare({ ...WEB(2), spec: { paused: true } });
    expect(await passOf(sim)).toBe('Failed');
    sim.declare(WEB(1));
    expect(await passOf(sim)).toBe('Current');
    const intent = { by: 'ana', reason: null, until: null } as const;
    sim.intents.push({ ...intent, id: 'i1', kind: 'pause', at: sim.clock.now() });
    expect(await passOf(sim)).toBe('Failed');
    expect(sim.status().status).toMatchObject({ phase: 'Paused', holds: [{ release: 'skep resume demo' }] });
    sim.intents.push({ ...intent, id: 'i2', kind: 'resume', at: sim.clock.now() });
    expect(await passOf(sim)).toBe('Current');
  });

  it('keeps the transition time of a condition until its status changes', async () => {
    const sim = createSimulatedController();
    const times = new Map<string, { status: string; at: string }>();
    const moved: string[] = [];
    const look = (file: StatusFile): void => {
      for (const { type, status, lastTransitionTime: at } of file.status.conditions) {
        const last = times.get(type);
        if (last?.status === status) expect(at, `${type} stays ${status}`).toBe(last.at);
        else {
          expect(Date.parse(at)).toBe(sim.clock.now());
          moved.push(`${type}=${status}`);
        }
        times.set(type, { status, at });
      }
      const there = new Set(file.status.conditions.map((c) => c.type));
      for (const type of times.keys()) if (!there.has(type as never)) times.delete(type);
    };
    for (const declared of [WEB(1), WEB(2)]) {
      sim.declare(declared);
      for (;;) {
        const { rest, nextMs } = await sim.pass();
        look(sim.status());
        if (rest !== null) break;
        await sim.clock.step(nextMs ?? 1_000);
      }
      await sim.clock.step(60_000);
    }
    expect(moved.filter((m) => !m.startsWith('SpecValid') && !m.startsWith('Healthy'))).toEqual([
      'Ready=False',
      'Reconciling=True',
      'Ready=True',
      'Ready=False',
      'Reconciling=True',
      'Ready=True',
    ]);
  });

  it('identifies both the declared spec and the spec in effect', async () => {
    const sim = await aReadyCluster();
    const living = expand(aSpec({ name: 'demo', ...WEB(1) }), SOURCE);
    expect(sim.status().status).toMatchObject({ specHash: living.specHash, observedSpecHash: living.specHash });
    const refused = sim.declare({ ...WEB(1), spec: { swarm: { subnetSize: 25 } } });
    await sim.pass();
    expect(sim.status().status).toMatchObject({ specHash: refused.specHash, observedSpecHash: living.specHash });
  });
});

describe('the kstatus reader', () => {
  const file = (status: object, metadata: object = { generation: 2 }) => ({ kind: 'ClusterStatus', metadata, status });
  const condition = (type: string, status: string) => ({ type, status, reason: 'R', message: type });

  it.each([
    ['reports Current without a status', { kind: 'ClusterStatus', metadata: {} }, 'Current'],
    ['reports Current without an observed generation', file({}), 'Current'],
    [
      'reports InProgress while generations differ, stalled or not',
      file({ observedGeneration: 1, conditions: [condition('Stalled', 'True')] }),
      'InProgress',
    ],
    [
      'reports Terminating before anything else',
      file({ observedGeneration: 1 }, { generation: 2, deletionTimestamp: '2026-01-01T00:00:00Z' }),
      'Terminating',
    ],
    [
      'reports Failed when stalled',
      file({ observedGeneration: 2, conditions: [condition('Stalled', 'True')] }),
      'Failed',
    ],
    ['ignores Stalled=False', file({ observedGeneration: 2, conditions: [condition('Stalled', 'False')] }), 'Current'],
    [
      'uses the first of two conditions',
      file({ conditions: [condition('Reconciling', 'True'), condition('Stalled', 'True')] }),
      'InProgress',
    ],
    [
      'reports InProgress when Ready is False',
      file({ observedGeneration: 2, conditions: [condition('Ready', 'False')] }),
      'InProgress',
    ],
    [
      'reports InProgress when Ready is Unknown',
      file({ observedGeneration: 2, conditions: [condition('Ready', 'Unknown')] }),
      'InProgress',
    ],
  ])('%s', (_, resource, wanted) => {
    expect(kstatus(resource).status).toBe(wanted);
  });

  it.each([
    ['a generation that is not an integer', file({ observedGeneration: 1.5 })],
    ['an invalid condition time', file({ conditions: [{ ...condition('Ready', 'True'), lastTransitionTime: 'now' }] })],
    ['a status that is not an object', { metadata: { generation: 1 }, status: 'fine' }],
  ])('fails on %s', (_, resource) => {
    expect(() => kstatus(resource)).toThrow();
  });
});

function conditionOf(file: StatusFile, type: string) {
  return file.status.conditions.find((c) => c.type === type);
}

describe('the condition SpecValid', () => {
  it('is False for a refused spec while the cluster is paused', async () => {
    const sim = createSimulatedController();
    sim.declare({});
    await sim.keep();
    sim.declare({ spec: { paused: true, engine: { version: '29.2.0' } } });
    await sim.pass();
    expect(sim.status().status.phase).toBe('Paused');
    expect(conditionOf(sim.status(), 'SpecValid')).toMatchObject({ status: 'False', reason: 'SpecInvalid' });
  });
});
