import { z } from 'zod';
import { fail, ok, type Result } from '../base/result.ts';
import type { Problem } from '../model/problem.ts';
import type { MetadataClient } from './metadata.ts';

/** This instance's identity, from EC2's instance metadata. */
export interface InstanceIdentity {
  readonly instanceId: string;
  /** IAM sees this ARN in every request signed with the instance's own credentials (`ec2:SourceInstanceARN`). */
  readonly arn: string;
  readonly region: string;
  readonly zone: string;
  /** Private IPv4 address. */
  readonly address: string;
  readonly lifecycle: 'on-demand' | 'spot';
  /** The machine hash from the instance's tag, or null if there is no such tag. */
  readonly hash: string | null;
}

/** The fields of the instance identity document that skep uses (EC2 User Guide). */
const documentSchema = z.object({
  accountId: z.string(),
  instanceId: z.string(),
  region: z.string(),
  availabilityZone: z.string(),
  privateIp: z.string(),
});

/** The launch template of a pool sets this tag. */
const HASH_TAG = 'skep:machine-hash';
/** Auto Scaling sets this tag on its instances (Auto Scaling User Guide, "Tag Auto Scaling groups and instances"). */
export const GROUP_TAG = 'aws:autoscaling:groupName';
const DOCUMENT = 'dynamic/instance-identity/document';

export async function readIdentity(
  metadata: MetadataClient,
  signal: AbortSignal,
): Promise<Result<InstanceIdentity, Problem>> {
  const document = await readRequired(metadata, DOCUMENT, signal);
  if (!document.ok) return document;
  const parsed = documentSchema.safeParse(parseJson(document.value));
  if (!parsed.success) {
    return fail({
      kind: 'unreadable',
      what: DOCUMENT,
      detail: parsed.error.issues[0]?.path.join('.') || 'not a JSON object',
    });
  }
  const { accountId, instanceId, region, availabilityZone: zone, privateIp: address } = parsed.data;
  const partition = await readRequired(metadata, 'meta-data/services/partition', signal);
  if (!partition.ok) return partition;
  const purchaseOption = await readRequired(metadata, 'meta-data/instance-life-cycle', signal);
  if (!purchaseOption.ok) return purchaseOption;
  const hash = await readTag(metadata, HASH_TAG, signal);
  if (!hash.ok) return hash;
  // There are other purchasing options, such as capacity blocks, but only spot instances are interrupted.
  const lifecycle = purchaseOption.value === 'spot' ? 'spot' : 'on-demand';
  const arn = `arn:${partition.value}:ec2:${region}:${accountId}:instance/${instanceId}`;
  return ok({ instanceId, arn, region, zone, address, lifecycle, hash: hash.value });
}

/**
 * Reads an instance tag. Null if it is missing, or the launch template disables tags in instance metadata. The key is
 * not URL-encoded: the service is not documented to decode paths, and keys that need encoding are not allowed (EC2 User
 * Guide).
 */
export const readTag = (metadata: MetadataClient, key: string, signal: AbortSignal) =>
  metadata.read(`meta-data/tags/instance/${key}`, signal);

async function readRequired(
  metadata: MetadataClient,
  path: string,
  signal: AbortSignal,
): Promise<Result<string, Problem>> {
  const read = await metadata.read(path, signal);
  if (!read.ok) return read;
  return read.value === null ? fail({ kind: 'gone', what: `${path} in the instance metadata` }) : ok(read.value);
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
