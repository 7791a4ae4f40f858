import { AttachLoadBalancerTargetGroupsCommand, DescribeAutoScalingGroupsCommand } from '@aws-sdk/client-auto-scaling';
import { DeleteStackCommand } from '@aws-sdk/client-cloudformation';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { ClusterName } from '../../src/model/ids.ts';
import type { PortsView } from '../../src/model/observed.ts';
import type { ClusterRef } from '../../src/providers/refs.ts';
import { type Aws, providerOn, refOf, type Subject, see, settle, startAws } from '../support/aws/aws-provider.ts';

/** The load balancer that follows published ports, on moto: what it opens, and which groups it leads to. */
const { signal } = new AbortController();
const CERTIFICATE = 'arn:aws:acm:us-east-1:123456789012:certificate/0a1b';
let aws: Aws;
let count = 0;
let cluster: ClusterName;

beforeAll(async () => {
  aws = await startAws();
});
afterAll(async () => aws?.end());
beforeEach(() => {
  cluster = `b${++count}` as ClusterName;
});

async function elb(Action: string, more: Readonly<Record<string, string>> = {}): Promise<string> {
  const authorization =
    'AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/elasticloadbalancing/aws4_request, Signature=x';
  const body = new URLSearchParams({ Action, Version: '2015-12-01', ...more });
  return (await fetch(aws.url, { method: 'POST', headers: { authorization }, body })).text();
}
const all = (xml: string, tag: string) =>
  [...xml.matchAll(new RegExp(`<${tag}>([^<]*)</${tag}>`, 'g'))].map((m) => m[1] ?? '');

/** Of the cluster's balancer, `PROTOCOL port`; null: there is none. */
async function listeners(): Promise<readonly string[] | null> {
  const arn = all(await elb('DescribeLoadBalancers'), 'LoadBalancerArn').find((each) =>
    each.includes(`skep-${cluster}-`),
  );
  if (!arn) return null;
  const xml = await elb('DescribeListeners', { LoadBalancerArn: arn });
  const [ports, protocols] = [all(xml, 'Port'), all(xml, 'Protocol')];
  return ports.map((port, i) => `${protocols[i]} ${port}`).sort();
}
async function targetsOf(pool: string): Promise<readonly string[]> {
  const AutoScalingGroupNames = [`skep-${cluster}-Pool-${pool}`];
  const found = await aws.autoscaling.send(new DescribeAutoScalingGroupsCommand({ AutoScalingGroupNames }));
  return found.AutoScalingGroups?.[0]?.TargetGroupARNs ?? [];
}

/** Repeats the step until nothing differs, as the controller does. */
async function follow(subject: Subject, ref: ClusterRef, ...ports: readonly string[]): Promise<PortsView | undefined> {
  for (let pass = 0; pass < 6; pass++) {
    const { ports: view } = await see(subject, ref);
    if (view && !view.difference && `${view.open}` === `${[...ports].sort()}`) return view;
    const done = await subject.infrastructure.followPorts?.(ref, { ports, forwardTo: [] }, signal);
    if (!done?.ok) throw new Error(JSON.stringify(done));
    if (!view && ports.length === 0) return undefined;
  }
  throw new Error(JSON.stringify((await see(subject, ref)).ports));
}

describe('the load balancer of a cluster on AWS', () => {
  it('forwards published ports to the workers, and is deleted when it is no longer declared', async () => {
    const subject = providerOn(aws);
    const ref = refOf(cluster, { aws: { balancer: { follow: true } } });
    await settle(subject, ref);
    expect(await listeners()).toBeNull();

    const began = performance.now();
    const view = await follow(subject, ref, '80/tcp', '53/udp');
    console.info(`published → listener: ${Math.round(performance.now() - began)} ms`);
    expect(view?.at).toMatch(/elb\.amazonaws\.com$/);
    expect(await listeners()).toEqual(['TCP 80', 'UDP 53']);
    expect([await targetsOf('web'), await targetsOf('managers')]).toMatchObject([{ length: 2 }, { length: 0 }]);

    await follow(subject, ref, `80/tcp@${CERTIFICATE}`);
    expect(await listeners()).toEqual(['TLS 80']);
    expect(await targetsOf('web')).toHaveLength(1);

    await follow(subject, ref);
    expect([await listeners(), await targetsOf('web')]).toEqual([[], []]);
    await follow(subject, refOf(cluster));
    expect(await listeners()).toBeNull();
  });

  it('is detached from its pools, so that launches work, and recreated if its stack is deleted manually', async () => {
    const subject = providerOn(aws);
    const ref = refOf(cluster, { web: null, aws: { balancer: { follow: true } } });
    await settle(subject, ref);
    await follow(subject, ref, '80/tcp', '81/tcp');
    const created = await elb('CreateTargetGroup', { Name: 'of-an-operator', TargetType: 'lambda' });
    const theirs = all(created, 'TargetGroupArn');
    const AutoScalingGroupName = `skep-${cluster}-Pool-managers`;
    await aws.autoscaling.send(
      new AttachLoadBalancerTargetGroupsCommand({ AutoScalingGroupName, TargetGroupARNs: theirs }),
    );
    expect((await see(subject, ref)).shared.differences).toEqual([]);

    await aws.cloudformation.send(new DeleteStackCommand({ StackName: `skep-${cluster}-Balancer` }));
    expect(await targetsOf('managers')).toHaveLength(3);
    const { shared } = await see(subject, ref);
    expect(shared.differences).toEqual([expect.stringContaining('attached to a deleted load balancer')]);
    // Also where no balancer is declared any more.
    await settle(subject, refOf(cluster, { web: null }));
    expect(await targetsOf('managers')).toEqual(theirs);

    await follow(subject, ref, '80/tcp');
    expect([await listeners(), (await targetsOf('managers')).length]).toEqual([['TCP 80'], 2]);
  });

  it("is deleted first with the cluster, because it is in the cluster's network", async () => {
    const subject = providerOn(aws);
    const ref = refOf(cluster, { web: null, aws: { balancer: { listeners: [{ port: 443, to: 8443 }] } } });
    await settle(subject, ref);
    await follow(subject, ref);
    expect([await listeners(), (await targetsOf('managers')).length]).toEqual([['TCP 443'], 1]);
    const going = { ...ref, isGoing: true } as const;
    const before = (await see(subject, going)).shared.leftovers;
    expect(await subject.infrastructure.destroy(going, signal)).toEqual({ ok: true });
    expect(await listeners()).toBeNull();
    expect((await see(subject, going)).shared.leftovers).toBe(before - 1);
  });
});
