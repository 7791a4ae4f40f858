import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { CloudFormationClient } from '@aws-sdk/client-cloudformation';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { serviceEndpoint } from '../../../src/providers/aws/launcher/service-endpoint.ts';
import { createSignedCalls } from '../../../src/providers/aws/launcher/signed-call.ts';

describe("EC2's endpoint", () => {
  const hostOf = (host: string, region: string, env = {}) =>
    serviceEndpoint('ec2', new URL(`https://${host}`), region, env).url.host;

  it.each([
    ['eu-west-3', 'amazonaws.com'],
    ['us-iso-east-1', 'c2s.ic.gov'],
    ['cn-north-1', 'api.amazonwebservices.com.cn'],
    ['eusc-de-east-1', 'api.amazonwebservices.eu'],
  ])('in %s is under %s', (region, domain) => {
    expect(hostOf(`cloudformation.${region}.${domain}`, region)).toBe(`ec2.${region}.${domain}`);
    expect(hostOf(`cloudformation-fips.${region}.${domain}`, region)).toBe(`ec2-fips.${region}.${domain}`);
  });

  it("is an emulator's, but not one that serves only CloudFormation", () => {
    expect(hostOf('cloudformation.example.com:4566', 'eu-west-3')).toBe('cloudformation.example.com:4566');
    expect(hostOf('vpce-0a-b1.cloudformation.eu-west-3.vpce.amazonaws.com', 'eu-west-3')).toBe(
      'ec2.eu-west-3.amazonaws.com',
    );
    const env = { AWS_ENDPOINT_URL: 'http://all.test', AWS_ENDPOINT_URL_CLOUDFORMATION: 'https://stacks.test' };
    expect(hostOf('stacks.test', 'eu-west-3', env)).toBe('all.test');
  });
});

describe('a signed call', () => {
  afterEach(() => void vi.unstubAllEnvs());

  /** Sends one call, with two attempts, to a server that first responds with these errors. */
  async function callAfter(...errors: readonly (readonly [status: number, code: string])[]) {
    const paths: unknown[] = [];
    const server = createServer(({ url, socket }, response) => {
      const [status = 200, code] = errors[paths.push(url) - 1] ?? [];
      if (code === 'ECONNRESET') socket.destroy();
      else
        response
          .writeHead(status)
          .end(
            code
              ? `<Response><Errors><Error><Code>${code}</Code></Error></Errors></Response>`
              : '<DescribeVpcsResponse/>',
          );
    });
    await new Promise((resolve) => server.listen(0, '127.0.0.1', () => resolve(null)));
    onTestFinished(() => void server.close().closeAllConnections());
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    vi.stubEnv('AWS_ENDPOINT_URL_EC2', `${endpoint}/ec2`);
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
    const credentials = { accessKeyId: 'made', secretAccessKey: 'up' };
    const client = new CloudFormationClient({ endpoint, credentials, region: 'eu-west-3', maxAttempts: 2 });
    onTestFinished(() => client.destroy());
    const { name } = await createSignedCalls(client, Date.now)
      .query('ec2', 'DescribeVpcs', {}, new AbortController().signal)
      .catch((error: Error) => error);
    return { name, paths };
  }

  it.each([
    [400, 'RequestLimitExceeded'],
    [500, 'InternalError'],
    [0, 'ECONNRESET'],
  ] as const)("is repeated at the service's own endpoint after %i %s", async (...error) => {
    expect(await callAfter(error)).toEqual({ name: 'DescribeVpcsResponse', paths: ['/ec2', '/ec2'] });
  });

  it("fails after the client's last attempt, and at once if it is denied", async () => {
    expect((await callAfter([500, 'InternalError'], [503, 'Unavailable'])).name).toBe('Unavailable');
    expect(await callAfter([403, 'UnauthorizedOperation'])).toEqual({ name: 'UnauthorizedOperation', paths: ['/ec2'] });
  });
});
