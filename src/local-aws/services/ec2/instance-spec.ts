import { at, isMap, type Json, type JsonMap, listAt, textAt } from '../../template/json.ts';
import type { StackContext } from '../../template/resource-type.ts';
import type { StackResource } from '../../template/stack.ts';
import { type Disks, deviceSuffixOf, disksIn } from './disks.ts';
import { decodeUserData } from './user-data.ts';

/** An instance's desired configuration, merged from all the places where the template defines it. */
export interface InstanceSpec {
  /** The twelve-digit ID of the owning AWS account. */
  readonly account: string;
  /** For example `ami-0c1e…`. */
  readonly image: string;
  /** For example `t3.medium`. */
  readonly type: string;
  /** Empty if there is none. */
  readonly userData: string;
  /** `Ref` of the VPC. Empty if no template defines it. */
  readonly vpc: string;
  /** `Ref` of the subnet. Empty if none is specified. */
  readonly subnet: string;
  readonly zone: string;
  readonly tags: Readonly<Record<string, string>>;
  /** The disks that are created and deleted with the instance, excluding the root disk. */
  readonly disks: Disks;
  /** The device name suffixes of the volumes that are attached at launch. */
  readonly volumes: readonly string[];
}

/** Looks up a resource in any stack by its `Ref`. */
export type ResourceLookup = (ref: string) => StackResource | undefined;

/** @param properties the properties of an instance, or of a group and its launch configuration */
export function specOf(
  properties: JsonMap,
  { account, region }: Pick<StackContext, 'account' | 'region'>,
  find: ResourceLookup,
): InstanceSpec {
  const of = (ref: string): JsonMap => find(ref)?.definition.properties ?? {};
  const named = at(properties, 'LaunchTemplate');
  const launched = of(textAt(named, 'LaunchTemplateId') || textAt(named, 'LaunchTemplateName'));
  const template = at(launched, 'LaunchTemplateData');
  const all = { ...(isMap(template) ? template : {}), ...properties };
  const first = at(all, 'NetworkInterfaces', '0');
  const ownSubnet = textAt(all, 'SubnetId') || textAt(first, 'SubnetId');
  const subnet = ownSubnet || textAt(of(textAt(first, 'NetworkInterfaceId')), 'SubnetId');
  return {
    account,
    image: textAt(all, 'ImageId'),
    type: textAt(all, 'InstanceType'),
    userData: decodeUserData(textAt(all, 'UserData')),
    vpc: textAt(of(subnet), 'VpcId'),
    subnet,
    zone: textAt(of(subnet), 'AvailabilityZone') || textAt(all, 'AvailabilityZone') || `${region}a`,
    tags: Object.fromEntries(tagsIn(all).map((tag) => [textAt(tag, 'Key'), textAt(tag, 'Value')])),
    disks: disksIn(listAt(all, 'BlockDeviceMappings')),
    volumes: listAt(all, 'Volumes').flatMap((each) => deviceSuffixOf(textAt(each, 'Device')) ?? []),
  };
}

/** Launch template tags come first, so that the instance's own tags override them. */
const tagsIn = (all: JsonMap): readonly Json[] => [
  ...listAt(all, 'TagSpecifications')
    .filter((each) => textAt(each, 'ResourceType') === 'instance')
    .flatMap((each) => listAt(each, 'Tags')),
  ...listAt(all, 'Tags'),
];
