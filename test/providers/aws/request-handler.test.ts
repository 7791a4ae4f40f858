import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import * as https from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ListTablesCommand } from '@aws-sdk/client-dynamodb';
import { afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createDynamoDb } from '../../../src/providers/aws/dynamodb.ts';
import { removeFolder } from '../../support/remove-folder.ts';

describe('an AWS SDK client', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-'));
  const [key, cert] = [join(folder, 'key'), join(folder, 'cert')];
  beforeAll(() => {
    const made = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', key, '-out', cert];
    const names = ['-subj', '/CN=aws', '-addext', 'subjectAltName=DNS:table.invalid,IP:127.0.0.1'];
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
  async function tablesAt(host: string) {
    const tables = https.createServer({ key: readFileSync(key), cert: readFileSync(cert) }, (_, response) =>
      response.setHeader('content-type', 'application/x-amz-json-1.0').end('{"TableNames": ["skep"]}'),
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
    vi.stubEnv('SSL_CERT_FILE', cert);
    vi.stubEnv('AWS_ENDPOINT_URL_DYNAMODB', `https://${host}:${port}`);
    const credentials = async () => ({ accessKeyId: 'made', secretAccessKey: 'up' });
    const client = createDynamoDb({ attempts: 1, region: 'eu-central-1', credentials });
    onTestFinished(() => client.destroy());
    const ask = () => client.send(new ListTablesCommand({})).then(({ TableNames }) => TableNames);
    expect(await ask()).toEqual(['skep']);
    expect(await ask()).toEqual(['skep']);
    return led.map((at) => at.replace(`:${port}`, ''));
  }

  it("uses the proxy from the environment, one connection, and the system's CA certificates", async () => {
    expect(await tablesAt('table.invalid')).toEqual(['table.invalid']);
  });

  it('bypasses the proxy for localhost', async () => {
    expect(await tablesAt('127.0.0.1')).toEqual([]);
  });
});
