import { describe, expect, it } from 'vitest';
import type { ClusterStatus } from '../../../src/model/status/status.ts';
import { createWebHarness } from '../../web/support/web-harness.ts';
import { createCliHarness, NOW } from '../support/cli-context.ts';
import { aStatus, putController, putStatus } from '../support/status-builder.ts';

type Stack = NonNullable<ClusterStatus['stacks']>[number];
type Backup = NonNullable<ClusterStatus['backups']>[number];
type Fields = Partial<ClusterStatus>;

const since = new Date(NOW).toISOString();
const stack = (state: Stack['state']): Fields => ({
  stacks: [{ name: 'shop', state, because: 'why', running: 0, declared: 1, hash: 'h', commit: null, since }],
});
const backup = (state: Backup['state'], more: Partial<Backup> = {}): Fields => ({
  backups: [{ service: 'shop_db', state, because: 'why', lastGoodAt: since, bytes: 1, ...more }],
});
const service = (running: number, name = 'shop_web'): Fields => ({
  servicesBelowStrength: [{ name, running, declared: 2 }],
});
const job = (state: 'Failed' | 'Missed'): Fields => ({
  jobs: [{ service: 'shop_tidy', schedule: '@daily', state, because: 'why', last: null, nextAt: null }],
});
const drift: Fields = { drift: [{ what: 'node w1', difference: 'drained', answer: '', count: 0, since }] };

/** Each status has `because: everything is as declared.`, as earlier versions wrote it. */
const CASES: readonly (readonly [code: string, sign: string, label: string, fields: Fields])[] = [
  ['StackFailed', '✗', 'Stack failed', { ...stack('Failed'), ...service(0), ...backup('Old') }],
  ['StackRolledBack', '✗', 'Stack rolled back', stack('RolledBack')],
  ['StackDrifted', '!', 'Stack drifted', stack('Drifted')],
  ['StackHeld', '!', 'Stack held', stack('Held')],
  ['StackDegraded', '!', 'Stack degraded', { ...stack('Degraded'), ...service(1) }],
  ['ServiceDown', '✗', 'Service down', { ...stack('Degraded'), ...service(0) }],
  ['ServiceDown', '✗', 'Service down', { ...stack('Deploying'), ...service(0, 'mail_web') }],
  ['ServiceDegraded', '!', 'Service degraded', service(1)],
  ['StackDeploying', '◐', 'Stack deploying', { ...stack('Deploying'), ...service(0) }],
  ['AwaitingRestore', '✗', 'Awaiting restore', { ...backup('AwaitingRestore'), ...service(0, 'shop_db') }],
  ['BackupOverdue', '✗', 'Backup overdue', backup('Old')],
  ['BackupFailed', '!', 'Backup failed', backup('Failed')],
  ['BackupShrank', '!', 'Backup shrank', backup('Shrank')],
  ['RestoreTestFailed', '!', 'Restore test failed', backup('Unproved')],
  ['RestoreTestFailed', '!', 'Restore test failed', backup('Good', { restoreTestFailed: 'why' })],
  ['JobFailed', '!', 'Job failed', job('Failed')],
  ['JobMissed', '!', 'Job missed', job('Missed')],
  ['Drifted', '!', 'Drifted', drift],
];

it.each([
  [null, 'Release failed', 'stack shop has a failed release'],
  ['ana', 'Stack rolled back', 'stack shop was rolled back'],
])('a rollback of one service by %s has the headline %s', async (by, label, message) => {
  const rollback = { at: since, by, isComplete: true, services: ['shop_web'] };
  const fields = { stacks: stack('RolledBack').stacks?.map((one) => ({ ...one, rollback })) };
  const tree = await outputOf(fields, 'status');
  expect(tree).toContain(`✗ prod  ${label}  `);
  expect(tree).toContain(message);
  expect(await outputOf(fields, 'ls')).toContain('StackRolledBack');
});

async function outputOf(fields: Fields, ...argv: string[]): Promise<string> {
  const harness = await createCliHarness();
  await putController(harness.dir);
  await putStatus(harness.dir, aStatus('prod', fields));
  await harness.run(...argv);
  return harness.stdout.text();
}

describe.each(CASES)('a cluster with ready nodes and the problem %s', (code, sign, label, fields) => {
  it('does not look healthy in any command', async () => {
    const tree = await outputOf(fields, 'status');
    expect(tree).toContain(`${sign} prod  ${label}  3 of 3 nodes ready`);
    expect(tree).not.toMatch(/as declared|✓ backup/);
    expect(await outputOf(fields, 'ls')).toMatch(new RegExp(`prod +local +${code} `));
    expect(JSON.parse(await outputOf(fields, 'ls', '-o', 'json')).items).toMatchObject([
      { phase: 'Ready', status: code },
    ]);
    for (const argv of [
      ['status', '-o', 'wide'],
      ['explain', 'prod'],
    ]) {
      const text = await outputOf(fields, ...argv);
      expect(text).toContain(label);
      expect(text).not.toMatch(/as declared|\bReady\b/);
    }
  });

  it('does not look healthy in the index, on any page or in a tab title', async () => {
    const harness = await createWebHarness();
    await harness.show(aStatus('prod', fields), aStatus('other'));
    const badge = `${sign}</span> ${label}</span>`;
    const page = await harness.text('/clusters/prod');
    expect(page).toContain(`<title>${sign === '◐' ? '' : `${sign} `}prod ${label} · skep</title>`);
    expect(page).toContain(badge);
    expect(page).not.toContain('as declared');
    const fleet = await harness.text('/');
    expect(fleet).toContain(badge);
    expect(fleet).toContain('1 cluster ready');
    expect(fleet).not.toContain('as declared');
    if (sign !== '◐') expect(fleet).toContain(`<title>${sign} 1 · skep</title>`);
    expect(await harness.text('/?phase=Ready')).not.toContain('clusters/prod');
    expect(await harness.text(`/?phase=${code}`)).toContain('clusters/prod');
  });
});

describe('the headline', () => {
  it('is Ready with healthy stacks and good backups', async () => {
    expect(await outputOf({ ...stack('Healthy'), ...backup('Good') }, 'status')).toContain('✓ prod  Ready');
  });

  it('adds an error to another phase, but not a warning', async () => {
    expect(await outputOf({ phase: 'Paused', ...service(0) }, 'status')).toContain('✗ prod  Paused, service down');
    expect(await outputOf({ phase: 'Paused', ...service(0) }, 'ls')).toContain(' Paused,ServiceDown ');
    expect(await outputOf({ phase: 'Degraded', ...service(1) }, 'status')).toContain('✗ prod  Degraded  ');
  });

  it('ignores the last known workloads of a cluster that skep no longer manages', async () => {
    expect(await outputOf({ phase: 'Orphaned', ...stack('Failed') }, 'ls')).toContain(' Orphaned ');
  });
});
