import { setTimeout as sleep } from 'node:timers/promises';
import {
  DescribeStackResourcesCommand,
  GetTemplateCommand,
  UpdateStackCommand,
  type UpdateStackInput,
} from '@aws-sdk/client-cloudformation';
import { expect } from 'vitest';
import { type Clock, systemClock } from '../../../src/base/clock.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { InfrastructureView } from '../../../src/model/observed.ts';
import { readStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import type { ClusterRef } from '../../../src/providers/refs.ts';
import { must, signal } from '../../conformance/subject.ts';
import { type Aws, type Overrides, providerWithDrift, refOf, see } from './aws-provider.ts';

const VERSIONS = {
  ec2: '2016-11-15',
  autoscaling: '2011-01-01',
  elasticloadbalancing: '2015-12-01',
  cloudformation: '2010-05-15',
};
export const SETTINGS = {
  templateVersion: 2,
  network: { allow: [{ port: 443, from: ['0.0.0.0/0', '10.0.0.0/8'] }] },
  balancer: { follow: true, listeners: [{ port: 443, to: 8443 }] },
};

export type DriftingCluster = ReturnType<typeof driftingCluster>;

/** The infrastructure of a cluster with a load balancer and one worker, and a colleague who changes it in the console. */
export function driftingCluster(aws: Aws, name: string) {
  let now = 0;
  // Only the time limits of the reads pass in real time.
  const clock: Clock = {
    ...systemClock,
    monotonic: () => now,
    sleep: (ms, stop) => systemClock.sleep(ms < 10_000 ? 0 : 10 * ms, stop),
  };
  const subject = providerWithDrift(aws, clock);
  const { infrastructure } = subject;
  const refWith = (overrides: Overrides = {}) =>
    ({
      ...refOf(name as ClusterName, { web: 1, ...overrides, aws: { ...SETTINGS, ...overrides.aws } }),
      swarm: 'swarm',
    }) as ClusterRef;
  const state = { ref: refWith(), ports: [] as readonly string[], views: [] as InfrastructureView[] };
  const stack = (part: string): string => `skep-${name}-${part}`;

  async function observe(afterMs = 180_000): Promise<InfrastructureView> {
    now += afterMs;
    const view = await see(subject, state.ref);
    state.views.push(view);
    return view;
  }

  /** Takes the step that the planner would take. Returns false if there is nothing to do or to wait for. */
  async function step({ shared, ports, machines, drift }: InfrastructureView): Promise<boolean> {
    const { ref } = state;
    const count = Number(ref.spec.spec.workers[0]?.count ?? 0);
    if (shared.underWay || ports?.underWay?.endsWith('PROGRESS')) await sleep(20);
    else if (shared.stuck ? shared.correctable : shared.state !== 'ready')
      must(await infrastructure.ensure(ref, { forwardTo: [], ...shared.correctable }, signal));
    else if (shared.stuck) return false;
    else if (machines.length < count)
      must(await infrastructure.resize(ref, { pool: 'web', count, machines: [] }, signal));
    // skep refuses to change a load balancer's stack that lacks its tags.
    else if (drift?.some(({ difference }) => difference.includes("lacks skep's tags"))) return false;
    else if (ports && (ports.difference || `${ports.open}` !== `${state.ports}`)) {
      const result = await infrastructure.followPorts?.(ref, { ports: state.ports, forwardTo: [] }, signal);
      // A change that is repeated first deletes its executed change set, and the controller then tries again.
      if (result?.ok !== false || result.problem.kind !== 'conflict') expect(result).toEqual({ ok: true });
    } else return false;
    return true;
  }

  async function reconcile(): Promise<InfrastructureView> {
    for (let [i, idle] = [0, 0]; i < 500; i++) {
      const view = await observe();
      idle = (await step(view)) ? 0 : idle + 1;
      if (idle === 2) return view;
    }
    throw new Error(JSON.stringify(state.views.at(-1)));
  }

  async function update(part: string, input: Partial<UpdateStackInput>): Promise<void> {
    const { parameters = {}, tags = {} } = (await readStack(aws.cloudformation, stack(part), signal)) ?? {};
    const Parameters = Object.keys(parameters).map((ParameterKey) => ({ ParameterKey, UsePreviousValue: true }));
    const Tags = Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
    await aws.cloudformation.send(
      new UpdateStackCommand({ StackName: stack(part), Parameters, Tags, Capabilities: ['CAPABILITY_IAM'], ...input }),
    );
    await expect
      .poll(async () => (await readStack(aws.cloudformation, stack(part), signal))?.status)
      .toBe('UPDATE_COMPLETE');
  }

  return {
    ...{ state, infrastructure, stack, observe, reconcile, update },
    declare(overrides: Overrides): void {
      state.ref = refWith(overrides);
    },
    async expectAsDeclared(): Promise<void> {
      const { shared, drift, additions, notCompared } = await reconcile();
      expect({ state: shared.state, stuck: shared.stuck, drift, additions, notCompared }).toEqual({ state: 'ready' });
    },
    worker: (): string => state.views.at(-1)?.machines[0]?.id ?? '',
    async id(part: string, logicalId: string): Promise<string> {
      const { StackResources } = await aws.cloudformation.send(
        new DescribeStackResourcesCommand({ StackName: stack(part) }),
      );
      return StackResources?.find(({ LogicalResourceId }) => LogicalResourceId === logicalId)?.PhysicalResourceId ?? '';
    },
    async editTemplate(part: string, from: string, to: string): Promise<void> {
      const { TemplateBody = '' } = await aws.cloudformation.send(new GetTemplateCommand({ StackName: stack(part) }));
      await update(part, { TemplateBody: TemplateBody.replace(from, to) });
    },
    async call(
      service: keyof typeof VERSIONS,
      Action: string,
      input: Readonly<Record<string, string>>,
    ): Promise<string> {
      const authorization = `AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/${service}/aws4_request, Signature=x`;
      const body = new URLSearchParams({ Action, Version: VERSIONS[service], ...input });
      const response = await fetch(aws.url, { method: 'POST', headers: { authorization }, body });
      const text = await response.text();
      if (!response.ok) throw new Error(text);
      return text;
    },
  };
}
