import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createCliBench, NOW } from '../support/cli-context.ts';
import { anExam } from '../support/host-exam.ts';
import { aStatus, put, putController, putStatus } from '../support/status-builder.ts';

const SPEC =
  'apiVersion: skep/v1alpha1\nkind: ClusterSpec\nmetadata: {name: demo}\nspec:\n  provider: local\n  managers: {count: 1}\n';

describe('an unreadable status', () => {
  const COMMANDS = ['status', 'status -o json', 'status lost', 'ls', 'events', 'plan', 'wait lost --for Deleted'];

  it.each(COMMANDS)('fails skep %s if the file is damaged', async (line) => {
    const bench = await createCliBench();
    await putStatus(bench.dir, aStatus('demo'));
    await put(bench.dir, 'status/lost.json', '{"kind":');
    await put(bench.dir, 'clusters/.keep', '');
    expect(await bench.run(...line.split(' '))).toBe(1);
    expect(bench.stderr.text()).toContain('lost.json: not valid JSON');
  });

  it('fails if the directory cannot be listed', async () => {
    const bench = await createCliBench();
    await put(bench.dir, 'status', 'a file');
    expect(await bench.run('status')).toBe(1);
    expect(bench.stderr.text()).toContain('ENOTDIR');
    expect(bench.stdout.text()).not.toContain('no status has been written');
  });

  it("does not fail for another cluster's file, or for JSON that is not a status", async () => {
    const bench = await createCliBench();
    await putStatus(bench.dir, aStatus('demo'));
    await put(bench.dir, 'status/notes.json', '{}');
    expect(await bench.run('status')).toBe(0);
    await put(bench.dir, 'status/lost.json', '{');
    expect([await bench.run('status', 'demo'), await bench.run('events', 'demo')]).toEqual([0, 0]);
  });
});

it('skep ls names a spec file that it cannot parse', async () => {
  const bench = await createCliBench();
  await put(bench.dir, 'clusters/broken.yaml', 'spec: [');
  await bench.run('ls');
  expect(bench.stderr.text()).toContain('broken.yaml has errors, so its clusters may be missing');
});

it('skep events refuses an unknown cluster, and accepts one without events', async () => {
  const bench = await createCliBench();
  await put(bench.dir, 'clusters/demo.yaml', SPEC);
  expect([await bench.run('events', 'dmeo'), await bench.run('events', 'demo')]).toEqual([2, 0]);
});

describe('skep wait', () => {
  it("treats a missing status as a deletion only in a controller's directory", async () => {
    const bench = await createCliBench();
    expect(await bench.run('wait', 'demo', '--for', 'Deleted')).toBe(1);
    expect(bench.stderr.text()).toContain('Cannot verify that demo is deleted');
    await putController(bench.dir);
    expect(await bench.run('wait', 'demo', '--for', 'Deleted')).toBe(0);
  });

  it('reports the age of its result when no controller is running', async () => {
    const bench = await createCliBench();
    await putStatus(bench.dir, aStatus('demo'));
    await putController(bench.dir, { beatAt: new Date(NOW - 3_600_000).toISOString() });
    expect(await bench.run('wait', 'demo')).toBe(0);
    expect(bench.stderr.text()).toContain('No controller is running. This result is the state as of');
  });
});

it.each(['pause', 'rm'])(
  'skep %s refuses a state directory that the running controller does not use',
  async (command) => {
    const bench = await createCliBench();
    await put(bench.dir, 'clusters/demo.yaml', SPEC);
    await putController(bench.dir);
    expect(await bench.run(command, 'demo', '--state', 'elsewhere')).toBe(2);
    expect(['elsewhere', 'clusters/demo.yaml'].map((path) => existsSync(join(bench.dir, path)))).toEqual([false, true]);
    await rm(join(bench.dir, 'status/_controller.json'));
    expect(await bench.run(command, 'demo', '--state', 'elsewhere')).toBe(0);
  },
);

it('skep plan --observed names the stacks that it cannot compare without a docker client', async () => {
  const bench = await createCliBench();
  await put(bench.dir, 'seen/old.json', aStatus('old', { phase: 'Deleted' }));
  await put(bench.dir, 'clusters/demo.yaml', `${SPEC}  stacks: [{name: shop, compose: [shop.yaml]}]\n`);
  await put(bench.dir, 'clusters/shop.yaml', 'services: {web: {image: web}}');
  vi.stubEnv('PATH', bench.dir);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await bench.run('plan', '--observed', 'seen')).toBe(0);
  expect(bench.stdout.text().replace(/\s+/g, ' ')).toContain('stack shop there is no docker client here');
});

it('skep doctor fails when it is interrupted', async () => {
  const bench = await createCliBench({ hostPreflight: async () => anExam() });
  bench.stop.abort();
  expect(await bench.run('doctor')).toBe(1);
});
