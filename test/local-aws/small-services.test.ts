import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pathToFileURL } from 'node:url';
import {
  CloudFormationClient,
  CreateStackCommand,
  DeleteStackCommand,
  DescribeStacksCommand,
  GetTemplateSummaryCommand,
} from '@aws-sdk/client-cloudformation';
import { DynamoDBClient, ListTablesCommand } from '@aws-sdk/client-dynamodb';
import {
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { DeleteParameterCommand, GetParameterCommand, PutParameterCommand, SSMClient } from '@aws-sdk/client-ssm';
import { fromTemporaryCredentials } from '@aws-sdk/credential-providers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startRegion } from '../support/aws/region.ts';
import type { StandIn } from '../support/aws/stand-ins.ts';

/** What templates and user data ask for besides machines, as AWS's own clients speak. */
describe('a region', () => {
  let region: StandIn;
  beforeAll(async () => {
    region = await startRegion();
  });
  afterAll(() => region.end());
  const by = (accessKeyId: string) => ({
    ...{ endpoint: region.url, region: 'eu-west-3', maxAttempts: 1 },
    credentials: { accessKeyId, secretAccessKey: 'any' },
  });

  it('stores S3 objects, and reads templates from them', async () => {
    const s3 = new S3Client(by('ann'));
    const at = { Bucket: 'templates', Key: 'a b/ü.yaml' };
    const Body = 'Description: from a bucket\nResources: {Net: {Type: "AWS::EC2::VPC"}}\n';
    const { ETag } = await s3.send(new PutObjectCommand({ ...at, Body, ContentType: 'text/yaml' }));
    const got = await s3.send(new GetObjectCommand(at));
    expect([await got.Body?.transformToString(), got.ContentType, got.ETag]).toEqual([Body, 'text/yaml', ETag]);
    expect(await s3.send(new HeadObjectCommand(at))).toMatchObject({ ContentLength: Buffer.byteLength(Body) });

    // A stream comes in chunks.
    const chunks = Readable.from([Buffer.alloc(70_000, 'a'), Buffer.from('\r\n5\r\n')]);
    await s3.send(new PutObjectCommand({ ...at, Key: 'stream', Body: chunks, ContentLength: 70_005 }));
    const back = await (await s3.send(new GetObjectCommand({ ...at, Key: 'stream' }))).Body?.transformToString();
    expect(back).toBe(`${'a'.repeat(70_000)}\r\n5\r\n`);
    const inParts = s3.send(new CreateMultipartUploadCommand({ ...at, Key: 'large' }));
    await expect(inParts).rejects.toThrow('Multipart uploads are not supported');

    const summary = (TemplateURL: string) =>
      new CloudFormationClient(by('ann')).send(new GetTemplateSummaryCommand({ TemplateURL }));
    const path = 'a%20b/%C3%BC.yaml';
    const own = `${region.url}/k3v9x2m4p8qa/templates`;
    for (const url of ['https://templates.s3.eu-west-3.amazonaws.com', 'https://s3.amazonaws.com/templates', own])
      expect(await summary(`${url}/${path}`)).toMatchObject({ Description: 'from a bucket' });
    // Programs beside a file may run, so an object is none.
    for (const none of [`file:///templates/${path}`, 'https://s3.amazonaws.com/templates/50%.yaml'])
      await expect(summary(none)).rejects.toThrow(`No template was found at ${none}`);
    await s3.send(new DeleteObjectCommand(at));
    await expect(s3.send(new GetObjectCommand(at))).rejects.toMatchObject({ name: 'NoSuchKey' });
    await expect(summary(`https://s3.amazonaws.com/templates/${path}`)).rejects.toThrow('No template was found');
  });

  it('lists a bucket, checks the conditions of writes, and serves ranges of a large object', async () => {
    const s3 = new S3Client(by('ann'));
    const at = { Bucket: 'large', Key: 'releases/1.tgz' };
    const Body = randomBytes(2_500_000);
    const put = (more: object) => s3.send(new PutObjectCommand({ ...at, Body, Metadata: { sum: 'abc' }, ...more }));
    const { ETag } = await put({ IfNoneMatch: '*' });
    for (const condition of [{ IfNoneMatch: '*' }, { IfMatch: '"other"' }])
      await expect(put(condition)).rejects.toMatchObject({ name: 'PreconditionFailed' });
    await put({ IfMatch: ETag });
    const get = async (more: object) => {
      const { Body } = await s3.send(new GetObjectCommand({ ...at, ...more }));
      return Buffer.from((await Body?.transformToByteArray()) ?? []);
    };
    expect((await get({})).equals(Body)).toBe(true);
    expect((await get({ Range: 'bytes=1000000-9000000' })).equals(Body.subarray(1_000_000))).toBe(true);
    await expect(get({ IfNoneMatch: ETag })).rejects.toMatchObject({ $metadata: { httpStatusCode: 304 } });
    expect(await s3.send(new HeadObjectCommand(at))).toMatchObject({ Metadata: { sum: 'abc' } });
    await put({ Bucket: 'larger', Body: 'x' });
    const { Contents } = await s3.send(new ListObjectsV2Command({ Bucket: 'large' }));
    expect(Contents).toMatchObject([{ Key: at.Key, Size: Body.length }]);
  });

  it('stores the private key of a key pair in SSM, in a format that OpenSSH reads, until its stack is deleted', async () => {
    const [stacks, ssm] = [new CloudFormationClient(by('ann')), new SSMClient(by('ann'))];
    const TemplateBody = `
Resources: {Key: {Type: "AWS::EC2::KeyPair", Properties: {KeyName: ops}}}
Outputs: {Id: {Value: !GetAtt Key.KeyPairId}}`;
    await stacks.send(new CreateStackCommand({ StackName: 'keys', TemplateBody }));
    const id = async () =>
      (await stacks.send(new DescribeStacksCommand({ StackName: 'keys' }))).Stacks?.[0]?.Outputs?.[0]?.OutputValue;
    await expect.poll(id).toBeDefined();
    const get = new GetParameterCommand({ Name: `/ec2/keypair/${await id()}`, WithDecryption: true });
    const directory = mkdtempSync(join(tmpdir(), 'skep-key-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    writeFileSync(join(directory, 'key'), `${(await ssm.send(get)).Parameter?.Value}\n`, { mode: 0o600 });
    expect(String(execFileSync('ssh-keygen', ['-y', '-f', join(directory, 'key')]))).toMatch(/^ssh-ed25519 AAAA/);
    await stacks.send(new DeleteStackCommand({ StackName: 'keys' }));
    await expect.poll(() => ssm.send(get).catch(({ name }) => name)).toBe('ParameterNotFound');
  });

  it('stores SSM parameters, and resolves each public image parameter', async () => {
    const ssm = new SSMClient(by('ann'));
    const read = async (Name: string, client = ssm) =>
      (await client.send(new GetParameterCommand({ Name, WithDecryption: true }))).Parameter;
    const image = await read('/aws/service/debian/release/12/latest/amd64');
    expect(image?.Value).toMatch(/^ami-[0-9a-f]{17}$/);
    const token = { Name: '/swarm/token', Value: 'SWMTKN', Type: 'SecureString' } as const;
    await ssm.send(new PutParameterCommand(token));
    await expect(ssm.send(new PutParameterCommand(token))).rejects.toMatchObject({ name: 'ParameterAlreadyExists' });
    await ssm.send(new PutParameterCommand({ ...token, Value: 'new', Overwrite: true }));
    expect(await read(token.Name)).toMatchObject({ Value: 'new', Version: 2, Type: 'SecureString' });
    await expect(read(token.Name, new SSMClient(by('bob')))).rejects.toMatchObject({ name: 'ParameterNotFound' });
    await ssm.send(new DeleteParameterCommand({ Name: token.Name }));
    await expect(read(token.Name)).rejects.toMatchObject({ name: 'ParameterNotFound' });
  });

  it('lets a caller assume a role in another account', async () => {
    const { credentials, ...clientConfig } = by('ann');
    const params = { RoleArn: 'arn:aws:iam::123456789012:role/path/skep', RoleSessionName: 'me' };
    const taken = await fromTemporaryCredentials({ params, masterCredentials: credentials, clientConfig })();
    const authorization = `AWS4-HMAC-SHA256 Credential=${taken.accessKeyId}/20260101/eu-west-3/sts/aws4_request`;
    const body = 'Action=GetCallerIdentity&Version=2011-06-15';
    const answered = await fetch(region.url, { method: 'POST', headers: { authorization }, body });
    expect(await answered.text()).toContain('<Account>123456789012</Account>');
  });

  it('creates custom resources and tables from a template file, with executables next to it', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'skep-beside-'));
    const TemplateBody = `Resources:
  Zones: {Type: "Custom::AZInfo", Properties: {ServiceToken: !GetAtt Lookup.Arn, Region: !Ref AWS::Region}}
  Lookup: {Type: "AWS::Lambda::Function", Properties: {Handler: index.handler, Code: {ZipFile: x}, Role: any}}
  Nodes:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: !Sub "nodes-\${Zones.First}"
      AttributeDefinitions: [{AttributeName: node_type, AttributeType: S}]
      KeySchema: [{AttributeName: node_type, KeyType: HASH}]
      ProvisionedThroughput: {ReadCapacityUnits: 1, WriteCapacityUnits: 1}
`;
    writeFileSync(join(directory, 'swarm.yaml'), TemplateBody);
    const client = new CloudFormationClient(by('ann'));
    const StackName = 'shop';
    const TemplateURL = pathToFileURL(join(directory, 'swarm.yaml')).href;
    const status = async () => (await client.send(new DescribeStacksCommand({ StackName }))).Stacks?.[0]?.StackStatus;
    const create = (from: object) => client.send(new CreateStackCommand({ StackName, ...from }));
    await expect(create({ TemplateURL })).rejects.toThrow(`AZInfo was not found in ${directory}`);
    const program = '#!/bin/sh\nsed \'s/.*"Region":"\\([^"]*\\)".*/{"Data": {"First": "\\1a"}}/\'\n';
    writeFileSync(join(directory, 'AZInfo'), program, { mode: 0o755 });
    await expect(create({ TemplateBody })).rejects.toThrow('pass the template as a file');
    await create({ TemplateURL });
    await expect.poll(status).toBe('CREATE_COMPLETE');
    const tables = new DynamoDBClient(by('ann'));
    expect((await tables.send(new ListTablesCommand())).TableNames).toEqual(['nodes-eu-west-3a']);
    await client.send(new DeleteStackCommand({ StackName }));
    await expect.poll(() => status().catch(({ message }) => message)).toContain('does not exist');
    expect((await tables.send(new ListTablesCommand())).TableNames).toEqual([]);
    rmSync(directory, { recursive: true });
  });
});
