import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DescribeAutoScalingGroupsCommand, SetDesiredCapacityCommand } from '@aws-sdk/client-auto-scaling';
import { DescribeStackResourcesCommand } from '@aws-sdk/client-cloudformation';
import { CreateBucketCommand, ListObjectsV2Command, S3Client } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import type { ClusterName, MachineId } from '../../src/model/ids.ts';
import { SUSPENDED } from '../../src/providers/aws/autoscaling/processes.ts';
import { listStacks } from '../../src/providers/aws/cloudformation/stacks.ts';
import type { ClusterRef } from '../../src/providers/refs.ts';
import { type Aws, ownProviderOn, providerOn, refOf, see, settle, startAws } from '../support/aws/aws-provider.ts';
import { ampTemplate, dockerTemplate, POOLS } from '../support/aws/own-templates.ts';

/** Clusters in a stack of somebody's template, on moto. */
const { signal } = new AbortController();
let aws: Aws;
let specs: string;
let subject: ReturnType<typeof ownProviderOn>;
let count = 0;
let cluster: ClusterName;

beforeAll(async () => {
  aws = await startAws();
  specs = mkdtempSync(join(tmpdir(), 'skep-specs-'));
  writeFileSync(join(specs, 'Docker.tmpl'), dockerTemplate());
  writeFileSync(join(specs, 'Amp.tmpl'), ampTemplate());
});
afterAll(async () => {
  rmSync(specs, { recursive: true });
  await aws?.end();
});
beforeEach(() => {
  cluster = `o${++count}` as ClusterName;
  subject = ownProviderOn(aws, specs);
});

interface Overrides {
  readonly web?: number;
  readonly file?: string;
  readonly bucket?: string;
  readonly parameters?: Readonly<Record<string, string | number>>;
}
const ref = ({ web = 2, file = 'Docker.tmpl', bucket, parameters = {} }: Overrides = {}): ClusterRef =>
  refOf(cluster, {
    web,
    aws: {
      image: undefined,
      agent: undefined,
      template: { file, pools: POOLS, ...(bucket && { bucket }) },
      parameters,
    },
  });
const stack = async () => (await listStacks(aws.cloudformation, signal)).get(`skep-${cluster}-Base`);
const groups = async () => {
  const StackName = `skep-${cluster}-Base`;
  const made = await aws.cloudformation.send(new DescribeStackResourcesCommand({ StackName }));
  const found = (await aws.autoscaling.send(new DescribeAutoScalingGroupsCommand({}))).AutoScalingGroups ?? [];
  const of = (logical: string) => {
    const is = made.StackResources?.find(({ LogicalResourceId }) => LogicalResourceId === logical)?.PhysicalResourceId;
    return found.find(({ AutoScalingGroupName }) => AutoScalingGroupName === is);
  };
  return { managers: of('ManagerAsg'), web: of('NodeAsg') };
};
const inPool = (view: Awaited<ReturnType<typeof see>>, pool: string) => view.machines.filter((m) => m.pool === pool);
const reporting = async () => {
  for (const { id } of (await see(subject, ref())).machines) await subject.report(cluster, id);
};

describe.each(['Docker.tmpl', 'Amp.tmpl'])('a stack created from %s', (file) => {
  it('has the declared machines in pools that map to its groups, and only skep removes them', async () => {
    const view = await settle(subject, ref({ file }));
    expect([inPool(view, 'managers').length, inPool(view, 'web').length]).toEqual([3, 2]);
    expect((await stack())?.parameters).toMatchObject({ ManagerSize: '3', ClusterSize: '2' });
    for (const group of Object.values(await groups()))
      expect(group?.SuspendedProcesses?.map((p) => p.ProcessName).sort()).toEqual([...SUSPENDED].sort());
    expect((await stack())?.isProtected).toBe(true);
  });

  it('follows changes to its counts and other parameters', async () => {
    await settle(subject, ref({ file }));
    const before = await see(subject, ref({ file }));
    const view = await settle(subject, ref({ file, web: 4, parameters: { QueueSeconds: 60 } }));
    expect([inPool(view, 'managers').length, inPool(view, 'web').length]).toEqual([3, 4]);
    expect((await stack())?.parameters).toMatchObject({ ClusterSize: '4', QueueSeconds: '60' });
    const kept = before.machines.filter(({ id }) => view.machines.some((machine) => machine.id === id));
    expect(kept).toHaveLength(before.machines.length);
  });
});

describe('a cluster with a custom template', () => {
  it('keeps parameters that the spec does not set', async () => {
    await settle(subject, ref());
    await settle(subject, ref({ parameters: { QueueSeconds: 60 } }));
    expect((await stack())?.parameters).toMatchObject({ QueueSeconds: '60', InstanceType: 't2.micro' });
  });

  it('without an agent scales down through its parameter, and no machine is marked unhealthy', async () => {
    await settle(subject, ref({ web: 4 }));
    const view = await settle(subject, ref({ web: 1 }));
    expect(inPool(view, 'web')).toHaveLength(1);
    expect(new Set(view.machines.map(({ state, engine }) => `${state} ${engine}`))).toEqual(new Set(['unknown null']));
  });

  it('without an agent returns to the declared size after a group is resized manually', async () => {
    await settle(subject, ref());
    const AutoScalingGroupName = (await groups()).web?.AutoScalingGroupName;
    await aws.autoscaling.send(new SetDesiredCapacityCommand({ AutoScalingGroupName, DesiredCapacity: 5 }));
    expect(inPool(await see(subject, ref()), 'web')).toHaveLength(5);
    expect(inPool(await settle(subject, ref()), 'web')).toHaveLength(2);
  });

  it('with an agent scales down one machine at a time, and only then updates its parameter', async () => {
    await settle(subject, ref({ web: 4 }));
    await reporting();
    const smaller = ref({ web: 3, parameters: { QueueSeconds: 60 } });
    const view = await settle(subject, smaller);
    expect(inPool(view, 'web')).toHaveLength(4);
    expect((await stack())?.parameters).toMatchObject({ ClusterSize: '4', QueueSeconds: '60' });
    const gone = inPool(view, 'web')[0]?.id as MachineId;
    expect(await subject.infrastructure.removeMachine(smaller, gone, signal)).toEqual({ ok: true });
    const after = await settle(subject, smaller);
    expect(inPool(after, 'web').map(({ id }) => id)).not.toContain(gone);
    expect(inPool(after, 'web')).toHaveLength(3);
    expect((await stack())?.parameters.ClusterSize).toBe('3');
    expect((await groups()).web?.DesiredCapacity).toBe(3);
  });

  it('keeps a surge machine through stack updates', async () => {
    await settle(subject, ref());
    await reporting();
    const overrides = { pool: 'managers', count: 4, machines: [] };
    expect(await subject.infrastructure.resize(ref(), overrides, signal)).toEqual({ ok: true });
    const view = await settle(subject, ref({ parameters: { QueueSeconds: 60 } }));
    expect(inPool(view, 'managers')).toHaveLength(4);
    expect((await stack())?.parameters).toMatchObject({ ManagerSize: '3', QueueSeconds: '30' });
  });

  it('holds a change to its launch settings, and clears the hold when the change is reverted', async () => {
    await settle(subject, ref());
    const other = ref({ parameters: { InstanceType: 't2.large' } });
    expect(await subject.infrastructure.ensure(other, { forwardTo: [] }, signal)).toEqual({ ok: true });
    // Whoever keeps it next finds it.
    const { shared } = await see(ownProviderOn(aws, specs), other);
    expect(shared.held).toMatchObject([
      {
        what: `change the stack skep-${cluster}-Base`,
        why: expect.stringContaining('the launch settings in NodeLaunch (AWS::EC2::LaunchTemplate)'),
        differences: shared.differences,
      },
    ]);
    expect((await stack())?.parameters.InstanceType).toBe('t2.micro');
    const taken = (await see(subject, ref())).shared;
    expect([taken.state, taken.held]).toEqual(['ready', undefined]);
  });

  it('applies such a change once it is confirmed, and no other change with it', async () => {
    await settle(subject, ref());
    const ask = async (parameters: Overrides['parameters'], confirmed: readonly string[] = []) => {
      const at = ref({ parameters: parameters ?? {} });
      expect(await subject.infrastructure.ensure(at, { forwardTo: [], confirmed }, signal)).toEqual({ ok: true });
      return (await see(subject, at)).shared.held?.map(({ digest }) => digest) ?? [];
    };
    const [seen = ''] = await ask({ InstanceType: 't2.large' });
    const [another] = await ask({ InstanceType: 't2.large', QueueSeconds: 60 }, [seen]);
    expect(another).not.toBe(seen);
    expect((await stack())?.parameters).toMatchObject({ InstanceType: 't2.micro', QueueSeconds: '30' });
    expect(await ask({ InstanceType: 't2.large' }, [seen])).toEqual([]);
    expect((await stack())?.parameters).toMatchObject({ InstanceType: 't2.large', QueueSeconds: '30' });
    // Back and forth: what was confirmed is another change set by now.
    const [back = ''] = await ask({ InstanceType: 't2.micro' });
    await ask({ InstanceType: 't2.micro' }, [back]);
    expect((await stack())?.parameters.InstanceType).toBe('t2.micro');
    const executed = await subject.infrastructure.ensure(
      ref({ parameters: { InstanceType: 't2.large' } }),
      { forwardTo: [], confirmed: [seen] },
      signal,
    );
    expect(executed).toMatchObject({ ok: false, problem: { kind: 'conflict' } });
    const [again] = await ask({ InstanceType: 't2.large' }, [seen]);
    expect([again === undefined, again === seen, (await stack())?.parameters.InstanceType]).toEqual([
      false,
      false,
      't2.micro',
    ]);
  });

  it('updates the template when its file changes, and keeps the parameters that both versions have', async () => {
    await settle(subject, ref({ parameters: { QueueSeconds: 45 } }));
    const { Secret: _, ...Parameters } = JSON.parse(dockerTemplate()).Parameters;
    const next = JSON.parse(dockerTemplate());
    next.Parameters = { ...Parameters, Delay: { Type: 'Number', Default: '7' } };
    next.Resources.SwarmQueue.Properties.DelaySeconds = { Ref: 'Delay' };
    writeFileSync(join(specs, 'Next.tmpl'), JSON.stringify(next));
    const view = await settle(subject, ref({ file: 'Next.tmpl', parameters: { QueueSeconds: 45 } }));
    expect(view.machines).toHaveLength(5);
    expect((await stack())?.parameters).toMatchObject({ QueueSeconds: '45', Delay: '7', ClusterSize: '2' });
  });

  it('uploads a large template to the bucket once, and CloudFormation fetches it from there', async () => {
    vi.stubEnv('AWS_ENDPOINT_URL_S3', aws.url);
    vi.stubEnv('AWS_REGION', 'us-east-1');
    const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
    const s3 = new S3Client({ region: 'us-east-1', endpoint: aws.url, credentials });
    const keys = async () =>
      ((await s3.send(new ListObjectsV2Command({ Bucket: 'ours' }))).Contents ?? []).map(({ Key }) => Key);
    const long = (first: string) =>
      dockerTemplate().replace('"Description": "', `"Description": "${first.repeat(9_000)}`);
    writeFileSync(join(specs, 'Long.tmpl'), long('y'));
    const at = ref({ file: 'Long.tmpl', bucket: 'ours' });
    const ensure = () => subject.infrastructure.ensure(at, { forwardTo: [] }, signal);
    expect(await ensure()).toMatchObject({
      ok: false,
      problem: { kind: 'refused', detail: 'the bucket ours does not exist' },
    });
    expect([await stack(), (await see(subject, at)).shared.stuck?.why]).toEqual([
      undefined,
      `skep-${cluster}-Base: the bucket ours does not exist`,
    ]);
    await s3.send(new CreateBucketCommand({ Bucket: 'ours' }));
    expect((await settle(subject, at)).machines).toHaveLength(5);
    const [first] = await keys();
    expect(first).toMatch(/^skep-templates\/[0-9a-f]{64}\.json$/);
    writeFileSync(join(specs, 'Long.tmpl'), long('z').replace('"Default": "30"', '"Default": "31"'));
    await settle(subject, ref({ file: 'Long.tmpl', bucket: 'ours', parameters: { QueueSeconds: 45 } }));
    expect([(await stack())?.parameters.QueueSeconds, (await keys()).length]).toEqual(['45', 2]);
    s3.destroy();
    vi.unstubAllEnvs();
  });

  it('never compares parameters that CloudFormation hides', async () => {
    await settle(subject, ref({ parameters: { Secret: 'one' } }));
    expect((await stack())?.parameters.Secret).toBe('****');
    expect((await see(subject, ref({ parameters: { Secret: 'two' } }))).shared.state).toBe('ready');
  });

  it('reports errors in its template, and creates nothing', async () => {
    for (const [file, why] of [
      ['None.tmpl', 'None.tmpl: the file does not exist in '],
      ['../Docker.tmpl', 'it is outside of '],
    ] as const) {
      const { shared } = await see(subject, ref({ file }));
      expect(shared.stuck?.why).toContain(why);
      expect(await subject.infrastructure.ensure(ref({ file }), { forwardTo: [] }, signal)).toMatchObject({
        ok: false,
      });
    }
    expect(await stack()).toBeUndefined();
  });

  it('does not take over a stack created from the shipped templates, or vice versa', async () => {
    await settle(subject, ref());
    const shipped = refOf(cluster);
    const seen = await see(providerOn(aws), shipped);
    expect(seen).toMatchObject({ machines: [], unmanaged: [{ what: `stack skep-${cluster}-Base` }] });
    cluster = `o${++count}` as ClusterName;
    await settle(providerOn(aws), refOf(cluster));
    expect((await see(subject, ref())).unmanaged).toEqual([
      { what: `stack skep-${cluster}-Base`, why: "it was created from skep's built-in template" },
    ]);
    expect(await subject.infrastructure.ensure(ref(), { forwardTo: [] }, signal)).toMatchObject({ ok: false });
  });

  it('is deleted although its template requires at least one machine', async () => {
    const least = JSON.parse(dockerTemplate());
    least.Resources.NodeAsg.Properties.MinSize = '1';
    writeFileSync(join(specs, 'Least.tmpl'), JSON.stringify(least));
    const declared = ref({ file: 'Least.tmpl', web: 1 });
    const { machines } = await settle(subject, declared);
    const at = { ...declared, isGoing: true };
    for (const { id } of machines)
      expect(await subject.infrastructure.removeMachine(at, id, signal)).toEqual({ ok: true });
    expect((await see(subject, at)).machines).toEqual([]);
    expect(await subject.infrastructure.destroy(at, signal)).toEqual({ ok: true });
    expect(await stack()).toBeUndefined();
  });

  it('is deleted completely', async () => {
    await settle(subject, ref());
    expect(await subject.infrastructure.destroy(ref(), signal)).toEqual({ ok: true });
    expect(await stack()).toBeUndefined();
    expect((await see(subject, ref())).machines).toEqual([]);
  });
});
