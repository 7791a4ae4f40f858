import { expect, it } from 'vitest';
import { explainText } from '../../../src/cli/render/explain.ts';
import { clusterBranch } from '../../../src/report/cluster-branch.ts';
import { noPaint } from '../../../src/report/paint.ts';
import { aStatus } from '../support/status-builder.ts';

const at = '2026-11-21T14:02:11.000Z';
const message = 'its file has errors (1); to resolve: correct the file';
const broken = aStatus('demo', {
  phase: 'Held',
  because: `${message}; not Ready since 2026-11-21 14:02:11 UTC; next check when something changes.`,
  complaints: ['demo.yaml:7:32: expected a number'],
  holds: [
    { reason: 'SpecInvalid', what: 'apply the cluster spec', why: 'errors', release: 'correct the file', since: at },
  ],
  conditions: [{ type: 'Stalled', status: 'True', reason: 'SpecInvalid', message, lastTransitionTime: at }],
  history: [{ at, change: 'created', durationMs: 4_000, result: 'AsDeclared' }],
});

it('skep explain prints each remediation once, and omits the reason codes of normal events', () => {
  const text = explainText(broken, { now: Date.parse(at) + 5_000, alive: true }, 200, noPaint).join('\n');
  expect(text.match(/\* correct the file/g)).toHaveLength(1);
  expect(text).toContain('  * 5s ago: created');
  expect(text).not.toContain('AsDeclared');
});

it('skep explain shows the remediation for an unhealthy stack, and does not report that everything is as declared', () => {
  const stack = { name: 'hand', running: 0, declared: 1, hash: null, commit: null, since: at };
  const stacks = [
    { ...stack, state: 'Held' as const, because: 'others deployed it', change: 'a1b2' },
    { ...stack, name: 'shop', state: 'Degraded' as const, because: 'it is down; skep retry demo starts it' },
  ];
  const unhealthy = aStatus('demo', { because: 'everything is as declared.', stacks });
  const text = explainText(unhealthy, { now: Date.parse(at), alive: true }, 200, noPaint).join('\n');
  expect(text).toContain(
    'demo: Stack held, 3 of 3 nodes ready.\nstack hand is held (and 1 more problem).\n\nProblems:\n  * stack hand is held: others deployed it',
  );
  expect(text).toContain('  * approve the held change to stack hand: skep confirm demo --change a1b2');
  expect(text).toContain('  * retry stack shop: skep retry demo');
});

it('the status tree does not repeat its first line as a Stalled condition', () => {
  expect(JSON.stringify(clusterBranch(broken, Date.parse(at)))).not.toContain('stalled');
});
