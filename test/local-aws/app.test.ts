import { AutoScalingClient, DescribeAutoScalingGroupsCommand } from '@aws-sdk/client-auto-scaling';
import {
  CloudFormationClient,
  CreateStackCommand,
  DescribeStackEventsCommand,
  DescribeStacksCommand,
} from '@aws-sdk/client-cloudformation';
import { GetParameterCommand, SSMClient } from '@aws-sdk/client-ssm';
import { serve } from '@hono/node-server';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { systemRandom } from '../../src/base/random.ts';
import { createRegionApp } from '../../src/local-aws/app.ts';
import { ServiceError } from '../../src/local-aws/protocol/service.ts';
import type { JsonMap } from '../../src/local-aws/template/json.ts';

/** As AWS's own clients speak to it. */
describe('the local AWS endpoint', () => {
  const heard: JsonMap[] = [];
  const reported: unknown[] = [];
  const time = new Date('2026-05-04T03:02:01Z');
  const app = createRegionApp(
    {
      cloudformation: {
        protocol: 'query',
        service: {
          CreateStack(input) {
            heard.push(input);
            return { StackId: 'arn:1' };
          },
          DeleteStack() {
            throw new TypeError('a mistake');
          },
          DescribeStacks(_, { account, region }) {
            const StackName = `<${account} & ${region}>\u0007`;
            return { Stacks: [{ StackName, CreationTime: time, StackStatus: 'CREATE_COMPLETE', Outputs: [] }] };
          },
        },
      },
      autoscaling: {
        protocol: 'query',
        service: {
          DescribeAutoScalingGroups() {
            throw new ServiceError('ValidationError', 'no <group> of that name');
          },
        },
      },
      ssm: { protocol: 'json', service: { GetParameter: ({ Name }) => ({ Parameter: { Value: String(Name) } }) } },
    },
    systemRandom,
    (error) => void reported.push(error),
  );
  let server: ReturnType<typeof serve>;
  let endpoint = '';
  beforeAll(async () => {
    await new Promise<void>((ready) => {
      server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port: 0 }, ({ port }) => {
        endpoint = `http://127.0.0.1:${port}`;
        ready();
      });
    });
  });
  afterAll(() => new Promise((done) => server.close(done)));

  const at = (accessKeyId = 'ann') => ({
    ...{ endpoint, region: 'eu-west-3', maxAttempts: 1 },
    credentials: { accessKeyId, secretAccessKey: 'any' },
  });

  it('parses lists and maps of the query protocol, and leaves strings unchanged', async () => {
    const Parameters = Array.from({ length: 11 }, (_, i) => ({ ParameterKey: `k${i}`, ParameterValue: `a=${i}&ü\n` }));
    const command = new CreateStackCommand({ StackName: 'shop', Parameters, DisableRollback: true });
    expect((await new CloudFormationClient(at()).send(command)).StackId).toBe('arn:1');
    expect(heard).toEqual([{ StackName: 'shop', Parameters, DisableRollback: 'true' }]);
  });

  it('responds in XML, and gives each access key its own account', async () => {
    const named = async (key: string) => {
      const { Stacks = [] } = await new CloudFormationClient(at(key)).send(new DescribeStacksCommand({}));
      expect(Stacks).toHaveLength(1);
      expect(Stacks[0]).toMatchObject({ CreationTime: time, Outputs: [] });
      return Stacks[0]?.StackName;
    };
    expect(await named('ann')).toMatch(/^<\d{12} & eu-west-3>\uFFFD$/);
    expect(await named('ann')).not.toBe(await named('bob'));
  });

  it('responds in JSON', async () => {
    const { Parameter } = await new SSMClient(at()).send(new GetParameterCommand({ Name: '/a' }));
    expect(Parameter?.Value).toBe('/a');
  });

  it('reports invalid and unsupported requests', async () => {
    const groups = new AutoScalingClient(at()).send(new DescribeAutoScalingGroupsCommand({}));
    await expect(groups).rejects.toMatchObject({ name: 'ValidationError', message: 'no <group> of that name' });
    const events = new CloudFormationClient(at()).send(new DescribeStackEventsCommand({ StackName: 'shop' }));
    await expect(events).rejects.toThrow('cloudformation DescribeStackEvents is not emulated.');
    const unsigned = await fetch(endpoint, { method: 'POST' });
    expect([unsigned.status, await unsigned.json()]).toEqual([
      400,
      { __type: 'MissingAuthenticationToken', message: 'The request is not signed.' },
    ]);
    const authorization = 'AWS4-HMAC-SHA256 Credential=ann/20260101/eu-west-3/ssm/aws4_request';
    const broken = await fetch(endpoint, { method: 'POST', headers: { authorization }, body: '{"Name": ' });
    expect([broken.status, await broken.json()]).toMatchObject([400, { __type: 'SerializationException' }]);
  });

  it('reports an unexpected error to the client and to its owner', async () => {
    const headers = { authorization: 'Credential=ann/20260101/eu-west-3/cloudformation/aws4_request' };
    const answer = await fetch(endpoint, { method: 'POST', headers, body: 'Action=DeleteStack' });
    expect([answer.status, await answer.text()]).toEqual([500, 'a mistake']);
    expect(reported).toEqual([new TypeError('a mistake')]);
  });
});
