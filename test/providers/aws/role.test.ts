import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { DescribeStacksCommand } from '@aws-sdk/client-cloudformation';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { createCloudFormation } from '../../../src/providers/aws/cloudformation/client.ts';
import { callAws } from '../../../src/providers/aws/problems.ts';
import { credentialsOf, type IamRole } from '../../../src/providers/aws/role.ts';

const { signal } = new AbortController();
const ROLE = 'arn:aws:iam::222222222222:role/skep-controller-eu-west-3';
const assumed = (n: number, validMs: number) => `<AssumeRoleResponse><AssumeRoleResult><Credentials>
  <AccessKeyId>TAKEN${n}</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>token${n}</SessionToken>
  <Expiration>${new Date(Date.now() + validMs).toISOString()}</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`;
const DENIED =
  '<ErrorResponse><Error><Type>Sender</Type><Code>AccessDenied</Code><Message>not yours</Message></Error></ErrorResponse>';
const STACKS =
  '<DescribeStacksResponse><DescribeStacksResult><Stacks/></DescribeStacksResult></DescribeStacksResponse>';

let server: Server;
let asked: URLSearchParams[];
let signedBy: string[];
let validMs: number;
let isDenied: boolean;

beforeEach(async () => {
  [asked, signedBy, validMs, isDenied] = [[], [], 3_600_000, false];
  server = createServer(async (request, response) => {
    const body = new URLSearchParams(await text(request));
    const isSts = body.get('Action') === 'AssumeRole';
    if (isSts) asked.push(body);
    else signedBy.push(/Credential=([^/]+)/.exec(request.headers.authorization ?? '')?.[1] ?? '');
    response.statusCode = isSts && isDenied ? 403 : 200;
    response.setHeader('content-type', 'text/xml');
    response.end(isSts ? (isDenied ? DENIED : assumed(asked.length, validMs)) : STACKS);
  });
  await new Promise<void>((ready) => server.listen(0, '127.0.0.1', ready));
  vi.stubEnv('AWS_ENDPOINT_URL', `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  vi.stubEnv('AWS_REGION', 'eu-west-3');
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'OWN');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret');
});
afterEach(() => {
  vi.unstubAllEnvs();
  server.closeAllConnections();
  server.close();
});

async function look(role: IamRole | null, times = 1) {
  const client = createCloudFormation(role ? { credentials: credentialsOf(role) } : {});
  try {
    for (let i = 1; i < times; i++) await client.send(new DescribeStacksCommand({}));
    return await callAws('the stacks', signal, () => client.send(new DescribeStacksCommand({})));
  } finally {
    client.destroy();
  }
}

describe('the IAM role of a cluster', () => {
  it('is assumed once with its options, and signs the requests to its account', async () => {
    expect((await look({ arn: ROLE, externalId: 'ours-7' }, 3)).ok).toBe(true);
    expect(signedBy).toEqual(['TAKEN1', 'TAKEN1', 'TAKEN1']);
    expect(asked.map((each) => [each.get('RoleArn'), each.get('ExternalId'), each.get('RoleSessionName')])).toEqual([
      [ROLE, 'ours-7', 'skep'],
    ]);
  });

  it('omits options that are not set', async () => {
    await look({ arn: ROLE, externalId: null });
    expect(asked[0]?.has('ExternalId')).toBe(false);
  });

  it('is assumed again when its credentials are about to expire', async () => {
    validMs = 1_000;
    await look({ arn: ROLE, externalId: null }, 2);
    expect(signedBy.at(-1)).not.toBe('TAKEN1');
    expect(asked.length).toBeGreaterThan(1);
  });

  it('fails if it cannot be assumed, without falling back to other credentials', async () => {
    isDenied = true;
    const looked = await look({ arn: ROLE, externalId: null });
    expect(looked).toMatchObject({
      ok: false,
      problem: { kind: 'refused', detail: expect.stringContaining('access denied') },
    });
    expect(signedBy).toEqual([]);
  });

  it('is absent if the spec names none', async () => {
    await look(null);
    expect([signedBy, asked]).toEqual([['OWN'], []]);
  });
});
