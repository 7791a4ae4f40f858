import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';
import { CliError } from '../../base/exit.ts';
import { symlinkEntry } from '../../docker/tar.ts';
import { bucketInUrl } from '../../model/aws-controller.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import type { AwsBucket } from '../../providers/aws-account.ts';
import type { SkepRelease } from '../managers/release-source.ts';

export const releaseKey = (id: string): string => `releases/${id}.tgz`;

/**
 * Uploads a release unless the bucket has it, and returns the checksum of the stored archive. Never overwrites one:
 * another version of zlib may pack other bytes, and the specs of running nodes contain the checksum.
 */
export async function uploadRelease(bucket: AwsBucket, release: SkepRelease, onUpload: () => void): Promise<string> {
  const key = releaseKey(release.id);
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

/** An archive that instances download when they boot, and the checksum that they expect. */
export interface NeededRelease {
  readonly key: string;
  readonly sha256: string;
}

/** Null if the nodes get their agent from somewhere other than this bucket. */
export function agentReleaseOf({ spec }: ClusterSpec, bucket: string): NeededRelease | null {
  const { source = '', sha256 = '' } = spec.aws?.agent ?? {};
  return bucketInUrl(source) === bucket ? { key: new URL(source).pathname.slice(1), sha256 } : null;
}

/** Why an instance could not boot from this release, or null. An object without skep's metadata is presumed intact. */
export async function releaseFault(bucket: AwsBucket, { key, sha256 }: NeededRelease): Promise<string | null> {
  const stored = await bucket.sha256Of(key);
  if (stored === null) return `the controller's bucket has no ${key}`;
  return stored === '' || stored === sha256 ? null : `${key} in the controller's bucket has another checksum`;
}
