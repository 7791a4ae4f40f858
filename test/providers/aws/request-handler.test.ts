import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import * as https from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ListTablesCommand } from '@aws-sdk/client-dynamodb';
import { afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createDynamoDb } from '../../../src/providers/aws/dynamodb.ts';
import { credentialsOf } from '../../../src/providers/aws/role.ts';
import { removeFolder } from '../../support/remove-folder.ts';

const KEYS = { accessKeyId: 'made', secretAccessKey: 'up' };
const ASSUMED_ROLE = `<AssumeRoleResponse><AssumeRoleResult><Credentials>
<AccessKeyId>made</AccessKeyId><SecretAccessKey>up</SecretAccessKey></Credentials></AssumeRoleResult></AssumeRoleResponse>`;
/** By the first label of the host name. */
const RESPONSES: Readonly<Record<string, string>> = {
  sso: JSON.stringify({ roleCredentials: { ...KEYS, sessionToken: 'none', expiration: Date.UTC(2100, 0) } }),
  sts: ASSUMED_ROLE,
};

describe('an AWS SDK client', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-'));
  const [key, cert] = [join(folder, 'key'), join(folder, 'cert')];
  beforeAll(() => {
    const made = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', key, '-out', cert];
    const names = [
      '-subj',
      '/CN=aws',
      '-addext',
      'subjectAltName=DNS:table.invalid,DNS:sso.invalid,DNS:sts.invalid,IP:127.0.0.1',
    ];
    execFileSync('openssl', ['req', '-x509', ...made, ...names, '-days', '1'], { stdio: 'ignore' });
    return () => removeFolder(folder);
  });
  afterEach(() => void vi.unstubAllEnvs());

  async function portOf(server: Server): Promise<number> {
    onTestFinished(() => void server.close().closeAllConnections());
    await new Promise((resolve) => server.listen(0, '127.0.0.1', () => resolve(null)));
    return (server.address() as AddressInfo).port;
  }

  /** Asks for the tables at `host`, and returns them with what the proxy was asked for. */
  async function tablesAt(
    host: string,
    identity: object = { credentials: async () => KEYS },
    caVariable = 'SSL_CERT_FILE',
  ) {
    const tables = https.createServer({ key: readFileSync(key), cert: readFileSync(cert) }, ({ headers }, response) =>
      response
        .setHeader('content-type', 'application/x-amz-json-1.0')
        .end(RESPONSES[headers.host?.split('.')[0] ?? ''] ?? '{"TableNames": ["skep"]}'),
    );
    const port = await portOf(tables);
    const led: string[] = [];
    const proxy = createServer().on('connect', ({ url }, socket) => {
      led.push(`${url}`);
      const onward = connect(port, '127.0.0.1', () => socket.write('HTTP/1.1 200 OK\r\n\r\n'));
      socket.pipe(onward).pipe(socket);
    });
    for (const name of ['https_proxy', 'no_proxy', 'NO_PROXY']) vi.stubEnv(name, '');
    vi.stubEnv('HTTPS_PROXY', `http://127.0.0.1:${await portOf(proxy)}`);
    vi.stubEnv(caVariable, cert);
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
    for (const service of ['SSO', 'STS'])
      vi.stubEnv(`AWS_ENDPOINT_URL_${service}`, `https://${service}.invalid:${port}`);
    vi.stubEnv('AWS_ENDPOINT_URL_DYNAMODB', `https://${host}:${port}`);
    const client = createDynamoDb({ attempts: 1, region: 'eu-central-1', ...identity });
    onTestFinished(() => client.destroy());
    const ask = () => client.send(new ListTablesCommand({})).then(({ TableNames }) => TableNames);
    expect(await ask()).toEqual(['skep']);
    expect(await ask()).toEqual(['skep']);
    return led.map((at) => at.replace(`:${port}`, ''));
  }

  it("uses the proxy from the environment, one connection, and the system's CA certificates", async () => {
    expect(await tablesAt('table.invalid')).toEqual(['table.invalid']);
  });

  it('trusts AWS_CA_BUNDLE', async () => {
    expect(await tablesAt('127.0.0.1', undefined, 'AWS_CA_BUNDLE')).toEqual([]);
  });

  it("gets the credentials of an SSO profile through the proxy, also to assume a cluster's role", async () => {
    const [start, cache] = ['https://sso.invalid/start', join(folder, '.aws/sso/cache')];
    mkdirSync(cache, { recursive: true });
    const token = JSON.stringify({ accessToken: 'made-up', expiresAt: '2100-01-01T00:00:00Z' });
    writeFileSync(join(cache, `${createHash('sha1').update(start).digest('hex')}.json`), token);
    const config = join(folder, 'config');
    writeFileSync(
      config,
      `[profile work]\nsso_start_url=${start}\nsso_region=eu-west-3\nsso_account_id=1\nsso_role_name=ops\n`,
    );
    const env = { HOME: folder, AWS_CONFIG_FILE: config, AWS_PROFILE: 'work', AWS_ACCESS_KEY_ID: '' };
    for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
    expect(await tablesAt('127.0.0.1', {})).toEqual(['sso.invalid']);
    const credentials = credentialsOf({ arn: 'arn:aws:iam::123456789012:role/skep', externalId: null });
    expect(await tablesAt('127.0.0.1', { credentials })).toEqual(['sso.invalid', 'sts.invalid']);
  });

  it('bypasses the proxy for localhost', async () => {
    expect(await tablesAt('127.0.0.1')).toEqual([]);
  });
});
