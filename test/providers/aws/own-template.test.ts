import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { CloudFormationClient, ResourceChange } from '@aws-sdk/client-cloudformation';
import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../../src/base/result.ts';
import { planCluster } from '../../../src/controller/plan/plan-cluster.ts';
import { clusterSpecSchema } from '../../../src/model/cluster-spec/schema.ts';
import { expand } from '../../../src/model/desired.ts';
import { sha256 } from '../../../src/model/hash.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { Machine } from '../../../src/model/observed.ts';
import { parametersForNewTemplate } from '../../../src/providers/aws/cloudformation/changed-template.ts';
import { isLaunchChange } from '../../../src/providers/aws/cloudformation/held.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { desiredCustomStack } from '../../../src/providers/aws/own-template/own-stack.ts';
import { requireAgentReport } from '../../../src/providers/aws/own-template/require-agent-report.ts';
import type { Swarm } from '../../../src/providers/swarm-control.ts';
import { dockerTemplate, POOLS } from '../../support/aws/own-templates.ts';
import { aMachine, anInfrastructure, anObserved, aRecord, SOURCE } from '../../support/planner/builders.ts';
import { FACTS } from '../../support/planner/worlds.ts';

const { signal } = new AbortController();
const cluster = 'edge' as ClusterName;
const path = 'edge.yaml';
const NONE = { values: {}, digests: {}, tags: {}, isUnread: false, errors: [] };
const said = { ...NONE, values: { InstanceType: 't3.medium' } };
const url = 'https://s3.eu-west-3.amazonaws.com/ours/1.tmpl';
const spec = clusterSpecSchema.parse({
  apiVersion: 'skep/v1alpha1',
  kind: 'ClusterSpec',
  metadata: { name: cluster },
  spec: {
    provider: 'aws',
    managers: { count: 3 },
    aws: {
      region: 'eu-west-3',
      template: { url, pools: { managers: { group: 'ManagerAsg', countParameter: 'ManagerSize' } } },
      parameters: { InstanceType: 't3.medium' },
    },
  },
});
const desired = expand(spec, SOURCE);
const hash = desired.pools[0]?.machineHash ?? '';
const silent = (id: string): Machine => aMachine(id, { hash, engine: null, state: 'unknown', createdAt: 0 });

describe('a cluster whose machines have no agent', () => {
  const machines = ['a', 'b', 'c'].map(silent);
  const none = requireAgentReport({ observe: async () => ok(null) } as unknown as Swarm);

  it('reports its swarm as unknown, never as absent', async () => {
    expect(await none.observe({ cluster, spec }, machines, signal)).toMatchObject({
      ok: false,
      problem: { kind: 'unreachable' },
    });
    expect(await none.observe({ cluster, spec }, [...machines, aMachine('d')], signal)).toEqual(ok(null));
    expect(await none.observe({ cluster, spec }, [], signal)).toEqual(ok(null));
    expect(await none.observe({ cluster }, machines, signal)).toEqual(ok(null));
  });

  it('is held with SwarmUnreachable indefinitely, and nothing is created, removed or replaced', () => {
    const record = aRecord({
      spec,
      specHash: desired.specHash,
      founder: null,
      hashInputs: Object.fromEntries(desired.pools.map((pool) => [pool.machineHash, pool.hashInputs])),
    });
    const observed = anObserved({
      now: 10 * 86_400_000,
      record: ok(record),
      infrastructure: ok(anInfrastructure(machines)),
      swarm: fail({ kind: 'unreachable', what: 'the swarm of edge', detail: 'no machine has an agent that reports' }),
    });
    const plan = planCluster({ kind: 'document', desired }, observed, FACTS);
    expect(plan.holds.map(({ reason }) => reason)).toEqual(['SwarmUnreachable']);
    expect(plan.batch.filter(({ kind }) => kind !== 'write-record')).toEqual([]);
  });
});

describe("an update of a custom template's stack", () => {
  const change = (ResourceType: string, Action: string, Scope?: readonly string[]) =>
    ({ LogicalResourceId: 'It', ResourceType, Action, ...(Scope && { Scope }) }) as ResourceChange;

  it.each(['AWS::AutoScaling::LaunchConfiguration', 'AWS::EC2::LaunchTemplate'])(
    'counts as a launch change if it affects %s',
    (type) => {
      expect(isLaunchChange(change(type, 'Modify', ['Properties', 'Tags']))).toBe(true);
      expect(isLaunchChange(change(type, 'Remove'))).toBe(true);
      const others = [change(type, 'Add'), change(type, 'Modify', ['Tags']), change('AWS::SQS::Queue', 'Modify')];
      expect(others.filter(isLaunchChange)).toEqual([]);
    },
  );

  it('uploads a large template under a content-based name, and passes its URL to CloudFormation', () => {
    const specs = mkdtempSync(join(tmpdir(), 'skep-specs-'));
    const text = dockerTemplate().replace('"Description": "', `"Description": "${'y'.repeat(8_846)}`);
    mkdirSync(join(specs, 'sites', 'lyon'), { recursive: true });
    writeFileSync(join(specs, 'sites', 'Docker.tmpl'), text);
    const stackIn = (region: string) => {
      const aws = {
        ...spec.spec.aws,
        region,
        template: { file: '../Docker.tmpl', url: null, bucket: 'ours', pools: POOLS },
      };
      const other = { ...spec, spec: { ...spec.spec, aws } } as typeof spec;
      return desiredCustomStack({ cluster, spec: other, path: 'sites/lyon/edge.yaml' }, new Map(), NONE, {
        owner: 'me',
        specs,
      });
    };
    const { template, customTemplate, tags } = stackIn('eu-west-3');
    const key = `skep-templates/${sha256(template)}.json`;
    expect(customTemplate).toEqual({
      url: `https://ours.s3.eu-west-3.amazonaws.com/${key}`,
      stored: { bucket: 'ours', key },
    });
    expect(stackIn('cn-north-1').customTemplate?.url).toContain('.amazonaws.com.cn/');
    expect(stackIn('eusc-de-east-1').customTemplate?.url).toContain('.amazonaws.eu/');
    // Where it is fetched from is no matter of what it is.
    expect(stackIn('cn-north-1').tags).toEqual(tags);
    rmSync(specs, { recursive: true });
  });

  it("lets CloudFormation fetch a template that is given by URL, and sends the new template's parameters", async () => {
    const desired = desiredCustomStack({ cluster, spec, path }, new Map(), said, { owner: 'me', specs: '/' });
    expect(desired).toMatchObject({
      fault: null,
      customTemplate: { url, stored: null },
      parameters: { ManagerSize: '3', InstanceType: 't3.medium' },
    });
    const asked: unknown[] = [];
    const names = ['ManagerSize', 'InstanceType', 'Kept', 'New'];
    const client = {
      send: async ({ input }: { readonly input: unknown }) => {
        asked.push(input);
        return { Parameters: names.map((ParameterKey) => ({ ParameterKey })) };
      },
    } as unknown as CloudFormationClient;
    const stack = {
      parameters: { ManagerSize: '3', InstanceType: 't2.micro', Kept: 'x', Gone: 'y' },
    } as unknown as DescribedStack;
    expect(await parametersForNewTemplate(client, stack, desired, signal)).toEqual([
      { ParameterKey: 'ManagerSize', UsePreviousValue: true },
      { ParameterKey: 'InstanceType', ParameterValue: 't3.medium' },
      { ParameterKey: 'Kept', UsePreviousValue: true },
    ]);
    expect(asked).toEqual([{ TemplateURL: url }]);
  });
});
