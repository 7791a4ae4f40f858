import { DescribeStackResourcesCommand } from '@aws-sdk/client-cloudformation';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ClusterName } from '../../../src/model/ids.ts';
import { type Aws, providerOn, refOf, see, settle, startAws } from '../../support/aws/aws-provider.ts';
import { startRegion } from '../../support/aws/region.ts';

const { signal } = new AbortController();
const ZONE = 'Z0123456789ABCDEFGHIJ';
let aws: Aws;
beforeAll(async () => {
  aws = await startAws(startRegion);
});
afterAll(() => aws?.end());

/** What the balancer's stack has: the balancer itself, and its records by their resources. */
async function made(cluster: ClusterName) {
  const command = new DescribeStackResourcesCommand({ StackName: `skep-${cluster}-Balancer` });
  const { StackResources = [] } = await aws.cloudformation.send(command);
  const of = (type: string) => StackResources.filter(({ ResourceType }) => ResourceType?.endsWith(type));
  return {
    balancer: of('::LoadBalancer')[0]?.PhysicalResourceId,
    records: of('::RecordSet').map((one) => [one.LogicalResourceId, one.PhysicalResourceId]),
  };
}

it('a load balancer changes its DNS name or hosted zone in place, and waits for an operator if it would be replaced', async () => {
  const subject = providerOn(aws);
  const cluster = 'one' as ClusterName;
  const withName = (name: string, zoneId = ZONE, more = {}) =>
    refOf(cluster, { web: null, aws: { balancer: { follow: true, dns: { name, zoneId }, ...more } } });
  const follow = async (ref: ReturnType<typeof refOf>) => {
    for (let pass = 0; pass < 100; pass++) {
      const { ports } = await see(subject, ref);
      if (`${ports?.open}` === '80/tcp' && !ports?.difference && !ports?.underWay) return made(cluster);
      const done = await subject.infrastructure.followPorts?.(ref, { ports: ['80/tcp'], forwardTo: [] }, signal);
      if (!done?.ok) throw new Error(JSON.stringify(done));
    }
    throw new Error(JSON.stringify((await see(subject, ref)).ports));
  };
  await settle(subject, withName('a.example.org'));

  const first = await follow(withName('a.example.org'));
  expect(first.records).toEqual([['Name', 'a.example.org']]);
  const another = expect.stringMatching(/^Name[0-9a-f]{10}$/);
  const renamed = await follow(withName('b.example.org'));
  expect(renamed).toEqual({ balancer: first.balancer, records: [[another, 'b.example.org']] });
  const moved = await follow(withName('b.example.org', 'Z9'));
  expect(moved).toEqual({ balancer: first.balancer, records: [[another, 'b.example.org']] });
  expect(moved.records).not.toEqual(renamed.records);
  await expect(follow(withName('b.example.org', 'Z9', { scheme: 'internal' }))).rejects.toThrow(
    "would change the load balancer's address",
  );
  expect(await made(cluster)).toEqual(moved);
});
