import {
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  type S3Client,
} from '@aws-sdk/client-s3';
import type { AwsBucket } from '../../aws-account.ts';
import { on, type Session } from './session.ts';

/** @param uploads has a time limit that allows for a release on a slow connection */
export function openBucket(Bucket: string, s3: S3Client, uploads: S3Client, { read, write }: Session): AwsBucket {
  const url = (key: string): string => `s3://${Bucket}/${key}`;
  return {
    read: (Key, unless) =>
      read(`read ${url(Key)}`, (options) =>
        s3
          .send(new GetObjectCommand({ Bucket, Key, ...(unless && { IfNoneMatch: unless }) }), options)
          .then(async ({ Body, ETag = '' }) => ({ text: (await Body?.transformToString()) ?? '', etag: ETag }))
          .catch(on([304], 'unchanged' as const))
          .catch(on(['NoSuchKey'], null)),
      ),
    write(Key, Body, etag, sha256) {
      const condition = etag === null ? { IfNoneMatch: '*' } : { IfMatch: etag };
      const put = new PutObjectCommand({ Bucket, Key, Body, ...condition, ...(sha256 && { Metadata: { sha256 } }) });
      // If-Match on a deleted object is 404.
      return write(`write ${url(Key)}`, (options) =>
        uploads
          .send(put, options)
          .then(() => true, on(['PreconditionFailed', 'ConditionalRequestConflict', 'NoSuchKey'], false)),
      );
    },
    sha256Of: (Key) =>
      read(`read ${url(Key)}`, (options) =>
        s3
          .send(new HeadObjectCommand({ Bucket, Key }), options)
          .then(({ Metadata }) => Metadata?.sha256 ?? '', on([404], null)),
      ),
    keys: () =>
      read(`list ${url('')}`, async (options) => {
        const keys: string[] = [];
        let ContinuationToken: string | undefined;
        do {
          const list = new ListObjectsV2Command({ Bucket, ...(ContinuationToken && { ContinuationToken }) });
          const page = await s3.send(list, options).catch(on(['NoSuchBucket'], null));
          keys.push(...(page?.Contents ?? []).flatMap(({ Key }) => Key ?? []));
          ContinuationToken = page?.NextContinuationToken;
        } while (ContinuationToken);
        return keys;
      }),
    remove: (Key) =>
      write(`delete ${url(Key)}`, async (options) => {
        await s3.send(new DeleteObjectCommand({ Bucket, Key }), options);
      }),
  };
}
