import { describe, expect, it } from 'vitest';
import { planCluster } from '../../../src/controller/plan/plan-cluster.ts';
import { evaluateCluster } from '../../../src/controller/status/verdict.ts';
import type { ClusterSpec } from '../../../src/model/cluster-spec/schema.ts';
import type { Machine } from '../../../src/model/observed.ts';
import type { ClusterRecord } from '../../../src/model/record.ts';
import { aHostsSpec } from '../../support/hosts/hosts-world.ts';
import { aMachine, anInfrastructure, anObserved, aRecord, aSpec } from '../../support/planner/builders.ts';
import { FACTS } from '../../support/planner/worlds.ts';

const declared = {
  kind: 'absent',
  absence: { firstMissedAt: 1, settled: true, settlesAt: null, suspicion: null },
} as const;

function said(spec: ClusterSpec, machines: readonly Machine[] | null) {
  const record = aRecord({ spec, firstReadyAt: 1 });
  const infrastructure =
    machines === null
      ? ({ ok: false, problem: { kind: 'unreachable', what: 'AWS', detail: 'no answer' } } as const)
      : ({ ok: true, value: anInfrastructure(machines) } as const);
  const observed = anObserved({ record: { ok: true, value: record }, infrastructure });
  const plan = planCluster(declared, observed, FACTS);
  expect(plan.batch).toEqual([]);
  return evaluateCluster({ declared, observed, plan, record, failed: [] }, null);
}

describe('an orphaned cluster', () => {
  const aws = {
    provider: 'aws',
    deletionPolicy: 'Retain',
    aws: {
      region: 'eu-west-3',
      image: { id: 'ami-12c6146b' },
      agent: { source: 'https://example.com/agent.tgz', sha256: '0'.repeat(64) },
    },
  };
  const machines = [...['a', 'b', 'c'].map((id) => aMachine(id, { pool: 'managers' })), aMachine('d', { pool: 'web' })];

  it('reports what is still billed, that it is unmanaged, and how to delete it', () => {
    const workers = { web: { count: 1, machine: { instanceType: 't3.large' } } };
    const { phase, message } = said(aSpec({ managers: 3, workers, spec: aws }), machines);
    expect(phase).toBe('Orphaned');
    expect(message).toContain(
      'Still billed: 4 machine(s) (3 t3.medium, 1 t3.large), which skep neither heals nor upgrades',
    );
    expect(message).toContain('to delete the cluster, restore its spec with deletionPolicy Delete');
  });

  it('does not claim that nothing is running when the observation failed', () => {
    expect(said(aSpec({ spec: aws }), null).message).toContain(
      'skep cannot currently tell which resources are still running',
    );
  });

  it('reports the number of machines when they are not billed', () => {
    const { message } = said(aSpec({ spec: { deletionPolicy: 'Retain' } }), machines.slice(0, 1));
    expect(message).toMatch(/Still running: 1 machine\(s\), which/);
  });

  it('on existing servers suggests skep unmanage, never a deletion', () => {
    const { phase, message } = said(aHostsSpec({ more: '  deletionPolicy: Retain' }), machines.slice(0, 2));
    expect(phase).toBe('Orphaned');
    expect(message).toMatch(/Still running: 2 server\(s\).*; to release the swarm unchanged: skep unmanage demo$/);
    expect(message).not.toContain('Delete');
  });
});

describe('a cluster that skep no longer manages', () => {
  const gone = (before: Parameters<typeof evaluateCluster>[1], last: ClusterRecord | null = null) =>
    evaluateCluster(
      {
        declared,
        observed: anObserved({ record: { ok: true, value: last } }),
        plan: NO_PLAN,
        record: null,
        failed: [],
      },
      before,
    ).message;
  const NO_PLAN = { batch: [], holds: [], waits: [], asDeclared: false, differences: [], drift: [] };
  const before = { observedGeneration: 1, provider: 'hosts' } as const;
  const marked = aRecord({ spec: aHostsSpec(), deletion: { markedAt: 1, because: 'ann said so' } });
  const GIVEN_BACK = 'released: the swarm keeps running, and skep no longer manages it';

  it.each([
    ['was released', gone({ ...before, phase: 'Paused' }), GIVEN_BACK],
    [
      'was released while its deletion was pending',
      gone({ ...before, phase: 'Deleting', deletesAt: 'soon' }),
      GIVEN_BACK,
    ],
    [
      'was deleted',
      gone({ ...before, phase: 'Deleting' }),
      /^deleted: the swarm was removed with its services, secrets and configs/,
    ],
    ['was deleted in the first reconciliation', gone(null, marked), /^deleted: the swarm was removed/],
    [
      'was created and deleted by skep',
      gone({ ...before, provider: 'local', phase: 'Deleting' }),
      'deleted; no resources remain',
    ],
  ])('reports that it %s', (_, message, expected) => expect(message).toMatch(expected));

  it('keeps its message in later reconciliations, when the provider is unknown', () => {
    const ready = { type: 'Ready', status: 'True', reason: 'Deleted', lastTransitionTime: '' } as const;
    const later = { phase: 'Deleted', observedGeneration: 1, provider: null } as const;
    expect(gone({ ...later, conditions: [{ ...ready, message: GIVEN_BACK }] })).toBe(GIVEN_BACK);
  });
});
