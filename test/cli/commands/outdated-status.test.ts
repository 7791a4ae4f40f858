import { describe, expect, it } from 'vitest';
import { evaluateWait } from '../../../src/operations/wait/evaluate-wait.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { aStatus, put, putController, putStatus } from '../support/status-builder.ts';

describe('a command that sees only an outdated status', () => {
  it('skep rm confirms no deletion while the spec file exists with errors', async () => {
    const harness = await createCliHarness();
    await put(harness.dir, 'clusters/demo.yaml', 'spec: [');
    await putStatus(harness.dir, aStatus('demo', { source: { path: 'demo.yaml', line: 1, commit: null } }));
    expect(await harness.run('rm', 'demo', '--yes-i-know', 'demo')).toBe(2);
    expect(harness.stderr.text()).toContain('demo.yaml still exists, with errors');
  });

  it('skep ls says that no controller is running', async () => {
    const harness = await createCliHarness();
    await putStatus(harness.dir, aStatus('demo'));
    await harness.run('ls');
    expect(harness.stderr.text()).toContain('No controller is running');
  });

  it('skep wait --for StacksReady keeps waiting while the swarm cannot be observed', () => {
    const target = { for: 'StacksReady', specHash: 'hash-1' } as const;
    expect(evaluateWait(aStatus('demo'), target).kind).toBe('done');
    expect(evaluateWait(aStatus('demo', { staleSince: '2026-01-01T00:00:00Z' }), target).kind).toBe('waiting');
  });
});

it('skep ls takes the location of a spec from the status if the controller follows git', async () => {
  const { dir, run, stdout } = await createCliHarness();
  await putStatus(dir, aStatus('demo', { specHash: 'h', source: { path: 'demo.yaml', line: 1, commit: null } }));
  await putStatus(dir, aStatus('gone', { specHash: null, source: { path: 'gone.yaml', line: 1, commit: null } }));
  await putController(dir, { git: { branch: 'main', commit: null, fetchedAt: null } });
  await run('ls');
  expect(stdout.text()).toMatch(/^demo .* demo\.yaml:1\ngone .* spec missing$/m);
});
