import { expect, it } from 'vitest';
import { createCliHarness } from '../support/cli-context.ts';
import { put, putController } from '../support/status-builder.ts';

const SPEC =
  'apiVersion: skep/v1alpha1\nkind: ClusterSpec\nmetadata: {name: demo}\nspec: {provider: simulated, managers: {count: 1}}\n';

it.each([
  ['statsu', true],
  ['status', false],
])('skep wait --status %s names the directory at once if no controller has written to it', async (status, isNamed) => {
  // An interrupted wait polls once.
  const { dir, run, stderr } = await createCliHarness({ signal: AbortSignal.abort() });
  await putController(dir);
  await put(dir, 'clusters/demo.yaml', SPEC);
  await run('wait', 'demo', '--status', status);
  expect(stderr.text()).toContain('demo  waiting');
  expect(stderr.text().includes(`${status}. If one is running, check --status.`)).toBe(isNamed);
});
