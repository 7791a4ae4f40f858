import { expect, it } from 'vitest';
import { aReleasedProject } from '../support/released-project.ts';

it("replaces production's secret with an empty file only with --force", async () => {
  const { put, deploy, releasedEnv } = await aReleasedProject();
  await put('My.Shop', { '.env': '\n' });
  const { code, output } = await deploy('--secret', '.env');
  expect([code, output, releasedEnv()]).toEqual([2, expect.stringContaining('add --force'), 'KEY=swordfish1\n']);
  expect([(await deploy('--secret', '.env', '--force')).code, releasedEnv()]).toEqual([0, '\n']);
});
