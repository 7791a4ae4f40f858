import { describe, expect, it } from 'vitest';
import type { MachineId } from '../../src/model/ids.ts';
import { alertDelayOf, alertReasonsOf } from '../../src/model/status/alert-reasons.ts';
import { type ClusterStatus, PHASES } from '../../src/model/status/status.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

const hold = (reason: ClusterStatus['holds'][number]['reason'], what = 'it') => ({
  reason,
  what,
  why: 'so',
  since: '2026-01-01T00:00:00Z',
  release: 'that',
});
const reasonsOf = (status: ClusterStatus) => alertReasonsOf(status).map(({ reason }) => reason);
const reasonsWith = (overrides: Partial<ClusterStatus>) => reasonsOf(aStatus('demo', overrides).status);

describe('alertReasonsOf', () => {
  it('lists each hold reason once, and a degraded cluster', () => {
    const holds = [hold('Braked', 'a'), hold('Braked', 'b'), hold('QuorumLost')];
    expect(reasonsWith({ phase: 'Held', holds })).toEqual(['QuorumLost', 'Braked']);
    expect(reasonsWith({ phase: 'Degraded', holds: [hold('Braked')] })).toEqual(['Braked', 'Degraded']);
  });

  it('reports unencrypted traffic without delay, even during a rollout', () => {
    const fault = { nodes: ['w1'], service: null, what: 'cleartext', answer: 'restart', since: '2026-01-01T00:00:00Z' };
    const unreached = (['NameLost', 'TrafficUnencrypted'] as const).map((kind) => ({ ...fault, kind }));
    expect(reasonsWith({ phase: 'Updating', unreached }).map((reason) => [reason, alertDelayOf(reason)])).toEqual([
      ['TrafficUnencrypted', 0],
    ]);
  });

  it('finds no problem in operator-requested holds, or in a cluster that is updating', () => {
    expect(reasonsWith({ phase: 'Paused', holds: [hold('Paused')] })).toEqual([]);
    expect(reasonsWith({ phase: 'Held', holds: [hold('OutsideWindow')] })).toEqual([]);
    for (const phase of PHASES.filter((one) => one !== 'Degraded')) expect(reasonsWith({ phase }), phase).toEqual([]);
  });

  it('reports a rejected step in a cluster that was never ready', async () => {
    const [ready] = aStatus().status.conditions;
    const stalled = {
      ...ready,
      type: 'Stalled',
      status: 'True',
      reason: 'StepRefused',
    } as ClusterStatus['conditions'][0];
    expect(reasonsWith({ phase: 'Creating', conditions: [stalled] })).toEqual(['StepRefused']);
  });

  it('gives the problem and its remediation, also for a stack that needs manual repair', () => {
    const stack = { name: 'web', because: 'docker refused it', running: 0, declared: 2, hash: null, commit: null };
    const stacks = (['Deploying', 'Failed'] as const).map((state) => ({
      ...stack,
      state,
      since: '2026-01-01T00:00:00Z',
    }));
    expect(alertReasonsOf(aStatus('demo', { phase: 'Held', holds: [hold('Braked')], stacks }).status)).toEqual([
      { reason: 'Braked', because: 'held: it, because so; to resolve: that' },
      { reason: 'StacksNotReady', because: 'stack web: docker refused it' },
    ]);
    expect(reasonsWith({ stacks: stacks.slice(0, 1) })).toEqual([]);
    expect(reasonsWith({ stacks, simulated: true })).toEqual([]);
  });

  it('reports a lost quorum, where the fault tolerance is unknown', async () => {
    const sim = createSimulatedController();
    sim.declare({ managers: 3 });
    await sim.keep();
    expect(reasonsOf(sim.status().status)).toEqual([]);
    const lost = sim
      .status()
      .status.nodes.slice(1)
      .map(({ name }) => name as MachineId);
    for (const name of lost) await sim.acts.removeMachine(sim.cluster, name);
    await sim.clock.step(60_000);
    await sim.pass();
    const { status } = sim.status();
    expect(status.managers).toBeNull();
    expect(reasonsOf(status)).toEqual(['QuorumLost']);
  });
});
