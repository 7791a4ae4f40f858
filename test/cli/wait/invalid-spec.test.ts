import { expect, it } from 'vitest';
import { createCliHarness } from '../support/cli-context.ts';
import { aStatus, put, putController, putStatus } from '../support/status-builder.ts';

const SPEC = 'apiVersion: skep/v1alpha1\nkind: ClusterSpec\nmetadata: {name: demo}\nspec:\n  provider: simulated\n';

it.each([
  ['an unknown field', '  unknown: 1\n'],
  ['a syntax error', '  managers: {\n'],
])('skep wait --for Deployed fails for a spec with %s, although an earlier version is Ready', async (_, line) => {
  const { dir, run, stderr } = await createCliHarness();
  await putController(dir);
  await putStatus(dir, aStatus('demo'));
  await put(dir, 'clusters/demo.yaml', SPEC + line);
  expect(await run('wait', 'demo', '--for', 'Deployed')).toBe(1);
  expect(stderr.text()).toMatch(/Your spec of demo has errors.*demo\.yaml:\d+/s);
});
