import { describe, expect, it } from 'vitest';
import { scheduleNextReconcile } from '../../src/controller/next-reconcile.ts';
import { recordStep } from '../../src/controller/plan/record.ts';
import { clearedBy } from '../../src/model/diagnosis.ts';
import type { Hold, HoldReason } from '../../src/model/hold.ts';
import type { Observed } from '../../src/model/observed.ts';
import type { StackState } from '../../src/model/stack.ts';
import type { StatusFile } from '../../src/model/status/status.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';
import { aSituation, seen } from '../support/planner/worlds.ts';

describe('the next reconciliation of a held cluster', () => {
  it('waits for the resync if only a spec change or an intent can clear the hold', async () => {
    const sim = createSimulatedController();
    sim.declare({ workers: { web: 1 } });
    await sim.keep();
    sim.say({ kind: 'conflict', places: [] });
    expect(await sim.pass()).toMatchObject({ nextMs: null, rest: { ok: false } });
  });

  it('is due within seconds if a finishing task or a manual fix may clear the hold', () => {
    const nextMs = (...reasons: HoldReason[]) => {
      const holds = reasons.map((reason) => ({ reason, what: 'it', why: 'because', ...clearedBy('it ends') }));
      const plan = { batch: [], holds, waits: [], asDeclared: false, differences: [], drift: [] };
      return scheduleNextReconcile(plan, seen(aSituation({ managers: 1 }, { managers: 1 })), [], null, 0).nextMs;
    };
    expect(nextMs('DrainTimedOut')).toBe(5_000);
    expect(nextMs('SpecInvalid', 'LocalDataHeld')).toBe(5_000);
    expect(nextMs('SpecInvalid', 'NameConflict')).toBeNull();
  });

  it.each([
    [0, 5_000],
    [50_000, 5_000],
    [50_010, 5_001],
    [599_980, 59_998],
    [600_000, null],
  ])('backs off up to the resync period: held for %i ms', (heldMs, nextMs) => {
    const hold = { reason: 'DrainTimedOut', what: 'it', why: 'because', ...clearedBy('it ends') } as const;
    const newer = { ...hold, what: 'another' };
    const at = aSituation({ managers: 1 }, { managers: 1 });
    const said = (...holds: object[]) => ({ status: { holds, plan: null } }) as unknown as StatusFile;
    const since = new Date(seen(at).now - heldMs).toISOString();
    const visit = (holds: readonly Hold[], last: StatusFile) =>
      scheduleNextReconcile(
        { batch: [], holds, waits: [], asDeclared: false, differences: [], drift: [] },
        seen(at),
        [],
        last,
        0,
      ).nextMs;
    expect(visit([hold], said({ ...hold, since }))).toBe(nextMs);
    expect(visit([hold, newer], said({ ...hold, since }))).toBe(5_000);
  });

  it('is due soon if a change in the swarm may clear the hold without an event', async () => {
    const sim = createSimulatedController();
    sim.declare({ managers: 3, workers: { web: 1 } });
    await sim.keep();
    const { machines } = await sim.world();
    const managers = machines.filter((m) => m.pool === 'managers').slice(0, 2);
    for (const { id } of managers) await sim.acts.freeze(sim.cluster, id);
    await sim.clock.step(30_000);
    const outcome = await sim.pass();
    expect(sim.status().status.holds[0]?.reason).toMatch(/QuorumLost|SwarmUnreachable/);
    expect(outcome.nextMs === null && !outcome.failed).toBe(false);
  });
});

describe('the next reconciliation of a cluster whose batch was not allowed to start', () => {
  it('is delayed briefly, to avoid a busy loop while a lease renewal is uncertain', async () => {
    const sim = createSimulatedController();
    sim.declare({ workers: { web: 1 } });
    sim.ports.mayStart = () => false;
    expect((await sim.pass()).nextMs).toBe(250);
    sim.ports.mayStart = () => true;
    expect((await sim.pass()).nextMs).toBe(0);
  });
});

describe('the next reconciliation of a cluster whose stack is deploying', () => {
  it('is due at once if the batch only recorded a new spec, because no stack work will send a hint', () => {
    const at = aSituation({ managers: 1 }, { managers: 1 });
    const stacks = [{ name: 'shop', state: 'Deploying', recheckMs: 5_000 } as StackState];
    const nextMs = (specHash: string, startedCount: number) => {
      const batch = [recordStep({ ...at.record, specHash }, 'it has changed')];
      const plan = { batch, holds: [], waits: [], asDeclared: true, differences: [], drift: [], stacks };
      return scheduleNextReconcile(plan, seen(at), [], null, startedCount).nextMs;
    };
    expect(nextMs('another', 1)).toBe(0);
    expect(nextMs('another', 0), 'the write did not start').toBe(5_000);
    expect(nextMs(at.record.specHash, 1)).toBe(5_000);
  });
});

describe('the next reconciliation of a cluster with a pending task', () => {
  it.each([
    ['global', 'host-mode port already in use on 1 node', 5_000],
    ['global', 'insufficient resources on 1 node', null],
    ['replicated', 'host-mode port already in use on 1 node', null],
  ])('is early only if the task may wait for its predecessor: %s, %s', (mode, reason, nextMs) => {
    const failure = { state: 'pending', error: `no suitable node (${reason})`, constraints: [] };
    const tasks = [{ serviceId: 'edge', desired: 'running', state: 'pending' }];
    const swarm = { ok: true, value: { services: [{ id: 'edge', mode, failure }], tasks } };
    const observed = { ...seen(aSituation({ managers: 1 }, { managers: 1 })), swarm } as unknown as Observed;
    const plan = { batch: [], holds: [], waits: [], asDeclared: true, differences: [], drift: [] };
    expect(scheduleNextReconcile(plan, observed, [], null, 0).nextMs).toBe(nextMs);
  });
});
