import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { infrastructureStatusOf } from '../../src/controller/status/infrastructure.ts';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import { clusterBranch } from '../../src/report/cluster-branch.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { type Aws, providerOn, startAws } from '../support/aws/aws-provider.ts';
import { type DriftingCluster, driftingCluster } from '../support/aws/drifting-cluster.ts';
import { namesOnly, startRegion } from '../support/aws/region.ts';
import { ANY_SECRET, MARKUP, SECRET_SCRIPT } from './support/local-stacks.ts';
import { createWebHarness } from './support/web-harness.ts';

const POOL = 'skep-one-Pool-web';
const PAGE = `/clusters/one/cloudformation/${POOL}`;

let aws: Aws;
let cluster: DriftingCluster;
let infrastructure: ClusterStatus['infrastructure'];
let actions: string[] = [];
let isDenied = false;

/** A cluster whose change of the workers' instance type was rolled back. */
beforeAll(async () => {
  let failingStack = '';
  aws = await startAws(() =>
    startRegion({ ...namesOnly(), failsUpdate: (stack) => stack === failingStack }, async (request) => {
      actions.push(new URLSearchParams(await request.clone().text()).get('Action') ?? '');
      const error = '<ErrorResponse><Error><Code>AccessDenied</Code><Message>No</Message></Error></ErrorResponse>';
      return isDenied && new Response(error, { status: 403 });
    }),
  );
  cluster = driftingCluster(aws, 'one');
  const settings = { userData: { before: SECRET_SCRIPT } };
  cluster.declare({ aws: settings });
  await cluster.reconcile();
  failingStack = POOL;
  cluster.declare({ type: 't3.large', aws: settings });
  infrastructure = infrastructureStatusOf(await cluster.reconcile(), undefined);
});
beforeEach(() => {
  [actions, isDenied] = [[], false];
});
afterAll(() => aws.end());

async function openUi(status: Partial<ClusterStatus> = {}, { describeStack } = cluster.infrastructure) {
  const harness = await createWebHarness({ describeStack });
  await harness.show(aStatus('one', { provider: 'aws', infrastructure, ...status }), aStatus('two'));
  async function read(): Promise<string> {
    const html = await harness.text(PAGE, { as: 'ada' });
    expect(html).not.toMatch(ANY_SECRET);
    expect(html).not.toContain(MARKUP);
    return html.replace(/<[^>]*>/g, ' ').replace(/\s+/g, ' ');
  }
  return { ...harness, read };
}

it("the status, its tree and the cluster's page list every stack, without a request or a token", async () => {
  const names = ['skep-one-Base', 'skep-one-Pool-managers', POOL, 'skep-one-Balancer'];
  expect(infrastructure.stacks?.map(({ name }) => name)).toEqual(names);
  const tree = JSON.stringify(clusterBranch(aStatus('one', { infrastructure }), 0));
  for (const text of [tree, await (await openUi()).text('/clusters/one')]) {
    for (const name of names) expect(text).toContain(name);
    expect(text).toMatch(/UPDATE_ROLLBACK_COMPLETE.*InstanceType is t3.medium, declared t3.large/s);
    expect(text).not.toContain('infrastructure: partial');
  }
  expect(actions).toEqual([]);
});

it("a stack's page has its failure, parameters, drift, outputs, resources and events, in this order", async () => {
  const entry = { difference: MARKUP, answer: 'undo it', count: 0, since: '2026-11-21T14:00:00Z' };
  const drift = [
    { ...entry, what: 'its own hook', stack: POOL },
    { ...entry, what: 'another group', stack: 'skep-one-Base' },
  ];
  const text = await (await openUi({ drift })).read();
  expect(text).toMatch(
    /was rolled back .*LaunchTemplate\) failed first: .*Internal error.* Parameters .*its own hook.* Outputs .* Resources .* Events /,
  );
  expect(text).toContain('InstanceType differs t3.large t3.medium');
  expect(text).toContain('UserDataBefore hidden hidden');
  expect(text).not.toContain('another group');
  expect.soft(text).toMatch(/This stack has drifted: its own hook.* Parameters /);
  expect.soft(text).not.toContain('empty empty');
  expect(text).toMatch(/Empty: \w+/);
});

it.each([
  [60, 'UPDATE_ROLLBACK_COMPLETE'],
  [10, 'UPDATE_IN_PROGRESS'],
])('ten open pages send three reads in %i seconds of %s, as one page does', async (seconds, status) => {
  const stacks = infrastructure.stacks?.map((stack) => ({ ...stack, status }));
  const { read, clock } = await openUi({ infrastructure: { ...infrastructure, stacks } });
  const refresh = () => Promise.all(Array.from({ length: 10 }, read));
  await refresh();
  await clock.step((seconds - 2) * 1_000);
  await refresh();
  expect(actions.toSorted()).toEqual(['DescribeStackEvents', 'DescribeStackResources', 'DescribeStacks']);
  await clock.step(2_000);
  await refresh();
  expect(actions).toHaveLength(6);
});

it('the page shows the last known status if AWS refuses or does not respond', async () => {
  isDenied = true;
  const status = { infrastructure: infrastructureStatusOf(null, infrastructure) };
  expect(await (await openUi(status)).read()).toMatch(
    /UPDATE_ROLLBACK_COMPLETE.*could not be read from AWS.*declared t3.large/,
  );
  let isAsked = false;
  const describeStack = () =>
    new Promise<never>(() => {
      isAsked = true;
    });
  const { read, clock } = await openUi(status, { ...cluster.infrastructure, describeStack });
  const page = read();
  await expect.poll(() => isAsked).toBe(true);
  await clock.step(3_000);
  expect(await page).toMatch(/UPDATE_ROLLBACK_COMPLETE.*AWS has not responded yet.*declared t3.large/);
});

it("a standby shows the observed values, and no controller shows another owner's stack", async () => {
  expect(await (await openUi({}, providerOn(aws).infrastructure)).read()).toContain('InstanceType t3.medium');
  expect(await (await openUi({}, providerOn(aws, 'other').infrastructure)).read()).toContain('could not be read');
});

it("nothing reaches AWS without an act token, for another cluster's stack, or from a form", async () => {
  const { ask } = await openUi();
  const responses = await Promise.all([
    ask(PAGE),
    ask(PAGE, { as: 'eye' }),
    ask(PAGE.replace('/one/', '/two/'), { as: 'ada' }),
    ask(PAGE.replace(POOL, 'skep-account'), { as: 'ada' }),
    ask(PAGE, { as: 'ada', form: {} }),
  ]);
  expect(responses.map(({ status }) => status)).toEqual([403, 403, 404, 404, 404]);
  expect(actions).toEqual([]);
});

it('a stack that matches its spec shows its region and its resources before its parameters', async () => {
  const html = await (await openUi()).text('/clusters/one/cloudformation/skep-one-Pool-managers', { as: 'ada' });
  expect(html).toMatch(/stackId=arn%3Aaws.*AWS console \(\w+-\w+-\d\).*id="resources".*id="parameters"/s);
});
