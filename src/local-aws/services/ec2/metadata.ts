import type { InstanceSpec } from './instance-spec.ts';

export const regionOf = ({ zone }: Pick<InstanceSpec, 'zone'>): string => zone.replace(/[a-z]$/, '');

/**
 * An instance's EC2 metadata, keyed by the path after `/latest/`.
 *
 * @param address the address of a running instance. If omitted, the metadata service fills it in on startup.
 */
export function metadataOf(id: string, spec: InstanceSpec, address?: string): Readonly<Record<string, string>> {
  const { account, image, type, vpc, zone, tags, userData } = spec;
  const region = regionOf(spec);
  const identity = { accountId: account, availabilityZone: zone, imageId: image, instanceId: id, instanceType: type };
  return {
    'dynamic/instance-identity/document': JSON.stringify({ ...identity, region, privateIp: address }),
    'meta-data/ami-id': image,
    'meta-data/block-device-mapping/root': '/dev/xvda',
    'meta-data/hostname': id,
    'meta-data/iam/info': JSON.stringify({ Code: 'Success', InstanceProfileArn: profileOf(account) }),
    [`meta-data/iam/security-credentials/${ROLE}`]: JSON.stringify(credentialsOf(account)),
    'meta-data/instance-id': id,
    'meta-data/instance-life-cycle': 'on-demand',
    'meta-data/instance-type': type,
    'meta-data/mac': MAC,
    [`meta-data/network/interfaces/macs/${MAC}/device-number`]: '0',
    [`meta-data/network/interfaces/macs/${MAC}/vpc-id`]: vpc,
    'meta-data/public-hostname': id,
    'meta-data/security-groups': 'default',
    'meta-data/local-hostname': id,
    'meta-data/placement/availability-zone': zone,
    'meta-data/placement/region': region,
    'meta-data/services/domain': 'amazonaws.com',
    'meta-data/services/partition': 'aws',
    ...('aws:autoscaling:groupName' in tags && { 'meta-data/autoscaling/target-lifecycle-state': 'InService' }),
    ...Object.fromEntries(Object.entries(tags).map(([key, tag]) => [`meta-data/tags/instance/${key}`, tag])),
    ...(userData && { 'user-data': userData }),
  };
}

/** A fixed role name. Templates define roles, but no emulated service checks an instance's role. */
const ROLE = 'instance';
const profileOf = (account: string): string => `arn:aws:iam::${account}:instance-profile/${ROLE}`;

/** A placeholder under which scripts look up the interface. Docker assigns the real MAC address. */
const MAC = '02:00:00:00:00:01';

/**
 * AWS clients expect credentials with an expiration. These are dummies: the region only reads the account from the
 * access key ID (src/local-aws/protocol/caller.ts).
 */
const credentialsOf = (account: string): object => ({
  Code: 'Success',
  Type: 'AWS-HMAC',
  LastUpdated: '2020-01-01T00:00:00Z',
  Expiration: '2099-12-31T23:59:59Z',
  AccessKeyId: `ASIA${account}SKEP`,
  SecretAccessKey: 'none',
  Token: 'none',
});
