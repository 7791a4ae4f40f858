import { expect, it } from 'vitest';
import { stackAuthorsOf } from '../../src/controller/stack-authors.ts';
import { deploymentsOf } from '../../src/controller/status/deployments.ts';
import type { Desired } from '../../src/model/desired.ts';
import type { ReportedDeployment } from '../../src/model/status/trends.ts';
import type { Step } from '../../src/model/step.ts';

const AUTHOR = { commit: 'c1', author: 'Ada', subject: 'Add the shop' };
const stacks = [{ name: 'shop', compose: ['shop.yaml'], env: 'secrets.env' }];
const desired = { source: { path: 'prod.yaml', commit: 'c1' }, spec: { spec: { stacks } } } as unknown as Desired;
const steps = [{ kind: 'deploy', stack: 'shop', hash: 'new' }] as unknown as readonly Step[];
const git = { authorOf: async () => AUTHOR };
const statusAt = (commit: string, deployments: readonly object[]) => ({
  source: { path: 'prod.yaml', line: 1, commit },
  deployments: deployments.map((fields) => ({ stack: 'shop', result: 'Succeeded', ...fields }) as ReportedDeployment),
});

it.each([
  ['a new commit', { commit: 'c0', hash: 'old' }, AUTHOR],
  ['its commit, if the same files are deployed again', { commit: 'c1', hash: 'new' }, AUTHOR],
  ['no commit, if an ignored env file has changed since the last one', { commit: 'c1', hash: 'old' }, 'by hand'],
])('a change to a stack is attributed to %s', async (_, earlier, shop) => {
  expect(await stackAuthorsOf(steps, desired, statusAt('c1', [earlier]), git)).toEqual({ shop });
});

it.each([
  ['gets the commit that adds them', 'c0', [{ hash: 'new' }], 'new', 'c1'],
  ['gets none until there is a new commit', 'c1', [{ hash: 'new' }], 'new', undefined],
  ['gets none if other files were committed', 'c0', [{ hash: 'new' }], 'newer', undefined],
  ['gets none if it only repaired drift', 'c0', [{ hash: 'new' }, { hash: 'new', commit: 'c1' }], 'new', undefined],
  ['gets none if only an ignored file changed', 'c0', [{ hash: 'new' }, { hash: 'a', commit: 'c1' }], 'new', undefined],
])('a deployment of uncommitted files %s', async (_, lastCommit, deployments, hash, commit) => {
  const status = statusAt(lastCommit, deployments);
  const input = {
    before: { status },
    stackAuthors: await stackAuthorsOf([], desired, status, git),
    observed: { now: 0 },
  };
  expect(deploymentsOf([{ name: 'shop', hash }] as never, input as never).deployments?.[0]?.commit).toBe(commit);
});

it.each([
  ['passes to the next one if the env file is committed', AUTHOR, ['c1', undefined]],
  ['stays with it if the env file was edited afterwards', 'by hand', [undefined, 'c1']],
] as const)('the commit of a deployment in progress %s', async (_, envAuthor, commits) => {
  const status = statusAt('c1', [{ hash: 'old', commit: 'c1', result: 'Deploying' }]);
  const authorOf = async (path: string) => (path === 'secrets.env' ? envAuthor : AUTHOR);
  const stackAuthors = await stackAuthorsOf(steps, desired, status, { authorOf });
  const input = { before: { status }, done: steps, stackAuthors, observed: { now: 0 } };
  const { deployments } = deploymentsOf([{ name: 'shop', hash: 'new' }] as never, input as never);
  expect(deployments?.map(({ commit }) => commit)).toEqual(commits);
});
