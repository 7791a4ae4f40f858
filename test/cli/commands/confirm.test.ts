import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { SKEP } from '../../../src/model/commands.ts';
import type { ClusterStatus } from '../../../src/model/status/status.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { aStatus, put, putController, putStatus } from '../support/status-builder.ts';

const SPEC =
  'apiVersion: skep/v1alpha1\nkind: ClusterSpec\nmetadata: {name: demo}\nspec: {provider: simulated, managers: {count: 1}}\n';
const since = new Date(0).toISOString();
const DELETION = { reason: 'DeletionHeld', what: 'delete demo', why: '', release: '', ask: 'confirm', since } as const;
const STACK = { running: 1, declared: 1, hash: null, commit: null, since };
const SOURCE = { apiVersion: 'skep/v1alpha1', kind: 'SourceStatus' };

/** @param spec the text of demo.yaml; null: there is no such file */
async function cluster(spec: string | null, status: Partial<ClusterStatus> = {}) {
  const harness = await createCliHarness();
  if (spec !== null) await put(harness.dir, 'clusters/demo.yaml', spec);
  await putStatus(harness.dir, aStatus('demo', status));
  return { ...harness, isConfirmed: () => existsSync(join(harness.dir, '.skep/intents')) };
}

describe('skep confirm without --change', () => {
  it.each<[string, string | null, Partial<ClusterStatus>]>([
    ['the spec still exists', SPEC, {}],
    ['the spec file has a syntax error', '{{', {}],
    ['the cluster was retained', null, { phase: 'Orphaned' }],
  ])('refuses when %s', async (_, spec, status) => {
    const { run, stderr, isConfirmed } = await cluster(spec, status);
    expect([await run('confirm', 'demo'), isConfirmed()]).toEqual([2, false]);
    expect(stderr.text()).toMatch(/^demo has no deletion to confirm: .*\nNothing is held\.\n$/);
  });

  it('refuses when the spec is missing only from a directory that the controller does not use', async () => {
    const { dir, run, isConfirmed } = await cluster(SPEC);
    await put(dir, 'status/_source.json', { ...SOURCE, directory: join(dir, 'clusters') });
    expect([await run('confirm', 'demo', '--specs', 'elsewhere'), isConfirmed()]).toEqual([2, false]);
  });

  it('lists the held changes, with commands that work', async () => {
    const stack = { name: 'shop', state: 'Held', because: 'others deployed it', change: 'a1b2', ...STACK } as const;
    const hold = { reason: 'Paused', what: 'everything', why: '', release: SKEP.resume('demo'), since } as const;
    const { run, stderr } = await cluster(SPEC, { stacks: [stack], holds: [hold] });
    expect(await run('confirm', 'demo')).toBe(2);
    expect(stderr.text()).toContain('Paused (everything): skep resume demo');
    expect(
      await runAdvice(stderr.text(), SKEP.confirm('demo', 'a1b2'), (line) => run(...line.split(' ').slice(1))),
    ).toBe(0);
  });

  it.each<[string, string | null, Partial<ClusterStatus>]>([
    ['the spec was removed, before the controller has noticed', null, {}],
    ['the deletion is held', null, { phase: 'Held', holds: [DELETION] }],
    ['the deletion is held, and this checkout is outdated', SPEC, { phase: 'Held', holds: [DELETION] }],
  ])('confirms when %s', async (_, spec, status) => {
    const { run, isConfirmed } = await cluster(spec, status);
    expect([await run('confirm', 'demo'), isConfirmed()]).toEqual([0, true]);
  });

  it.each<[string, string | null, readonly string[], number, number]>([
    ['the name is typed', 'demo', [], 0, 1],
    ['yes is typed', 'yes', [], 1, 1],
    ['the prompt is interrupted', '', [], 1, 1],
    ['there is no terminal', null, [], 0, 1],
    ['--yes-i-know repeats the name', '', ['--yes-i-know', 'demo'], 0, 0],
    ['--yes-i-know has another name', 'demo', ['--yes-i-know', 'prod'], 2, 0],
  ])('asks as skep rm does: %s', async (_, answer, flags, code, prompts) => {
    const ask = vi.fn(async (_question: string) => answer);
    const { dir, run } = await createCliHarness({ ask });
    await putStatus(dir, aStatus('demo', { phase: 'Held', holds: [DELETION] }));
    expect(await run('confirm', 'demo', ...flags)).toBe(code);
    expect(existsSync(join(dir, '.skep/intents'))).toBe(code === 0);
    expect(ask.mock.calls.flat()).toEqual(
      Array(prompts).fill(expect.stringMatching(/cannot be undone.*To delete demo, type its name: $/s)),
    );
  });

  it.each(['confirm', 'rm'])('promises no grace period in skep %s if the spec is already missing', async (command) => {
    const ask = vi.fn(async (_question: string) => '');
    const { dir, run } = await createCliHarness({ ask });
    await putStatus(dir, aStatus('demo', { phase: 'Held', holds: [DELETION] }));
    await putController(dir, { deletionGraceMs: 30_000 });
    expect(await run(command, 'demo')).toBe(1);
    expect(ask.mock.calls.join()).toContain('Deletion may start immediately');
    expect(ask.mock.calls.join()).not.toMatch(/30s|before then/);
  });
});

describe('skep confirm --change with a running controller', () => {
  const held = { name: 'shop', state: 'Held', because: 'others deployed it', change: 'a1b2', ...STACK } as const;
  async function confirming() {
    const harness = await cluster(SPEC, { stacks: [held] });
    await putController(harness.dir);
    const exited = harness.run('confirm', 'demo', '--change', 'a1b2');
    await expect.poll(() => harness.clock.sleepers()).toBe(1);
    return { ...harness, exited };
  }

  it('exits only once the status no longer has the hold, on which skep wait would fail', async () => {
    const { dir, clock, exited, stderr } = await confirming();
    await putStatus(dir, aStatus('demo', { stacks: [{ name: 'shop', state: 'Deploying', because: '', ...STACK }] }));
    await clock.step(250);
    expect([await exited, stderr.text()]).toEqual([0, '']);
  });

  it('reports a hold that remains', async () => {
    const { dir, clock, exited, stderr } = await confirming();
    await putController(dir, { beatAt: new Date(clock.now() + 30_000).toISOString() });
    await clock.step(30_000);
    expect([await exited, stderr.text()]).toEqual([0, expect.stringContaining('still held')]);
  });
});

describe('skep confirm for a held major version', () => {
  const digests = { change: 'a1b2', alternativeChange: 'c3d4' };
  const held = { name: 'shop', state: 'Held', because: 'major version', ...digests, ...STACK } as const;
  const backup = { service: 'shop_db', state: 'Good', because: '', lastGoodAt: null, bytes: null } as const;

  it.each([
    [['--upgrade', 'c3d4'], 'belongs to --as-is'],
    [['--as-is', 'a1b2', '--yes-i-know', 'demo'], 'belongs to --upgrade'],
    [['--upgrade', 'ffff'], 'no held change'],
    [['--upgrade', 'a1b2', '--as-is', 'c3d4'], 'cannot be used with'],
  ])('rejects %j', async (flags, reason) => {
    const { run, stderr, isConfirmed } = await cluster(SPEC, { stacks: [held] });
    expect([await run('confirm', 'demo', ...flags), isConfirmed()]).toEqual([2, false]);
    expect(stderr.text()).toContain(reason);
  });

  it('deploys the files as they are only after a prompt', async () => {
    const { run, stdout, isConfirmed } = await cluster(SPEC, { stacks: [held] });
    const asIs = SKEP.confirmAsIs('demo', 'c3d4').split(' ').slice(1);
    expect([await run(...asIs), isConfirmed()]).toEqual([1, false]);
    expect(stdout.text()).toContain(SKEP.confirmUpgrade('demo', 'a1b2'));
    expect([await run(...asIs, '--yes-i-know', 'demo'), isConfirmed()]).toEqual([0, true]);
  });

  it.each(['a1b2', 'c3d4'])('still accepts --change %s', async (digest) => {
    const { run, isConfirmed } = await cluster(SPEC, { stacks: [held] });
    expect([await run('confirm', 'demo', '--change', digest), isConfirmed()]).toEqual([0, true]);
  });

  it('asks in a terminal if --change has the digest of --as-is, and warns in a script', async () => {
    const { run, context, stderr, isConfirmed } = await cluster(SPEC, { stacks: [held] });
    Object.assign(context, { isStdinTTY: true });
    expect([await run('confirm', 'demo', '--change', 'c3d4'), isConfirmed()]).toEqual([1, false]);
    Object.assign(context, { isStdinTTY: false });
    await run('confirm', 'demo', '--change', 'c3d4');
    expect(stderr.text()).toContain('digest of --as-is');
  });

  it.each([
    [0, 'Succeeded', { state: 'Healthy' }],
    [1, 'Succeeded', { state: 'Healthy', hash: 'reverted' }],
    [1, 'Failed', { state: 'Held', change: 'e5f6' }],
  ] as const)('exits %i once the upgrade has %s and the stack is %j', async (code, state, end) => {
    const { dir, run, clock, stdout } = await cluster(SPEC, { stacks: [held] });
    await putController(dir);
    const exited = run(...SKEP.confirmUpgrade('demo', 'a1b2').split(' ').slice(1));
    for (const upgrade of [{ state: 'Running', message: '' } as const, { state, message: 'the result' }]) {
      await expect.poll(() => clock.sleepers()).toBe(1);
      const stacks = [{ name: 'shop', because: '', ...STACK, ...end }];
      await putStatus(dir, aStatus('demo', { stacks, backups: [{ ...backup, upgrade: { ...upgrade, at: since } }] }));
      await clock.step(250);
    }
    expect([await exited, stdout.text()]).toEqual([code, expect.stringContaining('shop_db: the result')]);
  });
});
