import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createCliHarness, NOW } from '../support/cli-context.ts';
import { anExam } from '../support/host-exam.ts';
import { aStatus, put, putController, putStatus } from '../support/status-builder.ts';

const SPEC =
  'apiVersion: skep/v1alpha1\nkind: ClusterSpec\nmetadata: {name: demo}\nspec:\n  provider: local\n  managers: {count: 1}\n';

describe('an unreadable status', () => {
  const COMMANDS = ['status', 'status -o json', 'status lost', 'ls', 'events', 'plan', 'wait lost --for Deleted'];

  it.each(COMMANDS)('fails skep %s if the file is damaged', async (line) => {
    const harness = await createCliHarness();
    await putStatus(harness.dir, aStatus('demo'));
    await put(harness.dir, 'status/lost.json', '{"kind":');
    await put(harness.dir, 'clusters/.keep', '');
    expect(await harness.run(...line.split(' '))).toBe(1);
    expect(harness.stderr.text()).toContain('lost.json: not valid JSON');
  });

  it('fails if the directory cannot be listed', async () => {
    const harness = await createCliHarness();
    await put(harness.dir, 'status', 'a file');
    expect(await harness.run('status')).toBe(1);
    expect(harness.stderr.text()).toContain('ENOTDIR');
    expect(harness.stdout.text()).not.toContain('no status has been written');
  });

  it("does not fail for another cluster's file, or for JSON that is not a status", async () => {
    const harness = await createCliHarness();
    await putStatus(harness.dir, aStatus('demo'));
    await put(harness.dir, 'status/notes.json', '{}');
    expect(await harness.run('status')).toBe(0);
    await put(harness.dir, 'status/lost.json', '{');
    expect([await harness.run('status', 'demo'), await harness.run('events', 'demo')]).toEqual([0, 0]);
  });
});

it('skep ls names a spec file that it cannot parse', async () => {
  const harness = await createCliHarness();
  await put(harness.dir, 'clusters/broken.yaml', 'spec: [');
  await harness.run('ls');
  expect(harness.stderr.text()).toContain('broken.yaml has errors, so its clusters may be missing');
});

it('skep events refuses an unknown cluster, and accepts one without events', async () => {
  const harness = await createCliHarness();
  await put(harness.dir, 'clusters/demo.yaml', SPEC);
  expect([await harness.run('events', 'dmeo'), await harness.run('events', 'demo')]).toEqual([2, 0]);
});

describe('skep wait', () => {
  it("treats a missing status as a deletion only in a controller's directory", async () => {
    const harness = await createCliHarness();
    expect(await harness.run('wait', 'demo', '--for', 'Deleted')).toBe(1);
    expect(harness.stderr.text()).toContain('Cannot verify that demo is deleted');
    await putController(harness.dir);
    expect(await harness.run('wait', 'demo', '--for', 'Deleted')).toBe(0);
  });

  it('reports the age of its result when no controller is running', async () => {
    const harness = await createCliHarness();
    await putStatus(harness.dir, aStatus('demo'));
    await putController(harness.dir, { beatAt: new Date(NOW - 3_600_000).toISOString() });
    expect(await harness.run('wait', 'demo')).toBe(0);
    expect(harness.stderr.text()).toContain('No controller is running. This result is the state as of');
  });
});

it.each(['pause', 'rm'])(
  'skep %s refuses a state directory that the running controller does not use',
  async (command) => {
    const harness = await createCliHarness();
    await put(harness.dir, 'clusters/demo.yaml', SPEC);
    await putController(harness.dir);
    expect(await harness.run(command, 'demo', '--state', 'elsewhere')).toBe(2);
    expect(['elsewhere', 'clusters/demo.yaml'].map((path) => existsSync(join(harness.dir, path)))).toEqual([
      false,
      true,
    ]);
    await rm(join(harness.dir, 'status/_controller.json'));
    expect(await harness.run(command, 'demo', '--state', 'elsewhere')).toBe(0);
  },
);

it('skep plan --observed names the stacks that it cannot compare without a docker client', async () => {
  const harness = await createCliHarness();
  await put(harness.dir, 'seen/old.json', aStatus('old', { phase: 'Deleted' }));
  await put(harness.dir, 'clusters/demo.yaml', `${SPEC}  stacks: [{name: shop, compose: [shop.yaml]}]\n`);
  await put(harness.dir, 'clusters/shop.yaml', 'services: {web: {image: web}}');
  vi.stubEnv('PATH', harness.dir);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await harness.run('plan', '--observed', 'seen')).toBe(0);
  expect(harness.stdout.text().replace(/\s+/g, ' ')).toContain('stack shop there is no docker client here');
});

it('skep doctor fails when it is interrupted', async () => {
  const harness = await createCliHarness({ hostPreflight: async () => anExam() });
  harness.stop.abort();
  expect(await harness.run('doctor')).toBe(1);
});
