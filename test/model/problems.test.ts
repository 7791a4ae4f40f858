import { describe, expect, it } from 'vitest';
import { HOLD_REASONS } from '../../src/model/hold.ts';
import { isNetworkNotice, NETWORK_FAULTS } from '../../src/model/network.ts';
import { NOTICE_KINDS } from '../../src/model/problems/catalog.ts';
import { problemsOf, withoutDismissedAdvice } from '../../src/model/problems/collect.ts';
import { STACK_STATES } from '../../src/model/stack.ts';
import { indexRowOf } from '../../src/model/status/index-row.ts';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { clusterBranch } from '../../src/report/cluster-branch.ts';
import { headlineOf, SEVERITY_STYLE } from '../../src/report/headline.ts';
import { describeServiceImpact } from '../../src/report/lost-quorum.ts';
import { serviceRowsOf } from '../../src/report/services.ts';
import { shownStacksOf } from '../../src/report/stacks.ts';
import { bySeverity } from '../../src/report/words.ts';
import { badgeOfRow, badgeOfStatus } from '../../src/web/badge.ts';
import { problemItemsOf } from '../../src/web/cluster/findings.ts';
import { aStatus } from '../cli/support/status-builder.ts';

type Fields = Partial<ClusterStatus>;

const since = '2026-01-01T00:00:00Z';
const [node] = aStatus().status.nodes as [ClusterStatus['nodes'][number]];
const DOWN: Fields = { servicesBelowStrength: [{ name: 'web', running: 0, declared: 1 }] };
const notice = (kind: (typeof NOTICE_KINDS)[number]): Fields => ({ notices: [{ kind, what: 'it', cure: 'that' }] });

/** A status with each kind of problem. */
const FAULTS: readonly Fields[] = [
  DOWN,
  { nodes: [{ ...node, state: 'down' }] },
  { jobs: [{ service: 'report', schedule: '@daily', state: 'Failed', because: 'so', last: null, nextAt: null }] },
  ...NOTICE_KINDS.map(notice),
  ...HOLD_REASONS.map((reason) => ({ holds: [{ reason, what: 'it', why: 'so', release: 'that', since }] })),
  ...NETWORK_FAULTS.filter((kind) => !isNetworkNotice(kind)).map((kind) => ({
    unreached: [{ kind, nodes: ['w1'], service: null, what: 'it', answer: 'that', since }],
  })),
  ...STACK_STATES.map((state) => ({
    stacks: [{ name: 'shop', state, because: 'so', running: 0, declared: 1, hash: 'h', commit: null, since }],
  })),
];
const FILES = (['Ready', 'Updating', 'Held', 'Paused', 'Degraded'] as const).flatMap((phase) =>
  FAULTS.map((fault) => aStatus('prod', { phase, ...fault })),
);

describe('every view of a cluster', () => {
  it('is at least as alarming as its worst problem', () => {
    for (const file of FILES) {
      const { status } = file;
      const tones = [
        ...problemsOf(status).map(({ severity }) => SEVERITY_STYLE[severity].tone),
        ...problemItemsOf(status, serviceRowsOf(status)).map(({ state }) => state.tone),
      ];
      for (const view of [headlineOf(status), badgeOfStatus(status), badgeOfRow(indexRowOf(file))])
        expect(
          tones.filter((tone) => bySeverity(tone, view.tone) < 0),
          view.code,
        ).toEqual([]);
    }
  });

  it('names a service that is down before a rolled-back stack whose services run', () => {
    const shop = { name: 'shop', because: 'so', running: 1, declared: 1, hash: 'h', commit: null, since };
    const { status } = aStatus('prod', { ...DOWN, stacks: [{ ...shop, state: 'RolledBack' }] });
    expect(problemsOf(status).map(({ reason }) => reason)).toEqual(['ServiceDown', 'StackRolledBack']);
  });

  it('does not say that everything is as declared above a warning', () => {
    expect(indexRowOf(aStatus('prod', notice('DiskLow'))).because).toBe('nodes and services are as declared, but it.');
  });

  it('notifies every error', () => {
    for (const file of FILES) {
      const errors = problemsOf(file.status).filter(({ severity }) => severity === 'error');
      const notified = (indexRowOf(file).problems ?? []).flatMap(({ id, alert }) => (alert ? id : []));
      expect(notified).toEqual(expect.arrayContaining(errors.map(({ id }) => id)));
    }
  });

  it.each<readonly [Fields, string, string]>([
    [notice('RootCertificate'), 'Ready, root certificate expires', 'warn'],
    [notice('Autolock'), 'Ready', 'good'],
    [
      { notices: [{ kind: 'HostSick', condition: 'DiskReadOnly', what: '', cure: '' }] },
      'Read-only file system',
      'bad',
    ],
    [{ ...DOWN, ...notice('RootCertificate'), phase: 'Updating' }, 'Updating, service down', 'bad'],
    [{ phase: 'Paused', nodes: [{ ...node, state: 'down' }] }, 'Paused, node down', 'bad'],
  ])('names the worst problem: %#', (fields, label, tone) => {
    expect(headlineOf(aStatus('prod', fields).status)).toMatchObject({ label, tone });
  });
});

it('a stack is never shown as calmer than its worst service', () => {
  const stack = { name: 'shop', because: 'so', running: 1, declared: 1, hash: 'h', commit: null, since };
  const cause = { reason: 'Crashed', message: 'it exits', nextStep: '' } as const;
  const service = { name: 'shop_web', stack: 'shop', running: 1, declared: 1, cause };
  const shown = (fields: Fields) => shownStacksOf(aStatus('prod', { services: [service], ...fields }).status);
  expect(shown({ stacks: [{ ...stack, state: 'Healthy' }] })).toMatchObject([
    { state: 'Degraded', tone: 'warn', because: 'service shop_web is failing: it exits' },
  ]);
  const servicesBelowStrength = [{ name: 'shop_web', running: 0, declared: 1 }];
  expect(shown({ stacks: [{ ...stack, state: 'Deploying' }], servicesBelowStrength })).toMatchObject([
    { state: 'Deploying', tone: 'bad' },
  ]);
});

it('the summary of the services does not say that a failing one is running', () => {
  const cause = { reason: 'Crashed', message: 'it exits', nextStep: '' } as const;
  const services = [
    { name: 'web', running: 0, declared: 1 },
    { name: 'api', running: 1, declared: 1, cause },
  ];
  expect(describeServiceImpact(aStatus('prod', { ...DOWN, services }).status)).toBe('web is down, api is failing.');
});

it.each([
  [undefined, 'Updating', 'ServiceUpdating'],
  ['planned', 'Updating', 'PlannedDowntime'],
  ['overdue', 'Down', 'ServiceDown'],
] as const)('an update with the downtime %s is %s in the table, and %s in the headline', (downtime, health, code) => {
  const services = [
    { name: 'web', running: 0, declared: 1, update: 'updating', ...(downtime && { downtime }) } as const,
  ];
  const { status } = aStatus('prod', { ...DOWN, services });
  expect([serviceRowsOf(status)[0]?.health, headlineOf(status).code]).toEqual([health, code]);
});

describe('spec.alerts.mute', () => {
  const mute = [
    { reason: 'ServiceDown' },
    { reason: 'Autolock' },
    { reason: 'SpecWarning', subject: 'spec.managers.count' },
  ];
  const warnings = ['spec.managers.count: one manager', 'spec.workers: none'];
  const { status } = aStatus('prod', { ...DOWN, ...notice('Autolock'), warnings, alerts: { delayMs: 120_000, mute } });

  it('leaves a problem visible', () => {
    expect(headlineOf(status).code).toBe('ServiceDown');
    expect(problemItemsOf(status, [])).toMatchObject([{ subject: 'web', isMuted: true }]);
  });

  it('points out a subject that names nothing', () => {
    const shown = (subject: string) => {
      const alerts = { delayMs: 120_000, mute: [{ reason: 'ServiceDown', subject }] };
      return JSON.stringify(clusterBranch(aStatus('prod', { ...DOWN, services: [], alerts }), 0));
    };
    expect(shown('we*')).toContain('names no service');
    expect(shown('web')).not.toContain('names no service');
  });

  it('dismisses the recommendations that it selects', () => {
    const shown = withoutDismissedAdvice(status);
    expect([shown.notices, shown.warnings]).toEqual([undefined, ['spec.workers: none']]);
  });
});
