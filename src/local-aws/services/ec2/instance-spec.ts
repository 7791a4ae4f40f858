import { isMap, type Json, type JsonMap, jsonAt, listAt, textAt } from '../../template/json.ts';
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
  /** Omitted if the template does not describe the root disk. */
  readonly rootDisk?: { readonly sizeGiB: number; readonly tags: Readonly<Record<string, string>> };
  /** The device name suffixes of the volumes that are attached at launch. */
  readonly volumes: readonly string[];
  readonly keyName?: string;
  readonly securityGroups?: readonly string[];
}

/** Looks up a resource in any stack by its `Ref`. */
export type ResourceLookup = (ref: string) => StackResource | undefined;

/** @param properties the properties of an instance, or of a group and its launch configuration */
export function specOf(
  properties: JsonMap,
  { account, region }: Pick<StackContext, 'account' | 'region'>,
  find: ResourceLookup,
): InstanceSpec {
  const propertiesOf = (ref: string): JsonMap => find(ref)?.definition.properties ?? {};
  const templateRef = jsonAt(properties, 'LaunchTemplate');
  const launchTemplate = propertiesOf(
    textAt(templateRef, 'LaunchTemplateId') || textAt(templateRef, 'LaunchTemplateName'),
  );
  const template = jsonAt(launchTemplate, 'LaunchTemplateData');
  const merged = { ...(isMap(template) ? template : {}), ...properties };
  const primaryInterface = jsonAt(merged, 'NetworkInterfaces', '0');
  const ownSubnet = textAt(merged, 'SubnetId') || textAt(primaryInterface, 'SubnetId');
  const subnet = ownSubnet || textAt(propertiesOf(textAt(primaryInterface, 'NetworkInterfaceId')), 'SubnetId');
  const root = listAt(merged, 'BlockDeviceMappings').find(
    (each) => deviceSuffixOf(textAt(each, 'DeviceName')) === null,
  );
  const securityGroups = listAt(merged, 'SecurityGroupIds').map(String);
  const sizeGiB = Number(textAt(root, 'Ebs', 'VolumeSize'));
  return {
    account,
    image: textAt(merged, 'ImageId'),
    type: textAt(merged, 'InstanceType'),
    userData: decodeUserData(textAt(merged, 'UserData')),
    vpc: textAt(propertiesOf(subnet), 'VpcId'),
    subnet,
    zone: textAt(propertiesOf(subnet), 'AvailabilityZone') || textAt(merged, 'AvailabilityZone') || `${region}a`,
    // Launch template tags come first, so that the instance's own tags override them.
    tags: tagsOf([...specifiedTags(merged, 'instance'), ...listAt(merged, 'Tags')]),
    ...(sizeGiB > 0 && { rootDisk: { sizeGiB, tags: tagsOf(specifiedTags(merged, 'volume')) } }),
    disks: disksIn(listAt(merged, 'BlockDeviceMappings')),
    volumes: listAt(merged, 'Volumes').flatMap((volume) => deviceSuffixOf(textAt(volume, 'Device')) ?? []),
    ...(securityGroups.length > 0 && { securityGroups }),
    ...(textAt(merged, 'KeyName') && { keyName: textAt(merged, 'KeyName') }),
  };
}

const specifiedTags = (merged: JsonMap, resourceType: string): readonly Json[] =>
  listAt(merged, 'TagSpecifications')
    .filter((specification) => textAt(specification, 'ResourceType') === resourceType)
    .flatMap((specification) => listAt(specification, 'Tags'));

export const tagsOf = (tags: readonly Json[]): Readonly<Record<string, string>> =>
  Object.fromEntries(tags.map((tag) => [textAt(tag, 'Key'), textAt(tag, 'Value')]));
