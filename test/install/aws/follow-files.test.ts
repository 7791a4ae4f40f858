import { mkdtemp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { followFiles } from '../../../src/install/aws/follow-files.ts';
import type { FileSet } from '../../../src/model/installed/file-set.ts';
import { encodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { objectDestination } from '../../../src/spec-files/delivery/destination.ts';
import { createFakeClock } from '../../support/fake-clock.ts';
import { removeFolder } from '../../support/remove-folder.ts';

async function aBucket() {
  const home = await mkdtemp(join(tmpdir(), 'skep-instance-'));
  onTestFinished(() => removeFolder(home));
  const clock = createFakeClock(0);
  const bucket: { set: FileSet | null; isDown: boolean; isReadOnly?: true } = { set: null, isDown: false };
  const get = async () =>
    bucket.isDown ? Promise.reject(new Error('S3 is down')) : bucket.set && { set: bucket.set, etag: '' };
  async function put(set: FileSet): Promise<boolean> {
    bucket.set = set;
    return true;
  }
  const source = objectDestination({ name: 'the bucket', get, put }, clock);
  return {
    bucket,
    push: (path: string, text: string) =>
      source.publish({ layer: 'pushed', files: { [path]: encodeFile(text) }, commit: null, by: 'ada' }),
    start: () =>
      followFiles({
        source,
        restore: (set) => (bucket.isReadOnly ? Promise.reject(new Error('denied')) : put(set)),
        home,
        registry: 'ecr.example',
        clock,
      }),
    read: (path: string) => readFile(join(home, path), 'utf8'),
  };
}

it('a new instance does not start without files, and a restarted one keeps its files while S3 is down', async () => {
  const { bucket, push, start, read } = await aBucket();
  await expect(start()).rejects.toThrow('the bucket has no files/set.json');
  await push('project/prod.yaml', 'spec');
  bucket.isDown = true;
  await expect(start()).rejects.toThrow('S3 is down');
  bucket.isDown = false;
  expect((await start()).notices()).toEqual([]);
  bucket.isDown = true;
  expect((await start()).notices()).toMatchObject([{ what: expect.stringContaining('S3 is down') }]);
  expect(await read('files/current/project/prod.yaml')).toBe('spec');
});

it("adds the helper for the account's ECR registry to the pushed logins", async () => {
  const { push, start, read } = await aBucket();
  const auths = { 'ghcr.io': { auth: 'YTpi' } };
  await push('docker/config.json', JSON.stringify({ auths }));
  await start();
  expect(JSON.parse(await read('docker/config.json'))).toEqual({ auths, credHelpers: { 'ecr.example': 'ecr-login' } });
});

it('restores a deleted file set with its settings, and reports an error while it cannot', async () => {
  const { bucket, push, start } = await aBucket();
  await push('notify', 'https://example.com/hook');
  const { set } = bucket;
  await start();
  bucket.set = null;
  expect([(await start()).notices(), bucket.set]).toEqual([[], set]);
  Object.assign(bucket, { set: null, isReadOnly: true });
  expect((await start()).notices()).toMatchObject([{ kind: 'BucketObjectMissing' }]);
});

it('does not refill the bucket that skep rm has emptied', async () => {
  const { bucket, push, start } = await aBucket();
  await push('project/.deleted', '');
  await start();
  bucket.set = null;
  expect([(await start()).notices(), bucket.set]).toEqual([[], null]);
});
