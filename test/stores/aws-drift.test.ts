import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ok } from '../../src/base/result.ts';
import { missingRecordHold } from '../../src/controller/plan/lifecycle/missing-record.ts';
import { comparisonNotices } from '../../src/controller/status/comparison-notices.ts';
import { awsBalancerSchema } from '../../src/model/cluster-spec/aws-balancer.ts';
import { AWS_CLI } from '../../src/model/commands.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import { balancerTemplate, FIRST_RECORD, listenersOf } from '../../src/providers/aws/balancer/template.ts';
import {
  BUILT_IN_TEMPLATES,
  builtInTemplate,
  type TemplateVersion,
} from '../../src/providers/aws/shipped/desired-stacks.ts';
import { type Aws, startAws } from '../support/aws/aws-provider.ts';
import { openAwsTerminal } from '../support/aws/aws-terminal.ts';
import { cleanMoto } from '../support/aws/clean-moto.ts';
import { parseTemplate, templateText } from '../support/aws/cloudformation-template.ts';
import { changeGroup, DRIFT_TABLE } from '../support/aws/drift-table.ts';
import { type DriftingCluster, driftingCluster, SETTINGS } from '../support/aws/drifting-cluster.ts';
import { startRegion } from '../support/aws/region.ts';
import { aDesired, anInfrastructure, anObserved } from '../support/planner/builders.ts';
import { runAdvice } from '../support/run-advice.ts';

const CASES = Object.entries(DRIFT_TABLE).flatMap(([resource, row]) =>
  typeof row === 'string' ? [] : row.map(([title, ...rest]) => [`${resource} ${title}`, ...rest] as const),
);

it('every resource of the shipped templates has a row', () => {
  const balancer = awsBalancerSchema.parse({
    ...SETTINGS.balancer,
    dns: { name: 'a.example.com', zoneId: 'Z0123456789' },
  });
  const versions = Object.keys(BUILT_IN_TEMPLATES).map((version) => Number(version) as TemplateVersion);
  const templates = {
    Account: [templateText('account')],
    Controller: [templateText('controller')],
    Base: versions.map((version) => builtInTemplate(version, 'base')),
    Pool: versions.map((version) => builtInTemplate(version, 'pool')),
    Balancer: [
      balancerTemplate(
        'one' as ClusterName,
        balancer,
        listenersOf(balancer, []),
        { subnets: [], nodes: '' },
        FIRST_RECORD,
      ),
    ],
  };
  const resources = Object.entries(templates).flatMap(([stack, texts]) =>
    texts.flatMap((text) => Object.keys(parseTemplate(text).Resources).map((id) => `${stack}/${id}`)),
  );
  expect(new Set(Object.keys(DRIFT_TABLE).filter((key) => key.includes('/')))).toEqual(new Set(resources));
});

it('the manual lists every resource that is not compared', () => {
  const page = readFileSync(new URL('../../docs/reference/drift.md', import.meta.url), 'utf8');
  const column = page.split('\n').flatMap((line) => (line.startsWith('| `aws`') ? line.split('|').at(-2) : []));
  for (const row of Object.values(DRIFT_TABLE)) if (typeof row === 'string') expect(column.join()).toContain(row);
});

/** moto refuses an update that changes only a stack's tags. */
const CHANGE_BEYOND_MOTO = /has its tags/;
/** These remedies change only tags, or delete and create a stack that lacks a resource, which moto cannot do either. */
const REMEDY_BEYOND_MOTO =
  /^(Balancer\/(Balancer|Targets\w+) is deleted|Pool\/Group is deleted|Balancer has its template)/;
const OTHER_REGION = 'AWS_REGION=eu-west-3 AWS_DEFAULT_REGION=eu-west-3; ';
const isLong = process.env.SKEP_TEST_LONG !== undefined;
/** Each remedy costs a second, and these rules have the same one as `Base/Joining`. */
const ALIKE = /^\w+\/(Gossip|Overlay|FromBalancer)/;

describe.each([
  ["skep's emulator", startRegion, CASES.filter(([title]) => isLong || !ALIKE.test(title))],
  ['moto', cleanMoto, CASES.filter(([title]) => isLong && !CHANGE_BEYOND_MOTO.test(title))],
] as const)('on %s', (_, start, cases) => {
  let aws: Aws;
  let type: (line: string) => Promise<string>;
  /** Each case leaves the cluster as declared for the next one. One that fails leaves none. */
  let healthy: DriftingCluster | null = null;
  let count = 0;
  beforeAll(async () => {
    aws = await startAws(start);
    type = await openAwsTerminal(aws.url);
  });
  afterAll(() => aws?.end());

  async function takeCluster(): Promise<DriftingCluster> {
    const cluster = healthy ?? driftingCluster(aws, `c${++count}`);
    if (!healthy) await cluster.expectAsDeclared();
    healthy = null;
    return cluster;
  }

  it('a new cluster has no drift', async () => {
    healthy = await takeCluster();
    expect(healthy.state.views.flatMap(({ drift = [] }) => drift)).toEqual([]);
  });

  for (const [title, change, response, says, reason] of cases) {
    const isRemedied = start !== cleanMoto || !REMEDY_BEYOND_MOTO.test(title);
    it(`${title}: that is ${response}${isRemedied ? ', and the cluster ends as declared' : ''}`, async () => {
      const cluster = await takeCluster();
      const worker = cluster.worker();
      await change(cluster);
      if (response === 'held') await expect.poll(async () => (await cluster.observe()).shared.stuck).toBeDefined();
      const {
        shared,
        ports,
        drift = [],
        additions = [],
      } = await (response === 'corrected' ? cluster.observe() : cluster.reconcile());
      const said = {
        corrected: `${shared.differences}${ports?.difference}`,
        held: shared.stuck?.why,
        reported: drift[0]?.difference,
        noticed: additions[0]?.difference,
      };
      expect(said[response]).toMatch(says);
      expect(drift.map((entry) => entry.reason)).toEqual(response === 'reported' ? [reason] : []);
      if (response === 'reported') expect([shared.state, shared.stuck]).toEqual(['ready', undefined]);
      if (!isRemedied) return;
      const command = (shared.stuck ?? drift[0] ?? additions[0])?.nextSteps?.find((step) => step.command)?.command;
      // A reported command names the cluster's region.
      const elsewhere = response === 'held' ? '' : OTHER_REGION;
      if (command) await type(elsewhere + command);
      await cluster.expectAsDeclared();
      if (response !== 'held') expect(cluster.worker()).toBe(worker);
      healthy = cluster;
    });
  }
});

async function openRegion() {
  const aws = await startAws(startRegion);
  onTestFinished(aws.end);
  return { cluster: driftingCluster(aws, 'one'), type: await openAwsTerminal(aws.url) };
}

it('the advice for a base stack whose deletion failed deletes the stacks that use it first', async () => {
  const { cluster, type } = await openRegion();
  cluster.declare({ aws: { terminationProtection: false } });
  await cluster.expectAsDeclared();
  await cluster.call('cloudformation', 'DeleteStack', { StackName: cluster.stack('Base') });
  const { nextSteps = [] } = (await cluster.reconcile()).shared.stuck ?? {};
  const steps = nextSteps.filter(({ command }) => command);
  expect(steps.map(({ command, losesData }) => [command?.match(/skep-one-(\w+)/)?.[1], losesData]).slice(-2)).toEqual([
    ['Balancer', true],
    ['Base', true],
  ]);
  for (const { command = '' } of steps) await type(OTHER_REGION + command);
  await cluster.expectAsDeclared();
});

it("no manager can be created until the advice for the managers' group has been followed", async () => {
  const { cluster, type } = await openRegion();
  const group = cluster.stack('Pool-managers');
  const advice = async () => (await cluster.reconcile()).shared.managersBlocked?.release ?? '';
  expect(await advice()).toBe('');
  await changeGroup('SuspendProcesses', { 'ScalingProcesses.member.1': 'Launch' }, 'managers')(cluster);
  await runAdvice(
    await advice(),
    AWS_CLI.call('autoscaling', 'resume-processes', {
      'auto-scaling-group-name': group,
      'scaling-processes': 'Launch',
    }),
    type,
  );
  expect(await advice()).toBe('');
  await changeGroup('DeleteAutoScalingGroup', {}, 'managers')(cluster);
  const [arn = ''] = /arn:\S+/.exec(await advice()) ?? [];
  await runAdvice(await advice(), AWS_CLI.unprotectStack(arn), type);
  await runAdvice(await advice(), AWS_CLI.deleteStack(arn), type);
  expect(await advice()).toBe('');
});

it('the advised command adds the read permissions to an older account stack', async () => {
  const { cluster, type } = await openRegion();
  const [action, stack] = ['ec2:DescribeSecurityGroups', { StackName: 'skep-account' }];
  const TemplateBody = templateText('account').replace(`- "${action}"`, '');
  await cluster.call('cloudformation', 'UpdateStack', {
    ...stack,
    TemplateBody,
    'Capabilities.member.1': 'CAPABILITY_NAMED_IAM',
  });
  await expect.poll(() => cluster.call('cloudformation', 'DescribeStacks', stack)).toContain('UPDATE_COMPLETE<');
  const infrastructure = ok({ ...anInfrastructure([]), notCompared: [{ what: 'rules', error: null }] });
  const [notice] = comparisonNotices(anObserved({ infrastructure }), aDesired());
  await runAdvice(notice?.cure ?? '', AWS_CLI.updateAccountStack(), type);
  expect(await cluster.call('cloudformation', 'GetTemplate', stack)).toContain(action);
});

it("a cluster without a record is held by its managers' stack alone, until the advice has deleted its pools", async () => {
  const { cluster, type } = await openRegion();
  await cluster.expectAsDeclared();
  cluster.state.ref = { ...cluster.state.ref, swarm: null };
  const hold = async (view = {}) =>
    missingRecordHold(aDesired(), anObserved({ infrastructure: ok({ ...(await cluster.observe()), ...view }) }));
  const steps = (await hold({ machines: [] }))?.nextSteps.filter(({ command }) => command) ?? [];
  expect(steps.map(({ losesData }) => losesData)).toEqual([true, true]);
  for (const { command = '' } of steps) await type(command);
  await expect.poll(() => hold()).toBeNull();
  await cluster.expectAsDeclared();
});
