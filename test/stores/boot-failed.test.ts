import { execFile } from 'node:child_process';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import type { ClusterName, MachineId } from '../../src/model/ids.ts';
import { describeBootFailure, readBootFailures } from '../../src/providers/aws/table/boot.ts';
import { templateText } from '../support/aws/cloudformation-template.ts';
import { type InstanceMetadata, startInstanceMetadata } from '../support/aws/instance-metadata.ts';
import { removeFolder } from '../support/remove-folder.ts';
import { makeTable, STORES } from './tables.ts';

const run = promisify(execFile);
const cluster = 'prod' as ClusterName;
const arn = 'arn:aws:ec2:eu-west-3:123456789012:instance/i-0abc';
const { signal } = new AbortController();
const role = { name: 'node', accessKeyId: 'ASIAEXAMPLE', secretAccessKey: 'wJalrXUtnFEMI/K7MDENG' };

/** What of the boot script says how it failed, taken from the template. */
describe('a boot failure', () => {
  let metadata: InstanceMetadata;
  let directory = '';

  /** Runs it as an instance whose boot said `log`. */
  async function report(table: string, url: string, log: string): Promise<void> {
    await writeFile(join(directory, 'log'), log);
    const args = [join(directory, 'program'), table, cluster, 'agent', join(directory, 'log')];
    await run('python3', args, { env: { PATH: process.env.PATH, AWS_ENDPOINT_URL_DYNAMODB: url } });
  }

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'skep-boot-'));
    metadata = await startInstanceMetadata({ instanceId: 'i-0abc', zone: 'eu-west-3a', address: '10.0.0.4', role });
    const [, program = ''] = /<<'PY'\n(.*?)\n +PY\n/s.exec(templateText('pool')) ?? [];
    const text = program.replaceAll(/^ {12}/gm, '').replace('http://169.254.169.254', metadata.url);
    expect(text).toContain(metadata.url);
    await writeFile(join(directory, 'program'), text);
  });
  afterAll(async () => {
    await metadata?.close();
    await removeFolder(directory);
  });

  describe.each(STORES)('reported to %s', (store) => {
    it('is read as its step and the last 40 lines, each truncated', async () => {
      const table = await makeTable(store);
      const lines = Array.from({ length: 60 }, (_, i) => `line ${i} ${'x'.repeat(300)}`);
      await report(table.name, inject('endpoints')[store], `${lines.join('\n')}\n`);
      const read = await readBootFailures(table.table, cluster, [arn, `${arn}d`], signal);
      const [seen, other] = read.ok ? read.value : [];
      expect(other).toBeNull();
      expect(seen).toEqual({
        machine: 'i-0abc',
        step: 'agent',
        lines: lines.slice(20).map((each) => each.slice(0, 200)),
      });
      expect(await table.keys()).toEqual([`node/${cluster}/${arn} boot`]);
      table.close();
    });
  });

  /** What it sends when its boot said `log`. */
  async function sent(log: string): Promise<{ readonly headers: Record<string, string>; readonly body: string }> {
    let seen = { headers: {}, body: '' };
    const server = createServer(async (request, response) => {
      let body = '';
      for await (const part of request) body += part;
      seen = { headers: request.headers, body };
      response.end('{}');
    });
    await new Promise<void>((ready) => server.listen(0, '127.0.0.1', ready));
    const at = server.address();
    if (at === null || typeof at === 'string') throw new Error('no port');
    await report('skep', `http://127.0.0.1:${at.port}`, log);
    await new Promise((closed) => server.close(closed));
    return seen;
  }

  it("is sent with the same AWS signature that AWS's own signer computes", async () => {
    const { headers, body } = await sent('said\n');
    const python = (await run(fileURLToPath(new URL('../env/stand-ins', import.meta.url)), ['moto'])).stdout.trim();
    const { stdout } = await run(python, ['-c', RECKON, JSON.stringify({ headers, body, role })]);
    expect(headers.authorization).toMatch(
      /^AWS4-HMAC-SHA256 Credential=ASIAEXAMPLE\/\d{8}\/eu-west-3\/dynamodb\/aws4_request/,
    );
    expect(headers.authorization?.split('Signature=')[1]).toBe(stdout.trim());
  });

  it.each([
    ['docker swarm join --token SWMTKN-1-planted-x 10.0.0.1:2377', 'docker swarm join --token *** 10.0.0.1:2377'],
    ['export DB_PASSWORD=planted', 'export DB_PASSWORD=***'],
    ['{"apiKey": "planted"}', '{"apiKey": ***'],
    ['Authorization: Bearer planted', 'Authorization: ***'],
    ['login -u me --password planted --verbose', 'login -u me --password *** --verbose'],
    ['GET https://bucket.example/a.tgz?X-Amz-Signature=planted failed', 'GET https://bucket.example/a.tgz?*** failed'],
    ['clone https://me:planted@git.example/repo', 'clone https://me:***'],
    ['keys AKIAPLANTEDPLANTED and ASIAPLANTEDPLANTED', 'keys *** and ***'],
    ['-----BEGIN PRIVATE KEY-----\nplanted\n-----END PRIVATE KEY-----\nafter', '***\nafter'],
    ['-----BEGIN PRIVATE KEY-----\nplanted', '***'],
    ['curl: (22) The requested URL returned error: 404', 'curl: (22) The requested URL returned error: 404'],
  ])('redacts anything that looks like a secret: %s', async (line, rest) => {
    const { body } = await sent(`${line}\n`);
    expect(JSON.parse(JSON.parse(body).Item.body.S).lines.join('\n')).toBe(rest);
    expect(body.toLowerCase()).not.toContain('planted');
  });

  it('is displayed as its step and its last output', () => {
    const failure = { machine: 'i-0abc' as MachineId, step: 'agent', lines: ['one', 'two ', ' '] };
    expect(describeBootFailure(failure)).toBe('its boot failed at "agent": two');
    expect(describeBootFailure({ ...failure, lines: [] })).toBe('its boot failed at "agent": no output');
  });
});

/** AWS's own signing for Python, at the time of the request. */
const RECKON = `
import json, sys
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
seen = json.loads(sys.argv[1]); headers, role = seen["headers"], seen["role"]
signed = headers["authorization"].split("SignedHeaders=")[1].split(",")[0].split(";")
auth = SigV4Auth(Credentials(role["accessKeyId"], role["secretAccessKey"], "session"), "dynamodb", "eu-west-3")
request = AWSRequest("POST", "http://" + headers["host"] + "/", {name: headers[name] for name in signed}, seen["body"])
request.context["timestamp"] = headers["x-amz-date"]
print(auth.signature(auth.string_to_sign(request, auth.canonical_request(request)), request))
`;
