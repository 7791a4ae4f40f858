import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';
import { CliError } from '../../base/exit.ts';
import { symlinkEntry } from '../../docker/tar.ts';
import type { AwsBucket } from '../../providers/aws-account.ts';
import type { Release } from '../managers/release-source.ts';

/**
 * Uploads a release unless the bucket has it, and returns the checksum of the stored archive. Never overwrites one:
 * packing is not reproducible, and the specs of running nodes contain the checksum.
 */
export async function uploadRelease(bucket: AwsBucket, release: Release, onUpload: () => void): Promise<string> {
  const key = `releases/${release.id}.tgz`;
  if ((await bucket.sha256Of(key)) === null) {
    onUpload();
    // The nodes' boot script runs /opt/skep-agent/skep. Concatenated gzip members unpack as one tar archive.
    const link = gzipSync(symlinkEntry('skep-agent', 'skep'));
    const archive = Buffer.concat([link, await readFile((await release.archive()).path)]);
    await bucket.write(key, archive, null, createHash('sha256').update(archive).digest('hex'));
  }
  const stored = await bucket.sha256Of(key);
  if (!stored) throw new CliError(`${key} in the controller's bucket is missing, or was not uploaded by skep.`);
  return stored;
}
