import { expect, it } from 'vitest';
import { stackAuthorsOf } from '../../src/controller/stack-authors.ts';
import type { Desired } from '../../src/model/desired.ts';
import type { Deployment } from '../../src/model/status/trends.ts';
import type { Step } from '../../src/model/step.ts';

const AUTHOR = { commit: 'c1', author: 'Ada', subject: 'Add the shop' };
const stacks = [{ name: 'shop', compose: ['shop.yaml'], env: 'secrets.env' }];
const desired = { source: { path: 'prod.yaml' }, spec: { spec: { stacks } } } as unknown as Desired;
const steps = [{ kind: 'deploy', stack: 'shop', hash: 'new' }] as unknown as readonly Step[];

it.each([
  ['a new commit', { commit: 'c0', hash: 'old' }, AUTHOR],
  ['its commit, if the same files are deployed again', { commit: 'c1', hash: 'new' }, AUTHOR],
  ['no commit, if an ignored env file has changed since the last one', { commit: 'c1', hash: 'old' }, 'by hand'],
])('a change to a stack is attributed to %s', async (_, earlier, shop) => {
  const deployments = [{ stack: 'shop', ...earlier } as Deployment];
  expect(await stackAuthorsOf(steps, desired, deployments, { authorOf: async () => AUTHOR })).toEqual({ shop });
});
