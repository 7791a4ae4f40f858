import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { GetObjectCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { systemRandom } from '../../src/base/random.ts';
import type { RegionClient } from '../../src/local-aws/client/region.ts';
import { findRegion } from '../../src/main/find-region.ts';

/** A directory, and a Docker engine without any containers. */
async function createWorkspace() {
  const directory = await mkdtemp(join(tmpdir(), 'skep-region-'));
  const socket = join(directory, 'docker.sock');
  const engine = createServer((_, response) => response.end('[]'));
  await new Promise<void>((ready) => engine.listen(socket, ready));
  onTestFinished(async () => {
    engine.close();
    await rm(directory, { recursive: true });
  });
  const open = async (port = 0, host = socket): Promise<RegionClient> => {
    const needs = { clock: systemClock, random: systemRandom, log: () => {}, variable: () => `unix://${host}` };
    const region = await findRegion({ directory, name: 'eu-west-3', port }, needs, new AbortController().signal);
    onTestFinished(() => region.close());
    return region;
  };
  return { directory, open };
}

describe('the local AWS region of a directory', () => {
  it('is served by one process, used by the others, and taken over when that process exits', async () => {
    const { open } = await createWorkspace();
    const [first, second] = [await open(), await open()];
    expect([first.isInProcess, second.isInProcess, second.url]).toEqual([true, false, first.url]);
    expect(await second.call('DescribeStacks', {})).toEqual({ Stacks: [] });
    await first.close();
    expect(await second.call('DescribeStacks', {})).toEqual({ Stacks: [] });
    expect(second.isInProcess).toBe(true);
  });

  it('is not opened while Docker is unreachable, because operations in progress would fail', async () => {
    const { directory, open } = await createWorkspace();
    await expect(open(0, join(directory, 'none.sock'))).rejects.toThrow('Docker is unreachable');
    expect((await open()).isInProcess).toBe(true);
  });

  it('is not opened on an engine other than that of its stacks', async () => {
    const { directory, open } = await createWorkspace();
    const other = await createWorkspace();
    const first = await open();
    const template = join(directory, 'topic.yaml');
    await writeFile(template, 'Resources: {Topic: {Type: AWS::SNS::Topic}}');
    const { Id } = await first.call('CreateChangeSet', {
      ...{ StackName: 'a', ChangeSetName: 'a', ChangeSetType: 'CREATE', Parameters: [], Capabilities: [] },
      TemplateURL: pathToFileURL(template).href,
    });
    await first.close();
    // Nothing is made yet.
    const second = await open(0, join(other.directory, 'docker.sock'));
    await second.call('ExecuteChangeSet', { ChangeSetName: Id, DisableRollback: 'false' });
    await expect
      .poll(async () => (await second.call('DescribeStacks', {})).Stacks[0]?.StackStatus)
      .toBe('CREATE_COMPLETE');
    await second.close();
    await expect(open()).rejects.toThrow(`export DOCKER_HOST=unix://${other.directory}/docker.sock`);
  });

  it('responds only at its full address, which is stable', async () => {
    const { open } = await createWorkspace();
    const first = await open();
    const { url } = first;
    const ask = async (at: string) => (await fetch(new URL(at, url), { method: 'POST' })).text();
    expect(await ask(url)).toContain('not signed');
    expect(await ask('/')).toContain('skep cloudformation serve prints');
    await first.close();
    expect(new URL((await open()).url).pathname).toBe(new URL(url).pathname);
  });

  it('lets the AWS SDK clients store objects', async () => {
    const { open } = await createWorkspace();
    const credentials = { accessKeyId: 'skep', secretAccessKey: 'skep' };
    const s3 = new S3Client({ endpoint: (await open()).url, region: 'eu-west-3', credentials });
    const at = { Bucket: 'templates', Key: 'swarm/a.yaml' };
    await s3.send(new PutObjectCommand({ ...at, Body: 'Resources: {}' }));
    expect(await (await s3.send(new GetObjectCommand(at))).Body?.transformToString()).toBe('Resources: {}');
  });

  it('reports that its port is in use', async () => {
    const [a, b] = [await createWorkspace(), await createWorkspace()];
    const port = Number(new URL((await a.open()).url).port);
    await expect(b.open(port)).rejects.toThrow(`Port ${port} is already in use. Specify another one with --port`);
  });
});
