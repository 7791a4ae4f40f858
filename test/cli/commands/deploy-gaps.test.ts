import { expect, it } from 'vitest';
import { aProject } from '../support/compose-project.ts';

it('the plan of skep deploy says for each service that answers requests whether its releases have a gap, and what a failure does', async () => {
  const project = await aProject();
  await project.deploy();
  expect(project.output()).toMatch(/web: has a gap, because it has no health check.*stays down .*SQLite.*plainFiles/);
  expect(project.output()).toContain('db: has a gap, because a database must not run twice');
});
